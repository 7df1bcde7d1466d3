#!/usr/bin/env bash
# Release 0.9.0 has renamed or dropped the members that were added to etcd 3.5.16. The manual's steps bring them back
# while the cluster serves.
# needs: more time; quicker: swap/refusals.sh
# shellcheck disable=SC2119 # stop often takes no argument
[ -n "${is_inside:-}" ] || exec unshare --net env is_inside=1 bash "$0"
ip link set lo up
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
ports=(6501 6502 6503 6504) # the stored members have these
use_members 3

names() { ctl 0 member list | cut -d, -f3 | sort | xargs; }
is_named() { [ "$(names)" = 'm0 m1 m2' ]; }
id_of() { ctl 0 member list | grep -F "$(peer "$1")" | cut -d, -f1; }
add() { until_true 30 ctl 0 member add "m$1" --peer-urls "$(peer "$1")" &>/dev/null; }
join() { run_as "$1" "$2" --initial-cluster-state existing && until_true 60 serves "$2"; }
upgrade() { # CLUSTER of the archive, its members
    stop
    rm -rf d? && tar --no-same-owner --strip-components=1 -xf "$here/../released/0.9.0/names.tar.xz" "$1" || exit 1
    CONSENS_ADOPT=1 members=$2 all_as consens
}
is_whole() { # WHAT
    until_true 30 is_named
    is "$1" 'm0 m1 m2' "$(names)"
    is '... and all have the keys' "$(dump 0)" "$(for i in $members; do dump "$i"; done | uniq)"
    is "... also etcd's" 1 "$(ctl 2 get a --print-value-only)"
}

flags=(--strict-reconfig-check=false)
upgrade renamed '0 1 2'
like '0.9.0 has renamed the members of a grown cluster' '^[0-9a-f]{12,16} [0-9a-f]{12,16} m0$' "$(names)"
for i in 1 2; do
    until_true 30 ctl 0 endpoint health --cluster &>/dev/null
    ctl 0 member remove "$(id_of "$i")" >/dev/null
    stop "$i" && mv "d$i" "aside-$i"
    is "the cluster serves without member $i" OK "$(ctl 0 put "without-$i" 1)"
    add "$i" && join consens "$i"
done
is_whole 'they get their names back'

upgrade dropped '0 1'
like 'a member that 0.9.0 has dropped learns that the others have finished' 'members have finished|belong to a cluster' "$(
    run_as consens 2
    until_true 30 says 2 'have finished|belong to a cluster'
    stop 2
    cat node-2.log
)"
mv d2 dropped && join consens 2
is_whole '... and joins with an empty directory'

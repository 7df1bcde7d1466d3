#!/usr/bin/env bash
# force-new-cluster acts once, never beside a quorum, and again only after a start without it (Z18).
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"
force() { run_as consens 0 --force-new-cluster; }
tells() { until_true 30 says 0 "$2"; is "$1" 0 $?; }
has() { # WHAT, the names of the members
    until_true 60 answers 0
    is "$1" "1 $2" "$(ctl 0 get a --print-value-only) $(ctl 0 member list | grep -oE '\bm[0-9]' | sort | xargs)"
}
grow() {
    rm -rf d1 && use_members 2 && ctl 0 member add m1 --peer-urls "$(peer 1)" >/dev/null
    run_as consens 1 --initial-cluster-state existing
    until_true 60 grep -q event=promoted node-1.log
    until_true 30 answers 1
}

begin 3 && settle && stop
all_as consens --force-new-cluster
has 'on all members at once, the flag does not split them' 'm0 m1 m2'

begin 3 && stop 0
force
tells 'beside running members of etcd, the flag has no effect' 'another member is running'
stop
force
has "without them, it takes etcd's files over alone" m0
grow
stop
force
tells 'a flag that is left in is spent' 'no further effect'
sleep 4 # it would act after 3 s
run_as consens 1
has '... also without a quorum' 'm0 m1'

restart_without() { stop 0 && run_as consens 0 && until_true 60 answers 0; }
restart_without && stop 0
force
has 'beside a quorum it has no effect' 'm0 m1'
restart_without && stop
force
has 'after a start without it, it recovers the survivor' m0
grow
has '... and a member can be added' 'm0 m1'

revision() { ctl 0 get a -w json | jq .header.revision; }
before=$(revision)
restart_without && stop && use_members 1
run_as consens 0 --force-new-cluster --data-dir mistyped
tells 'on an empty directory it warns' 'recovered nothing, because mistyped held no data'
stop
CONSENS_BUMP_REVISION=1000000 force
has '... and with the corrected data-dir it recovers' m0
is '... by the jump of server/bump-revision' 1 $((($(revision) - before) / 1000000))

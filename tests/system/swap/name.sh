#!/usr/bin/env bash
# A new cluster of one takes the name of its settings, as in etcd. Any other member keeps its name.
# needs: tools
# shellcheck disable=SC2119 # stop takes no argument here
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

names() { ctl 0 member list 2>/dev/null | cut -d, -f3 | xargs; }
is_named() { answers 0 && [ "$(names)" = "$1" ]; }
lists() { # WHAT, the expected name, flags
    stop
    run_as consens 0 "${@:3}"
    until_true 30 is_named "$2"
    is "$1" "$2 1" "$(names) $(ctl 0 get a --print-value-only)"
}

begin 1 && ctl 0 snapshot save saved.db &>/dev/null
lists "force-new-cluster renames on etcd's files" first --name first --force-new-cluster
lists 'a plain start does not' first --name second
lists 'the flag renames a cluster of one' second --name second --force-new-cluster
stop && rm -r d0
"$(command -v etcdutl || echo etcdctl)" snapshot restore saved.db --data-dir d0 \
    --initial-cluster "default=$(peer 0)" --initial-advertise-peer-urls "$(peer 0)" &>/dev/null
lists 'a restore without a name takes that of the settings' m0

stop && rm -r d0 && use_members 3 && all_as consens && ctl 0 put a 1 >/dev/null
lists 'the flag renames a survivor' reset --name reset --force-new-cluster
like '... whose revision jumps, so that no fencing token repeats' '"revision":[0-9]{13}' "$(ctl 0 get a -w json)"
lists '... which keeps that name' reset --name reset
run_as consens 1 && run_as consens 2
until_true 30 says 1 'cluster was recovered' && until_true 30 says 2 'cluster was recovered'
is '... and is still known to the members that it has replaced' 0 $?

#!/usr/bin/env bash
# All members of a store that refuses ordinary values list NOSPACE until keys are deleted; /health stays well.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
printf 'server\n    limits\n        memory = 4M\n' >"$work/small.cfg"
export CONSENS_CONFIG=$work/small.cfg
etcd_cluster 3
alarms() { for i in "$@"; do curl -s -m 10 "$(etcd_address "$i")/v3/maintenance/alarm" -d '{}'; done | grep -o NOSPACE | wc -l; }
has_alarms() { [ "$(alarms 0 1 2)" = "$1" ]; }
fill() { # BYTES COUNT: prints the last status
    head -c "$1" /dev/zero >"$work/value"
    code -XPUT "$(url 0)/big/[1-$2]" --data-binary "@$work/value" | tail -c 3
}
is 'a store with room has no alarm' '201 0' "$(fill 100000 38) $(alarms 0 1 2)"
is 'the store refuses a value' 507 "$(fill 100000 50)"
until_true 20 has_alarms 3
is 'all members list the alarm' 0 $?
like 'the status warns' NOSPACE "$(field 1 warnings)"
is 'small writes and /health pass' '201 200' "$(code -XPUT "$(url 0)/small" -d 1) $(code "$(etcd_address 0)/health")"
code -XDELETE "$(url 0)/big/?recurse" >/dev/null
until_true 20 has_alarms 0
is 'a deletion ends it' 0 $?
is 'values that are large for the quota raise it too' '507 1' "$(fill 900000 6) $(alarms "$(find_leader)")"

#!/usr/bin/env bash
# With the longest heartbeat, commands work within their default timeouts, and the leader outlasts a
# pause (E13). HEARTBEAT chooses another one, of at least 500ms.
# needs: time; quicker: test_paxos_timers.c
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

ask() { "$consens" "${@:2}" --endpoints "$(url "$1")" 2>&1; } # node, command...

CONSENS_HEARTBEAT=${HEARTBEAT:-5s} start_cluster 3
is "the cluster forms" 0 $?
leader=$(find_leader)
names=("$(field 0 node)" "$(field 1 node)" "$(field 2 node)")
askers=(leader successor "third node")
for offset in 0 1 2; do
    asked=$(((leader + offset) % 3)) leader=$(((leader + 1) % 3))
    like "the ${askers[offset]} moves the leadership" "is now the leader" "$(ask $asked leader "${names[leader]}")"
done

next=$(((leader + 1) % 3)) third=$(((leader + 2) % 3))
until_true 30 all_ready
ballot=$(field "$leader" ballot)
kill -STOP "${pids[leader]}"
like "a read waits for a paused leader" '^50[34]$' "$(code "$(url $next)/k?timeout=2s")"
kill -CONT "${pids[leader]}"
is "that leader goes on" "created $ballot" "$(put $next k v) $(field $next ballot)"

kill -STOP "${pids[third]}"
for asked in $next $leader; do
    like "the leadership moves beside a paused node" "is now the leader" "$(ask "$asked" leader "${names[asked]}")"
done
kill -CONT "${pids[third]}"

kill_nine "$leader"
until_true 30 eval "[[ \$(field $next leader) != '${names[leader]}' ]]"
is "a crashed leader is replaced within a request's timeout" v "$(get $next k)"
like "a change is refused in time, because of that node" "${names[leader]} is down" "$(ask $next member demote "${names[third]}")"

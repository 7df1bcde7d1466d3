#!/usr/bin/env bash
# Patroni runs two PostgreSQL servers on three nodes, through the JSON gateway. There are never two
# primaries, and the failure of one node causes no fail-over.
# FAULTS=all takes six minutes: every node is killed, paused and cut off for longer than Patroni's
# lease, all are restarted, and the primary crashes.
# needs: tools
# long patroni: FAULTS=all
. "$(dirname "$0")/../lib.sh"
with_threads 4
. "$here/lib_faults.sh"
. "$here/etcd/lib_patroni.sh"

faulty_cluster
is 'three nodes are ready' 0 $?
start_databases
is 'the native API shows the lock' pg0 "$(lock 1)"

api 0 /config -XPATCH -d '{"postgresql": {"parameters": {"work_mem": "5MB"}}}' >/dev/null
soon 'a setting reaches pg1 through its watch' 5MB sql 1 'show work_mem'
is 'no watch has failed' '' "$(grep -hE 'watchprefix failed|KVCache' "$work"/node-pg?.log)"

leader=$(find_leader)
begin_fault kill "$leader"
until_true 30 has_renewed 0 $(($(renewals 0) + 4))
is 'pg0 goes on renewing its lease after kill -9 of the leader' 0 $?
end_fault kill "$leader"
is 'and was the only primary all the time' pg0 "$(primaries)"

if [ "${FAULTS:-}" = all ]; then
    for fault in cut pause kill; do
        for node in 0 1 2; do
            begin_fault $fault $node
            sleep $((TTL + 2))
            is "$fault n$node: pg0 holds the lock" pg0 "$(lock $(((node + 1) % 3)))"
            end_fault $fault $node
            is "$fault n$node: no fail-over" pg0 "$(primaries)"
        done
    done
    restart_all
    sleep $((TTL + 2))
    is 'a restart of all nodes causes no fail-over' pg0 "$(primaries)"
    api 0 /config -XPATCH -d '{"postgresql": {"parameters": {"work_mem": "6MB"}}}' >/dev/null
    soon 'the watch of pg1 works again' 6MB sql 1 'show work_mem'
fi

like 'a switchover' '^Successfully' "$(api 0 /switchover -d '{"leader": "pg0", "candidate": "pg1"}')"
soon 'pg1 is the primary' 200 has_role 1 primary
sql 1 'insert into orders values (2)'
soon 'pg0 replicates' 2 sql 0 'select count(*) from orders'
like 'the role has moved once' '^pg0 (none )?pg1$' "$(primaries)"

if [ "${FAULTS:-}" = all ]; then
    soon 'pg0 is a healthy standby' 200 has_role 0 replica
    crash 1
    crashed=$SECONDS
    soon 'pg0 takes over after the crash of pg1' 200 has_role 0 primary
    below 'but only when the lease has expired' $((SECONDS - crashed)) $((TTL - 4))
    start_patroni 1
    soon 'pg1 returns as a standby' 200 has_role 1 replica
    like 'there were never two primaries' '^pg0 (none )?pg1 none pg0$' "$(primaries)"
fi

#!/usr/bin/env bash
# Two Kubernetes API servers and Patroni are at work on three nodes through a rolling upgrade from the last release, and
# then through a minute in which every sync on every node takes 500 ms. No object is lost, and PostgreSQL does not
# fail over. EARLIER=PROGRAM names a build of it, if there is one already.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../../system/lib.sh"
earlier=${EARLIER:-$("$here/../released/last.sh" program)} || exit 1
preload=$PWD/build/release/chaos-preload.so
# shellcheck source=tests/deploy/kubernetes/lib.sh
. "$here/../deploy/kubernetes/lib.sh"
# shellcheck source=tests/system/etcd/lib_patroni.sh
. "$here/etcd/lib_patroni.sh"
SYNC_MS=500
SLOW_SECONDS=60
STEP_SECONDS=15

on_all() { echo "$(field 0 "$1") $(field 1 "$1") $(field 2 "$1")"; }
lock_created() { curl -s -m 30 -o /dev/null -w '%header{consens-created}' "$(url 0)/%2Fservice/shop/leader?timeout=30s"; }
both_go_on() { # WHAT
    local renewed
    renewed=$(renewals 0)
    goes_on "$1"
    until_true 60 has_renewed 0 $((renewed + 2))
    is "$1: pg0 renews its lease" 0 $?
    is "$1: no fail-over" pg0 "$(primaries)"
}
delay_syncs() { # milliseconds; the field delay_us of tests/chaos/control.h
    /usr/bin/python3 -S -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("I", int(sys.argv[1]) * 1000))' "$1" |
        dd of="$work/control" bs=4 seek=3 conv=notrunc status=none
}
truncate -s 64 "$work/control"

consens=$earlier etcd_cluster 3
is 'three nodes of the last release are ready' 0 $?
etcd_urls=http://$(etcd_address 0),http://$(etcd_address 1),http://$(etcd_address 2)
start_direct
start_cached
start_databases
[ "$failed" = 0 ] || exit 1
created=$(lock_created)
like "pg0's lock has a revision" '^[0-9]+$' "$created"
start_load
both_go_on 'the last release'

# ---- the upgrade; each node is the leader when it stops ----
for i in 0 1 2; do
    soon "node $i leads" 200 code -XPOST "$(url $i)/-/leader?to=$(field $i node)"
    kill -TERM "${pids[i]}"
    wait "${pids[i]}"
    is "node $i stops" 0 $?
    start $i CHAOS_CONTROL="$work/control" LD_PRELOAD="$preload"
    until_true 60 all_ready
    is "node $i is ready with this release" "$("$consens" version)" "consens $(field $i version)"
    both_go_on "node $i is upgraded"
done
soon 'the cluster reaches the level of this release' "$(on_all level)" on_all cluster_level

# ---- slow disks ----
ballots=$(on_all ballot)
delay_syncs $SYNC_MS
for ((step = 1; step <= SLOW_SECONDS / STEP_SECONDS; step++)); do
    written=$(count) renewed=$(renewals 0)
    sleep $STEP_SECONDS
    below "slow step $step: Kubernetes has acknowledged writes" "$(count)" "$written"
    below "slow step $step: pg0 has renewed its lease" "$(renewals 0)" "$renewed"
done
began_ms=$(now_ms)
is 'a put succeeds' created "$(put 0 slow 1)"
below '... and has waited for a slow sync' $(($(now_ms) - began_ms + 1)) $SYNC_MS
is 'the leader has stayed' "$ballots" "$(on_all ballot)"
delay_syncs 0
both_go_on 'the disks are fast again'

finish_load
is 'pg0 has held the same lock throughout' "$created" "$(lock_created)"
is 'Patroni has never demoted it' '' "$(grep -hi demot "$work"/node-pg?.log)"
sql 0 'insert into orders values (2)'
soon 'pg1 still replicates' 2 sql 1 'select count(*) from orders'
is 'pg0 was the only primary' pg0 "$(primaries)"
until_true 30 same_digests
is 'the nodes have the same state' 0 $?

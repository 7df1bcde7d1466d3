#!/usr/bin/env bash
# All disks suddenly become slow. The leader stays, clients are served, and a dead leader is replaced in 15 sync times.
# SYNC_MS sets how slow. FAULTS=all also freezes and stops a leader, restarts the nodes, and lets all disks hang.
# With it, one run each on a busy two-core machine gave these seconds from the signal to the next acknowledged write:
#   sync time  100 ms  250 ms  600 ms  1 s  2 s
#   SIGKILL    0.9     2.6     3.9     8.5  18
#   SIGSTOP    1.3     3.1     6.7     9.2  20
#   SIGTERM    0.9     2.0     5.0     9.1  24
# needs: more time; quicker: members/unfit_voters.sh, and the slow disks of the simulator
# long slow-disks: SYNC_MS=2000 FAULTS=all
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

sync_ms=${SYNC_MS:-600}
bound_s=$((15 * sync_ms / 1000 + 1))
truncate -s 64 "$work/control" # tests/chaos/control.h

delay_syncs() { # milliseconds
    /usr/bin/python3 -S -c 'import os, struct, sys
os.pwrite(os.open(sys.argv[1], os.O_WRONLY), struct.pack("<I", int(sys.argv[2]) * 1000), 12)' "$work/control" "$1"
}
start_slow() { start "$1" CHAOS_CONTROL="$work/control" LD_PRELOAD="$PWD/build/release/chaos-preload.so"; }
count_elections() { cat "$work"/node-*.log | grep -cE 'event=(take_over|handover)'; }
writes() { [[ $(code -XPUT "$(url "$1")/key" -d "${2:-value}") = 20? ]]; }
is_unready() { ! is_ready "$1"; }
has_no_warning() { [ "$(field "$1" warnings)" = '[]' ]; }

probe_readiness() { # until the file "done" exists
    local i
    for _ in {1..300}; do
        for i in 0 1 2; do
            curl -s -m 5 -o /dev/null -o /dev/null -w '%{http_code}\n' "$(url "$i")/-/ready" "http://$(etcd_address "$i")/health"
        done
        [ -e "$work/done" ] && return
        nap 0.2
    done
}

fail_over() { # SIGNAL
    local began_ms
    leader=$(find_leader)
    began_ms=$(now_ms)
    kill "-$1" "${pids[leader]}"
    until_true $((2 * bound_s)) writes $(((leader + 1) % 3))
    below "after SIG$1 to the leader, milliseconds to the next write" $((15 * sync_ms)) $(($(now_ms) - began_ms))
}

rejoin() {
    kill_nine "$leader"
    start_slow "$leader"
    until_true $((4 * bound_s)) all_ready
    is '... and the node restarts on its slow disk' 0 $?
}

free_ports 3 && with_etcd
for i in 0 1 2; do start_slow "$i"; done
until_true 30 all_ready && until_true 10 writes 0
leader=$(find_leader)
follower=$(((leader + 1) % 3))
curl -sN -m 120 -H 'Accept: text/event-stream' "$(url "$follower")/key?watch" >"$work/events" &
helpers+=($!)
until_true 10 grep -q value "$work/events"
elections=$(count_elections)

delay_syncs "$sync_ms"
probe_readiness >"$work/readiness" &
prober=$!
helpers+=("$prober")
for i in 0 1 2; do
    writes "$i" "slow$i"
    is "node $i writes within the default timeout" 0 $?
    is '... and another one reads that' "slow$i" "$(get $(((i + 1) % 3)) key)"
done
"$consens" put --endpoints "$(url "$follower")" --timeout "$((sync_ms >= 1000 ? 15 : 5))s" other value >/dev/null
is 'libconsens opens a session and writes' 0 $?
touch "$work/done"
wait "$prober"
is '/-/ready and /health always say 200' 200 "$(sort -u "$work/readiness")"
is 'the leader stays' "$elections" "$(count_elections)"
until_true 10 grep -q slow2 "$work/events"
is 'a watch goes on' 0 $?
like 'the status warns' 'the disk of [^ ]+ is slow: a sync takes [0-9]+ ms' "$(field "$follower" warnings)"
fail_over KILL
[ "${FAULTS:-}" = all ] || exit

rejoin
fail_over STOP
rejoin
fail_over TERM
wait "${pids[leader]}"
is '... and it exits normally' 0 $?
like '... after a handover' event=handover "$(cat "$work/node-$leader.log")"
rejoin

for i in 0 1 2; do kill_nine "$i"; done
for i in 0 1 2; do start_slow "$i"; done
until_true $((4 * bound_s)) all_ready && until_true "$bound_s" writes 0
is 'all nodes restart on slow disks' 0 $?

delay_syncs 0
is_recovered() { writes 0 && has_no_warning 0; }
until_true 30 is_recovered
is 'the warning ends when the disks are fast again' 0 $?

delay_syncs 3600000
put 0 key never >/dev/null
for i in 0 1 2; do
    until_true 2 is_unready "$i"
    is "node $i is not ready while all disks hang" 0 $?
done

#!/usr/bin/env bash
# A node tells systemd that it is ready once it has loaded its data, also without a quorum. It says that it stops
# only when its process will end.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"

python3 -uSc '
import socket, sys
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind(sys.argv[1])
while True:
    print(notices.recv(4096).decode())' "$work/notify" >>"$work/told" &
helpers+=($!)
until_true 20 test -S "$work/notify"
told() { sed -nE 's/^(READY|STOPPING)=1$/\1/p; s/^STATUS=(Loading).*/\1/p' "$work/told" | paste -sd ' '; }
has_told() { [ "$(told)" = "$1" ]; }
tells() { # WHAT MESSAGES
    until_true 30 has_told "$2"
    is "$1" "$2" "$(told)"
}
start_notifying() {
    : >"$work/told"
    start 0 NOTIFY_SOCKET="$work/notify"
}
stop() { kill "${pids[0]}" && wait "${pids[0]}"; }
has_compacted() { get "$1" -/metrics | grep -q '^consens_snapshots_total [1-9]'; }
is_live() { [ "$(code "$(url 0)/-/live")" = 200 ]; }

free_ports 3
data=$work/consens-data-${ports[0]}
start_notifying
tells "the first node of a cluster is ready for systemd" "Loading READY"
is "it is live, and has no quorum" "200 503" "$(code "$(url 0)/-/live") $(code "$(url 0)/-/ready")"
start 1
start 2
until_true 30 all_ready
is "the cluster takes a write" created "$(put_until 0 k v)"
for i in 0 1 2; do
    insist "$(url $i)/-/snapshot" -o "$work/backup" >"$work/out"
    until_true 60 has_compacted $i
    is "node $i has compacted its log" 0 $?
done
stop
is "SIGTERM ends the node with code 0" 0 $?
tells "it says that it stops" "Loading READY STOPPING"

# A lease on the log delays the node's open() until the holder ends.
python3 -uSc '
import fcntl, os, signal, sys, time
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = os.open(sys.argv[1], os.O_RDWR)
for _ in range(400):
    try:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        print("leased")
        signal.pause()
    except BlockingIOError:  # the kernel has not yet closed the file for the node that has ended
        time.sleep(0.05)' "$data/log-0000000001" >"$work/lease" &
holder=$!
helpers+=("$holder")
until_true 30 grep -qs leased "$work/lease"
rm "$data"/snapshot-*
start_notifying
until_true 30 is_live
tells "while it reads its log it is not ready" "Loading"
until_true 30 grep -q '^EXTEND_TIMEOUT_USEC=' "$work/told"
is "and asks for more time" 0 $?
kill "$holder"
wait "$holder"

# The node fetches the missing snapshot from a peer, and restarts within its process to load it.
tells "a restart within the process is no stop" "Loading READY Loading READY"
until_true 30 is_ready 0
is "the node serves afterwards" v "$(get_until 0 k)"
stop

start 0 NOTIFY_SOCKET="$work/nobody"
until_true 30 is_ready 0
is "a node serves although nobody listens" v "$(get_until 0 k)"
like "and warns" 'event=notify_failed' "$(cat "$work/node-0.log")"

#!/usr/bin/env bash
# A node that has slept restarts, and runs no request that has waited in its sockets (X10). Its clock is moved while it is stopped.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
can_preload || exit 0

truncate -s 64 "$work/control" # tests/chaos/control.h
slept_s=0
sleep_for() { # node, seconds: until `wake`
    kill -STOP "${pids[$1]}"
    slept_s=$((slept_s + $2))
    /usr/bin/python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("q", int(sys.argv[1]) * 10**9))' "$slept_s" |
        dd of="$work/control" bs=8 seek=5 conv=notrunc status=none
}
wake() { kill -CONT "${pids[$1]}"; }
count_of() { grep -c "event=$2" "$work/node-$1.log"; }
has_restarted() { [ "$(count_of 0 slept)" = "$1" ] && all_ready; }
preload=(CHAOS_CONTROL="$work/control" LD_PRELOAD="$PWD/build/release/chaos-preload.so")

free_ports 3
start 0 "${preload[@]}"
start 1
start 2
until_true 30 all_ready

# No retry follows, as if the cluster had forgotten the idempotency key. So the counter shows whether the node has run the request.
increment() { curl -s -m 0.3 -XPOST "$(url 0)/$1?incr=1&timeout=60s" -H "Idempotency-Key: \"$1\""; }
has_counted() { [ "$(get 1 "$1")" = 1 ]; }
lead() { insist "$(url "$1")/-/leader?to=$(field "$1" node)" -XPOST >/dev/null && [ "$(leader_index)" = "$1" ]; }

until_true 20 lead 1
sleep_for 0 30
increment brief
wake 0
until_true 10 has_counted brief
is 'after half a minute, a node goes on' 0 "$(count_of 0 slept)"

restarts=0
for leader in 1 0; do
    until_true 20 lead "$leader"
    sleep_for 0 400
    increment "long-$leader"
    wake 0
    until_true 20 has_restarted $((++restarts))
    put_until 0 later "$leader" >/dev/null
    is "with node $leader as the leader, the node serves again" "$leader" "$(get_until 2 later)"
    is '... and has dropped the old request' 404 "$(code "$(url 0)/long-$leader")"
done
like 'it says why it restarts' 'event=slept seconds=40[0-9] ' "$(<"$work/node-0.log")"

# An order of `consens bootstrap` is void after a much shorter sleep.
for i in 0 1 2; do kill_nine "$i"; done 2>/dev/null
free_ports 1
start 0 "${preload[@]}" CONSENS_INSECURE=true CONSENS_DATA="$work/empty"
until_true 30 grep -q 'consens bootstrap' "$work/node-0.log"
endpoint=tcp://127.0.0.1:$((ports[0] + 20000))
report=$(
    /usr/bin/python3 - "$endpoint" "${pids[0]}" "$work/control" $((slept_s + 10)) <<'PYTHON'
import msgpack, os, signal, struct, sys, zmq
endpoint, pid, control, slept_s = sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
socket = zmq.Context().socket(zmq.REQ)
socket.linger, socket.rcvtimeo = 0, 20000
socket.connect(endpoint)
socket.send(msgpack.packb([1, "bootstrap", '{"kind":1,"is_question":true}', ""]))
socket.recv()
os.kill(pid, signal.SIGSTOP)
with open(control, "r+b") as file:
    file.seek(40)
    file.write(struct.pack("q", slept_s * 10**9))
socket.send(msgpack.packb([2, "bootstrap", '{"kind":1}', ""]))
os.kill(pid, signal.SIGCONT)
print(socket.recv())
PYTHON
)
like 'a node without a cluster responds to an order that has waited' '"founders"' "$report"
is '... but does not take it' 0 "$(count_of 0 bootstrap_ordered)"
bootstrap_cluster --endpoints "$endpoint"
is 'a command that still runs founds the cluster' 1 "$(count_of 0 bootstrap_ordered)"

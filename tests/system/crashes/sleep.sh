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

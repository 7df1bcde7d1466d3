#!/usr/bin/env bash
# The disk of one node hangs. That node lets go of the clients of all three APIs, and can still be examined (H8, N5).
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4

truncate -s 64 "$work/control" # tests/chaos/control.h
free_ports 3 && with_etcd
start 0 CHAOS_CONTROL="$work/control" LD_PRELOAD="$PWD/build/release/chaos-preload.so"
start 1
start 2
until_true 30 all_ready
ask_etcd() { curl -sS -m 40 "$(etcd_address "$1")/v3/$2" -d "$3" 2>&1; }
has_keys() { [ "$(get 1 "$1" | xargs)" = "$2" ]; }
is_gone() { [ "$(code "$(url 1)/$1")" = 404 ]; }
repeat() { for _ in {1..200}; do "$@" >/dev/null; nap 0.3; done; }

# Three holders know only that node. A waiter for another lock has a lease that outlasts the test.
for lease in '1,"TTL":5' '2,"TTL":600' '3,"TTL":600'; do ask_etcd 0 lease/grant "{\"ID\":$lease}" >/dev/null; done
repeat ask_etcd 0 lease/keepalive '{"ID":1}' &
helpers+=($!)
ask_etcd 0 lock/lock '{"name":"ZXRjZA==","lease":1}' >/dev/null
insist "$(url 0)/http?ttl=5s" -XPUT -d held >/dev/null
repeat code -XPOST "$(url 0)/http?touch" &
helpers+=($!)
CONSENS_DISCOVERY=off "$consens" lock --endpoints "tcp://127.0.0.1:$((ports[0] + 20000))" --ttl 5s zeromq -- sleep 60 2>"$work/lock" &
helpers+=($!)
ask_etcd 1 lock/lock '{"name":"cQ==","lease":2}' >/dev/null
ask_etcd 0 lock/lock '{"name":"cQ==","lease":3}' >"$work/waiter" &
waiter=$!
are_held() { has_keys q/ '/q/2 /q/3' && ! is_gone etcd/1 && ! is_gone http && ! is_gone zeromq; }
until_true 10 are_held
is "three clients hold locks, and one waits" 0 $?
is "the one of HTTP renews" 200 "$(code -XPOST "$(url 0)/http?touch")"

printf '\xff\xff\xff\x7f' | dd of="$work/control" bs=1 seek=12 conv=notrunc status=none # a sync takes half an hour
head -c 1000000 /dev/zero >"$work/large"
for _ in {1..12}; do insist "$(url 1)/large" -XPUT --data-binary "@$work/large" >/dev/null; done
has_let_go() { [[ $(field 0 summary) = *"has a stuck disk and cannot serve"* ]]; }
until_true 20 has_let_go
is "the status names the disk" 0 $?

like "a renewal is refused with the reason" "its disk is stuck.* use another node" "$(curl -s -XPOST "$(url 0)/http?touch")"
is "concurrent streams of ranges go to the other nodes" "200 lists" \
    "$(/usr/bin/python3 "$here/etcd/lists.py" "$(etcd_address 0),$(etcd_address 1),$(etcd_address 2)" 2>&1)"
one() { etcdctl --endpoints "$(etcd_address 0)" "$@" 2>&1; }
like "etcdctl gets the node's status" "^$(etcd_address 0), [0-9a-f]+," "$(one endpoint status)"
like "and a local read" "^q/2" "$(one get --consistency s q/2)"
is "so does HTTP, with the metrics, and its probes fail" "200 200 200 503 503" \
    "$(code "$(url 0)/q/2?consistency=local") $(code "$(url 0)/-/metrics") $(code "$(etcd_address 0)/metrics") $(
        code "$(url 0)/-/ready") $(code "$(etcd_address 0)/readyz")"

wait $waiter
like "the waiter's call ends unapplied" "etcdserver: no leader" "$(cat "$work/waiter")"
is "and leaves no key" /q/2 "$(get 1 q/)"
for key in etcd/1 http zeromq; do
    until_true 10 is_gone $key
    is "the lock $key passes on" 0 $?
done
kill_nine 0

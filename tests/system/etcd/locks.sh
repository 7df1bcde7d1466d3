#!/usr/bin/env bash
# Locks of etcd's API on real nodes that stop or lose their quorum while a call is under way (K12, K13), and a native lock
# whose response is replayed after it has expired (K5).
# needs: time; quicker: test_etcd_lock.c and test_etcd_lock_orders.c
. "$(dirname "$0")/../lib.sh"
with_threads 4

etcd_cluster 3
is "three nodes are ready" 0 $?

call() { curl -s -m "${4:-30}" "http://$(etcd_address "$1")/v3/$2" -d "$3"; } # node, path, body, seconds
lock() { call "$1" lock/lock "{\"name\": \"bQ==\", \"lease\": $2}" "${3:-30}"; } # node, lease; the name is m
unlock() { call "$1" lock/unlock "{\"key\": \"$(printf 'm/%s' "$2" | base64)\"}" "${3:-30}"; }
keys() { get_until "$1" m/ | xargs; }
has_keys() { [ "$(keys "$1")" = "$2" ]; }
wait_in_background() { # node, lease
    lock "$1" "$2" >"$work/waiter" &
    waiter=$!
    helpers+=("$waiter")
    until_true 20 has_keys "$1" "/m/1 /m/$2"
    is "a client waits" 0 $?
}

for lease in 1 2; do call 0 lease/grant "{\"ID\": $lease, \"TTL\": 600}" >/dev/null; done
like "a client holds the lock" '"key"' "$(lock 0 1)"

for role in leader follower; do
    leader=$(find_leader)
    [ $role = leader ] && node=$leader || node=$(((leader + 1) % 3))
    wait_in_background "$node" 2
    kill -TERM "${pids[node]}"
    wait "${pids[node]}" "$waiter"
    like "a $role that stops says so" 'server stopped' "$(cat "$work/waiter")"
    is "and has removed its waiter" /m/1 "$(keys $(((node + 1) % 3)))"
    start "$node"
    until_true 30 all_ready
done

node=$((($(find_leader) + 1) % 3))
others=("${pids[(node + 1) % 3]}" "${pids[(node + 2) % 3]}")
wait_in_background "$node" 2
kill -STOP "${others[@]}"
until_true 40 test -s "$work/waiter"
like "a node without a quorum does not deny the waiter's key" 'request timed out' "$(cat "$work/waiter")"
kill -CONT "${others[@]}"
until_true 30 has_keys "$node" /m/1
is "it removes the key once it has a quorum" 0 $?

until_true 30 all_ready
node=$((($(find_leader) + 1) % 3))
other=$(((node + 1) % 3))
kill -STOP "${pids[node]}"
is "a paused node does not unlock" "" "$(unlock "$node" 1 0.3)"
like "the client unlocks on another" '^\{"header"' "$(unlock $other 1)"
like "and locks again" '"key"' "$(lock $other 1)"
kill -CONT "${pids[node]}"
until_true 30 all_ready
for _ in 1 2 3; do put_until "$node" later 1 >/dev/null; done # these follow the late call
is "the late Unlock leaves the lock alone" /m/1 "$(keys "$node")"

kill -STOP "${pids[node]}"
is "a paused node does not lock" "" "$(lock "$node" 1 0.3)"
like "the client gives up for good" '^\{"header"' "$(unlock $other 1)"
kill -CONT "${pids[node]}"
until_true 30 all_ready
for _ in 1 2 3; do put_until "$node" later 1 >/dev/null; done
until_true 20 has_keys "$node" ""
is "the late Lock leaves no key" 0 $?

acquire() { insist "$(url "$1")/native?ttl=1s" -i -XPUT -H 'If-None-Match: *' -H 'Idempotency-Key: "K"' -d me; }
has_expired() { [ "$(code "$(url 0)/native")" = 404 ]; }
is "a native lock is acquired" "1 0" "$(acquire 0 | tee "$work/first" | grep -c '^HTTP/1.1 201') $(grep -c Gone "$work/first")"
until_true 20 has_expired
like "its replay says that it has expired" '^Consens-Gone: true' "$(acquire 1)"
is "and creates nothing" 404 "$(code "$(url 1)/native")"

proxy=$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
/usr/bin/python3 -S "$here/etcd/losing.py" "$proxy" $((ports[0] + 20000)) lost-lock 5 >"$work/proxy" &
helpers+=($!)
until_true 20 grep -q listening "$work/proxy"
CONSENS_ENDPOINTS=tcp://127.0.0.1:$proxy timeout 60 "$consens" lock lost-lock --ttl 3s --timeout 30s -- true
is "consens lock acquires anew after the replay of an expired lock" "0 lost" "$? $(tail -n1 "$work/proxy")"

#!/usr/bin/env bash
# A lock as the manual promises it, with nothing but curl: one client holds it, others wait for it on any node,
# and who has lost it or has gone changes nothing.
. "$(dirname "$0")/lib.sh"

free_ports 3
start_all
until_true 20 all_ready
is "three nodes are ready" 0 $?
echo 'new = 1' >"$work/new.conf"

# run COMMAND: as one types it, with the port of this cluster.
run() { (cd "$work" && eval "${1//:3000/:${ports[0]}}" 2>&1 | tr -d '\r'); }
# waits N: so many requests wait on the second node.
waits() { [ "$(field 1 requests_waiting)" = "$1" ]; }

insist "$(url 0)/first" -XPUT -d 1 >/dev/null
is "40 writes" 39 "$(curl -sS -XPUT "$(url 0)/k[1-39]" -d 1 | grep -c created)"
lock=$(run "curl -i -XPUT 'localhost:3000/locks/deploy?ttl=30s&wait=60s' -H 'If-None-Match: *' -d \"\$HOSTNAME\"")
like "the lock is taken" '^HTTP/1.1 201 ' "$lock"
like "with the 41st write" '^Consens-Created: 41$' "$lock"

curl -sS -XPUT "$(url 1)/locks/deploy?ttl=30s&wait=60s" -H 'If-None-Match: *' -d gone &
gone=$!
until_true 5 waits 1
curl -sS -XPUT "$(url 1)/locks/deploy?ttl=30s&wait=60s" -H 'If-None-Match: *' -d next >"$work/next" &
next=$!
helpers+=($gone $next)
until_true 5 waits 2
is "two others wait" 0 $?
kill -KILL $gone
wait $gone 2>/dev/null
until_true 1 waits 1
is "one hangs up, and is forgotten within a second" 0 $?

is "the holder touches it" ok \
    "$(run "curl -sS -XPOST 'localhost:3000/locks/deploy?touch' -H 'Consens-Fence: locks/deploy=41'")"
is "and writes behind its fence" created \
    "$(run "curl -sS -XPUT localhost:3000/config -H 'Consens-Fence: locks/deploy=41' --data-binary @new.conf")"
is "it gives the lock back" deleted \
    "$(run "curl -sS -XDELETE localhost:3000/locks/deploy -H 'Consens-Fence: locks/deploy=41'")"
wait $next
is "the next one has it" "created next" "$(cat "$work/next") $(get 2 locks/deploy)"
is "the old holder changes nothing any more" 412 \
    "$(code -XPUT "$(url 0)/config" -H 'Consens-Fence: locks/deploy=41' -d old)"
is "nor with a txn" 412 \
    "$(code "$(url 0)/-/txn" -H 'Consens-Fence: locks/deploy=41' -d '{"then": [["put", "config", "old"]]}')"
is "nor does it delete the lock" 412 \
    "$(code -XDELETE "$(url 0)/locks/deploy" -H 'Consens-Fence: locks/deploy=41')"

endpoints=()
for port in "${ports[@]}"; do endpoints+=("tcp://127.0.0.1:$((port + 20000))"); done
like "10,000 waiters cost at most one proposal a node at each release" '^in order [123]$' \
    "$(timeout 120 /usr/bin/python3 "$here/waiters.py" "${endpoints[@]}" 2>&1)"

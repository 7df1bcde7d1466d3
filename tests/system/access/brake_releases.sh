#!/usr/bin/env bash
# Every way to release a lock passes a brake of 0, and none of them deletes an ordinary key (U14).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
cd "$work" || exit 1

free_ports 3
at=http://127.0.0.1:${ports[1]}
CONSENS_HTTP=127.0.0.1:${ports[0]} spawn_node 0 "$consens" etcd --listen-client-urls "$at" \
    --advertise-client-urls "$at" --listen-peer-urls "http://127.0.0.1:${ports[2]}"
until_true 60 grep -q 'ready to serve' node-0.log
braked() { code --interface 127.0.0.9 "$at/v3/$1" -d "$2"; }
has_status() { [ "$(code "$(url 0)/$1")" = "$2" ]; }
name=$(printf l | base64) key=$(printf l/1 | base64) plain=$(printf plain | base64)
campaign() { leader=$(curl -s "$at/v3/election/campaign" -d "{\"name\":\"$name\",\"lease\":1}" | jq -c '{leader}'); }
releases() {
    is "$1 releases" '200 200 404' "$(code "$(url 0)/l/1") $(braked "$@") $(code "$(url 0)/l/1")"
    campaign
}

for lease in 1 2; do code "$at/v3/lease/grant" -d "{\"ID\":$lease,\"TTL\":600}" >out; done
code "$(url 0)/plain" -XPUT -d 1 >out
campaign
curl -s -m 60 --interface 127.0.0.9 "$at/v3/lock/lock" -d "{\"name\":\"$name\",\"lease\":2}" >out &
waiter=$!
until_true 30 has_status l/2 200
"$consens" brake 127.0.0.9 0 --for 10m --endpoints "$at" >out
kill "$waiter"
until_true 30 has_status l/2 404
is 'a cancelled Lock leaves the queue' 0 $?

is 'Proclaim is braked' 429 "$(braked election/proclaim "$leader")"
is 'Unlock of an ordinary key is braked' 429 "$(braked lock/unlock "{\"key\":\"$plain\"}")"
is 'Resign of an ordinary key is braked' 429 "$(braked election/resign "{\"leader\":{\"key\":\"$plain\",\"rev\":2}}")"
releases lock/unlock "{\"key\":\"$key\"}"
releases election/resign "$leader"
releases kv/deleterange "{\"key\":\"$key\"}"
# Go's concurrency package resigns in this way.
releases kv/txn "$(jq '.leader | {compare: [{key, target: "CREATE", create_revision: .rev}],
    success: [{request_delete_range: {key}}]}' <<<"$leader")"
releases lease/revoke '{"ID":1}'
code "$(url 0)/native?ttl=10m" -XPUT -d 1 >out
is 'a native lock is released' 200 "$(code --interface 127.0.0.9 "$(url 0)/native" -XDELETE)"

#!/usr/bin/env bash
# needs: tools
# Every interface counts a request once, as served or as failed, and only served ones have a latency.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
etcd_cluster 3 || exit 1

count() { # served, failed and timed requests
    get 0 -/metrics | awk '/^consens_request_outcomes_total/ { counts[/"served"/] += $2 }
        /^consens_request_duration_seconds_count/ { timed += $2 }
        END { print counts[1], counts[0], timed }'
}
has_counts() { [ "$(count)" = "$1" ]; }
expect() { # WHAT COUNTS: the node may count a call after its client has given up
    until_true 10 has_counts "$2"
    is "$1" "$2" "$(count)"
}
over_json() { curl -sm 10 "http://$(etcd_address 0)/v3/kv/put" -H 'Grpc-Metadata-Hasleader: true' -d "$1"; }
over_grpc() { etcdctl --endpoints "$(etcd_address 0)" --command-timeout "$1" put "${@:2}"; }

{
    put 0 k v
    "$consens" put k v --endpoints "$(url 0)"
    over_json '{"key":"aw=="}'
    over_grpc 10s k v
} >/dev/null
expect 'HTTP, ZeroMQ, JSON and gRPC serve a write each' '4 0 4'
{
    put 0 'k?nothing' v
    over_json '{'
    over_grpc 10s '' v
} >/dev/null 2>&1
expect 'the fronts refuse malformed requests by themselves' '4 3 4'

kill_nine 1 && kill_nine 2
is_down() { ! is_ready 0; }
until_true 10 is_down
{
    put 0 'k?timeout=300ms' v
    over_json '{"key":"aw=="}'
    over_grpc 1s k v
} >/dev/null 2>&1
expect 'no write is served or timed without a quorum' '4 6 4'

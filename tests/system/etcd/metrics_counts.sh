#!/usr/bin/env bash
# needs: tools
# After the same calls, the counters of calls, messages and ranges have the same values as those of Debian's etcd.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
free_ports 2
serve() { # INDEX PROGRAM...
    local peer=http://127.0.0.1:$((ports[$1] + 10000))
    spawn_node "$1" "${@:2}" --data-dir "m$1" --{listen,advertise}-client-urls="$(url "$1")" \
        --{listen,initial-advertise}-peer-urls="$peer" --initial-cluster "default=$peer"
    until_true 30 curl -sfm 5 -o /dev/null "$(url "$1")/health"
}
serve 0 etcd && serve 1 "$consens" etcd || exit 1

ctl() { etcdctl --endpoints "$base" "$@" >/dev/null 2>&1; }
make_calls() {
    local key watcher
    ctl put a 1
    ctl get a
    curl -sm 10 -o /dev/null "$base/v3/kv/range" -d '{"key":"YQ=="}'
    ctl get a --rev 99 # fails
    printf '\nget a\nget b\n\nget c\n\n' | ctl txn
    for key in large/{1..4}; do head -c 900000 /dev/zero | ctl put "$key"; done
    ctl get --prefix large/ # consens sends this message in parts
    curl -sm 10 -o /dev/null "$base/v3/lease/grant" -d '{"ID":7,"TTL":600}'
    curl -sm 10 -o /dev/null "$base/v3/lease/keepalive" -d '{"ID":7}{"ID":7}{"ID":7}'
    etcdctl --endpoints "$base" watch a --rev 1 >"events$1" &
    watcher=$!
    helpers+=($!)
    until_true 10 test -s "events$1"
    kill "$watcher"
}
# Drops the clients' versions, over which dashboards sum.
scrape() {
    curl -sm 10 "$base/metrics" | grep -E '^(grpc_server_msg_|etcd_server_client_requests|etcd_(debugging_)?mvcc_range_total)' |
        sed -E 's/client_api_version="[^"]*",/client_api_version,/'
}
increases() { # since the scrape in the file `before`
    scrape | awk '{ sums[$1] += FILENAME == "before" ? -$2 : $2 }
        END { for (name in sums) if (sums[name] != 0) print name, sums[name] }' before - | sort
}
declare -a results=()
for index in 0 1; do
    base=$(url $index)
    scrape >before
    make_calls $index
    results[index]=$(increases)
done

same() { is "$1" "$(grep "$2" <<<"${results[0]}")" "$(grep "$2" <<<"${results[1]}")"; } # WHAT PATTERN
has() { like "$1" "^$2\$" "${results[1]}"; }                                             # WHAT SAMPLE
same "the requests are etcd's" client_requests
has 'unary ones' 'etcd_server_client_requests_total.*"unary"\} 11'
has 'and streams' 'etcd_server_client_requests_total.*"stream"\} 2'
same "the received messages are etcd's" msg_received
has 'a stream has several' 'grpc_server_msg_received_total\{grpc_method="LeaseKeepAlive".* 3'
same "the sent messages are etcd's" msg_sent
has 'an error is no message, and a large response is one' 'grpc_server_msg_sent_total\{grpc_method="Range".* 3'
has 'a watch has its confirmation and its events' 'grpc_server_msg_sent_total\{grpc_method="Watch".* 2'
has "ranges count, also those of a txn's branch" 'etcd_mvcc_range_total 5'
has 'under both names' 'etcd_debugging_mvcc_range_total 5'
like 'etcd also counts the one that fails' '^etcd_mvcc_range_total 6$' "${results[0]}"

#!/usr/bin/env bash
# On loopback a node founds a cluster by itself, but not if it was told to join, nor beside data,
# nor from a copy that lists other members (C11, Z8).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
free_ports 2
cd "$work" || exit 1
export CONSENS_LOG_SEGMENT=40M
named() { spawn_node "$1" "$consens" server --node "n$1" --http "127.0.0.1:${ports[$1]}" "${@:2}"; } # index, flags
has_warning() { body_of "$1" /-/status | grep -qE -- "$2"; }
refusal() {
    local said
    said=$(timeout 15 "$consens" "$@" 2>&1)
    echo "$? ${said##*$'\n'}"
}

# ---- told to join
for i in 0 1; do start "$i" JOIN=true; done
until_true 20 has_warning 0 'has no data in .*consens bootstrap'
is 'nodes that join found nothing' 503 "$(code -XPUT "$(url 0)/k?timeout=2s" -d v)"
bootstrap_cluster --endpoints "$(url 0)"
is '... until they get the order' created "$(put_until 1 k v)"
for i in 0 1; do kill_nine "$i"; done

# ---- beside data; test_node_nearby_data.c has more layouts
spawn_node 0 env PORT="${ports[0]}" "$consens" server --data plain
until_true 30 is_ready 0 && put_until 0 k v >out
kill_nine 0
like 'a name does not hide the data' '^65 n0 would begin empty in plain/n0, directly inside plain, .*127.0.0.1:PORT' \
    "$(refusal server --node n0 --http "127.0.0.1:${ports[0]}" --data plain)"
mkdir -p etcd/default/member/{snap,wal}
for data in etcd etcd/default/new; do
    like "etcd's data is not missed from $data" '^65 .*directly (above|inside) etcd/default, .*set data-dir to that' \
        "$(refusal etcd --data-dir "$data" --listen-client-urls "$(url 0)" --advertise-client-urls "$(url 0)")"
done
is 'a refusal creates nothing' '' "$(find plain etcd -name n0 -o -name new -o -name consens)"

# ---- a copy of the only voter
named 0 --data voter
until_true 30 is_ready 0 && put_until 0 k old >out
named 1 --data replica --join="$(url 0)" --replica
until_true 30 is_ready 1
await_disks 0 && kill_nine 0 && cp -a voter copy && named 0 --data voter
until_true 30 is_ready 0 && until_true 30 is_ready 1
for i in 0 1; do kill_nine "$i"; done
named 0 --data copy
until_true 20 has_warning 0 'Members without a vote \(n1\) may have later writes.*--adopt'
is 'a copy that lists a replica waits' 503 "$(code "$(url 0)/k?timeout=5s")"
kill_nine 0
named 0 --data copy --adopt
until_true 20 has_warning 0 'n1 cannot be reached'
is '... and so does its adoption, which that replica could end later' 503 "$(code "$(url 0)/k?timeout=1s")"
named 1 --data replica --join="$(url 0)" --replica --adopt
until_true 30 is_ready 0 && until_true 30 is_ready 1
is 'both serve once all are adopted' 'created old' "$(put_until 0 j v) $(get_until 1 k)"

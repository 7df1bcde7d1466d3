#!/usr/bin/env bash
# etcd's clients notice no restart: no call fails, and no node shows a revision that falls (N4, N5).
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
export ETCDCTL_API=3 no_proxy='*' PYTHONDONTWRITEBYTECODE=1

etcd_cluster 3
is 'three nodes are ready' 0 $?
addresses=("$(etcd_address 0)" "$(etcd_address 1)" "$(etcd_address 2)")
all=$(IFS=, && echo "${addresses[*]}")

call() { curl -sS -m 20 "http://$(etcd_address "$1")/v3/$2" -d "$3" 2>&1; } # node, path, body
shown() { call "$1" kv/range '{"key": "aw==", "serializable": true}' | jq -r '.header.revision // .message'; }
has_shown() { [ "$(shown "$1")" -ge "$2" ] 2>/dev/null; }
is_live() { [ "$(code "$(url "$1")/-/live")" = 200 ]; }
stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }

# ---- a rolling restart, with data that takes a moment to load ----
head -c 1000000 /dev/urandom >"$work/big"
curl -sS -m 60 -T "$work/big" "$(url 0)/big[1-20]" >/dev/null
call 0 lease/grant '{"ID": 1, "TTL": 10}' >/dev/null
etcdctl --endpoints "$all" lease keep-alive 1 >/dev/null 2>&1 &
helpers+=($!)
etcdctl --endpoints "$all" watch mark --rev "$(shown 0)" >"$work/marks" 2>/dev/null &
helpers+=($!)
/usr/bin/python3 "$here/etcd/restarts.py" "$work/stop" "${addresses[@]}" >"$work/clients" &
clients=$!
helpers+=("$clients")
for i in 0 1 2; do
    until_true 30 has_shown "$i" $(($(shown "$i") + 200))
    stop "$i"
    start "$i"
    until_true 30 is_live "$i"
    like "the first JSON call of node $i waits for it" '"revision"' \
        "$(call "$i" kv/put '{"key": "bWFyaw==", "value": "eA=="}')"
done
until_true 30 has_shown 2 $(($(shown 2) + 200))
touch "$work/stop"
wait "$clients"
is 'gRPC clients notice nothing' 'failed puts: [] falling revisions: [] all were served: True' \
    "$(paste -sd ' ' "$work/clients")"
has_marks() { [ "$(grep -c PUT "$work/marks")" = 3 ]; }
until_true 20 has_marks
is "the watch of Go's client has each change once" 0 $?
kill -0 "${helpers[0]}"
is 'and its lease is still renewed' 0 $?

# ---- a node that has applied more than its disk holds is killed, and finds no peer ----
if can_preload; then
    truncate -s 64 "$work/control" # tests/chaos/control.h
    stop 0
    start 0 CHAOS_CONTROL="$work/control" LD_PRELOAD="$PWD/build/release/chaos-preload.so"
    until_true 30 all_ready
    printf '\377' | dd of="$work/control" bs=1 seek=15 conv=notrunc status=none # syncs take an hour
    # One write only: the leader soon stops streaming to a follower that acknowledges nothing.
    last=$(call 1 kv/put '{"key": "aw=="}' | jq -r .header.revision)
    until_true 10 has_shown 0 "$last"
    is 'a node shows a write that is not on its disk' 0 $?
    kill_nine 0
    kill -STOP "${pids[1]}" "${pids[2]}"
    start 0
    until_true 30 is_live 0
    shown 0 >"$work/json" &
    waiting=($!)
    etcdctl --endpoints "$(etcd_address 0)" --dial-timeout 20s --command-timeout 20s endpoint status -w json >"$work/grpc" &
    waiting+=($!)
    sleep 1.5 # longer than native requests wait for a quorum
    kill -CONT "${pids[1]}" "${pids[2]}"
    wait "${waiting[@]}"
    is 'after a crash a serializable read waits for that revision' "$last" "$(cat "$work/json")"
    is 'and so does Status over gRPC' "$last" "$(jq '.[0].Status.header.revision' "$work/grpc")"
fi

# ---- after an orderly stop it needs no peer ----
until_true 30 all_ready
last=$(call 0 kv/put '{"key": "aw=="}' | jq -r .header.revision)
for i in 0 1 2; do stop "$i"; done
start 0
until_true 30 is_live 0
is 'a lone node serves its last revision' "$last" "$(shown 0)"

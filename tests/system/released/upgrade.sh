#!/usr/bin/env bash
# A secure cluster of the last release is upgraded node by node, while a client with a token writes, renews a lease of
# etcd's API and holds a lock.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
earlier=$("$here/../released/last.sh" program) || exit 1
release=$("$here/../released/last.sh" version)
level=$("$here/../released/last.sh" level)
own=$("$consens" version | cut -d' ' -f2)
TTL=10
cd "$work" || exit 1

free_ports 1
new_port=${ports[0]}
consens=$earlier secure_init 3
printf 'server\n    log\n        segment = 40M\n' >>consens.cfg
with_etcd
consens=$earlier found_all
echo "$root_token" >root

cli() { "$1" "${@:3}" --config consens.cfg --token-file "$2" --timeout 30s; } # program, token file, command
add_token() { cli "$1" root token add "${@:2}" >out && mv out "$2"; } # program, name, rights
quietly() { "$@" >out 2>&1; }
succeeds() { # WHAT COMMAND...; later steps depend on it
    quietly "${@:2}"
    local code=$?
    is "$1" 0 $code
    [ $code = 0 ] || { tail out lock.log; exit 1; }
}
etcd() { curl -fs -m 5 -H "Authorization: $(<app)" "https://$(etcd_address "$1")/v3/$2" -d "$3"; }
levels() { echo "$(field 0 cluster_level) $(field 1 cluster_level) $(field 2 cluster_level)"; }
has_levels() { [ "$(levels)" = "$1" ]; }
is_whole() { [ "$(as_root "$(url 0)/-/status" "$(url 1)/-/status" "$(url 2)/-/status" |
    grep -oE '"failures_tolerated": ?1' | wc -l)" = 3 ] && all_ready; }
stop() { kill -TERM "${pids[$1]}" && wait "${pids[$1]}"; }
has_written() { [ "$(wc -l <acknowledged)" -ge "$1" ]; }
spreads_large_value() { # node
    local i
    head -c 1000000 /dev/urandom >large && as_root -f "$(url "$1")/large" -T large || return 1
    for i in 0 1 2; do as_root "$(url $i)/large" | cmp - large || return 1; done
}

upgrade() { # node
    stop "$1"
    is "n$(($1 + 1)) stops" 0 $?
    start "$1"
    succeeds '... and is healthy again' until_true 60 is_whole
    is "... and runs as $own" "$own" "$(field "$1" version)"
    succeeds '... and leads' until_true 30 quietly cli "$earlier" root leader "n$(($1 + 1))"
    succeeds '... and the client goes on writing' until_true 30 has_written $(($(wc -l <acknowledged) + 2))
    succeeds '... and a large value reaches all nodes' spreads_large_value "$1"
}

start_replica() {
    spawn_node 3 "$consens" server --node n4 --http "127.0.0.1:$new_port" --secret secret --data replica \
        --join="$(url 0)" --replica
    until_true 60 quietly curl -fs -m 5 --oauth2-bearer "$(<app)" "https://127.0.0.1:$new_port/app/leased"
}

# ---- tokens and leases of the earlier release ----
until_true 60 is_whole && until_true 30 has_levels "$level $level $level"
is "three nodes of $release are at its level" 0 $?
add_token "$earlier" app --write app/
add_token "$earlier" revoked --admin
cli "$earlier" root token rm revoked >/dev/null
cli "$earlier" root put old saved >/dev/null
succeeds "$release saves a backup" cli "$earlier" root snapshot save before
succeeds 'the client gets a lease' etcd 0 lease/grant "{\"ID\": 7, \"TTL\": $TTL}"
succeeds '... for a key' etcd 1 kv/put "{\"key\": \"$(printf app/leased | base64)\", \"lease\": 7}"

# The command of the lock. A write succeeds only while the lock is held, and is applied once however often it is sent.
: >acknowledged
# shellcheck disable=SC2016 # that shell expands it
"$earlier" lock app/lock --config consens.cfg --token-file app --ttl "${TTL}s" -- bash -c '
    while [ -e acknowledged ] && [ ! -e stop ] && ((SECONDS < 600)); do
        "$0" incr app/count --timeout 30s >>acknowledged && sleep 0.1 || exit
    done' "$earlier" 2>lock.log &
holder=$!
for ((turn = 0; turn < 1200; turn++)); do
    [ -e acknowledged ] || break
    etcd $((turn % 3)) lease/keepalive '{"ID": 7}' >/dev/null
    sleep 0.5
done &
renewer=$!
helpers+=("$holder" "$renewer")

# ---- two nodes are upgraded, and write snapshots, changes of members and a backup ----
upgrade 0
upgrade 1
kill_nine 2
consens=$earlier start 2
succeeds "the node of $release restarts" until_true 60 is_whole
succeeds '... and leads' until_true 30 quietly cli "$earlier" root leader n3
has_reports() { as_root "$(url 0)/-/members" | jq -e 'all(.members[]; .report != null)'; }
succeeds "the state of the node of $release is known" until_true 30 has_reports
is '... and it takes no offense at the reports of the others' '' \
    "$(as_root "$(url 2)/-/status" | jq -r '.warnings[] | select(test("rejected"))')"
names_release() { as_root "$(url 2)/-/status" | grep -F "n1 runs release $own, and n3 runs $release"; }
succeeds "... and names their release, $own" until_true 30 names_release
for i in 0 2; do
    succeeds "today's lock works at n$((i + 1))" "$consens" lock app/today --endpoints "$(url $i)" --token-file app --ca ca.pem -- true
done
like 'what needs the next level is refused' old_release "$(as_root -H 'Accept: application/json' -XDELETE "$(url 0)/app/lock?break-lock")"
add_token "$consens" mixed --write app/
succeeds "a token from this release works on $release" curl -fs --oauth2-bearer "$(<mixed)" "$(url 2)/app/count"
succeeds 'a replica of this release joins' start_replica
succeeds 'a voter is demoted' until_true 30 quietly cli "$consens" root member demote n1
succeeds '... and promoted' until_true 30 quietly cli "$consens" root member promote n1
for port in "${ports[0]}" "${ports[1]}" "$new_port"; do
    succeeds 'a node of this release saves a backup' \
        "$consens" snapshot save backup --endpoints "tcp://127.0.0.1:$((port + 20000))" --token-file root --timeout 30s
done
is '... and each has a snapshot' 3 "$(find consens-data/n[12] replica -name 'snapshot-[0-9]*' -printf '%h\n' | sort -u | wc -l)"
is 'the cluster stays at its level' "$level $level $level" "$(levels)"
succeeds 'the replica is removed' until_true 30 quietly cli "$consens" root member rm n4

# ---- the whole upgrade ----
upgrade 2
until_true 30 has_levels '8 8 8'
is 'after the last upgrade the cluster is at level 8' '8 8 8' "$(levels)"
succeeds "$release saves a backup of the upgraded cluster" cli "$earlier" root snapshot save upgraded
succeeds '... which this release restores' "$consens" snapshot restore upgraded --data restored-later
touch stop
wait "$holder"
is 'the lock was held throughout, and no write failed' '0 ' "$? $(<lock.log)"
is 'each write was applied once' "$(seq "$(wc -l <acknowledged)" | xargs)" "$(xargs <acknowledged)"
for i in 0 1 2; do
    is "n$((i + 1)) has them, for the tokens of both releases" "$(tail -n 1 acknowledged) 200 401" "$(
        curl -s --oauth2-bearer "$(<app)" "$(url $i)/app/count"
        for token in mixed revoked; do echo " $(code --oauth2-bearer "$(<$token)" "$(url $i)/app/count")"; done | tr -d '\n')"
    like '... and the lease with its key' '"grantedTTL":"10","keys":\["' "$(etcd $i lease/timetolive '{"ID": 7, "keys": true}')"
done
kill "$renewer"
succeeds 'the lease is revoked' etcd 2 lease/revoke '{"ID": 7}'
is '... with its key' 404 "$(code --oauth2-bearer "$(<app)" "$(url 0)/app/leased")"
succeeds 'all nodes have the same state' until_true 30 same_digests

stop 0
out=$(timeout 60 "$earlier" server --config consens.cfg --node n1 2>&1)
is "$release refuses a directory at level 8" 65 $?
like '... and asks for a later release' 'release' "$out"
start 0
succeeds '... which opens it again' until_true 60 is_whole

#!/usr/bin/env bash
# Two Kubernetes API servers and Patroni move from three members of etcd to consens and back, by the manual's commands and
# with their settings unchanged. The writers and informers of load.py, and PostgreSQL, run all the time.
# ETCD_DIRECTORY has etcd's programs; by default they are those of tools/etcd.sh.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../../system/lib.sh"
PATH=${ETCD_DIRECTORY:-$("$here/../tools/etcd.sh")}:$PATH || exit 1
# shellcheck source=tests/deploy/kubernetes/lib.sh
. "$here/../deploy/kubernetes/lib.sh"
# shellcheck source=tests/system/etcd/lib_patroni.sh
. "$here/etcd/lib_patroni.sh"
# shellcheck source=tests/system/swap/lib_move.sh
. "$here/swap/lib_move.sh"
trap 'crash 0; crash 1; end_machines; finish; exit $?' EXIT

prepare_machines
api_options=(--etcd-cafile="$ETCDCTL_CACERT" --etcd-certfile="$ETCDCTL_CERT" --etcd-keyfile="$ETCDCTL_KEY" --event-ttl=1h
    --shutdown-send-retry-after) # or a stop would wait a minute for the informers
patroni_options=$(jq -n --arg at "$certificates" \
    '{protocol: "https", cacert: "\($at)/ca.pem", cert: "\($at)/patroni.pem", key: "\($at)/patroni.key"}')
DEFAULT=/api/v1/namespaces/default

start_apis() {
    start_direct
    apis=("${helpers[-1]}")
    start_cached
    apis+=("${helpers[-1]}")
}
create_objects() { # name; the event has a lease
    local kind codes=()
    for kind in configmaps secrets serviceaccounts events; do
        codes+=("$(status $DIRECT $DEFAULT/$kind -d "{\"metadata\": {\"name\": \"$1\"}}")")
    done
    is "objects are created in $1" '201 201 201 201' "${codes[*]}"
}
list_objects() { # those that neither load.py nor an API server's start changes
    local path
    for path in $DEFAULT/{configmaps,secrets,serviceaccounts,services} /api/v1/namespaces \
        /apis/scheduling.k8s.io/v1/priorityclasses "$DEFAULT/events?fieldSelector=reason="; do
        ask $CACHED "$path" | jq -cS '.items[]'
    done
}
patroni_does() { env -u ETCDCTL_CERT -u ETCDCTL_KEY patronictl -c pg0.yml "$1" --wait 2>&1 | tail -n 1; }
postgres_started() { for i in 0 1; do sql $i 'select pg_postmaster_start_time()'; done; }

move() { # in|back, the index of the primary
    local objects keys started roles began_ms
    objects=$(list_objects) started=$(postgres_started) roles=$(primaries)
    below "$1: there are objects to compare" "$(wc -l <<<"$objects")" 8
    like "$1: Patroni pauses" '^Success' "$(patroni_does pause)"
    began_ms=$(now_ms)
    kill -TERM "${apis[@]}" "${patronis[@]}"
    wait "${apis[@]}" "${patronis[@]}"
    keys=$(dump /registry/ && dump /service/shop/config && dump /service/shop/history)
    below "$1: there are keys to compare" "$(grep -c '^"Key"' <<<"$keys")" 50

    "move_$1"
    is "$1: no key, value, revision, version or lease differs" "$(cksum <<<"$keys")" \
        "$({ dump /registry/ && dump /service/shop/config && dump /service/shop/history; } | cksum)"
    start_patroni 0
    start_patroni 1
    start_apis
    goes_on "$1"
    echo "$1: the outage took $(($(now_ms) - began_ms)) ms, with the restart of the clients"
    is "$1: no object or resource version differs" "$objects" "$(list_objects)"
    soon "$1: pg$2 has the lock" 200 has_role "$2" leader
    like "$1: Patroni resumes" '^Success' "$(patroni_does resume)"
    sql "$2" "create table moved_$1 as select 1"
    soon "$1: the standby replicates" 1 sql $((1 - $2)) "select count(*) from moved_$1"
    is "$1: PostgreSQL has not restarted" "$started" "$(postgres_started)"
    is "$1: it has accepted writes all the time" "$roles" "$(primaries)"
}

start_etcd
start_apis
start_databases
[ "$failed" = 0 ] || exit 1
create_objects etcd
start_load
goes_on etcd

move in 0
create_objects consens
like 'a switchover on consens' '^Successfully' "$(api 0 /switchover -d '{"leader": "pg0", "candidate": "pg1"}')"
soon 'pg1 is the primary' 200 has_role 1 primary
soon 'pg0 is a healthy standby' 200 has_role 0 replica

move back 1
create_objects etcd-again
finish_load

#!/usr/bin/env bash
# Two Kubernetes API servers on three nodes with OBJECTS_MB=1000 of objects: seven tenths are ConfigMaps
# of 4 to 10 kB, the rest Secrets of 100 kB. Under the writers and informers of load.py, the server with
# the watch cache is restarted, and then each node in turn.
. "$(dirname "$0")/../../system/lib.sh"
. "$here/../deploy/kubernetes/lib.sh"
cd "$work" || exit 1

megabytes=${OBJECTS_MB:-1000}
declare -A copies=([configmaps]=$((megabytes * 100)) [secrets]=$((megabytes * 3)))
declare -A originals=([configmaps]=7 [secrets]=1)
DEFAULT=/api/v1/namespaces/default
READY_SECONDS=400

create() { # server, resource, name, bytes
    local field=data
    [ "$2" = secrets ] && field=stringData
    openssl rand -hex $(($4 / 2)) | jq -Rc --arg name "$3" "{metadata: {name: \$name}, $field: {v: .}}" |
        status "$1" "$DEFAULT/$2" -d @-
}
version_of() { ask $CACHED "$DEFAULT/$1?limit=1" | jq -r .metadata.resourceVersion; }
cached_count() { # resource: its distinct UIDs; version 0 asks the cache
    ask $CACHED "$DEFAULT/$1?resourceVersion=0" -m 300 \
        -H 'Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1' |
        jq '[.items[].metadata.uid] | unique | length'
}
first_change() { # resource, version
    ask $CACHED "$DEFAULT/$1?watch=true&timeoutSeconds=5&resourceVersion=$2" |
        jq -rn 'input | "\(.type) \(.object.metadata.name // .object.reason)"'
}
# The metrics that grow when a watch cache, or a server's own informer of Secrets, starts again.
lists() {
    ask $CACHED /metrics | grep '^apiserver_watch_cache_initializations_total'
    ask $DIRECT /metrics | grep '^apiserver_request_total.*resource="secrets".*verb="LIST"'
}
restart_cached() {
    local begun=$SECONDS
    [ -z "${cached_pid:-}" ] || { kill -KILL "$cached_pid" && wait "$cached_pid"; } 2>/dev/null
    start_api $CACHED --etcd-compaction-interval=0 # a compaction would justify a new list
    cached_pid=$!
    until_true $READY_SECONDS has_status 200 $CACHED /readyz
    is "$1: the API server with a cache is ready, after $((SECONDS - begun)) s" 0 $?
    [ "$failed" = 0 ] || exit 1
}

etcd_cluster 3
is 'three nodes are ready' 0 $?
etcd_urls=http://$(etcd_address 0),http://$(etcd_address 1),http://$(etcd_address 2)
start_direct
restart_cached 'without objects'

# ---- the objects ----
is 'the originals are created' '201 201 201 201 201 201 201 201' "$({
    for kb in 4 5 6 7 8 9 10; do create $DIRECT configmaps "map$kb-000000" $((kb * 1000)) && echo; done
    create $DIRECT secrets secret-000000 100000
} | xargs)"
for resource in configmaps secrets; do
    "$here/../deploy/kubernetes/clone.py" "$(etcd_address "$(find_leader)")" \
        "/registry/$resource/default/" "${copies[$resource]}"
    is "${copies[$resource]} $resource are copied" 0 $?
done

# ---- a restart of the API server ----
start_load
written=$(count)
restart_cached "with $megabytes MB"
below 'the other server took writes meanwhile' "$(count)" "$written"
for resource in configmaps secrets; do
    until_true $READY_SECONDS has_status 200 $CACHED \
        "$DEFAULT/$resource?watch=true&timeoutSeconds=1&fieldSelector=metadata.name=x"
    is "its cache has all $resource" $((copies[$resource] + originals[$resource])) "$(cached_count $resource)"
    version=$(version_of $resource)
    is 'one more is created' 201 "$(create $DIRECT $resource new 100)"
    is 'and its watch shows it' 'ADDED new' "$(first_change $resource "$version")"
done
goes_on 'after the restart'
finish_load

# ---- a rolling restart of the nodes ----
is "the writers' objects are deleted" 200 "$(status $DIRECT /api/v1/namespaces/kube-public/configmaps -XDELETE)"
rm stop
start_load
goes_on 'before the nodes restart'
before=$(lists)
like 'the servers count their lists' 'initializations_total.*secrets' "$before"
version=$(version_of secrets)
for node in 0 1 2; do
    kill -TERM "${pids[node]}"
    wait "${pids[node]}"
    is "n$node stops" 0 $?
    goes_on "without n$node"
    start $node
    until_true 120 all_ready
    is "n$node is back" 0 $?
done
goes_on 'after the nodes restarted'
is 'a Secret is created' 201 "$(create $DIRECT secrets last 100)"
is 'a watch from before the restarts shows it' 'ADDED last' "$(first_change secrets "$version")"
finish_load
is 'no informer has listed again' '1 1' "$(grep -oP '\d+(?= lists)' verdict | xargs)"
is 'nor has an API server' '' "$(lists | grep -vxFf <(echo "$before") | head -n 5)"
until_true 60 same_digests
is 'the nodes have the same state' 0 $?
for node in 0 1 2; do echo "n$node: $(grep VmHWM "/proc/${pids[node]}/status" | xargs) since its restart"; done

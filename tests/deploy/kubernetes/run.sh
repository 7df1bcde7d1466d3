#!/usr/bin/env bash
# Two Kubernetes API servers on three nodes: one passes every list and watch on to the store, the
# other has its watch cache, and compacts. First the features that they need, then writers and
# informers (load.py) while nodes are killed, paused, cut off and all restarted.
. "$(dirname "$0")/../../system/lib.sh"
. "$(dirname "$0")/../../system/lib_faults.sh"
. "$here/../deploy/kubernetes/lib.sh"
cd "$work" || exit 1

MAPS=/api/v1/namespaces/default/configmaps
object() { jq -nc '{metadata: {name: $ARGS.positional[0], resourceVersion: $ARGS.positional[2]},
    data: {v: $ARGS.positional[1]}}' --args "$@"; } # name, value, version
summary() { jq -r '[(.items[] | "\(.metadata.name)=\(.data.v)"), .metadata.remainingItemCount // 0] | join(" ")'; }
next_page() { echo "$MAPS?limit=2&continue=$(jq -r '.metadata.continue | @uri' <<<"$1")"; }
changes() { # server, version
    ask "$1" "$MAPS?watch=true&timeoutSeconds=2&resourceVersion=$2" |
        jq -r '"\(.type) \(.object.metadata.name // .object.reason)"' | paste -sd ,
}

faulty_cluster
is 'three nodes are ready' 0 $?
start_direct
[ "$failed" = 0 ] || exit 1

# ---- objects, pages and watches ----
is 'five objects are created' '201 201 201 201 201' \
    "$(for name in m1 m2 m3 m4 m5; do status $DIRECT $MAPS -d "$(object $name old)" && echo; done | xargs)"
is 'a second creation conflicts' 409 "$(status $DIRECT $MAPS -d "$(object m1 again)")"
page=$(ask $DIRECT "$MAPS?limit=2")
is 'the first page, and the count of the rest' 'm1=old m2=old 3' "$(summary <<<"$page")"
listed=$(jq -r .metadata.resourceVersion <<<"$page")
version=$(ask $DIRECT $MAPS/m3 | jq -r .metadata.resourceVersion)
is 'an update' 200 "$(status $DIRECT $MAPS/m3 -XPUT -d "$(object m3 new "$version")")"
is 'one from the same version conflicts' 409 "$(status $DIRECT $MAPS/m3 -XPUT -d "$(object m3 lost "$version")")"
is 'a deletion' 200 "$(status $DIRECT $MAPS/m4 -XDELETE)"
is 'the second page shows the revision of the first' 'm3=old m4=old 1' "$(ask $DIRECT "$(next_page "$page")" | summary)"
is 'a watch continues the list' 'MODIFIED m3,DELETED m4' "$(changes $DIRECT "$listed")"

large=/api/v1/namespaces/kube-system/configmaps
head -c $((1024 * 1024)) /dev/zero | tr '\0' k | jq -Rc '{metadata: {name: "large"}, data: {v: .}}' >large.json
is 'a ConfigMap of the largest legal size' 201 "$(status $DIRECT $large -d @large.json)"
is 'is updated' 200 "$(tr k q <large.json | status $DIRECT $large/large -XPUT -d @-)"
is 'and read' '1048576 q' "$(ask $DIRECT $large/large | jq -r '.data.v | "\(length) \(.[-1:])"')"

events=/api/v1/namespaces/default/events
is 'an event gets a lease' 201 "$(status $DIRECT $events -d '{"metadata": {"name": "brief"}}')"
until_true 20 has_status 404 $DIRECT $events/brief
is 'and expires' 0 $?

# ---- the watch cache, and compaction ----
start_cached
version=$(ask $CACHED $MAPS | jq -r .metadata.resourceVersion)
status $DIRECT $MAPS -d "$(object m6 new)" >/dev/null
status $DIRECT $large/large -XDELETE >/dev/null
is "its list has the other server's write" 'm1=old m2=old m3=new m5=old m6=new 0' "$(ask $CACHED $MAPS | summary)"
is 'and so has its watch' 'ADDED m6' "$(changes $CACHED "$version")"
is 'the cache learned its progress from the store' 'fallback="false"' \
    "$(ask $CACHED /metrics | grep 'consistent_read_total.*"configmaps"' | grep -o 'fallback="[a-z]*"' | sort -u)"
until_true 60 has_status 410 $DIRECT "$(next_page "$page")"
is 'compaction expires an old page' 0 $?
is 'and an old watch' 'ERROR Expired' "$(changes $DIRECT "$listed")"

# ---- faults ----
start_load
for fault in kill pause cut; do
    for node in 0 1 2; do
        begin_fault $fault $node
        sleep 6 # longer than a request waits for a majority
        goes_on "$fault n$node"
        end_fault $fault $node
        is "$fault n$node: the node is back" 0 $?
    done
done
restart_all
goes_on 'all nodes are restarted'
finish_load
until_true 20 same_digests
is 'the nodes have the same state' 0 $?

#!/usr/bin/env bash
# needs: tools
# Health checks pass a brake of 0, and other reads of their key do not (U14). etcdctl 3.5 makes more calls than 3.4.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
newer=$("$here/../tools/etcd.sh" trixie)/etcdctl || exit 1
cd "$work" || exit 1

free_ports 3
at=http://127.0.0.1:${ports[1]}
CONSENS_HTTP=127.0.0.1:${ports[0]} spawn_node 0 "$consens" etcd --bcrypt-cost 4 --listen-client-urls "$at" \
    --advertise-client-urls "$at" --listen-peer-urls "http://127.0.0.1:${ports[2]}"
until_true 60 grep -q 'ready to serve' node-0.log
export ETCDCTL_ENDPOINTS=$at ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s
passes() { is "passes: ${*#/*/bin/}" '' "$("$@" &>out || { echo "exit $?" && cat out; })"; }
is_braked() { like "is braked: $*" 'too many requests' "$(etcdctl "$@" 2>&1)"; }
set_health() { code --interface 127.0.0.9 "$(url 0)/health" -XPUT -d "$1" >out; }

passes "$consens" brake 127.0.0.1 0 --for 10m
for program in etcdctl "$newer"; do
    passes "$program" endpoint health
    passes "$program" endpoint health --cluster
    passes "$program" endpoint status --cluster
done
passes etcdctl get /registry/health # as kube-apiserver does
passes "$consens" ready --endpoints "$at"
for page in "$at"/{health,livez,readyz} "$(url 0)"/-/{live,ready}; do
    is "passes: ${page#*//*/}" 200 "$(code "$page")"
done
like 'a change of members is not braked' 'member not found' "$(etcdctl member remove 1 2>&1)"

set_health "$(printf %0257d 0)"
is_braked get health
set_health ok
passes etcdctl endpoint health
is_braked get health --rev 2
is_braked get health --prefix
is_braked get app/health
is_braked put health no
is_braked lease list
is_braked txn <<<$'\nget health --rev 2\nput k v\n\n'
is 'a native read is braked' 429 "$(code "$(url 0)/health")"

{ etcdctl user add root:pw && etcdctl user add app:pw && etcdctl auth enable; } &>out
for program in etcdctl "$newer"; do
    for user in root app; do passes "$program" endpoint health --user $user:pw; done
done

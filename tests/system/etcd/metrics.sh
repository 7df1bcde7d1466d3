#!/usr/bin/env bash
# needs: tools
# etcd's monitoring on a secure cluster: /metrics under a real Prometheus, health checks, and hashes.
# The same Prometheus answers the queries of the Grafana dashboard.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
with_threads 4
cd "$work" || exit 1
export no_proxy='*'

new=(openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 1)
"${new[@]}" -subj /CN=clients -keyout clients.key -out clients.pem 2>/dev/null
"${new[@]}" -subj /CN=prom -keyout prom.key -out prom.pem -CA clients.pem -CAkey clients.key \
    -addext basicConstraints=CA:FALSE 2>/dev/null
secure_init 3
printf 'server\n    tls\n        client-ca = "clients.pem"\n' >>consens.cfg
with_etcd
: >token
# Each node is scraped with another kind of credential. Prometheus takes 5 s to begin.
job() {
    printf -- '- {job_name: etcd%s, scheme: https, static_configs: [{targets: ["%s"]}], %s}\n' \
        "$1" "$(etcd_address "$1")" "$2"
}
native_targets() { # LABELS, in which %s is the node's index
    local i
    for i in 0 1 2; do echo "  - {targets: ['127.0.0.1:${ports[$i]}'], labels: {${1//%s/$i}}}"; done
}
{
    echo "global: {scrape_interval: 500ms, evaluation_interval: 250ms}"
    echo "rule_files: [$here/etcd/alerts.yml]"
    echo 'scrape_configs:'
    job 0 "tls_config: {ca_file: ca.pem}, authorization: {credentials_file: token}"
    job 1 "tls_config: {ca_file: ca.pem}, basic_auth: {username: prom, password_file: token}"
    job 2 'tls_config: {ca_file: ca.pem, cert_file: prom.pem, key_file: prom.key}'
    # The labels of a plain job, and those of a ServiceMonitor for equal names in two namespaces.
    printf -- '- %s\n' 'job_name: consens'
    printf '  %s\n' 'metrics_path: /-/metrics' 'scheme: https' 'tls_config: {ca_file: ca.pem}' \
        'authorization: {credentials_file: token}' 'static_configs:'
    native_targets ''
    native_targets 'namespace: a, job: kv, pod: kv-%s'
    native_targets 'namespace: b, job: kv, pod: kv-%s'
} >prometheus.yml
web=127.0.0.1:$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address "$web" \
    >node-prometheus.log 2>&1 &
helpers+=($!)

bump=0 found_all
monitor=$("$consens" token add prom --monitor --config consens.cfg 2>/dev/null)
echo "$monitor" >token
plain=$("$consens" token add web --write '' --all --config consens.cfg 2>/dev/null)
leader=$(find_leader)
last=$(((leader + 1) % 3))
other=$(((leader + 2) % 3))
base=https://$(etcd_address "$last")

ctl() { etcdctl --endpoints "$base" --cacert ca.pem --user "root:$root_token" "$@" 2>&1; }
scrape() { curl -s -m 10 --oauth2-bearer "$monitor" "$base/metrics" "$@"; }
has_sample() { scrape | grep -E "^$1\$" >/dev/null; }
has() { # WHAT SAMPLE
    until_true 10 has_sample "$2"
    is "$1" 0 $?
}
page() { curl -s -m 10 -w '%{http_code}' "$base$1" | tr '\n' '|'; }

is 'a scrape needs a credential, with the right --monitor' '401 401 403' "$(code "$base/metrics") $(
    code -u prom:wrong "$base/metrics") $(code --oauth2-bearer "$plain" "$base/metrics")"
for version in --http1.1 --http2; do
    scrape "$version" -f | promtool check metrics
    is "promtool accepts it with $version" '0 0' "${PIPESTATUS[*]}"
done

query() { curl -s -m 10 "http://$web/api/v1/query" --data-urlencode "query=$1"; }
holds() { query "$1" | grep -q '"value"'; }
firing() { query ALERTS | jq -r '[.data.result[].metric.alertname] | unique | join(" ")'; }
fires() { # WHAT ALERT
    until_true 30 holds "ALERTS{alertname=\"$2\"}"
    is "$1" 0 $?
}

# ---- a healthy cluster ----
/usr/bin/python3 "$here/etcd/health.py" "$(etcd_address "$last")" ca.pem "$monitor" >health 2>&1 &
helpers+=($!)
etcdctl --endpoints "$base" --cacert ca.pem --user "root:$root_token" watch a >/dev/null &
watcher=$!
helpers+=($!)
has 'a watch is counted' 'etcd_debugging_mvcc_watcher_total 1'
has 'and its stream' 'etcd_debugging_mvcc_watch_stream_total 1'
ctl put a 1 >/dev/null
as_root "$base/v3/kv/put" -d '{"key":"Yg=="}' >/dev/null
curl -s -m 10 "$base/v3/kv/put" -d '{"key":"Yg=="}' >/dev/null
ctl lease revoke 7 >/dev/null
as_root "$base/v3/kv/lease/revoke" -d '{"ID":7}' >/dev/null
kill "$watcher"
handled() { echo "grpc_server_handled_total\\{grpc_code=\"$1\",grpc_method=\"$2\",grpc_service=\"etcdserverpb.$3\",grpc_type=\"$4\"\\} $5"; }
has 'a watch that its client ends is cancelled' "$(handled Canceled Watch Watch bidi_stream 1)"
has 'gRPC and JSON count alike' "$(handled OK Put KV unary 2)"
has 'under each path of a method' "$(handled NotFound LeaseRevoke Lease unary 2)"
has 'a refusal counts, and the check of a credential does not' 'grpc_server_started_total\{grpc_method="Put".* 3'
has 'the threshold of slow calls is a bound' 'grpc_server_handling_seconds_bucket\{grpc_method="Put".*le="0.15"\} [0-3]'
for series in client_grpc_sent client_grpc_received peer_sent peer_received; do
    has "bytes: $series" "etcd_network_${series}_bytes_total(.(To|From)=.*)? [1-9][0-9]*"
done
is 'peers have their member IDs' "$(ctl member list | cut -d, -f1 | sed 's/^0*//' | sort)" \
    "$(scrape | sed -nE 's/^(etcd_server_id|etcd_network_peer_sent_bytes_total)[^"]*"([0-9a-f]+)".*/\2/p' | sort)"
until_true 10 same_digests
is 'all nodes have one hash' 3 "$(ctl endpoint hashkv --cluster | cut -d, -f2 | uniq -c | awk '{print $1}')"
like 'as JSON it is a number' '"hash":[0-9]+,"compact_revision":"-1","hash_revision":"3"' \
    "$(as_root "$base/v3/maintenance/hashkv" -d '{}')"

until_true 30 holds 'sum(etcd_server_has_leader) == 3 and sum(etcd_server_is_leader) == 1'
is 'Prometheus scrapes with a token, a password and a certificate' 0 $?
has_quantiles() { ctl put a 2 >/dev/null && holds 'count({__name__=~"p99:.*"}) == 3'; }
until_true 30 has_quantiles
is 'the histograms have quantiles' 0 $?
is_silent() { [ -z "$(firing)" ]; }
until_true 10 is_silent # the nodes had to find each other
is 'a healthy cluster fires no alert' '' "$(firing)"
is '/readyz?verbose' '[+]data_corruption ok|[+]serializable_read ok|[+]linearizable_read ok|[+]non_learner ok|ok|200' \
    "$(page '/readyz?verbose')"

# ---- the dashboard ----
dashboard=$here/../../config/grafana/consens.json
list_queries() { # NAMESPACE JOB [JQ CONDITION]: with the variables as Grafana fills them in
    jq -r "(.panels[] | select(${3:-true}) | .targets[].expr),
        (.templating.list[] | select(.type == \"query\" and ${3:-true}) | .query)" "$dashboard" |
        sed -E "s/^label_values\((.*), \w+\)$/\1/; s/[$]namespace/$1/g; s/[$]job/$2/g
            s/[$](cluster|instance)/.*/g; s/[$]__rate_interval/1m/g"
}
list_empty() { # NAMESPACE JOB
    local expression
    while read -r expression; do
        query "$expression" | grep -qE '"value":\[[0-9.]+,"[0-9]' || echo "$expression"
    done < <(list_queries "$@")
}
fills_all() { ctl put a 2 >/dev/null && as_root "$(url 0)/a" >/dev/null && [ -z "$(list_empty "$@")" ]; }
until_true 30 fills_all '.*' consens
is 'each query of the dashboard has a result in a plain job' '' "$(list_empty '.*' consens)"
until_true 30 fills_all b kv
is 'and with the labels of a ServiceMonitor' '' "$(list_empty b kv)"
count_ready() {
    query "$(list_queries '.*' kv '.title == "Ready nodes"')" | jq -r '[.data.result[].value[1]] | join(" ")'
}
are_apart() { [ "$(count_ready)" = '3 3' ]; }
until_true 10 are_apart
is 'equal names in two namespaces stay apart' '3 3' "$(count_ready)"

# ---- without the leader, and then without a quorum ----
kill_nine "$leader"
fires 'the loss of the leader is seen as a new one' NewLeader
fires 'and as an unreachable peer' PeerUnreachable
kill_nine "$other"
fires 'the last node has no leader' Leaderless
fires 'and is a minority' MinorityUp
as_root "$base/v3/kv/range" -H 'Grpc-Metadata-Hasleader: true' -d '{"key":"Yg=="}' >/dev/null
fires 'its calls fail' CallsFail
is '/health' '{"health":"false","reason":"RAFT NO LEADER"}503' "$(page /health)"
is "kubeadm's probes" '{"health":"true","reason":""}200 ok|200' \
    "$(page '/health?exclude=NOSPACE&serializable=true') $(page /livez)"
is '/readyz' '[+]data_corruption ok|[+]serializable_read ok|[-]linearizable_read failed: no leader|[+]non_learner ok||503' \
    "$(page /readyz)"
is 'without that check' 'ok|200' "$(page '/readyz?exclude=linearizable_read')"
ends_unready() { [ "$(tail -n 1 health)" = NOT_SERVING ]; }
until_true 10 ends_unready
is "gRPC's health service" 'SERVING NOT_FOUND 0a0412020801 SERVICE_UNKNOWN|SERVING|NOT_SERVING' \
    "$({ head -n 2 health && tail -n 1 health; } | paste -sd '|')"

kill_nine "$last"
start "$last"
has 'a node that has crashed gives its metrics without a quorum' 'etcd_server_has_leader 0'
like 'but cannot be read' '^\[-\]serializable_read failed.*503$' "$(page /readyz/serializable_read)"

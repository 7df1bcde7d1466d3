#!/usr/bin/env bash
# needs: tools
# The alert rules are valid, pass their tests, and use only metrics and codes that a node has.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
rules=$here/../../config/prometheus/alerts.yml
tests=${rules%.yml}_test.yml
cd "$work" || exit 1

# Some metrics need a peer, a secret, certificate files or a refused request.
secure_init 2 || exit 1
openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj /CN=node -days 2 \
    -addext subjectAltName=IP:127.0.0.1 -keyout node.key -out node.pem 2>/dev/null
cat node.pem >>ca.pem
printf 'server\n    tls\n        certificate = node.pem\n        key = node.key\n        client-ca = node.pem\n' \
    >>consens.cfg
start_all

promtool check rules --lint-fatal "$rules"
is 'promtool accepts the rules' 0 $?
promtool test rules "$tests"
is 'the rules pass their tests' 0 $?
mapfile -t alerts < <(sed -n 's/^ *- alert: //p' "$rules")
is 'each alert has a severity, a summary and advice' "$((3 * ${#alerts[@]}))" \
    "$(grep -cE '^ *(labels: \{severity|summary|description):' "$rules")"
is 'each alert fires in a test' '' \
    "$(for alert in "${alerts[@]}"; do grep -q "alertname=\"$alert\"" "$tests" || echo "$alert"; done)"
mapfile -t codes < <(grep -oP '\bcode=~"\K[^"]+' "$rules" | tr '|' '\n')
is 'each response code exists' '' \
    "$(for word in "${codes[@]}"; do grep -q "X(CS_[A-Z_]*, \"$word\"" "$here/../../src/base/status.h" || echo "$word"; done)"

bootstrap_cluster && until_true 30 all_ready
as_root "$(url 0)/k" -XPUT -d v >out
token=$("$consens" token add pay --write pay/ --quota 1M --config consens.cfg)
code --oauth2-bearer "$token" "$(url 0)/pay/k" -XPUT -d v >out
as_root "$(url 0)/-/snapshot" >out
as_root "$(url 0)/-/nothing" >out
as_root "$(url 1)/-/nothing" >out
list_missing() {
    { as_root "$(url 0)/-/metrics" && as_root "$(url 1)/-/metrics"; } | grep -oE '^consens_\w+' | sort -u >scraped
    grep -oE 'consens_\w+' "$rules" | sort -u | comm -23 - scraped
}
has_all() { [ -z "$(list_missing)" ]; }
until_true 10 has_all
is 'a node has every metric that the rules name' '' "$(list_missing)"

count_timed() { as_root "$(url 0)/-/metrics" | sed -n 's/^consens_request_duration_seconds_count{operation="get"} //p'; }
before=$(count_timed)
as_root "$(url 0)/absent?wait=10ms" "$(url 0)/k" >out
is 'a long poll does not count as a slow request' $((before + 1)) "$(count_timed)"

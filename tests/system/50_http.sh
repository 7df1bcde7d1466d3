# HTTP as curl users use it: exact keys, conditions, limits, consistency, labels, errors.
. "$(dirname "$0")/lib.sh"

with_threads 2 # each has buffers, which count in the limits of memory below
export CONSENS_LIMITS_HISTORY=16M # likewise
free_ports 3
start_all
until_true 20 all_ready
for i in 0 1 2; do
    u=$(url "$i")
    is "create-only, node $i" 201 "$(code -XPUT -H 'If-None-Match: *' "$u/c$i" -d 1)"
    is "create-only again, node $i" 412 "$(code -XPUT -H 'If-None-Match: *' "$u/c$i" -d 2)"
    etag=$(curl -s -o /dev/null -D - "$u/c$i" | tr -d '\r' | awk 'tolower($1)=="etag:"{print $2}')
    is "compare-and-set, node $i" 200 "$(code -XPUT -H "If-Match: $etag" "$u/c$i" -d 3)"
    is "compare-and-set, stale, node $i" 412 "$(code -XPUT -H "If-Match: $etag" "$u/c$i" -d 4)"
    is "304, node $i" 304 "$(code -H "If-None-Match: $(curl -s -o /dev/null -D - "$u/c$i" |
        tr -d '\r' | awk 'tolower($1)=="etag:"{print $2}')" "$u/c$i")"
    is "delete, node $i" deleted "$(curl -s -XDELETE "$u/c$i")"
    is "delete again, node $i" 404 "$(code -XDELETE "$u/c$i")"
    is "get a missing key, node $i" "not found" "$(curl -s "$u/c$i")"
done

u=$(url 0)
for key in 'a%2Fb' 'x//y' 'p/../q' 'z%00w' '%ff%fe' 'sp%20ace' 'q%3Fmark'; do
    is "key $key" created "$(curl -s --path-as-is -XPUT "$u/$key" -d "v:$key")"
done
for key in 'a%2Fb' 'x//y' 'p/../q' 'z%00w' '%ff%fe' 'sp%20ace' 'q%3Fmark'; do
    is "key $key answers its own" "v:$key" "$(curl -s --path-as-is "$(url 1)/$key")"
done
is "/-/kv reaches the same key" 'v:a%2Fb' "$(curl -s "$u/-/kv/a%2Fb")"
is "a/b is another spelling of a%2Fb" 'v:a%2Fb' "$(curl -s "$u/a/b")"
long=$(printf 'k%.0s' $(seq 1024))
is "a key of 1024 bytes" 201 "$(code -XPUT "$u/$long" -d 1)"
is "a key of 1025 bytes" 414 "$(code -XPUT "$u/k$long" -d 1)"

head -c 1048576 /dev/urandom >"$work/mega"
head -c 2097152 /dev/urandom >"$work/two"
is "a value of 1 MiB by -T" 201 "$(code -T "$work/mega" "$u/mega")"
curl -s "$(url 2)/mega" | cmp - "$work/mega"
is "comes back byte for byte" 0 $?
is "a value of 1 MiB by --data-binary" 200 "$(code -XPUT --data-binary "@$work/mega" "$(url 1)/mega")"
is "chunked" 200 "$(code -XPUT -H 'Transfer-Encoding: chunked' --data-binary "@$work/mega" "$u/mega")"
is "a value of 2 MiB" 413 "$(code -XPUT --data-binary "@$work/two" "$u/two")"
like "it names limit and actual" '1048576.*2097152|2097152.*1048576' \
    "$(curl -s -XPUT --data-binary "@$work/two" "$u/two")"
is "an empty value" 201 "$(code -XPUT "$u/empty" -d '')"
is "comes back empty" "" "$(curl -s "$(url 1)/empty")"
is "PUT without a body at all" 201 "$(code -XPUT "$u/nobody")"

is_labelled() { # with the leader too: a node that has not heard it for a moment names none
    headers=$(curl -s -D - -o /dev/null "$u/mega" | tr -d '\r')
    grep -q '^Consens-Leader: ' <<<"$headers"
}
until_true 10 is_labelled
like "nosniff" '^X-Content-Type-Options: nosniff$' "$headers"
like "sandbox" "^Content-Security-Policy: sandbox; frame-ancestors 'none'$" "$headers"
like "revision label" '^Consens-Revision: [0-9]+$' "$headers"
like "node label" '^Consens-Node: 127\.0\.0\.1' "$headers"
like "leader label" '^Consens-Leader: 127\.0\.0\.1' "$headers"
like "consistency label" '^Consens-Consistency: linearizable$' "$headers"
like "HEAD has the length" 'Content-Length: 1048576' "$(curl -s -I "$u/mega")"

revision=$(curl -s -D - -o /dev/null -XPUT "$u/mine" -d 1 | tr -d '\r' |
    awk 'tolower($1)=="consens-revision:"{print $2}')
for i in 0 1 2; do
    is "read your write on node $i" 1 \
        "$(curl -s -H "Consens-Min-Revision: $revision" "$(url "$i")/mine?consistency=local")"
done
is "an unknown option is refused" 400 "$(code "$u/mine?tll=30s")"
is "POST is not offered" 405 "$(code -XPOST "$u/mine" -d 1)"
is "an unknown method" 405 "$(code -XPATCH "$u/mine" -d 1)"
is "a bad escape" 400 "$(code --path-as-is "$u/%zz")"
# Through caches, proxies and load balancers.
is "a revision of 0: only if the key is missing" 201 "$(code -XPUT -H 'If-Match: "0"' "$u/zero" -d 1)"
is "and again" 412 "$(code -XPUT -H 'If-Match: "0"' "$u/zero" -d 1)"
is "a condition on the date is refused, not ignored" 400 \
    "$(code -XPUT -H 'If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT' "$u/zero" -d 2)"
curl -s -o /dev/null --etag-save "$work/etag" "$u/zero"
is "a write at one of several revisions" 200 "$(code -XPUT -H "If-Match: \"99999\", $(cat "$work/etag")" "$u/zero" -d 2)"
is "a weak tag allows no write" 412 "$(code -XPUT -H "If-Match: W/$(cat "$work/etag")" "$u/zero" -d 3)"
: >"$work/etag"
is "curl's first --etag-compare" 200 "$(code --etag-compare "$work/etag" --etag-save "$work/etag" "$u/zero")"
is "its second one" 304 "$(code --etag-compare "$work/etag" "$u/zero")"
is "the plain check of a load balancer" 200 "$(code -0 -XOPTIONS "$u/")"
is "OPTIONS *" 200 "$(code -XOPTIONS --request-target '*' "$u/")"
is "curl takes the node for a proxy" 2 "$(curl -s --noproxy '' -x "$u" http://name.localhost/zero)"
is "a page of another site writes" 403 "$(code -XPUT -H 'Host: site.test' -H 'Origin: http://site.test' "$u/zero" -d 3)"

# The web page.
for file in "$here"/../../src/front/ui/*.{html,css,js,svg}; do
    curl -s "$u/-/ui/${file##*/}" | cmp - "$file"
done >"$work/differences" 2>&1
is "its files are those of src/front/ui" "" "$(cat "$work/differences")"
is "a browser is led there" "200 $u/-/ui/ text/html; charset=utf-8" "$(curl -sL -o /dev/null \
    -H 'Sec-Fetch-Mode: navigate' -w '%{http_code} %{url_effective} %{content_type}' "$u/")"
like "curl still gets the list" '^/zero$' "$(curl -s "$u/")"
headers=$(curl -s -D - -o /dev/null --etag-save "$work/etag" "$u/-/ui/" | tr -d '\r')
for header in "Content-Security-Policy: default-src 'none'; script-src 'self';" 'Cache-Control: no-cache' \
    'X-Content-Type-Options: nosniff' 'X-Frame-Options: DENY' 'Referrer-Policy: same-origin' \
    Cross-Origin-{Opener,Resource}-Policy': same-origin'; do
    like "the page has $header" "^$header" "$headers"
done
is "it is revalidated" 304 "$(code --etag-compare "$work/etag" "$u/-/ui/")"
is "another file has another tag" 200 "$(code --etag-compare "$work/etag" "$u/-/ui/style.css")"
is "a file that it lacks" 404 "$(code "$u/-/ui/README.md")"
for target in '?limit=1' '%3Cscript%3E' '-/%3Cscript%3E' '-/status'; do
    like "/$target cannot run as a page" '^Content-Security-Policy: sandbox;' \
        "$(curl -s -D - -o /dev/null "$u/$target")"
done
like "the node prints the address" "web page on $u/-/ui/" "$(cat "$work/node-0.log")"
like "members have a release and a URL" "\"version\":\"[0-9.]+\",\"url\":\"$(url 1)\"" "$(curl -s "$u/-/members")"

is "live" 200 "$(code "$u/-/live")"
until_true 10 is_ready 0
is "ready" 0 $?
like "version" '[0-9]+\.[0-9]+\.[0-9]+' "$(curl -s "$u/-/version")"
is "status is JSON" sync "$(field 0 durability)"
is "metrics are in Prometheus's format" "" \
    "$(curl -s "$u/-/metrics" | tee "$work/metrics" | python3 "$here/exposition.py")"
for series in consens_requests_total'.operation="put",code="created". [1-9]' \
    consens_request_duration_seconds_count'.operation="'{txn,list,clear}'". [0-9]' \
    consens_request_duration_seconds_count'.operation="put". [1-9]' \
    consens_log_sync_duration_seconds_count' [1-9]' consens_log_bytes' [1-9]'; do
    like "$series" "^$series" "$(cat "$work/metrics")"
done
like "limits" '"key_bytes":1024,' "$(curl -s "$u/-/limits")"
like "problem+json" '"status": ?404' "$(curl -s -H 'Accept: application/json' "$u/none")"
is "the connection survives errors" "404 200" \
    "$(curl -s -o /dev/null -w '%{http_code} ' "$u/none" --next -s -o /dev/null -w '%{http_code}' "$u/mine")"

# What large values used while they passed through goes back to the system: the state holds one.
# Each round waits for all disks: the backlog of a paused one takes memory for about a minute.
for _ in $(seq 12); do
    for i in 0 1 2; do
        for _ in 1 2 3 4; do
            code -T "$work/mega" "$(url "$i")/mega" >/dev/null &
            helpers+=($!)
        done
    done
    wait "${helpers[@]}"
    helpers=()
    await_disks 0 1 2
done
is_small() {
    resident=$(awk '/^VmRSS/{print int($2 / 1024)}' "/proc/${pids[$1]}/status")
    [ "$resident" -lt 90 ]
}
for i in 0 1 2; do
    until_true 10 is_small "$i"
    below "MiB of node $i after 144 values of 1 MiB for one key" 90 "$resident"
done

# More clients wait than the node has threads, and it still serves others.
kill_nine 2
printf 'cluster\n    node\n        n1\n            http = "127.0.0.1:%s"\nserver\n    http\n        threads = 4\n' \
    "${ports[2]}" >"$work/few.cfg"
(cd "$work" && exec "$consens" server --config few.cfg --data few) >>"$work/node-2.log" 2>&1 &
pids[2]=$!
until_true 20 is_ready 2
for _ in 1 2 3 4 5; do
    curl -s -m 20 "$(url 2)/k?consistency=local&min-revision=99999&timeout=60s" >/dev/null &
    helpers+=($!)
done
all_wait() { [ "$(curl -s "$(url 2)/-/status" | jq '.. | .requests_waiting? // empty')" = 5 ]; }
until_true 5 all_wait
is "a key while others wait" 404 "$(code "$(url 2)/k")"
is "live meanwhile" 200 "$(code "$(url 2)/-/live")"

#!/usr/bin/env bash
# HTTPS with tokens, as curl sees it: the manuals' examples, and every route for every kind of caller.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
# shellcheck source=tests/system/lib_examples.sh
. "$here/lib_examples.sh"

bump=0 secure_cluster 1
is "a secure node is ready" 0 $?
node=$(url 0)
cd "$work" || exit 1

# ---- the manuals ----

consens() { "$consens" "$@"; }
# shellcheck disable=SC2317 # the examples call it
curl() { curl_as_on_terminal "$@"; }

# examples PAGE: runs the commands of its console blocks in this shell, and compares their output.
examples() {
    local line command='' expected='' count=0
    while IFS= read -r line; do
        if [[ $line == '```'* || $line == '$ '* ]] && [ -n "$command" ]; then
            eval "${command//:3000/:${ports[0]}}" >output 2>&1
            is "$command" "0 ${expected%$'\n'}" "$? $(cat output)"
            command='' count=$((count + 1))
        fi
        case $line in
        '$ '*) command=${line#'$ '} expected='' ;;
        *) expected+=$line$'\n' ;;
        esac
    done < <(sed -En '/^\x60{3}console$/,/^\x60{3}$/p' "$here/../../$1")
    below "$1 has examples" "$count" 4
}
examples config/docs/http.md
examples config/docs/admin-api.md
curl() { command curl -sS -m 10 "$@"; }
is "the deleted token was one, and is refused" "cs1_ 401" \
    "${TOKEN:0:4} $(code --oauth2-bearer "$TOKEN" "$node/jobs/x")"

# ---- every route ----

add_token() { as_root -f "$node/-/tokens/$1" -d "$2"; }
none=$(add_token none '{"write":["other/"]}')
reader=$(add_token 'reader?all' '{"read":[""]}')
writer=$(add_token writer '{"write":["a/"]}')
monitor=$(add_token monitor '{"monitor":true}')
admin=$(add_token admin '{"admin":true}')
wrong=cs1_$(printf '7%.0s' {1..64})${admin:68}

# The right that a request needs, its status with that right, the request, and its body.
routes=(
    'write 201 PUT /a/k 1'
    'write 200 PUT /-/kv/a/k?wait=1s 2'
    'write 200 PUT /-/hex/612f6b 2'
    'write 200 POST /a/k?incr=1'
    'write 200 POST /a/k?touch'
    'write 201 POST /a/ v'
    'write 200 POST /-/txn {"then":[["put","a/t","v"]]}'
    'write 200 POST /-/json/put {"key":"a/j","value":"v"}'
    'read 200 POST /-/json/get {"key":"a/k"}'
    'read 200 POST /-/json/list?wait=1s {"prefix":"a/"}'
    'any 400 POST /-/json/put {"key":"a/j"}'
    'read 200 POST /-/undo?revision=1&prefix=a/'
    'read 200 GET /a/k'
    'read 200 GET /a/k?consistency=local'
    'read 200 GET /a/k?wait=1s'
    'read 200 HEAD /a/k'
    'read 200 GET /a/'
    'read 200 HEAD /a/'
    'read 410 GET /a/k?watch&every&since=9999'
    'read 410 GET /a/?watch&every&since=9999'
    'write 200 DELETE /a/k'
    'write 200 DELETE /a/?recurse'
    'monitor 200 GET /-/status'
    'monitor 200 HEAD /-/status'
    'monitor 200 GET /-/members'
    'monitor 200 GET /-/metrics'
    'monitor 200 GET /-/activity'
    'admin 200 POST /-/leader?to=n1'
    'admin 200 POST /-/members/n1/promote'
    'admin 404 POST /-/members/none/demote'
    'admin 404 DELETE /-/members/none'
    'admin 200 GET /-/callers'
    'admin 200 POST /-/brake {"caller":"nobody","rate":1,"seconds":1}'
    'admin 200 GET /-/snapshot'
    'admin 200 GET /-/tokens'
    'admin 201 PUT /-/tokens/new {}'
    'admin 412 POST /-/tokens/new {}'
    'admin 200 DELETE /-/tokens/new'
    'admin 404 DELETE /-/tokens/new'
    $'any 200 POST /-/call \x92\x01\xa6whoami'
    'any 200 GET /-/whoami'
    'any 200 GET /-/version'
    'any 200 GET /-/limits'
    'any 200 OPTIONS /'
    'any 404 GET /-/nothing'
    'any 405 PUT /-/live'
    'any 400 GET /a/k?nothing'
    'any 400 GET /a/k body'
    'open 200 GET /-/live'
    'open 200 GET /-/ready'
    'open 302 GET /-/ui'
    'page 200 GET /-/ui/'
    'page 200 GET /-/openapi.json'
)

# walk NAME TOKEN STATUS RIGHTS: one curl asks for the routes that need one of RIGHTS. STATUS "own" is the table's.
walk() {
    local route right status method target body arguments=() wanted=()
    for route in "${routes[@]}"; do
        read -r right status method target body <<<"$route"
        [[ " $4 " == *" $right "* ]] || continue
        arguments+=(--next -sS -m 10 -o "$1.body.${#wanted[@]}" -D "$1.head.${#wanted[@]}")
        arguments+=(--cacert ca.pem -w "$method $target %{http_code}\n" "$node$target")
        [ "$method" = HEAD ] && arguments+=(-I) || arguments+=(-X "$method")
        [ -z "$body" ] || arguments+=(-d "$body")
        [ -z "$2" ] || arguments+=(--oauth2-bearer "$2")
        wanted+=("$method $target ${3/own/$status}")
    done
    is "$1 gets $3 on the ${#wanted[@]} routes of: $4" "" \
        "$(diff <(printf '%s\n' "${wanted[@]}") <(curl "${arguments[@]:1}" 2>&1))"
}

pages=$(as_root "$node/-/nothing" | sed 's/.*it has//' | grep -o '/-/[a-z]*' | sort -u)
is "the table has every page that the node lists" "$pages" \
    "$(printf '%s\n' "${routes[@]}" | grep -av nothing | grep -ao '/-/[a-z]*' | sort -u)"

revision=$(field 0 revision)
walk stranger-without '' 401 'read write monitor admin any'
walk stranger-wrong "$wrong" 401 'read write monitor admin any'
is "each of these 401 has a challenge" "" "$(grep -L '^WWW-Authenticate: Bearer' stranger-*.head.*)"
walk stranger-probe '' own open
walk stranger-wrong-probe "$wrong" own open
is "strangers learn only the node's name" "Consens-Node" \
    "$(grep -ohiE '^(consens-[a-z-]*|etag|allow)' stranger-*.head.* | sort -u)"
walk visitor '' own page
is "a stranger gets the whole of a large file" "" "$(cmp <(jq -c . visitor.body.1) <(jq -c . "$here/../../src/front/rest/openapi.json") 2>&1)"
is "and is led to the page" 302 "$(code -H 'Sec-Fetch-Mode: navigate' "$node/")"
walk none "$none" 403 'read write monitor admin'
walk reader "$reader" 403 'write monitor admin'
walk writer "$writer" 403 'monitor admin'
walk monitor "$monitor" 403 'read write admin'
is "no refused request has changed a key" "$revision" "$(field 0 revision)"
walk none "$none" own any
walk writer "$writer" own 'read write'
walk monitor "$monitor" own monitor
walk admin "$admin" own 'read write monitor admin any open'

is "responses fit their description in /-/openapi.json" "" \
    "$(/usr/bin/python3 "$here/http/openapi.py" "${node#https://}" ca.pem "$admin" 2>&1)"

# ---- connections ----

again=(--next -sS -m 10 --cacert ca.pem -o /dev/null -w '%{http_code}/%{num_connects} ' "$node/a/x")
is "each request of a connection has its own caller" "404/1 403/0 404/0 401/0 404/1 401/0 " \
    "$(curl "${again[@]:1}" --oauth2-bearer "$admin" "${again[@]}" --oauth2-bearer "$none" \
        "${again[@]}" -u ":$admin" "${again[@]}" "${again[@]}" --oauth2-bearer "$admin" \
        "${again[@]}" --oauth2-bearer "$wrong")"

like "a token over plain HTTP is named" 'use https://; the token was sent over plain HTTP' \
    "$(curl --oauth2-bearer "$none" "${node/https/http}/a/x")"

head -c 500000 /dev/zero >large
upload() {
    curl -T large -H 'Expect: 100-continue' --expect100-timeout 10 -o /dev/null \
        -w '%{http_code} %{size_upload}' --oauth2-bearer "$1" "$node/a/large"
}
is "a stranger is refused before it sends its body" "401 0" "$(upload "$wrong")"
is "a user is not" "201 500000" "$(upload "$writer")"

# ---- revocation ----

curl -m 60 -N --oauth2-bearer "$reader" "$node/a/?watch" >watched &
helpers+=($!)
curl -m 60 -w ' %{http_code}' --oauth2-bearer "$reader" "$node/a/none?wait=50s" >waited &
helpers+=($!)
are_waiting() { grep -q sync watched && [ "$(field 0 requests_waiting)" = 1 ]; }
until_true 30 are_waiting
is "a watch and a long poll wait" 0 $?
is "their token is deleted" deleted "$(as_root -XDELETE "$node/-/tokens/reader")"
wait "${helpers[@]}"
like "the watch ends with the reason" '"code":"unauthorized".*revoked' "$(tail -n1 watched)"
like "so does the long poll" 'revoked.* 401$' "$(tr -d '\n' <waited)"

like "the log tells of requests without a token" 'event=refused .*requires a token' "$(cat node-0.log)"
is "no log line and no error has a secret" "" \
    "$(grep -lE "${admin:4:16}|${none:4:16}|${wrong:4:16}" node-0.log ./*.body.* ./*.head.*)"

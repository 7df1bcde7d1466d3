#!/usr/bin/env bash
# The JSON form at its limits, and beside the raw form. tests/ui/test_generated_clients.mjs has its ordinary use.
. "$(dirname "$0")/../lib.sh"

free_ports 1
start 0 CONSENS_HTTP_THREADS=4
until_true 20 all_ready
cd "$work" || exit
u=$(url 0)
call() { curl -sS -m 20 "$u/-/json/$1" --data-binary "$2" "${@:3}"; } # verb, body, options of curl
refused() { like "$1 $2" "\"code\":\"$3\",\"detail\":\"[^\"]*$4" "$(call "$1" "$2")"; }

json=(-H 'Content-Type: application/json' -H 'Accept: application/json')
is "the raw form ignores JSON headers" 'created {"value":"v"}' \
    "$(curl -s "${json[@]}" -XPUT "$u/k" -d '{"value":"v"}') $(curl -s "${json[@]}" "$u/k")"

refused put '{"key":"k"}' malformed 'value is missing'
refused put '{"key":"k","value":null}' malformed 'value is missing'
refused put '{"key":"k","value":1}' malformed 'value must be a string'
refused put '{"key":"k","value":{"a":"b"}}' malformed 'value must be a string'
refused put '{"key":"k","value":{"base64":"*"}}' malformed 'the text of'
refused put '{"key":"k","value":"\ud800"}' malformed 'this is not JSON'
refused put '{"key":"k","value":"v","value":"w"}' malformed 'duplicate'
refused put '{"key":"k","value":"v","ttl":5}' malformed 'unknown field'
refused put '{"key":"k","value":"v","ttl_ms":-1}' malformed 'ttl_ms must be'
refused put '{"key":"k","value":"v","if_exists":true,"if_revision":1}' malformed 'the only condition'
refused put '{"key":"k","value":"v","fence":{"key":"k"}}' malformed 'fence must be'
refused put '{"key":"k","value":"v","fence":{"key":"k","token":0}}' precondition_failed ''
refused put '{"key":"k","value":"v","if_revision":0}' precondition_failed 'the key exists'
refused 'put?ttl=5s' '{"key":"k","value":"v"}' malformed 'belongs in the JSON body'
refused put '"v"' malformed 'must be a JSON object'
refused put/k '{"value":"v"}' malformed 'the verbs are get, put'
refused clear '{"prefix":""}' malformed 'add the option all'
refused lock '{"key":"l"}' malformed 'needs ttl_ms or owner'
refused lock '{"key":"l","ttl_ms":1000,"wait_ms":5}' malformed 'belong in the query'
refused unlock '{"key":"k"}' malformed 'token is missing'
refused unlock '{"key":"k","token":0}' precondition_failed ''
refused 'get?wait=1s' '{"key":"k","consistency":"local"}' malformed 'cannot be local'
like "a condition in a header is not ignored" 'belongs in the JSON body' \
    "$(call delete '{"key":"k"}' -H 'If-Match: "7"')"
is "none of these has written" '{"value":"v"} 1' "$(get 0 k) $(field 0 revision)"

like "null and false leave options unset" '"updated"' \
    "$(call put '{"key":"k","value":"","fence":null,"if_absent":false,"ttl_ms":null,"owner":null,"if_revision":null}')"
like "a large amount is a string" '"value":"-9223372036854775807"' "$(call incr '{"key":"n","by":"-9223372036854775807"}')"
like "a long poll ends without the value" '^\{"status":"not_modified","revision":2,[^}]*"version":2,"store_revision":3\}$' \
    "$(call 'get?wait=10ms' '{"key":"k","unless_revision":2}')"

body() { python3 -c 'import json, sys; print(json.dumps({"key": "\1" * int(sys.argv[1]), "value": "\1" * int(sys.argv[2])}))' "$@"; }
like "the largest key and value may consist of escapes" '"created"' "$(body 1024 1048576 | call put @-)"
is "and are stored whole" 1048576 "$(curl -s "$u/-/hex/$(printf '01%.0s' $(seq 1024))" | wc -c)"
like "a larger value" '"too_large".*"limit":1048576,"actual":1048577' "$(body 1 1048577 | call put @-)"
like "a longer key" '"key_too_long".*"limit":1024,"actual":1025' "$(body 1025 1 | call put @-)"
like "a key that no node takes" '"key_too_long".*"limit":8192' "$(body 9000 1 | call put @-)"

# Four waiting locks would take all places of ordinary requests.
token=$(call lock '{"key":"l","ttl_ms":60000}' | jq .token)
for i in 1 2 3 4; do
    curl -sS -m 20 "$u/-/json/lock?wait=15s" -d '{"key":"l","ttl_ms":100}' >"waiter-$i" &
    helpers+=($!)
done
are_waiting() { [ "$(field 0 requests_waiting)" -ge 4 ]; }
until_true 10 are_waiting
like "waiting locks do not hold up the release" '"deleted"' "$(call unlock "{\"key\":\"l\",\"token\":$token}")"
wait "${helpers[@]}"
is "and each gets the lock in turn" 4 "$(jq .token waiter-? | sort -u | grep -c '^[0-9]')"

#!/usr/bin/env bash
# Tokens that a manifest supplies: `token new`, and `token add --from` again and again.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
unset CONSENS_ENDPOINTS
cd "$work" || exit 1

# gives CODE PATTERN COMMAND...: its exit code, and all that it prints, on one line.
gives() {
    local code=$1 pattern=$2 out got
    shift 2
    out=$("$@" 2>&1)
    got=$?
    echo "$out" >>printed
    like "${*/cs1_*/TOKEN}" "^$code: .*$pattern" "$got: ${out//$'\n'/ }"
}
add() { "$consens" token add "$@" --partial --config consens.cfg; }
whoami() { "$consens" whoami --endpoints "$(url 0)" --token-file "$@"; }
http() { as_root -w '%{http_code}' -XPUT "$(url 0)/-/tokens/$1?partial" -d "$2"; }

for name in a b c d; do env -i "$consens" token new >$name; done
like 'a token needs no node and no settings' '^cs1_[0-9a-f]{64}_0{64}$' "$(cat a)"
secure_cluster 1

jobs=()
for rights in '--read x --read y' '--read y --read x' '--read y --read x --read y'; do
    # shellcheck disable=SC2086 # several words
    add app --from a $rights >>together 2>&1 &
    jobs+=($!)
done
wait "${jobs[@]}"
is 'of three jobs at once, one adds the user' 'created ok ok' "$(sort together | xargs)"
printf '\xef\xbb\xbf%s\r\n' "$(cat a)" >windows
gives 0 ok add app --from - --read x --read y <windows
gives 0 'app +read' whoami a --ca ca.pem
gives 6 'no server key.*CONSENS_CA' whoami a
gives 0 '"name":"app"' curl -sS --oauth2-bearer "$(cat a)" "$(url 0)/-/whoami"
"$consens" token new --ca ca.pem >keyed
gives 0 created add keyed --from keyed
gives 0 keyed whoami keyed

gives 3 'its rights differ.*--replace.*"read":\["[xy]"' add app --from a --read x
gives 3 'the token itself differs' add app --from b --read x --read y
gives 3 'the token itself and its rights differ' add app --from b
gives 3 'and its TTL differs: .*token set.*--replace.*ends its children' add app --from a --read x --read y --ttl 1h
gives 3 'and its quota differs: .*token set' add app --from a --read x --read y --quota 1M
gives 2 'belongs to the user app.*token new' add second --from a
gives 2 'belongs to the user app' add keyed --from a --replace
gives 0 keyed whoami keyed
gives 2 'root token' add second --from - <<<"$root_token"
zeros=$(printf '%064d' 0)
for secret in "$zeros" "$(printf 'deadbeef%.0s' {1..8})" "$(printf '%02x' {1..32})" \
    "$(sha256sum </dev/null | cut -c-64)" "$(echo | sha256sum | cut -c-64)"; do
    gives 2 'weak.*token new' add second --from - <<<"cs1_${secret}_$zeros"
done
gives 2 'is empty.*token new' add second --from /dev/null
gives 2 'does not begin with cs1_.*token new' add second --from - <<<password
gives 2 'characters instead of' add second --from - < <(cat b c)
gives 2 'name of a file' add second --from "$(cat b)"
gives 2 'missing: No such file' add second --from missing
gives 2 'needs --from' add app --replace

"$consens" put x 1 --config consens.cfg >/dev/null
"$consens" watch x --token-file a --config consens.cfg >watched 2>&1 &
watcher=$!
helpers+=("$watcher")
sees() { "$consens" put x "$1" --config consens.cfg >/dev/null && grep -q "$1" watched; }
until_true 10 sees first
gives 0 ok add app --from a --read y --read x --replace
until_true 10 sees second
is 'replacing an identical user leaves its watch alone' 0 $?
gives 0 updated add app --from b --read x --replace
wait "$watcher"
is 'replacing a different one ends it' 6 $?
gives 0 ok add app --from b --read x --replace
gives 6 'does not accept the token' whoami a --ca ca.pem
gives 0 'app +read "x"$' whoami b --ca ca.pem
gives 0 created add ops --from c --admin --replace
gives 0 updated add ops --from a --admin --replace --token-file c

gives 0 'created 201' http web "{\"token\":\"$(cat d)\",\"read\":[\"x\",\"y\"]}"
gives 0 'ok 200' http web "{\"token\":\"$(cat d)\",\"read\":[\"y\",\"x\"]}"
gives 0 'rights differ.*412' http web "{\"token\":\"$(cat d)\"}"
gives 0 'updated 200' http web "{\"token\":\"$(cat d)\",\"replace\":true}"
gives 0 'token new.*400' http web '{"token":"secret"}'
gives 0 'token new.*400' http web '{"token":""}'
gives 0 'needs.*token.*400' http web '{"replace":true}'
is 'no message quotes a token' 0 "$(cat printed node-0.log | grep -cFf <(cut -c5-68 a b c d))"

#!/usr/bin/env bash
# Tokens that expire, have children and change, through the command, HTTP and libconsens.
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
    like "$*" "^$code: .*$pattern" "$got: ${out//[$'\n\t']/ }"
}
root() { "$consens" "$@" --config consens.cfg; }
as() { "$consens" "${@:2}" --endpoints "$(url 0)" --token-file "$1"; }
web() { curl -sS -w ' %{http_code}' -H @- "${@:2}" <<<"Authorization: Bearer $(cat "$1")"; }

secure_cluster 3
# shellcheck disable=SC2094 # the first is the name of the token
root token add pay --write pay/ --delegate --ttl 90d --quota 1G >pay
as pay token add pay/ci --write pay/app/ >ci
gives 0 created as ci put pay/app/k v
gives 6 'only rights that its parent has' as pay token add pay/more --write shop/
gives 6 'named pay/NAME' as pay token add shop
gives 3 'needs a token PARENT' root token add shop/ci
gives 2 'give the new rights' root token set pay
gives 1 '' root token set shop --ttl 1h
time='20[-0-9]+T[:0-9]+Z'
gives 0 "pay/ci $time $time pay@127.0.0.1 .* - - write \"pay/app/\"\$" as pay token ls -l
gives 0 ' [1-9][0-9]+ 1073741824 write "pay/", delegate' as pay whoami -l
has_use() { root token ls --json | grep -q '"created_by":"pay@[^}]*"last_used"'; }
until_true 10 has_use
is 'the list shows the last use' 0 $?

gives 0 updated root token set pay --read pay/ --quota 0
gives 6 'parent has lost rights' as ci put pay/app/k w
gives 0 'updated +200' web <(root token root) -XPATCH "$(url 1)/-/tokens/pay" -d '{"write":["pay/"]}'
gives 0 'no field .*https_only.* 400' web pay -XPATCH "$(url 1)/-/tokens/pay/ci" -d '{"https_only":true}'
gives 0 'nothing to change.* 400' web pay -XPATCH "$(url 1)/-/tokens/pay/ci" -d '{}'
gives 0 'needs --partial|partial.* 400' web pay -XPATCH "$(url 1)/-/tokens/pay/ci" -d '{"read":["pay/a"]}'
gives 0 'ok +200' web pay -XPOST "$(url 2)/-/tokens/pay/ci/confirm"
gives 6 'a prefix limits this' as pay undo 1

timeout 30 "$consens" watch pay/app/ --since 0 --endpoints "$(url 1)" --token-file ci >watched 2>&1 &
watcher=$!
web ci -N -m 30 "$(url 2)/pay/app/?watch&since=0" >streamed &
streamer=$!
has_begun() { grep -qs pay/app/k watched && grep -qs pay/app/k streamed; }
until_true 10 has_begun
gives 0 updated as pay token set pay/ci --ttl 300ms
wait $watcher
is 'the expiry ends a watch on an open CURVE connection' 6 $?
wait $streamer
like 'and a stream of HTTP' 'unauthorized' "$(cat streamed)"
gives 6 'has expired' as ci get pay/app/k
is '... which is said once for all ports' 1 \
    "$("$consens" get pay/app/k --endpoints "$(url 0),$(url 1),$(url 2)" --token-file ci 2>&1 | grep -o 'has expired' | wc -l)"
gives 0 'has expired.* 401' web ci "$(url 2)/-/whoami"
gives 0 updated as pay token set pay/ci --ttl never
gives 0 v as ci get pay/app/k

before=$(as ci whoami --json | sed 's/,"last_used.*//')
root snapshot save backup.snap >/dev/null
gives 0 '' root snapshot verify backup.snap
like 'a child without a TTL ends with its parent' "\"expires\":\"$time\",\"parent\":\"pay\"" "$before"
gives 0 deleted root token rm pay
has_logged() { grep -q 'operation=token_rm key="pay" .*removed_children=1' node-0.log; }
until_true 10 has_logged
is 'the audit log counts the removed children' 0 $?
like 'and has the terms of a token' "write=\"pay/\" delegate=1 ttl_ms=7776000000 quota_bytes=1073741824 expires=$time" \
    "$(grep 'operation=token_add key="pay" ' node-0.log)"
is 'but not its uses' 0 "$(grep -c token_use node-0.log)"
gives 6 '' as ci get pay/app/k

CONSENS_TOKEN=$(root token root) python3 "$here/../model/tokens.py" ca.pem "${SEED:-1}" "${REQUESTS:-600}" \
    "$(url 0)" "$(url 1)" "$(url 2)"
is 'random requests get the answers of the model' 0 $?

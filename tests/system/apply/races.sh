#!/usr/bin/env bash
# `apply` while keys and files change, or responses are lost. A relay makes each change at an exact moment.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/apply/lib_apply.sh
. "$here/apply/lib_apply.sh"
etcd=127.0.0.1:$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
one_node "CONSENS_ETCD=$etcd"
files conf a=1 b=1 c=1
# Makes a the only difference, and previews that.
prepare() {
    files conf a=1 && run app/ conf --force --yes >out
    files conf a=2
    previewed=$(consens apply app/ conf --json 2>err | jq 'select(.as_of).as_of')
}
changes=('put app/a 7' 'put app/b 7' 'put app/new 7' 'del app/b')

# ---- after the preview
for change in "${changes[@]}"; do
    prepare && eval "consens $change" >out
    refused "$change after the preview" 3 "\"$(cut -d' ' -f2 <<<"$change")\" has changed since revision $previewed" \
        app/ conf --if-revision "$previewed"
done
refused 'a revision of the future' 2 'Preview the change again' app/ conf --if-revision 99999
prepare && consens put app/beat 1 --ttl 1h --quiet
curl -sS "$etcd/v3/lease/grant" -d '{"ID": 7, "TTL": 3600}' >out
curl -sS "$etcd/v3/kv/put" -d '{"key": "'"$(printf app/leased | base64)"'", "value": "MQ==", "lease": 7}' >out
like 'keys with a TTL or a lease may appear, and stay' '^0 .*1 updated, 0 deleted' "$(run app/ conf --if-revision "$previewed" --yes)"

# ---- another prefix
like '--from copies the permanent keys' '^0 create prod/a\|create prod/b\|create prod/c\|3 created' "$(run prod/ --from app/ --yes)"
copied=$(revision)
for change in "${changes[@]}"; do
    consens put prod/c "$change" --quiet && previewed=$(revision) && eval "consens $change" >out
    refused "$change in the source" 3 '"app/[a-z]+" has changed' prod/ --from app/ --if-revision "$previewed"
done
run prod/ --from app/ --revision "$copied" >out && consens put app/c 9 --quiet
is 'a past source cannot change' '0 created, 1 updated, 0 deleted, 0 skipped 1' "$(follow | tail -n 1) $(consens get prod/c)"
refused 'a mistyped source' 2 'source is empty' new/ --from ap/
refused 'an unset source' 2 'variable were unset' prod/ --from ''
refused 'a source within the prefix' 2 'contains the other' app/ --from app/v2/

# ---- between the plan and its transaction
relay_port=$(/usr/bin/python3 -S "$here/ports.py" $$ 1)
/usr/bin/python3 -S "$here/apply/relay.py" "$relay_port" $((ports[0] + 20000)) >relay.out &
helpers+=($!)
until_true 30 has relay.out listening
# relayed OPERATION ACTION COMMAND [OPTION...]: applies through the relay. Prints the exit code and the value of app/a.
relayed() {
    printf '%s\n' "${@:1:3}" >plan
    echo "$(CONSENS_DISCOVERY=off run app/ conf --yes --endpoints "tcp://127.0.0.1:$relay_port" "${@:4}" | cut -c1) $(consens get app/a)"
    rm -f plan
}
{ consens del app/beat && consens del app/leased; } >out
for change in "${changes[@]:1}"; do
    for moment in undo txn; do
        prepare
        is "$change before the $moment" '3 1' "$(relayed $moment once "consens $change")"
    done
done
prepare && files conf d=1
is 'a wanted key that comes and goes is not missed' '3 1' "$(relayed undo once 'consens put app/d 1 && consens del app/d')"
rm conf/d && prepare
is 'a file that changes' '3 1' "$(relayed undo once 'echo 3 >conf/c')"
prepare
is 'a file that appears' '3 1' "$(relayed undo once 'echo 3 >conf/d')"
prepare
# shellcheck disable=SC2016 # for the relay's shell
busy='consens put app/b.lock/$$ 1 --ttl 1h'
is 'a busy lock does not starve it' '0 2' "$(relayed txn always "$busy")"
for change in 'del app/c' 'put app/z 1'; do
    prepare && rm -f failed
    is "... or hide $change" '3 1' "$(relayed txn always "$busy; if [ -e failed ]; then consens $change; else touch failed; fi")"
done

# ---- lost responses
prepare
is 'a lost response is asked for again' '0 2' "$(relayed txn lose true)"
is '... and the write is applied once' "$((previewed + 1)) undo $((previewed + 1))" "$(revision) $(grep -o 'undo [0-9]*' err)"
prepare
is 'without any response the outcome is unknown' '5 2' "$(relayed txn vanish true --if-revision "$previewed" --timeout 1s)"
like '... which it says' 'may have been written' "$(<err)"
is '... and the same command then succeeds' '0 0 created, 0 updated, 0 deleted, 0 skipped' \
    "$(run app/ conf --if-revision "$previewed" --yes)"

#!/usr/bin/env bash
# A command deletes what the history cannot hold only with --force (engine/service/keys/deletion_check.h).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
export CONSENS_LIMITS_HISTORY=8M
start_cluster 1
unset CONSENS_LIMITS_HISTORY

cli() { "$consens" "$@" --endpoints "$(url 0)"; }
head -c 1M /dev/zero >value
echo '{"then":[["put","note",""],["clear","large/"]]}' >txn.json
fill() {
    put 0 owner '' >out
    curl -s -XPUT "$(url 0)/large/[1-9]?owner=owner" --data-binary @value >out
}

for command in 'clear large/' 'del owner' 'txn txn.json'; do
    read -ra words <<<"$command"
    fill
    revision=$(field 0 revision)
    cli "${words[@]}" >out 2>&1
    is "$command is refused" 3 $?
    like 'with the sizes and the remedy' 'not_undoable: nothing was deleted.* need 9\.0 MiB.*add --force' "$(cat out)"
    is 'and writes nothing' "$revision" "$(field 0 revision)"
    cli "${words[@]}" --force >out 2>&1
    is '--force deletes' '0 0' "$? $(get 0 large/ '?count')"
done

fill
is 'curl can ask for the check' 409 "$(code -XDELETE "$(url 0)/large/?recurse&undoable")"
like 'also in the JSON form' not_undoable "$(curl -s "$(url 0)/-/json/delete" -d '{"key":"owner","undoable":true}')"
revision=$(field 0 revision)
is 'a part that fits needs no option' 2 "$(cli clear large/ --end large/3)"
is 'and the history has it' 1048576 "$(get 0 large/1 "?revision=$revision" | wc -c)"
is 'without the option, HTTP deletes' 7 "$(curl -s -XDELETE "$(url 0)/large/?recurse")"

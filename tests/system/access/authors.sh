#!/usr/bin/env bash
# Every interface names the user of a change, also after kill -9, a restart and a backup (V10).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
unset CONSENS_ENDPOINTS
cd "$work" || exit 1
bump=0 secure_cluster 1

root() { "$consens" "$@" --config consens.cfg 2>/dev/null; }
as() { "$consens" "$2" --endpoints "$(url 0)" --token-file "$1.token" "${@:3}" 2>/dev/null; }
users_in() { grep -o '"user":"[^"]*"' | cut -d'"' -f4 | xargs; }
changes() { root history "$@" --users | cut -f3,4 | xargs; }

root token add ann --write app/ >ann.token
root token add bob --write app/ >bob.token
as ann put app/a 1 --quiet
as bob put app/a 2 --quiet
root put app/b 3 --quiet
as ann put app/c 4 --quiet
as bob del app/c --quiet
root token rm bob >/dev/null

check_reads() { # when
    like "$1: a read has the header" 'Consens-User: bob' "$(as_root -I "$(url 0)/app/a")"
    is "$1: get --json" bob "$(as ann get app/a --json | users_in)"
    is "$1: ls --json" 'bob root' "$(as ann ls app/ --json | users_in)"
    like "$1: a resumed watch names the deleter" '"key":"app/c","reason":"deleted","user":"bob"' \
        "$(as_root -m 0.3 "$(url 0)/app/?watch&since=1")"
}
check_history() { # when
    is "$1: history" 'put bob put ann' "$(changes app/a)"
    is "$1: history of a deleted key" 'deleted bob put ann' "$(changes app/c)"
    is "$1: history --prefix" 'bob ann root bob ann' "$(root history --prefix app/ --json | users_in)"
}
check_reads 'at first'
check_history 'at first'
is 'a pipe keeps its columns' $'app/a\t-\t2\t2' "$(root ls -l app/a)"
is 'unless it asks for users' $'app/a\t-\t2\tbob\t2' "$(root ls -l app/a --users)"
is 'a list over HTTP' 'bob root' "$(as_root -H 'Accept: application/json' "$(url 0)/app/" | users_in)"
is 'the JSON form' bob "$(as_root "$(url 0)/-/json/get" -d '{"key":"app/a"}' | users_in)"
is 'a read of the past' ann "$(root get app/a --revision 1 --json | users_in)"
"$consens" watch app/ --config consens.cfg --since 1 --users >lines &
watchers=($!)
# shellcheck disable=SC2016 # the command's shell expands it
"$consens" watch app/ --config consens.cfg --since 1 -- sh -c 'echo "$CONSENS_WRITER"' >writers &
watchers+=($!)
has_all() { [ "$(cat lines writers | wc -l)" = 8 ]; }
until_true 10 has_all
kill "${watchers[@]}"
is 'watch --users' '5 deleted bob app/c' "$(tail -n1 lines)"
is "a watch's command" 'bob root ann bob' "$(xargs <writers)"
is 'an export has no users, since an import has its own' '' "$(root export app/ | users_in)"
is 'but an import reads a list that has them' 0 \
    "$(root ls app/ --json | root import - --if-absent >/dev/null; echo $?)"

kill_nine 0
start 0 && until_true 30 all_ready
check_reads 'after kill -9'
check_history 'after kill -9'

root snapshot save backup >/dev/null
kill "${pids[0]}" && wait "${pids[0]}"
start 0 && until_true 30 all_ready
check_reads 'after a restart from a snapshot'
check_history 'after a restart from a snapshot'

"$consens" snapshot convert backup etcd.db &>/dev/null
is "a backup in etcd's format loads with its authors" 2 \
    "$("$consens" export app/ --from etcd.db | wc -l)"

#!/usr/bin/env bash
# Files as people save them, and users' text in Link, terminals and completions.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE VISUAL
start_cluster 1 60
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work

# run COMMAND...: sets out, err, code.
run() {
    out=$("$consens" "$@" 2>"$work/err")
    code=$?
    err=$(cat "$work/err")
}
contents() { "$consens" export "$1" | sed 's/,"revision.*"version":[0-9]*//' | tr -d '"\n'; }

# ---- import
run import <<'END'
{"key":"a/1","value":"early","owner":"a/0"}
{"key":"a/2","value":"early"}
{"key":"a/0","value":"","ttl":30}
{"key":"a/1","value":"late"}
{"key":"a/2","value":"late","owner":"a/0"}
END
is 'the later line wins, with or without an owner' \
    '0 {key:a/0,value:}{key:a/1,value:late}{key:a/2,value:late,owner:a/0}' "$code $(contents a/)"
like 'an unknown field is named' 'line 3 of stdin: the field "ttl" is unknown' "$err"

before=$(contents a/)
curl -sS -m 30 "$(url 0)/a/" -H 'Accept: application/json' >"$work/list"
"$consens" clear a/ >"$work/out"
run import "$work/list"
is 'the list of HTTP is read' "0 3 keys $before" "$code $out$err $(contents a/)"

{
    seq -f '{"key":"lost/%g","value":"","owner":"nobody"}' 70
    seq -f '{"key":"kept/%g","value":"","owner":"a/0"}' 1100
} >"$work/owned"
run import "$work/owned"
is 'import goes on past a lost owner' '3 1100' "$code $("$consens" ls kept/ | wc -l)"
like '... and says so' '"lost/1" is skipped.*70 keys were skipped.*all other 1100 keys' "${err//$'\n'/ }"
run import "$work/owned" --json
like '... also in JSON' '"code":"no_owner","keys":1100,"skipped":70' "$out"

# ---- txn
printf '\xef\xbb\xbf{"then":\r\n[["put","t","one\\ntwo"]]}\r\n' >"$work/txn"
is 'HTTP reads a txn with a byte-order mark' 200 "$(code "$(url 0)/-/txn" --data-binary "@$work/txn")"
run txn "$work/txn"
is '... and so does the command' '0 updated' "$code $out"
run txn <<<'{"then":[["put","t","a\\b",{"prev":true}],["incr","n",-2.0]]}'
is 'txn prints a line for each operation' $'updated one\\ntwo\ncreated -2' "$out"
run txn <<<'{"then":[["delete","t",{"prev":true}]]}'
is '... and plain text as it is' 'deleted a\b' "$out"
printf '{\0}\0' >"$work/wide"
for command in import txn; do
    run "$command" "$work/wide"
    like "$command names UTF-16" '^2 .*UTF-16' "$code $err"
done

# ---- edit: the value, the editor's file, the new value
while read -r old saved new; do
    printf '%b' "$old" | "$consens" put e - --quiet
    printf '%b' "$saved" >"$work/saved"
    EDITOR="cp '$work/saved'" run edit e
    is "edit of $old, saved as $saved" "$(printf '%b.' "$new")" "$("$consens" get e && echo .)"
done <<'END'
a b\r\n b
a a\r\n a
a\r b\r\n b\r
a\r\n b\r\n b\r\n
END

# ---- Link
shopt -s extglob
# next_of TARGET: the link to the second page, and that page.
next_of() {
    local link
    link=$(curl -sS -m 30 -o /dev/null -D - --request-target "$1" "$(url 0)" |
        sed -n 's/^Link: <\(.*\)>; rel="next"\r$/\1/p')
    echo "${link/prefer-revision=+([0-9])/prefer-revision=N} $(curl -sS -m 30 "$(url 0)$link")"
}
for key in 'l>;"/<1' 'l>;"/<2' /host/a1 /host/a2; do "$consens" put "$key" v --quiet; done
is 'a path or an option cannot end the link' \
    '/l%3E%3B%22/?prefix=%3C&limit=1&prefer-revision=N&after=l%3E%3B%22/%3C1 /l%3E%3B%22/%3C2' \
    "$(next_of '/l>;"/?prefix=<&limit=1')"
is '... or name another host' \
    '/?prefix=/host/a&limit=1&prefer-revision=N&after=/host/a1 /-/kv/%2Fhost%2Fa2' \
    "$(next_of '/%2Fhost/?prefix=a&limit=1')"

# ---- terminals
on_terminal() { python3 "$here/typist.py" "$consens" "$@" </dev/null | tr -d '\r'; }
"$consens" put $'s/\xc2\x9bm' $'\e[m\nz' --quiet
is 'ls sends no control character to a terminal' 's/??m' "$(on_terminal ls s/)"
is '... nor does get' $'\\x1b[m\nz' "$(on_terminal get $'s/\xc2\x9bm')"
is '... which gives a pipe the bytes' $'\e[m\nz' "$("$consens" get $'s/\xc2\x9bm')"
like '... nor does export' '"s/\\u009bm"' "$(on_terminal export s/)"
like '... nor does an error' '\?\[m\?\? cannot be read' "$(on_terminal txn $'\e[m\xc2\x9b')"

# ---- completion
mkdir "$work/files"
"$consens" completion bash >"$work/completion"
# shellcheck disable=SC2016
names=('my file' 'x$(touch ran)' 'y`touch ran`' "z;'\"")
(
    cd "$work/files" && touch "${names[@]}" || exit
    {
        # shellcheck disable=SC2016
        echo '. ../completion; consens() { echo "${!#}" >>../words; }'
        printf 'consens put k @%s\t\n' m x y z
        printf 'consens import %s\t\n' m x y z
        printf 'consens put k %s\t\n' '@my\ f' '"@m'
        echo exit
    } | TERM=dumb HISTFILE=/dev/null INPUTRC=/dev/null python3 "$here/typist.py" bash --norc -i >../typed
)
is 'a name that bash completes stays one word, and is not run' \
    "$(printf '%s\n' "${names[@]/#/@}" "${names[@]}" '@my file' '@my file')" "$(cat "$work/words")"

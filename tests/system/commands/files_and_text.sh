#!/usr/bin/env bash
# Files as people save them, and users' text in Link, terminals and completions; `ls -l`; the keys of `top`.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE VISUAL
etcd_cluster 1
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work

# run COMMAND...: sets out, err, code.
run() {
    out=$("$consens" "$@" 2>"$work/err")
    code=$?
    err=$(cat "$work/err")
}
contents() { "$consens" export "$1" | sed 's/,"revision.*"version":[0-9]*//; s/, "export":"[^"]*"//' | tr -d '"\n'; }

# ---- import
run import <<'END'
{"key":"a/1","value":"early","owner":"a/0"}
{"key":"a/2","value":"early"}
{"key":"a/0","value":""}
{"key":"a/1","value":"late"}
{"key":"a/2","value":"late","owner":"a/0"}
END
is 'the later line wins, with or without an owner' \
    '0 {key:a/0,value:}{key:a/1,value:late}{key:a/2,value:late,owner:a/0}' "$code $(contents a/)"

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
is '... and escapes a backslash' 'deleted a\\b' "$out"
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
    echo "${link/revision=+([0-9])/revision=N} $(curl -sS -m 30 "$(url 0)$link")"
}
for key in 'l>;"/<1' 'l>;"/<2' /host/a1 /host/a2; do "$consens" put "$key" v --quiet; done
is 'a path or an option cannot end the link' \
    '/l%3E%3B%22/?prefix=%3C&limit=1&revision=N&after=l%3E%3B%22/%3C1 /l%3E%3B%22/%3C2' \
    "$(next_of '/l>;"/?prefix=<&limit=1')"
is '... or name another host' \
    '/?prefix=/host/a&limit=1&revision=N&after=/host/a1 /-/kv/%2Fhost%2Fa2' \
    "$(next_of '/%2Fhost/?prefix=a&limit=1')"

# ---- terminals
on_terminal() { python3 "$here/typist.py" "$consens" "$@" </dev/null | tr -d '\r'; }
"$consens" put $'s/\xc2\x9bm' $'\e[m\nz' --quiet
is 'ls sends no control character to a terminal' 's/??m' "$(on_terminal ls s/)"
is '... nor does get' $'\\x1b[m\nz' "$(on_terminal get $'s/\xc2\x9bm')"
is '... which gives a pipe the bytes' $'\e[m\nz' "$("$consens" get $'s/\xc2\x9bm')"
like '... nor does export' '"s/\\u009bm"' "$(on_terminal export s/)"
like '... nor does an error' '\?\[m\?\? cannot be read' "$(on_terminal txn $'\e[m\xc2\x9b')"
printf 'two\n' | "$consens" put line - --quiet
is 'get ends its line on a terminal, once' $'v\n.two\n.' "$(on_terminal get /host/a1 && printf . && on_terminal get line && echo .)"
is '... and so does --prev' $'v\n.' "$(on_terminal put /host/a1 v --prev && echo .)"
is '... but not in a pipe' v. "$("$consens" get /host/a1 && echo .)"

# ---- ls -l
"$consens" txn >"$work/out" <<END
{"then":[["put","m/a","grün\n\t\\\\\u001b",{"ttl_ms":5400500}],["put","m/b\tc",""],["put","m/dir/k","v"],
         ["put","m/日本","$(printf %0100d 0)",{"owner":"m/a"}]]}
END
at=$("$consens" get m/a --json | sed 's/.*"item_revision":\([0-9]*\).*/\1/')
for call in 'lease/grant {"TTL":900,"ID":7}' 'kv/put {"key":"bS9s","value":"/wA=","lease":7}'; do
    insist "http://$(etcd_address 0)/v3/${call% *}" -d "${call#* }" >"$work/out"
done
long() { "$consens" ls -l "$@" | tr '\t' '|'; }
is 'ls -l gives a pipe four fields, with whole values' "m/a|1h30m500ms|$at|grün\\n\\t\\\\\\x1b
m/b\\tc|-|$at|
m/dir/|-|-|
m/l|lease|$((at + 1))|\\xff\\x00
m/日本|owner|$at|$(printf %0100d 0)" "$(long m/ --delimiter /)"
is '... and a terminal a table' "KEY     TTL    REVISION  VALUE
m/l     lease  $(printf %-8d $((at + 1)))  \\xff\\x00
m/日本  owner  $(printf '%-8d  %052d' "$at" 0)..." "$(on_terminal ls m/ --long --after m/dir/k)"
is '... with one heading for all pages' '1101 1' "$(on_terminal ls -l kept/ | awk '/^KEY/ { n++ } END { print NR, n }')"
is '... or nothing' '' "$(on_terminal ls -l none/)"
is '--keys omits the values' "m/l|lease|$((at + 1))" "$(long m/l --keys)"
is '--limit, --owned-by and --end select' 'm/a m/日本 m/a' \
    "$({ long m/ --limit 1 && long m/ --owned-by m/a && long m/ --end m/b --local; } | cut -d '|' -f 1 | xargs)"
is '--revision reads the past' '' "$(long m/l --revision "$at")"
is '--if-revision takes the revision' updated "$("$consens" put m/dir/k w --if-revision "$(long m/dir/ | cut -d '|' -f 3)")"
for other in json count sizes from=backup; do
    run ls -l "--$other"
    like "-l refuses --$other" "^2 consens ls: -l excludes --${other%=*};" "$code $err"
done
run ls -limit 1
like 'a longer word is not -l' '^2 .*unknown option "-limit"; did you mean "--limit"' "$code $err"

# ---- top: its exit code, and the modes of the terminal
top_after() { (cd "$work" && PATH=$work:$PATH /usr/bin/python3 -S "$here/commands/keyboard.py" top "$1" 2>&1); }
ln -s "$consens" "$work/consens"
is 'q ends top' '0 restored' "$(top_after q)"
is 'and so does Ctrl-C' '130 restored' "$(top_after ctrl-c)"
is 'and SIGTERM' '143 restored' "$(top_after term)"
is 'Ctrl-Z restores the modes, and q works after fg' 'restored 0 restored' "$(top_after ctrl-z)"
is 'a background job draws, and reads q after fg' 'untouched 0 restored' "$(top_after background)"
is 'without a terminal at stdin, Ctrl-C ends it' 'untouched 130 restored' "$(top_after no-stdin)"
kill -STOP "${pids[0]}"
is 'q does not wait for a frozen node' '0 restored' "$(top_after frozen)"
kill -CONT "${pids[0]}"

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
        printf 'consens put k --file %s\t\n' m x y z
        printf 'consens import %s\t\n' m x y z
        printf 'consens put k --file %s\t\n' 'my\ f' '"m'
        echo exit
    } | TERM=dumb HISTFILE=/dev/null INPUTRC=/dev/null python3 "$here/typist.py" bash --norc -i >../typed
)
is 'a name that bash completes stays one word, and is not run' \
    "$(printf '%s\n' "${names[@]}" "${names[@]}" 'my file' 'my file')" "$(cat "$work/words")"

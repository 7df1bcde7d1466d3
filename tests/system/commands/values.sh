#!/usr/bin/env bash
# Where put, add and edit take their values from, and output that the next command can use.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE VISUAL
start_cluster 1
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work
cd "$work" || exit

# run COMMAND...: sets out, err, code.
run() {
    out=$("$consens" "$@" 2>err)
    code=$?
    err=$(cat err)
}
state() { "$consens" export v/; }

# ---- values
printf secret >ann
: >empty
"$consens" put v/k good --quiet
before=$(state)
for write in 'put v/k' 'add v/'; do
    read -ra words <<<"$write"
    run "${words[@]}" - < <(false)
    like "$write refuses an empty stdin" "^2 .*stdin is empty.*--text ''.*--allow-empty" "$code $err"
    run "${words[@]}" --file empty
    like '... and an empty file' '^2 .*empty is empty' "$code $err"
    run "${words[@]}" @ann
    like '... and @WORD' '^2 .*--file FILE or --text WORD' "$code $err"
done
EDITOR='cp empty' run edit v/k
like 'edit refuses an emptied text' '^2 .*--allow-empty$' "$code $err"
is 'none of them has written' "$before" "$(state)"

stores() { # NAME VALUE COMMAND...
    "$consens" put v/k good --quiet
    run "${@:3}"
    is "$1" "0 $2" "$code $("$consens" get v/k)"
}
stores '--file stores a file' secret put v/k --file ann
stores '--text stores its word' @ann put v/k --text @ann
stores '... also an empty one' '' put v/k --text ''
is 'the echo of an unset variable is empty too' 2 "$(echo | "$consens" put v/k - 2>/dev/null; echo $?)"
stores '--allow-empty accepts an empty stdin' '' put v/k - --allow-empty <empty
EDITOR='cp empty' stores '... and an emptied text' '' edit v/k --allow-empty

# ---- revisions and keys
first=$(field_of "$("$consens" put r/a 1 --json)" revision)
second=$(field_of "$("$consens" put r/a 2 --json)" revision)
last=$(field_of "$("$consens" put r/b 1 --json)" revision)
run get r/a --json
is "get has the key's revisions, and the store's" "$first $second $last" \
    "$(field_of "$out" created) $(field_of "$out" revision) $(field_of "$out" store_revision)"
run put r/a 3 --if-revision "$(field_of "$out" revision)"
is 'its revision serves a compare-and-swap after other writes' '0 updated' "$code $out"
run clear r/ --json
is 'clear has the revision that it made' $((last + 2)) "$(field_of "$out" revision)"
run clear r/ --json
is '... or 0, so that an undo reverts no other write' 0 "$(field_of "$out" revision)"
run add jobs/ resize --json
is 'the key of add is the new key' resize "$("$consens" get "$(field_of "$out" key)")"
run add $'db/password\nq/' 1
like 'add refuses to print a key as two lines' '^2 .*use --json' "$code $err"
is '... before it writes' '' "$("$consens" ls db/ --json)"
run txn <<<'{"then": [["add", "db/password\nq/", "1"]]}'
like 'txn escapes such a key' '^0 created db/password\\nq/[0-9]{20}$' "$code $out"
run txn --json <<<'{"then": [["add", "db/password\nq/", "1"]]}'
like '--json has that key' '"db/password\\u000aq/[0-9]{20}"' "$out"

#!/usr/bin/env bash
# The commands that need no cluster, against one real node: lists, life times, txn, edit, lock,
# export and import, URLs as endpoints, and status.
. "$(dirname "$0")/lib.sh"
unset CONSENS_ENDPOINTS CONSENS_FENCE VISUAL EDITOR
free_ports 1
CONSENS_LIMITS_HISTORY=16M start_all
until_true 20 all_ready
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) TMPDIR=$work consens

# run COMMAND...: sets out, err, code.
run() {
    out=$("$consens" "$@" 2>"$work/err")
    code=$?
    err=$(cat "$work/err")
}
# answers WHAT CODE OUT COMMAND...
answers() {
    local what=$1 want=$2 text=$3
    shift 3
    run "$@"
    is "$what" "$want $text" "$code $out"
}
is_there() { "$consens" get "$1" >"$work/out" 2>&1; }

# ---- options of put, get and del; incr
answers 'a key with a life time' 0 created put hosts/h1 up --ttl 10m
answers 'durations have parts and fractions' 0 updated put hosts/h1 up --ttl 1h30m --timeout 9.5s
like 'the parts add up' '"ttl_ms":5400000' "$("$consens" get hosts/h1 --json)"
answers 'a key that it owns' 0 created put web/h1 10.0.0.1 --owner hosts/h1
answers 'an owner that is not there is 3' 3 '' put web/h2 x --owner hosts/h2
answers 'keep and prev' 0 10.0.0.1 put web/h1 10.0.0.2 --keep --prev
answers 'the owner takes it along' 0 deleted del hosts/h1
answers '... as it was kept' 1 '' get web/h1
(until_true 30 is_there go; "$consens" put late v >"$work/late") &
"$consens" put go 1 >"$work/out"
answers 'get waits for a key' 0 v get late --wait 10s
wait $!
answers 'incr begins at 0' 0 1 incr visits
answers 'incr by a negative number' 0 -4 incr visits -5
answers 'a word is done once' 0 -3 incr visits --once w
answers '... and repeated' 0 -3 incr visits --once w
"$consens" put swap "$(printf %2000s x)" --quiet
answers 'del prints a large previous value' 0 "$(printf %2000s x)" del swap --prev --once swap
run del swap --prev --once swap
like '... and fails if a repeat lacks it' '^74 .*result_lost.*was applied.*--revision [0-9]+$' "$code $err"
answers '... whose advice gives it' 0 "$(printf %2000s x)" get swap --revision "${err##* }"
post_once() { curl -sS "$(url 0)/-/txn" -H "Idempotency-Key: $1" -d "$2"; }
"$consens" put swap secret --quiet
read_only='{"then": [["get", "swap"]]}' refused='{"if": [["value", "swap", "=", ""], ["value", "none", "=", "x"]], "then": [["get", "swap"]]}'
{ "$consens" txn --once read <<<"$read_only" && post_once refused "$refused" && "$consens" del swap && "$consens" erase swap; } >"$work/out" 2>&1
run txn --once read <<<"$read_only"
like 'a lost repeat that only reads names no revision' '^74 .*result_lost.*written no value.*new request$' "$code $err"
is 'an erased operand differs from a missing key' '[[null,true],[null,null]]' "$(post_once refused "$refused" | jq -c '.failed | map([.found, .dropped])')"
answers 'incr of a text is 3' 3 '' incr late

answers 'touch starts a life time again' 0 ok touch go --ttl 1h
answers '... of a key that is there' 1 '' touch none
run add jobs/ first
like 'add names the key' '^jobs/[0-9]{20}$' "$out"
"$consens" add jobs/ second >"$work/out"
is '... so that keys stand in order' 'first second' "$(for key in $("$consens" ls jobs/); do
    "$consens" get "$key" && echo; done | xargs)"
answers 'clear deletes what begins so' 0 2 clear jobs/
answers 'clear wants a prefix' 2 '' clear

# ---- URLs as endpoints
read -r dead hung < <(/usr/bin/python3 -S "$here/ports.py" $$ 2 | xargs)
/usr/bin/python3 -S -c 'import socket, sys, time
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
print("listening", flush=True)
time.sleep(600)' "$hung" >"$work/hung" &
helpers+=($!)
disown
until_true 10 test -s "$work/hung"
answers 'a URL is an endpoint' 0 v get late --endpoints "http://localhost:${ports[0]}/"
CONSENS_ENDPOINTS="tcp://127.0.0.1:$dead,http://127.0.0.1:$dead,$(url 0)" \
    answers '... also in the variable, after dead ones' 0 v get late
began=$(now_ms)
answers '... or after one that hangs' 0 v get late --endpoints "http://127.0.0.1:$hung,$(url 0)"
below '... which is not awaited' 2000 $(($(now_ms) - began))
answers 'a dead URL is 4' 4 '' get late --endpoints "http://127.0.0.1:$dead" --timeout 300ms
like '... with advice' "refused .*pass its client port, by default tcp://127.0.0.1:$((dead + 20000))" "$err"
mistake() { # URL, message, options
    run get late --endpoints "$1" "${@:3}"
    like "$1 is a mistake" "^2 .*$2" "$code $err"
}
mistake "http://127.0.0.1:$((ports[0] + 20000))" 'write tcp://'
mistake "https://127.0.0.1:${ports[0]}" 'needs http://' --token-file <(printf 'cs1_%064d_%064d' 7 9)

# ---- status
on_terminal() { /usr/bin/python3 -S "$here/terminal.py" show "$consens" "$@"; }
like 'on a terminal, status begins with the summary and the members' \
    "^$(field 0 summary | tr ' ' .)\|\|NAME +ROLE [^|]*\|[^|]* leader [^|]*\|\|NAME +PEER [^|]*\|[^|]*\|\|(warning: .*\|\|)?name: " \
    "$(on_terminal status --all | tr '\n' '|')"
like '... and without --all, three lines follow them' \
    "^$(field 0 summary | tr ' ' .)\|\|NAME [^|]*\|[^|]* leader [^|]*\|\|(warning: .*\|\|)?Node [^|]* keys?, [^|]*\|History here: [^|]*\|No backup is known. --all [^|]*\|$" \
    "$(on_terminal status | tr '\n' '|')"
like '... unless it prints JSON' '^\{"' "$(on_terminal status --json | head -n 1)"
is '... or is piped' 0 "$("$consens" status | grep -c -e '^NAME' -e '^$')"

# ---- ls
for key in dir/a dir/b/1 dir/b/2 e; do "$consens" put $key "$key" --quiet; done
answers 'ls lists what begins so' 0 $'dir/a\ndir/b/1\ndir/b/2' ls dir/
answers 'folders' 0 $'dir/a\ndir/b/' ls dir/ --delimiter /
answers 'a part of it' 0 dir/b/1 ls dir/ --after dir/a --limit 1
answers 'nothing is no error' 0 '' ls none/
run ls dir/a --json
like 'objects with --json' '^\{"key":"dir/a","value":"dir/a","revision":[0-9]+,.*"version":1\}$' "$out"
answers 'a range' 0 $'dir/b/2\ne' ls dir/b/2 --end f
answers 'the number of keys' 0 3 ls dir/ --count
answers 'ls waits in vain for a key' 0 '' ls none/ --wait 10ms

# ---- the past, owners and previous items
revision=$("$consens" put h/owner 1 --ttl 1h --json | sed 's/.*"revision":\([0-9]*\).*/\1/')
"$consens" put h/a old --owner h/owner --quiet
answers "an owner's keys" 0 h/a ls --owned-by h/owner
run get h/a --json
like 'get tells the time left and the owner' '"ttl_left_ms":3[0-9]{6},"owner":"h/owner"' "$out"
run put h/a new --prev-item
like 'put prints the item that it replaces' '^\{"key":"h/a","value":"old",.*"owner":"h/owner"\}$' "$out"
answers 'get reads the past' 0 old get h/a --revision $((revision + 1))
answers '... and so does ls' 0 h/owner ls h/ --revision "$revision"
answers '... but not the future' 2 '' get h/a --revision 999999
answers 'a put keeps the value' 0 updated put h/a '' --keep-value --must-exist --ttl 1h
answers '... of a key that must exist' 3 '' put h/b '' --must-exist
run clear h/a --end h/b --prev-item
like 'clear prints the items of its range' '^\{"key":"h/a","value":"new",[^}]*\}$' "$out"

# ---- txn
echo '{"if": [["exists", "e"]], "then": [["put", "e", "2", {"prev": true}], ["incr", "visits", 3]]}' >"$work/txn"
answers 'txn prints a line for each operation' 0 $'updated e\nupdated 0' txn "$work/txn"
answers 'a condition that fails is 3' 3 '' txn - <<<'{"if": [["absent", "e"]], "then": [["delete", "e"]]}'
like 'and is named' 'condition 1 of 1' "$err"
branches='{"if": [["absent", "q"]], "then": [["put", "q", ""]], "else": [["add", "q/", "1"], ["add", "q/", "2"]]}'
run txn --json --once first - <<<"$branches"
like 'the branch is named' '"branch":"then"' "$out"
run txn --json --once first - <<<"$branches"
like '... also in a repeated answer' '"branch":"then"' "$out"
run txn - <<<"$branches"
like 'else is named on stderr' 'branch else ran' "$err"
like 'two adds make two keys' '^created q/[0-9]{20}-0001$' "$(tail -n 1 <<<"$out")"
answers 'a refused operation is 3' 3 '' txn - <<<'{"then": [["touch", "e"], ["incr", "q", 1]]}'
like 'and is named with its cause' 'not a 64-bit decimal integer.*operation 2 of branch then' "$err"
answers 'a lost fence stops both branches' 3 '' txn --fence gone=1 - <<<'{"if": [["absent", "e"]], "else": []}'
like 'and is the cause' 'the fencing token is not valid' "$err"
run txn - <<<'{"if": [["number", "e", "<", 3], ["count", "dir/b", "=", 3, {"end": "f"}]],
    "then": [["get", "e"], ["list", "dir/", {"limit": 1, "keys": true, "count": true}]]}'
like 'a txn reads' $'^ok 2\nok \\{"count":3,"items":\\[\\{"key":"dir/a",.*\\],"more":true\\}$' "$out"
answers 'a txn of no sense is 2' 2 '' txn - <<<'{"then": [["putt", "e", "2"]]}'
like 'with the reason' 'one of put, delete' "$err"

# ---- edit
EDITOR='sed -i s/2/3/' run edit e
is 'edit writes what the editor made' '0 updated 3' "$code $out $("$consens" get e)"
EDITOR='sh -c '\''echo new >"$0"'\' run edit dir/new.txt
is '... also of a new key, without the line end' '0 created new 3' \
    "$code $out $("$consens" get dir/new.txt) $("$consens" get dir/new.txt | wc -c)"
EDITOR=true run edit e
is 'no change writes nothing' '0 ' "$code $out"
EDITOR='sh -c '\''echo mine >"$0"; exit 1'\' run edit e
is 'an editor that fails writes nothing' '4 3' "$code $("$consens" get e)"
is '... and the text stays' mine "$(cat "${err##* }")"
EDITOR='sh -c '\''echo mine >"$0"; "$consens" put e theirs --quiet'\' run edit e
is 'edit does not overwrite others' '3 theirs' "$code $("$consens" get e)"
is '... and the text stays' mine "$(cat "${err##* }")"

# ---- lock
answers 'a command under a lock' 7 "lock=$(($("$consens" get late --json | sed 's/.*"store_revision":\([0-9]*\).*/\1/') + 1))" \
    lock lock -- sh -c 'echo "$CONSENS_FENCE"; exit 7'
answers 'the lock is free again' 1 '' get lock
answers 'a command that is not there is 127' 127 '' lock lock -- no-such-command
"$consens" lock lock --ttl 4s -- sh -c 'trap "echo ended >\"$TMPDIR/ended\"; exit 5" TERM
    touch "$TMPDIR/started"; while :; do sleep 0.05; done' &
holder=$!
helpers+=("$holder")
until_true 5 test -e "$work/started"
answers 'a lock that is held is 3' 3 '' lock lock --wait 0s -- true
like '... and its holder is named' "is held by .*, process $holder\$" "$err"
kill "$holder"
wait "$holder"
is 'signals are passed on, the exit code comes back' '5 ended' "$? $(cat "$work/ended")"
"$consens" lock lock --ttl 4s -- sh -c 'trap "" TERM; sleep 1000 & echo $! >"$TMPDIR/left"
    while :; do sleep 0.05; done' 2>"$work/err" &
holder=$!
helpers+=("$holder")
until_true 5 test -s "$work/left"
"$consens" del lock --break-lock --quiet
wait "$holder"
is 'a lock that is lost ends its command' 3 $?
like '... in words' 'lock was lost; terminating the command' "$(cat "$work/err")"
is '... and all that it has started' gone \
    "$(kill -0 "$(cat "$work/left")" 2>&1 | grep -q 'No such' && echo gone)"
CONSENS_FENCE=lock=1 run put late lost
is '... and what it writes is refused' '3 v' "$code $("$consens" get late)"

# ---- watch
has_printed() { grep -qs "$2" "$work/$1"; } # file, pattern
"$consens" watch w/ >"$work/lines" &
helpers+=($!)
"$consens" watch w/a --exact --json --since 0 >"$work/objects" &
helpers+=($!)
"$consens" watch w/ -- sh -c 'echo "$CONSENS_REASON $CONSENS_KEY $(cat)"' >"$work/commands" &
helpers+=($!)
is_watching() { "$consens" put w/a 1 --quiet; has_printed "$1" w/a; }
for file in lines objects commands; do until_true 10 is_watching $file; done
"$consens" put w/b 'x
y' --owner w/a --quiet
"$consens" del w/a --quiet
for file in lines commands; do until_true 10 has_printed $file 'owner w/b'; done
like 'watch prints a line for each change' \
    $'^[0-9]+ put w/a 1,([0-9]+ put w/a 1,)*[0-9]+ put w/b x\\\\ny,([0-9]+) deleted w/a,\\2 owner w/b,$' \
    "$(tr '\n' , <"$work/lines")"
is '... or runs a command for it' $'put w/b x\ny\ndeleted w/a\nowner w/b' \
    "$(tail -n 4 "$work/commands" | sed 's/ $//')"
until_true 10 has_printed objects deleted
like '... or prints what HTTP tells' \
    '^\{"reset":true\}.*"changes":\[\{"key":"w/a","value":"1",.*\[\{"key":"w/a","reason":"deleted"\}\]' \
    "$(tr -d '\n' <"$work/objects")"
like 'a watch of a range has previous items' '"key":"h/a","value":"new",[^}]*"previous":\{"key":"h/a","value":"old"' \
    "$("$consens" watch h/a --end h/b --since $((revision + 1)) --every --prev-item --json | grep -m 1 changes)"
"$consens" watch w/ --since 0 --json | head -n 1 >"$work/out"
is 'watch ends with the reader of its lines' '0 {"reset":true}' "$? $(cat "$work/out")"

# ---- export and import
printf 'a\0\xff' | "$consens" put x/bytes - --quiet
"$consens" put x/z owner --ttl 1h --quiet
"$consens" put x/owned '"line
end"' --owner x/z --quiet
is 'export' 0 "$("$consens" export x/ >"$work/x"; echo $?)"
"$consens" del x/z --quiet
"$consens" del x/bytes --quiet
answers 'import' 0 '3 keys' import "$work/x"
is 'all is as it was' "$(sed 's/,"revision":[0-9]*,"created":[0-9]*//' "$work/x")" \
    "$("$consens" export x/ | sed 's/,"revision":[0-9]*,"created":[0-9]*//')"
seq -f '{"key":"many/%05g","value":"1"}' 3000 >"$work/many"
echo '{"key":"many/00001","value":"2"}' >>"$work/many"
answers 'later lines count' '0' '3001 keys' import - <"$work/many"
is '... of thousands' '3000 2' "$("$consens" ls many/ | wc -l) $("$consens" get many/00001)"
head -c 1000000 /dev/zero >"$work/large"
curl -sS -T "$work/large" "$(url 0)/large?timeout=[10-29]s" >"$work/out"
answers 'an export of a lost revision fails' 4 '' export many/ --revision "$revision"
like '... as over HTTP' '^410 [1-9][0-9]*$' \
    "$(curl -sS -o "$work/out" -D - "$(url 0)/e?revision=$revision" |
        awk 'NR == 1 || tolower($1) == "consens-oldest-revision:" { print $2 + 0 }' | xargs)"
answers 'a bad line is 2' 2 '' import - <<<$'{"key":"many/x","value":"1"}\n{"key":1}'
like '... and named' $'line 2 of stdin: .*' "$err"
like '... and nothing is written' 'nothing was written' "$err"
answers 'a closed pipe is no error worth a word' 0 dir/a ls dir/a
is '... nor a sentence' '' "$({ "$consens" export many/ | head -n 1 >"$work/out"; } 2>&1)"

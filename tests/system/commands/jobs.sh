#!/usr/bin/env bash
# The commands of `lock` and `watch` against one real node: signals, terminals, losses, nested locks.
# shellcheck disable=SC2016 # the commands expand their own variables
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE CONSENS_FENCES
start_cluster 1 20
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000)) consens
cd "$work" || exit

# `sh script FILE` waits for a worker, which writes its process number to FILE.
echo 'sh -c '\''echo $$ >"$0"; exec sleep 60'\'' "$1"; true' >script
is_gone() { [ -s "$1" ] && ! kill -0 "$(cat "$1")" 2>/dev/null; }
worker() { is_gone "$1" && echo ended; }
# begin FILE ARGUMENT...: runs consens with that script as its command. Sets holder.
begin() {
    "$consens" "${@:2}" -- sh script "$1" &
    holder=$!
    helpers+=("$holder")
    until_true 20 test -s "$1"
}
in_terminal() { /usr/bin/python3 -S "$here/terminal.py" "$1" "$2" "$consens" "${@:3}"; }

# ---- signals
begin term lock l
kill "$holder"
wait "$holder"
is 'SIGTERM ends the worker of a script' '143 ended' "$? $(worker term)"
is '... and the lock is released' free "$("$consens" lock l --wait 0s -- echo free)"

begin nine lock nine
kill -KILL "$holder"
wait "$holder" 2>/dev/null
until_true 20 is_gone nine
is 'so does kill -9 of lock' 0 $?

begin plain lock plain --ttl 1h
"$consens" put plain note --fence "plain=$("$consens" get plain --json | jq .created)" --quiet
has_ttl() { "$consens" ls plain --json | grep -q '"ttl_ms":3600000'; }
until_true 20 has_ttl
is 'a lock gets back the TTL that a put has removed' 0 $?
kill "$holder"
wait "$holder"

is_waited_for() { [ "$(field 0 requests_waiting)" -gt 0 ]; }
is_granted() { "$consens" get crossed 2>/dev/null | grep -q "process $holder\$"; }
"$consens" put crossed other --quiet
"$consens" lock crossed --ttl 1h -- touch ran &
holder=$!
helpers+=("$holder")
until_true 20 is_waited_for
kill -STOP "$holder"
"$consens" del crossed --quiet
until_true 20 is_granted
is 'a stopped waiter is granted the lock' 0 $?
kill "$holder"
kill -CONT "$holder"
wait "$holder"
is '... and releases it at a signal, without running its command' '143 free' \
    "$? $("$consens" lock crossed --wait 20s -- sh -c '[ -e ran ] || echo free')"

"$consens" put w 1 --quiet
begin watched watch w --since 0
kill "$holder"
wait "$holder"
is 'watch ends after the worker of its command' '143 ended' "$? $(worker watched)"

# ---- terminals
code=$(in_terminal ctrl-c c lock l -- timeout 60 sh script c)
is 'Ctrl-C reaches a command in a process group of its own' '-2 ended' "$code $(worker c)"
code=$(in_terminal hang-up h lock l -- sh script h)
is 'a hang-up reaches the command' '129 ended' "$code $(worker h)"
code=$(in_terminal hang-up wh watch w --since 0 -- sh script wh)
is '... also that of watch' '-1 ended' "$code $(worker wh)"
in_terminal ctrl-z z lock l -- timeout 60 sh script z >out
is 'Ctrl-Z stops such a command, and fg continues it' '0 ended' "$? $(worker z)"

# ---- losses
mkfifo full
exec {reader}<>full
dd if=/dev/zero of=full oflag=nonblock bs=4096 count=4096 2>/dev/null
begin blocked lock l --ttl 1h 2>full
"$consens" del l --break-lock --quiet
wait "$holder"
is 'a loss is acted on while stderr is full' '3 ended' "$? $(worker blocked)"
begin broken lock l --ttl 1h 2>full {reader}<&-
exec {reader}<&-
"$consens" del l --break-lock --quiet
wait "$holder"
is '... or has no reader' '3 ended' "$? $(worker broken)"
"$consens" lock l -- "$consens" del l --quiet 2>err
is 'a loss just before the end is 3, too' 3 $?

# ---- nested locks
"$consens" lock a -- "$consens" lock b -- "$consens" lock a --wait 20s -- true 2>err
like 'the same lock inside itself is an error' '^2 .*a is held by the "consens lock" that runs' \
    "$? $(cat err)"
is '... but not with an old fence of it' ran "$(CONSENS_FENCE=a=1 "$consens" lock a -- echo ran)"
like 'the command of nested locks has all fences' '^(a%20=[0-9]+) b=[0-9]+ (c=[0-9]+),\2$' \
    "$("$consens" lock 'a ' -- "$consens" lock b -- "$consens" lock c -- \
        sh -c 'echo "$CONSENS_FENCES,$CONSENS_FENCE"')"
like '... except those of another cluster' '^b=[0-9]+$' \
    "$(CONSENS_ENDPOINTS=tcp://127.0.0.1:${ports[0]} CONSENS_FENCE=a=1 "$consens" lock b \
        --endpoints "tcp://127.0.0.1:$((ports[0] + 20000))" -- sh -c 'echo "$CONSENS_FENCES"')"

# Keys stand in for three locks, so that no `lock` ends the commands when the outermost is lost.
fence_of() { echo "$1=$("$consens" put "$1" held --json | sed 's/.*"created_revision":\([0-9]*\).*/\1/')"; }
fences="$(fence_of outer) $(fence_of middle) $(fence_of inner)"
# writes PREFIX: all kinds. Prints the output and the exit code of each.
writes() {
    local words
    while read -r -a words; do
        "$consens" "${words[@]}" 2>/dev/null </dev/null | sed 's/^.*[0-9]\{20\}$/added/'
        echo "=${PIPESTATUS[0]}"
    done <<END | xargs
put $1/k 1 --if-exists
put $1/k 1 --if-absent --ttl 1h
put $1/k 2 --if-absent
put $1/k 2 --if-revision 1
put $1/k 2 --prev --keep
incr $1/k 5 --once $1
incr $1/k 5 --once $1
touch $1/k
touch $1/none
del $1/none
del $1/k --if-exists
add $1/ job
txn txn.json
import import.json
clear $1/
END
}
echo '{"if": [["exists", "none"]], "then": [["delete", "t"]], "else": [["touch", "w"]]}' >txn.json
echo '{"key": "imported", "value": "1"}' >import.json
nested() { CONSENS_FENCES=$fences CONSENS_FENCE=${fences##* } "$@"; }
is 'writes under nested locks answer as others do' "$(writes plain)" "$(nested writes held)"
EDITOR='sed -i s/1/2/' nested "$consens" edit w >out
is '... and so does edit' '0 updated' "$? $(cat out)"
"$consens" del outer --quiet
like 'all are refused once the outermost lock is lost' '^(=3 ){14}=3$' "$(nested writes lost)"
like '... in words' 'one of the nested locks is lost' "$(nested "$consens" put k 1 2>&1)"
is '... unless --fence names another' created \
    "$(nested "$consens" put other 1 --fence "$(fence_of another)")"

#!/usr/bin/env bash
# A lock has one holder (K17): against the clients of etcd's API, and after another client has deleted it.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE
etcd_cluster 1
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))
cd "$work" || exit

# It runs until NAME.stop exists, and then ends only after SIGKILL if NAME.stubborn exists.
cat >job <<'END'
test -e "$1.stubborn" && trap '' TERM
exec 9>"$1.running"
flock -n 9 || touch "$1.both"
touch "$1.started"
until test -e "$1.stop"; do sleep 0.05 9>&-; done
END
hold() { # NAME [OPTION...]: sets holder
    "$consens" lock "$@" -- sh job "${1//\//-}" 2>"${1//\//-}.err" &
    holder=$!
    helpers+=("$holder")
}
has_started() { until_true 20 test -e "$1.started"; }
base64_of() { printf %s "$1" | base64; }
v3() { curl -sS -m 30 "http://$(etcd_address 0)/v3/$1" -d "$2"; }
etcd_lock() { v3 lock/lock "{\"name\": \"$(base64_of "$1")\", \"lease\": $2}"; }
etcd_put() { v3 kv/put "{\"key\": \"$(base64_of "$1")\", \"lease\": $2}" >out; }
exists() { "$consens" get "$1" &>out; }
is_missing() { ! exists "$1"; }
# Prints 1 if a new holder tells its terminal that it waits out a grace.
waits_for_grace() { python3 "$here/typist.py" "$consens" lock "$1" -- true </dev/null | grep -c 'for the last holder'; }
for lease in 1 2 3 4; do v3 lease/grant "{\"ID\": $lease, \"TTL\": 600}" >out; done

# ---- etcd's clients
like 'an etcd client holds a lock' '"key"' "$(etcd_lock a 1)"
like 'consens lock names it' '^consens lock: a is held by a client of etcd.*a/1 3$' \
    "$({ "$consens" lock a --wait 0s -- echo ran 2>&1; echo $?; } | paste -sd' ')"
like '... also in JSON' '"precondition_failed".*a/1' "$("$consens" lock a --wait 0s --json -- echo ran)"
is '... and leaves no key' a/1 "$("$consens" ls a)"
hold a --ttl 2s
until_true 20 exists a
etcd_lock a 2 >second &
second=$!
helpers+=("$second")
until_true 20 exists a/2
is 'a waiter does not start' 1 "$(holds_within 3 test -e a.started; echo $?)"
v3 lease/revoke '{"ID": 1}' >out
has_started a
is 'it keeps its place for longer than its TTL, and a later etcd client waits' '0 ' "$? $(cat second)"
is "that client's key is younger than one of ours, as Go's Mutex requires" "$(base64_of a/.consens-lock)" \
    "$(field_of "$(v3 kv/range '{"key": "YS8=", "range_end": "YTA=", "sort_target": "CREATE", "sort_order": "ASCEND", "limit": 1}' |
        sed 's/.*"kvs":\[//')" key)"
touch a.stop
wait "$holder" "$second"
like 'the release passes the lock on' '"key"' "$(cat second)"

"$consens" put b/cafe 'no lease' --quiet
etcd_put b/config 3
etcd_put b/inner/3 3
seq -f '{"key":"b/0%g","value":""}' 1500 | "$consens" import >out
is 'other keys do not block a lock' ran "$("$consens" lock b --wait 0s -- echo ran)"
etcd_put b/3 3
is 'a holder is found among many keys' 3 "$("$consens" lock b --wait 0s -- true 2>out; echo $?)"

# ---- the marker
hold c
has_started c
is 'a clear deletes the marker' 1 "$("$consens" clear c/)"
until_true 20 exists c/.consens-lock
is 'a marker that is deleted returns, and the command goes on' '0 ' "$? $(cat c.err)"
etcd_put c/4 4
"$consens" del c/.consens-lock --quiet
wait "$holder"
is '... unless an etcd client has passed it' '3 c/4' "$? $("$consens" ls c)"

# ---- a lock that is taken away
for way in 'del locks/1' 'clear locks/' 'put locks/3 other --ttl 1ms' 'touch locks/4 --ttl 1ms'; do
    number=$((${number:-0} + 1))
    touch "locks-$number.stubborn"
    hold "locks/$number" --ttl 9s
    has_started "locks-$number"
    kill -STOP "$holder" # or it might restore the TTL in time
    # shellcheck disable=SC2086
    "$consens" $way >out
    until_true 20 is_missing "locks/$number"
    kill -CONT "$holder"
    "$consens" lock "locks/$number" --wait 20s -- flock -n "locks-$number.running" true
    is "after $way, the next command starts when the last one has ended" 0 $?
    touch "locks-$number.stop"
    wait "$holder"
done

hold d
has_started d
"$consens" del d --quiet
is 'a terminal is told of the grace' 1 "$(waits_for_grace d)"
is 'there is none after a release' 0 "$(waits_for_grace d)"
hold e --ttl 1s
has_started e
kill_quietly() { kill -KILL "$1" && wait "$1"; } 2>out
kill_quietly "$holder"
is '... nor after an expiry' 0 "$(waits_for_grace e)"

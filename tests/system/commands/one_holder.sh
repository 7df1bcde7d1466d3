#!/usr/bin/env bash
# A lock has one holder (K17 to K20): against the clients of etcd's API, and those that would delete it.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_FENCE
etcd_cluster 1
is 'the node is ready' 0 $?
export CONSENS_ENDPOINTS=tcp://127.0.0.1:$((ports[0] + 20000))
cd "$work" || exit

# It runs until NAME.stop exists.
cat >job <<'END'
touch "$1.started"
until test -e "$1.stop"; do sleep 0.05; done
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
http() { curl -sS -m 30 "$(url 0)/$1" "${@:2}"; }
http_lock() { http "-/json/lock$2" -d "{\"key\": \"$1\", \"ttl_ms\": 60000}"; }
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

# ---- /-/json/lock
etcd_lock h 4 >out
like "a lock over HTTP is refused beside etcd's" "412.*a client of etcd's API holds" "$(http_lock h '')"
http_lock h '?wait=30s' >granted &
waiter=$!
helpers+=("$waiter")
has_waiter() { http 'h%2F?waiters' | grep -q '"count":1'; }
until_true 20 has_waiter
v3 lease/revoke '{"ID": 4}' >out
wait "$waiter"
token=$(field_of "$(cat granted)" token)
like '... or waits for it' '^[1-9]' "$token"
etcd_lock h 2 >second &
second=$!
helpers+=("$second")
until_true 20 exists h/2
is 'the command waits for it' 3 "$("$consens" lock h --wait 0s -- true 2>out; echo $?)"
is "so does etcd's client" 1 "$(holds_within 1 test -s second; echo $?)"
like 'its token releases it' '"deleted"' "$(http -/json/unlock -d "{\"key\": \"h\", \"token\": $token}")"
wait "$second"
like '... to that client' '"key"' "$(cat second)"
first=$(http_lock once '?idempotency-key=k')
is 'a retry gets the same token' "$(field_of "$first" token)" "$(field_of "$(http_lock once '?idempotency-key=k')" token)"
"$consens" put host up --ttl 60s --quiet
like 'a lock may have an owner' '"token"' "$(http -/json/lock -d '{"key": "owned", "owner": "host"}')"
like '... which cannot take it along' 'locked: the key owns a held lock' "$("$consens" del host 2>&1)"

# ---- a lock cannot be taken away
hold locks/1
has_started locks-1
for way in 'del locks/1' 'put locks/1 other' 'touch locks/1 --ttl 1ms' 'incr locks/1' 'del locks/1/.consens-lock'; do
    # shellcheck disable=SC2086
    like "$way is refused" 'locked: .*fencing token.* 3$' "$({ "$consens" $way 2>&1; echo $?; } | paste -sd' ')"
done
like '... also over HTTP' 'held lock.*409$' "$(http locks/1 -XDELETE -w '%{http_code}' | paste -sd' ')"
like "... and over etcd's API" 'held lock' "$(v3 kv/deleterange "{\"key\": \"$(base64_of locks/1)\"}")"
"$consens" put locks/2 plain --ttl 60s --quiet
is 'a clear skips it, and deletes other keys with a TTL' 1 "$("$consens" clear locks/)"
v3 kv/deleterange "{\"key\": \"$(base64_of locks/)\", \"range_end\": \"$(base64_of locks0)\"}" >out
printf '{"key":"locks/%s","value":""}\n' 1 3 | "$consens" import >out 2>&1
like 'an import skips it' '^3 .*"locks/1" is skipped: it belongs to a held lock' "$? $(paste -sd' ' out)"
is 'its holder has noticed nothing' 'locks/1 locks/1/.consens-lock locks/3 ' "$("$consens" ls locks/ | paste -sd' ') $(cat locks-1.err)"

# ---- a lock can always end
token=$(field_of "$(http_lock kept/l '')" token)
http kept/l -XPUT -d address -H "Consens-Fence: kept/l=$token" >out
is "its holder's put keeps its TTL" '60000 address' "$("$consens" get kept/l --json | jq -r '"\(.ttl_ms) \(.value)"')"
"$consens" export kept/ >kept.json
http -/json/unlock -d "{\"key\": \"kept/l\", \"token\": $token}" >out
"$consens" import kept.json >out 2>&1
like 'an import leaves its marker out' '^0 .*"kept/l/.consens-lock" is left out: it is the marker' "$? $(paste -sd' ' out)"
is '... so the key is a plain one' 'kept/l deleted' "$("$consens" ls kept/) $("$consens" del kept/l)"

# ---- a break
is 'an administrator breaks it' deleted "$("$consens" del locks/1 --break-lock)"
wait "$holder"
is '... which ends its command' '3 consens lock: locks/1 was lost; terminating the command' "$? $(cat locks-1.err)"
http -/txn -d '{"then": [["delete", "owned", {"break_lock": true}], ["put", "x", ""]]}' >out
has_lines() { test "$(grep -c 'event=audit.*break_lock=1' "$work/node-0.log")" = 2; }
until_true 20 has_lines
like '... and is audited' 'address=127.0.0.1 operation=delete key="locks/1" result=deleted' "$(grep break_lock=1 "$work/node-0.log")"

#!/usr/bin/env bash
# needs: tools
# etcd's clients that log in late or only once go on after the migration in place, and after `auth enable` (U10, U17).
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/swap/lib_takeover.sh
. "$here/swap/lib_takeover.sh"

call() { curl -sS -m 20 "$(url 0)/v3/$1" -d "$2" ${3:+-H "Authorization: $3"} 2>&1 | tr -d '\n'; } # PATH, JSON [TOKEN]
log_in() { call auth/authenticate '{"name": "root", "password": "pw"}' | jq -er .token 2>/dev/null; }
hold() { call lease/grant "{\"ID\": $1, \"TTL\": 600}" "$3" && call kv/put "{\"key\": \"$2\", \"lease\": $1}" "$3"; } # ID, key, token
renews() { call lease/keepalive "{\"ID\": $1}" "${2-$old}" | grep -c '"TTL":"600"'; } # ID [TOKEN]

begin 1 --bcrypt-cost 4 || exit 1
{ ctl 0 user add root:pw && ctl 0 user grant-role root root && ctl 0 auth enable; } &>/dev/null
old=$(log_in) && { hold 1 Yg== "$old" && hold 2 Yw== "$old"; } >/dev/null
is "etcd renews the leases" "1 1" "$(renews 1) $(renews 2)"
stop
run_as consens 0
until_true 30 log_in >/dev/null
new=$(log_in)
like "Status names the leader before a login" '"leader":"[1-9]' "$(call maintenance/status '{}')"
is "etcd's token renews etcd's leases" "1 1" "$(renews 1) $(renews 2)"
is "a renewal without a token does not" 0 "$(renews 1 '')"
for refused in 'kv/range {"key":"Yg=="}' 'lease/revoke {"ID":1}' 'lease/timetolive {"ID":1}'; do
    like "it does not allow ${refused% *}" 'invalid auth token' "$(call "${refused% *}" "${refused#* }" "$old")"
done
{ hold 3 ZA== "$new" && call lease/grant '{"ID": 4, "TTL": 600}' "$new"; } >/dev/null
is "nor does it renew a new lease, with or without a key" "0 0 1 1" "$(renews 3) $(renews 4) $(renews 3 "$new") $(renews 4 "$new")"
{ call lease/revoke '{"ID": 2}' "$new" && hold 2 Yw== "$new"; } >/dev/null
is "... even under an old ID" "0 1" "$(renews 2) $(renews 2 "$new")"

# The client of etcdctl 3.4 does not log in again for a watch.
hears() { ctl 0 --user root:pw put color "$1" >/dev/null && grep -qx "$1" events; }
ctl 0 --user root:pw auth disable >/dev/null
until_true 30 log_in >/dev/null # the cluster level
etcdctl --endpoints "$(url 0)" --user root:pw watch color >events 2>&1 &
helpers+=($!)
until_true 20 hears before
ctl 0 auth enable >/dev/null
until_true 20 hears after
is "a watcher that had its password goes on after auth enable" 0 $?
like "a login from before auth disable stays void" 'invalid auth token' "$(call kv/range '{"key": "Yg=="}' "$new")"

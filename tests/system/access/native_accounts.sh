#!/usr/bin/env bash
# After `auth enable`, the native ports and the commands take etcd's users, and nobody else (U12).
# needs: tools
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
unset CONSENS_USER CONSENS_PASSWORD
export no_proxy='*'
cd "$work" || exit 1
free_ports 2
at=http://127.0.0.1:${ports[1]} peer=http://127.0.0.1:$((ports[1] + 10000)) http=http://127.0.0.1:${ports[0]}
client=tcp://127.0.0.1:$((ports[0] + 20000))
export CONSENS_ENDPOINTS=$http
launch() {
    CONSENS_HTTP=${http#*//} CONSENS_CLIENT=$client spawn_node 0 "$consens" etcd --bcrypt-cost 4 --listen-client-urls "$at" \
        --advertise-client-urls "$at" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer"
    until_true 30 curl -sf -o /dev/null "$http/-/ready"
}
launch
call() { curl -s -m 20 "$at/v3/auth/$1" -d "$2" ${3:+-H "Authorization: $3"}; } # PATH, JSON [TOKEN]
log_in() { call authenticate "{\"name\": \"$1\", \"password\": \"$2\"}" | jq -r .token; }
run() { timeout 20 "$consens" "$@" 2>&1 </dev/null; echo " exit $?"; }
{
    call user/add '{"name": "root", "password": "secret"}' && call user/grant '{"user": "root", "role": "root"}'
    call user/add '{"name": "app", "password": "a:b ü"}' && call role/add '{"name": "app"}'
    call role/grant '{"name": "app", "perm": {"permType": "READWRITE", "key": "YXBwLw==", "range_end": "YXBwMA=="}}'
    call user/grant '{"user": "app", "role": "app"}'
} >out
app='app:a:b ü'
is "a proxy's password is ignored while auth is off" 201 "$(code -u proxy:other -XPUT "$http/app/k" -d 1)"
call enable '{}' >out
renew() { code "$at/v3/lease/keepalive" -d '{"ID": 1}' "$@"; }
is "a renewal with etcd's token, or during the new login, is to be repeated" '400 503 503' \
    "$(renew) $(renew -H 'Authorization: AbcdefghAbcdefgh.9') $(renew)"

# ---- HTTP
for path in app/k app/ 'app/?watch' -/status -/version -/limits -/metrics -/members -/snapshot -/whoami -/tokens -/none; do
    is "$path refuses a stranger and a wrong password" '401 401' "$(code "$http/$path") $(code -u app:wrong "$http/$path")"
done
like 'the refusal says how to log in' 'WWW-Authenticate: Basic.*curl -u' "$(curl -si "$http/app/k" | paste -s)"
is 'it shows no revision' 0 "$(curl -si "$http/app/k" | grep -ci revision)"
is 'health checks and the page need no user' '200 200 200' "$(code "$http/-/live") $(code "$http/-/ready") $(code "$http/-/ui/")"
is 'Basic reads' 1 "$(curl -s -u "$app" "$http/app/k")"
is 'within the ranges only' '403 403 403' "$(code -u "$app" "$http/other") $(code -u "$app" "$http/") $(code -u "$app" "$http/-/status")"
is 'whoami names the prefixes and the roles' '["app",["app/"],["app"]]' "$(curl -s -u "$app" "$http/-/whoami" | jq -c '[.name, .read, .roles]')"
is "another site cannot use the browser's password" 403 "$(code -u "$app" -H 'Sec-Fetch-Site: cross-site' "$http/app/k")"
root=$(log_in root secret)
is 'Bearer takes a login token, unchanged' '200 401' \
    "$(code --oauth2-bearer "$root" "$http/-/status") $(code --oauth2-bearer "${root}0" "$http/-/status")"
is 'root saves a backup' 200 "$(code -u root:secret "$http/-/snapshot")"

# ---- commands, and the client port
for endpoint in "$http" "$client"; do
    like "a stranger at $endpoint is told of --user" 'unauthorized.*--user.*exit 6' "$(run get app/k --endpoints "$endpoint" | paste -s)"
    like 'a wrong password is named' 'password is wrong.*exit 6' "$(run put app/k 2 --endpoints "$endpoint" --user app:x | paste -s)"
    like 'the right one writes' 'updated.*exit 0' "$(run put app/k 2 --endpoints "$endpoint" --user "$app" | paste -s)"
done
like 'the variables work too' '^2 exit 0' "$(CONSENS_USER=app CONSENS_PASSWORD=${app#*:} run get app/k)"
like 'a user without a password is an error' 'CONSENS_PASSWORD.*exit 2' "$(run get app/k --user app | paste -s)"
like 'so is a password where encryption is expected' 'does not speak TLS.*exit 2' \
    "$(run get app/k --user "$app" --endpoints "${http/http/https}" | paste -s)"
like 'the rights hold' 'lacks the right.*exit 6' "$(run put other 1 --user "$app" | paste -s)"
like "a lock's command inherits the user" '^2 exit 0' "$(run lock app/lock --user "$app" -- "$consens" get app/k)"
for ((i = 0; i < 3000; i++)); do echo "{\"key\": \"app/$i\", \"value\": \"v\"}"; done >keys
like 'batches carry the password' 'exit 0' "$(run import keys --user "$app" | paste -s)"
for command in status 'member ls' 'snapshot save backup'; do
    # shellcheck disable=SC2086 # the words of the command
    like "root runs $command" 'exit 0' "$(run $command --user root:secret | paste -s)"
done

# ---- changes
curl -sN -m 20 -u "$app" "$http/app/k?watch" >http.events &
helpers+=($!)
"$consens" watch app/k --exact --since 0 --user "$app" >client.events 2>&1 &
watcher=$! helpers+=($!)
until_true 20 test -s http.events -a -s client.events
is 'the list of processes shows no password' 0 "$(grep -ca 'b ü' "/proc/$watcher/cmdline")"
call user/changepw '{"name": "app", "password": "new"}' "$root" >out
wait "$watcher"
is "a new password ends the command's watch" 6 $?
until_true 20 grep -q unauthorized http.events
is 'and that over HTTP' 0 $?
is 'only the new one works' '401 200' "$(code -u "$app" "$http/app/k") $(code -u app:new "$http/app/k")"
is_waiting() { [ "$(curl -s -u root:secret "$http/-/status" | jq .requests_waiting)" = 1 ]; }
run put app/lock held --user app:new >out
run lock app/lock --user app:new -- echo acquired >waiter &
waiter=$! helpers+=($!)
until_true 20 is_waiting && kill_nine 0 && launch && until_true 20 is_waiting
call user/changepw '{"name": "app", "password": "new"}' "$root" >out
run del app/lock --user app:new >out
wait "$waiter"
is 'a waiter outlasts a crash, and then the same password being set again' 'acquired exit 0' "$(xargs <waiter)"
call disable '{}' "$root" >out
is 'auth disable opens the ports again' '200 200' "$(code "$http/-/version") $(code -u "$app" "$http/app/k")"
is 'no password is in the log' 0 "$(grep -cE 'secret"|b ü' node-0.log)"

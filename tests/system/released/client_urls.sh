#!/usr/bin/env bash
# The last release's commands work on a client URL of this one, and this one saves a backup from one of that.
# needs: releases
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
earlier=$(realpath "$("$here/../released/last.sh" program)")
cd "$work" || exit 1
free_ports 2
export CONSENS_ENDPOINTS=http://127.0.0.1:${ports[0]} CONSENS_LOG_SEGMENT=40M
start_as_etcd() {
    spawn_with_new_log 0 "$1" etcd --name m1 --bcrypt-cost 4 --listen-client-urls "$CONSENS_ENDPOINTS" \
        --advertise-client-urls "$CONSENS_ENDPOINTS" --listen-peer-urls "http://127.0.0.1:${ports[1]}"
    until_true 60 grep -q 'ready to serve' node-0.log
}
run() { { timeout 30 "$@" 2>&1 </dev/null; echo "exit $?"; } | paste -sd ' '; }
v3() { curl -fsS "$CONSENS_ENDPOINTS/v3/$1" -d "$2" >out; }

start_as_etcd "$earlier"
v3 kv/put '{"key":"YQ==","value":"YQ=="}'
like 'a backup of the earlier node' '^revision.*exit 0' "$(run "$consens" snapshot save backup)"
like '... also a local one' 'local state of.*exit 0' "$(run "$consens" snapshot save backup --local)"
like 'other commands name the cause' 'upgrade the node.*exit 2' "$(run "$consens" get a)"
v3 auth/user/add '{"name":"root","password":"secret"}' && v3 auth/role/add '{"name":"root"}'
v3 auth/user/grant '{"user":"root","role":"root"}' && v3 auth/enable '{}'
like 'with auth, a backup needs a user' 'exit 6' "$(run "$consens" snapshot save backup)"
like '... and its password' 'exit 6' "$(run "$consens" snapshot save backup --user root:wrong)"
export CONSENS_USER=root:secret
like '... as the timer gives them' '^revision.*exit 0' "$(run "$consens" snapshot save backup)"
like 'it is whole' 'keys: 1 .*exit 0' "$(run "$consens" snapshot verify backup)"
kill "${pids[0]}" && wait "${pids[0]}"

start_as_etcd "$consens"
echo '{"key": "b", "value": "1"}' >keys.json
while read -ra words; do
    like "the earlier ${words[*]}" 'exit 0$' "$(run "$earlier" "${words[@]}")"
done <<'END'
status
status --node m1
top
brake 192.0.2.1 5 --for 1m
import keys.json --if-absent
snapshot save backup --local
snapshot save backup
ready
END
like 'its backup is whole' 'keys: 2 .*exit 0' "$(run "$consens" snapshot verify backup)"
like 'it reports a denial' 'exit 6' "$(run "$earlier" status --user root:wrong)"

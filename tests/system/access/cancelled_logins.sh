#!/usr/bin/env bash
# A login of etcd's API leaves the queue when its client cancels it or disconnects.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
export no_proxy='*'
cd "$work" || exit 1

free_ports 3
at=http://127.0.0.1:${ports[1]}
CONSENS_HTTP=127.0.0.1:${ports[0]} spawn_node 0 "$consens" etcd --bcrypt-cost 12 --listen-client-urls "$at" \
    --advertise-client-urls "$at" --listen-peer-urls "http://127.0.0.1:${ports[2]}"
until_true 60 grep -q 'ready to serve' node-0.log
auth() { curl -s "$at/v3/auth/$1" -d "$2"; }
root='{"name":"root","password":"pw"}'
{ auth user/add "$root" && auth user/grant '{"user":"root","role":"root"}' && auth enable '{}'; } >out

/usr/bin/python3 "$here/access/cancelled_logins.py" "${ports[@]:0:2}" "$(auth authenticate "$root" | jq -r .token)"
is cancelled_logins.py 0 $?

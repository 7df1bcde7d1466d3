#!/usr/bin/env bash
# etcd's JSON gateway on a secure node: the bytes that clients parse, streams, and strangers.
# HTTP is curl's option for the version.
. "$(dirname "$0")/../lib.sh"
. "$here/lib_secure.sh"
with_threads 1
cd "$work" || exit 1

secure_init 1
printf 'server\n    http\n        threads = 4\n' >>consens.cfg
with_etcd
bump=0 found_all
base=https://$(etcd_address 0)
version=${HTTP:---http1.1}

# Of a header, only the revision is kept. The status comes last.
fetch() {
    curl "$version" -sS -m 10 -w ' %{http_code}' "$base$1" "${@:2}" 2>&1 |
        sed -E 's/"cluster_id":"[0-9]+","member_id":"[0-9]+",("revision":"[0-9]+"),"raft_term":"[0-9]+"/\1/g'
}
call() { fetch "$1" -H "Authorization: $root_token" --data-binary "$2" "${@:3}"; }
error() { echo "{\"error\":\"etcdserver: $1\",\"message\":\"etcdserver: $1\",\"code\":$2} $3"; }

is '/version, with a body as Patroni sends it' '{"etcdserver":"3.7.4","etcdcluster":"3.7.0","storage":"3.7.0"} 200' \
    "$(fetch /version -XGET -d '{}')"
is 'the version of HTTP' "${version#--http}" "$(curl "$version" -s -m 10 -o /dev/null -w '%{http_version}' "$base/livez")"
is '/health' '{"health":"true","reason":""} 200' "$(fetch /health)"
is "HAProxy's checks with OPTIONS" '{"health":"true","reason":""} 200ok 200' \
    "$({ fetch /health -XOPTIONS && fetch / -XOPTIONS; } | tr -d '\n')"
is '/livez and /readyz' 'ok 200ok 200' "$({ fetch /livez && fetch /readyz; } | tr -d '\n')"
like '/metrics needs a credential' ' 401$' "$(fetch /metrics)"
like 'v2 is refused in words' 'v2 API.* 404$' "$(fetch /v2/keys/a)"
like 'Patroni lists the members before it logs in' "\"clientURLs\":\[\"$base\"\].* 200$" \
    "$(fetch /v3beta/cluster/member/list -d '{}')"
is 'keys need a token' "$(error 'user name is empty' 3 400)" "$(fetch /v3/kv/range -d '{"key":"YQ=="}')"
is 'a valid one' "$(error 'invalid auth token' 16 401)" "$(fetch /v3/kv/range -d '{"key":"YQ=="}' -H 'Authorization: x')"

is 'put' '{"header":{"revision":"2"}} 200' "$(call /v3/kv/put '{"key":"YQ==","value":"MQ=="}')"
is 'range' '{"header":{"revision":"2"},"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"MQ=="}],"count":"1"} 200' \
    "$(call /v3alpha/kv/range '{"key":"YQ=="}')"
is 'an error' "$(error 'requested lease not found' 5 404)" "$(call /v3/kv/lease/revoke '{"ID":7}')"
like 'a method that is not offered' 'consens export.*"code":12} 501$' "$(call /v3/maintenance/downgrade '{}')"
is 'a lease' '{"header":{"revision":"2"},"ID":"-7","TTL":"60"} 200' "$(call /v3/lease/grant '{"ID":-7,"TTL":60}')"
renewed='{"result":{"header":{"revision":"2"},"ID":"-7","TTL":"60"}}'
is 'one renewal' "$renewed"$'\n 200' "$(call /v3/lease/keepalive '{"ID":"-7"}')"
is 'two in one body' "$renewed"$'\n{"result":{"header":{"revision":"2"},"ID":"8"}}\n 200' \
    "$(call /v3/lease/keepalive '{"ID":"-7"} {"ID":8}')"

call /v3/lease/grant '{"ID":8,"TTL":60}' >/dev/null
is 'a lock' '{"header":{"revision":"3"},"key":"bC84"} 200' "$(call /v3/lock/lock '{"name":"bA==","lease":8}')"
has_lockers() { [[ $(call /v3/kv/range '{"key":"bC8=","range_end":"bDA="}') == *"\"count\":\"$1\""* ]]; }
curl "$version" -s -m 20 -H "Authorization: $root_token" "$base/v3/lock/lock" -d '{"name":"bA==","lease":-7}' &
waiter=$!
helpers+=($!)
until_true 10 has_lockers 2 && kill $waiter && until_true 10 has_lockers 1
is 'a client that disconnects leaves the queue of the lock' 0 $?

call /v3/kv/compaction '{"revision":4}' >/dev/null
like 'the response ends with a compacted watch' '"canceled":true,"compact_revision":"4"\}\} 200$' \
    "$(call /v3/watch '{"create_request":{"key":"YQ==","start_revision":2}}' -D "$work/watch-head" | tr -d '\n')"
is 'nginx is told not to buffer it' 1 "$(grep -ci '^X-Accel-Buffering: no' "$work/watch-head")"
is 'its connection stays, so that Patroni can shut it' 0 "$(grep -ci '^Connection: close' "$work/watch-head")"
is 'and serves the next request' '200/1 200/0 ' "$(call /v3/watch '{"create_request":{"key":"YQ==","start_revision":2}}' \
    "$base/v3/watch" -o /dev/null -o /dev/null -w '%{http_code}/%{num_connects} ')"
like "a stranger's watch is refused in the form of etcd" '"created":true,"canceled":true,.*invalid auth token"\}\} 200$' \
    "$(fetch /v3/watch -d '{"create_request":{"key":"YQ=="}}' -H 'Authorization: x' | tr -d '\n')"
{ printf '{"key":"Yg==","value":"' && head -c 1572000 /dev/zero | base64 -w0 && echo '"}'; } >large.json
like 'a value of almost 1.5 MiB' ' 200$' "$(call /v3/kv/put @large.json)"
like 'but not from a stranger' 'user name is empty.* 400$' "$(fetch /v3/kv/put --data-binary @large.json)"
head -c 4000000 /dev/zero >larger.json
like 'a larger body is refused' 'limit of 3145728.* 413$' "$(call /v3/kv/put @larger.json)"

is 'the bodies of 40 logins are awaited without a worker' '200 200' \
    "$(TOKEN=$root_token /usr/bin/python3 -S - "${etcd_ports[0]}" <<'PYTHON' 2>&1
import http.client, json, os, ssl, sys
tls = ssl.create_default_context(cafile="ca.pem")
body = json.dumps({"name": "root", "password": os.environ["TOKEN"]}).encode()
def connect():
    connection = http.client.HTTPSConnection("127.0.0.1", sys.argv[1], context=tls, timeout=10)
    connection.connect()
    return connection
def begin(connection):
    connection.request("POST", "/v3/auth/authenticate", body[:9], {"Content-Length": len(body)})
def end(connection):
    connection.send(body[9:])
    return connection.getresponse().status
# A login has 5 s from its first byte, so all handshakes come before that.
logins = [connect() for _ in range(41)]
for login in logins:
    begin(login)
print(end(logins[-1]), end(logins[0]))
PYTHON
)"

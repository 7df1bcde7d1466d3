#!/usr/bin/env bash
# Every command works on a client URL of a node that runs as etcd, with the rights of the native port.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
certify() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>out; }
certify ca
for name in node app root nobody; do certify $name -CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1; done
free_ports 4
etcd=https://127.0.0.1:${ports[0]} metrics=http://127.0.0.1:${ports[1]} native=https://127.0.0.1:${ports[3]}
CONSENS_HTTP=127.0.0.1:${ports[3]} CONSENS_LOG_SEGMENT=40M spawn_node 0 "$consens" etcd --name m1 --bcrypt-cost 4 \
    --listen-client-urls "$etcd" --advertise-client-urls "$etcd" --listen-metrics-urls "$metrics" \
    --listen-peer-urls "http://127.0.0.1:${ports[2]}" --cert-file node.pem --key-file node.key --client-cert-auth --trusted-ca-file ca.pem
until_true 60 grep -q 'ready to serve' node-0.log
export CONSENS_ENDPOINTS=$etcd
run() { { timeout 30 "$consens" "$@" 2>&1 </dev/null; echo "exit $?"; } | paste -sd ' '; }
as() { curl -sS -m 20 --cacert ca.pem --cert "$1.pem" --key "$1.key" "${@:2}"; }

# ---- options and variables

tls=(--cacert ca.pem --cert app.pem --key app.key)
is "etcdctl's options" 'created exit 0' "$(run put app/a 1 "${tls[@]}")"
is '... which make an endpoint without a scheme https' '1exit 0' "$(run get app/a "${tls[@]}" --endpoints "${etcd#*//}")"
is '... and reach the job of a lock' '1exit 0' "$(run lock locks/a "${tls[@]}" -- "$consens" get app/a)"
is '... also on the native port' '1exit 0' "$(run lock locks/a "${tls[@]}" --endpoints "$native" -- "$consens" get app/a)"
like 'a missing certificate is named' 'pass a valid --cert and --key.*exit 6' "$(run get app/a --cacert ca.pem)"
like 'an unknown server gets nothing' 'certificate is refused.*exit 6' "$(run put app/b 1 --cacert root.pem "${tls[@]:2}")"
is '... unless that is asked for' '1exit 0' "$(run get app/a --insecure-skip-tls-verify "${tls[@]:2}")"
export ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=app.pem ETCDCTL_KEY=app.key
is "etcdctl's variables" '1exit 0' "$(run get app/a --endpoints "${etcd#*//}")"
like 'top takes its endpoints too' 'callers of m1.*exit 0' "$(unset CONSENS_ENDPOINTS; ETCDCTL_ENDPOINTS=$etcd run top)"
like 'a write does not' 'ETCDCTL_ENDPOINTS.*exit 2' "$(unset CONSENS_ENDPOINTS; ETCDCTL_ENDPOINTS=$etcd run put app/a 2)"
"$consens" init --secret peers.secret >out 2>&1
is "the peers' secret is no obstacle" '1exit 0' "$(CONSENS_SECRET=peers.secret run get app/a)"

# ---- the commands

mkdir files && printf 2 >files/f
echo '{"then": [["put", "app/t", "1"]]}' >txn.json
echo '{"key": "app/i", "value": "1", "ttl_ms": 3600000}' >keys.json
while read -ra words; do
    like "${words[*]}" 'exit 0$' "$(EDITOR=true run "${words[@]}")"
done <<'END'
incr app/n
put app/ttl x --ttl 1h
touch app/ttl
add app/jobs/ x
txn txn.json
edit app/a
ls app/ -l
ls --sizes
export app/
import keys.json
history app/a
history --prefix app/
apply conf/ files --yes
sync conf/ synced --once
env conf/ -- true
del app/t
erase app/t
status
status --node m1
member ls
leader m1
brake 192.0.2.1 5 --for 1m
snapshot save backup
END
like 'ready' '^exit 0' "$(run ready "${tls[@]:2}")"
revision=$("$consens" clear conf/ --json | jq .revision)
like 'undo' 'exit 0$' "$(run undo "$revision" --yes)"
is '... brings the key back' '2exit 0' "$(run get conf/f)"
like 'rollback' 'exit 0$' "$(run rollback conf/ --revision "$("$consens" put conf/h 1 --json | jq '.revision - 1')" --yes)"
"$consens" watch conf/ --since 0 >watched 2>&1 &
helpers+=($!)
until_true 20 grep -q conf/f watched
"$consens" put conf/g later >out
until_true 20 grep -q later watched

# ---- curl, with both versions of HTTP

for version in --http1.1 --http2; do
    is "$version writes" created "$(as app $version -XPUT -d v "$etcd/-/kv/app/h$version")"
    as app $version "$etcd/-/kv/app/w$version?wait=20s" >polled &
    poll=$!
    as app $version -N "$etcd/-/kv/app/w$version?watch&since=0" >streamed 2>&1 &
    helpers+=($!)
    until_true 20 test -s streamed
    "$consens" put "app/w$version" awaited >out
    wait $poll
    is '... waits' awaited "$(<polled)"
    until_true 20 grep -q awaited streamed
    rm streamed
    as app $version -o page "$etcd/-/snapshot"
    like '... and saves a backup' 'exit 0$' "$(run snapshot verify page)"
    like "... /-/live keeps the error of etcd's API" '"code":5,.*404$' "$(as app $version -w '%{http_code}' "$etcd/-/live" | paste -s)"
    is '... a page of another site cannot write' 403 \
        "$(as app $version -o out -w '%{http_code}' -H 'Origin: https://example.org' -d "@txn.json" "$etcd/-/txn")"
done
like 'the web page is not there' "web page needs the node's HTTP port" "$(as app "$etcd/-/ui/")"
for path in status call kv/app/a live ready metrics; do
    is "a metrics URL lacks /-/$path" 404 "$(code "$metrics/-/$path")"
done

# ---- rights

v3() { as root "$etcd/v3/auth/$1" -d "$2" >out; }
v3 user/add '{"name":"root","password":"secret"}' && v3 user/add '{"name":"app","password":"word"}'
v3 role/add '{"name":"root"}' && v3 user/grant '{"user":"root","role":"root"}'
v3 role/add '{"name":"app"}' && v3 user/grant '{"user":"app","role":"app"}'
v3 role/grant "{\"name\":\"app\",\"perm\":{\"permType\":2,\"key\":\"$(printf app/ | base64)\",\"range_end\":\"$(printf app0 | base64)\"}}"
v3 enable '{}'
statuses() { # URL NAME [OPTION...]
    local options=(-so /dev/null -w '%{http_code} ' --cacert ca.pem --cert "$2.pem" --key "$2.key" "${@:3}") path requests=()
    for path in kv/app/a kv/conf/f status members callers metrics snapshot whoami limits tokens; do
        requests+=("${options[@]}" "$1/-/$path" --next)
    done
    curl "${requests[@]}" "${options[@]}" -XPUT -d 2 "$1/-/kv/conf/f"
}
for caller in root app nobody 'app -u root:secret' 'root -u app:word' 'root -u root:wrong'; do
    read -ra words <<<"$caller"
    expected=$(statuses "$native" "${words[@]}")
    is "$caller has the native rights" "$expected/$expected" \
        "$(statuses "$etcd" "${words[@]}" --http1.1)/$(statuses "$etcd" "${words[@]}" --http2)"
done
like '... which differ' '^200 403 403 403 403 403 403 200 ' "$(statuses "$etcd" app)"
like 'a command has the rights of its certificate' 'forbidden.*exit 6' "$(run get conf/f)"
is '... or of --user' '2exit 0' "$(run get conf/f --user root:secret)"
is '... or of ETCDCTL_USER' '2exit 0' "$(ETCDCTL_USER=root ETCDCTL_PASSWORD=secret run get conf/f)"
like '... which yields to --user' 'forbidden.*exit 6' "$(ETCDCTL_USER=root:secret run get conf/f --user app:word)"
like '... and needs its password' 'ETCDCTL_PASSWORD.*exit 6' "$(ETCDCTL_USER=root run get conf/f)"
login=$(as app "$etcd/v3/auth/authenticate" -d '{"name":"root","password":"secret"}' | jq -r .token)
like "a login token needs no scheme, as in etcd's API" '"node":"m1"' "$(as app -H "Authorization: $login" "$etcd/-/status")"

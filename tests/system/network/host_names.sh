#!/usr/bin/env bash
# Commands, joins and loadtest work behind an HAProxy that serves only one name, by Host, :authority and SNI.
# needs: root
[ -n "${IS_CONTAINED:-}" ] || IS_CONTAINED=1 exec unshare -mn bash "$0"
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
loadtest=$(realpath "${LOADTEST:-$here/../../build/loadtest}")
export PATH=$PATH:/usr/sbin no_proxy='*' CONSENS_LOG_SEGMENT=40M
cd "$work" || exit 1
echo 127.0.0.1 localhost kv.test kv.test. other.test >hosts
ip link set lo up && mount --bind hosts /etc/hosts || exit 1
openssl req -x509 -newkey ed25519 -nodes -subj /CN=kv.test -addext subjectAltName=DNS:kv.test -keyout kv.pem.key -out kv.pem 2>/dev/null
"$consens" init 127.0.0.1:4000 &>/dev/null
spawn_node 0 env CONSENS_HTTP_NAMES=kv.test PORT=3000 CONSENS_CLIENT_ADVERTISE=tcp://127.0.0.1:23000 "$consens" server --etcd 127.0.0.1:2379
spawn_node 1 env CONSENS_CLIENT_ADVERTISE=tcp://127.0.0.1:24000 "$consens" server --config consens.cfg --node n1
bootstrap_cluster
cat >haproxy.cfg <<END
defaults
    mode http
    maxconn 100
listen native
    bind 127.0.0.1:80,127.0.0.1:81
    bind 127.0.0.1:443 ssl crt kv.pem strict-sni
    http-request deny unless { hdr(host) kv.test } !{ dst_port 81 } || { hdr(host) kv.test:81 localhost:81 }
    server plain 127.0.0.1:3000
listen etcd
    bind 127.0.0.1:82
    bind 127.0.0.1:444 ssl crt kv.pem strict-sni alpn h2,http/1.1
    http-request deny unless { hdr(host) kv.test:82 kv.test:444 }
    server plain 127.0.0.1:2379 proto h2
listen without_node
    bind 127.0.0.1:83
listen passthrough
    mode tcp
    bind 127.0.0.1:445
    tcp-request inspect-delay 5s
    tcp-request content reject unless { req.ssl_sni kv.test }
    server secure 127.0.0.1:4000
END
spawn_node 2 haproxy -db -f haproxy.cfg
works() {
    timeout 60 "$@" &>>node-commands.log
    is "${*:2}" 0 $?
}
works "$consens" ready --wait 30s --endpoints https://127.0.0.1:4000
until_true 30 curl -sfo /dev/null http://kv.test/-/ready || exit 1

for endpoint in http://kv.test http://kv.test:81/ http://localhost:81; do
    works "$consens" ready --endpoints $endpoint
    works "$consens" put key value --endpoints $endpoint
done
works "$consens" ready --endpoints https://kv.test
works "$consens" ready --endpoints https://kv.test.
works "$consens" snapshot save native.snapshot --endpoints https://kv.test:445 --secret secret
works "$consens" ready --endpoints http://kv.test:82
works "$consens" top --endpoints http://kv.test:82
works "$consens" snapshot save etcd.snapshot --endpoints https://kv.test:444 --cacert kv.pem
like 'the proxy refuses another name' 'a proxy refuses.*HTTP 403' "$("$consens" ready --endpoints http://other.test 2>&1)"
for command in 'get key' status top 'snapshot save none'; do
    # shellcheck disable=SC2086 # a command with its arguments
    "$consens" $command --timeout 1s --endpoints http://kv.test:83 &>>node-commands.log
    is "$command takes a proxy's 503 for an outage, not for a wrong endpoint" 4 $?
done

# The nodes' settings and certificates lack this name.
works "$consens" get key --endpoints http://other.test:3000
like 'a plain port names the setting that it lacks' CONSENS_HTTP_NAMES "$("$consens" top --endpoints http://other.test:2379 2>&1)"
works "$consens" put key value --endpoints https://other.test:4000 --secret secret

is_loaded() { # PROTOCOL, URL, OPTION...
    "$loadtest" --quiet --warmup 0s --duration 200ms --prefix "$1${2##*:}-" --protocol "$1" --endpoints "${@:2}" &>>node-load.log
    like "loadtest writes by $1 to $2" . "$("$consens" ls "$1${2##*:}-")"
}
is_loaded http http://kv.test:80
is_loaded http https://kv.test:443 --ca kv.pem
is_loaded etcd http://kv.test:82
is_loaded grpc https://kv.test:444 --ca kv.pem

spawn_node 3 env PORT=5000 "$consens" server --join=http://kv.test:80
spawn_node 4 env PORT=6000 "$consens" server --join=https://kv.test:445 --secret secret
is 'a node joins by Host' value "$("$consens" get key --timeout 30s --endpoints tcp://127.0.0.1:25000)"
is 'and one by SNI' value "$("$consens" get key --timeout 30s --endpoints tcp://127.0.0.1:26000 --secret secret)"

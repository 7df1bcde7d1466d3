#!/usr/bin/env bash
# needs: tools
# The ports of a node that starts as etcd: each listener has its own scheme, etcd's TLS flags decide who
# is admitted, and the native ports admit nobody else. The secret secures only the peers.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
export no_proxy='*'

issue() { # NAME ISSUER SUBJECT [OPTION...]
    local kind=CA:FALSE
    [[ $1 == *ca ]] && kind=CA:TRUE
    openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 1 -subj "$3" -keyout "$1.key" -out "$1.crt" \
        ${2:+-CA "$2.crt" -CAkey "$2.key"} -addext "basicConstraints=critical,$kind" "${@:4}" 2>/dev/null
}
names=(-addext 'subjectAltName=IP:127.0.0.1,IP:::1,DNS:localhost' -addext 'extendedKeyUsage=serverAuth,clientAuth')
issue ca '' /CN=ca
issue other-ca '' /CN=other
issue middle-ca ca /CN=middle
issue member ca /CN=member "${names[@]}"
issue renewed ca /CN=renewed "${names[@]}"
issue node ca /O=system:nodes/CN=system:node:a -addext 'subjectAltName=DNS:*.example.org'
issue nameless middle-ca /O=nobody
issue server-only ca /CN=server -addext extendedKeyUsage=serverAuth
issue any-use ca /CN=any -addext extendedKeyUsage=anyExtendedKeyUsage -addext keyUsage=keyEncipherment
issue forged node /CN=root
cat node.crt >>forged.crt
issue stranger other-ca /CN=root
cat middle-ca.crt >>nameless.crt
openssl ec -in member.key -out member.key 2>/dev/null # as cfssl writes it
cat member.crt member.key >server.pem
printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=1\n' >ca.cnf
: >index
sign() { openssl ca -config ca.cnf -cert ca.crt -keyfile ca.key "$@" 2>/dev/null; }
sign -gencrl -out crl
"$consens" init --secret consens.secret >/dev/null 2>&1

free_ports 9
at() { echo "127.0.0.1:${ports[$1]}"; }
as_etcd() { # NUMBER FLAG...
    spawn_node "$1" "$consens" etcd --name "m$1" --data-dir "data-$1" "${@:2}"
}
stop() { kill "${pids[$1]}" && wait "${pids[$1]}"; }
https() { code --cacert ca.crt ${1:+--cert "$1.crt" --key "$1.key"} "${@:2}"; } # CLIENT URL [OPTION...]
gives() { [ "$("${@:2}")" = "$1" ]; }
soon() { until_true 30 gives "${@:2}"; is "$1" "$2" "$("${@:3}")"; } # WHAT EXPECTED COMMAND...
ctl() { etcdctl --dial-timeout 10s --command-timeout 10s --endpoints "$@" 2>&1; }
listening() { ss -Hltnp | grep -c "pid=${pids[$1]},"; }
refuses() { like "$1" "$2.* exit=2" "$({ timeout 20 "$consens" etcd --data-dir unused "${@:3}" 2>&1; echo "exit=$?"; } | tr '\n' ' ')"; }
tls=(--cert-file server.pem --key-file server.pem --trusted-ca-file ca.crt --client-cert-auth)
range=(-d '{"key": "YQ=="}')

# ---- one node with a listener of each kind ----
python3 -uSc '
import socket
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind("notify")
while True:
    print(notices.recv(4096).decode())' >told &
helpers+=($!)
until_true 20 test -S notify
secure=https://$(at 0) plain=http://$(at 1) metrics=http://$(at 2)
lone=("${tls[@]}" --listen-client-urls "$secure,$plain,unix://socket:0,http://$(at 3),https://$(at 3)"
    --listen-metrics-urls "$metrics,https://$(at 4)" --advertise-client-urls https://elsewhere.invalid:2379
    --listen-peer-urls "https://$(at 5)" --initial-advertise-peer-urls "https://$(at 5)" --peer-key-file none/peer.key)
NOTIFY_SOCKET=$work/notify as_etcd 0 "${lone[@]}" --client-crl-file crl --cors https://ui.example.org
soon 'kubeadm'\''s readiness probe passes' 200 code "$metrics/readyz"
probe() {
    local path
    for path in livez 'health?exclude=NOSPACE&serializable=true' readyz metrics; do
        code "$metrics/$path"
        echo
    done | paste -sd ' '
}
is 'and its other probes' '200 200 200 200 200' "$(probe) $(code "$metrics/readyz/linearizable_read")"
until_true 20 grep -q READY=1 told
is 'systemd is told' 0 $?
is 'only the named ports are open, and without the secret no peer port' 5 "$(listening 0)"
is 'a metrics port has no API' '404 404 000' "$(code "$metrics/v3/kv/range" "${range[@]}") $(code "$metrics/version") $(
    code --http2-prior-knowledge "$metrics/v3/kv/range" "${range[@]}")"
like 'its clients are strangers, who keep no connection' '404 .*Connection: close' \
    "$(curl -si -m 15 "$metrics/v3/kv/put" -H 'Content-Length: 9' -d 1 | tr -d '\r\n')"
is 'with https it demands a certificate' '000 200' "$(https '' "https://$(at 4)/metrics") $(https node "https://$(at 4)/metrics")"
is 'gRPC over TLS, with any CN' OK "$(ctl "$secure" --cacert ca.crt --cert node.crt --key node.key put a 1)"
is 'gRPC on the plain listener' 1 "$(ctl "$plain" get a --print-value-only)"
is 'gRPC on the Unix socket' 1 "$(ctl unix://socket:0 get a --print-value-only)"
is 'JSON on it' 200 "$(code --unix-socket socket:0 http://localhost/v3/kv/range "${range[@]}")"
is 'JSON without a CN, from an intermediate CA' 200 "$(https nameless "$secure/v3/kv/range" "${range[@]}")"
is "the server's own file as a client" 200 "$(https '' "$secure/v3/kv/range" "${range[@]}" --cert server.pem)"
is 'no handshake without a certificate, or with a foreign one' '000 000 000' \
    "$(https '' "$secure/health") $(https '' "$secure/health" --tls-max 1.2) $(https stranger "$secure/health")"
is 'the uses of a certificate count as in etcd' '200 000 000' \
    "$(https any-use "$secure/health") $(https server-only "$secure/health") $(https forged "$secure/health")"
like 'the log says why' 'cause=client_certificate .*--trusted-ca-file' "$(cat node-0.log)"
is 'an https listener serves no plain text' '400 000' \
    "$(code "http://$(at 0)/health") $(code --http2-prior-knowledge "http://$(at 0)/health")"
is 'an http listener takes no TLS' 000 "$(https node "https://$(at 1)/health")"
is 'an address with both schemes takes both' '200 200' "$(code "http://$(at 3)/health") $(https node "https://$(at 3)/health")"
is 'any host name leads to the node' 200 "$(code "$plain/v3/kv/range" "${range[@]}" -H 'Host: etcd.kube-system.svc')"
from() { curl -s -m 5 -D - -o /dev/null -H "Origin: $1" "${@:2}" | tr -d '\r' | grep -iE '^(HTTP|access-control-allow-origin)' | paste -sd ' '; }
like 'a page in --cors may call' '200 OK .*Origin: https://ui.example.org' "$(from https://ui.example.org "$plain/v3/kv/range" "${range[@]}")"
like 'after its preflight' '200 OK .*Origin: https://ui' "$(from https://ui.example.org "$plain/v3/kv/put" -X OPTIONS)"
like 'also for a stream' '200 OK .*Origin: https://ui' "$(from https://ui.example.org "$plain/v3/lease/keepalive" -d '{"ID":1}{"ID":2}')"
is 'another page may not' 'HTTP/1.1 403 Forbidden' "$(from https://example.org "$plain/v3/kv/range" "${range[@]}")"
is 'loopback listeners cause no warning' '' "$(grep event=insecure node-0.log)"
is 'consens ready asks a metrics port' '' "$("$consens" ready --endpoints "$metrics" 2>&1)"

curl -sN -m 120 --cacert ca.crt --cert node.crt --key node.key "$secure/v3/watch" -d '{"create_request": {"key": "YQ=="}}' >watched &
watcher=$!
helpers+=("$watcher")
until_true 20 grep -q created watched
sign -revoke node.crt && sign -gencrl | openssl crl -outform der -out crl
cat renewed.crt renewed.key >server.pem
soon 'a revoked certificate is refused without a restart' 000 https node "$secure/health"
has_ended() { ! kill -0 "$watcher" 2>/dev/null; }
until_true 20 has_ended
is 'and its watch ends' 0 $?
is 'others stay' 200 "$(https member "$secure/health")"
served() { curl -sv -m 5 --cacert ca.crt --cert server.pem "$secure/health" 2>&1 | sed -n 's/.*subject: CN *= *//p'; }
soon 'a renewed certificate is served' renewed served
ctl "$plain" user add root --no-password >/dev/null && ctl "$plain" user add member --no-password >/dev/null &&
    ctl "$plain" user grant-role root root >/dev/null && ctl "$plain" user grant-role member root >/dev/null &&
    ctl "$plain" auth enable >/dev/null
like 'auth can be enabled' 'user name is empty' "$(ctl "$plain" get a)"
is 'the CN then names an account' 1 "$(ctl "$secure" --cacert ca.crt --cert member.crt --key member.key get a --print-value-only)"
is 'the probes still need no credential' '200 200 200 200' "$(probe)"
stop 0
is 'SIGTERM ends the node with 0, and removes the socket' '0 ' "$? $(ls socket:0 2>/dev/null)"

refuses 'an unknown cipher suite stops the start' 'TLS_NONE is unknown' "${lone[@]}" --cipher-suites TLS_NONE
refuses 'so does an unreadable CRL' 'missing \(--client-crl-file\)' "${lone[@]}" --client-crl-file missing
CONSENS_CLIENT=tcp://$(at 6) refuses 'and a client port without a secret' 'consens init --secret' "${lone[@]}"

# ---- two members with a secret; the first has the native ports ----
suite=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
member() { # NUMBER CLIENT-PORT PEER-LISTENERS PEER-PORT FLAG...
    as_etcd "$1" "${tls[@]}" --listen-client-urls "https://$2" --advertise-client-urls "https://$2" \
        --listen-peer-urls "$3" --initial-advertise-peer-urls "https://$4" --peer-key-file member.key \
        --initial-cluster "m1=https://$(at 3),m2=https://$(at 5)" "${@:5}"
}
CONSENS_HTTP=$(at 6) CONSENS_CLIENT=tcp://$(at 7) member 1 "$(at 0)" "https://$(at 2),https://$(at 3)" "$(at 3)" \
    --client-cert-allowed-hostname a.example.org,127.0.0.1 --tls-max-version TLS1.2 --cipher-suites "$suite"
member 2 "0.0.0.0:${ports[1]}" "https://0.0.0.0:${ports[5]}" "$(at 5)" --tls-min-version TLS1.3
second=https://$(at 1) native=https://$(at 6)
soon 'the members meet, one on its second peer listener' 200 https node "$secure/readyz"
is 'each has only its ports' '5 2' "$(listening 1) $(listening 2)"
is 'both peer ports use CURVE' 2 "$(cat node-[12].log | grep -c 'event=peer_port transport=curve')"
if grep -q ' lo$' /proc/net/if_inet6; then
    soon '0.0.0.0 includes IPv6' 200 https node "https://[::1]:${ports[1]}/readyz"
fi
is 'a certificate without an allowed host name is refused' '000 200' "$(https nameless "$secure/health") $(https nameless "$second/livez")"
is 'the versions apply' '000 000' "$(https node "$secure/health" --tlsv1.3) $(https node "$second/health" --tls-max 1.2)"
is 'the cipher suites apply' 000 "$(https node "$secure/health" --ciphers ECDHE-ECDSA-AES128-GCM-SHA256)"
is 'the HTTP port admits the same clients' '201 000 000 400' "$(https node "$native/b" -X PUT -d 2) $(https '' "$native/b") $(
    https nameless "$native/b") $(code "http://$(at 6)/b")"
own() { timeout 30 "$consens" "$@" --endpoints "tcp://$(at 7)" --secret consens.secret 2>&1; }
is 'the client port admits the secret' 2 "$(own get b)"
like 'consens status' 'm2' "$(own status)"
like 'consens member list' 'm2 ' "$(own member list)"
own snapshot save backup >/dev/null
is 'consens snapshot save' 0 $?
"$consens" init --secret other.secret >/dev/null 2>&1
is 'it admits nobody else' '' "$("$consens" get b --endpoints "tcp://$(at 7)" --timeout 300ms 2>/dev/null
    "$consens" get b --endpoints "tcp://$(at 7)" --timeout 300ms --secret other.secret 2>/dev/null)"
like 'a URL yields advice' 'certificate is refused.*--cacert' "$("$consens" get b --endpoints "$native" --secret consens.secret 2>&1)"
like 'consens ready asks for a certificate' '--cert and --key' "$("$consens" ready --endpoints "$second" 2>&1)"
is 'and passes with one' '' "$("$consens" ready --endpoints "$native" --cert node.crt --key node.key 2>&1)"

cat other.secret consens.secret >next.secret && cat next.secret >consens.secret
has_rebound() { [ "$(cat node-[12].log | grep -c 'event=peer_port transport=curve')" = 4 ]; }
until_true 30 has_rebound
is 'the peers follow a new secret' 0 $?
soon 'and go on' 200 https node "$second/v3/kv/put" "${range[@]}"

as_root() { ctl "$second" --cacert ca.crt --cert node.crt --key node.key "$@" >/dev/null; }
as_root user add root:pw && as_root user grant-role root root && as_root auth enable
like 'once auth is on, the secret alone does not suffice' 'name and password' "$(own get b)"
is 'but with a password it does' 2 "$(own get b --user root:pw)"
like 'a wrong one is refused' 'password' "$(own get b --user root:guess)"

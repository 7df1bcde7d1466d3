#!/usr/bin/env bash
# needs: tools
# One member's certificate was copied to the others: each status shows that, once clients fail. Clients that
# succeed and health checks cause no warning.
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
with_threads 4
cd "$work" || exit 1
export no_proxy='*' ETCDCTL_API=3 ETCDCTL_CACERT=ca.pem CURL_CA_BUNDLE=ca.pem CONSENS_LOG_SEGMENT=40M
free_ports 3

new_pair() { openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -days 9 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null; }
issue() { new_pair "m$1" -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext "subjectAltName=$2"; } # NODE NAMES
host() { echo "127.0.0.$(($1 + 1))"; }
url() { echo "https://$(host "$1"):${ports[$1]}"; }
peer() { echo "http://127.0.0.1:$((ports[$1] + 10000))"; }
plain() { echo "http://127.0.0.1:$((ports[$1] + 20000))"; }
status() { "$consens" status --endpoints "$(plain "$1")" 2>&1; }
shows() { status "$1" | grep -qE -- "$2"; }
omits() { local text && text=$(status "$1") && ! grep -qE -- "$2" <<<"$text"; }
soon() { until_true 30 "${@:2}"; is "$1" 0 $?; }
is_ready() { [ "$(code "$(plain "$1")/readyz")" = 200 ]; }
by_name() { code --resolve "$2:${ports[$1]}:$(host "$1")" "https://$2:${ports[$1]}/health"; } # NODE NAME

# Connections that end before, during and after the handshake. The last are a balancer's checks.
leave_early() {
    /usr/bin/python3 - "$(host "$1")" "${ports[$1]}" <<'PYTHON'
import contextlib, socket, ssl, struct, sys
address = sys.argv[1], int(sys.argv[2])
context = ssl.create_default_context(cafile="ca.pem")
context.check_hostname = False
socket.create_connection(address).close()
hello = ssl.MemoryBIO()
with contextlib.suppress(ssl.SSLWantReadError):
    context.wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
with socket.create_connection(address, 20) as connection:
    connection.sendall(hello.read())
    connection.recv(1)
for _ in range(5):
    context.wrap_socket(socket.create_connection(address, 20)).close()
context.set_alpn_protocols(["h2"])
for _ in range(5):
    with context.wrap_socket(socket.create_connection(address, 20)) as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
PYTHON
}

new_pair ca
for i in 0 1 2; do
    issue $i IP:127.0.0.1,DNS:localhost,DNS:kv.test
    spawn_node $i "$consens" etcd --name m$i --cert-file m$i.pem --key-file m$i.key --listen-peer-urls "$(peer $i)" \
        --listen-client-urls "$(url $i),$(plain $i)" --advertise-client-urls "$(url $i)" \
        --initial-cluster "m0=$(peer 0),m1=$(peer 1),m2=$(peer 2)"
done
soon 'the members start' all_ready

leave_early 0 && leave_early 1
is 'clients leave early' 0 $?
is 'a proxy and a local probe are served' '200 200' "$(code -k "$(url 1)/health") $(by_name 1 localhost)"
is 'none of them is logged' '' "$(grep -h tls_failed node-?.log)"
omits 1 certificate
is 'or causes a warning' 0 $?

is 'a client fails with a name that is not advertised' 000 "$(by_name 0 wrong.test)"
is 'curl rejects a copy' 000 "$(code "$(url 2)/health")"
is 'etcdctl hides the mistake' OK "$(etcdctl --endpoints "$(url 0),$(url 1)" put k v 2>/dev/null)"
etcdctl --endpoints "$(url 1)" watch k &>/dev/null &
helpers+=($!)
for i in 1 2; do
    soon "m$i warns" shows $i 'clients reject the certificate in --cert-file'
    soon 'and the good member shows that' shows 0 "m$i .*a problem with a certificate"
done
soon 'the log has the warning' grep -q 'warning_begins name=certificate' node-1.log
soon 'the good member has none of its own' omits 0 'clients reject'
soon 'all stay ready' all_ready

issue 1 IP:127.0.0.2
soon 'the right certificate ends the warning' omits 0 'm1 .*a problem with a certificate'
is 'a client uses another name' 200 "$(by_name 2 kv.test)"
soon 'which ends it too' omits 0 certificate

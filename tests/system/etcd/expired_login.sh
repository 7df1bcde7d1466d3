#!/usr/bin/env bash
# An expired login renews its lease on a restarted node that has never seen it, and does nothing else (U10).
# needs: time (test_etcd_accounts has the same rules without a transport)
. "$(dirname "$0")/../lib.sh"
with_threads 4
export no_proxy='*'
cd "$work" || exit 1

call() { curl -sS -m 20 "$scheme://$(etcd_address "$1")/v3/$2" -d "$3" -H "Authorization: $token" 2>&1 | tr -d '\n'; }
log_in() { token=$(call 0 auth/authenticate '{"name":"root","password":"first"}' | jq -r .token); }
over_grpc() { # prints the TTL of a renewal, and then the reason for which a watch on its connection is refused
    PYTHONPATH=$here/../support /usr/bin/python3 - "$scheme" "${etcd_ports[1]}" "$token" <<'PYTHON' 2>&1
import socket, ssl, sys
from grpc_client import Connection, Message
scheme, port, token = sys.argv[1:]
link = socket.create_connection(("127.0.0.1", port), 20)
if scheme == "https":
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.set_alpn_protocols(["h2"])
    link = tls.wrap_socket(link, server_hostname="127.0.0.1")
connection = Connection(link, [("token", token)])
print(Message(connection.call("Lease/LeaseKeepAlive", {1: 7}, ends=False).answer()[5:])[3],
      Message(connection.call("Watch/Watch", {1: {1: b"a"}}, ends=False).answer()[5:])[6].decode())
PYTHON
}

check() {
    call 0 auth/user/add '{"name":"root","password":"first"}' >/dev/null
    call 0 auth/user/grant '{"user":"root","role":"root"}' >/dev/null
    call 0 auth/enable '{}' >/dev/null
    log_in
    like "$scheme: the login is valid at first" '"TTL":"600"' "$(call 0 lease/grant '{"ID":7,"TTL":600}')"
    for i in 0 1; do
        kill_nine $i
        LD_PRELOAD=$here/../../build/release/chaos-preload.so CHAOS_CONTROL=$work/two-hours-later start $i
    done
    until_true 30 all_ready
    like 'expired, it renews over JSON' '"TTL":"600"' "$(call 1 lease/keepalive '{"ID":7}')"
    like 'also in a stream' '("TTL":"600".*){2}' "$(call 1 lease/keepalive '{"ID":7} {"ID":7}')"
    like 'and over gRPC, but cannot watch' '^600 .*invalid auth token$' "$(over_grpc)"
    like 'or read' 'invalid auth token' "$(call 1 kv/range '{"key":"YQ=="}')"
    (log_in && call 0 auth/user/changepw '{"name":"root","password":"second"}') >/dev/null
    like 'void, it does not renew over JSON' 'invalid auth token' "$(call 1 lease/keepalive '{"ID":7}')"
    like 'or over gRPC' '^0 .*invalid auth token$' "$(over_grpc)"
}

/usr/bin/python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("16xq40x", 7200 * 10**9))' >two-hours-later
scheme=http token=
etcd_cluster 2 || exit 1
check
kill_nine 0
kill_nine 1

. "$here/lib_secure.sh"
secure_etcd_cluster 2 || exit 1
scheme=https token=$root_token
check

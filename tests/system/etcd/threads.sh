#!/usr/bin/env bash
# gRPC and TLS handshakes on several threads, also at the limit of connections.
# needs: time; quicker: test_grpc.c and http/https.sh
# shellcheck source=tests/system/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/system/lib_secure.sh
. "$here/lib_secure.sh"
with_threads 4
loadtest=${LOADTEST:-$here/../../build/loadtest}

count_threads() { cat /proc/"${pids[0]}"/task/*/comm | grep -cx "$1"; }
are_named() { [ "$(count_threads grpc) $(count_threads engine)" = '4 1' ]; }
load() {
    "$loadtest" --quiet --protocol grpc --warmup 1ms --duration 1s --timeout 30s --json - \
        --endpoints "https://$(etcd_address 0)" --ca "$work/ca.pem" "$@" 2>>"$work/node-load.log" |
        /usr/bin/python3 -S -c 'import json, sys; r = json.load(sys.stdin); print(r["completed_with_warmup"] > 0, r["failed"])'
}

stop() {
    kill -TERM "${pids[0]}"
    wait "${pids[0]}"
    is 'all threads stop' 0 $?
}

ulimit -n 700
export CONSENS_THREADS=4 CONSENS_HTTP_THREADS=16
CONSENS_INSECURE=1 secure_etcd_cluster 1 # the load has no token
is 'the node is ready' 0 $?
until_true 10 are_named # a thread has its parent's name until it first runs
is 'threads have names' 0 $?
is '... and the process keeps its own' "$(basename "$consens" | cut -c -15)" "$(<"/proc/${pids[0]}/comm")"
like 'handshakes' '^True 0$' "$(load --mix connect --clients 16 --connections 16)"
like '... run in a pool' '^[1-4]$' "$(count_threads tls)"
like 'watchers on all threads get every event' '^True 0$' "$(load --prefix w- --watchers 40 --connections 8 --clients 2)"
like 'large requests' '^True 0$' "$(load --mix put --keys 4 --value-size 500000 --clients 16 --connections 8)"

stop
start 0 && until_true 30 all_ready
# Strangers get a quarter of the open files, plus 16: 99 connections.
below 'the limit of strangers is that of the node' 104 "$(PYTHONPATH=$here/../support timeout 120 /usr/bin/python3 -S - "${etcd_ports[0]}" "$work/ca.pem" <<'PYTHON'
import select, socket, ssl, sys
from grpc_client import PREFACE
context = ssl.create_default_context(cafile=sys.argv[2])
clients, ends = [], select.poll()
for _ in range(150):
    plain = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    clients.append(context.wrap_socket(plain, server_hostname="127.0.0.1"))
    clients[-1].sendall(PREFACE)
    assert clients[-1].recv(100)
    ends.register(clients[-1], select.POLLRDHUP)
print(len(clients) - len(ends.poll(0)))
PYTHON
)"
stop

"""Long-lived gRPC clients during restarts: restarts.py STOP_FILE ADDRESS...

Until STOP_FILE exists, writers spread their puts over all nodes, and a reader follows each node's
revision. Like Go's client, they repeat only a stream that was refused, and only once.
Prints the errors and the falling revisions.
"""

import concurrent.futures
import os
import sys
import time

import grpc
from etcd_watch import Message, pack

WRITERS = 4
RUN_S = 120
REFUSED_STREAM = "Received RST_STREAM with error code 7"
OPTIONS = [
    ("grpc.lb_policy_name", "round_robin"),
    ("grpc.enable_http_proxy", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 100),
]


def send(call, request):
    try:
        return call(request, timeout=30, wait_for_ready=True)
    except grpc.RpcError as error:
        if error.details() != REFUSED_STREAM:
            raise
    return call(request, timeout=30, wait_for_ready=True)


def results_of(channel, method, request):
    """Yields the revision or the error of each call."""
    call = channel.unary_unary(f"/etcdserverpb.KV/{method}", pack, Message)
    deadline = time.monotonic() + RUN_S
    while not os.path.exists(sys.argv[1]) and time.monotonic() < deadline:
        try:
            yield send(call, request).revision
        except grpc.RpcError as error:
            yield error.details()
        time.sleep(0.002)


def write(channel):
    return list(results_of(channel, "Put", {1: b"load"}))


def read(address):
    with grpc.insecure_channel(address, OPTIONS) as channel:
        return list(results_of(channel, "Range", {1: b"load", 7: 1}))


def main():
    addresses = sys.argv[2:]
    channel = grpc.insecure_channel("ipv4:" + ",".join(addresses), OPTIONS)
    with concurrent.futures.ThreadPoolExecutor(WRITERS + len(addresses)) as pool:
        reads = pool.map(read, addresses)
        puts = sum(pool.map(write, [channel] * WRITERS), [])
    print("failed puts:", [result for result in puts if isinstance(result, str)])
    revisions = [[result for result in results if isinstance(result, int)] for results in reads]
    print("falling revisions:", [(a, b) for seen in revisions for a, b in zip(seen, seen[1:]) if b < a])
    print("all were served:", all(revisions) and len(puts) > 0)


main()

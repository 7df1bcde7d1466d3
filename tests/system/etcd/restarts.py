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

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel

WRITERS = 4
RUN_S = 120
REFUSED_STREAM = "Received RST_STREAM with error code 7"
SETTINGS = dict(lb_policy_name="round_robin", initial_reconnect_backoff_ms=100, max_reconnect_backoff_ms=100)


def send(channel, method, request):
    try:
        return channel.call(method, request, timeout=30, wait_for_ready=True)
    except grpc.RpcError as error:
        if error.details() != REFUSED_STREAM:
            raise
    return channel.call(method, request, timeout=30, wait_for_ready=True)


def results_of(channel, method, request):
    """Yields the revision or the error of each call."""
    deadline = time.monotonic() + RUN_S
    while not os.path.exists(sys.argv[1]) and time.monotonic() < deadline:
        try:
            yield send(channel, method, request).revision
        except grpc.RpcError as error:
            yield error.details()
        time.sleep(0.002)


def write(channel):
    return list(results_of(channel, "KV/Put", {1: b"load"}))


def read(address):
    return list(results_of(Channel(address, **SETTINGS), "KV/Range", {1: b"load", 7: 1}))


def main():
    addresses = sys.argv[2:]
    channel = Channel("ipv4:" + ",".join(addresses), **SETTINGS)
    with concurrent.futures.ThreadPoolExecutor(WRITERS + len(addresses)) as pool:
        reads = pool.map(read, addresses)
        puts = sum(pool.map(write, [channel] * WRITERS), [])
    print("failed puts:", [result for result in puts if isinstance(result, str)])
    revisions = [[result for result in results if isinstance(result, int)] for results in reads]
    print("falling revisions:", [(a, b) for seen in revisions for a, b in zip(seen, seen[1:]) if b < a])
    print("all were served:", all(revisions) and len(puts) > 0)


main()

"""Large ranges over gRPC and JSON: ranges.py PID ADDRESS MEGABYTES.

The process PID serves the address with a small history. The script stops it at the end.
Prints ok or FAIL per check.
"""

import base64
import concurrent.futures
import http.client
import json
import os
import signal
import socket
import sys
import threading

import grpc

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel
from stream_rules import join_range

PID, ADDRESS, KEYS = int(sys.argv[1]), sys.argv[2], int(sys.argv[3]) * 10
VALUE_BYTES = 100_000
PATIENCE_S = 300
ALL = {1: b"k/", 2: b"k0"}
JSON_ALL = {"key": "ay8=", "range_end": "azA="}


def check(name, expected, actual):
    place = f"{__file__}:{sys._getframe(1).f_lineno}"
    print(f"ok {name}" if expected == actual else f"FAIL {place}: {name}: {str(actual)[:200]}", flush=True)


def value_of(index, generation):
    return b"%05d%05d" % (index, generation) * (VALUE_BYTES // 10)


def fill(channel, generation):
    for first in range(0, KEYS, 50):
        requests = [
            {1: b"k/%05d" % i, 2: value_of(i, generation)}
            for i in range(first, min(first + 50, KEYS))
        ]
        for sent in [channel.start("KV/Put", request) for request in requests]:
            sent.result()


def is_whole(values, generation):
    return len(values) == KEYS and all(v == value_of(i, generation) for i, v in enumerate(values))


def values_of(response):
    return [pair[5] for pair in response.all(2)]


def json_values_of(response):
    return [base64.b64decode(pair["value"]) for pair in response["kvs"]]


def peak_mib():
    with open(f"/proc/{PID}/status", encoding="ascii") as status:
        return int(status.read().split("VmHWM:")[1].split()[0]) // 1024


def post(connection, path, request):
    connection.request("POST", f"/v3/kv/{path}", json.dumps(request))
    return connection.getresponse()


class SlowRange:
    """A Range through a relay that stops reading after the first megabyte, until finish()."""

    def __init__(self):
        self.has_stalled, self.may_go_on = threading.Event(), threading.Event()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.channel = Channel(f"127.0.0.1:{listener.getsockname()[1]}", PATIENCE_S)
            self.call = self.channel.start("KV/Range", ALL)
            client = listener.accept()[0]
        host, port = ADDRESS.split(":")
        server = socket.create_connection((host, int(port)))
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        for ends in (client, server), (server, client):
            threading.Thread(target=self.relay, args=ends, daemon=True).start()
        assert self.has_stalled.wait(PATIENCE_S), "the call never stalled"

    def relay(self, source, target):
        passed = 0
        try:
            while data := source.recv(65536):
                target.sendall(data)
                passed += len(data)
                if passed > 1_000_000:
                    self.has_stalled.set()
                    self.may_go_on.wait()
            target.shutdown(socket.SHUT_WR)
        except OSError:
            target.close()

    def finish(self):
        self.may_go_on.set()
        return self.call


def read_in_all_ways(channel):
    whole = channel.call("KV/Range", ALL)
    check("a range is whole", True, is_whole(values_of(whole), 0))
    merged = join_range(channel.stream("KV/RangeStream", ALL))
    check("RangeStream has the same fields", True, merged.fields == whole.fields)
    descending = channel.call("KV/Range", {**ALL, 5: 2})
    check("a descending range is whole", True, is_whole(values_of(descending)[::-1], 0))
    txn = channel.call("KV/Txn", {2: {1: ALL}})
    check("a range in a txn is whole", True, is_whole(values_of(txn.part(3).part(1)), 0))
    connection = http.client.HTTPConnection(ADDRESS, timeout=PATIENCE_S)
    response = json.load(post(connection, "range", JSON_ALL))
    check("a JSON range is whole", True, is_whole(json_values_of(response), 0))
    response = json.load(post(connection, "txn", {"success": [{"request_range": JSON_ALL}]}))
    values = json_values_of(response["responses"][0]["response_range"])
    check("so is one in a txn, on the same connection", True, is_whole(values, 0))


def count_bytes(channel, index):
    if index % 5 != 0:
        return len(channel.call("KV/Range", ALL, bytes))
    response = post(http.client.HTTPConnection(ADDRESS, timeout=PATIENCE_S), "range", JSON_ALL)
    return sum(len(part) for part in iter(lambda: response.read(1 << 20), b""))


def main():
    channel = Channel(ADDRESS, PATIENCE_S)
    fill(channel, 0)
    before_mib = peak_mib()
    read_in_all_ways(channel)
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        sizes = list(pool.map(lambda index: count_bytes(channel, index), range(10)))
    check("ten at once are served", True, min(sizes) > KEYS * VALUE_BYTES)
    check("they add less than 100 MiB", 0, (peak_mib() - before_mib) // 100)

    slow = SlowRange()
    for generation in 1, 2, 3:
        fill(channel, generation)
    check("a slow reader outlasts the history", True, is_whole(values_of(slow.finish().result()), 0))

    slow = SlowRange()
    os.kill(PID, signal.SIGTERM)
    try:
        check("a stop does not shorten a range", True, is_whole(values_of(slow.finish().result()), 3))
    except grpc.RpcError as error:
        check("a stop does not shorten a range", grpc.StatusCode.UNAVAILABLE, error.code())


main()

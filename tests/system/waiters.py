"""waiters.py ENDPOINT...: 10,000 requests wait for one lock, shared out among the nodes.

The lock is released 30 times. Prints whether each node served its oldest requests, and the most writes that the
cluster applied for one release.
"""
import json
import sys
import time

import msgpack
import zmq

WAITERS = 10000
RELEASES = 30
context = zmq.Context()


def connect(endpoint):
    socket = context.socket(zmq.DEALER)
    socket.linger = socket.sndhwm = 0
    socket.rcvtimeo = 20000
    socket.connect(endpoint)
    return socket


def ask(socket, *request):
    socket.send(msgpack.packb([0, *request]))
    return msgpack.unpackb(socket.recv())


def status(socket, field):
    return json.loads(ask(socket, "status")[6])[field]


def count_tries():
    """All writes but the deletes. Two rounds of these push through the tries that the nodes have under way."""
    global deletes
    for socket in asking + asking[::-1]:
        assert ask(socket, "delete", "missing")[1] == "not_found"
        deletes += 1
    return status(asking[0], "writes_applied") - deletes


deletes = 0
asking = [connect(endpoint) for endpoint in sys.argv[1:]]
waiting = [connect(endpoint) for endpoint in sys.argv[1:]]
assert ask(asking[0], "put", "crowded", "first")[1] == "created"
for number in range(WAITERS):
    waiting[number % len(waiting)].send(
        msgpack.packb([number // len(waiting), "put", "crowded", "next", {"if_absent": True, "wait_ms": 60000}]))
deadline = time.monotonic() + 20
while sum(status(socket, "requests_waiting") for socket in asking) < WAITERS:
    assert time.monotonic() < deadline, "not all requests wait"

served = {socket: [] for socket in waiting}
most = 0
for _ in range(RELEASES):
    before = count_tries()
    assert ask(asking[0], "delete", "crowded")[1] == "deleted"
    deletes += 1
    [winner] = zmq.select(waiting, [], [], 20)[0]
    answer = msgpack.unpackb(winner.recv())
    assert answer[1] == "created", answer
    served[winner].append(answer[0])
    most = max(most, count_tries() - before)
print("in order" if all(got == list(range(len(got))) for got in served.values()) else served, most)

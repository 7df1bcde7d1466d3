"""budget.py PID PORT CLIENT_PORT: fills a node with limits/memory = 307M, then has greedy
clients of the native ports press on it, each kind alone and then all together.

Prints WHAT|EXPECTED|GOT for each check.
"""
import http.client
import json
import re
import select
import socket
import sys
import time

import msgpack
import zmq

MIB = 1024 * 1024
BUDGET_MIB = 512
LARGE = b"abc\0" * (MIB // 4)
PATIENCE_S = 30
pid, port, client_port = sys.argv[1:4]
context = zmq.Context()


def check(what, expected, got):
    print(what, expected, got, sep="|", flush=True)


def call(method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
    connection.request(method, path, body)
    response = connection.getresponse()
    return response.status, response.read()


def dealer():
    one = context.socket(zmq.DEALER)
    one.linger, one.sndhwm, one.rcvhwm, one.rcvbuf = 0, 0, 1, 4096
    one.rcvtimeo = PATIENCE_S * 1000
    one.connect("tcp://127.0.0.1:" + client_port)
    return one


def ask(one, *request):
    one.send(msgpack.packb([1, *request]))
    return msgpack.unpackb(one.recv())


def status():
    return json.loads(call("GET", "/-/status")[1])


def peak_mib():
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return int(re.search(r"VmHWM:\s*(\d+)", file.read())[1]) // 1024


def fill():
    with dealer() as one:
        for batch in [*range(290), *range(10)]:  # the overwrites fill the history
            keys = range(140 * batch, 140 * batch + 140)
            one.send(msgpack.packb([[k + 1, "put", f"k/{k}", bytes(7000)] for k in keys]))
            one.recv()
        for k in range(7):
            ask(one, "put", f"large/{k}", LARGE)


def offer(count, data):
    """Opens connections that send as much of `data` as the node takes, and read nothing."""
    unsent = {}
    for _ in range(count):
        one = socket.socket()
        one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        one.connect(("127.0.0.1", int(port)))
        one.setblocking(False)
        unsent[one] = memoryview(data)
    sockets = list(unsent)
    while unsent and (ready := select.select([], list(unsent), [], 0.3)[1]):
        for one in ready:
            try:
                unsent[one] = unsent[one][one.send(unsent[one]):]
            except OSError:
                unsent[one] = b""
            if not unsent[one]:
                del unsent[one]
    return sockets


def post(path, body, missing=0):
    return b"%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s" % (
        path, len(body) + missing, body)


def unread_gets():
    return offer(60, b"GET /large/0 HTTP/1.1\r\nHost: localhost\r\n\r\n" * 8)


def unread_txns():
    reads = json.dumps({"then": [["get", f"large/{k}"] for k in range(7)]})
    return offer(30, post(b"POST /-/txn", reads.encode()))


def unread_writing_txns():
    steps = [["put", "small", "v"]] + [["get", f"large/{k}"] for k in range(7)]
    return offer(30, post(b"POST /-/txn", json.dumps({"then": steps}).encode()))


def unfinished_puts():
    return offer(150, post(b"PUT /large/0", LARGE[1:], missing=1))


def pipelined(count, request, each):
    message = msgpack.packb(request)
    sockets = [dealer() for _ in range(count)]
    for one in sockets:
        for _ in range(each):
            one.send(message, copy=False)
    return sockets


def unread_messages():
    return pipelined(40, [1, "get", "large/0"], 20)


def written_messages():
    return pipelined(20, [1, "put", "large/1", LARGE], 10)


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.05)
    return True


def is_calm():
    with dealer() as one:
        ask(one, "get", "small")  # takes its turn behind the greedy clients
    return status()["requests_waiting"] == 0


def press(*kinds):
    name = " and ".join(kind.__name__.replace("_", " ") for kind in kinds)
    sockets = [one for kind in kinds for one in kind()]
    until(is_calm)
    check(f"a small put succeeds beside {name}", 2, call("PUT", "/small", "v")[0] // 100)
    peak = peak_mib()
    check(f"the peak of {peak} MiB is within the budget", True, peak <= BUDGET_MIB)
    for one in sockets:
        one.close()
    check("the budget gets their memory back", True,
          until(lambda: status()["memory"]["transfer_bytes"] < MIB))


def main():
    fill()
    check("the data is near its limit", True, status()["bytes"] > 275 * MIB)
    check("the budget in MiB", BUDGET_MIB, status()["memory"]["budget_bytes"] // MIB)
    kinds = (unread_gets, unread_txns, unread_writing_txns, unfinished_puts, unread_messages,
             written_messages)
    for kind in kinds:
        press(kind)
    press(*reversed(kinds))
    check("a large value is served afterwards", (200, True),
          (lambda code, body: (code, body == LARGE))(*call("GET", "/large/2")))


main()

"""many_connections.py PID PORT: holds many connections to this node, which has the default settings.

Prints a line WHAT|EXPECTED|GOT for each check.
"""
import os
import resource
import selectors
import socket
import struct
import sys
import time

import msgpack
import zmq

PID, PORT = map(int, sys.argv[1:])
_, FILES = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
THREADS = 256
MANY = max(500, min(10000, (FILES - 5000) * 2 // 3))


def check(what, expected, got):
    print(what, expected, got, sep="|")


def connect():
    connection = socket.create_connection(("127.0.0.1", PORT), 30)
    # A reset leaves no port in TIME_WAIT, which other tests would miss.
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    return connection


def send(connection, line, fields=""):
    connection.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\n{fields}\r\n".encode())
    return connection


def status(connection):
    return connection.recv(4096)[9:12].decode()


def count_served(connections):
    for connection in connections:
        send(connection, "GET /-/version")
    return sum(status(connection) == "200" for connection in connections)


def count_threads():
    return len(os.listdir(f"/proc/{PID}/task"))


def has_few_threads():
    deadline = time.monotonic() + 30
    while count_threads() >= 100 and time.monotonic() < deadline:
        time.sleep(0.05)
    return count_threads() < 100


def put_over_zeromq(key):
    with zmq.Context() as context, context.socket(zmq.DEALER) as dealer:
        dealer.linger = 0
        dealer.rcvtimeo = 30000
        dealer.connect(f"tcp://127.0.0.1:{PORT + 20000}")
        dealer.send(msgpack.packb([1, "put", key, b"v"]))
        return msgpack.unpackb(dealer.recv())[1]


def fill_pool(what, line):
    """Sends one request too many, and returns the admitted ones once that is refused."""
    waiting = [send(connect(), line) for _ in range(THREADS + 1)]
    with selectors.DefaultSelector() as selector:
        for connection in waiting:
            selector.register(connection, selectors.EVENT_READ)
        refused = selector.select(30)[0][0].fileobj
    check(f"of 257 {what}, one is refused", 429, status(refused))
    waiting.remove(refused)
    return waiting


def hold_requests():
    polls = fill_pool("long polls", "GET /awaited?wait=60s")
    check("long polls need no threads", True, has_few_threads())
    reads = fill_pool("blocking reads", "GET /awaited?consistency=local&min-revision=1&timeout=60s")
    check("the node is live meanwhile", 200, status(send(connect(), "GET /-/live")))
    check("the awaited key is written", "created", put_over_zeromq(b"awaited"))
    check("all others see it", 2 * THREADS, sum(status(one) == "200" for one in polls + reads))


def hold_connections():
    held = [connect() for _ in range(MANY)]
    check("half of the connections are used", MANY // 2, count_served(held[:MANY // 2]))
    check(f"a write beside {MANY} idle and silent connections", 201, status(send(connect(), "PUT /k")))
    check("and one over ZeroMQ", "created", put_over_zeromq(b"other"))
    check("all of them are still usable", MANY, count_served(held))
    for connection in held:
        connection.close()


check("an idle node has under 100 threads", True, count_threads() < 100)
hold_requests()
hold_connections()
check("the threads end after the load", True, has_few_threads())

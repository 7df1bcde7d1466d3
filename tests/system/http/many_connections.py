"""many_connections.py PID PORT: holds many connections to this node, which has the default settings.

Prints a line WHAT|EXPECTED|GOT for each check.
"""
import os
import resource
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


def hold_requests():
    polls = [send(connect(), "GET /awaited?wait=60s") for _ in range(2 * THREADS)]
    reads = [send(connect(), "GET /awaited?consistency=local&min-revision=1&timeout=60s") for _ in range(2 * THREADS)]
    check("the node is live while more requests wait than it has threads", 200, status(send(connect(), "GET /-/live")))
    check("they need no threads", True, has_few_threads())
    check("the awaited key is written", "created", put_over_zeromq(b"awaited"))
    check("all of them see it", 4 * THREADS, sum(status(one) == "200" for one in polls + reads))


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

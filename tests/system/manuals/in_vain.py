"""in_vain.py PID PORT: clients of this node that are refused a lock, or have gone before it reads their request.

Prints a line WHAT|EXPECTED|GOT for each check.
"""
import contextlib
import json
import os
import re
import signal
import socket
import struct
import sys
import time

import msgpack
import zmq

PID, PORT = map(int, sys.argv[1:])
LOCK = {"if_absent": True, "ttl_ms": 3600000}
LOCK_TXN = {"if": [["absent", "free"]], "then": [["put", "free", "", {"ttl_ms": 3600000}]]}


def check(what, expected, got):
    print(what, expected, got, sep="|")


def until(condition):
    deadline = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < deadline, "the node does not get there"
        time.sleep(0.005)


def connect(context):
    dealer = context.socket(zmq.DEALER)
    dealer.linger = dealer.rcvtimeo = 20000
    dealer.connect(f"tcp://127.0.0.1:{PORT + 20000}")
    return dealer


def ask(*request, through=None):
    dealer = through or asking
    dealer.send(msgpack.packb([1, *request]))
    return msgpack.unpackb(dealer.recv())


def send_http(line, fields=""):
    connection = socket.create_connection(("127.0.0.1", PORT), 20)
    connection.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{fields}\r\n".encode())
    return connection


def read_http(connection):
    with connection, connection.makefile() as reply:
        return reply.read()


def count_refused():
    metrics = read_http(send_http("GET /-/metrics"))
    return sum(map(int, re.findall(r'code="timed_out"\} (\d+)', metrics)))


def is_stopped(thread):
    with open(f"/proc/{PID}/task/{thread}/stat") as stat:
        return stat.read().rsplit(")", 1)[1].split()[0] == "T"


@contextlib.contextmanager
def node_stopped():
    os.kill(PID, signal.SIGSTOP)
    try:
        until(lambda: all(map(is_stopped, os.listdir(f"/proc/{PID}/task"))))
        yield
    finally:
        os.kill(PID, signal.SIGCONT)


def go_over_http(key, query, is_reset):
    with node_stopped():
        connection = send_http(f"PUT /{key}?ttl=1h{query}", "If-None-Match: *\r\n")
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", is_reset, 0))
        connection.close()


def go_with_txn():
    body = json.dumps(LOCK_TXN).encode()
    with node_stopped(), send_http("POST /-/txn", f"Content-Length: {len(body)}\r\n") as connection:
        connection.sendall(body)


def go_over_zeromq(message):
    context = zmq.Context()
    dealer = connect(context)
    ask("ready", through=dealer)
    with node_stopped():
        dealer.send(msgpack.packb(message))
        context.destroy()


def check_gone(what, go, *arguments):
    before = count_refused()
    go(*arguments)
    until(lambda: count_refused() > before or ask("get", "free")[1] == "ok")
    check(f"a client that has gone takes no lock: {what}", "not_found", ask("delete", "free")[1])


def check_those_that_have_gone():
    check_gone("HTTP, wait, closed", go_over_http, "free", "&wait=60s", False)
    check_gone("HTTP, wait, reset", go_over_http, "free", "&wait=60s", True)
    check_gone("HTTP, closed", go_over_http, "free", "", False)
    check_gone("HTTP, reset", go_over_http, "free", "", True)
    check_gone("HTTP, txn", go_with_txn)
    check_gone("ZeroMQ, txn", go_over_zeromq, [2, "txn", LOCK_TXN])
    check_gone("ZeroMQ, wait", go_over_zeromq, [2, "put", "free", "", {**LOCK, "wait_ms": 60000}])
    check_gone("ZeroMQ", go_over_zeromq, [2, "put", "free", "", LOCK])
    check_gone("ZeroMQ, batch", go_over_zeromq, [[2, "put", "free", "", LOCK]])
    with node_stopped():
        connection = send_http("PUT /half?ttl=1h", "If-None-Match: *\r\n")
        connection.shutdown(socket.SHUT_WR)
    check("a client that only stops sending, and does not wait, is served", "HTTP/1.1 201", read_http(connection)[:12])


def check_refusals():
    created = ask("put", "held", "", LOCK)[4]
    check("a refusal has the revision, but not the created one", [created, 0], ask("put", "held", "", LOCK)[3:5])
    txn = {"if": [["absent", "held"], ["created", "held", "=", 0]], "then": [["put", "held", ""]]}
    for what in "a txn", "its replay":
        results = ask("txn", txn, {"once": "K"})[7]["results"]
        check(f"{what} tells it only to a condition on it", [0, created], [result[2] for result in results])
    detail = ask("touch", "held", {"fence": ["held", 0]})[7]["detail"]
    check("a lost fence does not name the holder's", [], re.findall(r"\d+", detail))


asking = connect(zmq.Context())
check_those_that_have_gone()
check_refusals()

"""rough_clients.py PID PORT PEER_PORT [TOKEN]: ZeroMQ clients with heartbeats or endless messages.

Prints WHAT|EXPECTED|GOT for each check.
"""
import os
import re
import sys
import time

import msgpack
import zmq
from zmq.utils import z85

PATIENCE_S = 30
MIB = 1024 * 1024
pid, port, peer_port = sys.argv[1:4]
token = sys.argv[4] if len(sys.argv) > 4 else None
context = zmq.Context()


def check(what, expected, got):
    print(what, expected, got, sep="|", flush=True)


def connect(to=port, **options):
    socket = context.socket(zmq.DEALER)
    socket.linger, socket.sndhwm, socket.rcvtimeo = 0, 0, PATIENCE_S * 1000
    if token:
        secret, socket.curve_serverkey = map(bytes.fromhex, token.split("_")[1:])
        socket.curve_secretkey = secret
        socket.curve_publickey = zmq.curve_public(z85.encode(secret))
    for name, value in options.items():
        setattr(socket, name, value)
    socket.connect("tcp://127.0.0.1:" + to)
    return socket


def ask(socket, *request):
    socket.send(msgpack.packb([1, *request]))
    return msgpack.unpackb(socket.recv())


def peak_mib():
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) // 1024


def leave_with_requests_pending(to, rounds):
    """Requests that are slow to serve lie between the heartbeats when the connection breaks."""
    requests = [msgpack.packb([i + 1, "status"] if i % 2 else [i + 1, "list", "k/"]) for i in range(1500)]
    for _ in range(rounds):
        with connect(to, heartbeat_ivl=1, heartbeat_timeout=PATIENCE_S * 1000) as socket:
            for i, request in enumerate(requests):
                socket.send(request)
                if i % 100 == 0:
                    time.sleep(0.001)


def main():
    light = connect()
    ask(light, "txn", {"then": [["put", f"k/{i}", "v"] for i in range(300)]})
    watcher = connect(heartbeat_ivl=1, heartbeat_timeout=PATIENCE_S * 1000, reconnect_ivl=-1)
    check("a client with heartbeats watches", "sync", ask(watcher, "watch", "w/")[7]["event"])

    leave_with_requests_pending(port, 15)
    if not token:
        leave_with_requests_pending(peer_port, 3)
    check("clients with heartbeats leave while their requests wait", "ok", ask(light, "get", "k/1")[1])

    before = peak_mib()
    frame = zmq.Frame(bytes(3 * MIB))
    endless = [connect() for _ in range(24)]
    for i, socket in enumerate(endless):
        socket.send_multipart([frame] * 100 if i % 2 else [b"seven b"] * 50000, copy=i % 2 == 0)
    for i in range(100):
        got = ask(light, "put", "light", str(i))[1]
        time.sleep(0.01)
    check("a light client is served beside messages of 300 MiB", "updated", got)
    check("which take less than 100 MiB together", True, peak_mib() - before < 100 or peak_mib() - before)

    ask(light, "put", "w/k", "v")
    event = "sync"
    while event == "sync":
        event = msgpack.unpackb(watcher.recv())[7]["event"]
    check("the watch has lasted", "changes", event)


main()
os._exit(0)  # without closing each socket

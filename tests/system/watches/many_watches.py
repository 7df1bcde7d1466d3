"""many_watches.py PID HTTP_PORT ETCD_PORT CONNECTIONS WATCHES: many watchers on every front.

Prints a line WHAT|EXPECTED|GOT for each check, and the node's memory and CPU time to stderr.
"""
import base64
import multiprocessing
import os
import resource
import socket
import struct
import sys
import time
import urllib.request

import msgpack

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import FlowControlledConnection

PID, HTTP, ETCD, CONNECTIONS, WATCHES = map(int, sys.argv[1:6])
ZMQ = HTTP + 20000
PROCESSES = 2


def check(what, expected, got):
    print(what, expected, got, sep="|", flush=True)


def metric(name):
    with urllib.request.urlopen(f"http://127.0.0.1:{HTTP}/-/metrics", timeout=60) as reply:
        lines = reply.read().decode().splitlines()
    return sum(float(line.split()[1]) for line in lines if line.split("{")[0].split()[0] == name)


def await_metric(name, value):
    deadline = time.monotonic() + 120
    while metric(name) != value and time.monotonic() < deadline:
        time.sleep(0.1)
    return int(metric(name))


def report(what):
    print(what, f"{metric('process_resident_memory_bytes') / 2**20:.0f} MiB,",
          f"{metric('process_cpu_seconds_total'):.2f} s", file=sys.stderr, flush=True)


def put(key):
    request = urllib.request.Request(f"http://127.0.0.1:{HTTP}/{key}", b"changed", method="PUT")
    urllib.request.urlopen(request, timeout=60).close()


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 120)
        # A reset leaves no port in TIME_WAIT, which other tests would miss.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = b""

    def receive(self):
        more = self.socket.recv(65536)
        if not more:
            raise ConnectionError(f"the node has closed the connection after {self.input[-500:]}")
        self.input += more

    def read_past(self, text):
        while text not in self.input:
            self.receive()
        self.input = self.input.partition(text)[2]


class Native(Client):
    def __init__(self, key):
        super().__init__(HTTP)
        self.socket.sendall(b"GET /%s?watch HTTP/1.1\r\nHost: localhost\r\n\r\n" % key)
        self.read_past(b'"sync"')


class Json(Client):
    def __init__(self, key):
        super().__init__(ETCD)
        body = b'{"create_request":{"key":"%s"}}' % base64.b64encode(key)
        self.socket.sendall(b"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\n"
                            b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.read_past(b'"created"')


class Zmq(Client):
    """Speaks ZMTP 3.0 itself: a socket of libzmq takes two files."""

    def __init__(self, key):
        super().__init__(ZMQ)
        ready = b"\5READY\13Socket-Type\0\0\0\6DEALER"
        self.socket.sendall((b"\xff" + bytes(8) + b"\x7f\3\0NULL").ljust(64, b"\0"))
        self.read_past(b"ROUTER")
        self.socket.sendall(bytes([4, len(ready)]) + ready)
        self.watch([key])

    def watch(self, keys):
        requests = (msgpack.packb([i + 1, "watch", key]) for i, key in enumerate(keys))
        self.socket.sendall(b"".join(bytes([0, len(one)]) + one for one in requests))
        self.read_past(b"sync")


class Grpc(FlowControlledConnection):
    def __init__(self, key):
        super().__init__(Client(ETCD).socket)
        self.watch([key]).responses(1)

    def watch(self, keys):
        return self.call("Watch/Watch", *({1: {1: key}} for key in keys), ends=False)


def await_change(client):
    if isinstance(client, Grpc):
        return b"changed" in client.responses(1)[0]
    client.read_past(b"Y2hhbmdlZA==" if isinstance(client, Json) else b"changed")
    return True


def hold(kind, count, pipe):
    clients = [kind(b"shared") for _ in range(count)]
    pipe.send(len(clients))
    pipe.recv()
    pipe.send(sum(map(await_change, clients)))


def watch_one_key(kind):
    pipes, children = [], []
    for _ in range(PROCESSES):  # no sibling inherits `far`, so a child's failure ends the test
        pipes.append(multiprocessing.Pipe())
        far = pipes[-1][1]
        children.append(multiprocessing.Process(
            target=hold, args=(kind, CONNECTIONS // PROCESSES, far), daemon=True))
        children[-1].start()
        far.close()
    name = kind.__name__
    check(f"{name} connections with a watch", CONNECTIONS, sum(near.recv() for near, _ in pipes))
    check("each takes one file", True, len(os.listdir(f"/proc/{PID}/fd")) < CONNECTIONS + 200)
    report(f"{CONNECTIONS} {name} connections:")
    put("shared")
    for near, _ in pipes:
        near.send(None)
    check("all get the change", CONNECTIONS, sum(near.recv() for near, _ in pipes))
    for child in children:
        child.join()
    check("their watches end with them", 0, await_metric("consens_watches", 0))


def open_many_streams():
    client = Grpc(b"first")
    for i in range(WATCHES // 5):
        client.watch([b"stream/%d" % i])
    client.call("KV/Put", {1: b"k"})
    check(f"a put beside {WATCHES // 5} streams", 1, len(client.responses(1)))
    report("streams of one connection:")
    client.socket.close()
    check("their watches end with it", 0, await_metric("consens_watches", 0))


def open_many_watches():
    client = Grpc(b"first")
    client.watch(b"key/%d" % i for i in range(WATCHES)).responses(WATCHES)
    check("watches of one stream", WATCHES + 1, await_metric("consens_watches", WATCHES + 1))
    report("watches of one stream:")
    put("key/7")
    check("one of them gets its change", True, b"key/7" in client.responses(1)[0])
    client.socket.close()
    check("they end with it", 0, await_metric("consens_watches", 0))


def main():
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    report("at the start:")
    for kind in Native, Json, Grpc, Zmq:
        watch_one_key(kind)
    open_many_streams()
    open_many_watches()
    report("at the end:")


if __name__ == "__main__":
    main()

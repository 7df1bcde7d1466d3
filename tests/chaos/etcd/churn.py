#!/usr/bin/python3
"""churn.py PROGRAM MINUTES [--speed N] [--port N]: clients come and go on one node; prints its resources once a minute.

Each second brings five gRPC connections, each with a login, ten watches, a lease and a lock attempt, 18 abandoned HTTP
watches and long polls, and one command. The history and the tombstones are filled first."""
import argparse
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel
from nodes import Nodes, etcd_flags
from messages import CALLS, M, prefix
import grpc

TIMEOUT_S = 60
PASSWORD = "secret"


class Node:
    def __init__(self, program, port, nodes):
        self.program, self.port = program, port
        self.etcd, self.http, self.client, peer = (f"127.0.0.1:{port + i}" for i in range(4))
        self.token = ""
        (nodes.directory / "consens.cfg").write_text("server\n    limits\n        history = 8M\n")
        self.process = nodes.spawn(
            0, [program, "etcd", "--bcrypt-cost=4", "--log-level=warn", *etcd_flags(f"http://{self.etcd}", f"http://{peer}")],
            CONSENS_CONFIG="consens.cfg", CONSENS_HTTP=self.http, CONSENS_CLIENT=f"tcp://{self.client}")

    def command(self, *words):
        subprocess.run([self.program, *words, f"--endpoints=tcp://{self.client}", f"--user=root:{PASSWORD}"],
                       stdout=subprocess.DEVNULL, check=True, timeout=TIMEOUT_S)

    def ask(self, url, body=None):
        request = urllib.request.Request(f"http://{url}", None if body is None else json.dumps(body).encode(),
                                         {"Authorization": f"Bearer {self.token}"} if self.token else {})
        with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
            return json.load(response)

    def connect(self):
        return contextlib.closing(Channel(self.etcd, TIMEOUT_S, use_local_subchannel_pool=1))

    def call(self, channel, method, **fields):
        path, request, response = CALLS[method]
        return channel.start(path, request(**fields), response.FromString, token=self.token, wait_for_ready=True)

    def figures(self):
        process = pathlib.Path(f"/proc/{self.process.pid}")
        status = self.ask(f"{self.http}/-/status")
        ticks = sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13]))
        kernel = dict(line.split()[:2] for line in (process / "status").read_text().splitlines() if len(line.split()) > 1)
        return dict(anon_kb=kernel["RssAnon:"], threads=kernel["Threads:"], descriptors=len(os.listdir(process / "fd")),
                    disk_bytes=status["disk"]["log_bytes"] + (status["disk"]["snapshot_bytes"] or 0),
                    **{name: status["memory"][name] for name in ("data_bytes", "history_bytes", "watch_bytes", "connection_bytes")},
                    **{name: status[name] for name in ("keys", "watches", "revision", "applied")},
                    snapshot_slot=status["disk"]["snapshot_slot"], snapshot_bytes=status["disk"]["snapshot_bytes"],
                    node_cpu_s=ticks // os.sysconf("SC_CLK_TCK"), load_cpu_s=int(sum(os.times()[:4])))


def prepare(node):
    with node.connect() as channel:
        for turn in range(300):
            node.call(channel, "txn", success=[dict(put=dict(key=b"fill/%d/%d" % (turn, i))) for i in range(500)]).result()
            node.call(channel, "delete", **prefix(b"fill/")).result()
    node.ask(f"{node.etcd}/v3/auth/user/add", dict(name="root", password=PASSWORD))
    node.ask(f"{node.etcd}/v3/auth/user/grant", dict(user="root", role="root"))
    node.ask(f"{node.etcd}/v3/auth/enable", {})


def visit(node, number):
    """One connection, which leaves its watches, its lease and its lock behind."""
    with node.connect() as channel:
        node.token = channel.call("Auth/Authenticate", {1: b"root", 2: PASSWORD.encode()})[2].decode()
        watches = channel.stream("Watch/Watch", (M.Watch(create=prefix(b"app/%d/%d/" % (number, i))) for i in range(10)),
                                 token=node.token)
        next(watches)
        lease = node.call(channel, "grant", ttl=10).result().id
        lock = node.call(channel, "lock", name=b"lock/%d" % (number % 20), lease=lease)
        node.call(channel, "put", key=b"app/%d/0/key" % number, value=b"x" * 200, lease=lease).result()
        lock.cancel()


def begin_waiting(node, number):
    waiter = socket.create_connection(("127.0.0.1", node.port + 1), TIMEOUT_S)
    path = ("app/?watch", f"none/{number}?wait=30s")[number % 2]
    waiter.sendall(f"GET /{path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {node.token}\r\n\r\n".encode())
    return waiter


def churn(node, minutes, speed):
    began, waiters = time.monotonic(), []
    for second in range(minutes * 60 + 1):
        time.sleep(max(0, began + second / speed - time.monotonic()))
        try:
            for i in range(5):
                visit(node, second * 5 + i)
            node.command("put", f"command/{second % 100}", str(second))
        except (grpc.RpcError, subprocess.SubprocessError) as error:
            print(f"second={second} failed: {' '.join(str(error).split())}", flush=True)
        for waiter in waiters:
            waiter.close()
        waiters = [begin_waiting(node, second * 18 + i) for i in range(18)]
        if second % 60 == 0:
            figures = dict(minute=second // 60, elapsed_s=int(time.monotonic() - began), **node.figures())
            print(*(f"{name}={value}" for name, value in figures.items()), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("minutes", type=int)
    parser.add_argument("--speed", type=float, default=1, help="runs the same load so many times as fast")
    parser.add_argument("--port", type=int, default=23790, help="the first of four ports")
    options = parser.parse_args()
    os.environ["no_proxy"] = "*"
    with tempfile.TemporaryDirectory(prefix="consens-churn.") as directory, Nodes(directory) as nodes:
        node = Node(options.program, options.port, nodes)
        try:
            prepare(node)
            churn(node, options.minutes, options.speed)
        finally:
            nodes.end_all(signal.SIGTERM)
            sys.stderr.write(nodes.logs())


if __name__ == "__main__":
    main()

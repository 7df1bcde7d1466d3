#!/usr/bin/env python3
"""beside.py PROGRAM SECONDS RUNS [watches] [lists] [transfer]: 10,000 puts/s beside other work of a cluster.

watches   10,000 watches over ZeroMQ and 500 over HTTP on the node that takes the puts
lists     a client pages through a million keys over HTTP
transfer  a follower gets a million keys: after it was away for too long, and with an empty disk

Starts three nodes below the current directory. Prints lines of a name and a figure, for bench.sh.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
BUILD = ROOT + "/build/release"
MILLION = "1000000"
PATIENCE_S = 60
TRANSFER_S = 12  # of load: longer than a transfer takes
program, seconds, runs = os.path.realpath(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for(what, condition):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if found := condition():
                return found
        time.sleep(0.02)
    sys.exit(f"beside.py: waited in vain for {what}")


def get(port, path):
    return http.open(f"http://127.0.0.1:{port}{path}", timeout=10)


def status(port):
    return json.load(get(port, "/-/status"))


def endpoint(port):
    return f"tcp://127.0.0.1:{port + 20000}"


class Cluster:
    def __init__(self, directory):
        self.directory = directory
        self.ports = [int(port) for port in subprocess.check_output([ROOT + "/config/free-ports.sh", "3"]).split()]
        self.nodes = {}

    def start(self, port, **more):
        others = ",".join(f"http://localhost:{other}" for other in self.ports if other != port)
        with open(f"beside-{port}.log", "ab") as log:
            self.nodes[port] = subprocess.Popen([program, "server"], cwd=self.directory, stdout=log, stderr=log,
                                                env={"PORT": str(port), "CLUSTER": others, **more})

    def kill(self, port):
        node = self.nodes.pop(port)
        node.kill()
        node.wait()

    def close(self):
        for port in list(self.nodes):
            self.kill(port)

    def leader(self):
        return wait_for("a leader", lambda: [port for port in self.nodes if status(port)["role"] == "leader"])[0]

    def load(self, *options):
        return subprocess.Popen([BUILD + "/consens-loadtest", "--quiet", "--json", "-", "--warmup", "0s", "--keys",
                                 MILLION, "--endpoints", endpoint(self.leader()), *options],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def write_steadily(self, duration_s):
        return self.load("--clients", "1024", "--rate", "10000", "--duration", f"{duration_s}s")

    def fill(self):
        finish(self.load("--preload", "--clients", "16", "--batch", "64", "--duration", "100ms"))
        time.sleep(4)  # nodes at rest make snapshots
        wait_for("snapshots", lambda: not any(status(port)["disk"]["saving"] for port in self.nodes))


def finish(load):
    out, words = load.communicate()
    if load.returncode != 0:
        sys.exit(f"beside.py: the load test failed: {words}")
    report = json.loads(out)
    print("errors", report["failed"])
    return report["latency"]["all"]


def watches(cluster):
    for _ in range(runs):
        for name, options in (("unwatched", ["--watches", "0", "--streams", "0"]), ("watched", [])):
            port = cluster.leader()
            out = subprocess.check_output([BUILD + "/loadtest-watching", "--port", str(port), "--endpoint",
                                           endpoint(port), "--seconds", str(seconds), *options], text=True)
            for what, p50, p99 in re.findall(r"^(\w+) .* p50_us=(\S+) p99_us=(\S+)", out, re.M):
                print(f"{name}.{what}.p50 {p50}\n{name}.{what}.p99 {p99}")


def lists(cluster):
    cluster.fill()
    for _ in range(runs):
        for name in ("unlisted", "listed"):
            port, path = cluster.leader(), "/"
            end = time.monotonic() + seconds
            load = cluster.write_steadily(seconds)
            while name == "listed" and time.monotonic() < end:
                page = get(port, path)
                page.read()
                path = re.match("<(.*?)>", page.headers.get("Link", "</>"))[1]
            latency = finish(load)
            print(f"{name}.p50 {latency['p50_us']}\n{name}.p99 {latency['p99_us']}")


def transfer(cluster):
    for _ in range(runs):
        for name in ("away", "empty"):
            port = min(set(cluster.ports) - {cluster.leader()})
            cluster.kill(port)
            if name == "away":
                cluster.fill()
            else:
                shutil.rmtree(f"{cluster.directory}/consens-data-{port}")
            load = cluster.write_steadily(TRANSFER_S)
            begun = time.monotonic()
            cluster.start(port, JOIN="true")
            wait_for("a linearizable read", lambda: get(port, "/bench-00000000?timeout=200ms"))
            print(f"{name}.ms {(time.monotonic() - begun) * 1000:.0f}")
            print(f"{name}.longest {finish(load)['max_us'] / 1000}")
            wait_for("equal states", lambda: len({status(each)["state_digest"] for each in cluster.ports}) == 1)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
for measure in (watches, lists, transfer):
    if measure.__name__ in (sys.argv[4:] or [measure.__name__]):
        with tempfile.TemporaryDirectory(dir=".") as place, contextlib.closing(Cluster(place)) as nodes:
            for number in nodes.ports:
                nodes.start(number)
            wait_for("three nodes", lambda: all(get(port, "/-/ready") for port in nodes.ports))
            measure(nodes)

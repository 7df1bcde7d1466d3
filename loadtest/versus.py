#!/usr/bin/env python3
"""versus.py PROGRAM SECONDS RUNS: three nodes of etcd and three of consens, under the same client of etcd's API.

Each run starts a fresh cluster of either kind below the current directory, writes 100,000 keys, and loads its leader.
Prints lines of a name and a figure, for bench.sh.
"""
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
LOADS = [("grpc", 1), ("grpc", 64), ("grpc", 1024), ("etcd", 64)]  # the protocol, and the requests in flight
PATIENCE_S = 60
program, seconds, runs = os.path.realpath(sys.argv[1]), sys.argv[2], int(sys.argv[3])
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def url(port):
    return f"http://127.0.0.1:{port}"


def start_etcd(ports, others, index, **where):
    port, peer = url(ports[index]), url(others[index])
    members = ",".join(f"e{i}={url(other)}" for i, other in enumerate(others))
    return subprocess.Popen(["etcd", "--name", f"e{index}", "--initial-cluster", members, "--listen-client-urls", port,
                             "--advertise-client-urls", port, "--listen-peer-urls", peer,
                             "--initial-advertise-peer-urls", peer], **where)


def start_consens(ports, others, index, **where):
    cluster = ",".join(url(other) for other in others if other != others[index])
    return subprocess.Popen([program, "server", "--etcd", f"127.0.0.1:{ports[index]}"],
                            env={"PORT": str(others[index]), "CLUSTER": cluster}, **where)


def find_leader(ports):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            states = [json.load(http.open(url(port) + "/v3/maintenance/status", b"{}", 5)) for port in ports]
            for port, state in zip(ports, states):
                if state.get("leader") == state["header"]["member_id"]:
                    return port
        time.sleep(0.05)
    sys.exit("versus.py: no node leads")


def load(ports, nodes, protocol, clients, *options):
    done = subprocess.run([ROOT + "/build/release/consens-loadtest", "--quiet", "--json", "-", "--seed", "1", "--keys",
                           "100000", "--protocol", protocol, "--clients", str(clients), "--endpoints",
                           url(find_leader(ports)), "--connections", "4" if clients > 1 else "1", "--pids",
                           ",".join(str(node.pid) for node in nodes), *options], capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"versus.py: the load test failed: {done.stderr}")
    report = json.loads(done.stdout)
    print("errors", report["failed"])
    return report


def resident_mb(node):
    with open(f"/proc/{node.pid}/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def measure(name, ports, nodes):
    load(ports, nodes, "grpc", 256, "--preload", "--mix", "get", "--warmup", "0s", "--duration", "100ms")
    print(f"{name}.loaded {max(map(resident_mb, nodes)):.0f}")
    for protocol, clients in LOADS:
        for mix in ("put", "get"):
            report = load(ports, nodes, protocol, clients, "--mix", mix, "--warmup", "500ms", "--duration", seconds + "s")
            row = f"{name}.{protocol}.{mix}.{clients}"
            print(f"{row}.rate {report['throughput']}\n{row}.p99 {report['latency']['all']['p99_us'] / 1000}")
            print(f"{row}.cpu {report['server_cpu_us']}")
    print(f"{name}.worked {max(map(resident_mb, nodes)):.0f}")


def run(name, start):
    ports = [int(port) for port in subprocess.check_output([ROOT + "/config/free-ports.sh", "6"]).split()]
    with tempfile.TemporaryDirectory(dir=".") as place, open(f"versus-{name}.log", "ab") as log:
        nodes = [start(ports[:3], ports[3:], index, cwd=place, stdout=log, stderr=log) for index in range(3)]
        try:
            measure(name, ports[:3], nodes)
        finally:
            for node in nodes:
                node.kill()
                node.wait()


signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
for _ in range(runs):
    run("etcd", start_etcd)
    run("consens", start_consens)

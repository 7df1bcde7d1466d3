#!/usr/bin/python3 -B
"""usage: gray_trial.py FAULT LOG SERVER...

Strikes a new cluster with one gray failure, among writers and lease holders, and prints the figures as JSON.
SERVER is `etcd` or `/PATH/consens etcd`. The nodes log to LOG. It needs root."""
import asyncio
import contextlib
import itertools
import json
import signal
import subprocess
import sys
import threading
from pathlib import Path
from time import monotonic, sleep
from typing import Any, Coroutine, Optional

from clusters import ENVIRONMENT, ETCDCTL, PATIENCE_S, Failure, url, wait_for
from gray_faults import FAULTS, Routed, drop
from multiplex import Connection, connect
from objects import field, parse

PUT_PERIOD_S = 1 / 30  # to the three nodes in turn
PUT_TIMEOUT_S = 10
TTL_S = 10
HOLDERS = 12  # of each kind
RENEWAL_PERIOD_S = 3.5  # of Go's client: a third of the TTL, rounded up to its tick
RENEWAL_TIMEOUT_S = 2
REDIAL_S = 1.5  # TCP repeats a lost SYN after 1 s
AFTERMATH_S = 4
FIRST_GROUP = 60000  # the firewall tells the etcdctl processes apart by their group ids


def longest_gap(times: list[float], first: float, last: float) -> float:
    inside = [first, *sorted(time for time in times if first < time < last), last]
    return max(later - earlier for earlier, later in zip(inside, inside[1:]))


class Clients:
    """The clients' event loop has a thread of its own, so that a fault may block."""

    def __init__(self, cluster: Routed) -> None:
        self.cluster = cluster
        self.connections: dict[int, Connection] = {}
        self.tasks: set[asyncio.Task[None]] = set()
        self.acknowledged: dict[bytes, float] = {}  # the time of each key's response
        self.last_served = [0.0 for _ in cluster.nodes]  # when each node's latest successful put was sent
        self.renewals: dict[int, list[float]] = {}  # the times of each lease's successful responses
        self.expired: set[int] = set()
        self.lag_s = 0.0  # the longest delay of the writer's timer
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        def create() -> None:
            task = self.loop.create_task(work)
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)
        self.loop.call_soon_threadsafe(create)

    async def call(self, node: int, method: str, message: bytes, timeout_s: float) -> Optional[bytes]:
        async def attempt() -> Optional[bytes]:
            if node not in self.connections or not self.connections[node].is_open:
                self.connections[node] = await connect(self.cluster.etcd_ports[node], self.cluster.host(node))
            return await self.connections[node].call(method, message)

        with contextlib.suppress(OSError, asyncio.TimeoutError):
            return await asyncio.wait_for(attempt(), timeout_s)
        return None

    def require(self, node: int, method: str, message: bytes) -> bytes:
        call = self.call(node, method, message, PUT_TIMEOUT_S)
        if not (response := asyncio.run_coroutine_threadsafe(call, self.loop).result()):
            raise Failure(f"{method} failed while there was no fault")
        return response

    async def write(self) -> None:
        async def put(node: int, key: bytes) -> None:
            sent = monotonic()
            if await self.call(node, "KV/Put", field(1, key) + field(2, bytes(20)), PUT_TIMEOUT_S):
                self.acknowledged[key] = monotonic()
                self.last_served[node] = max(self.last_served[node], sent)

        for number, node in zip(range(round(3 * PATIENCE_S / PUT_PERIOD_S)), itertools.cycle(self.cluster.nodes)):
            self.start(put(node, b"k%d" % number))
            due = monotonic() + PUT_PERIOD_S
            await asyncio.sleep(PUT_PERIOD_S)
            self.lag_s = max(self.lag_s, monotonic() - due)

    async def hold(self, lease: int, node: int) -> None:
        """Goes to the next node when a renewal fails or times out."""
        times = self.renewals[lease] = [monotonic()]
        while lease not in self.expired and monotonic() < times[-1] + TTL_S:
            await asyncio.sleep(max(0.1, times[-1] + TTL_S / 3 - monotonic()))
            response = await self.call(node, "Lease/LeaseKeepAlive", field(1, lease), RENEWAL_TIMEOUT_S)
            if not response:
                node = self.cluster.nodes[node - 1]
            elif 0 < sum(parse(response)[3]) <= TTL_S:
                times.append(monotonic())
            else:
                self.expired.add(lease)

    def count_lost_leases(self) -> int:
        """A holder that has had no response for a TTL must assume the loss."""
        return sum(lease in self.expired or longest_gap(times, times[0], monotonic()) > TTL_S
                   for lease, times in self.renewals.items())

    def await_all_nodes(self) -> None:
        since = monotonic()
        wait_for("all nodes to take writes", lambda: min(self.last_served) > since)

    def count_lost_writes(self) -> int:
        keys = set(self.acknowledged.copy())
        found = parse(self.require(0, "KV/Range", field(1, b"k") + field(2, b"l") + field(8, 1)))[2]
        return len(keys - {bytes(parse(item)[1][0]) for item in found})


def start_etcdctl(stack: contextlib.ExitStack, cluster: Routed, lease: int, node: int) -> subprocess.Popen[bytes]:
    """etcdctl may pick any node. At first it can reach only this one, so that all runs start alike."""
    drop("clients", f"meta skgid {FIRST_GROUP + lease} ip daddr != {cluster.host(node)}")
    endpoints = ",".join(url(cluster.etcd_ports[each], cluster.host(each)) for each in cluster.nodes)
    output = cluster.directory / f"holder{lease}"
    with open(output, "wb") as out, open(cluster.log, "ab") as log:
        process = subprocess.Popen([ETCDCTL, "--endpoints", endpoints, "lease", "keep-alive", f"{lease:x}"],
                                   stdout=out, stderr=log, env=ENVIRONMENT, group=FIRST_GROUP + lease)
    stack.callback(process.wait)
    stack.callback(process.kill)
    wait_for("etcdctl's first renewal", lambda: output.stat().st_size or process.poll() is not None)
    return process


def start_holders(stack: contextlib.ExitStack, clients: Clients) -> list[subprocess.Popen[bytes]]:
    """Spreads the holders evenly over the nodes, and over the period of their renewals."""
    processes, begun = [], monotonic()
    for number, node in zip(range(1, HOLDERS + 1), itertools.cycle(clients.cluster.nodes)):
        for lease in (number, HOLDERS + number):
            clients.require(node, "Lease/LeaseGrant", field(1, TTL_S) + field(2, lease))
        clients.start(clients.hold(HOLDERS + number, node))
        processes.append(start_etcdctl(stack, clients.cluster, number, node))
        sleep(max(0, begun + number * RENEWAL_PERIOD_S / HOLDERS - monotonic()))
    drop("clients")
    sleep(REDIAL_S)
    return processes


def measure(name: str, log: Path, server: list[str]) -> dict[str, float]:
    def count_ended() -> int:
        return sum(process.poll() is not None for process in processes)

    with Routed(server, FAULTS[name].has_disks, log) as cluster, contextlib.ExitStack() as stack:
        clients = Clients(cluster)
        clients.start(clients.write())
        clients.await_all_nodes()
        processes = start_holders(stack, clients)
        cluster.await_leader()
        if count_ended() or clients.count_lost_leases():
            raise Failure("a lease was lost before the fault")
        first, clients.lag_s = monotonic(), 0
        FAULTS[name].strike(cluster)
        healed = monotonic()
        clients.await_all_nodes()
        sleep(max(0, healed + AFTERMATH_S - monotonic()))
        return {"gap_s": longest_gap(list(clients.acknowledged.copy().values()), first, monotonic()),
                "lost_by_etcdctl": count_ended(), "lost_by_others": clients.count_lost_leases(),
                "lag_s": clients.lag_s, "lost_writes": clients.count_lost_writes()}


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[1] not in FAULTS:
        sys.exit(f"{__doc__}\nFaults: {', '.join(FAULTS)}")
    for caught in (signal.SIGINT, signal.SIGTERM):  # the disk is thawed and the nodes are stopped on the way out
        signal.signal(caught, lambda number, _: sys.exit(128 + number))
    try:
        print(json.dumps(measure(sys.argv[1], Path(sys.argv[2]).absolute(), sys.argv[3:])))
    except (Failure, OSError) as error:
        sys.exit(str(error))

"""The measurements. Each group is a function that adds samples to a Bench."""
import base64
import contextlib
import itertools
import json
import math
import mmap
import os
import re
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Callable, Iterator

from clusters import ETCD, Cluster, Consens, Etcd, Failure, Redis, SecureConsens, TlsEtcd, fetch, run, wait_for
from gray import Plan, Store, Trial, measure_trials
from gray_faults import FAULTS
from history import SETTINGS as LONG_HISTORY, fill, measure_restart
from load import BUILD, WARMUP_S, Outcome, Workload, find_engine, generate, preload, write_keys, split_threads
from members import Changing, CheckedLoad, probe_disk
from neighbors import LOADS, Node, measure as measure_neighbor
from scale import measure_objects, measure_pages

OURS, BASE = "consens", "earlier"
SLICES = 4  # of a run
NEIGHBOR_SECONDS = 8  # of a heavy load, at most
WALKS = 3  # through all changes of members, per run

BATCHED_PUT = Workload("zeromq", "put", 16, 64)
BATCHED_GET = Workload("zeromq", "get", 16, 64)
LARGE_PUT = Workload("zeromq", "put", 16, value_bytes=65536)
HTTP_PUT = Workload("http", "put", 64)
HTTP_GET = Workload("http", "get", 64)
GRPC_PUT = Workload("grpc", "put", 1024)
GRPC_GET = Workload("grpc", "get", 1024)
SPREAD_GET = Workload("grpc", "get", 64, connections=64)
FAN_OUT = Workload("grpc", "put", 1, connections=50, watchers=500)
LIST = Workload("grpc", "list", 8, keys=500, value_bytes=2000, connections=8, prefix="list-")
HANDSHAKE = Workload("grpc", "connect", 32, connections=32)
HANDSHAKE_S = 0.02  # of warm-up for each TLS connection
FRONT_THREADS = 4  # in the group `threads`
CORES_PER_HTTP_WORKER = 4
WARM_BYTES = 256 << 20  # more than a node takes in one turn


@dataclass
class Bench:
    seconds: float
    runs: int
    stall_seconds: float
    scale_mb: int
    gray: Plan
    builds: dict[str, Path]  # of OURS and BASE
    samples: dict[str, dict[str, list[float]]] = field(default_factory=dict)  # by figure, then by system
    problems: list[str] = field(default_factory=list)
    missing: list[str] = field(default_factory=list)  # runs that a published table would need

    def alternate(self, *systems: str) -> Iterator[str]:
        """Every other run is in reverse order, so that a drift of the machine favors no system."""
        for number in range(self.runs):
            for system in reversed(systems) if number % 2 else systems:
                print(f"  run {number + 1} of {self.runs}: {system}", file=sys.stderr)
                yield system

    @property
    def slice_seconds(self) -> float:
        return self.seconds / SLICES

    def interleave(self, *systems: str) -> Iterator[str]:
        """For running systems. A virtual machine's speed changes within seconds, and short turns even that out."""
        for number in range(self.runs * SLICES):
            yield from reversed(systems) if number % 2 else systems

    @contextlib.contextmanager
    def both_releases(self, size: int = 3, has_etcd_api: bool = False) -> Iterator[dict[str, Cluster]]:
        with Consens(self.builds[OURS], size, has_etcd_api) as ours, \
                Consens(self.builds[BASE], size, has_etcd_api) as base:
            yield {OURS: ours, BASE: base}

    def add(self, row: str, system: str, **figures: float) -> None:
        for name, value in figures.items():
            self.samples.setdefault(f"{row}.{name}", {}).setdefault(system, []).append(round(value, 3))

    def require(self, condition: object, problem: str) -> None:
        if not condition:
            self.problems.append(problem)

    def record(self, row: str, system: str, outcome: Outcome, **figures: float) -> None:
        report = outcome.report
        self.require(report["failed"] == 0, f"{row}, {system}: requests failed: {report['results']}")
        # In a stall run, an election is a result. Elsewhere, the load would no longer meet the leader.
        self.require(row == "stall" or not outcome.has_election, f"{row}, {system}: there was an election")
        self.add(row, system, rate=outcome.rate, p99_ms=report["latency"]["all"]["p99_us"] / 1e3,
                 cpu_us=outcome.cpu_us, threads=len(outcome.threads_us), leader_us=outcome.leader_us,
                 written_bytes=outcome.written_bytes, **figures)

    def measure(self, row: str, system: str, cluster: Cluster, workload: Workload) -> None:
        self.record(row, system, generate(cluster, workload, self.seconds))


def read_figure(pattern: str, output: str) -> float:
    found = re.search(pattern, output, re.M)
    if found is None:
        raise Failure(f"{pattern} is not in this output: {output}")
    return float(found[1])


def set_redis_keys(redis: Cluster, count: float) -> float:
    """Returns the rate. redis-benchmark takes a number of requests instead of a time."""
    return read_figure(r'^"SET","([\d.]+)"', run(
        "redis-benchmark", "-h", "127.0.0.1", "-p", redis.ports[0], "-t", "set", "-c", 16, "-P", 64, "-d", 100,
        "-r", 1000, "-n", math.ceil(count / 1024) * 1024, "--csv"))


def puts(bench: Bench) -> None:
    for size in (1, 3, 5):
        with bench.both_releases(size) as clusters, Redis(1) as redis:
            engines = {system: find_engine(cluster) for system, cluster in clusters.items()}
            count = set_redis_keys(redis, 50000) * bench.slice_seconds
            for system in bench.interleave(OURS, BASE, *["Redis"] * (size < 5)):
                if system == "Redis":
                    bench.add(f"put_{size}", system, rate=set_redis_keys(redis, count))
                else:
                    outcome = generate(clusters[system], BATCHED_PUT, bench.slice_seconds)
                    bench.record(f"put_{size}", system, outcome,
                                 **split_threads(clusters[system], outcome, engines[system], 0))


def requests(bench: Bench) -> None:
    workloads = {"single_put": Workload("zeromq", "put", 1024), "single_get": Workload("zeromq", "get", 1024),
                 "http_put_1": replace(HTTP_PUT, clients=1), "http_put": HTTP_PUT, "http_get": HTTP_GET,
                 "http_put_1024": replace(HTTP_PUT, clients=1024)}
    with bench.both_releases() as clusters:
        engines = {system: find_engine(cluster) for system, cluster in clusters.items()}
        for row, workload in workloads.items():
            workers = max(1, len(os.sched_getaffinity(0)) // CORES_PER_HTTP_WORKER) * (workload.protocol == "http")
            for system in bench.interleave(OURS, BASE):
                outcome = generate(clusters[system], workload, bench.slice_seconds)
                bench.record(row, system, outcome, **split_threads(clusters[system], outcome, engines[system], workers))


def library(bench: Bench) -> None:
    calls = {"library_put": ["put"], "library_put_once": ["put", "--at-most-once", "1"], "library_get": ["get"]}
    with bench.both_releases() as clusters:
        for row, options in calls.items():
            for system in bench.interleave(OURS, BASE):
                output = run(BUILD / "loadtest-library-shared", "--endpoints", clusters[system].endpoint("zeromq"),
                             "--seconds", math.ceil(bench.slice_seconds), "--mix", *options,
                             LD_LIBRARY_PATH=str(bench.builds[system]))
                bench.add(row, system, rate=read_figure(r"rate=(\d+)", output))


def watches(bench: Bench) -> None:
    for system in bench.alternate(OURS, BASE):
        with Consens(bench.builds[system]) as cluster:
            output = run(BUILD / "loadtest-watching", "--port", cluster.ports[cluster.leader], "--endpoint",
                         cluster.endpoint("zeromq"), "--seconds", math.ceil(bench.seconds))
        bench.add("watch", system, event_ms=read_figure(r"^watch .* p50_us=(\S+)", output) / 1e3,
                  put_ms=read_figure(r"^put .* p50_us=(\S+)", output) / 1e3)


def large(bench: Bench) -> None:
    """The first load is not measured: a new log has no old segments, and its first snapshot comes early."""
    for system in bench.alternate(OURS, BASE):
        with Consens(bench.builds[system]) as cluster:
            engine = find_engine(cluster)
            first = generate(cluster, LARGE_PUT, 1.5 * bench.seconds, "--preload", warmup_s=0)
            bench.require(first.report["failed"] == 0, f"large, {system}: requests failed in the warm-up")
            before = cluster.count_snapshots()
            outcome = generate(cluster, LARGE_PUT, 3 * bench.seconds, warmup_s=0)
            bench.record("large", system, outcome, **split_threads(cluster, outcome, engine, 0))
            bench.add("large", system, amplification=outcome.written_bytes / LARGE_PUT.value_bytes,
                      snapshots=cluster.count_snapshots() - before)
    bench.require(all(map(any, bench.samples["large.snapshots"].values())), "large: a system made no snapshot")


def million(bench: Bench) -> None:
    put, get = replace(BATCHED_PUT, keys=1000000), replace(BATCHED_GET, keys=1000000)
    for system in bench.alternate(OURS, BASE):
        with Consens(bench.builds[system]) as cluster:
            preload(cluster, BATCHED_GET)
            bench.measure("thousand_get", system, cluster, BATCHED_GET)
            bench.measure("thousand_put", system, cluster, BATCHED_PUT)
            preload(cluster, replace(put, clients=64))
            bench.measure("million_put", system, cluster, put)
            # Idle nodes start a snapshot, one each second. Its cost is not that of the gets.
            time.sleep(len(cluster.nodes) + 0.2)
            wait_for("snapshots", lambda: not any(cluster.status(node)["disk"]["saving"] for node in cluster.nodes))
            bench.measure("million_get", system, cluster, get)
            bench.add("million", system, memory_mb=max(map(cluster.resident_mb, cluster.nodes)))
            follower = (cluster.leader + 1) % len(cluster.nodes)
            cluster.kill(follower)
            begun = time.monotonic()
            cluster.start(follower)
            wait_for("a linearizable read", lambda: fetch(cluster.ports[follower], "/bench-00999999"))
            bench.add("million", system, start_ms=(time.monotonic() - begun) * 1e3)


def failover(bench: Bench) -> None:
    for system in bench.alternate(OURS, BASE):
        with Consens(bench.builds[system]) as cluster:
            for _ in range(2):
                leader = cluster.leader
                first, second = (port for port in cluster.ports if port != cluster.ports[leader])
                output = run(BUILD / "loadtest-failover", "--leader-pid", cluster.processes[leader].pid,
                             "--port-a", first, "--port-b", second)
                bench.add("failover", system, ms=read_figure(r"kill_to_ack_us=(\d+)", output) / 1e3)
                cluster.kill(leader)
                cluster.start(leader)
                cluster.await_leader()


def members(bench: Bench) -> None:
    for _ in range(WALKS * bench.runs):
        with Changing(bench.builds[OURS]) as cluster, contextlib.ExitStack() as stack:
            load = CheckedLoad(stack, cluster)
            load.take_longest_ms()
            must_stop = threading.Event()
            probe = stack.enter_context(ThreadPoolExecutor()).submit(probe_disk, cluster.directory, must_stop)
            stack.callback(must_stop.set)
            for step in cluster.walk():
                pause_ms = load.take_longest_ms()
                bench.add("members", OURS, **{step: pause_ms, "any": pause_ms})
        bench.add("members", OURS, sync_ms=probe.result())
    bench.add("members", OURS, longest_ms=max(bench.samples.pop("members.any")[OURS]))


def secure(bench: Bench) -> None:
    for system in bench.alternate("secure", "plain"):
        with (SecureConsens if system == "secure" else Consens)(bench.builds[OURS]) as cluster:
            preload(cluster, BATCHED_GET)
            for row, workload in {"put": BATCHED_PUT, "http_get": HTTP_GET}.items():
                bench.measure(f"secure_{row}", system, cluster, workload)


def with_etcd_api(bench: Bench, system: str, **settings: str) -> Cluster:
    return Etcd() if system == "etcd" else Consens(bench.builds[system], has_etcd_api=True, **settings)


def with_tls(bench: Bench, system: str, **settings: str) -> Cluster:
    return TlsEtcd(None if system == "etcd" else bench.builds[system], **settings)


def etcd(bench: Bench) -> None:
    workloads = {"grpc_put_1": replace(GRPC_PUT, clients=1), "grpc_put_64": replace(GRPC_PUT, clients=64),
                 "grpc_put": GRPC_PUT, "grpc_get": GRPC_GET, "grpc_watch": FAN_OUT,
                 "json_put": Workload("etcd", "put", 64)}
    for system in bench.alternate(OURS, "etcd"):
        with with_etcd_api(bench, system) as cluster:
            preload(cluster, replace(GRPC_PUT, clients=64))
            for row, workload in workloads.items():
                bench.measure(row, system, cluster, workload)


def tls(bench: Bench) -> None:
    workloads = {"get_64": SPREAD_GET, "get": GRPC_GET, "list": LIST, "handshake": HANDSHAKE, "watch": FAN_OUT,
                 "put_1": replace(GRPC_PUT, clients=1), "put": GRPC_PUT}
    with with_tls(bench, OURS) as ours, with_tls(bench, "etcd") as theirs:
        for cluster, workload in itertools.product((ours, theirs), (GRPC_GET, LIST)):
            write_keys(cluster, workload)
        for row, workload in workloads.items():
            for system in bench.alternate(OURS, "etcd"):
                outcome = generate(ours if system == OURS else theirs, workload, bench.seconds,
                                   warmup_s=WARMUP_S + HANDSHAKE_S * workload.connections)
                bench.record(f"tls_{row}", system, outcome)


def threads(bench: Bench) -> None:
    """The loads with 1,024 in flight only serve the calculation for larger machines."""
    plain = {"get_64": SPREAD_GET, "list": LIST, "watch": FAN_OUT,
             "get": replace(GRPC_GET, connections=8), "put": replace(GRPC_PUT, connections=8)}
    settings = {OURS: {"CONSENS_THREADS": str(FRONT_THREADS)}, "etcd": {}, BASE: {}}
    for start, workloads in ((with_etcd_api, plain), (with_tls, {"handshake": HANDSHAKE})):
        with contextlib.ExitStack() as stack:
            clusters = {system: stack.enter_context(start(bench, system, **own)) for system, own in settings.items()}
            engines = {system: find_engine(each) for system, each in clusters.items() if isinstance(each, Consens)}
            for cluster, workload in itertools.product(clusters.values(), (GRPC_GET, LIST)):
                write_keys(cluster, workload)
            for row, workload in workloads.items():
                for system in bench.alternate(*([OURS] if row in ("get", "put") else clusters)):
                    outcome = generate(clusters[system], workload, bench.seconds)
                    figures = {} if system == "etcd" else split_threads(
                        clusters[system], outcome, engines.get(system, ""), FRONT_THREADS if system == OURS else 1)
                    bench.record(f"threads_{row}", system, outcome, **figures)
                count_cores(bench, f"threads_{row}")


def count_cores(bench: Bench, row: str) -> None:
    """With so many cores, and perfect scaling, etcd would serve as much as the busiest thread of consens allows."""
    for system, busiest in bench.samples[f"{row}.busiest_us"].items():
        for etcd_us, busiest_us in zip(bench.samples[f"{row}.leader_us"].get("etcd", []), busiest):
            bench.add(row, system, cores=etcd_us / busiest_us)


def grpc(bench: Bench) -> None:
    workloads = {"get_1": replace(GRPC_GET, clients=1), "get": GRPC_GET,
                 "put_64": replace(GRPC_PUT, clients=64, connections=1)}
    with bench.both_releases(has_etcd_api=True) as clusters:
        for cluster in clusters.values():
            write_keys(cluster, GRPC_GET)
        for row, workload in workloads.items():
            for system in bench.interleave(OURS, BASE):
                bench.record(f"release_{row}", system, generate(clusters[system], workload, bench.slice_seconds))


def scale(bench: Bench) -> None:
    """The larger size runs once. etcd is spared its ten million keys, for which it needs 8 GB."""
    def start(system: str) -> Cluster:
        return Etcd(1, retention="1h") if system == "etcd" else Consens(bench.builds[OURS], 1, has_etcd_api=True)

    tenth = bench.scale_mb // 10
    for system in bench.alternate(OURS, "etcd"):
        with start(system) as node:
            bench.add("tenth", system, **measure_objects(node, tenth))
    for row, system, measure, megabytes in (
            ("full", OURS, measure_objects, 10 * tenth), ("full", "etcd", measure_objects, 10 * tenth),
            ("tenth", OURS, measure_pages, tenth), ("tenth", "etcd", measure_pages, tenth),
            ("full", OURS, measure_pages, 10 * tenth)):
        print(f"  {measure.__name__}, {megabytes} MB: {system}", file=sys.stderr)
        with start(system) as node:
            bench.add(row, system, **measure(node, megabytes))
    bench.add("full", OURS, size_mb=10 * tenth)


def warm_free_memory() -> None:
    """A virtual machine may return free pages to its host, which makes their next use ten times dearer."""
    with mmap.mmap(-1, WARM_BYTES, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS) as memory:
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory[::mmap.PAGESIZE] = bytes(WARM_BYTES // mmap.PAGESIZE)


def history(bench: Bench) -> None:
    """Both nodes get their load at once: on a busy machine, even adjacent turns differ several times over."""
    workloads = {"batched": replace(BATCHED_PUT, keys=100_000), "http": replace(HTTP_PUT, keys=100_000)}
    with Consens(bench.builds[OURS], 1, False, **LONG_HISTORY) as full, Consens(bench.builds[OURS], 1) as default:
        nodes = {"full": full, "default": default}
        for node in nodes.values():
            preload(node, workloads["batched"])
        fill(full, workloads["batched"])
        for row, workload in workloads.items():
            for _ in range(bench.runs * SLICES):
                with ThreadPoolExecutor() as pool:
                    turns = {system: pool.submit(generate, node, workload, bench.slice_seconds)
                             for system, node in nodes.items()}
                for system, turn in turns.items():
                    bench.record(f"history_{row}", system, turn.result())
                bench.add(f"history_{row}", "full", ratio=turns["full"].result().rate / turns["default"].result().rate)
        for system, node in nodes.items():
            bench.add("history", system, **measure_restart(node))


def cost(bench: Bench) -> None:
    """Among 100 million possible keys, nearly every put creates one."""
    for has_port, (kind, keys) in itertools.product((False, True), {"old": 1000, "new": 100000000}.items()):
        workloads = {"etcd": BATCHED_PUT, "grpc": GRPC_PUT} if has_port else {"plain": BATCHED_PUT}
        for name, workload in workloads.items():
            with Consens(bench.builds[OURS], 1, has_port) as ours, \
                    Consens(bench.builds[BASE], 1, has_port) as earlier:
                seeds = {OURS: itertools.count(1), BASE: itertools.count(1)}
                for system in bench.interleave(OURS, BASE):
                    warm_free_memory()
                    outcome = generate(ours if system == OURS else earlier, replace(workload, keys=keys),
                                       bench.slice_seconds, seed=next(seeds[system]))
                    bench.record(f"cost_{name}_{kind}", system, outcome)


def overload(bench: Bench) -> None:
    """The open loop has more requests in flight than a node admits, and warms up until its queues are full."""
    workloads = {"ZeroMQ": (replace(BATCHED_PUT, clients=64), 1024), "HTTP": (replace(HTTP_PUT, clients=256), 12000)}
    for system in bench.alternate(*workloads):
        workload, clients = workloads[system]
        with Consens(bench.builds[OURS]) as cluster:
            peak = generate(cluster, workload, bench.seconds)
            bench.record("peak", system, peak)
            due = round(10 * peak.report["throughput"])
            outcome = generate(cluster, replace(workload, clients=clients), bench.seconds, "--rate", due, warmup_s=2.5)
        report, refusals = outcome.report, outcome.report["refusals"]
        bench.add("overload", system, due=due, sent=due - report["unsent"] / bench.seconds, served=report["throughput"],
                  refused=refusals["count"] / bench.seconds, unsent=report["unsent"] / bench.seconds,
                  lost=(report["failed"] - refusals["count"]) / bench.seconds, election=int(outcome.has_election))
        if refusals["count"] > 0:
            bench.add("overload", system, p50_ms=refusals["p50_us"] / 1e3, p99_ms=refusals["p99_us"] / 1e3)


def churn(cluster: Cluster, must_stop: threading.Event) -> tuple[int, int]:
    """Writes 500 keys a second under leases of 2 s. Returns the numbers of expired keys and of deleted files."""
    def call(path: str, **body: object) -> dict[str, str]:
        return json.loads(fetch(cluster.etcd_ports[cluster.leader], "/v3/" + path, body))

    def encode(key: str) -> str:
        return base64.b64encode(key.encode()).decode()

    numbers = itertools.count()
    files: set[str] = set()
    due = time.monotonic()
    while not must_stop.wait(due - time.monotonic()):
        lease = call("lease/grant", TTL=2)["ID"]
        call("kv/txn", success=[{"request_put": {"key": encode(f"leased/{next(numbers)}"), "lease": lease}}
                                for _ in range(100)])
        files |= cluster.list_files()
        due += 0.2
    left = call("kv/range", key=encode("leased/"), range_end=encode("leased0"), count_only=True).get("count", "0")
    return next(numbers) - int(left), len(files - cluster.list_files())


def neighbors(bench: Bench) -> None:
    for name, load in LOADS.items():
        for system in (OURS,) if load.front == "http" else (OURS, "etcd"):
            with Consens(BUILD, has_etcd_api=True) if system == OURS else Etcd() as cluster:
                ballot, at = cluster.ballot(), cluster.nodes[cluster.leader - load.is_forwarded]
                node = Node(cluster.processes[at].pid, cluster.ports[at], cluster.etcd_ports[at])
                figures = measure_neighbor(name, node, NEIGHBOR_SECONDS)
                if system == OURS:
                    bench.require(not figures["failed"], f"neighbors, {name}: small requests failed")
                    bench.require(cluster.ballot() == ballot, f"neighbors, {name}: there was an election")
            print(f"  {name}: {system}", file=sys.stderr)
            bench.add(f"neighbor_{name}", system, **figures)
            bench.add(f"neighbor_{name}", f"{system}, p99, ms", cells=figures["p99_ms"])
            bench.add(f"neighbor_{name}", f"{system}, lost leases", cells=figures["lost"])


def gray(bench: Bench) -> None:
    """The samples also include the saved trials of the faults that were not selected."""
    stores = {name: Store(ETCD) if name == "etcd" else Store(bench.builds[name] / "consens", "etcd")
              for name in {OURS, "etcd", *bench.gray.stores}}
    bench.problems += measure_trials(bench.gray, stores, bench.runs)
    for trial in itertools.starmap(Trial, itertools.product(FAULTS, stores, range(bench.runs))):
        row, figures = f"gray_{trial.fault}", stores[trial.store].read(trial)
        if figures:
            bench.require(not figures["lost_writes"], f"{trial}: acknowledged writes were lost")
            bench.add(row, f"{trial.store}, gap, s", cells=round(figures["gap_s"], 2))
            bench.add(row, f"{trial.store}, lost leases", cells=figures["lost_by_etcdctl"] + figures["lost_by_others"])
        elif trial.store != BASE:
            bench.missing.append(str(trial))


def stalls(bench: Bench) -> None:
    workload = replace(GRPC_PUT, keys=100000)
    for system in (OURS, "etcd"):
        print(f"  {bench.stall_seconds:g} s: {system}", file=sys.stderr)
        with with_etcd_api(bench, system) as cluster, ThreadPoolExecutor() as pool:
            peak = generate(cluster, workload, 3 * bench.seconds, "--preload")
            bench.record("stall_peak", system, peak)
            before = cluster.count_snapshots()
            must_stop = threading.Event()
            background = pool.submit(churn, cluster, must_stop)
            try:
                outcome = generate(cluster, workload, bench.stall_seconds, "--timeout", "60s",
                                   "--rate", round(peak.report["throughput"] / 2))
            finally:
                must_stop.set()
            report, latency = outcome.report, outcome.report["latency"]["all"]
            bench.record("stall", system, outcome)
            bench.add("stall", system, p50_ms=latency["p50_us"] / 1e3, p999_ms=latency["p99.9_us"] / 1e3,
                      longest_ms=max(latency["max_us"] / 1e3, report["unsent_wait_ms"]))
            for second, _, _, _, max_us, _ in report["moments"]:
                bench.add("timeline", system, second=second, longest_ms=max_us / 1e3)
            expired, deleted = background.result()
            snapshots = cluster.count_snapshots() - before
        bench.add("stall", system, snapshots=snapshots, expired=expired, deleted=deleted,
                  election=int(outcome.has_election))
        bench.require(snapshots and expired, f"stall, {system}: {snapshots:.0f} snapshots and {expired} expired keys")


GROUPS: dict[str, Callable[[Bench], None]] = {group.__name__: group for group in (
    puts, requests, library, watches, large, million, failover, members, secure, etcd, tls, threads, grpc, scale,
    cost, history, overload, neighbors, gray, stalls)}

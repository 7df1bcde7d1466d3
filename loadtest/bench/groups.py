"""The measurements. Each group is a function that adds samples to a Bench."""
import base64
import contextlib
import itertools
import json
import math
import mmap
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from pathlib import Path
from statistics import mean, median
from typing import Callable, Iterable, Iterator, Mapping, Optional

import tails as tail
from clusters import (ETCD, OUT, QUIET, C, Cluster, Consens, Etcd, Failure, Redis, SecureConsens, TlsEtcd, fetch,
                      find_version, read_figure, run, wait_for)
from disks import on_modelled_disks
from gray import Plan, Store, Trial, measure_trials
from gray_faults import FAULTS
from history import SETTINGS as LONG_HISTORY, fill, measure_restart
from links import ROUND_TRIP_US, Distant, Traffic, calibrate_delay_us, measure_relay_us, measure_round_trip_us
from load import BUILD, Outcome, Workload, find_warmup_s, generate, preload, write_keys
from members import Changing, CheckedLoad, probe_disk
from mixed import GRID, LONG_TRIP_MS, SETTLE_S, Cell, MixedPlan
from neighbors import LOADS, Node, measure as measure_neighbor
from scale import measure_objects, measure_pages
from survey import SECTIONS, Family, Job, Section
from survey_jobs import fill as fill_prefix, write_inputs
from survey_pieces import Piece, Pieces
from survey_stores import SETUPS, Store as SurveyedStore, make_store
from turns import Tally, order, pair_ratios, read_clocks, take_turns
from waits import ON_SLOW_DISKS, ON_SLOW_LINKS, SYNC_MS, SYNC_REPEATS, TRIP_MS, SlowDisks, count_waits

OURS, BASE = "consens", "earlier"
TWIN = "same build"  # a second cluster of OURS: any difference between them is noise
NOISE = "noise"  # the head of a column of ratios to TWIN
BARE = "bare write"  # in the turns of OURS
STORES = (OURS, "etcd", BASE)
BUILDS = (OURS, BASE, TWIN)
TAILED = (OURS, BASE, "etcd", TWIN)
PLACES = {"leader": "at the leader", "follower": "at a follower"}
IDLE_AFTER_S, IDLE_S = 3, 50  # heartbeats slow down first; consens saves its times every 50 s
IDLE_START_S = 9  # consens writes once more 10 s after its start, which must not count as a daily cost
RETRIES_S = 330  # an idempotency key lives for 300 s
NEIGHBOR_SECONDS = 8  # of a heavy load, at most
SHORTEST_TURN_S = 0.1  # that the load generator takes
SURVEY_TURN_SHARE = 0.2  # of TURN_SECONDS. One request at a time is steady sooner than a full load
WALKS = 3  # through all changes of members, per run

BATCHED_PUT = Workload("zeromq", "put", 16, 64)
BATCHED_GET = Workload("zeromq", "get", 16, 64)
LARGE_PUT = Workload("zeromq", "put", 16, value_bytes=65536)
HTTP_PUT = Workload("http", "put", 64)
HTTP_GET = Workload("http", "get", 64)
GRPC_PUT = Workload("grpc", "put", 1024)
GRPC_GET = Workload("grpc", "get", 1024)
LONE_PUT = Workload("grpc", "put", 1)
LONE_GET = Workload("grpc", "get", 1)
SPREAD_GET = Workload("grpc", "get", 64, connections=64)
FAN_OUT = Workload("grpc", "put", 1, connections=50, watchers=500)
LIST = Workload("grpc", "list", 8, keys=500, value_bytes=2000, connections=8, prefix="list-")
HANDSHAKE = Workload("grpc", "connect", 32, connections=32)
STEADY_PUTS, STEADY_MAX_S = 8000, 60  # large ones, enough for two snapshots
FLOOD_WARMUP_S = 2.5
SHORT_TAIL_SHARE = 3  # a turn of `half` or `watchers` takes a third of TAIL_SECONDS
FRONT_THREADS = 4  # in the group `threads`
WARM_BYTES = 256 << 20  # more than a node takes in one turn

Figures = dict[str, float]


@dataclass
class Bench:
    turn_seconds: float
    rounds: int
    seconds: float
    runs: int
    tail_seconds: float
    scale_mb: int
    gray: Plan
    mixed: MixedPlan
    survey: re.Pattern[str]  # selects its jobs
    builds: dict[str, Path]  # of BUILDS
    samples: dict[str, dict[str, list[float]]] = field(default_factory=dict)  # by figure, then by system
    problems: list[str] = field(default_factory=list)
    missing: list[str] = field(default_factory=list)  # runs that a published table would need
    warmups_s: dict[str, float] = field(default_factory=dict)  # by row: all use the slowest system's warm-up
    tally: Tally = field(default_factory=Tally)

    def alternate(self, *systems: str) -> Iterator[str]:
        """The runs of a figure that is not a rate, such as the time of a failover."""
        for number in range(self.runs):
            for system in order(systems, number):
                print(f"  run {number + 1} of {self.runs}: {system}", file=sys.stderr)
                yield system

    def find_build(self, system: str) -> Optional[Path]:
        return None if system == "etcd" else self.builds[system]

    def both_releases(self, size: int = 3,
                      has_etcd_api: bool = False) -> contextlib.AbstractContextManager[dict[str, Consens]]:
        return running((OURS, BASE), lambda system: Consens(self.builds[system], size, has_etcd_api))

    def add(self, row: str, system: str, **figures: float) -> None:
        for name, value in figures.items():
            self.samples.setdefault(f"{row}.{name}", {}).setdefault(system, []).append(round(value, 3))

    def find_ratios(self, figure: str, other: str) -> list[float]:
        return pair_ratios(self.samples[figure][OURS], self.samples[figure][other])

    def require(self, condition: object, problem: str) -> None:
        if not condition:
            self.problems.append(problem)

    def read(self, row: str, system: str, outcome: Outcome) -> Figures:
        """A failed request invalidates the results even if its turn is dropped."""
        report = outcome.report
        self.require(report["failed"] == 0, f"{row}, {system}: requests failed: {report['results']}")
        return {"rate": outcome.rate, "p99_ms": report["latency"]["all"]["p99_us"] / 1e3, "cpu_us": outcome.cpu_us,
                "threads": len(outcome.threads_us), "leader_us": outcome.leader_us,
                "busiest_us": max(outcome.threads_us.values()),
                "written_bytes": outcome.written_bytes, "election": int(outcome.has_election)}

    def record(self, row: str, system: str, figures: Figures) -> None:
        """After an election, the load may no longer go to the leader."""
        self.require(not figures.get("election"), f"{row}, {system}: there was an election")
        self.add(row, system, **figures)

    def compare(self, row: str, systems: Iterable[str], turn: Callable[[str], Figures], rounds: int = 0) -> None:
        """Samples with the same index come from the same round, which lets the tables pair them."""
        for results in take_turns(list(systems), turn, rounds or self.rounds, self.tally):
            for system, figures in results.items():
                self.record(row, system, figures)
        rates = {system: median(each) for system, each in self.samples[f"{row}.rate"].items()}
        self.require(all(rates.values()), f"{row}: a system served nothing in most turns. Raise TURN_SECONDS")
        print(f"  {row}:", ", ".join(f"{system} {rate:.0f}/s" for system, rate in rates.items()), file=sys.stderr)

    def turn(self, row: str, system: str, cluster: Cluster, workload: Workload, seed: int = 1) -> Figures:
        cluster.await_leader()  # it may have changed during the turns of the others
        warmup_s = self.warmups_s[row] = max(self.warmups_s.get(row, 0), find_warmup_s(cluster, workload))
        outcome = generate(cluster, workload, self.turn_seconds, warmup_s=warmup_s, seed=seed)
        return self.read(row, system, outcome)

    def measure(self, row: str, clusters: Mapping[str, Cluster], workload: Workload) -> None:
        self.compare(row, clusters, lambda system: self.turn(row, system, clusters[system], workload))

    def measure_big(self, row: str, clusters: Mapping[str, Consens], workload: Workload) -> None:
        """The snapshot of a big store outlasts its turn, and must not slow down the next store."""
        seeds = itertools.count(1)

        def turn(system: str) -> Figures:
            for cluster in clusters.values():
                cluster.await_snapshots()
            return self.turn(row, system, clusters[system], workload, next(seeds))

        self.compare(row, clusters, turn)


@contextlib.contextmanager
def running(systems: Iterable[str], start: Callable[[str], C]) -> Iterator[dict[str, C]]:
    """Each cluster is created once the one before it runs, or both would choose the same free ports."""
    with contextlib.ExitStack() as stack:
        yield {system: stack.enter_context(start(system)) for system in systems}


def set_redis_keys(redis: Cluster, count: float) -> Figures:
    """redis-benchmark takes a number of requests instead of a time."""
    count, before = math.ceil(count / 1024) * 1024, redis.total_cpu_us()
    output = run("redis-benchmark", "-h", "127.0.0.1", "-p", redis.ports[0], "-t", "set", "-c", 16, "-P", 64, "-d", 100,
                 "-r", 1000, "-n", count, "--csv")
    return {"rate": read_figure(r'^"SET","([\d.]+)"', output), "cpu_us": (redis.total_cpu_us() - before) / count}


def puts(bench: Bench) -> None:
    def turn(system: str) -> Figures:
        if system == "Redis":
            return set_redis_keys(redis, count)
        return bench.turn(f"put_{size}", system, clusters[system], BATCHED_PUT)

    for size in (1, 3, 5):
        with bench.both_releases(size) as clusters, Redis(1) as redis:
            count = set_redis_keys(redis, 50000)["rate"] * bench.turn_seconds
            bench.compare(f"put_{size}", [*clusters, *["Redis"] * (size < 5)], turn)


def requests(bench: Bench) -> None:
    workloads = {"single_put": Workload("zeromq", "put", 1024), "single_get": Workload("zeromq", "get", 1024),
                 "http_put": HTTP_PUT, "http_get": HTTP_GET, "http_put_1024": replace(HTTP_PUT, clients=1024)}
    with bench.both_releases() as clusters:
        for cluster in clusters.values():
            preload(cluster, BATCHED_GET)
        for row, workload in workloads.items():
            bench.measure(row, clusters, workload)


def noise(bench: Bench) -> None:
    with running((OURS, TWIN), lambda _: with_etcd_api(bench, OURS)) as clusters:
        bench.measure("noise", clusters, LONE_PUT)


def watches(bench: Bench) -> None:
    for system in bench.alternate(OURS, BASE):
        with Consens(bench.builds[system]) as cluster:
            output = run(BUILD / "loadtest-watching", "--port", cluster.ports[cluster.leader], "--endpoint",
                         cluster.endpoint("zeromq", cluster.leader), "--seconds", math.ceil(bench.seconds))
        bench.add("watch", system, event_ms=read_figure(r"^watch .* p50_us=(\S+)", output) / 1e3,
                  put_ms=read_figure(r"^put .* p50_us=(\S+)", output) / 1e3)


def large(bench: Bench) -> None:
    """The written bytes need a long run, which includes snapshots. It follows the turns, because a new log has no old
    segments, and its first snapshot comes early."""
    with bench.both_releases() as clusters:
        for row, workload in {"pod": replace(LARGE_PUT, value_bytes=7000), "large": LARGE_PUT}.items():
            for system, cluster in clusters.items():
                bench.read(row, system, generate(cluster, workload, bench.turn_seconds, "--preload"))
            bench.measure_big(row, clusters, workload)
        seconds = STEADY_PUTS / max(median(bench.samples["large.rate"][OURS]), STEADY_PUTS / STEADY_MAX_S)
        before = clusters[OURS].count_snapshots(clusters[OURS].leader)
        written = bench.read("large", OURS, generate(clusters[OURS], LARGE_PUT, seconds))["written_bytes"]
        snapshots = clusters[OURS].count_snapshots(clusters[OURS].leader) - before
    bench.add("large", OURS, amplification=written / LARGE_PUT.value_bytes, snapshots=snapshots)
    bench.require(snapshots, "large: there was no snapshot")


def million(bench: Bench) -> None:
    put, get = replace(BATCHED_PUT, keys=1000000), replace(BATCHED_GET, keys=1000000)
    with bench.both_releases() as clusters:
        for cluster in clusters.values():
            preload(cluster, BATCHED_GET)
        bench.measure("thousand_get", clusters, BATCHED_GET)
        bench.measure("thousand_put", clusters, BATCHED_PUT)
        for cluster in clusters.values():
            preload(cluster, replace(put, clients=64))
        bench.measure_big("million_put", clusters, put)
        # Idle nodes start a snapshot, one each second. Its cost is not that of the gets.
        time.sleep(len(clusters[OURS].nodes) + 0.2)
        bench.measure_big("million_get", clusters, get)
        for system, cluster in clusters.items():
            bench.add("million", system, memory_mb=max(map(cluster.resident_mb, cluster.nodes)))
        for system in bench.alternate(OURS, BASE):
            cluster = clusters[system]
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
    def start(system: str) -> Consens:
        return Consens(bench.builds[OURS]) if system == "plain" else SecureConsens(bench.builds[system])

    with running((OURS, "plain", BASE), start) as clusters:
        for cluster in clusters.values():
            preload(cluster, BATCHED_GET)
        bench.measure("secure_put", clusters, BATCHED_PUT)
        bench.measure("secure_http_get", clusters, HTTP_GET)


def with_etcd_api(bench: Bench, system: str, **settings: str) -> Cluster:
    return Etcd(**QUIET) if system == "etcd" else Consens(bench.builds[system], has_etcd_api=True, **settings)


def with_tls(bench: Bench, system: str, **settings: str) -> Cluster:
    return TlsEtcd(build=bench.find_build(system), **(QUIET if system == "etcd" else settings))


def can_do(job: Job, system: str, setup: str, versions: dict[str, str]) -> bool:
    def parse(version: str) -> list[int]:
        return list(map(int, version.split(".")))

    if setup not in job.setups or (job.is_of_no_store and system != OURS):
        return False
    return job.has_etcd if system == "etcd" else parse(versions[system]) >= parse(job.since)


def measure_family(bench: Bench, family: Family, stores: Mapping[str, SurveyedStore], versions: dict[str, str]) -> Piece:
    """A round has a turn for each job, setup and system. None is repeated: turns are too short to show steal time."""
    turns = {f"{job.name} {setup} {system}": (job, setup, system)
             for job, setup, system in itertools.product(family, SETUPS, STORES) if can_do(job, system, setup, versions)}
    for store in stores.values():
        store.await_leader()
    piece: Piece = {}
    for number in range(math.ceil(bench.rounds / family[0].pace)):
        for job, setup, system in (turns[name] for name in order(list(turns), number)):
            store = stores[f"{setup} {system}"]
            if job.keys:
                fill_prefix(store, job.keys)
            seconds = job.loop(store, max(bench.turn_seconds * SURVEY_TURN_SHARE, SHORTEST_TURN_S))
            piece.setdefault(f"{setup}_{job.name}.ms", {}).setdefault(system, []).append(round(seconds * 1e3, 4))
    return piece


def measure_section(bench: Bench, section: Section, families: list[Family], pieces: Pieces) -> None:
    def start(name: str) -> SurveyedStore:
        setup, system = name.split()
        return make_store(bench.find_build(system), setup, section.size)

    versions = {system: find_version(bench.builds[system] / "consens") for system in (OURS, BASE)}
    names = [f"{setup} {system}" for setup, system in itertools.product(SETUPS, STORES)
             if any(can_do(job, system, setup, versions) for family in families for job in family)]
    with running(names, start) as stores:
        for store in stores.values():
            write_inputs(store)
            for prefix in section.prefixes:
                fill_prefix(store, prefix)
        for family in families:
            before = read_clocks()
            pieces.pop(family[0].name, None)
            try:
                piece = pieces[family[0].name] = measure_family(bench, family, stores, versions)
            except (Failure, OSError) as error:  # the other jobs are still worth measuring
                bench.problems.append(f"survey, {family[0].name}: {error}")
                continue
            finally:
                pieces.save()
            for figure, times in piece.items():
                print(f"  {figure}:", ", ".join(f"{system} {median(ms):.4g}" for system, ms in times.items()),
                      file=sys.stderr)
            seconds, stolen = (new - old for new, old in zip(read_clocks(), before))
            print(f"    {seconds:.1f} s, {stolen / seconds:.0%} of them stolen by the host", file=sys.stderr)


def survey(bench: Bench) -> None:
    """The samples also include the saved ones of the jobs that were not selected."""
    pieces = Pieces((ETCD, *(bench.builds[system] / "consens" for system in (OURS, BASE))))
    for section in SECTIONS:
        if families := [family for family in section.families
                        if any(bench.survey.search(f"{section.name}/{job.name}") for job in family)]:
            measure_section(bench, section, families, pieces)
        for first, *_ in section.families:
            bench.samples |= pieces.get(first.name, {})
            bench.missing += [f"{section.name}/{first.name}"] * (first.name not in pieces)


def zones(bench: Bench) -> None:
    workloads = {"put_1": LONE_PUT, "get_1": LONE_GET, "get_64": replace(GRPC_GET, clients=64)}
    delay_us = calibrate_delay_us()
    trip_us = measure_round_trip_us(delay_us)
    if not math.isclose(trip_us, ROUND_TRIP_US, rel_tol=0.1):
        raise Failure(f"a relay's round trip is {trip_us:.0f} us, not {ROUND_TRIP_US}. Repeat it on a quiet machine")
    bench.add("zones", OURS, trip_ms=trip_us / 1e3)
    with running(STORES, lambda system: Distant(bench.find_build(system), delay_us)) as clusters:
        for cluster in clusters.values():
            write_keys(cluster, LONE_GET)
        for (row, workload), place in itertools.product(workloads.items(), PLACES):
            bench.measure(f"zones_{row}_{place}", clusters, replace(workload, is_at_follower=place == "follower"))
        for system, cluster in clusters.items():  # a get needs a round trip, and little else
            get_us = generate(cluster, LONE_GET, 1).report["latency"]["all"]["p50_us"]
            bench.require(get_us > 2 * delay_us, f"zones, {system}: a get took {get_us} us, so it missed the relays")


def trips(bench: Bench) -> None:
    """The stores mostly wait, so all are measured at once."""
    delay_us = TRIP_MS * 1000 // 2
    trip_ms = measure_round_trip_us(delay_us, pings=15) / 1e3
    with running(STORES, lambda system: Distant(bench.find_build(system), delay_us)) as clusters, \
            ThreadPoolExecutor() as pool:
        for _ in range(bench.runs):
            results = pool.map(lambda cluster: count_waits(cluster, ON_SLOW_LINKS, trip_ms), clusters.values())
            for system, figures in zip(clusters, results):
                bench.require(figures["put_leader"] >= 1, f"trips, {system}: a put missed the relays")
                bench.record("trips", system, figures)


def syncs(bench: Bench) -> None:
    with running(STORES, lambda system: SlowDisks(bench.find_build(system))) as clusters:
        for system in bench.alternate(*STORES):
            figures = count_waits(clusters[system], ON_SLOW_DISKS, SYNC_MS, SYNC_REPEATS)
            bench.require(figures["put_leader"] >= 1, f"syncs, {system}: a put waited for no delayed sync")
            bench.record("syncs", system, figures)


def measure_cell(bench: Bench, cell: Cell, clusters: Mapping[str, Cluster]) -> None:
    """All turns of a round have the same seed, and so the same sequence of gets and puts."""
    def load(system: str, seconds: float, seed: int) -> Figures:
        return cell.measure(clusters[system], bench.mixed.rate, seconds, seed)

    def load_all(seconds: float, seed: int) -> dict[str, Figures]:
        systems = order(BUILDS, seed)
        with ThreadPoolExecutor() as pool:
            return dict(zip(systems, pool.map(lambda system: load(system, seconds, seed), systems)))

    load_all(SETTLE_S, 0)
    for cluster in clusters.values():
        cluster.await_leader()
    turns = itertools.count()
    if cell.trip_ms >= LONG_TRIP_MS:
        rounds = [each["all"] for each in take_turns(
            ["all"], lambda _: load_all(2 * bench.turn_seconds, 1 + next(turns)), bench.rounds, bench.tally)]
    else:
        rounds = take_turns(BUILDS, lambda system: load(system, bench.turn_seconds, 1 + next(turns) // len(BUILDS)),
                            bench.rounds, bench.tally)
    for results in rounds:
        for system, figures in results.items():
            bench.record(cell.row, system, figures)


def mixed(bench: Bench) -> None:
    def describe(figure: str) -> str:
        ours, theirs = (median(bench.samples[f"{cell.row}.{figure}"][system]) for system in (OURS, BASE))
        return f"{ours:.2f} / {theirs:.2f}"

    relay_us = measure_relay_us()
    for cell in bench.mixed.cells:
        with running(BUILDS, lambda system: cell.make_cluster(bench.builds[system], relay_us)) as clusters:
            measure_cell(bench, cell, clusters)
        ratio, twins = (median(bench.find_ratios(f"{cell.row}.mean_ms", other)) for other in (BASE, TWIN))
        bench.add(cell.link, cell.disk, mixed=round(ratio, 2))
        bench.add(cell.link, NOISE, mixed=round(twins, 2))
        print(f"  {cell}: {ratio:.2f} (noise {twins:.2f}); {OURS} / {BASE}: gets {describe('get_ms')} ms, "
              f"puts {describe('put_ms')} ms, {describe('cores')} cores", file=sys.stderr)
    bench.missing += [str(cell) for cell in GRID if cell not in bench.mixed.cells]


def idle(bench: Bench) -> None:
    """Quiet stores do not disturb each other, so all are observed at once. The figures are an average follower's."""
    def read(cluster: Cluster, counter: Callable[[int], float]) -> float:
        return mean(counter(node) for node in cluster.nodes if node != cluster.leader)

    def observe(row: str, system: str) -> None:
        cluster = clusters[system]
        time.sleep(IDLE_AFTER_S)
        traffic, begun = Traffic(cluster), time.monotonic()
        cpu_us, written = read(cluster, cluster.cpu_us), read(cluster, cluster.written_bytes)
        time.sleep(IDLE_S)
        days = (time.monotonic() - begun) / (24 * 3600)
        bench.add(row, system, cpu_s=(read(cluster, cluster.cpu_us) - cpu_us) / 1e6 / days,
                  written_mb=(read(cluster, cluster.written_bytes) - written) / 1e6 / days,
                  memory_mb=read(cluster, cluster.resident_mb), bytes=traffic.bytes_per_s())

    def observe_all(row: str) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda system: observe(row, system), clusters))

    with running(STORES, lambda system: with_etcd_api(bench, system)) as clusters:
        time.sleep(IDLE_START_S)
        observe_all("idle")
        for cluster in clusters.values():
            port = cluster.etcd_ports[cluster.leader]
            lease = json.loads(fetch(port, "/v3/lease/grant", {"TTL": 60}))["ID"]
            fetch(port, "/v3/kv/put", {"key": base64.b64encode(b"leased").decode(), "lease": lease})
        observe_all("idle_lease")


def etcd(bench: Bench) -> None:
    workloads = {"grpc_put_64": replace(GRPC_PUT, clients=64), "grpc_put": GRPC_PUT, "grpc_get": GRPC_GET,
                 "follower_get_64": replace(GRPC_GET, clients=64, is_at_follower=True),
                 "grpc_watch_16": replace(FAN_OUT, clients=16), "json_put": Workload("etcd", "put", 64)}
    with running(STORES, lambda system: with_etcd_api(bench, system)) as clusters:
        for cluster in clusters.values():
            write_keys(cluster, GRPC_GET)
        for row, workload in workloads.items():
            bench.measure(row, clusters, workload)


def tls(bench: Bench) -> None:
    workloads = {"get_64": SPREAD_GET, "get": GRPC_GET, "list": LIST, "handshake": HANDSHAKE, "watch": FAN_OUT,
                 "put_1": LONE_PUT, "put": GRPC_PUT}
    with running(STORES, lambda system: with_tls(bench, system)) as clusters:
        for cluster, workload in itertools.product(clusters.values(), (GRPC_GET, LIST)):
            write_keys(cluster, workload)
        for row, workload in workloads.items():
            bench.measure(f"tls_{row}", clusters, workload)


def threads(bench: Bench) -> None:
    plain = {"get_64": SPREAD_GET, "list": LIST, "watch": FAN_OUT,
             "get": replace(GRPC_GET, connections=8), "put": replace(GRPC_PUT, connections=8)}
    for start, workloads in ((with_etcd_api, plain), (with_tls, {"handshake": HANDSHAKE})):
        with start(bench, OURS, CONSENS_THREADS=str(FRONT_THREADS)) as ours, start(bench, "etcd") as theirs:
            clusters = {OURS: ours, "etcd": theirs}
            for cluster, workload in itertools.product(clusters.values(), (GRPC_GET, LIST)):
                write_keys(cluster, workload)
            for row, workload in workloads.items():
                bench.measure(f"threads_{row}", clusters, workload)
                count_cores(bench, f"threads_{row}")


def count_cores(bench: Bench, row: str) -> None:
    """The cores that etcd would need, with perfect scaling, to match the limit of the busiest thread of consens."""
    for etcd_us, busiest_us in zip(bench.samples[f"{row}.leader_us"]["etcd"], bench.samples[f"{row}.busiest_us"][OURS]):
        bench.add(row, OURS, cores=etcd_us / busiest_us)


def scale(bench: Bench) -> None:
    """The larger size runs once. etcd skips the ten million keys, for which it needs 8 GB."""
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


def kubernetes(bench: Bench) -> None:
    script = Path(__file__).parents[2] / "tests/deploy/kubernetes/control_plane.sh"
    for system in bench.alternate(OURS, "etcd"):
        done = subprocess.run([script, "measure", "etcd" if system == "etcd" else "consens"], stdout=subprocess.PIPE, check=False,
                              env=os.environ | {"CONSENS": str(bench.builds[OURS] / "consens"),
                                                "ETCD_DIRECTORY": str(Path(shutil.which(ETCD) or ETCD).parent)})
        if done.returncode != 0:
            raise Failure(f"the control plane on {system} has failed")
        bench.add("plane", system, **json.loads(done.stdout))


def warm_free_memory() -> None:
    """A virtual machine may return free pages to its host, which makes their next use ten times slower."""
    with mmap.mmap(-1, WARM_BYTES, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS) as memory:
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory[::mmap.PAGESIZE] = bytes(WARM_BYTES // mmap.PAGESIZE)


def history(bench: Bench) -> None:
    """Both nodes get their load at once: on a busy machine, even adjacent turns differ several times over."""
    def load_both(_: str) -> dict[str, Figures]:
        with ThreadPoolExecutor() as pool:
            return dict(zip(nodes, pool.map(lambda system: bench.turn(row, system, nodes[system], workload), nodes)))

    workloads = {"batched": replace(BATCHED_PUT, keys=100_000), "http": replace(HTTP_PUT, keys=100_000)}
    with Consens(bench.builds[OURS], 1, False, **LONG_HISTORY) as full, Consens(bench.builds[OURS], 1) as default:
        nodes = {"full": full, "default": default}
        for node in nodes.values():
            preload(node, workloads["batched"])
        fill(full, workloads["batched"])
        for row, workload in workloads.items():
            for results in take_turns(["both"], load_both, bench.rounds, bench.tally):
                for system, figures in results["both"].items():
                    bench.record(f"history_{row}", system, figures)
            rates = bench.samples[f"history_{row}.rate"]
            for ratio in pair_ratios(rates["full"], rates["default"]):
                bench.add(f"history_{row}", "full", ratio=ratio)
        for system, node in nodes.items():
            bench.add("history", system, **measure_restart(node))


def retries(bench: Bench) -> None:
    """10,000 puts a second, each with a new idempotency key, for longer than the nodes keep their responses."""
    memory = {"CONSENS_LIMITS_MEMORY": "2457M"}  # three fifths of a budget of 4 GiB
    with Consens(bench.builds[OURS], 3, False, **memory) as cluster:
        outcome = generate(cluster, replace(HTTP_PUT, clients=240), RETRIES_S, "--idempotency-keys", "--rate", 10_000)
        figures = bench.read("retries", OURS, outcome)
        bench.add("retries", OURS, rate=figures["rate"], p99_ms=figures["p99_ms"], failed=outcome.report["failed"],
                  peak_mb=max(map(cluster.peak_mb, cluster.nodes)),
                  snapshots=cluster.count_snapshots(cluster.leader))


def cost(bench: Bench) -> None:
    """Among 100 million possible keys, nearly every put creates one."""
    def turn(system: str) -> Figures:
        warm_free_memory()
        return bench.turn(row, system, nodes[system], replace(workload, keys=keys), seed=next(seeds))

    seeds = itertools.count(1)
    for has_port, (kind, keys) in itertools.product((False, True), {"old": 1000, "new": 100000000}.items()):
        workloads = {"etcd": BATCHED_PUT, "grpc": GRPC_PUT} if has_port else {"plain": BATCHED_PUT}
        for name, workload in workloads.items():
            row = f"cost_{name}_{kind}"
            with bench.both_releases(1, has_port) as nodes:
                bench.compare(row, nodes, turn)


def flood(cluster: Cluster, workload: Workload, seconds: float, due: int) -> Figures:
    """The open loop has more requests in flight than a node admits, and warms up until its queues are full."""
    cluster.await_leader()
    outcome = generate(cluster, workload, seconds, "--rate", due, warmup_s=FLOOD_WARMUP_S)
    report, refusals = outcome.report, outcome.report["refusals"]
    figures = {"rate": outcome.rate, "sent": due - report["unsent"] / seconds, "refused": refusals["count"] / seconds,
               "lost": (report["failed"] - refusals["count"]) / seconds, "new_ballot": int(outcome.has_election)}
    if refusals["count"] > 0:
        figures.update(p50_ms=refusals["p50_us"] / 1e3, p99_ms=refusals["p99_us"] / 1e3)
    return figures


def overload(bench: Bench) -> None:
    """A turn takes seconds, so there are only as many rounds as runs."""
    def turn(system: str) -> Figures:
        if system != "peak":
            return flood(clusters[system], replace(workload, clients=clients), bench.seconds, due)
        clusters[OURS].await_leader()
        return bench.read(row, system, generate(clusters[OURS], workload, bench.seconds, warmup_s=0.5))

    workloads = {"ZeroMQ": (replace(BATCHED_PUT, clients=64), 1024), "HTTP": (replace(HTTP_PUT, clients=256), 12000)}
    for protocol, (workload, clients) in workloads.items():
        row = f"overload_{protocol}"
        with bench.both_releases() as clusters:
            due = round(10 * turn("peak")["rate"])
            bench.compare(row, ("peak", OURS, BASE), turn, bench.runs)
        for name in ("rate", "sent", "refused", "lost", "new_ballot", "p50_ms", "p99_ms"):  # a column per protocol
            values = bench.samples.get(f"{row}.{name}", {}).get(OURS, [])
            if name in ("rate", "sent", "refused"):
                values = pair_ratios(values, bench.samples[f"{row}.rate"]["peak"])
            for value in values:
                bench.add("overload", protocol, **{name: value})


def neighbors(bench: Bench) -> None:
    for name, load in LOADS.items():
        for system in (OURS,) if load.front == "http" else (OURS, "etcd"):
            with Consens(bench.builds[OURS], has_etcd_api=True) if system == OURS else Etcd() as cluster:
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


def take_fresh_turns(bench: Bench, systems: Iterable[str], start: Callable[[str], C]) -> Iterator[tuple[str, C]]:
    """A cluster that kept running would do its deferred work in the turn of another.
    Data on the disk stays until the last turn has ended, because a deletion can stall the disk."""
    with contextlib.ExitStack() as stack:
        for system in bench.alternate(*systems):
            cluster = stack.enter_context(start(system))
            yield system, cluster
            cluster.kill_all()
            if cluster.home != OUT:
                stack.close()


def add_tail(bench: Bench, row: str, system: str, figures: Figures, bare_curve: Optional[Figures] = None) -> None:
    """Here, failed requests are results, except for TWIN, which has no published column to show them."""
    bench.require(system != TWIN or not figures["failed"], f"{row}, {system}: requests failed")
    bench.add(row, system, **figures)
    if bare_curve and system == OURS:
        bench.add(row, BARE, **bare_curve)
    print("   ", ", ".join(f"{name} {value:.4g}" for name, value in figures.items() if not name.startswith("at_")),
          file=sys.stderr)


def tails(bench: Bench) -> None:
    for system, cluster in take_fresh_turns(bench, TAILED, lambda system: with_etcd_api(bench, system)):
        tail.fill(cluster, tail.SMALL)
        add_tail(bench, "tails", system, *tail.measure_beside_probe(cluster, tail.SMALL, bench.tail_seconds))


def gigabyte(bench: Bench) -> None:
    """A cluster takes 12 GB of disk, so it is deleted at once. The next one's preload absorbs that."""
    for system in bench.alternate(*TAILED):
        with with_etcd_api(bench, system) as cluster:
            tail.fill(cluster, tail.LARGE)
            if isinstance(cluster, Consens):
                tail.bring_snapshot_near(cluster, tail.LARGE)
                before = tail.count_begun_snapshots(cluster)
            figures, bare_curve = tail.measure_beside_probe(cluster, tail.LARGE, bench.tail_seconds)
            if isinstance(cluster, Consens):
                figures["snapshots"] = tail.count_begun_snapshots(cluster) - before
            add_tail(bench, "gigabyte", system, figures, bare_curve)


def watchers(bench: Bench) -> None:
    for system, cluster in take_fresh_turns(bench, TAILED, lambda system: with_etcd_api(bench, system)):
        events, others = tail.measure_watchers(cluster, bench.tail_seconds / SHORT_TAIL_SHARE)
        add_tail(bench, "watchers", system, events | {name: events[name] + others[name] for name in ("unsent", "failed")}
                 | {"others_p99_ms": others["p99_ms"], "others_p99.9_ms": others["p99.9_ms"]})


def with_modelled_disks(bench: Bench, system: str) -> Cluster:
    return on_modelled_disks(with_etcd_api(bench, system), tail.DISK_SYNC_MS, tail.DISK_MB_PER_S)


def offer_on_modelled_disks(bench: Bench, row: str, workload: Workload, rate: int, seconds: float) -> None:
    for system, cluster in take_fresh_turns(bench, BUILDS, lambda system: with_modelled_disks(bench, system)):
        tail.fill(cluster, workload)
        add_tail(bench, row, system, tail.summarize(tail.offer(cluster, workload, rate, seconds).report))


def disks(bench: Bench) -> None:
    offer_on_modelled_disks(bench, "disks", tail.SMALL, tail.RATE, bench.tail_seconds)


def half(bench: Bench) -> None:
    """All builds get the same load: half of the earlier release's peak."""
    with with_modelled_disks(bench, BASE) as cluster:
        tail.fill(cluster, tail.ONLY_PUTS)
        peak = bench.read("half", BASE, generate(cluster, tail.ONLY_PUTS, bench.seconds, warmup_s=tail.WARMUP_S))["rate"]
    if peak < 2:
        raise Failure("the earlier release served nothing")
    bench.add("half", OURS, offered=round(peak / 2))
    offer_on_modelled_disks(bench, "half", tail.ONLY_PUTS, round(peak / 2), bench.tail_seconds / SHORT_TAIL_SHARE)


def stops(bench: Bench) -> None:
    """The nodes mostly wait for their disks, so all are measured at once."""
    def start(system: str) -> Consens:
        node = Consens(bench.builds[system], 1, has_etcd_api=True)
        return on_modelled_disks(node, tail.DISK_SYNC_MS, tail.SLOW_DISK_MB_PER_S, tail.SWITCH)

    with running(BUILDS, start) as nodes, ThreadPoolExecutor() as pool:
        for system, figures in zip(nodes, pool.map(tail.measure_stops, nodes.values())):
            add_tail(bench, "stops", system, figures)


GROUPS: dict[str, Callable[[Bench], None]] = {group.__name__: group for group in (
    noise, survey, zones, trips, syncs, mixed, idle, puts, requests, watches, large, million,
    failover, members, secure, etcd, tls, threads, scale, kubernetes, cost, history, retries, overload, neighbors, gray,
    tails, gigabyte, watchers, disks, half, stops)}

"""Tail latency under an open loop, and a bare synced write beside it, which shows the machine's own stalls."""
import math
import os
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any, Iterable

from clusters import Cluster, Consens, Failure
from disks import MEMORY
from load import Outcome, Workload, generate, preload

RATE = 4000  # a second
SMALL = Workload("grpc", "put=1,get=1", 1024, keys=100_000)
LARGE = replace(SMALL, keys=145_000, value_bytes=7000)
ONLY_PUTS = replace(SMALL, mix="put")
WATCHED, WATCHED_RATE = Workload("grpc", "put", 64, connections=50, watchers=500, prefix="watched-"), 100
UNWATCHED, UNWATCHED_RATE = Workload("grpc", "put", 1024), 500
BULK, BULK_RATE = replace(LARGE, mix="put", keys=29_000), 1400  # 200 MB, and 10 MB a second
DISK_MB_PER_S, SLOW_DISK_MB_PER_S, DISK_SYNC_MS = 125, 32, 0.3
SWITCH = "slow"  # the file that makes a modelled disk slow
STOP_S, BULK_S = 0.3, 30  # the load generator's timeline then has intervals of 100 ms
BULK_ROOM_BYTES = 8 << 30  # more than capacity.md asks for writing without pauses
WARMUP_S = 1
FILLED_RATE = 100
TIMEOUT = "30s"
SERVED_MIN = 0.95  # of the offered load. Below it, a percentile would only measure the length of the turn
REWRITTEN = 0.95  # of the keys. consens takes a snapshot once its log has twice the size of the data
PROBE_EVERY_S, PROBE_BYTES = 0.005, 4096
PLOTTED = (50, 99.91)  # percent

Figures = dict[str, float]


def fill(cluster: Cluster, workload: Workload) -> None:
    """A slow load follows the preload: at full speed, even a short one could make a snapshot due."""
    generate(cluster, replace(workload, mix="put", clients=256), 0.1, "--preload", "--rate", FILLED_RATE,
             "--timeout", TIMEOUT, warmup_s=0)


def bring_snapshot_near(cluster: Cluster, workload: Workload) -> None:
    """After fill(), a turn would otherwise need minutes to meet a snapshot."""
    fill(cluster, replace(workload, keys=round(REWRITTEN * workload.keys)))


def count_begun_snapshots(cluster: Consens) -> float:
    return sum(cluster.status(node)["disk"]["saving"] + cluster.count_snapshots(node) for node in cluster.nodes)


def offer(cluster: Cluster, workload: Workload, rate: int, seconds: float, warmup_s: float = WARMUP_S) -> Outcome:
    return generate(cluster, workload, seconds, "--rate", rate, "--timeout", TIMEOUT, warmup_s=warmup_s)


def summarize(report: dict[str, Any], kind: str = "put") -> Figures:
    """The latencies are infinite if the store fell behind. The curve's figures are named at_PERCENT."""
    served = report["throughput"] / report["rate"]
    latency = report["latency"][kind]
    times_us = {f"{name}_ms": latency[f"{name}_us"] for name in ("p50", "p99", "p99.9", "max")}
    times_us |= {f"at_{percent}": us for percent, us in latency["curve"] if PLOTTED[0] <= percent <= PLOTTED[1]}
    return ({name: us / 1e3 if served >= SERVED_MIN else math.inf for name, us in times_us.items()} |
            {"served_percent": round(100 * served), "unsent": report["unsent"], "failed": report["failed"]})


def probe_disk(directory: Path, must_stop: threading.Event) -> list[float]:
    """Sorted times in ms. Like a put, a write is timed from when it was due, and one sync covers all that are due."""
    times_ms: list[float] = []
    file = os.open(directory / "probe", os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
    try:
        os.pwrite(file, bytes(PROBE_BYTES), 0)
        due = time.monotonic() + WARMUP_S
        while not must_stop.wait(due - time.monotonic()):
            begun = time.monotonic()
            os.pwrite(file, bytes(PROBE_BYTES), 0)
            ended = time.monotonic()
            while due <= begun:
                times_ms.append((ended - due) * 1e3)
                due += PROBE_EVERY_S
    finally:
        os.close(file)
    return sorted(times_ms)


def find_percentiles(times_ms: list[float], names: Iterable[str]) -> Figures:
    return {name: times_ms[math.ceil(float(name.removeprefix("at_")) / 100 * len(times_ms)) - 1]
            for name in names if name.startswith("at_")}


def measure_beside_probe(cluster: Cluster, workload: Workload, seconds: float) -> tuple[Figures, Figures]:
    """The store's figures, and the curve of the bare write."""
    must_stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        probe = pool.submit(probe_disk, cluster.directory, must_stop)
        try:
            outcome = offer(cluster, workload, RATE, seconds)
        finally:
            must_stop.set()
    times_ms, figures = probe.result(), summarize(outcome.report)
    if not times_ms:
        raise Failure("no bare write ended during a turn. Raise TAIL_SECONDS")
    bare_ms = find_percentiles(times_ms, ["at_99.9"])["at_99.9"]
    return (figures | {"get_ms": summarize(outcome.report, "get")["p99.9_ms"], "bare_ms": bare_ms,
                       "over_bare": figures["p99.9_ms"] / bare_ms, "election": int(outcome.has_election)},
            find_percentiles(times_ms, figures))


def measure_watchers(cluster: Cluster, seconds: float) -> tuple[Figures, Figures]:
    """Of the watched puts, which end with their last event, and of the other puts."""
    preload(cluster, UNWATCHED)
    with ThreadPoolExecutor() as pool:
        watched = pool.submit(offer, cluster, WATCHED, WATCHED_RATE, seconds)
        others = offer(cluster, UNWATCHED, UNWATCHED_RATE, seconds)
    return summarize(watched.result().report), summarize(others.report)


def count_stops(report: dict[str, Any]) -> int:
    """The runs of intervals without a response that last STOP_S or longer."""
    intervals = report["moments"]
    needed = round(STOP_S / (2 * intervals[0][0]))  # the times are the middles of the intervals
    silences = "".join("x" if rate == 0 else " " for _, rate, *_ in intervals).split()
    return sum(len(silence) >= needed for silence in silences)


def has_room_for_bulk() -> bool:
    return shutil.disk_usage(MEMORY).free >= BULK_ROOM_BYTES


def measure_stops(node: Consens) -> Figures:
    """The disk is fast until a snapshot is near."""
    fill(node, BULK)
    bring_snapshot_near(node, BULK)
    before = count_begun_snapshots(node)
    (node.directory / "0" / SWITCH).touch()
    report = offer(node, BULK, BULK_RATE, BULK_S, warmup_s=0).report
    if count_begun_snapshots(node) == before:
        raise Failure(f"{node.program} began no snapshot in {BULK_S} s")
    return summarize(report) | {"count": count_stops(report)}

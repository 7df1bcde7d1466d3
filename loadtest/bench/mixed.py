"""Nine gets to one put, spread evenly over three nodes, in a grid of round trips and sync times."""
from dataclasses import dataclass
from pathlib import Path

from clusters import Cluster, Etcd, Failure
from disks import on_modelled_disks
from links import Distant
from load import Workload, generate

TRIPS_MS = (0, 1, 2, 10, 40)  # 0 is loopback, without relays
SYNCS_MS = (0.3, 2, 10, 40)
SYNC_SPREAD = 0.5  # equal syncs would end on all nodes together, and no get would wait for one
RATE = 900  # a second. Its puts keep a disk with syncs of 10 ms busy
LONG_TRIP_MS = 10  # from here on, the wait for a core is negligible, so the builds get their load at once
PUT_SHARE = 0.1
WORKLOAD = Workload("grpc", "get=9,put=1", 768, connections=3, is_spread=True)
WARMUP_S, WARMUP_WAITS = 0.1, 4  # and so many round trips and syncs
SETTLE_S = 1  # of load before the first turn, from which the nodes learn their links and disks


@dataclass(frozen=True)
class Cell:
    trip_ms: float
    sync_ms: float

    @property
    def link(self) -> str:
        return f"Round trip of {self.trip_ms:g} ms" if self.trip_ms else "Loopback"

    @property
    def disk(self) -> str:
        return f"syncs of {self.sync_ms:g} ms"

    @property
    def row(self) -> str:
        return f"mixed_{self.trip_ms:g}_{self.sync_ms:g}"

    def __str__(self) -> str:
        return f"{self.link}, {self.disk}"

    def make_cluster(self, build: Path, relay_us: float) -> Cluster:
        """The relays' own wake-ups take `relay_us` of a round trip."""
        delay_us = max(0, round((self.trip_ms * 1000 - relay_us) / 2))
        cluster = Distant(build, delay_us) if self.trip_ms else Etcd(build=build)
        return on_modelled_disks(cluster, self.sync_ms, spread=SYNC_SPREAD)

    def measure(self, cluster: Cluster, rate: int, seconds: float, seed: int) -> dict[str, float]:
        """The mean has fixed weights, because the share of puts in a short turn varies."""
        warmup_s = WARMUP_S + WARMUP_WAITS * (self.trip_ms + self.sync_ms) / 1e3
        outcome = generate(cluster, WORKLOAD, seconds, "--rate", rate, warmup_s=warmup_s, seed=seed)
        if outcome.report["failed"]:
            raise Failure(f"{self}: requests failed: {outcome.report['results']}")
        get_ms, put_ms = (outcome.report["latency"][kind]["mean_us"] / 1e3 for kind in ("get", "put"))
        if get_ms < 0.8 * self.trip_ms or put_ms < (1 - SYNC_SPREAD) * self.sync_ms:
            raise Failure(f"{self}: a get took {get_ms:.2f} ms and a put {put_ms:.2f} ms, so a delay is missing")
        return {"mean_ms": (1 - PUT_SHARE) * get_ms + PUT_SHARE * put_ms, "get_ms": get_ms, "put_ms": put_ms,
                "cores": outcome.cpu_us * outcome.rate / 1e6, "election": int(outcome.has_election)}


GRID = [Cell(trip_ms, sync_ms) for trip_ms in TRIPS_MS for sync_ms in SYNCS_MS]


@dataclass(frozen=True)
class MixedPlan:
    cells: list[Cell]
    rate: int

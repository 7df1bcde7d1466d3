"""One run of the load generator on a cluster, and its cost in the servers."""
import functools
import json
import time
from dataclasses import dataclass, replace
from typing import Any

from clusters import ROOT, Cluster, Failure, run

BUILD = ROOT / "build/release"
WARMUP_S, WARMUP_MAX_S = 0.05, 2
SHORTEST_RUN_S = 0.15  # of the load generator, with its start
NO_RESPONSES = 3  # an exit code of the load generator. A store can stall for a whole turn, which gives the rate 0


@dataclass(frozen=True)
class Workload:
    protocol: str
    mix: str
    clients: int
    batch: int = 1
    keys: int = 1000
    value_bytes: int = 100
    connections: int = 4  # of gRPC, at most
    watchers: int = 0
    prefix: str = "bench-"
    is_at_follower: bool = False
    is_spread: bool = False  # over all nodes


@dataclass
class Outcome:
    """The costs are per operation, or per event if there are watchers."""
    report: dict[str, Any]  # the load generator's
    rate: float
    has_election: bool
    cpu_us: float  # of all nodes
    leader_us: float
    threads_us: dict[str, float]  # of the leader
    written_bytes: float  # by each node, on average


def generate(cluster: Cluster, workload: Workload, seconds: float, *options: object,
             warmup_s: float = WARMUP_S, seed: int = 1) -> Outcome:
    def read_counters() -> tuple[str, list[float], dict[str, float], int]:
        return (cluster.ballot(), [cluster.cpu_us(node) for node in cluster.nodes], cluster.leader_threads_us(),
                sum(map(cluster.written_bytes, cluster.nodes)))

    connections = min(workload.connections, workload.clients + workload.watchers) if workload.protocol == "grpc" else 1
    steps = cluster.nodes if workload.is_spread else [workload.is_at_follower]  # from the leader
    endpoint = ",".join(cluster.endpoint(workload.protocol, cluster.nodes[cluster.leader - step]) for step in steps)
    old_ballot, old_cpu, old_threads, old_written = read_counters()
    output = run(
        BUILD / "consens-loadtest", "--quiet", "--json", "-", "--seed", seed, "--protocol", workload.protocol,
        "--endpoints", endpoint, "--connections", connections, "--mix", workload.mix,
        "--clients", workload.clients, "--batch", workload.batch, "--keys", workload.keys,
        "--watchers", workload.watchers, "--prefix", workload.prefix,
        "--value-size", workload.value_bytes, "--warmup", f"{warmup_s * 1000:.0f}ms",
        "--duration", f"{seconds * 1000:.0f}ms", *cluster.access, *options, codes=(0, NO_RESPONSES))
    if not output:
        raise Failure(f"{endpoint} did not take all {workload.keys} keys of the preload")
    report = json.loads(output)
    ballot, cpu, threads, written = read_counters()
    fan_out = workload.watchers or 1
    count = max(1, report["completed_with_warmup"]) * fan_out
    return Outcome(report, report["throughput"] * fan_out, ballot != old_ballot, (sum(cpu) - sum(old_cpu)) / count,
                   (cpu[cluster.leader] - old_cpu[cluster.leader]) / count,
                   {name: (us - old_threads.get(name, 0)) / count for name, us in threads.items()},
                   (written - old_written) / len(cluster.nodes) / count)


@functools.cache
def find_warmup_s(cluster: Cluster, workload: Workload) -> float:
    """The time until all clients have connected and have a response. With TLS or many clients it can exceed a turn.
    Even the shortest run waits for the requests in flight. Clients stand in for the watchers."""
    def probe() -> float:
        begun = time.monotonic()
        generate(cluster, replace(workload, clients=workload.clients + workload.watchers, watchers=0), 0.1, warmup_s=0)
        return time.monotonic() - begun - SHORTEST_RUN_S

    seconds = probe()
    if seconds > SHORTEST_RUN_S:  # one stall must not lengthen all turns
        seconds = min(seconds, probe(), WARMUP_MAX_S)
    return max(seconds, WARMUP_S)


def preload(cluster: Cluster, workload: Workload) -> Outcome:
    """Writes every key once, and then runs the workload briefly."""
    return generate(cluster, workload, 0.1, "--preload", warmup_s=0)


def write_keys(cluster: Cluster, workload: Workload) -> None:
    """Preloads with only puts, for a workload that may complete no request in a short run."""
    generate(cluster, replace(workload, mix="put", clients=16, connections=1, watchers=0), 0.3, "--preload", warmup_s=0)

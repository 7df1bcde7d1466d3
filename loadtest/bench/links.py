"""The links between nodes. Loopback is instant and free, but links between zones take time and are billed."""
import contextlib
import re
import socket
import subprocess
import time
from pathlib import Path
from statistics import median
from typing import Iterator, Optional

from clusters import LOOPBACK, PATIENCE_S, PEER_STEP, Cluster, Etcd, Failure, free_ports, run, url, wait_for
from load import BUILD

ROUND_TRIP_US = 2000
PINGS = 200
HEADER_BYTES = 52  # of IPv4, and of TCP with timestamps


@contextlib.contextmanager
def relay(source: int, target: int, delay_us: int) -> Iterator[None]:
    command = [BUILD / "loadtest-delay", "--from", source, "--to", target, "--us", delay_us]
    with subprocess.Popen(list(map(str, command))) as process:
        try:
            yield
        finally:
            process.kill()


def measure_round_trip_us(delay_us: int, pings: int = PINGS) -> float:
    port, times = next(free_ports()), []
    with socket.create_server((LOOPBACK, port)) as listener, relay(port + PEER_STEP, port, delay_us), \
            wait_for("a relay", lambda: socket.create_connection((LOOPBACK, port + PEER_STEP))) as near:
        listener.settimeout(PATIENCE_S)
        with listener.accept()[0] as far:
            for _ in range(pings):
                begun = time.monotonic()
                for sender, receiver in ((near, far), (far, near)):
                    sender.send(b"x")
                    receiver.recv(1)
                times.append(time.monotonic() - begun)
    return median(times) * 1e6


def measure_relay_us() -> float:
    """The relay's own wake-ups are part of the round trip, so it must wait less than half of it."""
    return measure_round_trip_us(ROUND_TRIP_US // 2) - ROUND_TRIP_US


def calibrate_delay_us() -> int:
    return max(0, round((ROUND_TRIP_US - measure_relay_us()) / 2))


class Distant(Etcd):
    """Each node advertises a relay to its peers."""

    def __init__(self, build: Optional[Path], delay_us: int) -> None:
        super().__init__(build=build)
        self.delay_us = delay_us

    def prepare(self) -> None:
        for port in self.ports:
            self.cleanup.enter_context(relay(port + PEER_STEP, port, self.delay_us))

    def peer_url(self, node: int) -> str:
        return url(self.ports[node] + PEER_STEP)


class Traffic:
    """Counts the bytes that an average follower sends and receives. Headers count, since idle messages are tiny."""

    def __init__(self, cluster: Cluster) -> None:
        self.pids = [cluster.processes[node].pid for node in cluster.nodes if node != cluster.leader]
        self.before, self.begun = self.read(), time.monotonic()

    def read(self) -> dict[str, int]:
        """The byte counts, by connection."""
        weights = {"bytes_sent": 1, "bytes_received": 1, "segs_out": HEADER_BYTES, "segs_in": HEADER_BYTES}
        return {" ".join(line.split()[2:4]): sum(weights.get(name, 0) * int(count)
                                                 for name, count in re.findall(r"(\w+):(\d+)", line))
                for line in run("ss", "-tinpHO", "state", "established").splitlines()
                if any(f"pid={pid}," in line for pid in self.pids)}

    def bytes_per_s(self) -> float:
        moved = sum(count - self.before.get(ends, 0) for ends, count in self.read().items())
        if moved <= 0:
            raise Failure("ss shows no traffic of the followers")
        return moved / len(self.pids) / (time.monotonic() - self.begun)

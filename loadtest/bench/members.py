"""The pause of writes while members change: 1 -> 3 -> 5 -> 3, every node replaced, then 1."""
import contextlib
import json
import os
import subprocess
import threading
import time
from pathlib import Path
from typing import Iterator

from clusters import CLIENT_STEP, ENVIRONMENT, Consens, Failure, fetch, run, url, wait_for
from load import BUILD

STEP_WRITES = 40  # writes that must succeed after a step, so that its pause has ended
SYNC_EVERY_S = 0.002


class Changing(Consens):
    """Starts as one node. New nodes join through the newest member."""

    def __init__(self, build: Path) -> None:
        super().__init__(build, 8)
        self.nodes = range(1)
        self.ports, self.spare_ports = self.ports[:1], self.ports[1:]

    def await_voters(self) -> None:
        def count() -> int:
            members = json.loads(fetch(self.ports[min(self.processes)], "/-/members"))["members"]
            return sum(member["membership"] == "voter" for member in members)
        wait_for("the voters", lambda: count() == len(self.processes))

    def add(self, count: int) -> None:
        member = url(self.ports[max(self.processes)])
        for _ in range(count):
            self.ports.append(self.spare_ports.pop(0))
            self.spawn(len(self.ports) - 1, self.program, "server", f"--join={member}", PORT=str(self.ports[-1]))
        self.await_voters()

    def remove(self, node: int) -> None:
        port = self.ports[node]
        run(self.program, "member", "rm", f"127.0.0.1:{port}", "--endpoints", f"tcp://127.0.0.1:{port + CLIENT_STEP}")
        wait_for("a removed node to exit with 0", lambda: self.processes[node].poll() == 0)
        del self.processes[node]

    def remove_leader(self) -> None:
        self.remove(wait_for("a leader", lambda: [n for n in self.processes if self.status(n)["role"] == "leader"])[0])

    def walk(self) -> Iterator[str]:
        """Yields the name of each step when it is done."""
        for _ in range(2):
            self.add(2)
            yield "grow"
        for _ in range(2):
            self.remove(max(self.processes))
            yield "remove"
        for node in range(3):
            self.add(1)
            self.remove(node)
            yield "replace"
        for _ in range(2):
            self.remove_leader()
            yield "remove_leader"


class CheckedLoad:
    """tests/system/checked_load.c, whose clients are given only the first node."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Consens) -> None:
        self.process = stack.enter_context(subprocess.Popen(
            [BUILD / "checked-load", cluster.endpoint("zeromq", cluster.leader)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True, bufsize=1, env=ENVIRONMENT))

    def read(self) -> list[int]:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write("\n")
        figures = list(map(int, self.process.stdout.readline().split()))
        if len(figures) != 3 or figures[1] > 0:
            raise Failure(f"the checked load has ended, or has had a failed or wrong response: {figures}")
        return figures

    def take_longest_ms(self) -> int:
        """The longest write since the last call."""
        longest_ms, writes = self.read()[2], 0
        while writes < STEP_WRITES:
            time.sleep(0.01)
            new_writes, _, new_ms = self.read()
            longest_ms, writes = max(longest_ms, new_ms), writes + new_writes
        return longest_ms


def probe_disk(directory: Path, must_stop: threading.Event) -> float:
    """The longest sync of a small file, in ms. No write can be acknowledged while the disk stalls."""
    longest_s = 0.0
    with open(directory / "probe", "wb", buffering=0) as file:
        while not must_stop.wait(SYNC_EVERY_S):
            begun = time.monotonic()
            os.pwrite(file.fileno(), b"x", 0)
            os.fdatasync(file.fileno())
            longest_s = max(longest_s, time.monotonic() - begun)
    return longest_s * 1e3

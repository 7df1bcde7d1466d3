"""Real `consens lock` commands and holders over HTTP, whose work must never overlap.

Each command has a network of its own, and loses it now and then while its job runs. A holder over
HTTP falls silent instead, and works on for as long as the manual allows. Meanwhile a meddler tries
to delete, overwrite and shorten the locks. All work is timed by this machine's clock.
"""
import contextlib
import json
import os
import random
import subprocess
import threading
import time

import access
from clients import PATIENCE, Connection

TTL_S = 3
SAFE_SHARE = 0.9  # of the TTL, as in the examples
JOB, POOL = "held/job", "held/pool"
CAPACITIES = {JOB: 1, POOL: 2}
COMMANDS = [(JOB, []), (JOB, ["--value", "leader"])] + [(POOL, ["--holders", "2"])] * 3
# It notes the time $2 times, and outlasts SIGTERM.
SCRIPT = 'trap "" TERM; for ((i = 0; i < $2; i++)); do echo $EPOCHREALTIME >>"$1"; sleep 0.1; done'


class Holders:
    def __init__(self, cluster, workload):
        self.cluster = cluster
        self.workload = workload
        self.spans = []  # of work: (name, first time, last time, who)
        self.lock = threading.Lock()
        self.counts = dict.fromkeys(("commands", "cut off", "over HTTP", "meddlings refused"), 0)
        works = [self._run_commands] * len(COMMANDS) + [self._hold_over_http, self._meddle]
        self.threads = [threading.Thread(target=workload.guard, args=(work, index), daemon=True)
                        for index, work in enumerate(works)]

    def start(self):
        for index in range(len(COMMANDS)):
            self.cluster.network.add_holder(index)
        for thread in self.threads:
            thread.start()

    def stop(self):
        for thread in self.threads:
            thread.join(PATIENCE * 3)

    def _count(self, what):
        with self.lock:
            self.counts[what] += 1

    def _chance(self, index):
        return random.Random(self.workload.seed * 1000 + 700 + index)

    def _ask(self, connection, chance, method, path, body=None, headers=None):
        node = chance.randrange(len(self.workload.addresses))
        status, _, reply = connection.ask(node, method, path, body, headers or {})
        return status, reply

    # ---- commands ---------------------------------------------------------------------

    def _run_commands(self, index):
        chance = self._chance(index)
        name, options = COMMANDS[index]
        path = os.path.join(self.cluster.directory, f"holder-{index}.times")
        while not self.workload.is_over.wait(chance.uniform(0.1, 0.5)):
            is_cut = chance.random() < 0.4
            process = self._start(index, [name, *options, "--", "bash", "-c", SCRIPT, "job", path,
                                          "100" if is_cut else "5"])
            while process.poll() is None and not os.path.exists(path):
                if self.workload.is_over.wait(0.05):
                    process.terminate()
            if is_cut and process.poll() is None:
                self.cluster.network.plug_holder(index, "down")
                self._count("cut off")
            process.wait()
            self.cluster.network.plug_holder(index, "up")
            if os.path.exists(path):
                self._note_job(name, path, f"command {index}")

    def _start(self, index, words):
        cluster = self.cluster
        urls = [f"{cluster.scheme}://{address}:{self.workload.port}"
                for address in dict.fromkeys(self.workload.addresses)]
        with open(os.path.join(cluster.directory, f"holder-{index}.log"), "ab") as log:
            return subprocess.Popen(
                ["ip", "netns", "exec", f"{cluster.network.tag}-h{index}", cluster.program, "lock",
                 *(["--config", cluster.config] if access.IS_SECURE else []),
                 "--endpoints", ",".join(urls), "--ttl", f"{TTL_S}s", "--wait", "10s", *words],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": os.environ["PATH"]})

    def _note_job(self, name, path, who):
        with open(path, encoding="ascii") as file:
            times = [float(line) for line in file]
        os.unlink(path)
        if times:
            self.spans.append((name, times[0], times[-1], who))
            self._count("commands")

    # ---- /-/json/lock -----------------------------------------------------------------

    def _hold_over_http(self, index):
        chance = self._chance(index)
        with contextlib.closing(Connection(self.workload.addresses, self.workload.port)) as link:
            while not self.workload.is_over.wait(chance.uniform(0.1, 0.5)):
                status, reply = self._ask(link, chance, "POST", "/-/json/lock?wait=3s&timeout=1s",
                                          json.dumps({"key": JOB, "ttl_ms": TTL_S * 1000}))
                if status == 200:
                    self._work(link, chance, {"key": JOB, "token": json.loads(reply)["token"]})

    def _work(self, link, chance, fence):
        deadline = time.time() + TTL_S * SAFE_SHARE
        status, _ = self._ask(link, chance, "POST", "/-/json/renew?timeout=1s", json.dumps(fence))
        first = time.time()
        if status != 200 or first >= deadline:
            return
        is_silent = chance.random() < 0.4
        last = deadline if is_silent else min(first + 0.3, deadline)
        time.sleep(last - first)
        self.spans.append((JOB, first, last, "the holder over HTTP"))
        self._count("over HTTP")
        if not is_silent:
            self._ask(link, chance, "POST", "/-/json/unlock?timeout=1s", json.dumps(fence))

    # ---- the meddler ------------------------------------------------------------------

    def _meddle(self, index):
        chance = self._chance(index)
        with contextlib.closing(Connection(self.workload.addresses, self.workload.port)) as link:
            while not self.workload.is_over.wait(0.2):
                status, reply = self._ask(link, chance, "GET", "/held/?timeout=1s")
                if status != 200 or not reply:
                    continue
                path = chance.choice(reply.decode().split())
                method, target, body = chance.choice((
                    ("DELETE", f"{path}?", None),
                    ("PUT", f"{path}?ttl=1ms&must-exist&", b"meddled"),
                    ("POST", f"{path}?touch&ttl=1ms&", b""),
                    ("POST", "/-/txn?", json.dumps({"then": [["delete", path[1:]]]})),
                    ("DELETE", "/held/?recurse&", None)))
                _, reply = self._ask(link, chance, method, target + "timeout=1s", body)
                if b"held lock" in reply:
                    self._count("meddlings refused")

    # ---- what must hold ---------------------------------------------------------------

    def find_overlap(self):
        """No more work runs at once than a name has seats."""
        for name, first, _, who in sorted(self.spans):
            running = [span for span in self.spans
                       if span[0] == name and span[1] <= first <= span[2]]
            if len(running) > CAPACITIES[name]:
                seconds = min(span[2] for span in running) - first
                return (f"{name}: {who} began at {first:.3f}, and for {seconds:.2f} s these "
                        f"worked together: {', '.join(span[3] for span in running)}")
        return ""

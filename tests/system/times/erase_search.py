"""Searches three real nodes for the bytes of erased values (V8, V12, S17, N7), and for replays that are not whole (J3).

    erase_search.py CONSENS SEED ROUNDS

A round makes random writes, which store secrets and read them into stored responses. It then erases keys, or in odd rounds
compacts and defragments, while a node may be down or frozen, and may kill nodes afterwards. No response and no backup may then have an erased
secret. After some rounds, and after the last, the files must lose them too.
"""
import base64
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).parents[2] / "support"))
from nodes import Nodes, http_request, reserve_ports

KEYS = [f"app/{name}" for name in "abcde"]
NODES = range(3)
WRITES = 30  # of a round
PATIENCE_S = 60  # S17 needs 15 s, or 45 s if a node has fetched the log; a busy machine needs more
SECRET = re.compile(rb"secret-[0-9a-f]{17}")
ENCODED = re.compile(rb"c2VjcmV0[A-Za-z0-9+/]{24}")  # the same in base64
JSON = {"Accept": "application/json"}


def secrets_in(data):
    return set(SECRET.findall(data)) | {base64.b64decode(text) for text in ENCODED.findall(data)}


def encode(text):
    return base64.b64encode(text.encode()).decode()


def wait_for(what, find):
    """Returns the first true result of find()."""
    deadline = time.monotonic() + PATIENCE_S
    while not (result := find()):
        if time.monotonic() > deadline:
            sys.exit(f"FAIL after {PATIENCE_S} s: {what()}")
        time.sleep(0.1)
    return result


class Search:
    def __init__(self, nodes, program, seed):
        self.nodes, self.program, self.random = nodes, program, random.Random(seed)
        ports = reserve_ports(6)
        self.ports, self.etcd_ports = ports[:3], ports[3:]
        self.frozen = None
        self.revision = 0
        self.current = {}  # key: its secret, and the revision that wrote it
        self.old = []  # key, secret, the revision that wrote it, the one that replaced it
        self.erased = []  # likewise
        self.stored = []  # a request with an idempotency key, and its first status and body
        self.mark = 0
        self.counts = dict.fromkeys(("readable before", "whole replays", "lost replays", "backups", "kills"), 0)

    # ---- nodes ----

    def start(self, node):
        others = ",".join(f"http://localhost:{port}" for port in self.ports if port != self.ports[node])
        self.nodes.spawn(node, [self.program, "server", "--data", f"data-{node}"], CLUSTER=others, PORT=str(self.ports[node]),
                         CONSENS_ETCD=f"127.0.0.1:{self.etcd_ports[node]}", CONSENS_LOG_SEGMENT="40M")

    def kill(self, nodes):
        self.counts["kills"] += len(nodes)
        self.nodes.end(nodes)

    def start_all(self):
        for node in set(NODES) - set(self.nodes.processes):
            self.start(node)
        wait_for(lambda: "the nodes are not ready",
                 lambda: all(http_request(port, "GET", "/-/ready")[0] == 200 for port in self.ports))

    def any_node(self):
        return self.random.choice([node for node in NODES if node in self.nodes.processes and node != self.frozen])

    def ask(self, port, method, path, body=None, headers=None):
        """Repeats the request until its outcome is known, as the manual says."""
        def attempt():
            response = http_request(port, method, path, body, headers, PATIENCE_S)
            return response if response[0] not in (0, 429, 503, 504) else None
        return wait_for(lambda: f"{method} {path} gets no response", attempt)

    def etcd(self, node, path, **fields):
        return self.ask(self.etcd_ports[node], "POST", f"/v3/{path}", json.dumps(fields))

    def command(self, *words):
        endpoints = f"tcp://127.0.0.1:{self.ports[self.any_node()] + 20000}"
        return subprocess.run([self.program, *words, "--endpoints", endpoints, "--timeout", f"{PATIENCE_S}s"],
                              check=True, capture_output=True).stdout

    # ---- writes ----

    def note(self, revision, keys, secret=None):
        self.revision = max(self.revision, revision)
        self.old += [(key, *self.current.pop(key), revision) for key in keys if key in self.current]
        if secret:
            self.current[keys[0]] = secret, revision

    def write_once(self, method, path, body):
        headers = {"Idempotency-Key": f'"{self.random.getrandbits(64)}"', **JSON}
        status, fields, reply = self.ask(self.ports[self.any_node()], method, path, body, headers)
        assert status in (200, 201, 404, 410, 412), (method, path, status, reply)
        return (method, path, body, headers), status, reply, int(fields["Consens-Revision"])

    def store_secret(self, key):
        secret = b"secret-%017x" % self.random.getrandbits(68)
        value = secret + b"." * self.random.choice((0, 0, 2000))  # too large for a stored response
        if self.random.random() < 0.2:  # the library stores its own responses
            revision = json.loads(self.command("put", key, value, "--prev", "--json"))["revision"]
        else:
            revision = self.write_once("PUT", f"/{key}?prev&ttl=1h" if self.random.random() < 0.1 else f"/{key}", value)[-1]
        self.note(revision, [key], secret)

    def read_secret(self, key):
        """These requests contain no secret, so a replay writes none to the log."""
        other = self.random.choice(KEYS)
        method, path, body, changed = self.random.choice((
            ("PUT", f"/{key}?prev", "plain", [key]),
            ("DELETE", f"/{key}?prev", None, [key]),
            ("DELETE", f"/{key}?prev-item", None, [key]),
            ("POST", "/-/txn", {"then": [["get", key], ["get", other], ["incr", "count", 1]]}, []),
            ("POST", "/-/txn", {"then": [["list", "app/"], ["add", "queue/", "plain"]]}, []),
            ("POST", "/-/txn", {"then": [["get", other], ["put", key, "plain", {"prev": True}]]}, [key]),
            ("POST", "/-/txn", {"then": [["clear", "app/", {"prev_item": True}]]}, KEYS),
            ("POST", "/-/txn", {"if": [["value", key, "=", "other"], ["count", "app/", "=", 9]], "then": [["delete", key]]}, []),
        ))
        request, status, reply, revision = self.write_once(method, path, json.dumps(body) if isinstance(body, dict) else body)
        self.stored.append((request, status, reply))
        self.note(revision, changed)

    # ---- erasures ----

    def erase(self, number):
        node = self.any_node()
        if number % 2 == 1:
            self.mark = self.random.randint(max(self.mark + 1, self.revision - WRITES // 2), self.revision)
            status, _, reply = self.etcd(node, "kv/compaction", revision=self.mark)
            assert status == 200 or b"compacted" in reply, reply  # an earlier attempt was applied
            assert self.etcd(node, "maintenance/defragment")[0] == 200
            gone = [each for each in self.old if each[3] <= self.mark]
        else:
            keys = self.random.sample(KEYS, self.random.randint(1, len(KEYS)))
            for key in keys:
                if key in self.current and self.random.random() < 0.5:
                    self.command("erase", key)  # in a session
                else:
                    assert self.ask(self.ports[node], "POST", f"/{key}?erase")[0] == 200
            gone = [each for each in self.old if each[0] in keys]
        self.old = [each for each in self.old if each not in gone]
        self.erased += gone
        return gone

    # ---- judges ----

    def find_erased(self, data):
        return secrets_in(data) & {each[1] for each in self.erased}

    def judge(self, place, data):
        if found := self.find_erased(data):
            sys.exit(f"FAIL: {place} has the erased {sorted(found)}")

    def judge_reads(self, node, gone):
        port = self.ports[node]
        for key, _, written, _ in self.random.sample(gone, min(4, len(gone))):
            watch = ["curl", "-sNm", str(PATIENCE_S), f"http://127.0.0.1:{port}/app/?watch&prev-item&since={written - 1}"]
            with subprocess.Popen(watch, stdout=subprocess.PIPE) as curl:
                for line in curl.stdout:
                    self.judge(f"a watch on node {node}", line)
                    if b'"sync"' in line:
                        curl.kill()
            for path in (f"/{key}?revision={written}", f"/app/?revision={written}"):
                self.judge(f"GET {path} on node {node}", self.ask(port, "GET", path, None, JSON)[2])
            self.judge(f"a range on node {node}", self.etcd(node, "kv/range", key=encode(key), revision=written)[2])

    def judge_replays(self):
        for request, first_status, first in self.stored:
            status, fields, reply = self.ask(self.ports[self.any_node()], *request)
            self.judge(f"the replay of {request}", reply)
            assert fields["Idempotent-Replay"] == "true", (request, status, reply)
            if status == 410:
                problem = json.loads(reply)
                assert (problem["code"], problem["applied"]) == ("result_lost", "yes") and first_status != 412, problem
                self.counts["lost replays"] += 1
            elif status == 412:
                assert json.loads(reply)["failed"], reply
            elif (status, reply) != (first_status, first):
                sys.exit(f"FAIL: the replay of {request} is {status} {reply[:300]}, after {first_status} {first[:300]}")
            else:
                self.counts["whole replays"] += 1
        self.stored = self.stored[-WRITES // 2:]  # the nodes keep them for five minutes

    def judge_backups(self, node):
        lines = self.etcd(node, "maintenance/snapshot")[2].splitlines()
        of_etcd = b"".join(base64.b64decode(json.loads(line)["result"]["blob"]) for line in lines)
        for name, backup in (("etcd's", of_etcd), ("the native", self.ask(self.ports[node], "GET", "/-/snapshot")[2])):
            self.judge(f"{name} backup of node {node}", backup)
            assert {secret for secret, _ in self.current.values()} <= secrets_in(backup), f"{name} backup lacks a key"
            self.counts["backups"] += 1

    def find_files(self):
        """Those with an erased secret. A file that is renamed meanwhile counts, so the search is repeated."""
        paths = sorted(self.nodes.directory.glob("data-*/**/*")) + sorted(self.nodes.directory.glob("node-*.log"))
        patterns = b"\n".join(each[1] for each in self.erased)
        grep = subprocess.run(["grep", "-rlaF", "-f", "-", *paths], input=patterns, capture_output=True, env=os.environ | {"LC_ALL": "C"})
        return (grep.stdout + grep.stderr).decode().splitlines()

    def judge_files(self):
        wait_for(lambda: f"erased values are in {self.find_files()}", lambda: not self.find_files() or time.sleep(1))

    # ---- a round ----

    def run_round(self, number, is_last):
        for _ in range(WRITES):
            self.random.choice((self.store_secret, self.read_secret))(self.random.choice(KEYS))
        for key, secret, written, _ in self.old[-2:]:  # the search can see a secret
            read = self.ask(self.ports[self.any_node()], "GET", f"/{key}?revision={written}")[2]
            self.counts["readable before"] += secret in read
        if self.random.random() < 0.5:  # an older snapshot with the secrets, which a later backup must not reuse
            self.judge_backups(self.any_node())
        victim, fault = self.any_node(), self.random.choice(("none", "down", "frozen"))
        if fault == "down":
            self.kill([victim])
        elif fault == "frozen":
            self.frozen = victim
            self.nodes.processes[victim].send_signal(signal.SIGSTOP)
        gone = self.erase(number)
        if fault == "frozen":
            self.frozen = None
            self.nodes.processes[victim].send_signal(signal.SIGCONT)
            self.judge_reads(victim, gone)
        time.sleep(self.random.choice((0, 0.02, 0.2)))  # before, during or after the first snapshot
        self.kill([node for node in list(self.nodes.processes) if self.random.random() < 0.3])
        self.start_all()
        has_backups = not is_last and self.random.random() < 0.6  # they cause the snapshots that the nodes owe
        for node in NODES:
            self.judge_reads(node, gone)
            if has_backups:
                self.judge_backups(node)
        self.judge_replays()
        if self.erased and (is_last or self.random.random() < 0.2):
            self.judge_files()


def main():
    program, seed, rounds = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    with Nodes() as nodes:
        search = Search(nodes, program, seed)
        search.start_all()
        for number in range(rounds):
            search.run_round(number, number == rounds - 1)
    print(f"seed {seed}: {len(search.erased)} erased values;", ", ".join(f"{count} {name}" for name, count in search.counts.items()))
    if not (search.erased and search.counts["readable before"] and search.counts["lost replays"]):
        sys.exit("FAIL: the search has shown nothing; it needs more rounds")


if __name__ == "__main__":
    main()

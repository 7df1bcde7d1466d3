"""trials.py CONSENS FIRST_SEED TRIALS PORT...: swaps three members of etcd while clients write (C12, C14).

A seed chooses how each member ends, and whether users exist. The clients send puts, txns, deletes, compactions, expiring
leases and denied requests. In every fourth seed they pause before all members are killed, and the state must be etcd's.
MEGABYTES adds that much data. Each trial prints its outage after the start of the last member. It needs six ports.
"""
import base64
import json
import os
import random
import re
import shutil
import signal
import sys
import threading
import time

sys.path.append(f"{sys.path[0]}/../../support")
from nodes import Nodes, etcd_flags, http_request

CONSENS, FIRST_SEED, TRIALS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
PORTS = [int(port) for port in sys.argv[4:]]
MEMBERS = range(3)
REQUESTS_MAX = 20000
PATIENCE_S = 90


def encode(text):
    return base64.b64encode(text.encode()).decode()


def url(port):
    return f"http://127.0.0.1:{PORTS[port]}"


def call(member, path, body, token=None, timeout_s=10):
    """Returns the response, or None after any error."""
    headers = {"Authorization": token} if token else {}
    status, _, reply = http_request(PORTS[member], "POST", "/v3/" + path, json.dumps(body), headers, timeout_s)
    try:
        return json.loads(reply) if status == 200 else None
    except ValueError:
        return None


def until(what, get):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := get()):
        assert time.monotonic() < deadline, f"no {what}"
        time.sleep(0.05)
    return result


class Cluster(Nodes):
    def __init__(self, chance):
        super().__init__(patience_s=PATIENCE_S)
        self.has_users = False
        # A long interval leaves many entries that only the WAL has.
        self.intervals = [chance.choice(["100ms", "1h"]) for _ in MEMBERS]

    def start(self, member, *program):
        initial = ",".join(f"m{i}={url(3 + i)}" for i in MEMBERS)
        self.log_of(member).unlink(missing_ok=True)
        self.spawn(member, [
            *program, f"--name=m{member}", f"--data-dir=d{member}", f"--initial-cluster={initial}",
            *etcd_flags(url(member), url(3 + member)), "--heartbeat-interval=50", "--election-timeout=500",
            "--bcrypt-cost=4", f"--backend-batch-interval={self.intervals[member]}"])

    def log_in(self, member, name, timeout_s=10):
        login = {"name": name, "password": "secret"}
        return self.has_users and (call(member, "auth/authenticate", login, None, timeout_s) or {}).get("token")

    def as_root(self, member, path, body):
        def once():
            assert all(process.poll() is None for process in self.processes.values()), "a member has exited"
            return call(member, path, body, self.log_in(member, "root"))
        return until(f"response to {path} from m{member}", once)

    def add_users(self):
        for name in ("root", "app"):
            self.as_root(0, "auth/user/add", {"name": name, "password": "secret"})
            self.as_root(0, "auth/role/add", {"name": name})
            self.as_root(0, "auth/user/grant", {"user": name, "role": name})
        permission = {"permType": "READWRITE", "key": encode("a"), "range_end": encode("b")}
        self.as_root(0, "auth/role/grant", {"name": "app", "perm": permission})
        self.as_root(0, "auth/enable", {})
        self.has_users = True
        for member in MEMBERS:
            self.read(member)

    def read(self, member):
        found = self.as_root(member, "kv/range", {"key": encode("a"), "range_end": encode("z")})
        leases = self.as_root(member, "lease/leases", {}).get("leases", [])
        return found["header"]["revision"], {kv["key"]: kv for kv in found.get("kvs", [])}, {at["ID"] for at in leases}


class Client(threading.Thread):
    def __init__(self, cluster, member, seed, ttls):
        super().__init__(daemon=True)
        self.cluster, self.member, self.ttls = cluster, member, ttls
        self.chance = random.Random(seed)
        self.ends = threading.Event()
        self.token = None
        self.written = {}  # the revision of each key that must exist
        self.absent = set()
        self.leases = {}  # those that must exist, with their keys
        self.revisions = []  # of all its writes
        self.has_finished = False

    def send(self, path, body):
        self.token = self.token or self.cluster.log_in(self.member, "app", 0.5)
        reply = call(self.member, path, body, self.token, 0.5)
        if reply is None:
            self.member, self.token = self.chance.choice(MEMBERS), None
        return reply

    def write(self, path, body, key=None):
        if reply := self.send(path, body):
            self.revisions.append(int(reply["header"]["revision"]))
            if key:
                self.written[key] = reply["header"]["revision"]

    def remove(self, path, body, key):
        was_written = self.written.pop(key, None)
        if self.send(path, body) and was_written:
            self.absent.add(key)

    def lease(self, put):
        ttl = self.chance.choice(self.ttls)
        if reply := self.send("lease/grant", {"TTL": ttl}):
            self.write("kv/put", {**put, "lease": reply["ID"]}, put["key"] if ttl > 1 else None)
            if ttl > 1:
                self.leases[reply["ID"]] = put["key"]

    def refused(self, key):
        put = {"key": encode("denied" + key)} if self.cluster.has_users else {"key": key, "lease": 1}
        self.absent.add(put["key"])
        self.send(*self.chance.choice([("kv/put", put), ("kv/txn", {"success": [{"request_put": put}]})]))

    def step(self, key):
        put, shared, kind = {"key": key, "value": key}, {"key": encode("a")}, self.chance.random()
        if kind < 0.2:
            self.lease(put)
        elif kind < 0.27 and self.leases:
            lease, key = self.leases.popitem()
            self.remove("lease/revoke", {"ID": lease}, key)
        elif kind < 0.32 and self.written:
            key = self.chance.choice(list(self.written))
            self.remove("kv/deleterange", {"key": key, "prev_kv": True}, key)
        elif kind < 0.4:
            self.refused(key)
        elif kind < 0.41 and self.revisions:
            self.send("kv/compaction", {"revision": self.revisions[-1]})
        elif kind < 0.7:
            self.write("kv/put", put, key)
        else:
            self.write("kv/txn", {
                "compare": [{**shared, "target": "VERSION", "result": "LESS", "version": 3}],
                "success": [{"request_put": put}, {"request_txn": {"success": [{"request_put": shared}]}}],
                "failure": [{"request_put": put}, {"request_range": shared}, {"request_delete_range": shared}]}, key)

    def run(self):
        for count in range(REQUESTS_MAX):
            if self.ends.wait(self.chance.expovariate(40)):
                break
            self.step(encode(f"a/{self.name}/{count}"))
        self.has_finished = True

    def judge(self, keys, leases):
        assert self.has_finished and self.revisions == sorted(self.revisions), "revisions went back"
        assert self.written == {key: keys.get(key, {}).get("mod_revision") for key in self.written}, "a write is lost"
        assert not self.absent & keys.keys(), "a deleted or refused key exists"
        assert self.leases.keys() <= leases, "a lease is lost"


def finish(clients):
    for client in clients:
        client.ends.set()
    for client in clients:
        client.join()


def swap(cluster, chance, is_together):
    """Returns the outage after the last start."""
    if is_together:
        cluster.end(MEMBERS, signal.SIGKILL)
    for member in chance.sample(MEMBERS, 3):
        if not is_together:
            time.sleep(chance.uniform(0, 2))
            cluster.end([member], chance.choice([signal.SIGTERM, signal.SIGKILL]))
        cluster.start(member, CONSENS, "etcd")
    began = time.monotonic()
    cluster.as_root(0, "kv/deleterange", {"key": encode("nothing")})
    return time.monotonic() - began


def run_trial(seed, cluster, chance):
    is_quiet = seed % 4 == 0
    for member in MEMBERS:
        shutil.rmtree(f"d{member}", ignore_errors=True)
        cluster.start(member, "etcd")
    for member in MEMBERS:
        cluster.read(member)
    for megabyte in range(int(os.environ.get("MEGABYTES", "0"))):
        puts = [{"request_put": {"key": encode(f"z{megabyte}/{i}"), "value": encode("v" * 8000)}} for i in range(125)]
        cluster.as_root(0, "kv/txn", {"success": puts})
    if chance.random() < 0.5:
        cluster.add_users()
    clients = [Client(cluster, member, chance.random(), [600] if is_quiet else [1, 600]) for member in MEMBERS]
    for client in clients:
        client.start()
    try:
        time.sleep(chance.uniform(1, 2))
        until("writes", lambda: all(client.revisions for client in clients))
        if is_quiet:
            finish(clients)
            cluster.as_root(0, "kv/put", {"key": encode("last")})
        before = cluster.read(0) if is_quiet else None
        outage_s = swap(cluster, chance, is_together=seed % 4 < 2)
    finally:
        finish(clients)
    for member in MEMBERS:
        after = cluster.read(member)
        assert before in (None, after), "the state is not etcd's"
        for client in clients:
            client.judge(*after[1:])
    revisions = [revision for client in clients for revision in client.revisions]
    assert len(revisions) == len(set(revisions)), "a revision was used twice"
    logs = cluster.logs()
    tail = max(int(last) - int(first) for last, first in re.findall(r" index=(\d+) database_index=(\d+)", logs))
    print(f"seed={seed} writes={len(revisions)} tail={tail} fetched={logs.count('etcd_data_fetched')} outage={outage_s:.1f}")


def main():
    for seed in range(FIRST_SEED, FIRST_SEED + TRIALS):
        chance = random.Random(seed)
        cluster = Cluster(chance)
        try:
            run_trial(seed, cluster, chance)
        except AssertionError as error:
            sys.exit(f"seed={seed} failed: {error}")
        finally:
            cluster.end_all()


main()

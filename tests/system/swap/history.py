"""history.py list PATTERN... | CELL CONSENS: swaps a cluster of etcd that has a past (C12).

A cell is ROW/PAST/FORM. The row is a suite of Debian, or a cluster that is upgraded member by member after its past.
In the form `wal` only the WAL has that past, and in `snap` etcd has taken snapshots since. Each member must answer as etcd did,
after the swap and after a restart. The files go to the current directory.
"""
import base64
import fnmatch
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

sys.path.append(f"{sys.path[0]}/../../support")
from nodes import Nodes, etcd_flags, http_request, reserve_ports

ROWS = ["bookworm", "trixie", "testing", "bookworm-trixie", "trixie-testing"]
FORMS = {"wal": [], "snap": ["--snapshot-count=4"]}
MEMBERS = range(3)
PATIENCE_S = 40


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Cluster(Nodes):
    def __init__(self, directory, flags):
        super().__init__(patience_s=PATIENCE_S)
        self.etcd = directory
        self.flags = flags
        ports = reserve_ports(7)
        self.client_ports, self.peer_ports, self.spare_port = ports[:3], ports[3:6], ports[6]
        self.names = [f"m{member}" for member in MEMBERS]
        self.has_users = False

    def client_url(self, member):
        return f"http://127.0.0.1:{self.client_ports[member]}"

    def peer_url(self, member):
        return f"http://127.0.0.1:{self.peer_ports[member]}"

    def identity(self, member, count):
        initial = ",".join(f"{self.names[other]}={self.peer_url(other)}" for other in range(count))
        return [f"--name={self.names[member]}", f"--data-dir=d{member}", f"--initial-cluster={initial}"]

    def start(self, member, count=3, state="new", program=None):
        self.spawn(member, [
            *(program or [f"{self.etcd}/etcd"]), *self.identity(member, count), f"--initial-cluster-state={state}",
            *etcd_flags(self.client_url(member), self.peer_url(member)), "--heartbeat-interval=30", "--election-timeout=300",
            "--bcrypt-cost=4", "--strict-reconfig-check=false", *self.flags])

    def start_all(self, count=3, program=None):
        for member in range(count):
            self.start(member, count, program=program)
        for member in range(count):
            self.await_member(member)

    def until(self, what, get):
        deadline = time.monotonic() + PATIENCE_S
        while (result := get()) is None:
            assert all(process.poll() is None for process in self.processes.values()), "a member has exited"
            assert time.monotonic() < deadline, f"no {what}"
            time.sleep(0.05)
        return result

    def send(self, member, path, body, headers=None):
        """Returns the response, or None after any error."""
        status, _, reply = http_request(self.client_ports[member], "POST", "/v3/" + path, json.dumps(body), headers)
        return json.loads(reply) if status == 200 else None

    def call(self, member, path, body=None, user="root"):
        """Repeats the call while the member starts, the cluster elects, or a learner catches up."""
        def once():
            login = self.send(member, "auth/authenticate", {"name": user, "password": "secret"}) if self.has_users else {}
            headers = {"Authorization": login["token"]} if login else {}
            return None if login is None else self.send(member, path, body or {}, headers)
        return self.until(f"response to {path} from {self.names[member]}", once)

    def await_member(self, member):
        self.call(member, "kv/range", {"key": encode("a")})

    def id_of(self, member):
        return self.call(member, "cluster/member/list")["header"]["member_id"]

    def join(self, member, is_learner=False):
        added = self.call(0, "cluster/member/add", {"peerURLs": [self.peer_url(member)], "isLearner": is_learner})
        self.until("new member in all lists", lambda: all(
            len(self.call(other, "cluster/member/list")["members"]) == member + 1 for other in range(member)) or None)
        self.start(member, member + 1, "existing")
        if is_learner:
            self.call(member, "kv/range", {"key": encode("a"), "serializable": True})
            self.call(0, "cluster/member/promote", {"ID": added["member"]["ID"]})
        self.await_member(member)

    def stop(self, *members):
        for member in members:  # in turn, or etcd's leader would wait for a successor
            self.end([member], signal.SIGTERM)

    def write(self, prefix):
        lease = self.call(0, "lease/grant", {"TTL": 3600})["ID"]
        for key, options in [("kept", {}), ("kept", {}), ("gone", {}), ("leased", {"lease": lease})]:
            self.call(0, "kv/put", {"key": encode(f"{prefix}/{key}"), "value": encode(key), **options})
        self.call(0, "kv/deleterange", {"key": encode(f"{prefix}/gone")})

    def add_users(self):
        for name in ("root", "app"):
            self.call(0, "auth/user/add", {"name": name, "password": "secret"})
            self.call(0, "auth/role/add", {"name": name})
            self.call(0, "auth/user/grant", {"user": name, "role": name})
        permission = {"permType": "READWRITE", "key": encode("a"), "range_end": encode("b")}
        self.call(0, "auth/role/grant", {"name": "app", "perm": permission})
        self.call(0, "auth/enable")
        self.has_users = True

    def describe(self, member):
        found = self.call(member, "kv/range", {"key": encode("\0"), "range_end": encode("\0")})
        leases = [self.call(member, "lease/timetolive", {"ID": lease["ID"], "keys": True})
                  for lease in self.call(member, "lease/leases")["leases"]]
        return {
            "header": [found["header"][field] for field in ("cluster_id", "member_id", "revision")],
            "members": sorted(self.call(member, "cluster/member/list")["members"], key=lambda entry: entry["ID"]),
            "keys": found["kvs"],
            "leases": {lease["ID"]: (lease["grantedTTL"], lease.get("keys")) for lease in leases},
            "users": {name: self.call(member, "auth/user/get", {"name": name})["roles"]
                      for name in self.call(member, "auth/user/list")["users"]},
            "rights": self.call(member, "auth/role/get", {"role": "app"})["perm"],
            "login": self.call(member, "kv/range", {"key": encode("after/kept")}, "app")["kvs"]}


# ---- the pasts ----

def founded(cluster, count=3):
    cluster.start_all(count)
    cluster.write("before")


def grown(cluster):
    founded(cluster, 1)
    cluster.join(1)
    cluster.join(2)


def replaced(cluster):
    founded(cluster)
    removed = cluster.id_of(2)
    cluster.stop(2)
    cluster.await_member(0)
    cluster.call(0, "cluster/member/remove", {"ID": removed})
    shutil.rmtree("d2")
    cluster.names[2] = "replacement"
    cluster.join(2)


def promoted(cluster):
    founded(cluster, 2)
    cluster.join(2, is_learner=True)


def moved(cluster):
    founded(cluster)
    cluster.peer_ports[2] = cluster.spare_port
    cluster.call(2, "cluster/member/update", {"ID": cluster.id_of(2), "peerURLs": [cluster.peer_url(2)]})
    cluster.stop(2)
    cluster.names[2] = "moved"
    cluster.start(2)
    cluster.await_member(2)


def restored(cluster):
    """Two members get their former ids again, under other names."""
    def run(program, *arguments):
        subprocess.run([program, *arguments], env=os.environ | {"ETCDCTL_API": "3"}, check=True, capture_output=True)
    founded(cluster)
    cluster.call(0, "kv/put", {"key": encode("saved")})
    etcdctl = f"{cluster.etcd}/etcdctl"
    run(etcdctl, "--endpoints", cluster.client_url(0), "snapshot", "save", "saved.db")
    cluster.end_all()
    cluster.peer_ports[2] = cluster.spare_port
    cluster.names = [f"restored{member}" for member in MEMBERS]
    for member in MEMBERS:
        shutil.rmtree(f"d{member}")
        run(shutil.which("etcdutl", path=cluster.etcd) or etcdctl, "snapshot", "restore", "saved.db",
            *cluster.identity(member, 3), f"--initial-advertise-peer-urls={cluster.peer_url(member)}")
    cluster.start_all()


def aged(cluster):
    """Members join by the leader's snapshot, and no WAL has their names any more. etcd purges every 30 s."""
    cluster.flags = [*cluster.flags, "--experimental-snapshot-catchup-entries=4", "--max-wals=1"]
    grown(cluster)
    for _ in range(75):
        cluster.call(0, "kv/put", {"key": encode("large"), "value": encode("v" * 1000000)})
    cluster.call(0, "kv/deleterange", {"key": encode("large")})
    cluster.until("purge", lambda: not any(pathlib.Path().glob(f"d?/member/wal/{0:016x}-*.wal")) or None)


PASTS = {past.__name__: past for past in (founded, grown, replaced, promoted, moved, restored, aged)}
CELLS = ["trixie/aged/snap", *("/".join(cell) for cell in itertools.product(ROWS, PASTS, FORMS) if cell[1] != "aged")]


def find_etcd(suite):
    command = [pathlib.Path(__file__).parents[2] / "tools/etcd.sh", suite.removeprefix("testing")]
    return subprocess.check_output(command, text=True).strip()


def upgrade(cluster, directory):
    cluster.etcd = directory
    for member in MEMBERS:
        cluster.stop(member)
        cluster.start(member)
        cluster.await_member(member)


def run_cell(cluster, past, later_releases, consens):
    past(cluster)
    for directory in later_releases:
        upgrade(cluster, directory)
    cluster.await_member(0)
    cluster.add_users()
    cluster.write("after")
    before = [cluster.describe(member) for member in MEMBERS]
    assert sorted(entry["name"] for entry in before[0]["members"]) == sorted(cluster.names), "etcd lacks a name"
    assert not cluster.flags or all(any(pathlib.Path(f"d{member}").glob("member/snap/*.snap")) for member in MEMBERS)
    for moment in ("the swap", "a restart"):
        cluster.stop(*MEMBERS)
        cluster.start_all(program=[consens, "etcd"])
        for member in MEMBERS:
            for part, found in cluster.describe(member).items():
                expected = before[member][part]
                assert found == expected, f"after {moment}, {cluster.names[member]} has the {part} {found}, not {expected}"
    cluster.write("later")


def main():
    if sys.argv[1] == "list":
        print(*(cell for cell in CELLS if any(fnmatch.fnmatch(cell, pattern) for pattern in sys.argv[2:])))
        return
    row, past, form = sys.argv[1].split("/")
    first, *later = [find_etcd(suite) for suite in row.split("-")]
    with Cluster(first, FORMS[form]) as cluster:
        try:
            run_cell(cluster, PASTS[past], later, sys.argv[2])
        except AssertionError as error:
            ends = [cluster.log_of(member).read_text(errors="replace")[-400:] for member in cluster.processes]
            sys.exit("\n".join([f"{sys.argv[1]}: {error}", *ends]))


main()

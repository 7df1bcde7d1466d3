"""refusals.py PROGRAM PORT ETCD_PORT [--rewrite] PATTERN...: measures rows of refusals.txt, which explains them.

A pattern is a glob for RESOURCE/FRONT/CREDENTIAL. Prints WHAT|EXPECTED|GOT for each row.
"""
import base64
import collections
import contextlib
import fcntl
import fnmatch
import functools
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import time

sys.path.append(f"{sys.path[0]}/../../support")
from fronts import HERE, PATIENCE_S, Grpc, Http, Json, Refused, ZeroMq
from nodes import Nodes, etcd_flags

PROGRAM = sys.argv[1]
RECORD = pathlib.Path(__file__).with_suffix(".txt")
FRONTS = {"http": Http, "grpc": Grpc, "json": Json, "zeromq": ZeroMq}
USERS = ["root", "leak", "app"]
SLOW_HASH = b"$2a$12$......................RZkV86KDN/eATPCq057DPWkKbKOk2vO"  # of "pw"; a check takes 250 ms
LONG_KEY = "k" * 8000  # fills the memory sooner
OPEN_FILES = {"files": 656, "streams": 656, "logins": 1024}  # the node keeps 368 for itself
ROOM_BYTES = 28 << 20  # left by the ballast: the reserve of 21 MiB, and enough to become a large holder
RETRIES = 3
TAKEN_MAX = 20000

Result = collections.namedtuple("Result", "first more neighbor status text")


def run(*arguments):
    return subprocess.check_output([PROGRAM, *arguments], text=True).strip()


def refusal_of(action):
    try:
        action()
    except Refused as refusal:
        return refusal.args
    except (ConnectionError, ssl.SSLError):
        return "closed", ""
    return None


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.02)


# ---- the node


def tls_of(user):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # that would take most of the time
    context.load_cert_chain(f"{user}.pem", f"{user}.key")
    return context


class Node(Nodes):
    """A running node that takes this kind of credential. The test itself uses it as root, from another address."""
    http_port, etcd_port = map(int, sys.argv[2:4])
    client_port = http_port + 20000

    def __init__(self, credential, files=None):
        super().__init__()
        self.credential, self.sockets, self.busy_links = credential, [], []
        self.tls = {user: tls_of(user) for user in USERS} if credential in ("certificate", "name") else None
        self.has_accounts = credential in ("token", "logins", "password", "certificate")
        self.tokens = accounts() if self.has_accounts else {}
        self.root_token = run("token", "root", "--secret", "secret") if self.tls or credential == "curve" else None
        # Rows share directories, because a new log costs more than most rows.
        self.data = "accounts" if self.has_accounts and not self.tls else credential
        if credential == "certificate" and not os.path.exists(self.data):
            shutil.copytree("accounts", self.data)
        self.needs_bootstrap = credential == "curve" and not os.path.exists(self.data)
        self.log_of(0).touch()
        self.log_start = self.log_of(0).stat().st_size
        command, settings = self.command()
        self.process = self.spawn(0, (["prlimit", f"--nofile={files}"] if files else []) + command,
                                  **{"CONSENS_" + name: value for name, value in settings.items()})

    def command(self):
        settings = {"HTTP": f"{HERE}:{self.http_port}", "CLIENT": f"tcp://{HERE}:{self.client_port}", "THREADS": "2",
                    "HTTP_THREADS": "24", "LIMITS_MEMORY": "300M", "LOG_SEGMENT": "40M"}
        settings |= {"SECRET": "secret"} if self.root_token else {}
        etcd, peer = f"{HERE}:{self.etcd_port}", f"{HERE}:{self.etcd_port + 10000}"
        if self.credential == "curve":
            return [PROGRAM, "server"], settings | {"DATA": self.data, "ETCD": etcd, "PEER": "tcp://" + peer}
        url = ("https://" if self.tls else "http://") + etcd
        tls = ["--cert-file", "node.pem", "--key-file", "node.key", "--trusted-ca-file", "ca.pem", "--client-cert-auth"]
        return [PROGRAM, "etcd", "--data-dir", self.data, "--bcrypt-cost", "4", *etcd_flags(url, "http://" + peer),
                *(tls if self.tls else [])], settings

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            if self.needs_bootstrap:
                self.bootstrap(PROGRAM, *as_root())
            mark = "event=leading" if self.credential == "curve" else "ready to serve"
            until(lambda: mark.encode() in self.log_of(0).read_bytes()[self.log_start:])
            self.root = self.connect_root()
            if self.credential == "curve":
                self.tokens = curve_tokens()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.end_all()
        for one in self.sockets:
            one.close()

    def connect_root(self):
        root = ZeroMq(self, "root", self.root_token, "pw" if self.has_accounts else None, "127.0.0.2")
        root.connection()
        return root

    def client(self, front, user, attempt=0):
        if self.credential in ("token", "logins", "curve"):
            return front(self, user, self.tokens[user][attempt if self.credential == "logins" else 0])
        return front(self, user, password="pw" if self.credential == "password" else None)

    def status(self):
        return json.loads(self.root.ask("status").answer())

    def add_ballast(self, count, *request):
        for i in range(1, count + 1):
            self.root.ask(*request)
            if i % 256 == 0 or i == count:
                self.root.answer()


def as_root():
    return ["--secret", "secret", "--endpoints", f"tcp://{HERE}:{Node.client_port}"]


@functools.cache
def curve_tokens():
    return {user: [run("token", "add", user, "--read", "", "--all", *as_root())] for user in USERS[1:]}


@functools.cache
def accounts():
    """Makes a data directory with users, and returns their login tokens. A user's token changes once a second."""
    def log_in(user):
        token = json.loads(Json(node, user).post("auth/authenticate", name=user, password="pw").answer())["token"]
        tokens[user] += [] if token in tokens[user] else [token]
        return len(tokens[user])

    tokens = collections.defaultdict(list)
    with Node("accounts") as node:
        admin = Json(node, "root")
        for user in USERS + ["slow"]:
            secret = {"hashedPassword": base64.b64encode(SLOW_HASH).decode()} if user == "slow" else {"password": "pw"}
            admin.post("auth/user/add", name=user, **secret).answer()
            admin.post("auth/user/grant", user=user, role="root").answer()
        admin.post("auth/enable").answer()
        log_in("app")
        until(lambda: log_in("leak") > RETRIES)
    return tokens


# ---- the resources


def exhaust(node, front, take, on_one_connection=False, most=TAKEN_MAX):
    def until_refused(attempt):
        def take_all():
            for i in range(most):
                if i == 0 or not (on_one_connection and front.multiplexes):
                    client = node.client(front, "leak", attempt)
                take(client)
                counts[attempt] += 1
        return refusal_of(take_all)

    counts = [0] * (1 + RETRIES)
    refusal = until_refused(0)
    for attempt in range(RETRIES if refusal else 0):
        until_refused(1 + attempt)
    neighbor = refusal_of(lambda: take(node.client(front, "app")))
    return Result(counts[0], sum(counts[1:]), "refused" if neighbor else "served", *refusal or ("never", ""))


def fill_memory(node):
    while (count := (node.status()["memory"]["room_bytes"] - ROOM_BYTES) // (2 * len(LONG_KEY) + 2000)) > 0:
        node.add_ballast(count, "watch", LONG_KEY, {"long_keys": True})


def watches(node, front):
    fill_memory(node)
    return exhaust(node, front, lambda client: client.watch(LONG_KEY), on_one_connection=True)


def renewals(node, front):
    fill_memory(node)
    return exhaust(node, front, front.renewal, on_one_connection=True)


def connections(node, front):
    fill_memory(node)
    return exhaust(node, front, front.connection)


def heartbeats(node, front):
    node.add_ballast(9200, "watch", "k", {"heartbeat_ms": 15000})
    return exhaust(node, front, front.heartbeat, on_one_connection=True)


def files(node, front):
    return exhaust(node, front, front.connection, most=300)


def streams(node, front):
    return exhaust(node, front, front.watch)


def polls(node, front):
    for _ in range(15 if front is ZeroMq else 0):  # the port also limits each connection
        client = node.connect_root()
        for _ in range(1920):  # in all, just below the 15/17 of the table that one team may have
            client.ask("get", "absent", {"wait_ms": 60000})
        client.connection()
    return exhaust(node, front, front.poll, on_one_connection=True)


def backups(node, front):
    for i in range(16):  # more than the sockets hold, so that a backup that nobody reads lasts
        if not node.root.ask("get", f"large{i}").answer():
            node.root.ask("put", f"large{i}", os.urandom(1000000)).answer()
    return exhaust(node, front, front.backup, most=8)


def logins(node, front):
    """All arrive during one slow check of their password, which then answers those that have found a place."""
    connection_count, each = (45, 100) if front.multiplexes else (230, 1)
    clients = [front(node, "slow", password="pw") for _ in range(connection_count)]
    neighbor = front(node, "app", password="pw")
    node.process.send_signal(signal.SIGSTOP)
    for client in clients * each:
        client.begin_login()
    node.process.send_signal(signal.SIGCONT)
    neighbor.begin_login()
    answers = collections.Counter(refusal_of(client.end_login) for client in clients * each)
    served = answers.pop(None, 0)
    return Result(served, 0, "refused" if refusal_of(neighbor.end_login) else "served", *min(answers, default=("never", "")))


RESOURCES = {one.__name__: one for one in (watches, renewals, connections, heartbeats, files, streams, polls, backups, logins)}


# ---- the record


def measure(resource, front, credential):
    with Node(credential, OPEN_FILES.get(resource)) as node:
        result = RESOURCES[resource](node, FRONTS[front])
    return result._replace(text=" ".join(re.sub(r'(?<!":)(?<!\w)\d+', "N", result.text).split()))


def as_recorded(recorded, count):
    """The recorded cell if the count agrees with it. Otherwise the count, in a range of the same width."""
    low, _, high = recorded.partition("..")
    if int(low) <= count <= int(high or low):
        return recorded
    margin = (int(high or low) - int(low) + 1) // 2
    return f"{max(count - margin, 0)}..{count + margin}" if high else str(count)


def rewrite(line, row):
    with RECORD.open("r+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)  # runs of other rows may write too
        text = file.read().replace(line, row)
        file.seek(0)
        file.write(text)
        file.truncate()


def main(patterns):
    rows = [(line, *(cell.strip() for cell in line.split("|"))) for line in RECORD.read_text().splitlines()]
    for line, name, *cells in rows:
        if line.startswith(("#", "or ")) or not cells or not any(fnmatch.fnmatch(name, pattern) for pattern in patterns):
            continue
        recorded, got = Result(*cells), measure(*name.split("/"))
        what = f"{name} gets {got.first} and {got.more} more"
        got = got._replace(first=as_recorded(recorded.first, got.first), more=as_recorded(recorded.more, got.more))
        if any(row[1:] == ("or " + os.path.dirname(name), got.status, got.text) for row in rows):
            got = got._replace(status=recorded.status, text=recorded.text)
        if "--rewrite" in patterns:
            rewrite(line, "{:28} | {:>10} | {:>10} | {:8} | {:10} | {}".format(name, *got).rstrip())
            recorded = got
        print(what, ", ".join(recorded), ", ".join(got), sep="|", flush=True)


main(sys.argv[4:])

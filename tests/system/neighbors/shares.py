"""shares.py PROGRAM PORT ETCD_PORT [CASE...]: one client takes all it can of a node, and others must still be served.

The culprit is the user `leak` at 127.0.0.1. Prints WHAT|EXPECTED|GOT for each check.
"""
import base64
import collections
import contextlib
import json
import os
import re
import select
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time

import msgpack

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Connection
from nodes import Nodes

PROGRAM = sys.argv[1]
PORT, ETCD_PORT = map(int, sys.argv[2:4])
CLIENT_PORT = PORT + 20000
HERE, ELSEWHERE = "127.0.0.1", "127.0.0.2"
USERS = ["root", "leak", "app"] + [f"user{i}" for i in range(5)]
LONG_KEY = b"k" * 8000  # fills the memory sooner
PATIENCE_S = 60
FEW_FILES = 2048
tokens = {}
sockets = []


def check(what, expected, got):
    print(what, expected, got, sep="|", flush=True)


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            if condition():
                return
        time.sleep(0.02)
    raise TimeoutError


def connect(port, source=HERE):
    one = socket.create_connection((HERE, port), PATIENCE_S, None if source == HERE else (source, 0))
    one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # no TIME_WAIT
    one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sockets.append(one)
    return one


def receive(one, count):
    data = b""
    while len(data) < count:
        part = one.recv(count - len(data))
        if not part:
            raise ConnectionError
        data += part
    return data


def first_answered(many):
    poll = select.poll()
    for one in many:
        poll.register(one, select.POLLIN)
    descriptor = poll.poll(PATIENCE_S * 1000)[0][0]
    return next(one for one in many if one.fileno() == descriptor)


# ---- clients, on bare sockets


def basic(user, password="pw"):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def send(one, line, credential=None, body=""):
    field = f"Authorization: {credential}\r\n" if credential else ""
    field += "If-None-Match: *\r\n" if line.startswith("PUT") else ""
    one.sendall(f"{line} HTTP/1.1\r\nHost: localhost\r\n{field}Content-Length: {len(body)}\r\n\r\n{body}".encode())
    return one


def reply(one):
    return one.recv(1 << 16).decode()


def status(one):
    return reply(one)[9:12]


def http(line, user, source=HERE):
    return send(connect(PORT, source), line, "Bearer " + tokens[user])


def gateway(path, caller=None, **body):
    return send(connect(ETCD_PORT), "POST /v3/" + path, tokens.get(caller), json.dumps(body))


def json_watch(user, key=b"k"):
    return gateway("watch", user, create_request={"key": base64.b64encode(key).decode()})


class Http2(Connection):
    def __init__(self, user=None, source=HERE, one=None):
        super().__init__(one or connect(ETCD_PORT, source), [("authorization", tokens[user])] if user else [])

    def watch(self, key=b"k", is_new=True):
        request = {1: {1: key}}
        answer = (self.call("Watch/Watch", request, ends=False) if is_new else self.send(request)).answer()
        return answer != b"" and b"consens top" not in answer

    def locks(self):
        lease = 1 + self.socket.fileno() % 127
        self.call("Lease/LeaseGrant", {1: 127, 2: lease}).answer()
        return bool(self.call("Lease/LeaseKeepAlive", {1: lease}, ends=False).answer() and
                    self.call("/v3lockpb.Lock/Lock", {1: os.urandom(8), 2: lease}).answer())

    def log_in(self, user, password="pw"):
        return self.call("Auth/Authenticate", {1: user.encode(), 2: password.encode()})


class ZeroMq:
    def __init__(self, user, source=HERE):
        self.socket, self.user, self.id = connect(CLIENT_PORT, source), user, 0
        ready = b"\5READY\x0bSocket-Type\0\0\0\6DEALER"
        self.socket.sendall((b"\xff" + bytes(8) + b"\x7f\3\0NULL").ljust(64, b"\0") + b"\4%c" % len(ready) + ready)
        receive(self.socket, 64)
        self.frame()

    def frame(self):
        is_long = receive(self.socket, 1)[0] & 2
        return receive(self.socket, int.from_bytes(receive(self.socket, 8 if is_long else 1), "big"))

    def ask(self, *request, password="pw"):
        self.id += 1
        data = b"\xc1U" + f"{self.user}\0{password}\0".encode() + msgpack.packb([self.id, *request])
        self.socket.sendall(struct.pack(">BQ", 2, len(data)) + data)
        return self

    def answer(self):
        while (response := msgpack.unpackb(self.frame()))[0] != self.id:
            pass
        return response[1]

    def watch(self, key=b"k"):
        return self.ask("watch", key, {"long_keys": True}).answer() == "ok"


# ---- the node


@contextlib.contextmanager
def node(files=None, scheme="http"):
    url = f"{scheme}://{HERE}:{ETCD_PORT}"
    command = ["prlimit", f"--nofile={files}"] if files else []
    command += [PROGRAM, "etcd", "--data-dir", "data", "--bcrypt-cost", "8", "--listen-client-urls", url,
                "--advertise-client-urls", url, "--listen-peer-urls", f"http://{HERE}:{ETCD_PORT + 10000}"]
    command += ["--cert-file", "node.pem", "--key-file", "node.key"] if scheme == "https" else []
    settings = {"CONSENS_HTTP": f"{HERE}:{PORT}", "CONSENS_CLIENT": f"tcp://{HERE}:{CLIENT_PORT}",
                "CONSENS_LIMITS_MEMORY": "300M"}
    with Nodes() as nodes:
        process = nodes.spawn(0, command, **settings)
        try:
            until(lambda: subprocess.call(["curl", "-sf", "--noproxy", "*", "--cacert", "node.pem", "-o", "health",
                                           url + "/health"]) == 0)
            yield process
        finally:
            process.kill()
            while sockets:
                sockets.pop().close()


def add_users():
    with node():
        for user in USERS:
            reply(gateway("auth/user/add", name=user, password="pw"))
            reply(gateway("auth/user/grant", user=user, role="root"))
        reply(gateway("auth/enable"))
        for user in USERS:
            tokens[user] = re.search(r'"token":"(.*?)"', reply(gateway("auth/authenticate", name=user, password="pw")))[1]


def number(path, name):
    return int(re.search(rf'"{name}": ?(\d+)', reply(http("GET /-/" + path, "root")))[1])


def take_all(take):
    for count in range(40000):
        try:
            if not take():
                return count
        except ConnectionError:
            return count
    raise OverflowError


def is_created(one):
    text = reply(one)
    text += reply(one) if text.endswith("\r\n\r\n") and "{" not in text else ""
    return '"created":true' in text and "canceled" not in text


def check_watches(what, user, source=HERE):
    check(f"{what}: {user} at {source} watches on each front, renews and locks", [True] * 5,
          [Http2(user, source).watch(), Http2(user, source).locks(), ZeroMq(user, source).watch(),
           status(http("GET /k?watch", user, source)) == "200", source != HERE or is_created(json_watch(user))])


# ---- the cases


def watches():
    def one_stream():
        client = Http2("leak")
        return lambda key: client.watch(key, client.stream < 0)

    leaks = {"one gRPC stream": one_stream, "many gRPC streams": lambda: Http2("leak").watch,
             "ZeroMQ": lambda: ZeroMq("leak").watch,
             "JSON": lambda: lambda key: key != LONG_KEY or is_created(json_watch("leak", key))}
    for what, begin in leaks.items():
        with node():
            room = number("status", "room_bytes")
            leak = begin()
            take_all(lambda: leak(LONG_KEY))
            for _ in range(50):
                leak(b"k")
            check(f"{what} gets nine tenths of the memory", True, number("status", "room_bytes") < room / 10)
            check_watches(what, "leak")
            check_watches(what, "app")


def connections():
    leaks = {"HTTP watches": lambda: status(http("GET /k?watch", "leak")) == "200",
             "JSON watches": lambda: is_created(json_watch("leak")),
             "gRPC connections": lambda: Http2("leak").watch(),
             "ZeroMQ connections": lambda: ZeroMq("leak").ask("ready").answer()}
    for what, leak in leaks.items():
        with node(FEW_FILES):
            limit = number("limits", "http_streams")
            check(f"{what} get nine tenths of the files", True, take_all(leak) > limit * 0.9)
            check_watches(what, "leak", ELSEWHERE)
            if "ZeroMQ" not in what:
                check_watches(what, "app")


def idle_connections():
    with node(FEW_FILES):
        kept = http("GET /-/version", "app", ELSEWHERE)
        reply(kept)
        for _ in range(FEW_FILES // 128):
            for one in [http("GET /-/version", "leak") for _ in range(128)]:
                reply(one)
        check("idle HTTP connections displace their own", "200", status(send(kept, "GET /-/live")))
        check_watches("idle HTTP connections", "app")
    with node(FEW_FILES):
        kept = Http2("app", ELSEWHERE)
        take_all(lambda: len(sockets) < FEW_FILES and Http2().log_in("leak").answer())
        until(lambda: Http2("app").watch())
        check("idle gRPC connections displace their own", True, kept.watch())


def long_polls():
    with node(files=1200):
        polls = [http("GET /absent?wait=60s", "leak") for _ in range(600)]
        text = reply(first_answered(polls))
        check("the refusal of a long poll names its cause", True, bool(re.search("429.*holds 100%.*consens top", text, re.S)))
        check("app gets a free lock", "201", status(http("PUT /app?ttl=60s&wait=5s", "app")))
        check("leak can still write", "201", status(http("PUT /leak?ttl=60s", "leak")))
        check("but leak cannot wait for one", "429", status(http("PUT /app?ttl=60s&wait=5s", "leak")))
        check("while app can wait", "404", status(http("GET /absent?wait=50ms", "app")))
        for _ in range(24):
            client = ZeroMq("leak")
            client.ask("get", b"absent").answer()
            for _ in range(2000):
                client.ask("get", b"absent", {"wait_ms": 60000})
            client.ask("ready").answer()
        check("ZeroMQ's long polls get 15/17 (B7)", True, number("status", "requests_waiting") >= 32768 * 15 // 17)
        check("another user can still wait, and the culprit can write", ["overloaded", "not_found", "created"],
              [one.ask("get", b"absent", {"wait_ms": 50}).answer() for one in (client, ZeroMq("app"))] +
              [ZeroMq("leak").ask("put", b"written", b"v").answer()])


def logins():
    def reused(guesses):
        many = [http("GET /-/version", "leak") for _ in range(600)]
        for one in many:
            reply(one)
        for one, guess in zip(many, guesses):
            send(one, "GET /k", basic("leak", guess))

    def spread(clients, guesses, log_in):
        for i, guess in enumerate(guesses):
            log_in(clients[i % len(clients)], guess)

    def json_login(client, password, user="leak"):
        return client.post("/v3/auth/authenticate", json.dumps({"name": user, "password": password}).encode())

    floods = {
        "HTTP": lambda guesses: [send(connect(PORT), "GET /k", basic("leak", guess)) for guess in guesses[:2500]],
        "reused HTTP connections": reused,
        "JSON": lambda guesses: [gateway("auth/authenticate", name="leak", password=guess) for guess in guesses[:2500]],
        "JSON over HTTP/2": lambda guesses: spread([Http2() for _ in range(3)], guesses, json_login),
        "gRPC": lambda guesses: spread([Http2() for _ in range(3)], guesses, lambda one, guess: one.log_in("leak", guess)),
        "ZeroMQ": lambda guesses: spread([ZeroMq("leak")], guesses, lambda one, guess: one.ask("get", b"k", password=guess)),
    }
    for what, flood in floods.items():
        with node():
            flood([f"wrong{i}" for i in range(4500)])
            check(f"wrong passwords by {what} take no place from requests", ["404", "200", True],
                  [status(http("GET /absent", "leak")), status(gateway("kv/range", "leak", key="aw==")),
                   b"header" in Http2("leak").post("/v3/kv/range", b'{"key":"aw=="}').answer()])
            check("and other users at that address log in on each front", ["404", "200", True, True, "not_found"],
                  [status(send(connect(PORT), "GET /absent", basic("user0"))),
                   status(gateway("auth/authenticate", name="user1", password="pw")),
                   b"token" in json_login(Http2(), "pw", "user2").answer(), bool(Http2().log_in("user3").answer()),
                   ZeroMq("user4").ask("get", b"absent").answer()])


def logins_at_once():
    with node() as process:
        process.send_signal(signal.SIGSTOP)
        many = [send(connect(PORT), "GET /-/whoami", basic(USERS[i % len(USERS)])) for i in range(2000)]
        process.send_signal(signal.SIGCONT)
        check("2,000 right passwords at once are accepted", {"200": 2000}, dict(collections.Counter(map(status, many))))


def page(path):
    return subprocess.check_output(["curl", "-sf", "--noproxy", "*", "--oauth2-bearer", tokens["root"],
                                    f"http://{HERE}:{PORT}/-/{path}"], text=True)


def callers(*columns):
    return {row["caller"]: [row[name] for name in columns] for row in json.loads(page("callers"))["callers"]}


def log_in_again(user):
    """The logins of one second get the same token."""
    earlier = tokens[user]

    def has_new_token():
        with gateway("auth/authenticate", name=user, password="pw") as one:
            tokens[user] = re.search(r'"token":"(.*?)"', reply(one))[1]
        return tokens[user] != earlier

    until(has_new_token)


def one_user():
    with node(FEW_FILES):
        take_all(lambda: status(http("GET /k?watch", "leak")) == "200")
        log_in_again("leak")
        check("neither a new login nor the password gets a new share", ["429"] * 3,
              [status(http("GET /k?watch", "leak")), status(json_watch("leak")),
               status(send(connect(PORT), "GET /k?watch", basic("leak")))])
        check("each refusal counts once", [("http_streams", "4")],
              re.findall(r'consens_limit_refusals_total{resource="(\w+)"} ([1-9]\d*)', page("metrics")))
    with node(FEW_FILES):
        take_all(lambda: Http2("leak").watch())
        log_in_again("leak")
        check("nor does a new login over gRPC", False, Http2("leak").watch())
        check_watches("new logins", "app")
    with node(FEW_FILES):
        def forge():
            """An idle watch stream with app's token, but another signature. The call behind it shows that it has arrived."""
            tokens["forged"] = tokens["app"][:-16] + os.urandom(8).hex()
            Http2("forged").call("Watch/Watch", ends=False).call("KV/Range", {1: b"k"}).answer()
            return len(sockets) % 8 != 0 or len(sockets) < 1200 or '"pinned_connections"} 0' in page("metrics")

        take_all(forge)
        check("forged tokens share one limit, which is not their user's", [False, False],
              ['"pinned_connections"} 0' in page("metrics"), "app@" + HERE in callers()])
        check_watches("forged tokens", "app")


def top():
    with node():
        for user, count in ("leak", 30), ("app", 2):
            for _ in range(count):
                assert Http2(user).watch() and ZeroMq(user).watch() and is_created(json_watch(user))
                assert status(http("GET /k?watch", user)) == "200" and status(http("GET /absent", user)) == "404"
        for i in range(600):
            assert Http2("user0", f"127.0.{1 + i // 200}.{1 + i % 200}").watch()
        rows = callers("connections", "watches", "waiting", "refusals", "watch_bytes", "address_bytes")
        leak, app = rows["leak@" + HERE], rows["app@" + HERE]
        check("top lists the leak first", "leak@" + HERE, next(iter(rows)))
        check("two users at one address have their own counts", [[10, 8, 0, 0], [15 * n for n in app]], [app[:4], leak])
        others = {tuple(row) for name, row in rows.items() if name.startswith("user0@")}
        check("and so have 600 addresses", [(1, 1, 0, 0)], [row[:4] for row in others])


def crowd():
    """None tries twice. One process computes their handshakes, so they come in waves of twice the node's places."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # that would take most of the time

    def over_grpc(one, user):
        client = Http2(one=one).log_in(user)
        return lambda: tokens[user][:4].encode() in client.answer()

    def over_json(one, user):
        send(one, "POST /v3/auth/authenticate", None, json.dumps({"name": user, "password": "pw"}))
        return lambda: " 200 " in (text := reply(one)) or text

    def over_http(one, user):
        send(one, "GET /absent", basic(user))
        return lambda: " 404 " in (text := reply(one)) or text

    with node(scheme="https") as process:
        poll, shaking, results = select.epoll(), {}, []

        def begin(i):
            port, ask = [(ETCD_PORT, over_grpc), (ETCD_PORT, over_json), (PORT, over_http)][i % 3]
            one = context.wrap_socket(connect(port), server_hostname=HERE, do_handshake_on_connect=False)
            one.setblocking(False)
            shaking[one.fileno()] = one, ask, USERS[i % len(USERS)]
            poll.register(one, select.EPOLLIN)
            return one.fileno()

        def advance(descriptor):
            one, ask, user = shaking[descriptor]
            with contextlib.suppress(ssl.SSLWantReadError):
                one.do_handshake()
                poll.unregister(one)
                one.settimeout(PATIENCE_S)
                results.append(ask(one, user))

        served = collections.Counter()
        for _ in range(8):
            process.send_signal(signal.SIGSTOP)  # so that a wave arrives at once
            for i in range(250):
                advance(begin(i))
            process.send_signal(signal.SIGCONT)
            while len(results) < 250:
                for descriptor, _ in poll.poll(PATIENCE_S):
                    advance(descriptor)
            served.update(result() for result in results)
            results.clear()
        check("after a restart, all clients behind one address are served", {True: 2000}, dict(served))


add_users()
for case in (watches, connections, idle_connections, long_polls, logins, logins_at_once, one_user, top, crowd):
    if case.__name__ in sys.argv[4:] or not sys.argv[4:]:
        case()

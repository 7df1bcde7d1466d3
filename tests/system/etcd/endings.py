"""endings.py SERVER PORT PORT PID: makes the calls of endings.txt on a new cluster of two, and prints what differs from that list.

SERVER is etcd, consens or secure; the last needs ca.pem and TOKEN. This stops the second member, whose process is PID.
"""
import base64
import contextlib
import fnmatch
import functools
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import sys
import threading
import time
import urllib.parse

import hpack

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "support"))
import grpc_client as h2
from nodes import http_request

SERVER, (STAYING, STOPPING, STOPPING_PID) = sys.argv[1], map(int, sys.argv[2:])
PATIENCE_S = 30
QUIET_S = 0.1  # for which an open stream must stay as it is
PING = 6
PATHS = {"Watch": ("Watch/Watch", "watch"),
         "KeepAlive": ("Lease/LeaseKeepAlive", "lease/keepalive"),
         "Snapshot": ("Maintenance/Snapshot", "maintenance/snapshot"),
         "Observe": ("/v3electionpb.Election/Observe", "election/observe"),
         "Lock": ("/v3lockpb.Lock/Lock", "lock/lock"),
         "Campaign": ("/v3electionpb.Election/Campaign", "election/campaign"),
         "Health": ("/grpc.health.v1.Health/Watch", None)}
DUPLEX, WAITING = ("Watch", "KeepAlive"), ("Lock", "Campaign")
FIELD_NUMBERS = {"create_request": 1, "cancel_request": 2, "key": 1, "range_end": 2, "start_revision": 3, "ID": 1, "name": 1,
                 "lease": 2, "service": 1}
MALFORMED = b"\xff"
lease_ids = itertools.count(1)
seen_fields = {"grpc": set(), "json": set()}


@functools.cache
def tls_for(protocol):
    if SERVER != "secure":
        return None
    context = ssl.create_default_context(cafile="ca.pem")
    context.set_alpn_protocols([protocol])
    return context


def connect(port, protocol):
    plain, tls = socket.create_connection(("127.0.0.1", port)), tls_for(protocol)
    return tls.wrap_socket(plain, server_hostname="127.0.0.1") if tls else plain


def as_json(request):
    return request if request == MALFORMED else json.dumps(request, default=lambda data: base64.b64encode(data).decode()).encode()


def by_number(request):
    return {FIELD_NUMBERS[name]: by_number(value) for name, value in request.items()} if isinstance(request, dict) else request


def wait_until(holds):
    deadline = time.monotonic() + PATIENCE_S
    while not holds() and time.monotonic() < deadline:
        time.sleep(0.02)
    return holds()


class Call(threading.Thread):
    """Records what arrives on a connection of its own."""

    def __init__(self, method, case, port, *arguments):
        super().__init__(target=self.record, args=arguments, daemon=True)
        self.port, self.socket = port, connect(port, self.protocol)
        self.method, self.title, self.events = method, f"{method} {self.transport}, {case}", []
        self.start()

    def note_fields(self, fields):
        seen_fields[self.transport] |= {name if name == "date" else f"{name}={value}" for name, value in fields.items()}

    def note_message(self, created, canceled, reason):
        words = ["created"] * created + ["canceled"] * canceled + [f"({reason})".replace("rpc error: code = ", "")] * bool(reason)
        if self.method != "Snapshot" or self.events[-1] != "message":  # its number of parts is arbitrary
            self.events.append(" ".join(words) or "message")

    def record(self, *arguments):
        try:
            self.talk(*arguments)
        except (OSError, http.client.HTTPException):
            self.events.append("disconnected")

    def outcome(self):
        return ", ".join(self.events + ["open"] * self.is_alive())


class GrpcCall(Call):
    transport, protocol = "grpc", "h2"

    def talk(self, requests, metadata, half_closes):
        connection = h2.Connection(self.socket, [("te", "trailers"), *metadata.items()])
        connection.call(PATHS[self.method][0], *map(by_number, requests), ends=half_closes or self.method not in DUPLEX)
        decoder, data = hpack.Decoder(), b""
        while True:
            kind, flags, _, payload = connection.take_frame()
            if kind in (h2.SETTINGS, PING) and not flags & h2.ACK:
                connection.socket.sendall(h2.frame(kind, h2.ACK, 0, payload if kind == PING else b""))
            elif kind == h2.DATA:
                data = self.take_messages(data + payload)
            elif kind == h2.RST_STREAM:
                return self.events.append(f"reset {payload[-1]}")
            elif kind == h2.HEADERS:
                fields = dict(decoder.decode(payload))
                code, text = fields.pop("grpc-status", None), urllib.parse.unquote(fields.pop("grpc-message", ""))
                self.note_fields(fields)
                if flags & h2.END_STREAM:
                    return self.events.append(f"status {code} {text}".strip())
                self.events.append("head")

    def take_messages(self, data):
        while len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
            message, data = h2.Message(data[5:end]), data[end:]
            if self.method == "Health":
                self.events.append({1: "serving", 2: "not serving", 3: "unknown"}[message[1]])
            elif self.method == "Watch":
                self.note_message(message[3], message[4], (message[6] or b"").decode())
            else:
                self.note_message(False, False, "")
        return data


class JsonCall(Call):
    transport, protocol = "json", "http/1.1"

    def talk(self, requests, metadata, _):
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        connection.sock, connection.auto_open = self.socket, False
        names = {"token": "Authorization", "hasleader": "Grpc-Metadata-Hasleader"}
        connection.request("POST", "/v3/" + PATHS[self.method][1], b"".join(map(as_json, requests)),
                           {names[name]: value for name, value in metadata.items()})
        response = connection.getresponse()
        self.events.append(str(response.status) + " chunked" * response.chunked + " close" * response.will_close)
        framing = "connection", "content-length", "transfer-encoding"
        self.note_fields({name.lower(): value for name, value in response.getheaders() if name.lower() not in framing})
        rest = b""
        while more := response.read1():
            *lines, rest = (rest + more).split(b"\n")
            for line in lines:
                self.take_object(json.loads(line))
        if rest:
            self.take_object(json.loads(rest))
        response.close()
        self.events.append("end")
        if not response.will_close and self.port == STAYING:
            connection.request("GET", "/version")
            if b"etcdserver" not in connection.getresponse().read():
                self.events.append("garbled")

    def take_object(self, body):
        error, result = body.get("error"), body.get("result", {})
        if isinstance(error, dict):
            self.events.append(f"stream error {error.get('grpc_code') or error['code']} {error['message']}")
        elif "code" in body:
            self.events.append(f"error {body['code']} {body['message']}")
        else:
            self.note_message("created" in result, "canceled" in result, result.get("cancel_reason"))


class Cluster:
    def __init__(self):
        self.token, self.waiter_count = os.environ["TOKEN"] if SERVER == "secure" else "", 0
        for name in "root", "other", "nobody":
            self.ask("auth/user/add", name=name, password="secret")
        for name in "root", "other":
            self.ask("auth/user/grant", user=name, role="root")
        self.ask("auth/enable")
        self.token = self.log_in("root")
        self.lease = self.grant()

    def ask(self, path, **request):
        status, _, body = http_request(STAYING, "POST", "/v3/" + path, as_json(request), {"Authorization": self.token},
                                       PATIENCE_S, tls_for("http/1.1"))
        assert status == 200, (path, status, body)
        return json.loads(body)

    def log_in(self, name):
        return self.ask("auth/authenticate", name=name, password="secret")["token"]

    def grant(self):
        return int(self.ask("lease/grant", ID=next(lease_ids), TTL=600)["ID"])

    def request_of(self, method, name):
        if method in WAITING:
            return {"name": name, "lease": self.grant()}
        return {"Watch": {"create_request": {"key": b"k"}}, "KeepAlive": {"ID": self.lease}, "Observe": {"name": name}}.get(method, {})

    def hold(self):
        """The name of a new lock or election, which has a holder."""
        name = b"n%d" % next(lease_ids)
        self.ask("kv/put", key=name + b"/holder", lease=self.lease)
        return name

    def queue_of(self, name):
        return self.ask("kv/range", key=name + b"/", range_end=name + b"0", sort_target="CREATE", sort_order="ASCEND")["kvs"]

    def start(self, case, methods, requests=None, port=STAYING, half_closes=False, **metadata):
        """Starts each method over both transports. A JSON request is always half-closed."""
        calls, metadata = [], {name: value for name, value in {"token": self.token, **metadata}.items() if value}
        for method, kind in itertools.product(methods, (GrpcCall, JsonCall)):
            if kind is GrpcCall or PATHS[method][1]:
                name = self.hold() if requests is None and method in ("Observe", *WAITING) else None
                sent = [self.request_of(method, name)] if requests is None else requests
                calls.append(kind(method, case, port, sent, metadata, half_closes))
                calls[-1].election = name
        return calls

    def establish(self, *arguments, **options):
        """Also waits until each call has a message, or is in its queue."""
        calls = self.start(*arguments, **options)
        for call in calls:
            assert wait_until(lambda: len(self.queue_of(call.election) if call.method in WAITING else call.events) >= 2), call.title
        return calls


def calls_with_a_leader(cluster):
    start, lasting = cluster.start, ["Watch", "Observe", *WAITING]
    yield start("ordinary", PATHS)
    yield start("half-closed without a request", DUPLEX, [], half_closes=True)
    yield start("malformed", PATHS, [MALFORMED])
    for method in DUPLEX:
        request = cluster.request_of(method, None)
        yield start("half-closed after two requests", [method], [request] * 2, half_closes=True)
    for case, token in ("no login", ""), ("no right", cluster.log_in("nobody")):
        yield start(case, PATHS, token=token)
    cluster.ask("kv/compaction", revision=3)
    yield start("compacted", ["Watch"], [{"create_request": {"key": b"k", "start_revision": 1}}])
    yield start("empty range", ["Watch"], [{"create_request": {"key": b"k", "range_end": b"a"}}])
    yield start("canceled and half-closed", ["Watch"], [cluster.request_of("Watch", None), {"cancel_request": {}}], half_closes=True)
    yield start("unknown lease", ["KeepAlive"], [{"ID": 99999}])
    yield start("unknown lease", WAITING, [{"name": b"free", "lease": 99999}])
    yield start("no candidate", ["Observe"], [{"name": b"empty"}])
    yield start("unknown service", ["Health"], [{"service": b"unknown"}])
    for call in (calls := cluster.establish("the holder leaves", WAITING)):
        cluster.ask("kv/deleterange", key=call.election + b"/holder")
    yield calls
    for call in (calls := cluster.establish("its lease ends", WAITING)):
        cluster.ask("lease/revoke", ID=cluster.queue_of(call.election)[1]["lease"])
    yield calls
    token = cluster.log_in("other")
    calls = cluster.establish("the password changes", lasting, token=token)
    cluster.ask("auth/user/changepw", name="other", password="new")
    yield calls + start("void login", PATHS, token=token)
    yield start("foreign login", DUPLEX, token="foreign.1")


def calls_through_an_outage(cluster):
    methods = [method for method in PATHS if method != "Snapshot"]
    calls = cluster.establish("the node stops", methods, port=STOPPING)
    calls += cluster.establish("the leader is lost", methods)
    calls += cluster.establish("the required leader is lost", methods, hasleader="true")
    os.kill(STOPPING_PID, signal.SIGTERM)
    yield calls
    calls = []
    for method in PATHS:
        request = {"name": b"late", "lease": cluster.lease} if method in WAITING else cluster.request_of(method, b"late")
        calls += cluster.start("no required leader", [method], [request], hasleader="true")
    yield calls


def read_list():
    """The pattern of this server for each title. A difference from etcd must name a reason."""
    patterns, reasons, titles = {}, set(), []
    for line in pathlib.Path(__file__).with_suffix(".txt").read_text().splitlines():
        if match := re.match(r"# \[(\S+)]", line):
            reasons.add(match[1])
        elif match := re.fullmatch(r"(\w[\w ]*) (grpc|json), (.*)", line):
            titles = [f"{method} {match[2]}, {match[3]}" for method in match[1].split()]
        elif match := re.fullmatch(r" +(etcd|consens|secure) +(.*?)(?:  \[(.*)])?", line):
            assert match[1] == "etcd" or match[3] and set(match[3].split()) <= reasons, line
            if match[1] in ("etcd", SERVER) or SERVER == "secure":
                patterns |= dict.fromkeys(titles, match[2])
        else:
            assert line[:1] in "#", line
    return patterns


def main():
    cluster, patterns, outcomes = Cluster(), read_list(), {}
    for calls in itertools.chain(calls_with_a_leader(cluster), calls_through_an_outage(cluster)):
        wait_until(lambda: all(fnmatch.fnmatchcase(call.outcome(), patterns[call.title]) for call in calls))
        time.sleep(QUIET_S)
        outcomes |= {call.title: call.outcome() for call in calls}
        for call in calls:
            with contextlib.suppress(OSError):
                call.socket.shutdown(socket.SHUT_RDWR)
    outcomes |= {f"All {transport}, header fields": "; ".join(sorted(fields)) for transport, fields in seen_fields.items()}
    wrong = [title for title in patterns if not fnmatch.fnmatchcase(outcomes[title], patterns[title])]
    print("".join(f"\n{title}: {outcomes[title]}" for title in wrong) or "all as listed")


main()

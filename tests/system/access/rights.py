#!/usr/bin/python3
# rights.py CA_FILE HTTP_PORT...: the checks of rights.sh. ROOT_TOKEN has root's token.
import http.client
import json
import os
import ssl
import sys
import time

import msgpack
import zmq
from zmq.utils import z85

TLS = ssl.create_default_context(cafile=sys.argv[1])
PORTS = [int(port) for port in sys.argv[2:]]
PATIENCE_S = 20
UNAVAILABLE = ("no_quorum", "no_leader", "starting", "timed_out", "old_release")
CODES = {401: "unauthorized", 403: "forbidden", 404: "not_found", 503: "timed_out"}
failures = []


def check(what, expected, got):
    if expected != got:
        failures.append(what)
        print(f"FAIL {__file__}:{sys._getframe(1).f_lineno}: {what}: expected {expected!r}, got {got!r}")


class Client:
    """A request is a pair: its HTTP form, and its form in the client protocol."""

    def ask(self, request):
        """Repeats a request only after 503, which a busy machine may cause."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.send(request)
            code, body = self.receive()
            if code not in UNAVAILABLE or time.monotonic() > deadline:
                return code, body
            time.sleep(0.05)


class Https(Client):
    def __init__(self, token, port):
        self.headers = {"Authorization": "Bearer " + token} if token else {}
        self.link = http.client.HTTPSConnection("127.0.0.1", port, timeout=PATIENCE_S, context=TLS)
        self.stream = None

    def send(self, request):
        method, path, body, *headers = request[0]
        self.link.request(method, path, body, dict(self.headers, **dict(headers)))

    def receive(self):
        response = self.link.getresponse()
        body = response.read()
        return "ok" if response.status < 300 else CODES.get(response.status, body), body

    def watch(self, prefix):
        self.send((("GET", "/%s?watch" % prefix, None),))
        self.stream = self.link.getresponse()
        return "sync" in json.loads(self.stream.readline())

    def finish_watch(self):
        """The final code, and the number of changes before it."""
        events = [json.loads(line) for line in self.stream]
        return events[-1].get("code"), sum("changes" in event for event in events)


class Curve(Client):
    def __init__(self, token, port):
        _, own, server = token.split("_")
        self.link = zmq.Context.instance().socket(zmq.DEALER)
        self.link.linger = 0
        self.link.rcvtimeo = PATIENCE_S * 1000
        self.link.handshake_ivl = 5000
        self.link.curve_secretkey = bytes.fromhex(own)
        self.link.curve_publickey = zmq.curve_public(z85.encode(bytes.fromhex(own)))
        self.link.curve_serverkey = bytes.fromhex(server)
        self.link.connect("tcp://127.0.0.1:%d" % (port + 20000))
        self.info = {}

    def send(self, request):
        self.link.send(msgpack.packb([1] + request[1]))

    def receive(self):
        body = self.link.recv()
        response = msgpack.unpackb(body)
        self.info = response[7] or {}
        return "ok" if response[1] in ("created", "updated", "deleted") else response[1], body

    def watch(self, prefix):
        self.ask((None, ["watch", prefix]))
        return self.info.get("event") == "sync"

    def finish_watch(self):
        changes = 0
        while True:
            code, _ = self.receive()
            if "event" not in self.info:
                return code, changes
            changes += self.info["event"] == "changes"


def get(key):
    return ("GET", "/" + key, None), ["get", key]


def put(key, value="v", query="", **options):
    return ("PUT", "/" + key + query, value), ["put", key, value, options]


def page(name):
    return ("GET", "/-/" + name, None), [name]


def txn(form):
    return ("POST", "/-/txn", json.dumps(form)), ["txn", form]


root = Https(os.environ["ROOT_TOKEN"], PORTS[0])


def add_token(name, **rights):
    code, body = root.ask((("PUT", "/-/tokens/" + name, json.dumps(rights)),))
    check("token add " + name, "ok", code)
    return body.decode().strip()


FORBIDDEN = {
    "a read": get("db/password"),
    "a write with the right to read": put("pub/k"),
    "a condition": txn({"if": [["value", "db/password", "=", ""]], "then": []}),
    "a condition of else": txn({"if": [["absent", "web/none"]], "then": [],
                                "else": {"if": [["exists", "db/password"]], "then": []}}),
    "an operation of else": txn({"if": [["absent", "web/none"]], "then": [],
                                 "else": [["delete", "db/password"]]}),
    "a fence": put("web/k", query="?fence=db/password=1", fence=["db/password", 1]),
    "the fence of a txn": (("POST", "/-/txn?fence=db/password=1", '{"then":[]}'),
                           ["txn", {"then": []}, {"fence": ["db/password", 1]}]),
    "an owner": put("web/k", query="?owner=pub/lease", owner="pub/lease"),
    "a list": (("GET", "/?prefix=web", None), ["list", "web"]),
    "a watch": (("GET", "/db/?watch", None), ["watch", "db/"]),
    "a clear": (("DELETE", "/db/?recurse", None), ["clear", "db/"]),
    "a count": txn({"if": [["count", "db/", ">", 0]], "then": []}),
    "snapshot": page("snapshot"),
    "leader": (("POST", "/-/leader?to=n1", None), ["leader", "n1"]),
    "tokens": page("tokens"),
    "token_rm": (("DELETE", "/-/tokens/other", None), ["token_rm", "other"]),
    "token_confirm": (("POST", "/-/tokens/other/confirm", None), ["token_confirm", "other"]),
    "status": page("status"),
    "members": page("members"),
    "metrics": page("metrics"),
}


def check_leaks(kind, token):
    for port in PORTS:  # the token was created a moment ago, through the first node
        client = kind(token, port)
        check("a new token works", "ok", client.ask(put("web/k"))[0])
        for what, request in FORBIDDEN.items():
            code, body = client.ask(request)
            check("%s, %s" % (kind.__name__, what), ("forbidden", False), (code, b"hunter2" in body))


def check_shared_names(kind, token, other_token):
    once = put("web/once", query="?idempotency-key=" + kind.__name__, once=kind.__name__)
    first = put("web/first", query="?idempotency-key=" + kind.__name__, once=kind.__name__)
    check("an idempotency key", "ok", kind(other_token, PORTS[1]).ask(first)[0])
    check("is not another user's", "ok", kind(token, PORTS[2]).ask(once)[0])
    holder = Curve(token, PORTS[0])
    holder.ask((None, ["session"]))
    session = [holder.info["session"], 1, 0]
    check("a session is not another user's", "session_expired",
          Curve(other_token, PORTS[1]).ask(put("web/stolen", session=session))[0])
    check("and stays usable", "ok", holder.ask(put("web/own", session=session))[0])
    check("for a write that is applied", "ok", holder.ask(get("web/own"))[0])


def await_waiting(port, count):
    monitor = Https(os.environ["ROOT_TOKEN"], port)
    deadline = time.monotonic() + PATIENCE_S
    while json.loads(monitor.ask(page("status"))[1])["requests_waiting"] < count:
        assert time.monotonic() < deadline, "the requests do not wait"
        time.sleep(0.01)


def check_revocation(kind, name, token):
    key = "web/after-" + name
    waits = [(("GET", "/%s?wait=60s" % key, None), ["get", key, {"wait_ms": 60000}]),
             (("PUT", "/web/k?wait=60s", "stolen", ("If-None-Match", "*")),
              ["put", "web/k", "stolen", {"if_absent": True, "wait_ms": 60000}])]
    watchers, waiters = [], []
    for port in PORTS:
        watchers.append(kind(token, port))
        check("a watch begins", True, watchers[-1].watch("web/"))
        for request in waits:
            waiters.append(kind(token, port))
            waiters[-1].send(request)
        await_waiting(port, len(waits))
    check("token rm", "ok", root.ask((("DELETE", "/-/tokens/" + name, None),))[0])
    check("a later change", "ok", root.ask(txn({"then": [["put", key, "v"], ["delete", "web/k"]]}))[0])
    for client in watchers:
        check(name + ": the watch ends unchanged", ("unauthorized", 0), client.finish_watch())
    for client in waiters:
        check(name + ": the wait ends", "unauthorized", client.receive()[0])
    check("no blocked write was applied", "not_found", root.ask(get("web/k"))[0])
    for port in PORTS:
        check("the token is refused", "unauthorized", Https(token, port).ask(get(key))[0])


def main():
    check("a secret value", "ok", root.ask(put("db/password", "hunter2"))[0])
    other = add_token("other", write=["web/"])
    for kind in Https, Curve:
        name = "web-" + kind.__name__.lower()
        token = add_token(name, write=["web/"], read=["pub/"])
        check_leaks(kind, token)
        check_shared_names(kind, token, other)
        check_revocation(kind, name, token)
    for port in PORTS:
        code, body = Https("", port).ask(page("ready"))
        check("ready is open, without details", ("ok", ["node", "ready"]), (code, sorted(json.loads(body))))
    return 1 if failures else 0


sys.exit(main())

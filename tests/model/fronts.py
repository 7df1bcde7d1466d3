"""The two ways to a node, as a stranger would write them from http.md and protocol.md. Each front asks a
node, and says what it should see of an answer of the model: the two are compared as they are.
"""
import base64
import http.client
import json
import re
import socket
import time
import urllib.parse

import msgpack
import zmq

from model import DROPPED

STATUS = {"ok": 200, "created": 201, "updated": 200, "deleted": 200, "not_modified": 304, "not_found": 404,
          "precondition_failed": 412, "no_owner": 409, "locked": 409, "no_number": 409, "written_twice": 400,
          "result_lost": 410, "other_request": 422, "timed_out": 503, "no_key": 409, "future_revision": 400}
APPLIED = {"result_lost": "yes"}  # of errors
NOT_SERVED = ("no_quorum", "no_leader", "starting", "old_release", "overloaded")  # nothing was applied
PATIENCE_S = 30
ANSWER_S = 70
DETAILS = (("ttl", "ttl_ms"), ("left", "ttl_left_ms"), ("owner", "owner"), ("count", "count"))  # in model and fronts


def until_served(ask):
    """A node that this machine let stand still hears its quorum soon."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        sent = time.monotonic()
        code, got = ask()
        if code not in NOT_SERVED or time.monotonic() > deadline:
            return sent, got
        time.sleep(0.02)


def may_have_other_ttl(request):
    """A touch has no revision, so a local read or one of the past may know another TTL. It is then left out."""
    return bool(request.keys() & {"consistency", "revision", "prefer_revision"})


def as_json(value):
    """What JSON cannot hold is written as http.md says."""
    if isinstance(value, bytes):
        try:
            return value.decode()
        except UnicodeDecodeError:
            return {"base64": base64.b64encode(value).decode()}
    if isinstance(value, (list, tuple)):
        return [as_json(element) for element in value]
    if isinstance(value, dict):
        return {name: as_json(element) for name, element in value.items()}
    return value


# ---- HTTP --------------------------------------------------------------------------------------


def quoted(key, safe=""):
    return urllib.parse.quote(key, safe=safe)


def path_of(key):
    if key.startswith(b"-/") or key.endswith(b"/"):
        return "/-/kv/" + quoted(key, "/")
    return "/" + quoted(key, "/")


def key_of(line):
    """The key that a line of a list names when it is put behind the host; clients must not change it."""
    path, _, prefix = line.partition("?prefix=")
    if any(part in (".", "..", "") for part in path[1:].rstrip("/").split("/") if path != "/"):
        raise ValueError(f"clients would change the path {line}")
    if path.startswith("/-/kv/"):
        return urllib.parse.unquote_to_bytes(path[6:])
    return urllib.parse.unquote_to_bytes(path[1:] + prefix)


class Http:
    FIELDS = {"ETag": "modified", "Consens-Created": "created", "Consens-Version": "version",
              "Consens-Revision": "revision", "Consens-Count": "count", "Idempotent-Replay": "replay",
              "Consens-Current-Revision": "current", "Consens-Lost-Revision": "lost", "Consens-TTL-Ms": "ttl",
              "Consens-TTL-Left-Ms": "left", "Consens-Owner": "owner", "Consens-Gone": "gone"}
    METHODS = {"get": "GET", "head": "HEAD", "list": "GET", "put": "PUT", "delete": "DELETE",
               "clear": "DELETE"}

    def __init__(self, address):
        self.address = address
        self.connection = None

    def connect(self):
        host, port = self.address.rsplit(":", 1)
        self.connection = http.client.HTTPConnection(host, int(port), timeout=ANSWER_S)
        self.connection.connect()
        self.connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    # ---- a request ----

    @staticmethod
    def options_of(request):
        """(query, headers): some options may stand in either."""
        query, headers = [], {}

        def put(name, header, value, value_in_query=None):
            if header and not request.get("plain"):
                headers[header] = value
            else:
                query.append(f"{name}={quoted(value if value_in_query is None else value_in_query)}")

        for name in ("touch", "keep", "prev", "prev_item", "keep_value", "must_exist", "count"):
            if request.get(name) or request["op"] == name:
                query.append(name.replace("_", "-"))
        if request["op"] == "clear":
            query.append("recurse")
        if request["op"] == "incr":
            query.append(f"incr={request['amount']}")
        for name in ("ttl_ms", "wait_ms", "timeout_ms"):
            if name in request:
                query.append(f"{name[:-3]}={request[name]}ms")
        for name in ("owner", "after", "delimiter", "prefix", "end", "owned_by"):
            if request.get(name):
                query.append(f"{name.replace('_', '-')}={quoted(request[name])}")
        for name in ("limit", "revision", "prefer_revision"):
            if name in request:
                query.append(f"{name.replace('_', '-')}={request[name]}")
        if "if_absent" in request:
            put("if-none-match", "If-None-Match", "*")
        if "if_exists" in request:
            put("if-match", "If-Match", "*")
        for name, option, header in (("if_revision", "if-match", "If-Match"),
                                     ("unless_revision", "if-none-match", "If-None-Match")):
            if name in request:
                put(option, header, ", ".join(f'"{revision}"' for revision in request[name]))
        if "fence" in request:
            key, created = request["fence"]
            put("fence", "Consens-Fence", f"{quoted(key, '/')}={created}", key + b"=%d" % created)
        if "once" in request:
            put("idempotency-key", "Idempotency-Key", f'"{request["once"].decode()}"',
                request["once"])
        if "consistency" in request:
            put("consistency", "Consens-Consistency", request["consistency"])
        if "min_revision" in request:
            put("min-revision", "Consens-Min-Revision", str(request["min_revision"]))
        return query, headers

    def ask(self, request):
        """(when it was sent, what came)"""
        op = request["op"]
        query, headers = self.options_of(request)
        if request.get("json"):
            headers["Accept"] = "application/json"
        body = request.get("value")
        if op == "txn":
            path, body = "/-/txn", json.dumps(as_json(request["txn"])).encode()
        elif op in ("list", "clear", "add"):
            folder = request["key"][:request["key"].rfind(b"/") + 1]
            folder = b"" if folder.startswith(b"-/") else folder
            path = "/" + quoted(folder, "/")
            if folder != request["key"]:
                query.append("prefix=" + quoted(request["key"][len(folder):]))
        else:
            path = path_of(request["key"])
        target = path + ("?" + "&".join(query) if query else "")
        method = "HEAD" if request.get("is_count") else self.METHODS.get(op, "POST")
        return until_served(lambda: self.ask_once(request, method, target, body, headers))

    def ask_once(self, request, method, target, body, headers):
        if self.connection is None:
            self.connect()
        self.connection.request(method, target, body, headers)
        reply = self.connection.getresponse()
        got = {"status": reply.status, "body": reply.read()}
        if reply.will_close:
            self.connection.close()
            self.connection = None
        for field, name in self.FIELDS.items():
            if field in reply.headers and not (name in ("ttl", "left") and may_have_other_ttl(request)):
                value = reply.headers[field].strip('"')
                got[name] = int(value) if value.isdigit() else value
        if "Link" in reply.headers:
            link = dict(part.partition("=")[::2] for part in re.split("[?&>]", reply.headers["Link"])[1:-1])
            got["next"] = (urllib.parse.unquote_to_bytes(link["after"]),
                           int(link["revision"]))
        is_problem = reply.headers["Content-Type"] == "application/problem+json"
        if got["body"] and (is_problem or (request["op"] == "txn" and reply.status == 200)):
            got["body"] = json.loads(got["body"])
        code = got["body"].get("code") if is_problem and got["body"] else None
        if reply.status in (429, 503) and not is_problem:
            is_late = b"did not arrive in time" in got["body"] or \
                (method == "HEAD" and request["timeout_ms"] < 1000)
            code = "timed_out" if is_late else "no_quorum"
        return code, self.digest(request, got, reply.headers)

    @staticmethod
    def digest(request, got, headers):
        """Leaves out the sentences for people, and reads lists."""
        body = got["body"]
        if got["status"] >= 400:
            if isinstance(body, dict):
                names = ("code", "applied", "retryable", "failed")
                got["body"] = {name: body[name] for name in names if name in body}
            elif request["op"] not in ("head", "list") and not body.endswith(b"\n"):
                got["body"] = body
            else:
                got["body"] = None
        elif "prev_item" in request:
            got["body"] = [json.loads(line) for line in body.splitlines()]
        elif request["op"] == "list" and not request.keys() & {"is_count", "count"}:
            got["body"] = json.loads(body) if request.get("json") else \
                [key_of(line) for line in body.decode().splitlines()]
            if may_have_other_ttl(request) and request.get("json"):
                for item in got["body"]:
                    item.pop("ttl_ms", None)
        elif request["op"] == "add":
            got["body"] = key_of(body.decode().rstrip("\n"))
            got["location"] = key_of(headers["Location"])
        return got

    # ---- what should come ----

    def expect(self, request, answer):
        more = answer.more or {}
        expected = {"status": STATUS[answer.code]}
        if answer.code not in ("timed_out", "future_revision"):
            expected["revision"] = answer.revision
        for name in ("current", "lost") + (() if may_have_other_ttl(request) else ("ttl", "left")):
            if name in more:
                expected[name] = more[name]
        if "owner" in more:
            expected["owner"] = quoted(more["owner"], "/")
        for name in ("modified", "created", "version"):
            if getattr(answer, name):
                expected[name] = getattr(answer, name)
        expected.update((name, "true") for name in ("replay", "gone") if name in more)
        if expected["status"] >= 400:
            expected["body"] = self.expect_problem(request, answer, more)
        elif request["op"] == "list":
            self.expect_list(request, answer, expected)
        elif request["op"] == "txn":
            expected["body"] = {"revision": answer.revision, "branch": more["branch"],
                                "results": list(map(self.expect_result, more["results"], more["operations"]))}
        elif "prev_item" in request:
            expected["body"] = self.expect_items(more.get("items", []))
        elif request["op"] in ("get", "head") or request.get("prev"):
            expected["body"] = answer.value or b""
        elif request["op"] == "add":
            expected["body"] = expected["location"] = answer.value
        else:
            word = answer.value if request["op"] in ("incr", "clear") else answer.code.encode()
            expected["body"] = word + b"\n"
        return expected

    @staticmethod
    def expect_problem(request, answer, more):
        is_json = request.get("json") or request["op"] == "txn"
        if not is_json or request["op"] == "head" or request.get("is_count"):
            return None
        problem = {"code": answer.code, "applied": APPLIED.get(answer.code, "no"), "retryable": STATUS[answer.code] == 503}
        if "judged" in more:
            problem["failed"] = [{"condition": as_json(condition),
                                  **({"found": None, "dropped": True} if found is DROPPED else {"found": as_json(found)})}
                                 for condition, holds, found in more["judged"] if not holds]
        return problem

    @staticmethod
    def expect_result(result, operation):
        more = result.more or {}
        expected = {"status": result.code}
        if result.modified:
            expected.update(revision=result.modified, created=result.created, version=result.version)
        if result.value is not None:
            expected["value"] = as_json(result.value)
        for name, field in DETAILS + (("next", "more"), ("dropped", "dropped")):
            if more.get(name, False) is not False:
                expected[field] = more[name] if name == "left" else as_json(more[name])
        if (operation[0] == "list" or "prev_item" in operation[-1]) and "dropped" not in more:
            expected["items"] = Http.expect_items(more.get("items", []))
        return expected

    @staticmethod
    def expect_items(items, has_ttl=True):
        expected = []
        for key, item in items:
            if item is None:
                expected.append({"prefix": as_json(key)})
                continue
            shown = {"key": key, "value": item.value, "revision": item.modified, "created": item.created,
                     "version": item.version, "ttl_ms": has_ttl and item.ttl or None, "owner": item.owner or None}
            expected.append(as_json({name: value for name, value in shown.items() if value is not None}))
        return expected

    def expect_list(self, request, answer, expected):
        more = answer.more
        if request.get("is_count"):
            expected.update(count=len(more["items"]), body=b"")
            return
        if "count" in request:
            expected.update(count=more["count"], body=b"%d\n" % more["count"])
            return
        if more["next"]:
            expected["next"] = (more["items"][-1][0], answer.revision)
        expected["body"] = self.expect_items(more["items"], not may_have_other_ttl(request)) \
            if request.get("json") else [key for key, _ in more["items"]]


# ---- ZeroMQ ------------------------------------------------------------------------------------


class ZeroMq:
    OPTIONS = ("ttl_ms", "owner", "keep", "prev", "if_absent", "if_exists", "fence", "once", "after",
               "limit", "delimiter", "keys", "session", "consistency", "min_revision", "timeout_ms", "wait_ms",
               "end", "count", "owned_by", "revision", "prefer_revision", "prev_item", "keep_value", "must_exist",
               "all")
    context = zmq.Context()

    def __init__(self, address):
        self.socket = self.context.socket(zmq.DEALER)
        self.socket.setsockopt(zmq.LINGER, 0)
        self.socket.setsockopt(zmq.RCVTIMEO, ANSWER_S * 1000)
        self.socket.connect("tcp://" + address)
        self.last_id = 0

    def ask(self, request):
        options = {name: request[name] for name in self.OPTIONS if name in request}
        for name in ("if_revision", "unless_revision"):
            if name in request:
                (options[name],) = request[name]
        message = [0, request["op"]]
        message += [request[name] for name in ("key", "value", "amount", "txn") if name in request]
        message.append({**options, "long_keys": True})
        return until_served(lambda: self.ask_once(message, may_have_other_ttl(request)))

    def ask_once(self, message, omits_ttl):
        self.last_id += 1
        message[0] = self.last_id
        self.socket.send(msgpack.packb(message))
        number, code, *numbers, value, info = msgpack.unpackb(self.socket.recv())
        if number != self.last_id:
            raise ValueError(f"an answer to request {number}, not {self.last_id}")
        info = {name: value for name, value in (info or {}).items()
                if name not in ("detail", "leader", "durability", "lag_ms") + (("ttl_ms", "ttl_left_ms") * omits_ttl)}
        if "current" in info and 0 <= time.time() - info.get("time", 0) < 86400:
            del info["time"]  # the model has no wall clock; system/times tests its value
        if code == "precondition_failed" and "results" in info:
            info["results"] = [result[:1] for result in info["results"]]
        if code in ("timed_out", "future_revision"):
            numbers[0] = 0  # the node may be behind
        if omits_ttl and isinstance(value, list):
            value = [item[:5] + item[6:] for item in value]
        return code, [code, *numbers, value, info]

    def expect(self, request, answer):
        more, value = answer.more or {}, answer.value
        info = self.expect_details(more, not may_have_other_ttl(request))
        if request["op"] == "list" and "items" in more:
            value = info.pop("items", [])
            if info.pop("more_items", False):
                info["more"] = True
        if "current" in more:
            info["current"] = more["current"]
        if STATUS[answer.code] >= 400 and answer.code != "not_found":
            info.update(applied=APPLIED.get(answer.code, "no"), retryable=STATUS[answer.code] == 503)
        info.update((name, True) for name in ("replay", "gone") if name in more)
        if "branch" in more:
            info["branch"] = more["branch"]
        if more.get("results"):
            info["results"] = list(map(self.expect_result, more["results"]))
        if more.get("judged"):
            info["results"] = [["ok" if holds else "precondition_failed"] for _, holds, _ in more["judged"]]
        revision = 0 if answer.code in ("timed_out", "future_revision") else answer.revision
        return [answer.code, revision, answer.modified, answer.created, answer.version, value, info]

    def expect_result(self, result):
        details = self.expect_details(result.more or {})
        return list(result[:1] + result[2:6]) + ([details] if details else [])

    @staticmethod
    def expect_details(more, has_ttl=True):
        details = {field: more[name] for name, field in DETAILS[0 if has_ttl else 2:] if name in more}
        if more.get("items"):
            details["items"] = [[key] if item is None else [key, *item[:5 if has_ttl else 4], item.owner]
                                for key, item in more["items"]]
        if more.get("next") or "dropped" in more:
            details["more_items"] = True
        return details

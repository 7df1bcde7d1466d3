#!/usr/bin/env python3
"""A sequential model of tokens, written from config/docs/tokens.md and admin-api.md.

    CONSENS_TOKEN=ROOT_TOKEN tokens.py CA_FILE SEED REQUESTS URL...

Random callers add, declare, change, throttle and remove a few tokens, and use them, each request on a random node.
Each status, each list and each key's author must be the model's. It removes the tokens with its names.
"""
import collections
import http.client
import json
import os
import random
import ssl
import sys
import time
from urllib.parse import urlsplit

NAMES = ["a", "b", "a/x", "a/y", "b/x"]
PREFIXES = ["m/", "m/p/", "n/"]
KEYS = ["m/k", "m/p/k", "n/k"]
NO_RIGHTS = {"read": [], "write": [], "monitor": False, "admin": False}
SHORT_MS = 1  # such a token has expired by the next request
CHILD_MS = 86400000


def parent_of(name):
    return name.rpartition("/")[0]


def has(token, right, key=""):
    if token["admin"] or right == "monitor":
        return token["admin"] or token["monitor"]
    prefixes = token["write"] + (token["read"] if right == "read" else [])
    return any(key.startswith(prefix) for prefix in prefixes)


def exceeds(terms, parent):
    return (terms.get("admin") or terms.get("delegate") or terms.get("quota_bytes")
            or terms.get("monitor") and not has(parent, "monitor")
            or any(not has(parent, right, prefix) for right in ("read", "write") for prefix in terms.get(right, [])))


class Model:
    """Each operation returns the status of HTTP."""

    def __init__(self, root_secret):
        self.tokens = {"root": {**NO_RIGHTS, "admin": True, "secret": root_secret}}
        self.authors = dict.fromkeys(KEYS, "root")
        self.throttled = set()

    def line_of(self, name):
        return [self.tokens[each] for each in (name, parent_of(name)) if each]

    def has_expired(self, name):
        return any(token.get("ttl_ms") == SHORT_MS for token in self.line_of(name))

    def may(self, name, right, key=""):
        return all(has(token, right, key) for token in self.line_of(name))

    def manages(self, caller, name):
        token = self.tokens[caller]
        return token["admin"] or token.get("delegate") and parent_of(name) == caller

    def add(self, name, terms):
        if parent_of(name):
            parent = self.tokens.get(parent_of(name), {})
            if not parent.get("delegate"):
                return 409
            if exceeds(terms, parent):
                return 403
        former = self.tokens.get(name)
        is_same = former and former["secret"] == terms.get("token")
        has_expired = former and self.has_expired(name)
        token = {**NO_RIGHTS, **terms, "secret": terms.get("token"), "expires": None}
        if not former or has_expired and parent_of(name) and not is_same:
            self.tokens[name] = {"ttl_ms": CHILD_MS if parent_of(name) else 0, **token}
            return 201
        if has_expired and (is_same or "ttl_ms" not in terms):
            return 412
        token = {"ttl_ms": former["ttl_ms"], "quota_bytes": former.get("quota_bytes"), **token}
        if is_same and summary(token) == summary(former):
            return 200
        if not terms.get("replace"):
            return 412
        if "ttl_ms" not in terms or is_same and token["ttl_ms"] == former["ttl_ms"]:
            token["expires"] = former["expires"]
        self.remove(name, None)
        self.tokens[name] = token
        return 200

    def set(self, name, terms):
        if name not in self.tokens:
            return 404
        if parent_of(name) and exceeds(terms, self.tokens[parent_of(name)]):
            return 403
        self.tokens[name].update({**(NO_RIGHTS if terms.keys() & NO_RIGHTS else {}), **terms})
        if "ttl_ms" in terms:
            self.tokens[name]["expires"] = None
        return 200

    def remove(self, name, _):
        if name not in self.tokens:
            return 404
        self.tokens = {each: token for each, token in self.tokens.items() if name not in (each, parent_of(each))}
        return 200


def draw_terms(chance):
    choices = {"read": (0.3, [[each] for each in PREFIXES]), "write": (0.6, [[each] for each in PREFIXES] + [["m/", "n/"]]),
               "monitor": (0.2, [True, False]), "admin": (0.05, [True]), "quota_bytes": (0.05, [0, 1 << 30]),
               "ttl_ms": (0.3, [0, 3600000, SHORT_MS])}
    terms = {field: chance.choice(values) for field, (share, values) in choices.items() if chance.random() < share}
    return terms or {"read": []}


def summary(token):
    return [token.get(field) or None for field in (*NO_RIGHTS, "delegate", "quota_bytes", "ttl_ms")]


def declare(model, chance, name, terms):
    """Most declarations repeat the token's secret and rights, with few changes."""
    former = model.tokens.get(name)
    if former and chance.random() < 0.7:
        kept = [*NO_RIGHTS, "delegate"] + [term for term in ("ttl_ms", "quota_bytes") if chance.random() < 0.5]
        changes = terms if chance.random() < 0.4 else {}
        terms = {**{field: former[field] for field in kept if former.get(field) is not None}, **changes}
    is_same = former and chance.random() < 0.8
    secret = former["secret"] if is_same else f"cs1_{chance.getrandbits(256):064x}_{0:064}"
    return {**terms, "token": secret, "replace": chance.random() < 0.7}


def check_list(model, caller, body):
    """An expiry that the model has seen stays until a request names another TTL."""
    listed = {token["name"]: token for token in json.loads(body)["tokens"] if token["name"] in NAMES}
    managed = {name: model.tokens[name] for name in NAMES if name in model.tokens and model.manages(caller, name)}
    assert listed.keys() == managed.keys(), (caller, listed, managed)
    for name, token in managed.items():
        assert summary(listed[name]) == summary(token), (caller, listed[name], token)
        if not parent_of(name):
            token["expires"] = token["expires"] or listed[name].get("expires")
            assert listed[name].get("expires") == token["expires"], (listed[name], token)


def throttle(model, chance, send):
    name = chance.choice(sorted(model.throttled) or NAMES + ["a", "b"])
    model.throttled ^= {name}
    order = {"caller": name, "rate": 0, "seconds": 600 if name in model.throttled else 0}
    status = send(model.tokens["root"]["secret"], "POST", "/-/brake", json.dumps(order))[0]
    for caller, token in model.tokens.items():
        for key in (key for key in KEYS if model.may(caller, "read", key) and not model.has_expired(caller)):
            wanted = 429 if model.throttled & {caller, parent_of(caller)} else 200
            assert send(token["secret"], "GET", "/" + key, None)[0] == wanted, (caller, model.throttled)
    return "throttle", status, 200


def step(model, chance, secrets, send):
    """Sends one request. Returns its kind, its status and the model's status."""
    caller = chance.choice([name for name in model.tokens for _ in range(3)] + ["root"] * 6 + list(secrets))
    secret = model.tokens[caller]["secret"] if caller in model.tokens else secrets[caller]
    denied = 401 if caller not in model.tokens or model.has_expired(caller) else 0
    kind = chance.choice(["add", "declare", "declare", "declare", "set", "set", "remove", "read", "write", "write", "list"])
    if chance.random() < 0.04:
        return throttle(model, chance, send)
    if kind in ("read", "write"):
        key = chance.choice(KEYS)
        status, body = (send(secret, "POST", "/-/json/get", json.dumps({"key": key})) if kind == "read"
                        else send(secret, "PUT", "/" + key, "v"))
        if status == 200 and kind == "write":
            model.authors[key] = caller
        elif status == 200:
            assert json.loads(body)["user"] == model.authors[key], (body, model.authors)
        served = 429 if model.throttled & {caller, parent_of(caller)} else 200
        return kind, status, denied or (served if model.may(caller, kind, key) else 403)
    if kind == "list":
        status, body = send(secret, "GET", "/-/tokens", None)
        wanted = denied or (200 if model.manages(caller, caller + "/any") else 403)
        if status == wanted == 200:
            check_list(model, caller, body)
        return kind, status, wanted
    name, terms = chance.choice(NAMES), draw_terms(chance)
    if chance.random() < (0.05 if parent_of(name) else 0.8):
        terms["delegate"] = chance.random() < 0.9
    if not parent_of(name) and chance.random() < 0.3:
        terms["quota_bytes"] = 1 << 30
    if parent_of(name) and chance.random() < 0.4:
        parent = model.tokens.get(parent_of(name), NO_RIGHTS)
        terms = {"read": (parent["read"] + parent["write"])[:1]}
    if kind == "declare":
        terms = declare(model, chance, name, terms)
    method = {"declare": "PUT", "add": "PUT", "set": "PATCH", "remove": "DELETE"}[kind]
    path = "/-/tokens/" + name.replace("/", chance.choice(["/", "%2F"]))
    status, body = send(secret, method, path, None if kind == "remove" else json.dumps(terms))
    wanted = denied or (getattr(model, kind.replace("declare", "add"))(name, terms) if model.manages(caller, name) else 403)
    if wanted == 201:
        secrets[name] = model.tokens[name]["secret"] = terms.get("token") or body.strip()
    if terms.get("ttl_ms") == SHORT_MS:
        time.sleep(2 * SHORT_MS / 1000)
    if kind == "declare" and status == wanted:
        check_list(model, "root", send(model.tokens["root"]["secret"], "GET", "/-/tokens", None)[1])
    return kind, status, wanted


def main(ca_file, seed, request_count, *urls):
    chance = random.Random(seed)
    context = ssl.create_default_context(cafile=ca_file)
    nodes = [http.client.HTTPSConnection(urlsplit(url).netloc, context=context, timeout=30) for url in urls]
    recent = collections.deque(maxlen=12)

    def send(secret, method, path, body):
        node = chance.choice(nodes)
        node.request(method, path, body, {"Authorization": "Bearer " + secret})
        response = node.getresponse()
        text = response.read().decode()
        recent.append(f"{method} {path} {body}: {response.status} {text if response.status >= 400 else ''}")
        return response.status, text

    root = os.environ["CONSENS_TOKEN"]
    for key in KEYS:
        send(root, "PUT", "/" + key, "v")
    for name in NAMES:
        send(root, "DELETE", "/-/tokens/" + name, None)
    model, secrets, seen = Model(root), {}, set()
    for number in range(int(request_count)):
        kind, status, wanted = step(model, chance, secrets, send)
        if status != wanted:
            sys.exit("\n".join([*recent, f"request {number} of seed {seed}: the model has {wanted}"]))
        seen.add((kind, status))
    while model.throttled:
        throttle(model, chance, send)
    print(f"{len(seen)} kinds of outcomes agree")


if __name__ == "__main__":
    main(*sys.argv[1:])

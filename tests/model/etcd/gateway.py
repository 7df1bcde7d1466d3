#!/usr/bin/python3
"""gateway.py ETCD NODE: sends unusual requests to the JSON gateways of an etcd and a node with equal data. The node must
give etcd's response wherever etcd accepts a request. README.md has the exceptions."""
import http.client
import json
import sys

KEY = '"key":"YQ=="'
ALL = '"key":"AA==","range_end":"AA=="'
RANGE = "/v3/kv/range"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}

BODIES = [
    # Names, unknown and duplicate fields, null
    '{"key":"AA==","rangeEnd":"AA==","keysOnly":true,"sortOrder":"DESCEND","minModRevision":3}',
    '{"Key":"YQ=="}', f'{{{KEY},"KEYS_ONLY":true,"keysonly":true}}', f'{{"key":"Yg==",{KEY}}}', '{"\\u006bey":"YQ=="}',
    *(f'{{{KEY},"x":{value}}}' for value in ("1.5", "1e999", "9" * 30, '"\\u0000"', '[null,{"key":1}]', "1.", "01", "-")),
    *(f'{{{KEY},"{field}":null}}' for field in ("limit", "range_end", "keys_only", "sort_order")),
    # Enums, numbers and flags
    *(f'{{{ALL},"sort_order":{value}}}' for value in ("2", "2.0", '"DESCEND"', "true")),
    *(f'{{{ALL},"limit":{value}}}' for value in ("1", '"1"', "1.0", '"1.0"', "1e0", "1.5", '""', '"+1"', '"0x1"', "-0", "true",
                                                 "0.1e1", '"10E-1"', 2**63 - 1, 2**63, -2**63)),
    *(f'{{{ALL},"keys_only":{value}}}' for value in ("1", '"true"')),
    # Bytes
    *(f'{{"key":{value}}}' for value in ('"YQ"', '"YQ="', '"YR=="', '"+/8="', '"-_8="', '"+\\/8="', '"Y\\r\\nQ==\\n"', '"Y Q=="',
                                         '"YQ==YQ=="', "[97]", "1234", "1.00")),
    # The body
    "", " \n", "null", "[]", "1", f"\ufeff{{{KEY}}}", f"{{{KEY},}}", f"{{{KEY}}} and more", f'{{{KEY}}}{{"key":"Yg=="}}',
]
REQUESTS = [
    ("POST", "/v3/kv/deleterange", {}, f"{{{ALL}}}"),
    *(("POST", "/v3/kv/put", {}, f'{{"key":"{key}","value":"MQ=="}}') for key in ("YQ==", "Yg==", "+/8=")),
    *(("POST", RANGE, {}, body) for body in BODIES),
    *(("POST", RANGE, {"Content-Type": kind}, f"{{{KEY}}}") for kind in ("text/plain", "application/protobuf", "nonsense")),
    *(("POST", path, FORM, f"{{{KEY}}}") for path in (RANGE, RANGE + "?key=Yg==", RANGE + "/", "/v3beta/kv/range", "/v3/KV/range",
                                                     "/v3//kv/range", RANGE + ":x")),
    *((method, RANGE, {}, f"{{{KEY}}}") for method in ("GET", "PUT", "DELETE")),
    ("POST", "/v3/kv/txn", {}, '{"compare":null,"success":[],"failure":null}'),
    ("POST", "/v3/kv/txn", {}, f'{{"success":[{{"requestRange":{{{KEY}}}}}]}}'),
    ("POST", "/v3/kv/txn", {}, f'{{"compare":[{{{KEY},"target":1,"createRevision":"2"}}]}}'),
    ("POST", "/v3/kv/txn", {}, f'{{"compare":[{{{KEY},"target":"VALUE","value":null}}]}}'),
    ("POST", "/v3/kv/compaction", {}, '{"revision":2,"physical":true}'),
    ("POST", "/v3/lease/grant", {}, '{"ID":"7","TTL":3600}'),
    ("POST", "/v3/lease/timetolive", {}, '{"id":7}'),
    ("POST", "/v3/lease/timetolive", {}, ""),
    *(("POST", "/v3/lease/keepalive", {}, body) for body in ('{"ID":7}{"ID":8}\n{"ID":"7"}', "")),
    ("POST", "/v3/cluster/member/remove", {}, f'{{"ID":{2**64 - 1}}}'),
]


def keep_common(fields):
    """Two clusters differ in their ids and terms."""
    return {name: value for name, value in fields.items() if name not in ("cluster_id", "member_id", "raft_term")}


def ask(address, method, path, headers, body):
    """The messages of the response, etcd's own error, or None if the gateway refuses the request."""
    connection = http.client.HTTPConnection(address, timeout=30)
    connection.request(method, path, body.encode(), headers)
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    if response.status == 200:
        return [json.loads(line, object_hook=keep_common) for line in text.splitlines()]
    return json.loads(text)["message"] if "etcdserver: " in text else None


def list_names(value):
    """The names of all fields, on all levels."""
    if isinstance(value, dict):
        return set(value) | list_names(list(value.values()))
    return set().union(*map(list_names, value)) if isinstance(value, list) else set()


def main():
    etcd, node = sys.argv[1:]
    differences = []
    for request in REQUESTS:
        theirs, ours = ask(etcd, *request), ask(node, *request)
        if theirs is not None and theirs != ours:
            differences.append(f"{request}\n--- etcd {theirs}\n--- consens {ours}")
    for path in ("/v3/maintenance/status", "/v3/cluster/member/list"):
        theirs, ours = (list_names(ask(address, "POST", path, {}, '{"linearizable":true}')) for address in (etcd, node))
        if not theirs <= ours:
            differences.append(f"{path} lacks {theirs - ours}")
    print("\n".join(differences) or f"{len(REQUESTS):8} JSON requests")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())

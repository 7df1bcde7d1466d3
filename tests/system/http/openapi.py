"""openapi.py HOST:PORT CA TOKEN: checks a node's responses against the description that it serves.

Calls every described operation of a secure node with an admin's token, and prints a line for each
difference. An object may have only the fields of its schema, so that a new field must be described.
It writes keys under openapi/ and deletes them.
"""
import http.client
import json
import re
import ssl
import sys

TYPES = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool}
JSON, LINES = "application/json", "application/x-ndjson"
# Headers that HTTP and browsers define, and those that the introduction gives for all responses.
GENERAL = re.compile(r"date|connection|cache-control|vary|transfer-encoding|content-(type|length|security-policy)"
                     r"|x-.*|cross-origin-.*|.*-policy|consens-(node|leader|revision|consistency|durability)", re.I)

address, ca, token = sys.argv[1:]
connection = http.client.HTTPSConnection(address, timeout=15, context=ssl.create_default_context(cafile=ca))
called = set()


def send(method, target, body=None, headers=()):
    connection.request(method, target, body, {"Accept": JSON, "Authorization": "Bearer " + token, **dict(headers)})
    return connection.getresponse()


def resolve(part):
    if "$ref" not in part:
        return part
    _, _, kind, name = part["$ref"].split("/")
    return document["components"][kind][name]


def differences(value, schema, where):
    schema = resolve(schema)
    if value is None:
        if not schema.get("nullable"):
            yield f"{where} is null"
        return
    choices = schema.get("oneOf", schema.get("anyOf"))
    if choices:
        count = sum(not list(differences(value, choice, where)) for choice in choices)
        if count == 0 or (count > 1 and "oneOf" in schema):
            yield f"{where} fits {count} of its alternatives: {value}"
    elif "type" in schema and type(value) is not TYPES[schema["type"]]:
        yield f"{where} is no {schema['type']}: {value}"
    elif value not in schema.get("enum", [value]):
        yield f"{where} is not in its enum: {value}"
    elif schema.get("type") == "array":
        for i, element in enumerate(value):
            yield from differences(element, schema["items"], f"{where}[{i}]")
    elif schema.get("type") == "object" and schema.get("additionalProperties") is not True:
        yield from (f"{where} lacks {name}" for name in schema.get("required", []) if name not in value)
        for name, field in value.items():
            inner = schema.get("properties", {}).get(name, schema.get("additionalProperties"))
            yield from differences(field, inner, f"{where}.{name}") if inner else [f"{where}.{name} is not described"]


def compare(operation, response, content, where):
    responses = operation["responses"]
    described = resolve(responses.get(str(response.status)) or responses["default"])
    names = [name.lower() for name in described.get("headers", {})]
    if " /-/json/" in where:
        names += [name.lower() for name in document["components"]["headers"]]
    for name in response.headers:
        if not GENERAL.fullmatch(name) and name.lower() not in names:
            yield f"{where}: the header {name} is not described"
    kind = response.headers.get_content_type()
    if content and kind not in described.get("content", {}):
        yield f"{where}: the type {kind} is not described"
    elif content and kind.endswith("json"):
        for text in content.splitlines() if kind == LINES else [content]:
            yield from differences(json.loads(text), described["content"][kind]["schema"], where + ": body")


def check(status, method, path, query="", body=None, headers=(), name="openapi%2Fk", events=0):
    """`name` fills the template of the path, encoded as by a generated client."""
    operation = document["paths"][path][method.lower()]
    called.add(operation["operationId"])
    name = b"openapi/k".hex() if "{hex}" in path else name
    target = re.sub("{.*}", "openapi" if "prefix" in path else name, path) + query
    where = f"{method} {target}"
    found = []
    if isinstance(body, dict):
        found += differences(body, resolve(operation["requestBody"])["content"][JSON]["schema"], where + ": request")
        body = json.dumps(body)
    response = send(method, target, body, headers)
    content = b"".join(response.readline() for _ in range(events)) if events else response.read()
    if events:
        connection.close()
    found += compare(operation, response, content, where)
    if response.status != status:
        found.append(f"{where}: expected {status}, got {response.status} {content[:200]}")
    for line in found:
        print(line)
    return response


def check_keys(path):
    check(404, "GET", path)
    check(201, "PUT", path, "?ttl=1h", "1", {"If-None-Match": "*"})
    check(412, "PUT", path, "", "1", {"If-None-Match": "*"})
    check(200, "POST", path, "?incr=1")
    check(200, "POST", path, "?touch=")
    check(200, "HEAD", path, "", None, {"Consens-Consistency": "local"})
    check(304, "GET", path, "", None, {"If-None-Match": "*"})
    revision = check(200, "PUT", path, "?prev-item=", b"\xff").headers["Consens-Revision"]
    check(200, "GET", path, f"?revision={revision}")
    check(409, "POST", path, "?incr=1")
    check(200, "GET", path, "?watch=&since=0", events=3)
    check(200, "GET", path, "?waiters=")
    check(200, "DELETE", path, "?prev=")


def check_prefixes():
    once = {"Idempotency-Key": "openapi"}
    first = check(201, "POST", "/{prefix}/", "?ttl=1h", "v", once)
    check(201, "POST", "/{prefix}/", "?ttl=1h", "v", once)
    check(422, "POST", "/{prefix}/", "", "w", once)
    owner = first.headers["Location"][1:]
    check(200, "POST", "/-/txn", "", {"if": [["absent", "openapi/a"], ["count", "openapi/", ">", 0]], "then": [
        ["put", "openapi/d/b", {"base64": "/w=="}, {"owner": owner}], ["incr", "openapi/n", 2], ["get", "openapi/d/b"],
        ["delete", "openapi/a"], ["list", "openapi/", {"limit": 2, "count": True}]]})
    check(412, "POST", "/-/txn", "", {"if": [["exists", "openapi/a"]], "else": {
        "if": [["value", "openapi/n", "=", "3"]], "then": [["touch", "openapi/n"]]}, "then": [["get", "openapi/n"]]})
    check(200, "GET", "/{key}", name="openapi%2Fd%2Fb")
    check(200, "GET", "/{prefix}/", "?delimiter=/&limit=2")
    check(200, "GET", "/{prefix}/", "", None, {"Accept": LINES})
    check(200, "GET", "/", "?prefix=openapi/&count=")
    check(200, "HEAD", "/{prefix}/")
    check(200, "HEAD", "/", "?prefix=openapi/")
    check(400, "DELETE", "/", "?recurse=")
    check(200, "DELETE", "/", "?recurse=&prefix=openapi/n&partial=&undoable=")
    revision = int(check(200, "DELETE", "/{prefix}/", "?recurse=&prev-item=").headers["Consens-Revision"])
    check(200, "POST", "/-/undo", f"?revision={revision}")
    check(200, "GET", "/{prefix}/", f"?watch=&prev-item=&since={revision - 1}", events=2)
    check(410, "GET", "/{prefix}/", f"?watch=&every=&since={revision + 1000}")


def check_json_form():
    def call(status, verb, query="", headers=(), **body):
        check(status, "POST", "/-/json/" + verb, query, body, {"Accept": "*/*", **dict(headers)})

    key, once = "openapi/k", {"Idempotency-Key": "openapi-json"}
    call(404, "get", key=key)
    call(200, "lock", "?wait=1s", once, key=key, ttl_ms=60000)
    call(200, "lock", "?wait=1s", once, key=key, ttl_ms=60000)
    call(412, "lock", key=key, ttl_ms=60000)
    created = int(check(200, "HEAD", "/{key}").headers["Consens-Created"])
    call(200, "renew", key=key, token=created)
    call(200, "put", key="openapi/b", value={"base64": "/w=="}, owner=key, fence={"key": key, "token": created})
    call(200, "get", key="openapi/b", consistency="local")
    call(200, "get", key=key, unless_revision=created)
    call(409, "touch", key=key, ttl_ms=70000)
    call(200, "touch", key=key, ttl_ms=70000, fence={"key": key, "token": created})
    call(200, "incr", key="openapi/n", by=-2)
    call(200, "add", prefix="openapi/d/", value="")
    call(200, "list", prefix="openapi/", delimiter="/", limit=2, count=True)
    call(200, "unlock", key=key, token=created)
    call(412, "lock", "?wait=1s", once, key=key, ttl_ms=60000)
    call(200, "delete", key="openapi/n", prev_item=True)
    call(200, "clear", prefix="openapi/")


def check_pages():
    for page in ("live ready status members metrics activity version limits callers whoami snapshot "
                 "openapi.json ui/").split():
        check(200, "GET", "/-/" + page)
    check(200, "POST", "/-/brake", "", {"caller": "nobody", "rate": 1, "seconds": 1})
    check(200, "POST", "/-/call", "", b"\x92\x01\xa5ready")
    check(412, "POST", "/-/call", "?node=none", b"\x92\x01\xa5ready")
    check(302, "GET", "/-/ui")
    check(302, "GET", "/", "", None, {"Sec-Fetch-Mode": "navigate"})
    check(200, "POST", "/-/leader", "?to=" + json.load(send("GET", "/-/status"))["leader"])
    check(200, "POST", "/-/members/{member}/promote", name=json.load(send("GET", "/-/members"))["leader"])
    check(404, "POST", "/-/members/{member}/demote", name="none")
    check(404, "DELETE", "/-/members/{member}", name="none")
    check(400, "GET", "/{key}", "?none")
    check(414, "GET", "/{key}", name="k" * 1025)


def check_tokens():
    check(201, "PUT", "/-/tokens/{name}", "", {"read": ["a/"], "https_only": True}, name="openapi")
    check(200, "PATCH", "/-/tokens/{name}", "", {"ttl_ms": 3600000, "delegate": True, "quota_bytes": 4096}, name="openapi")
    check(412, "POST", "/-/tokens/{name}", "", {}, name="openapi")
    check(200, "POST", "/-/tokens/{name}/confirm", name="openapi")
    check(200, "GET", "/-/tokens")
    check(200, "DELETE", "/-/tokens/{name}", name="openapi")
    check(401, "GET", "/-/status", "", None, {"Authorization": "Bearer none"})


document = json.load(send("GET", "/-/openapi.json"))
for title, described_schema in document["components"]["schemas"].items():
    if "example" in described_schema:
        for difference in differences(described_schema["example"], described_schema, "the example of " + title):
            print(difference)
check_keys("/{key}")
check_keys("/-/kv/{key}")
check_keys("/-/hex/{hex}")
check_prefixes()
check_json_form()
check_pages()
check_tokens()
for item in document["paths"].values():
    for part in item.values():
        if isinstance(part, dict) and part["operationId"] not in called:
            print(part["operationId"], "is not called")

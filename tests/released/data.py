#!/usr/bin/python3
"""The data of a released directory, over the client port (config/docs/protocol.md).

data.py write ENDPOINT              fills an empty cluster, prints as JSON what must be found again
data.py check ENDPOINT JSON.xz [N]  prints each difference; N keys were added since (0)
data.py check-adopted ...           the same after an adoption, which has raised the store's revision
"""
import base64
import hashlib
import json
import lzma
import sys

import msgpack
import zmq

socket = zmq.Context().socket(zmq.REQ)
socket.setsockopt(zmq.LINGER, 0)
socket.setsockopt(zmq.RCVTIMEO, 10000)
request_id = 0


def ask(*request):
    global request_id
    request_id += 1
    socket.send(msgpack.packb([request_id, *request]))
    answer = msgpack.unpackb(socket.recv(), raw=True)
    assert answer[0] == request_id, answer
    return answer


def put(key, value, **options):
    answer = ask("put", key, value, options)
    assert answer[1] in (b"created", b"updated"), answer
    return answer


def describe(key):
    answer = ask("get", key)
    if answer[1] != b"ok":
        return answer[1].decode()
    return {
        "key": base64.b64encode(key).decode(),
        "sha256": hashlib.sha256(answer[6]).hexdigest(),
        "item_revision": answer[3],
        "created_revision": answer[4],
        "version": answer[5],
    }


def list_items(folder):
    """With revisions, life times and owners."""
    return [[field.decode() if isinstance(field, bytes) else field for field in item]
            for item in ask("list", folder)[6]]


def count_once(folder):
    answer = ask("incr", folder + "count", 5, {"once": folder})
    return answer[6], (answer[7] or {}).get(b"replay")


def write_folder(folder):
    """Each operation that is more than a put or a delete."""
    day_ms = 24 * 3600 * 1000
    fence = [folder + "host", put(folder + "host", "up", ttl_ms=day_ms)[4]]
    put(folder + "service", "here", owner=folder + "host", fence=fence)
    assert ask("touch", folder + "host", {"ttl_ms": 2 * day_ms})[1] == b"ok"
    assert count_once(folder) == (b"5", None)
    assert ask("add", folder + "jobs/", "first")[1] == b"created"
    assert ask("txn", {"if": [["absent", folder + "host"]], "then": [["delete", folder + "count"]],
                       "else": [["put", folder + "a", "1"], ["put", folder + "old/b", "2"]]})[1] == b"ok"
    assert ask("clear", folder + "old/")[6] == b"1"
    return list_items(folder)


def write():
    folders = {"in-snapshot/": write_folder("in-snapshot/")}
    # So much that each node has made snapshots and deleted the first file of its log.
    for i in range(110):
        put(b"big", b"%015d\n" % i * 65536)
    keys = {
        b"mykey": b"mydata",
        b"empty": b"",
        b"a/b/c": b"nested",
        b"dir/": b"ends with a slash",
        b"-/reserved": b"begins like the server's own",
        "héllo wörld 你好".encode(): "€".encode(),
        bytes([0, 1, 255, 254]): bytes(range(256)),
        b"k" * 1024: b"longest key",
        b"big": b"0123456789abcdef" * 65536,
    }
    for key, value in keys.items():
        put(key, value)
    for i in range(500):
        put(b"many/%04d" % i, b"value %d" % i)
    for i in range(0, 500, 5):
        assert ask("delete", b"many/%04d" % i)[1] == b"deleted"
    for i in range(1, 500, 5):
        put(b"many/%04d" % i, b"written again", if_exists=True)

    session = ask("session")[7][b"session"]
    writes = []
    for sequence in range(1, 4):
        value = "write %d" % sequence
        answer = put(b"in-session", value.encode(), session=[session, sequence, 0])
        writes.append({"sequence": sequence, "value": value, "revision": answer[2],
                       "item_revision": answer[3], "version": answer[5]})

    folders["in-log/"] = write_folder("in-log/")
    names = list(keys) + [b"in-session"] + [b"many/%04d" % i for i in range(500) if i % 5]
    items = [describe(key) for key in names]
    status = json.loads(ask("status")[6])
    json.dump({
        "revision": status["revision"],
        "keys": status["keys"],
        "state_digest": status["state_digest"],
        "cluster_id": status["cluster_id"],
        "absent": ["many/%04d" % i for i in range(0, 500, 5)],
        "session": {"number": session, "key": "in-session", "writes": writes},
        "items": items,
        "folders": folders,
    }, sys.stdout, indent=1)


def check(expected, added, is_adopted):
    def same(what, wanted, got):
        if wanted != got:
            print("%s: expected %r, got %r" % (what, wanted, got))

    for item in expected["items"]:
        key = base64.b64decode(item["key"])
        same(repr(key[:40]), item, describe(key))
    for key in expected["absent"]:
        same(key, "not_found", describe(key.encode()))
    for folder, items in expected.get("folders", {}).items():
        same(folder, items, list_items(folder))

    # The reads before this one have brought the node up to date.
    status = json.loads(ask("status")[6])
    if is_adopted:
        same("revision has jumped", True, 10**12 < status["revision"] < 10**14)
    else:
        same("revision", expected["revision"] + added, status["revision"])
    same("keys", expected["keys"] + added, status["keys"])
    same("cluster", expected["cluster_id"], status["cluster_id"])
    if added == 0:
        if not is_adopted:  # the digest covers the revision
            same("state", expected["state_digest"], status["state_digest"])
        return  # a retry counts as a use of its session, which is part of the state

    for folder in expected.get("folders", {}):
        same("retry in " + folder, (b"5", True), count_once(folder))
    session = expected["session"]
    for first in session["writes"]:
        retry = put(session["key"], first["value"],
                    session=[session["number"], first["sequence"], 0])
        again = dict(first, revision=retry[2], item_revision=retry[3], version=retry[5])
        same("retry of write %d" % first["sequence"], (first, True),
             (again, (retry[7] or {}).get(b"replay")))


socket.connect(sys.argv[2])
if sys.argv[1] == "write":
    write()
else:
    with lzma.open(sys.argv[3]) as file:
        check(json.load(file), int(sys.argv[4]) if len(sys.argv) > 4 else 0, sys.argv[1] == "check-adopted")

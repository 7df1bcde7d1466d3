#!/usr/bin/python3
"""clone.py ETCD_ADDRESS PREFIX COUNT: copies the objects whose keys have this prefix, to COUNT copies in all.

It writes through etcd's API, which is many times faster than an API server. An object's name must end in
000000. Each copy gets another number there and another UID, both of the same length, so its encoding stays valid.
"""
import base64
import http.client
import json
import re
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor

WRITERS = 4
TXN_BYTES = 1000000
TXN_PUTS = 128

address, prefix, count = sys.argv[1], sys.argv[2].encode(), int(sys.argv[3])


def encode(data):
    return base64.b64encode(data).decode()


def call(path, **body):
    connection = http.client.HTTPConnection(address, timeout=120)
    connection.request("POST", "/v3/kv/" + path, json.dumps(body))
    response = connection.getresponse()
    if response.status != 200:
        sys.exit(f"{path}: {response.status} {response.read(500)}")
    return json.load(response)


def put_copy(number):
    key, value = originals[number % len(originals)]
    name = key.rpartition(b"/")[2]
    new_name = b"%s%06d" % (name[:-6], number)
    value = re.sub(rb"\w{8}(-\w{4}){3}-\w{12}", str(uuid.uuid4()).encode(), value.replace(name, new_name), count=1)
    return {"request_put": {"key": encode(key.replace(name, new_name)), "value": encode(value)}}


def write(first):
    call("txn", success=[put_copy(number) for number in range(first, min(first + step, count + 1))])


found = call("range", key=encode(prefix), range_end=encode(prefix + b"\xff"))["kvs"]
originals = [(base64.b64decode(pair["key"]), base64.b64decode(pair["value"])) for pair in found]
step = min(TXN_PUTS, TXN_BYTES // max(len(value) for _, value in originals))
with ThreadPoolExecutor(WRITERS) as pool:
    list(pool.map(write, range(1, count + 1, step)))

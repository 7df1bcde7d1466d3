#!/usr/bin/python3
"""Clients of etcd's JSON gateway for snapshots.sh.

  fill ADDRESS KEYS VALUE_BYTES   writes these keys, 500 in a revision, in an order other than that of their names
  unpack FILE                     turns the responses on stdin into FILE; prints the revision and the version
  hold ADDRESS FILE [TOKEN]       begins a snapshot, creates FILE.begun, and reads the rest only once FILE.go exists
  latency ADDRESS FILE            puts a key until FILE exists; prints the median, the 99th percentile and the maximum in us
"""
import base64
import http.client
import json
import os
import socket
import ssl
import sys
import time

sys.path.append(f"{sys.path[0]}/../../support")
from stream_rules import HASH_BYTES, join_snapshot

LIMIT_S = 900


def connect(address, is_secure=False):
    if is_secure:
        return http.client.HTTPSConnection(address, timeout=LIMIT_S, context=ssl.create_default_context(cafile="ca.pem"))
    return http.client.HTTPConnection(address, timeout=LIMIT_S)


def call(connection, path, body):
    connection.request("POST", "/v3/" + path, body)
    response = connection.getresponse()
    text = response.read()
    assert response.status == 200, text


def fill(address, keys, value_bytes):
    connection, keys = connect(address), int(keys)
    value = base64.b64encode(os.urandom(int(value_bytes))).decode()
    step = max(1, min(500, 10**6 // int(value_bytes)))
    for first in range(0, keys, step):
        names = (base64.b64encode(b"fill/%09d" % (i * 7919 % keys)).decode() for i in range(first, min(keys, first + step)))
        puts = ",".join('{"requestPut":{"key":"%s","value":"%s"}}' % (name, value) for name in names)
        call(connection, "kv/txn", '{"success":[%s]}' % puts)


def unpack(path, lines=sys.stdin):
    parts, results = [], []
    for line in lines:
        message = json.loads(line)
        if "result" not in message:
            print(message["error"]["message"])
            return
        results.append(message["result"])
        parts.append((base64.b64decode(results[-1].pop("blob")), int(results[-1].get("remaining_bytes", 0))))
    if not parts or len(parts[-1][0]) != HASH_BYTES:
        print("cut off")
        return
    with open(path, "wb") as file:
        file.write(join_snapshot(parts))
    print(*{f'{result["header"]["revision"]} {result["version"]}' for result in results})


def hold(address, path, token=""):
    connection = connect(address, token != "")
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * 1024)
    connection.request("POST", "/v3/maintenance/snapshot", "{}", {"Authorization": token} if token else {})
    response = connection.getresponse()
    open(path + ".begun", "w").close()
    deadline = time.monotonic() + LIMIT_S
    while not os.path.exists(path + ".go") and time.monotonic() < deadline:
        time.sleep(0.02)
    try:
        unpack(path, response)
    except (http.client.HTTPException, OSError, ValueError):
        print("cut off")


def latency(address, path):
    connection, times, deadline = connect(address), [], time.monotonic() + LIMIT_S
    while not times or (not os.path.exists(path) and time.monotonic() < deadline):
        start = time.monotonic()
        call(connection, "kv/put", '{"key":"cHJvYmU="}')
        times.append(int((time.monotonic() - start) * 10**6))
        time.sleep(0.005)
    times.sort()
    print(times[len(times) // 2], times[len(times) * 99 // 100], times[-1])


{"fill": fill, "unpack": unpack, "hold": hold, "latency": latency}[sys.argv[1]](*sys.argv[2:])

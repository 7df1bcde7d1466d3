"""Clients that watch over HTTP: many at a time, and one that does not read. For 54_streams.sh.

usage: streams.py many|slow PORT     prints "ok", or what is wrong
"""
import http.client
import json
import re
import socket
import sys

SECONDS = 20  # for any wait


def ask(port, method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=SECONDS)
    connection.request(method, path, body)
    answer = connection.getresponse()
    return answer.status, answer.read()


def begin(port, path, room=None):
    """Asks for a watch, with `room` for bytes that are not read yet."""
    connection = http.client.HTTPConnection("127.0.0.1", port)
    connection.sock = socket.socket()
    if room:
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, room)
    connection.sock.settimeout(SECONDS)
    connection.sock.connect(("127.0.0.1", port))
    connection.request("GET", path)
    return connection


def lines_of(connection):
    """As objects, behind the first sync."""
    answer = connection.getresponse()
    assert answer.status == 200, answer.read()
    first = json.loads(answer.readline())
    assert "sync" in first, first
    return map(json.loads, iter(answer.readline, b""))


def many(port, count=500):
    """Each watches a folder of its own; nobody else waits for them."""
    begun = [begin(port, f"/many/{i}/?watch") for i in range(count)]
    streams = [lines_of(connection) for connection in begun]
    for i in range(0, count, 50):
        status, _ = ask(port, "PUT", f"/many/{i}/k", str(i))
        assert status == 201, status
        line = next(line for line in streams[i] if "sync" not in line)
        assert [(c["key"], c["value"]) for c in line["changes"]] == [(f"many/{i}/k", str(i))], line
    _, metrics = ask(port, "GET", "/-/metrics")
    found = re.findall(r"^consens_http_streams (\d+)$", metrics.decode(), re.M)
    assert found == [str(count)], found


def slow(port, writes=48):
    """What it does not read is left out, but it ends with the right state."""
    stream = lines_of(begin(port, "/slow?watch", room=4096))
    value = "v" * 1000000
    for i in range(writes):
        status, _ = ask(port, "PUT", "/slow", f"{i} {value}")
        assert status in (200, 201), status
    last, lines, skipped = "", 0, False
    while last != str(writes - 1):
        line = next(stream)
        skipped = skipped or "skipped" in line
        for change in line.get("changes", []):
            last = change["value"].split()[0]
            lines += 1
    assert skipped and lines < writes, (skipped, lines)


{"many": many, "slow": slow}[sys.argv[1]](int(sys.argv[2]))
print("ok")

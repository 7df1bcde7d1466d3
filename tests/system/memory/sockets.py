"""sockets.py PID PORT ETCD_PORT PROGRAM: fills a node with limits/memory = 307M, then has clients of
each protocol fill its socket buffers. They use bare sockets, because libraries would go on reading.

Prints WHAT|EXPECTED|GOT for each check.
"""
import contextlib
import http.client
import json
import re
import socket
import subprocess
import sys
import time

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import DATA, END_STREAM, WIDE_PREFACE, frame, framed, headers

MIB = 1024 * 1024
BUDGET_MIB = 512
CLIENTS = 400
VALUE = b"x" * (MIB // 4)
PATIENCE_S = 60
PID, PORT, ETCD_PORT = map(int, sys.argv[1:4])
CLIENT_PORT = PORT + 20000


def check(what, expected, got):
    print(what, expected, got, sep="|", flush=True)


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.05)
    return True


def call(method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=PATIENCE_S)
    connection.request(method, path, body)
    response = connection.getresponse()
    return response.status, response.read()


def memory():
    return json.loads(call("GET", "/-/status")[1])["memory"]


def buffers_mib():
    """Includes the sockets that the node has closed, but not those that it has yet to accept."""
    ports = f"sport = {PORT} or sport = {ETCD_PORT} or sport = {CLIENT_PORT}"
    listed = subprocess.check_output(["ss", "-tnmeOH", ports], text=True)
    listed = re.sub(r"ESTAB.* ino:0 .*", "", listed)
    return sum(map(int, re.findall(r"[(,][rw](\d+)", listed))) // MIB


def process_mib():
    with open(f"/proc/{PID}/status", encoding="ascii") as file:
        return int(re.search(r"RssAnon:\s*(\d+)", file.read())[1]) // 1024


def offer(port, data, count=CLIENTS):
    sockets = [socket.create_connection(("127.0.0.1", port)) for _ in range(count)]
    for one in sockets:
        with contextlib.suppress(ConnectionError):
            one.send(data, socket.MSG_DONTWAIT)
    return sockets


def request(line, body=b""):
    return b"%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (
        line, len(body), body)


def http_watchers():
    return offer(PORT, request(b"GET /k/?watch&since=0"))


def json_ranges():
    return offer(ETCD_PORT, request(b"POST /v3/kv/range", b'{"key":"ay8=","range_end":"azA="}'))


def grpc_calls(method, message, flags):
    return offer(ETCD_PORT, WIDE_PREFACE + headers(1, method) + frame(DATA, flags, 1, framed(message)))


def grpc_ranges():
    return grpc_calls("KV/Range", {1: b"k/", 2: b"k0"}, END_STREAM)


def grpc_watchers():
    sockets = grpc_calls("Watch/Watch", {1: {1: b"k/", 2: b"k0"}}, 0)
    for _ in range(40):
        call("PUT", "/k/0", VALUE)
    return sockets


def zeromq_watchers():
    greeting = (b"\xff" + bytes(8) + b"\x7f\3\0NULL").ljust(64, b"\0")
    ready = b"\5READY\x0bSocket-Type\0\0\0\6DEALER"
    watch = b"\x94\1\xa5watch\xa2k/\x81\xa5since\0"
    sockets = offer(CLIENT_PORT, greeting + b"\4%c%s" % (len(ready), ready))
    for one in sockets:
        one.recv(len(greeting) + 1, socket.MSG_WAITALL)  # until the node's READY begins
    for one in sockets:
        one.send(b"\0%c%s" % (len(watch), watch))
    return sockets


def unread_requests():
    return offer(PORT, request(b"GET /idle/?watch") + bytes(MIB // 8), 4 * CLIENTS)


def press(kind):
    """Samples the memory while a backup runs."""
    name = kind.__name__.replace("_", " ")
    sockets = kind()
    command = [sys.argv[4], "snapshot", "save", "-", "--endpoints", f"http://127.0.0.1:{PORT}"]
    samples = []

    def sample():
        samples.append((process_mib(), buffers_mib()))
        return backup.poll() is not None

    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as backup:
        until(sample)
    check(f"a backup succeeds beside {name}", 0, backup.returncode)
    peak = max(samples, key=sum)
    check("process and buffers fit the budget with %d and %d MiB" % peak, True, sum(peak) <= BUDGET_MIB)
    for one in sockets:
        one.close()
    check("the budget gets their memory back", True, until(lambda: memory()["transfer_bytes"] < MIB))


def read_late():
    (one,) = offer(PORT, request(b"GET /large"), 1)
    one.shutdown(socket.SHUT_WR)  # so the node ends the connection at once
    check("the unsent reply of an ended connection counts", True,
          until(lambda: MIB // 2 < memory()["transfer_bytes"] < MIB))
    check("and arrives whole", True, one.makefile("rb").read().endswith(4 * VALUE))


def main():
    call("PUT", "/large", 4 * VALUE)
    read_late()
    for _ in range(300):  # fills the history
        call("PUT", "/k/0", VALUE)
    check("the data reaches its quota", True, any(call("PUT", f"/k/{k}", VALUE)[0] == 507 for k in range(1300)))
    for kind in (http_watchers, json_ranges, grpc_ranges, grpc_watchers, zeromq_watchers, unread_requests):
        press(kind)


if __name__ == "__main__":
    main()

"""cancelled_logins.py HTTP_PORT ETCD_PORT TOKEN: abandons queued logins in each way, and sees them end."""
import json
import socket
import sys
import time
from http.client import HTTPConnection
from urllib.request import Request, urlopen

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import RST_STREAM, Connection, frame

LOGINS = 40
PATIENCE_S = 3  # less than a login's timeout, and than the checks of all
NODE = "127.0.0.1", int(sys.argv[2])


def await_waiting(what, holds):
    request = Request(f"http://127.0.0.1:{sys.argv[1]}/-/callers", headers={"Authorization": "Bearer " + sys.argv[3]})
    deadline = time.monotonic() + PATIENCE_S
    while True:
        with urlopen(request, timeout=10) as response:
            count = sum(row["waiting"] for row in json.load(response)["callers"] if row["caller"] == NODE[0])
        if holds(count):
            return
        assert time.monotonic() < deadline, f"{what}: {count} logins wait"
        time.sleep(0.02)


for way in "cancel", "close":
    connection = Connection(socket.create_connection(NODE))
    for i in range(LOGINS):
        connection.call("Auth/Authenticate", {1: b"root", 2: f"{way}{i}".encode()})
    await_waiting("before " + way, lambda count: count > LOGINS / 2)
    if way == "cancel":
        connection.socket.sendall(b"".join(frame(RST_STREAM, 0, 2 * i + 1, b"\0\0\0\x08") for i in range(LOGINS)))
    else:
        connection.socket.close()
    await_waiting("after " + way, lambda count: count == 0)

clients = [HTTPConnection(*NODE) for _ in range(LOGINS)]
for i, client in enumerate(clients):
    client.request("POST", "/v3/auth/authenticate", json.dumps({"name": "root", "password": f"json{i}"}))
await_waiting("before JSON clients close", lambda count: count > LOGINS / 2)
for client in clients:
    client.close()
await_waiting("after JSON clients close", lambda count: count == 0)

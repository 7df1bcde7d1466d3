"""Clients for full_volumes.sh. Each command prints one line.

    volumes.py leases PORT        creates 1,000 keys with a TTL
    volumes.py fill PORT          writes large values until that is refused: the last answer
    volumes.py churn PORT COUNT   so many MB of writes that do not grow the state: "ok", or the
                                  first answer that is wrong
    volumes.py hold PORT COUNT    churn, while a backup is begun and read slowly
"""
import concurrent.futures
import http.client
import json
import socket
import sys
import threading
import time

PATIENCE_S = 60
VALUE = bytes(1000000)
KEYS = [f"lease{i}" + "x" * 980 for i in range(1000)]
MISSING = {"then": [["delete", "no" + key[2:]] for key in KEYS]}
RENEWAL = json.dumps({"then": [["touch", key] for key in KEYS]})
# Method, path, body, headers, and the right statuses.
CHURN = [
    ("POST", "/-/txn", RENEWAL, {}, {200}),
    ("PUT", "/big/0", VALUE, {}, {200}),
    ("PUT", "/big/0", VALUE, {"If-None-Match": "*"}, {412}),
    ("POST", "/-/txn", json.dumps(MISSING), {}, {200}),
]


def ask(port, method, path, body, headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
    try:
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode().strip()
    finally:
        connection.close()


def insist(port, method, path, body, headers):
    """Repeats while the leader changes, and a value while the log waits for a snapshot."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        status, text = ask(port, method, path, body, headers)
        is_waiting = status == 507 and method == "PUT" and "rejects new values" in text
        if not (status in (503, 504) or is_waiting) or time.monotonic() > deadline:
            return status, text
        time.sleep(0.05)


def leases(port):
    puts = [["put", key, "", {"ttl_ms": 3600000}] for key in KEYS]
    return insist(port, "POST", "/-/txn", json.dumps({"then": puts}), {})[0]


def fill(port):
    for i in range(1000):
        status, text = insist(port, "PUT", f"/big/{i}", VALUE, {})
        if status not in (200, 201):
            break
    return f"{status} {text}"


def churn(port, count):
    wrong = []

    def send(index):
        *request, statuses = CHURN[index % len(CHURN)]
        if not wrong:
            status, text = insist(port, *request)
            if status not in statuses:
                wrong.append(f"request {index}: {status} {text[:300]}")

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(send, range(count)))
    return wrong[0] if wrong else "ok"


def hold(port, count):
    is_over = threading.Event()
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as reader:
        reader.sendall(b"GET /-/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n")
        head = reader.recv(12)
        if head != b"HTTP/1.1 200":
            return f"backup: {head}"

        def read_slowly():
            while not is_over.wait(0.1) and reader.recv(65536):
                pass

        thread = threading.Thread(target=read_slowly)
        thread.start()
        try:
            return churn(port, count)
        finally:
            is_over.set()
            thread.join()


if __name__ == "__main__":
    COMMANDS = {command.__name__: command for command in (leases, fill, churn, hold)}
    print(COMMANDS[sys.argv[1]](*map(int, sys.argv[2:])))

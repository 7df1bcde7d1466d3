"""python_client.py PAGE PORT...: uses the client of protocol.md. Runs each command on stdin, and prints ok or the fault."""
import contextlib
import io
import re
import socket
import sys
import threading
import time
import types

import msgpack
import zmq

with open(sys.argv[1], encoding="utf-8") as file:
    code = re.search(r"^### A client with failover\n.*?^```python\n(.*?)^```$", file.read(), re.M | re.S)[1]
endpoints = [f"tcp://127.0.0.1:{int(port) + 20000}" for port in sys.argv[2:]]
page = {}
sums = [[] for _ in range(6)]  # that each client has received
faults = []
must_stop = threading.Event()


def example():
    here = iter(endpoints)
    with contextlib.redirect_stdout(io.StringIO()) as output:
        exec(re.sub(r"tcp://127\.0\.0\.1:\d+", lambda _: next(here), code), page)
    assert output.getvalue().splitlines() == re.findall(r"print.*# (.*)", code), output.getvalue()
    assert page["client"].call("get", "missing")[1] == "not_found"
    assert page["client"].call("get", "missing", wait_ms=10)[1] == "not_found"
    assert page["client"].call("put", "visits", "", if_absent=True)[1] == "precondition_failed"


def increment(number):
    client = page["Client"](*endpoints[number % 3:], *endpoints[:number % 3])
    try:
        while len(sums[number]) < 50000 and not must_stop.wait(0.001):
            response = client.call("incr", "counter", 1)
            assert response[1] in ("created", "updated"), response
            sums[number].append(int(response[6]))
    except Exception as error:
        faults.append(error)


threads = [threading.Thread(target=increment, args=[number], daemon=True) for number in range(len(sums))]


def start():
    for thread in threads:
        thread.start()
    progress()


def progress():
    goals, deadline = [len(own) + 5 for own in sums], time.monotonic() + 60
    while any(len(own) < goal for own, goal in zip(sums, goals)):
        assert not faults and time.monotonic() < deadline, faults
        time.sleep(0.01)


def count():
    must_stop.set()
    for thread in threads:
        thread.join()
    seen, total = sorted(sum(sums, [])), int(page["client"].call("get", "counter")[6])
    assert not faults, faults
    assert seen == list(range(1, total + 1)), f"{len(seen)} increments gave {total}"


def abandon():
    with socket.socket() as late:
        late.bind(("127.0.0.1", 0))
        client = page["Client"](f"tcp://127.0.0.1:{late.getsockname()[1]}", *endpoints)
        assert client.call("put", "primary", "db1")[1] == "created"
        late.listen()
        late.settimeout(0.5)  # an open socket of ZeroMQ redials within 0.2 s
        with contextlib.suppress(socket.timeout):
            assert not late.accept(), "the client has kept its socket"


def give_up():
    """A mock node never knows the outcome, and each attempt takes ten seconds of the client's clock."""
    def serve():
        for _ in range(100):
            request = msgpack.unpackb(node.recv())
            keys.append(request[-1].get("once"))
            info = {"detail": "no answer", "applied": "unknown", "retryable": len(keys) < 100}
            node.send(msgpack.packb([request[0], "outcome_unknown", 0, 0, 0, 0, None, info]))

    keys, node = [], zmq.Context.instance().socket(zmq.REP)
    port = node.bind_to_random_port("tcp://127.0.0.1")
    threading.Thread(target=serve, daemon=True).start()
    page["time"] = types.SimpleNamespace(time=lambda: 10 * len(keys), sleep=lambda _: None)
    with contextlib.suppress(TimeoutError):
        assert not page["Client"](f"tcp://127.0.0.1:{port}").call("incr", "counter", 1), "it never gives up"
    assert 1 < len(keys) <= 15 and keys[0] and len(set(keys)) == 1, keys


for line in sys.stdin:
    try:
        {each.__name__: each for each in (example, start, progress, count, abandon, give_up)}[line.strip()]()
        print("ok")
    except Exception as error:
        print(repr(error))

#!/usr/bin/python3 -B
"""usage: neighbors.py PID HTTP_PORT ETCD_PORT LOAD

Runs one heavy load against a node on loopback, beside an innocent client, and prints the figures as JSON.
A load is a generator: it prepares, yields, runs, and yields whether it has succeeded."""
import asyncio
import base64
import json
import multiprocessing
import sys
import time
from dataclasses import dataclass
from functools import partial
from typing import Any, AsyncIterator, Awaitable, Callable, Optional

from clusters import PATIENCE_S, Failure
from multiplex import Connection, connect, receive
from objects import Client, end_of, field, parse, put_step

PERIOD_S = 0.01  # of the light client
LEASES, TTL_S = 20, 3
CONTENDERS = range(1001, 3001)  # the ids of their leases
Steps = AsyncIterator[bool]


@dataclass(frozen=True)
class Node:
    pid: int
    http_port: int
    etcd_port: int

    def cpu_ms(self) -> float:
        return time.clock_gettime_ns(~self.pid << 3 | 2) / 1e6


def span(prefix: bytes) -> bytes:
    return field(1, prefix) + field(2, end_of(prefix))


async def open_http(port: int, request: str, body: object = None) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    text = "" if body is None else json.dumps(body, default=lambda data: base64.b64encode(data).decode())
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(f"{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                 f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
    return reader, writer


async def call_http(port: int, request: str, body: object) -> bool:
    reader, writer = await open_http(port, request, body)
    response = await reader.read()
    writer.close()
    return response.startswith(b"HTTP/1.1 20")


async def find(stream: asyncio.StreamReader, text: bytes, count: int = 1) -> bool:
    """Reads until the text has occurred the given number of times."""
    tail = b""
    while count > 0 and (data := await stream.read(1 << 20)):
        count -= (tail + data).count(text)
        tail = (tail + data)[1 - len(text):]
    return count <= 0


# ---- the loads ----

async def fan_out(front: str, node: Node, prefix: bytes) -> Steps:
    async def watch() -> tuple[asyncio.StreamReader, object]:
        if front == "grpc":
            stream = (await connect(node.etcd_port)).open("Watch/Watch", field(1, span(prefix)))
            return stream, await receive(stream)
        stream, writer = await (
            open_http(node.http_port, f"GET /{prefix.decode()}?watch") if front == "http" else open_http(
                node.etcd_port, "POST /v3/watch", {"create_request": {"key": prefix, "range_end": end_of(prefix)}}))
        await find(stream, b"sync" if front == "http" else b"created")
        return stream, writer

    watches, own, last = [await watch() for _ in range(300)], await connect(node.etcd_port), prefix + b"last"
    yield True
    seen = asyncio.gather(*(find(stream, base64.b64encode(last) if front == "json" else last) for stream, _ in watches))
    await own.call("KV/DeleteRange", span(prefix))
    await own.call("KV/Put", field(1, last))
    yield all(await seen)


async def resume(front: str, node: Node, _: bytes) -> Steps:
    """Half of etcd's watches are for a prefix. All begin before the changes of other keys."""
    connections = [await connect(node.etcd_port) for _ in range(20)]
    requests = [field(1, keys + field(3, 2)) for keys in (field(1, b"quiet/a"), span(b"quiet/"))] * 125
    yield True
    if front == "http":
        watches = [await open_http(node.http_port, "GET /quiet/?watch&every&since=2") for _ in range(5000)]
        seen = [find(stream, b"CHANGED") for stream, _ in watches]
    else:
        seen = [find(each.open("Watch/Watch", *requests), b"CHANGED", len(requests)) for each in connections]
    await connections[0].call("KV/Put", field(1, b"quiet/a") + field(2, b"CHANGED"))
    yield all(await asyncio.gather(*seen))


async def repeat(count: int, call: Callable[[], Awaitable[object]]) -> bool:
    async def once() -> bool:
        return bool(await call())

    return all(await asyncio.gather(*(once() for _ in range(count))))


async def read(write: bytes, front: str, node: Node, prefix: bytes) -> Steps:
    own = await connect(node.etcd_port)
    yield True
    yield await repeat(60, partial(own.call, "KV/Txn", write + field(2, field(1, span(prefix)))) if front == "grpc" else
                       partial(call_http, node.http_port, "POST /-/txn",
                               {"then": [["put", "heavy", ""], ["list", prefix.decode(), {"limit": 0}]]}))


async def compare(write: bytes, count: int, _: str, node: Node, prefix: bytes) -> Steps:
    own = await connect(node.etcd_port)
    all_exist = field(1, field(1, 1) + field(3, prefix) + field(4, 0) + field(64, end_of(prefix)))
    yield True
    yield await repeat(count, partial(own.call, "KV/Txn", all_exist + write))


async def lock_as_go(own: Connection, prefix: bytes, lease: int) -> object:
    """concurrency.Mutex of etcd's Go client, until it holds the lock or waits."""
    key, by_creation = b"%s%x" % (prefix, lease), span(prefix) + field(3, 1) + field(6, 2)
    first = field(1, by_creation + field(5, 1))
    joined = await own.call("KV/Txn", field(1, field(2, 1) + field(3, key) + field(5, 0))
                            + field(2, field(2, field(1, key) + field(3, lease))) + field(2, first)
                            + field(3, field(1, field(1, key))) + field(3, first))
    if not joined:
        return False
    revision = parse(parse(joined)[1][0])[3][0]
    found = await own.call("KV/Range", by_creation + field(5, 2) + field(13, revision - 1))
    if not found or not (older := parse(found))[2]:
        return found
    return await receive(own.open("Watch/Watch", field(
        1, field(1, bytes(parse(older[2][0])[1][0])) + field(3, parse(older[1][0])[3][0]))))


async def contend(uses_service: bool, _: str, node: Node, prefix: bytes) -> Steps:
    owners = list(zip([await connect(node.etcd_port) for _ in range(20)] * 100, CONTENDERS))
    await asyncio.gather(*(own.call("Lease/LeaseGrant", field(1, 600) + field(2, lease)) for own, lease in owners))
    yield True
    if not uses_service:
        yield all(await asyncio.gather(*(lock_as_go(own, prefix, lease) for own, lease in owners)))
        return
    calls = [own.call("v3lockpb.Lock/Lock", field(1, prefix[:-1]) + field(2, lease)) for own, lease in owners]
    is_held = True
    for _, call in zip(range(100), asyncio.as_completed(calls)):  # 100 contenders get the lock in turn
        held = await call
        is_held &= bool(held and await owners[0][0].call("v3lockpb.Lock/Unlock", field(1, bytes(parse(held)[2][0]))))
    yield is_held


@dataclass(frozen=True)
class Load:
    label: str
    steps: Callable[[str, Node, bytes], Steps]
    keys: int = 0  # under its prefix
    value_bytes: int = 1
    front: str = "grpc"
    is_forwarded: bool = False


WRITE = put_step(b"heavy", b"")
LOADS = {
    "fan": Load("20,000 keys deleted under 300 gRPC watchers", fan_out, 20000),
    "fan_json": Load("The same under JSON watchers", fan_out, 20000, front="json"),
    "fan_http": Load("The same under native HTTP watchers", fan_out, 20000, front="http"),
    "resume": Load("5,000 watches resume behind 100,000 changes", resume, 100000),
    "resume_http": Load("The same over native HTTP", resume, 100000, front="http"),
    "read": Load("60 transactions write, and read 7 MB each", partial(read, WRITE), 7000, 1000),
    "read_http": Load("The same over native HTTP", partial(read, WRITE), 7000, 1000, front="http"),
    "read_only": Load("60 transactions only read 7 MB each", partial(read, b""), 7000, 1000),
    "compare": Load("200 transactions write, and compare 100,000 keys each", partial(compare, WRITE, 200), 100000),
    "forwarded": Load("The same through a follower", partial(compare, WRITE, 200), 100000, is_forwarded=True),
    "compare_only": Load("50 transactions only compare 100,000 keys each", partial(compare, b"", 50), 100000),
    "mutex": Load("2,000 contenders for a mutex of Go's client", partial(contend, False)),
    "lock": Load("2,000 contenders at the Lock service", partial(contend, True)),
}


# ---- the light client ----

async def probe(node: Node, front: str, pipe: Any, seconds: float) -> dict[str, float]:
    """Starts the load. A request that is open after `seconds` and another TTL counts with its time so far."""
    async def renew(lease: int) -> Optional[bytes]:
        response = await own.call("Lease/LeaseKeepAlive", field(1, lease))
        if response and not parse(response)[3]:
            lost.add(lease)
        return response

    async def timed(request: Awaitable[object]) -> bool:
        begun, cpu_ms = time.monotonic(), node.cpu_ms()
        try:
            return bool(await request)
        finally:
            waits.append(((time.monotonic() - begun) * 1e3, node.cpu_ms() - cpu_ms))

    own, lost, waits, tasks = await connect(node.etcd_port), set(), [], []
    put = {"grpc": partial(own.call, "KV/Put", field(1, b"small")),
           "json": partial(call_http, node.etcd_port, "POST /v3/kv/put", {"key": b"small"}),
           "http": partial(call_http, node.http_port, "PUT /small", 1)}[front]
    grants = await asyncio.gather(*(own.call("Lease/LeaseGrant", field(1, TTL_S)) for _ in range(LEASES)))
    if not all(grants):
        raise Failure("a lease was not granted")
    leases, end, first_ms = [parse(grant)[2][0] for grant in grants], time.monotonic() + seconds, node.cpu_ms()
    pipe.send(True)
    while not tasks or (not pipe.poll() and time.monotonic() < end):
        tasks += [asyncio.create_task(timed(each)) for each in (put(), renew(leases[len(tasks) // 2 % LEASES]))]
        await asyncio.sleep(PERIOD_S)
    figures = {"load_cpu_ms": node.cpu_ms() - first_ms, "is_complete": int(pipe.poll() and pipe.recv())}
    tasks += [asyncio.create_task(renew(lease)) for lease in leases]
    for task in (await asyncio.wait(tasks, timeout=TTL_S if time.monotonic() >= end else seconds))[1]:
        task.cancel()
    outcomes = await asyncio.gather(*tasks, return_exceptions=True)
    wall, cpu = map(sorted, zip(*waits))
    return figures | {"p99_ms": wall[len(wall) * 99 // 100], "median_cpu_ms": cpu[len(cpu) // 2], "max_cpu_ms": cpu[-1],
                      "lost": len(lost), "failed": sum(not each or isinstance(each, BaseException) for each in outcomes)}


def measure(name: str, node: Node, seconds: float) -> dict[str, float]:
    """The load has a process of its own, so that it does not delay the light client."""
    async def run_load() -> None:
        async for outcome in load.steps(load.front, node, prefix):
            far.send(outcome)
            far.recv()

    load, prefix, (near, far) = LOADS[name], f"{name}/".encode(), multiprocessing.Pipe()
    with Client(node.etcd_port) as client:
        client.fill(prefix, load.keys, range(load.value_bytes, load.value_bytes + 1))
    process = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(run_load()))
    process.start()
    try:
        if not near.poll(PATIENCE_S) or not near.recv():
            raise Failure(f"the load {name} did not get ready")
        return asyncio.run(probe(node, load.front, near, seconds))
    finally:
        process.kill()
        process.join()


if __name__ == "__main__":
    if len(sys.argv) != 5 or sys.argv[4] not in LOADS:
        sys.exit(f"{__doc__}\nLoads: {', '.join(LOADS)}")
    print(json.dumps(measure(sys.argv[4], Node(*map(int, sys.argv[1:4])), PATIENCE_S)))

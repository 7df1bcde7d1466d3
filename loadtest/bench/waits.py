"""Times single gRPC calls on links or disks so slow that a latency counts the round trips or syncs of its call."""
import asyncio
import itertools
import random
from pathlib import Path
from statistics import median
from time import monotonic
from typing import Awaitable, Callable, Optional

from clusters import PATIENCE_S, Cluster, Etcd, Failure
from load import BUILD
from multiplex import Connection, connect, receive
from objects import field, parse

TRIP_MS, SYNC_MS = 40, 20
PAUSE_MS = 25  # the put then coincides with the seal, which consens writes after 20 ms
REPEATS = 5
SYNC_REPEATS = 15  # more, because some of etcd's calls wait for the periodic commit of its database
CLIENTS_PER_NODE = 4
QUEUING_TRIPS = 8  # after this many round trips, a second contender waits for the lock in any store
KEY = field(1, b"key")

numbers = itertools.count(1)
Call = Callable[..., Awaitable[float]]  # takes the measured node and then the others, and returns seconds


class SlowDisks(Etcd):
    def __init__(self, build: Optional[Path]) -> None:
        super().__init__(build=build)
        self.command = [BUILD / "loadtest-slow_sync", SYNC_MS, *self.command]


async def require(node: Connection, method: str, message: bytes) -> bytes:
    if not (response := await node.call(method, message)):
        raise Failure(f"{method} failed")
    return response


async def timed(node: Connection, method: str, message: bytes) -> float:
    begun = monotonic()
    await require(node, method, message)
    return monotonic() - begun


async def grant(node: Connection) -> int:
    await require(node, "Lease/LeaseGrant", field(1, 600) + field(2, lease := next(numbers)))
    return lease


def new_name() -> bytes:
    return field(1, b"name%d" % next(numbers))


async def get(node: Connection, *_: Connection) -> float:
    return await timed(node, "KV/Range", KEY)


async def crowded_get(*nodes: Connection) -> float:
    """The clients pause at random, or they would fall into step and share their rounds."""
    async def client(node: Connection) -> list[float]:
        times = []
        for _ in range(REPEATS):
            await asyncio.sleep(random.uniform(0, TRIP_MS / 2e3))
            times.append(await get(node))
        return times

    clients = await asyncio.gather(*map(client, nodes * CLIENTS_PER_NODE))
    return median(itertools.chain(*clients[::len(nodes)]))


async def put(node: Connection, *_: Connection) -> float:
    return await timed(node, "KV/Put", KEY)


async def get_beside_puts(node: Connection, *others: Connection) -> float:
    async def pause() -> None:
        await asyncio.sleep(random.uniform(0, TRIP_MS / 2e3))

    async def write(other: Connection) -> None:
        while len(times) < REPEATS:
            await pause()
            await put(other)

    async def read() -> None:
        await asyncio.sleep(TRIP_MS / 1e3)  # until puts are at every stage
        for _ in range(REPEATS):
            await pause()
            times.append(await get(node))

    times: list[float] = []
    await asyncio.gather(read(), *map(write, others * CLIENTS_PER_NODE))
    return median(times)


async def late_put(node: Connection, *_: Connection) -> float:
    await asyncio.sleep(PAUSE_MS / 1e3)
    return await put(node)


async def renewal(node: Connection, *_: Connection) -> float:
    return await timed(node, "Lease/LeaseKeepAlive", field(1, await grant(node)))


async def time_to_live(node: Connection, *_: Connection) -> float:
    return await timed(node, "Lease/LeaseTimeToLive", field(1, await grant(node)))


async def watch(node: Connection, *_: Connection) -> float:
    begun = monotonic()
    response = parse(await receive(node.open("Watch/Watch", field(1, new_name()))) or b"")
    if not response[3] or response[4]:  # created, canceled
        raise Failure("a watch did not start")
    return monotonic() - begun


async def lock(node: Connection, *_: Connection) -> float:
    return await timed(node, "v3lockpb.Lock/Lock", new_name() + field(2, await grant(node)))


async def campaign(node: Connection, *_: Connection) -> float:
    return await timed(node, "v3electionpb.Election/Campaign", new_name() + field(2, await grant(node)))


async def hand_over(node: Connection, *_: Connection) -> float:
    """From the holder's Unlock to the response of the waiter's Lock."""
    name, (first, second) = new_name(), await asyncio.gather(grant(node), grant(node))
    held = await require(node, "v3lockpb.Lock/Lock", name + field(2, first))
    waiter = asyncio.create_task(require(node, "v3lockpb.Lock/Lock", name + field(2, second)))
    await asyncio.sleep(QUEUING_TRIPS * TRIP_MS / 1e3)
    if waiter.done():
        raise Failure("a Lock did not wait for its holder")
    begun = monotonic()
    unlock = asyncio.create_task(require(node, "v3lockpb.Lock/Unlock", field(1, bytes(parse(held)[2][0]))))
    await waiter
    seconds = monotonic() - begun
    await unlock
    return seconds


ON_SLOW_LINKS: tuple[Call, ...] = (put, get, crowded_get, get_beside_puts, watch, lock, campaign, hand_over, renewal,
                                   time_to_live)
ON_SLOW_DISKS: tuple[Call, ...] = (put, late_put, renewal)


def count_waits(cluster: Cluster, calls: tuple[Call, ...], unit_ms: float, repeats: int = REPEATS) -> dict[str, float]:
    """The median latency of each call in that unit, as CALL_leader and CALL_follower."""
    async def measure() -> None:
        nodes = [await connect(cluster.etcd_ports[cluster.leader - step]) for step in cluster.nodes]
        for place, ordered in (("leader", nodes), ("follower", nodes[::-1])):
            for call in calls:
                seconds = median([await call(*ordered) for _ in range(repeats)])
                figures[f"{call.__name__}_{place}"] = round(seconds * 1e3 / unit_ms, 1)
        for node in nodes:
            node.transport.close()

    cluster.await_leader()
    ballot = cluster.ballot()
    figures: dict[str, float] = {}
    try:
        asyncio.run(asyncio.wait_for(measure(), PATIENCE_S))
    except asyncio.TimeoutError:
        raise Failure(f"the calls took over {PATIENCE_S} s") from None
    return figures | {"election": int(cluster.ballot() != ballot)}

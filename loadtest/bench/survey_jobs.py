"""The jobs of the survey. A timer takes a store, does its job once, and returns the seconds of that job."""
import asyncio
import contextlib
import ctypes
import functools
import itertools
import json
import os
import select
import subprocess
from dataclasses import replace
from pathlib import Path
from statistics import median
from time import monotonic
from typing import Callable, Iterator, cast

import waits
from clusters import OUT, PATIENCE_S, Failure, read_figure, run, url, wait_for
from load import BUILD, Workload, find_warmup_s, generate, preload
from multiplex import Connection
from objects import IN_FLIGHT, TXN_PUTS, field, parse, put_step
from survey_stores import (SECURE, ConsensStore, EtcdStore, Request, SecureConsensStore, Store, await_exit, await_input,
                           encode)

VALUE = "v" * 100
KEYS = {"few/": 10, "some/": 5000, "many/": 100_000}  # by prefix
CHANGED_FILES_MAX = 100
USERS = 32  # as many as a status shows
CALLS = 9  # in a turn of single calls
WARMUP_S = 0.02  # of one client
REST_S = 0.05  # before a change, so that it finds the store idle
LONG_REST_S = 0.35  # so that a change waits for no period that the delivery before has begun
SHORTLY_S = 0.03
QUEUING_S = 0.25  # after this time, a second `lock` waits for the holder in any store
IN_MOVED_TO_OR_CREATE = 0x180

Timer = Callable[[Store], float]
Loop = Callable[[Store, float], float]  # repeats its job for that many seconds, and returns the mean time
numbers = itertools.count(1)


def fresh_name(stem: str) -> str:
    return f"{stem}{next(numbers)}"


# ---- data ----

def overwrite(store: Store, prefix: str) -> int:
    """Gives all keys of the prefix a new value, and returns the revision before that.
    The names after the prefix are valid as files and as variables."""
    async def write(connection: Connection) -> int:
        responses = []
        for first in range(0, len(transactions), IN_FLIGHT):
            responses += await asyncio.gather(*(waits.require(connection, "KV/Txn", steps)
                                                for steps in transactions[first:first + IN_FLIGHT]))
        return min(parse(parse(response)[1][0])[3][0] for response in responses) - 1  # of their headers

    value = f"{next(numbers):0{len(VALUE)}}".encode()
    steps = [put_step(f"{prefix}k{number:08}".encode(), value) for number in range(KEYS[prefix])]
    transactions = [b"".join(steps[first:first + TXN_PUTS]) for first in range(0, len(steps), TXN_PUTS)]
    return store.over_grpc(write)


@functools.cache
def fill(store: Store, prefix: str) -> None:
    overwrite(store, prefix)


def write_inputs(store: Store) -> None:
    keys = [f"txn/{number}" for number in range(TXN_PUTS)]
    (store.directory / "txn").write_text(
        "".join(["\n", *(f"put {key} {VALUE}\n" for key in keys), "\n\n"]) if isinstance(store, EtcdStore) else
        json.dumps({"then": [["put", key, VALUE] for key in keys]}))
    (store.directory / "megabyte").write_text("v" * 1_000_000)


@functools.cache
def add_token(store: Store, name: str, *options: str) -> str:
    return store.output("token", "add", name, *options).strip()


@functools.cache
def add_users(store: Store) -> None:
    for name in (f"user{number}" for number in range(USERS)):
        token = store.ask("PUT", f"/-/tokens/{name}", json.dumps({"write": [f"{name}/"]})).strip()
        store.ask("PUT", f"/{name}/key", VALUE, token=token)


@functools.cache
def save_backup(store: Store) -> Path:
    store.time("snapshot", "save", "backup")
    return store.directory / "backup"


# ---- commands ----

def command(ours: str, etcdctl: str = "", feed: str = os.devnull) -> Timer:
    """{} in a command stands for a new number."""
    return lambda store: store.time(*(etcdctl if isinstance(store, EtcdStore) else ours).format(next(numbers)).split(),
                                    feed=feed)


def get_at_client_ports(store: Store) -> float:
    return store.time("get", "few/k00000000", CONSENS_ENDPOINTS=cast(ConsensStore, store).endpoints("zeromq"))


def over_https_alone(ours: str) -> Timer:
    return lambda store: store.time(*ours.split(), CONSENS_TOKEN=add_token(store, "web", "--admin", "--https-only"))


def with_users(ours: str) -> Timer:
    def timer(store: Store) -> float:
        add_users(store)
        return store.time(*ours.split())
    return timer


def apply(prefix: str) -> Timer:
    """The first turn also writes the keys, untimed."""
    def timer(store: Store) -> float:
        directory = store.directory / f"apply-{prefix}"
        if not directory.exists():
            directory.mkdir()
            for number in range(KEYS[prefix]):
                (directory / str(number)).write_text(VALUE)
            store.time("apply", f"applied-{prefix}", directory, "--yes", "--split")
        for number in range(min(KEYS[prefix], CHANGED_FILES_MAX)):
            (directory / str(number)).write_text(fresh_name(VALUE))
        return store.time("apply", f"applied-{prefix}", directory, "--yes")
    return timer


def clear(store: Store, prefix: str) -> int:
    return json.loads(store.output("clear", prefix, "--json"))["revision"]


def undo(prefix: str) -> Timer:
    return lambda store: store.time("undo", clear(store, prefix), "--yes")


def undo_over_http(store: Store) -> float:
    return time_request(store, ("POST", f"/-/undo?revision={clear(store, 'few/')}&yes", None))


def rollback(prefix: str) -> Timer:
    return lambda store: store.time("rollback", prefix, "--revision", overwrite(store, prefix), "--yes")


def history(prefix: str) -> Timer:
    def timer(store: Store) -> float:
        overwrite(store, prefix)
        return store.time("history", "--prefix", prefix)
    return timer


def erase(store: Store) -> float:
    for value in ("old", "new"):
        store.ask(*store.put_request("password", value))
    return store.time("erase", "password")


def get_megabyte(store: Store) -> float:
    write_keys(store, 1, 1_000_000, "big-")
    return store.time("get", "big-00000000")


def import_many(store: Store) -> float:
    if not (file := store.directory / "export").exists():
        file.write_text(store.output("export", "many/"))
    return store.time("import", file)


def verify(store: Store) -> float:
    return store.time("snapshot", "verify", save_backup(store))


def transfer_leadership(store: Store) -> float:
    status = store.status(store.nodes[store.leader - 1])
    seconds = (store.time("move-leader", f"{int(status['header']['member_id']):x}") if isinstance(store, EtcdStore) else
               store.time("leader", status["node"]))
    store.await_leader()
    return seconds


def hand_lock_over(store: Store) -> float:
    """From the end of the holder's command to the output of the waiter's."""
    os.mkfifo(fifo := store.directory / fresh_name("fifo"))
    lock = store.program, "lock", fifo.name, "--"
    with store.running(*lock, "cat", fifo) as holder, \
            open(wait_for("the holder", lambda: os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)), "w") as hold, \
            store.running(*lock, "echo", stdout=subprocess.PIPE) as waiter:
        assert waiter.stdout
        if select.select([waiter.stdout], [], [], QUEUING_S)[0]:
            raise Failure("a lock did not wait for its holder")
        begun = monotonic()
        hold.close()
        await_input(waiter.stdout.fileno())
        seconds = monotonic() - begun
        await_exit(holder)
        await_exit(waiter)
    return seconds


# ---- single requests ----

def time_request(store: Store, request: Request) -> float:
    with store.over_http() as ask:
        begun = monotonic()
        ask(*request)
        return monotonic() - begun


def curl_command(store: Store, request: Request) -> list[object]:
    method, path, body = request
    options = {"--request": method, "--data": body, "--cacert": store.ca, "--oauth2-bearer": store.token,
               **dict(zip(("--cert", "--key"), store.certificate))}
    return ["curl", "--silent", "--fail", "--no-buffer", *(word for pair in options.items() if pair[1] for word in pair),
            url(store.web_port()).replace("http", "https" if store.setup == SECURE else "http") + path]


def curl(make_request: Callable[[Store], Request]) -> Timer:
    """curl reports the time of its connection and its request, without that of its own start."""
    def timer(store: Store) -> float:
        with store.running(*curl_command(store, make_request(store)), "--output", os.devnull,
                           "--write-out", "%{time_total}", stdout=subprocess.PIPE) as process:
            return float(process.communicate(timeout=PATIENCE_S)[0])
    return timer


def grpc_call(call: waits.Call, count: int = CALLS) -> Timer:
    async def repeat(connection: Connection) -> float:
        await waits.get(connection)  # the connection is set up by then
        return median([await call(connection) for _ in range(count)])
    return lambda store: store.over_grpc(repeat)


async def transaction(connection: Connection) -> float:
    steps = b"".join(put_step(b"txn/%d" % number, VALUE.encode()) for number in range(TXN_PUTS))
    return await waits.timed(connection, "KV/Txn", steps)


# ---- loops of requests ----

def run_load(store: Store, workload: Workload, seconds: float, *options: object) -> float:
    """A store that stalls for the whole turn takes at least that long."""
    warmup_s = find_warmup_s(store, workload) if workload.watchers else WARMUP_S
    report = generate(store, workload, seconds, *options, warmup_s=warmup_s).report
    if report["failed"]:
        raise Failure(f"requests failed: {report['results']}")
    return report["latency"]["all"]["mean_us"] / 1e6 if report["throughput"] else seconds


@functools.cache
def write_keys(store: Store, keys: int, value_bytes: int, prefix: str) -> None:
    preload(store, Workload("grpc", "get", min(keys, 64), keys=keys, value_bytes=value_bytes, prefix=prefix))


def load(workload: Workload) -> Loop:
    """In place of HTTP, etcd gets JSON at its gateway."""
    def loop(store: Store, seconds: float) -> float:
        if workload.mix == "get":
            write_keys(store, workload.keys, workload.value_bytes, workload.prefix)
        is_gateway = isinstance(store, EtcdStore) and workload.protocol == "http"
        return run_load(store, replace(workload, protocol="etcd") if is_gateway else workload, seconds)
    return loop


def put_under_quota(store: Store, seconds: float) -> float:
    file = store.directory / "quota"
    file.write_text(add_token(store, "quota", "--write", "quota-", "--partial", "--quota", "1M"))
    return run_load(store, Workload("http", "put", 1, prefix="quota-"), seconds, "--token-file", file)


def library(options: str, count: int = 1) -> Loop:
    """The time of `count` calls, through the libconsens of the store's own build."""
    def loop(store: Store, seconds: float) -> float:
        output = run(BUILD / "loadtest-library-shared", "--endpoints", store.endpoint("zeromq", store.leader),
                     "--ms", round(seconds * 1000), *options.split(), LD_LIBRARY_PATH=str(store.program.parent),
                     **store.environment())
        return count / read_figure(r"rate=(\d+)", output)
    return loop


def limit(mix: str) -> Loop:
    return lambda _, seconds: 1 / read_figure(
        r"rate=(\d+)", run(BUILD / "loadtest-limit", "--mix", mix, "--ms", round(seconds * 1000), cwd=OUT))


# ---- followers of changes ----

def time_effect(store: Store, file: int, has_arrived: Callable[[str], bool], *rests_s: float) -> float:
    """Puts a value over gRPC after each rest, and times the last until `has_arrived` finds it.
    That is asked whenever the file is readable. Any value matches the empty one."""
    async def change(connection: Connection, is_any_enough: bool = False) -> float:
        value, begun = fresh_name("value") + ".", monotonic()
        message = field(1, b"seen/key") + field(2, value.encode())
        put = asyncio.create_task(waits.require(connection, "KV/Put", message))
        await asyncio.sleep(0)  # the task sends its request
        seconds = 0.0
        while not seconds and (not is_any_enough or select.select([file], [], [], SHORTLY_S)[0]):
            await_input(file)
            seconds = monotonic() - begun if has_arrived("" if is_any_enough else value) else 0
        await put
        return seconds

    async def measure(connection: Connection) -> float:
        while not await change(connection, is_any_enough=True):  # the follower is still starting
            pass
        seconds = await change(connection)  # it has caught up then
        for rest_s in rests_s:
            await asyncio.sleep(rest_s)
            seconds = await change(connection)
        return seconds

    return store.over_grpc(measure)


def time_output(store: Store, rest_s: float, *command: object) -> float:
    def has_arrived(value: str) -> bool:
        if not (text := os.read(output, 1 << 16).decode()):
            await_exit(process)
            raise Failure(f"{command[0]} has ended")
        return value in text or encode(value) in text

    with store.running(*command, stdout=subprocess.PIPE) as process:
        assert process.stdout
        output = process.stdout.fileno()
        return time_effect(store, output, has_arrived, rest_s)


def watch(store: Store) -> float:
    return time_output(store, REST_S, store.program, "watch", "seen/", *["--prefix"] * isinstance(store, EtcdStore))


def watch_over_http(store: Store) -> float:
    request: Request = ("GET", "/seen/key?watch", None)
    if isinstance(store, EtcdStore):
        request = "POST", "/v3/watch", json.dumps({"create_request": {"key": encode("seen/key")}})
    return time_output(store, REST_S, *curl_command(store, request))


def restart_by_env(store: Store) -> float:
    return time_output(store, LONG_REST_S, store.program, "env", "--restart", "seen/", "--",
                       "sh", "-c", "echo $key; exec sleep 60")


@contextlib.contextmanager
def new_names(*directories: Path) -> Iterator[int]:
    """Yields a file that is readable once one of the directories has a new entry."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init()) as events:
        for directory in directories:
            libc.inotify_add_watch(events.fileno(), bytes(directory), IN_MOVED_TO_OR_CREATE)
        yield events.fileno()


def sync(*rests_s: float) -> Timer:
    def timer(store: Store) -> float:
        def has_arrived(value: str) -> bool:
            os.read(events, 1 << 16)
            with contextlib.suppress(FileNotFoundError):
                return value in (directory / "key").read_text()
            return False

        (directory := store.directory / fresh_name("sync") / "files").mkdir(parents=True)
        with new_names(directory, directory.parent) as events, \
                store.running(store.program, "sync", "seen/", directory):
            return time_effect(store, events, has_arrived, *rests_s)
    return timer


# ---- starts and stops. A start lasts until a write is acknowledged ----

def time_start(store: Store, size: int, start: Callable[[Store], None]) -> float:
    with store.sibling(size).prepared() as fresh:
        begun = monotonic()
        start(fresh)
        fresh.await_write()
        return monotonic() - begun


def first_start(size: int) -> Timer:
    return lambda store: time_start(store, size, lambda fresh: fresh.launch())


def dev(size: int) -> Timer:
    def start(fresh: Store) -> None:
        if isinstance(fresh, EtcdStore):
            fresh.launch()
        else:
            fresh.spawn(0, fresh.program, "dev", size, "--port", fresh.ports[0])
            fresh.cleanup.callback(fresh.stop, 0)  # so that it ends its nodes
    return lambda store: time_start(store, size, start)


def restore(store: Store) -> float:
    def start(fresh: Store) -> None:
        fresh.restore(backup)
        fresh.launch()

    backup = save_backup(store)
    return time_start(store, 3, start)


def restore_by_bootstrap(store: Store) -> float:
    if isinstance(store, EtcdStore):
        return restore(store)
    backup = save_backup(store)
    return time_start(store, 3, lambda fresh: cast(SecureConsensStore, fresh).launch("--from", backup))


def stop_and_start(store: Store) -> tuple[float, float]:
    """Of a follower, or of the only node. The write goes to that node."""
    node = store.nodes[store.leader - 1]
    begun = monotonic()
    store.processes[node].terminate()
    await_exit(store.processes[node])
    stopped = monotonic()
    store.start(node)
    store.leader = node
    store.await_write()
    started = monotonic()
    store.await_leader()
    return stopped - begun, started - stopped

"""The requests of kube-apiserver, over etcd's gRPC API. The few messages are encoded here."""
import collections
import os
import queue
import random
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterable, Iterator, Union

from clusters import Failure

os.environ.update(GRPC_VERBOSITY="NONE", GRPC_ENABLE_FORK_SUPPORT="0")
import grpc  # noqa: E402

TIMEOUT_S = 600
IN_FLIGHT = 16
TXN_PUTS, TXN_BYTES = 128, 1000000  # within etcd's default limits
PAGE_KEYS = 500
NOISE = random.Random(1).randbytes(1 << 20)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(tag: int, value: Union[int, bytes]) -> bytes:
    if isinstance(value, int):
        return varint(tag << 3) + varint(value)
    return varint(tag << 3 | 2) + varint(len(value)) + value


def parse(message: Union[bytes, memoryview]) -> dict[int, list[Any]]:
    """The values of each tag: numbers, or views of bytes."""
    def take_varint() -> int:
        nonlocal at
        number = shift = 0
        while True:
            number |= (view[at] & 127) << shift
            at, shift = at + 1, shift + 7
            if view[at - 1] < 128:
                return number

    view, at = memoryview(message), 0
    fields = collections.defaultdict(list)
    while at < len(view):
        key, number = take_varint(), take_varint()
        fields[key >> 3].append(view[at:at + number] if key & 2 else number)
        at += number if key & 2 else 0
    return fields


def noise(seed: int, size: int) -> bytes:
    start = seed * 7919 % (len(NOISE) - size)
    return NOISE[start:start + size]


def put_step(key: bytes, value: bytes) -> bytes:
    return field(2, field(2, field(1, key) + field(2, value)))


def end_of(prefix: bytes) -> bytes:
    return prefix[:-1] + bytes([prefix[-1] + 1])


class Client:
    """Runs inside a `with` block, which turns a failed call into a Failure."""

    def __init__(self, port: int) -> None:
        self.channel = grpc.insecure_channel(f"127.0.0.1:{port}", [
            ("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0),
            ("grpc.use_local_subchannel_pool", 1)])
        self.range = self.channel.unary_unary("/etcdserverpb.KV/Range")
        self.txn = self.channel.unary_unary("/etcdserverpb.KV/Txn")

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, _: object, error: object, __: object) -> None:
        self.channel.close()
        if isinstance(error, grpc.RpcError):
            raise Failure(f"a gRPC call failed: {error.details()}")

    def commit(self, txns: Iterable[bytes]) -> None:
        def finish() -> None:
            if parse(sent.popleft().result())[2] != [1]:
                raise Failure("the comparison of a txn failed")

        sent: collections.deque[Any] = collections.deque()
        for txn in txns:
            sent.append(self.txn.future(txn, timeout=TIMEOUT_S))
            if len(sent) == IN_FLIGHT:
                finish()
        while sent:
            finish()

    def fill(self, prefix: bytes, count: int, sizes: range) -> None:
        """The keys are the prefix and eight digits. They are not written in order."""
        def pack(first: int) -> bytes:
            head, _, tail = put_step(prefix + b"########", noise(first, sizes[first // step % len(sizes)])).partition(
                b"########")
            return b"".join(b"%s%08d%s" % (head, number * 7919 % count, tail)
                            for number in range(first, min(first + step, count)))

        step = min(TXN_PUTS, TXN_BYTES // sizes[-1])
        self.commit(map(pack, range(0, count, step)))

    def read(self, prefix: bytes, start: bytes = b"", limit: int = 0, revision: int = 0) -> tuple[list[Any], int, int]:
        """The encoded items, the count of the range, and the current revision."""
        request = field(1, start or prefix) + field(2, end_of(prefix)) + field(3, limit) + field(4, revision)
        response = parse(self.range(request, timeout=TIMEOUT_S))
        return response[2], sum(response[4]), parse(response[1][0])[3][0]

    def list_pages(self, prefix: bytes, revision: int) -> Iterator[tuple[bytes, int]]:
        """Each key with its revision."""
        start, is_last = prefix, False
        while not is_last:
            items, count, _ = self.read(prefix, start, PAGE_KEYS, revision)
            for item in map(parse, items):
                start = bytes(item[1][0]) + b"\0"
                yield start[:-1], item[3][0]
            is_last = count == len(items)

    def watch(self, pool: ThreadPoolExecutor, prefix: bytes, count: int) -> Any:
        """Returns a future that completes after the given number of events, each with its previous value."""
        def follow() -> None:
            left = count
            try:
                while left > 0:
                    response = parse(next(stream))
                    if response[4] or not all(parse(event)[3] for event in response[11]):
                        raise Failure("a watch was cancelled, or lacks a previous value")
                    left -= len(response[11])
            finally:
                requests.put(None)
                stream.cancel()

        requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
        requests.put(field(1, field(1, prefix) + field(2, end_of(prefix)) + field(6, 1)))
        stream = self.channel.stream_stream("/etcdserverpb.Watch/Watch")(iter(requests.get, None), timeout=TIMEOUT_S)
        next(stream)  # the response that confirms the watch
        return pool.submit(follow)

    def update(self, items: list[tuple[bytes, int]], size: int) -> None:
        """Compares each key's revision and puts, in a txn of its own."""
        self.commit(field(1, field(2, 2) + field(3, key) + field(6, revision)) + put_step(key, noise(revision, size))
                    + field(3, field(1, field(1, key))) for key, revision in items)

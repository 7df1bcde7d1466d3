"""Which message of a stream carries which field (N6): boundaries.py NODE ETCD.

Both servers are fresh and get the same writes, so they have the same revisions. Each stream is opened on both, over gRPC and as
JSON. Prints ok or FAIL per check.
"""

import base64
import http.client
import itertools
import json
import queue
import sys

import grpc

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel, field
from stream_rules import ALL_WATCHES, HASH_BYTES, WatchRules, join_range, join_snapshot

PATIENCE_S = 120
KIB, MIB = 1 << 10, 1 << 20
PAGE_BYTES, PAGE_KEYS = MIB, 10000  # of a range
SHARED_BYTES, FRAGMENT_BYTES, ETCD_FRAGMENT_BYTES, PART_BYTES = 256 * KIB, 1536 * KIB, 2 * MIB, 4 * MIB - 4 * KIB  # of events
BLOB_BYTES = 128 * KIB
NOPUT, NODELETE = 0, 1

# ---- messages as dicts without defaults. A schema has each field's number and type; a list repeats it, and `len` is its size.

HEADER = dict(revision=(3, int))
PAIR = dict(key=(1, bytes), create_revision=(2, int), mod_revision=(3, int), version=(4, int), value=(5, len), lease=(6, int))
CREATE = dict(key=(1, bytes), range_end=(2, bytes), start_revision=(3, int), progress_notify=(4, bool), filters=(5, [int]),
              prev_kv=(6, bool), watch_id=(7, int), fragment=(8, bool))
EVENT = dict(type=(1, bool), kv=(2, PAIR), prev_kv=(3, PAIR))  # `type`: it is a deletion
WATCH = ("Watch/Watch", "watch",
         dict(create_request=(1, CREATE), cancel_request=(2, dict(watch_id=(1, int))), progress_request=(3, {})),
         dict(header=(1, HEADER), watch_id=(2, int), created=(3, bool), canceled=(4, bool), compact_revision=(5, int),
              cancel_reason=(6, str), fragment=(7, bool), events=(11, [EVENT])))
KEEP_ALIVE = ("Lease/LeaseKeepAlive", "lease/keepalive", dict(ID=(1, int)), dict(header=(1, HEADER), ID=(2, int), TTL=(3, int)))
OBSERVE = ("/v3electionpb.Election/Observe", "election/observe", dict(name=(1, bytes)), dict(header=(1, HEADER), kv=(2, PAIR)))
SNAPSHOT = ("Maintenance/Snapshot", "maintenance/snapshot", {}, dict(remaining_bytes=(2, int), blob=(3, bytes), version=(4, str)))


def to_grpc(schema, message):
    data = b""
    for name, value in message.items():
        number, kind = schema[name]
        for each in value if isinstance(kind, list) else [value]:
            data += field(number, to_grpc(kind, each) if isinstance(kind, dict) else each)
    return data


def from_grpc(schema, message):
    scalars = {int: lambda n: n - 2**64 if n >= 2**63 else n, str: bytes.decode}
    found = {}
    for name, (number, kind) in schema.items():
        if isinstance(kind, list):
            found[name] = [from_grpc(kind[0], each) for each in message.all(number)]
        elif number in message.fields:
            found[name] = from_grpc(kind, message.part(number)) if isinstance(kind, dict) else scalars.get(kind, kind)(message[number])
    return {name: value for name, value in found.items() if value != []}


def from_json(kind, value):
    if isinstance(kind, list):
        return [from_json(kind[0], each) for each in value]
    if isinstance(kind, dict):
        return {name: from_json(each, value[name]) for name, (_, each) in kind.items() if name in value}
    return kind(base64.b64decode(value) if kind in (bytes, len) else value)


class Server(Channel):
    def __init__(self, name, address):
        super().__init__(address, PATIENCE_S)
        self.name = name


class GrpcStream:
    def __init__(self, server, method, requests):
        path, _, asked, self.schema = method
        self.name, self.requests = f"{server.name} over gRPC", queue.Queue()
        for request in requests:
            self.requests.put(to_grpc(asked, request))
        self.call = server.stream(path, iter(self.requests.get, None) if method in (WATCH, KEEP_ALIVE) else self.requests.get())

    def __iter__(self):
        return (from_grpc(self.schema, message) for message in self.call)

    def close(self):
        self.call.cancel()
        self.requests.put(None)


class JsonStream:
    def __init__(self, server, method, requests):
        _, path, _, self.schema = method
        self.name, self.connection = f"{server.name} as JSON", http.client.HTTPConnection(server.address, timeout=PATIENCE_S)
        body = "".join(json.dumps(request, default=lambda data: base64.b64encode(data).decode()) for request in requests)
        self.connection.request("POST", "/v3/" + path, body)

    def __iter__(self):
        with self.connection.getresponse() as lines:
            yield from (from_json(self.schema, json.loads(line)["result"]) for line in lines)

    def close(self):
        self.connection.close()


NODE, ETCD = SERVERS = Server("consens", sys.argv[1]), Server("etcd", sys.argv[2])


def check(name, expected, actual):
    print(f"ok {name}" if expected == actual else f"FAIL {name}: {str(actual)[:600]}, not {str(expected)[:600]}", flush=True)


def write(method, request):
    """Returns the revision after it."""
    (revision,) = {server.call(method, request).revision for server in SERVERS}
    return revision


def put(key, size, lease=0):
    return write("KV/Put", {1: key, 2: b"v" * size, 3: lease})


def txn(*operations):
    return write("KV/Txn", b"".join(field(2, operation) for operation in operations))


def span(prefix):
    return dict(key=prefix + b"/", range_end=prefix + b"0")


def deletion(prefix):
    return {3: {1: prefix + b"/", 2: prefix + b"0"}}


def at(revision, **fields):
    return dict(header=dict(revision=revision), **{name: value for name, value in fields.items() if value})


def checked_watch(messages):
    rules = WatchRules()
    for m in messages:
        rules.check(m.get("watch_id", 0), m["header"].get("revision", 0), [event["kv"]["mod_revision"] for event in m.get("events", [])],
                    m.get("created"), m.get("canceled"), m.get("fragment"))
        yield m


class Streams:
    """The same stream on both servers, in both forms."""

    def __init__(self, method, *requests, forms=(GrpcStream, JsonStream)):
        self.streams = [form(server, method, requests) for server in SERVERS for form in forms]
        self.messages = {each.name: checked_watch(each) if method is WATCH else iter(each) for each in self.streams}

    def expect(self, name, *expected):
        for source, messages in self.messages.items():
            check(f"{name}, {source}", list(expected), [next(messages) for _ in expected])

    def close(self):
        for stream in self.streams:
            stream.close()


def watch(revision, **create):
    streams = Streams(WATCH, dict(create_request=create))
    streams.expect(f"{create} is created", at(revision, created=True, watch_id=create.get("watch_id")))
    return streams


# ---- Snapshot


def read_snapshot(form, server):
    messages = list(form(server, SNAPSHOT, [{}]))
    data = join_snapshot([(m.get("blob", b""), m.get("remaining_bytes", 0)) for m in messages])
    return len(data) - HASH_BYTES, {m.get("version") for m in messages}


def test_snapshots():
    """The file grows by pages, until it has ended just before, at and just after the end of a message."""
    for form in GrpcStream, JsonStream:
        check(f"each part of etcd's snapshot has the same version, {form.__name__}", 1, len(read_snapshot(form, ETCD)[1]))
    wanted = {BLOB_BYTES - 4 * KIB, 0, 4 * KIB}
    for index in range(200):
        size, versions = read_snapshot(GrpcStream, NODE)
        if size % BLOB_BYTES in wanted:
            wanted.remove(size % BLOB_BYTES)
            check(f"a snapshot of {size} bytes", ({"3.6.0"}, (size, versions)), (versions, read_snapshot(JsonStream, NODE)))
        if not wanted:
            break
        put(b"snapshot", 4 * KIB * index)
    check("the snapshots had all those sizes", set(), wanted)


# ---- Watch


def test_watch_options():
    for prev_kv, fragment, filters in itertools.product((False, True), (False, True), ([], [NOPUT], [NODELETE])):
        start = put(b"w/a", 1)
        streams = watch(start, **span(b"w"), prev_kv=prev_kv, fragment=fragment, filters=filters, watch_id=7)
        old = dict(key=b"w/a", create_revision=start, mod_revision=start, version=1, value=1)
        new = dict(key=b"w/b", create_revision=start + 1, mod_revision=start + 1, version=1, value=2)

        def removed(pair, revision):
            return dict(type=True, kv=dict(key=pair["key"], mod_revision=revision), **(dict(prev_kv=pair) if prev_kv else {}))

        for operations, events in (([{3: {1: b"w/a"}}, {2: {1: b"w/b", 2: b"vv"}}], [removed(old, start + 1), dict(kv=new)]),
                                   ([deletion(b"w")], [removed(new, start + 2)])):
            revision = txn(*operations)
            events = [event for event in events if (NODELETE if "type" in event else NOPUT) not in filters]
            if events:
                streams.expect(f"a revision is one response, {prev_kv=} {fragment=} {filters=}", at(revision, watch_id=7, events=events))
        streams.close()


def test_watch_responses_without_events():
    revision = put(b"c", 1)
    streams = watch(revision, key=b"c", progress_notify=True, watch_id=3)
    streams.expect("a notification has the watch and the revision", *[at(revision, watch_id=3)] * 2)
    streams.close()

    streams = Streams(WATCH, dict(create_request=dict(key=b"c")), dict(create_request=dict(key=b"d")),
                      dict(create_request=dict(key=b"d", range_end=b"c")), dict(cancel_request=dict(watch_id=1)))
    streams.expect("each request has its response", at(revision, created=True), at(revision, created=True, watch_id=1),
                   at(revision, created=True, canceled=True, watch_id=-1, cancel_reason="mvcc: watcher range is empty"),
                   at(revision, canceled=True, watch_id=1))
    streams.close()

    # etcd's response may overtake `created`, so the request waits for that. JSON cannot.
    streams = Streams(WATCH, dict(create_request=dict(key=b"c")), forms=[GrpcStream])
    streams.expect("a watch for progress", at(revision, created=True))
    revision = put(b"other", 1)
    for stream in streams.streams:
        stream.requests.put(to_grpc(WATCH[2], dict(progress_request={})))
    streams.expect("requested progress is for all watches", at(revision, watch_id=ALL_WATCHES))
    streams.close()

    write("KV/Compact", {1: revision})
    streams = watch(revision, key=b"c", start_revision=revision - 1, watch_id=5)
    streams.expect("a compacted watch ends in a response of its own", dict(header={}, watch_id=5, canceled=True, compact_revision=revision))
    streams.close()


def read_revision(messages):
    responses = [next(messages)]
    while responses[-1].get("fragment"):
        responses.append(next(messages))
    return responses


def test_large_revision(size):
    """The previous values of a revision have about this size, and its last event is a put."""
    keys = [b"f/%d" % i for i in range(5)] + [b"f0"]
    for key in keys:
        revision = put(key, size // len(keys))
    watches = {(fragment, *filters): watch(revision, key=b"f/", range_end=b"f1", prev_kv=True, fragment=fragment, filters=filters)
               for fragment, filters in ((False, []), (True, []), (True, [NOPUT]), (True, [NODELETE]))}
    revision = txn(deletion(b"f"), {2: {1: b"f0"}})
    for (fragment, *filters), streams in watches.items():
        wanted = keys[:-1] * (NODELETE not in filters) + keys[-1:] * (NOPUT not in filters)
        joined = []
        for source, messages in streams.messages.items():
            name = f"{size} bytes, {fragment=} {filters=}, {source}"
            responses = read_revision(messages)
            joined.append([event for response in responses for event in response["events"]])
            check(f"the events of {name}", (wanted, joined[0]), ([event["kv"]["key"] for event in joined[-1]], joined[-1]))
            check(f"the headers of {name}", {revision}, {response["header"]["revision"] for response in responses})
            sizes = [sum(event["prev_kv"]["value"] for event in response["events"]) for response in responses]
            limit = ETCD_FRAGMENT_BYTES if source.startswith(ETCD.name) else FRAGMENT_BYTES
            is_split = fragment and sum(sizes) > limit
            check(f"the boundaries of {name}", (is_split, True), (len(sizes) > 1, not fragment or max(sizes) <= limit))
        streams.close()


# ---- LeaseKeepAlive and Observe


def test_renewals():
    for lease, ttl in (1, 600), (2, 900):
        revision = write("Lease/LeaseGrant", {1: ttl, 2: lease})
    for count in 63, 64, 65:  # a stream has 64 places of its own
        leases = [1 + index % 3 for index in range(count)]
        streams = Streams(KEEP_ALIVE, *(dict(ID=lease) for lease in leases), forms=[GrpcStream])
        streams.expect(f"{count} renewals", *(at(revision, ID=lease, TTL={1: 600, 2: 900}.get(lease)) for lease in leases))
        streams.close()
    streams = Streams(KEEP_ALIVE, dict(ID=2), dict(ID=3), dict(ID=1))
    streams.expect("each renewal has its response", at(revision, ID=2, TTL=900), at(revision, ID=3), at(revision, ID=1, TTL=600))
    streams.close()


def test_observe():
    def leader(key, created, modified, version, size, lease):
        return dict(key=key, create_revision=created, mod_revision=modified, version=version, value=size, lease=lease)

    first = put(b"e/1", 1, 1)
    second = put(b"e/2", 2, 2)
    streams = Streams(OBSERVE, dict(name=b"e"))
    streams.expect("the leader comes with the current revision", at(second, kv=leader(b"e/1", first, first, 1, 1, 1)))
    for version, size in (2, 3), (3, MIB):
        revision = put(b"e/1", size, 1)
        streams.expect("each value is one message", at(revision, kv=leader(b"e/1", first, revision, version, size, 1)))
    revision = write("KV/DeleteRange", {1: b"e/1"})
    streams.expect("a deletion shows only the next leader", at(revision, kv=leader(b"e/2", second, second, 1, 2, 2)))
    streams.close()


# ---- RangeStream, which etcd has from 3.7 on, and only over gRPC

KEYS_ONLY, COUNT_ONLY, SERIALIZABLE = {8: 1}, {9: 1}, {7: 1}
DESCENDING, BY_MODIFICATION, BY_VALUE = {5: 2}, {5: 1, 6: 3}, {5: 2, 6: 4}


def contents(response):
    return response.revision, response.fields.get(2), response[3], response[4]


def etcd_range(request):
    try:
        return join_range(ETCD.stream("KV/RangeStream", request))
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.UNIMPLEMENTED:
            raise
        return ETCD.call("KV/Range", request)


def compare_range(name, request):
    """Returns the number of messages."""
    pieces = list(NODE.stream("KV/RangeStream", request))
    check(f"RangeStream of {name}, {request}", True, contents(join_range(pieces)) == contents(etcd_range(request)))
    return len(pieces)


def test_range_options():
    """Three of these pairs fill a page. Their order by revision or value is not that by key."""
    revisions = [put(b"r/%d" % (index * 3 % 7), PAGE_BYTES // 3 + index) for index in range(7)]
    put(b"r/2", 1)
    filters = [{10: revisions[2]}, {11: revisions[5]}, {12: revisions[-1] + 9}, {13: revisions[3]}]
    options = [{}, KEYS_ONLY, COUNT_ONLY, SERIALIZABLE, {4: revisions[5]}, DESCENDING, BY_MODIFICATION, BY_VALUE, BY_VALUE | KEYS_ONLY,
               *filters, DESCENDING | filters[0] | {4: revisions[-1]}]
    counts = {compare_range("7 keys", {1: b"r/", 2: b"r0", 3: limit, **option}) for option in options for limit in range(9)}
    check("those had one to three messages", True, counts >= {1, 2, 3})
    for request in {1: b"r/1"}, {1: b"r/x"}, {1: b"r/x", 2: b"r/y"}, {1: b"r/", 2: b"r0", 3: -1}:
        compare_range("a special range", request)


def test_range_sizes():
    put(b"s/1", PAGE_BYTES // 2)
    put(b"s/3", 1)
    counts = set()
    for excess in range(-128, 33, 8):  # a page also counts the keys and revisions
        put(b"s/2", PAGE_BYTES // 2 + excess)
        counts |= {compare_range(f"a page and {excess} bytes", {1: b"s/", 2: b"s0", 3: limit}) for limit in (0, 2)}
    check("those ended before and after the end of a page", {1, 2}, counts)
    for first in range(0, 2 * PAGE_KEYS + 1, 1000):
        txn(*({2: {1: b"t/%05d" % index}} for index in range(first, first + 1000)))
    for count in (pages * PAGE_KEYS + excess for pages in (1, 2) for excess in (-1, 0, 1)):
        counts = [compare_range(f"{count} keys", request) for request in ({1: b"t/", 2: b"t0", 3: count}, {1: b"t/", 2: b"t/%05d" % count})]
        check(f"the messages of {count} keys", [(count + PAGE_KEYS - 1) // PAGE_KEYS] * 2, counts)


test_snapshots()
test_watch_options()
test_watch_responses_without_events()
for boundary in SHARED_BYTES, FRAGMENT_BYTES, ETCD_FRAGMENT_BYTES, PART_BYTES:
    test_large_revision(boundary - KIB)
    test_large_revision(boundary + KIB)
test_renewals()
test_observe()
test_range_options()
test_range_sizes()

"""etcd's Watch, Lock and Election services over gRPC: etcd_watch.py PID ADDRESS ADDRESS.

The script stops the process PID, which serves the second address. Prints ok or FAIL per check.
"""

import base64
import contextlib
import json
import os
import queue
import signal
import subprocess
import sys
import time
import urllib.request

import grpc

sys.path.append(f"{sys.path[0]}/../../support")
from grpc_client import Channel
from stream_rules import WatchRules

PATIENCE_S = 60
NONE = 2**64 - 1  # the watch id -1


class Node(Channel):
    def put(self, key, value=b""):
        return self.call("KV/Put", {1: key, 2: value}).revision

    def clear(self, key, end):
        return self.call("KV/DeleteRange", {1: key, 2: end}).revision

    def grant(self, lease):
        self.call("Lease/LeaseGrant", {1: 60, 2: lease})

    def keys(self, name):
        found = self.call("KV/Range", {1: name + b"/", 2: name + b"0"})
        return [pair[1] for pair in found.all(2)]

    def await_keys(self, name, count):
        deadline = time.monotonic() + PATIENCE_S
        while len(keys := self.keys(name)) != count and time.monotonic() < deadline:
            time.sleep(0.01)
        return keys


class Stream:
    def __init__(self, node, timeout=3 * PATIENCE_S):
        self.requests = queue.Queue()
        self.call = node.stream("Watch/Watch", iter(self.requests.get, None), timeout=timeout)
        self.responses = map(WatchRules().follow, self.call)

    def ask(self, *requests):
        for request in requests:
            self.requests.put(request)
        return [next(self.responses) for _ in requests]

    def events(self, count):
        """(revision, whether it deletes, key, previous value) of so many events."""
        events = []
        while len(events) < count:
            events += next(self.responses).all(11)
        return [(e.part(2)[3], e[1], e.part(2)[1], e.part(3)[5]) for e in events]


def check(name, expected, actual):
    place = f"{__file__}:{sys._getframe(1).f_lineno}"
    print(f"ok {name}" if expected == actual else f"FAIL {place}: {name}: {actual!r}, not {expected!r}")


def error_of(future):
    error = future.exception()
    return error and (error.code().value[0], error.details())


def test_requests(node):
    revision = node.put(b"a")
    stream = Stream(node)
    responses = stream.ask(
        {1: {1: b"b", 2: b"a"}},
        {1: {1: b"a", 7: 1}},
        {1: {1: b"a", 7: 1}},
        {1: {1: b"a"}},
        {3: {}},
        {1: {1: b"a"}},
        {2: {1: 1}},
    )
    check(
        "requests are answered in order, with etcd's ids and reasons",
        [
            (NONE, 1, 1, b"mvcc: watcher range is empty"),
            (1, 1, 0, 0),
            (NONE, 1, 1, b"mvcc: duplicate watch ID provided on the WatchStream"),
            (0, 1, 0, 0),
            (NONE, 0, 0, 0),
            (2, 1, 0, 0),
            (1, 0, 1, 0),
        ],
        [(r[2], r[3], r[4], r[6]) for r in responses],
    )
    check("each has the revision", {revision}, {r.revision for r in responses})
    stream.ask({2: {1: 0}}, {2: {1: 2}})
    stream.requests.put(None)
    check("a half-closed stream without watches ends", [], list(stream.responses))
    stream = Stream(node)
    for request in ({1: {1: b"a"}}, {1: {1: b"b", 7: 1}}, {2: {1: 1}}, None):
        stream.requests.put(request)
    next(response for response in stream.responses if response[4])
    check("one with a watch goes on", node.put(b"a"), stream.events(1)[0][0])
    stream.call.cancel()
    stream = Stream(node)
    for request in ({1: {1: b"a"}}, {2: {1: 0}}, None):
        stream.requests.put(request)
    check("pending requests are answered first", [0, 1], [r[4] for r in stream.responses])


def test_events(node):
    first = node.put(b"zb1", b"x")
    node.put(b"zb2", b"y")
    node.put(b"zd")
    node.clear(b"zb", b"zc")
    stream = Stream(node)
    stream.ask({1: {1: b"zb", 2: b"zd", 3: first, 6: 1}})
    deletions = [(first + 3, 1, b"zb1", b"x"), (first + 3, 1, b"zb2", b"y")]
    puts = [(first, 0, b"zb1", 0), (first + 1, 0, b"zb2", 0)]
    check("a range is replayed with previous values", puts + deletions, stream.events(4))
    stream.ask({1: {1: b"zb", 2: b"\0", 3: first, 5: b"\0", 6: 1}})
    check("a filter drops the puts", deletions, stream.events(2))
    node.call("KV/Compact", {1: first + 1})
    created = stream.ask({1: {1: b"zb1", 3: first}})[0]
    last = next(stream.responses)
    check("a compacted start", (1, 1, first + 1), (created[3], last[4], last[5]))
    stream.call.cancel()


def test_equal_watchers(node):
    """K15: both transports join a watch's own header and id with the shared events."""
    span = {"key": base64.b64encode(b"same/").decode(), "range_end": base64.b64encode(b"same0").decode()}
    bodies = {n: json.dumps({"create_request": span | {"watch_id": n}}).encode() for n in (1, 2, 3)}
    url = f"http://{node.address}/v3/watch"
    lines = {n: urllib.request.urlopen(url, body, PATIENCE_S) for n, body in bodies.items()}
    streams = {n: Stream(node) for n in lines}
    for n, stream in streams.items():
        stream.ask({1: {1: b"same/", 2: b"same0", 7: n}})
        lines[n].readline()
    puts = [node.start("KV/Put", {1: b"same/%d" % i}) for i in range(64)]
    revisions = sorted(put.result().revision for put in puts)

    def read_grpc(n):
        response = next(streams[n].responses)
        return response[2], response.revision, [e.part(2)[3] for e in response.all(11)]

    def read_json(n):
        result = json.loads(lines[n].readline())["result"]
        found = [int(e["kv"]["mod_revision"]) for e in result["events"]]
        return int(result["watch_id"]), int(result["header"]["revision"]), found

    for n, stream in streams.items():
        for read in (read_grpc, read_json):
            seen, heads = [], set()
            while len(seen) < len(revisions):
                watch_id, revision, found = read(n)
                heads.add((watch_id, revision - found[-1]))
                seen += found
            check(f"equal watchers, {read.__name__} {n}", (revisions, {(n, 0)}), (seen, heads))
        stream.call.cancel()
        lines[n].close()


def test_large_revision(node):
    for i in range(5):
        node.put(b"large%d" % i, b"v" * 1000000)
    whole, parts = Stream(node), Stream(node)
    whole.ask({1: {1: b"large", 2: b"largf", 6: 1}})
    parts.ask({1: {1: b"large", 2: b"largf", 6: 1, 8: 1}})
    revision = node.clear(b"large", b"largf")
    found = [event.part(2)[3] for event in next(whole.responses).all(11)]
    check("a revision of 5 MB is one response", [revision] * 5, found)
    flags = [next(parts.responses)[7]]
    while flags[-1]:
        flags.append(next(parts.responses)[7])
    check("or several fragments", True, len(flags) > 2)
    whole.call.cancel()
    parts.call.cancel()


def test_huge_revision(node):
    for i in range(70):
        node.put(b"huge%d" % i, b"v" * 1000000)
    stream = Stream(node)
    stream.ask({1: {1: b"huge", 2: b"hugf", 6: 1, 7: 1}}, {1: {1: b"huge", 2: b"hugf", 7: 2}})
    revision = node.clear(b"huge", b"hugf")
    ids, revisions, is_open = [], [], False
    while len(revisions) < 2 * 70:
        response = next(stream.responses)
        ids += [] if is_open and response[2] == ids[-1] else [response[2]]
        revisions += [event.part(2)[3] for event in response.all(11)]
        is_open = response[7]
    check("a revision above the history's size arrives", [revision] * 140, revisions)
    check("with no response between its fragments", ([1, 2], False), (sorted(ids), bool(is_open)))
    stream.call.cancel()


def test_lock(node, other):
    lock = "/v3lockpb.Lock/Lock"
    for lease in (26, -27, 28, 29):
        node.grant(lease)
    unknown = (2, "etcdserver: requested lease not found")
    check("an unknown lease", unknown, error_of(node.start(lock, {1: b"m", 2: 5})))
    check("a free lock", b"m/1a", node.call(lock, {1: b"m", 2: 26})[2])
    check("its holder may ask again", b"m/1a", other.call(lock, {1: b"m", 2: 26})[2])
    waiting = []
    for lease in (28, 29, -27):
        waiting.append(other.start(lock, {1: b"m", 2: lease}))
        node.await_keys(b"m", len(waiting) + 1)
    waiting[0].cancel()
    check("a cancelled call leaves", [b"m/-1b", b"m/1a", b"m/1d"], node.await_keys(b"m", 3))
    node.call("Lease/LeaseRevoke", {1: 29})
    check("an expired waiter fails", (2, "mutex: session is expired"), error_of(waiting[1]))
    command = ["etcdctl", "--endpoints", node.address, "lock", "m", "echo", "locked"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as etcdctl:
        node.await_keys(b"m", 3)
        check("the others wait", (False, None), (waiting[2].done(), etcdctl.poll()))
        node.call("/v3lockpb.Lock/Unlock", {1: b"m/1a"})
        check("the next one acquires", (b"m/-1b", None), (waiting[2].result()[2], etcdctl.poll()))
        last = other.start(lock, {1: b"m"})  # without a lease
        node.await_keys(b"m", 3)
        node.call("/v3lockpb.Lock/Unlock", {1: b"m/-1b"})
        check("then etcdctl", b"locked\n", etcdctl.communicate(timeout=PATIENCE_S)[0])
    check("then the last", [last.result()[2]], node.keys(b"m"))


def test_late_withdrawal(node, other):
    """K12: the end of an abandoned call must not delete the key of the call that replaced it."""
    lock = "/v3lockpb.Lock/Lock"
    holder = node.call(lock, {1: b"n"})[2]
    node.grant(40)
    stream = Stream(node)
    stream.ask({1: {1: b"n/28"}})
    abandoned = node.start(lock, {1: b"n", 2: 40})
    stream.events(1)
    repeated = other.start(lock, {1: b"n", 2: 40})
    stream.events(1)
    abandoned.cancel()
    node.put(b"later")
    node.call("/v3lockpb.Lock/Unlock", {1: holder})
    check("a repeated call keeps its place", None, error_of(repeated))
    stream.call.cancel()


def test_election(node, other):
    service = "/v3electionpb.Election/"
    nobody = error_of(node.start(service + "Leader", {1: b"e"}))
    check("no leader", (2, "election: no leader"), nobody)
    observed = other.stream(service + "Observe", {1: b"e"})
    first = node.call(service + "Campaign", {1: b"e", 2: 26, 3: b"one"})[2]
    values = [next(observed).part(2)[5]]
    second = other.start(service + "Campaign", {1: b"e", 2: 28, 3: b"three"})
    node.await_keys(b"e", 2)
    node.call(service + "Proclaim", {1: first, 2: b"two"})
    check("the first leads", b"two", other.call(service + "Leader", {1: b"e"}).part(2)[5])
    node.call(service + "Resign", {1: first})
    check("the second follows", b"e/1c", second.result().part(2)[2])
    values += [next(observed).part(2)[5] for _ in range(2)]
    check("an observer sees each value", [b"one", b"two", b"three"], values)
    late = error_of(node.start(service + "Proclaim", {1: first, 2: b"four"}))
    check("a former leader cannot proclaim", (2, "election: not leader"), late)
    observed.cancel()


def main():
    node, other = Node(sys.argv[2], PATIENCE_S), Node(sys.argv[3], PATIENCE_S)
    notified = Stream(other, timeout=None)  # it lasts as long as all tests
    start = notified.ask({1: {1: b"quiet", 4: 1}})[0].revision
    test_requests(node)
    test_events(node)
    test_equal_watchers(node)
    test_large_revision(node)
    test_huge_revision(node)
    test_lock(node, other)
    test_late_withdrawal(node, other)
    test_election(node, other)
    progress = next(notified.responses)
    check("a quiet watch is notified", (True, []), (progress.revision > start, progress.all(11)))
    os.kill(int(sys.argv[1]), signal.SIGTERM)
    with contextlib.suppress(grpc.RpcError):
        list(notified.responses)  # the status waits behind any further notification
    check("a node that stops", (14, "etcdserver: server stopped"), error_of(notified.call))


main()

"""What each example must do. A trial gets an Example of main.py, and raises AssertionError.

A trial that yields takes part in the faults of the cluster: it receives the name of each, once that has begun. They are
"hang" and "kill" of one node, then "outage", in which all nodes hang, and "compaction" of the history after their restart.
"""
import itertools
import time

from nodes import reserve_ports
from rig import until

LONG_TTL_S = 60  # beyond the patience of any wait


def grows(what, lines, count=3):
    goal = len(lines()) + count
    until(what, lambda: len(lines()) >= goal)


# ---- counters

def counts_once_through_faults(example):
    counters = [example.start(example.prefix + "n", 100000) for _ in range(2)]
    fault = None
    while True:
        if fault != "outage":
            for counter in counters:
                grows(f"the counter goes on after {fault}", counter.lines)
        sums = [[int(line) for line in counter.lines()] for counter in counters]
        settled = min(own[-1] for own in sums)
        assert sorted(n for n in sums[0] + sums[1] if n <= settled) == list(range(1, settled + 1)), "exactly once"
        fault = yield


def counts_once_after_a_lost_response(example):
    key = example.prefix + "n"
    relay = example.relay("receipts" if example.language == "go" else key)
    counter = example.start(key, 2, ports=[relay.port])
    until("the first increment is applied", example.items)
    relay.cut()
    assert (counter.exit_code(), counter.lines(), example.items()[key]["value"]) == (0, ["1", "2"], "2"), "exactly once"


# ---- locks and the election

def start_holder(example, name, ttl_s, **options):
    return example.start(example.prefix + "lock", example.prefix + "output", name, ttl_s, output="shared", **options)


def tokens(process):
    return [int(line.split()[1]) for line in process.lines() if line.startswith("working")]


def await_holder(example, processes, above=0):
    """Returns the name and the token of a holder that has written."""
    def find():
        items = example.items()
        lock, output = items.get(example.prefix + "lock"), items.get(example.prefix + "output")
        is_new = lock and output and above < lock["created"] == int(output["value"])
        return is_new and lock["value"].split()[0] in processes and (lock["value"].split()[0], lock["created"])
    return until("a holder writes", find)


def check_fences(example):
    """Replays the history: each write happened while the lock had its token. So the tokens never fall."""
    since, last = tokens(example.processes[0])[0] - 1, example.items()[example.prefix + "output"]["revision"]
    token = None
    for change in example.cluster.changes(example.prefix, since, last):
        if change["key"].endswith("/lock"):
            token = None if "reason" in change else change["created"]
        elif not change["key"].endswith("/.consens-lock"):
            assert int(change["value"]) == token, "only the holder writes"


def await_renewal(example, log):
    """Returns a token under which the work has gone on for longer than the TTL."""
    first_seen = {}

    def find():
        now, seen = time.monotonic(), tokens(log)
        if not seen or now - first_seen.setdefault(seen[-1], now) < example.ttl_s:
            return None
        grows("the holder goes on", lambda: tokens(log), 1)
        return tokens(log)[-1] == seen[-1] and seen[-1]
    return until("a holder outlasts the TTL", find)


def excludes_through_faults(example):
    names = (f"p{number}" for number in itertools.count())
    holders = {name: start_holder(example, name, example.ttl_s) for name in itertools.islice(names, 2)}
    log = holders["p0"]
    token = await_renewal(example, log)
    while (fault := (yield)) != "outage":
        if fault == "kill":
            name, token = await_holder(example, holders)
            holders.pop(name).kill()
            name = next(names)
            holders[name] = start_holder(example, name, example.ttl_s)
            name, token = await_holder(example, holders, above=token)
        else:
            grows("the work goes on beside a hung node", lambda: tokens(log))
            assert not example.is_long or await_renewal(example, log) == token, "the holder keeps its lock beside a hung node"
        check_fences(example)
    # No node can say that the lock is lost. The slack is for a busy machine.
    until("the holder stops by its own clock", lambda: f"stopped {tokens(log)[-1]}" in log.lines(), example.ttl_s + 3)
    token = tokens(log)[-1]
    yield
    await_holder(example, holders, above=token)
    seen = tokens(log)
    assert seen == sorted(seen), "one holder works at a time"
    assert all(holder.poll() is None for holder in holders.values()), "the candidates survive"


def stops_after_a_pause(example):
    first = start_holder(example, "first", example.ttl_s)
    await_holder(example, ["first"])
    first.pause()
    start_holder(example, "second", LONG_TTL_S)
    _, token = await_holder(example, ["second"])
    count = len(first.lines())
    first.resume()
    until("the former holder stops", lambda: any(line.startswith("stopped") for line in first.lines()[count:]))
    late = [seen for seen in itertools.dropwhile(token.__gt__, tokens(first)) if seen < token]
    assert len(late) <= 1, "only the interrupted step goes on"
    check_fences(example)


def is_fenced_and_releases(example):
    holder = start_holder(example, "only", LONG_TTL_S)
    _, token = await_holder(example, ["only"])
    example.cluster.call("json/delete", key=example.prefix + "lock", break_lock=True)
    grows("the holder goes on", holder.lines)
    check_fences(example)
    await_holder(example, ["only"], above=token)
    holder.terminate()
    assert holder.exit_code() == 0 and example.prefix + "lock" not in example.items(), "the lock is released"


def withdraws_an_unseen_grant(example):
    relay = example.relay("candidate")
    candidate = start_holder(example, "candidate", LONG_TTL_S, ports=[relay.port])
    until("the lock is granted", example.items)
    candidate.terminate()
    relay.cut()
    assert candidate.exit_code() == 0 and example.prefix + "lock" not in example.items(), "the lock is released"


def ignores_a_late_grant(example):
    key, relay = example.prefix + "lock", example.relay("candidate")
    candidate = start_holder(example, "candidate", LONG_TTL_S, ports=[relay.port])
    token = until("the lock is granted", example.items)[key]["created"]
    if example.language == "go":
        example.revoke_lease_of(key)
    else:
        example.cluster.call("json/delete", key=key, break_lock=True)
    relay.deliver()
    await_holder(example, ["candidate"], above=token)
    assert token not in tokens(candidate), "no work under an ended lock"


# ---- watches and the cache

def equals_the_store_through_faults(example):
    states, numbers = {"keys:"}, itertools.count(1)

    def change():
        """One revision with a new, a changed and a deleted key."""
        number, prefix = next(numbers), example.prefix
        example.cluster.call("txn", then=[["put", f"{prefix}k{number}", "é"], ["put", prefix + "last", str(number)],
                                          ["delete", f"{prefix}k{number - 1}"]])
        state = " ".join(["keys:", *(f"{key}={item['value']}" for key, item in example.items().items())])
        states.add(state)
        return state

    def shows(state, when):
        until(f"the copy equals the store after {when}", lambda: watcher.lines()[-1:] == [state])
        assert set(watcher.lines()) <= states, "each copy is a state of the store"

    watcher = example.start(example.prefix)
    shows("keys:", "the start")
    fault = "a change"
    while fault != "outage":
        change()
        shows(change(), fault)
        fault = yield
    watcher.pause()
    example.before_compaction = change
    yield
    state = change()
    watcher.resume()
    shows(state, "compaction")
    shows(change(), "a last change")


# ---- the state machine

def submit(replica, amounts):
    count = len(replica.lines())
    replica.stdin.write("".join(f"{amount}\n" for amount in amounts).encode())
    until("each command gets a result", lambda: len(replica.lines()) == count + len(amounts))
    return replica.lines()[count:]


def replicates_through_faults(example):
    """Each deposit of 1 must see another balance. Only a killed sender may leave one unreported."""
    def start(sender):
        replica = example.start(example.prefix, sender)
        replica.stdin.write(b"1\n" * batch)
        return replica

    batch, killed, fault = 60, [], None
    replicas = [start(sender) for sender in range(3)]
    while fault != "compaction":
        for replica in replicas:
            count = len(replica.lines())
            replica.stdin.write(b"1\n" * batch)  # the next fault may interrupt these
            until("the replica goes on", lambda: fault == "outage" or len(replica.lines()) > count)
        if fault == "kill":
            killed.append(replicas[0])
            replicas[0].kill()
            replicas[0] = start(0)
        fault = yield
    for replica in replicas:
        replica.stdin.close()
        assert replica.exit_code() == 0, "each command gets a result"
    results = [int(line) for replica in replicas + killed for line in replica.lines()]
    balance = int(submit(example.start(example.prefix, 3), [0])[0])
    assert len(set(results)) == len(results) <= balance <= len(results) + len(killed), "exactly once"
    assert len(example.items()) <= 110, "the log is compacted"


def returns_a_compacted_result(example):
    def commands():
        return [item["value"] for item in example.items().values() if item["value"].startswith("C 0 ")]

    relay = example.relay("C 0 ")
    slow = example.start(example.prefix, 0, ports=[relay.port])
    slow.stdin.write(b"1000\n")
    command = until("the command is logged", commands)[0]
    slow.pause()
    example.cluster.call("json/add", prefix=example.prefix, value=command)  # as after an unknown outcome
    assert submit(example.start(example.prefix, 1), [1] * 100)[-1] == "1100", "exactly once"
    assert not commands(), "the log is compacted"
    relay.cut()
    slow.resume()
    until("the sender goes on", lambda: slow.lines() or slow.poll())
    assert slow.lines() == ["1000"], "the sender gets its own result"
    assert submit(slow, [-1101, -100]) == ["refused", "1000"], "the replica has the snapshot's state"
    assert submit(example.start(example.prefix, 0), [1]) == ["1001"], "a sender can restart"
    slow.stdin.write(b"1\n")
    assert slow.exit_code() == 1 and "sender number" in slow.log.read_text(), "its earlier run ends"


# ---- all

def start_any(example, prefix, **options):
    arguments = {"counter": [prefix + "n", 1], "watch": [prefix], "state_machine": [prefix, 0],
                 "lock": [prefix + "lock", prefix + "output", "only", LONG_TTL_S]}
    return example.start(*arguments[example.kind], **options)


def uses_a_token_and_reports_a_missing_right(example):
    allowed, denied = start_any(example, example.prefix), start_any(example, "other/")
    if example.kind == "state_machine":
        submit(allowed, [1])
    until("the token works", allowed.lines)
    assert denied.exit_code() == 1, "a lasting error ends the program"
    errors = denied.log.read_text()
    assert ("lacks the right" in errors or "permission denied" in errors) and errors.count("\n") <= 3, f"the reason: {errors}"


def reports_a_dead_port_without_spinning(example):
    began = time.monotonic()
    program = start_any(example, example.prefix, ports=reserve_ports(1))

    def reasons():
        return [line for line in program.log.read_text().lower().splitlines() if "refused" in line or "unreachable" in line]
    yield
    yield
    yield  # the other trials pass the time
    until("the reason is printed", reasons, 15)
    assert len(reasons()) <= 5 * (time.monotonic() - began), "it pauses between attempts"


COMMON = [uses_a_token_and_reports_a_missing_right, reports_a_dead_port_without_spinning]
TRIALS = {
    "counter": [counts_once_through_faults, counts_once_after_a_lost_response],
    "lock": [excludes_through_faults, stops_after_a_pause, is_fenced_and_releases, withdraws_an_unseen_grant, ignores_a_late_grant, *COMMON],
    "watch": [equals_the_store_through_faults, *COMMON],
    "state_machine": [replicates_through_faults, returns_a_compacted_result, *COMMON],
}

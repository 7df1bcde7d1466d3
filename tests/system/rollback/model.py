"""model.py PROGRAM PORT SEED ROUNDS: compares `rollback` and `undo` with a dictionary.

The command reaches its node through a relay. That holds each of its transactions while another
client writes, and kills the command or the node before or after it, so a seed repeats its races.
"""
import collections
import json
import os
import random
import shlex
import subprocess
import sys
import time

import msgpack
import zmq

sys.path.append(f"{sys.path[0]}/../../support")
from nodes import Nodes

PROGRAM, PORT = sys.argv[1], int(sys.argv[2])
NODE = f"tcp://127.0.0.1:{PORT + 20000}"
context = zmq.Context()
context.linger = 0
context.reconnect_ivl = 10
front = context.socket(zmq.ROUTER)
RELAY = f"tcp://127.0.0.1:{front.bind_to_random_port('tcp://127.0.0.1')}"
seen = collections.Counter()


def connect():
    socket = context.socket(zmq.DEALER)
    socket.rcvtimeo = 60000
    socket.connect(NODE)
    return socket


class Store(Nodes):
    def start(self):
        self.spawn(0, [PROGRAM, "server"], PORT=str(PORT), CONSENS_LOG_SEGMENT="40M")
        self.socket = connect()

    def call(self, *request):
        self.socket.send(msgpack.packb([1, *request]))
        return msgpack.unpackb(self.socket.recv())

    def write(self, changes):
        """None deletes, and a value that begins with "ttl" gets one. Returns the revision."""
        steps = [["delete", key] if value is None else
                 ["put", key, value, {"ttl_ms": 3600000} if has_ttl(value) else {}]
                 for key, value in changes.items()]
        for at in range(0, len(steps), 1000):
            answer = self.call("txn", {"then": steps[at:at + 1000]}, {"timeout_ms": 50000})
            assert answer[1] == "ok", answer
        return answer[2]


def has_ttl(value):
    return value is not None and value.startswith("ttl")


def direct(*words):
    return subprocess.check_output([PROGRAM, *words, "--endpoints", NODE, "--timeout", "50s"])


def contents(*prefix):
    return {item["key"]: item["value"] for item in map(json.loads, direct("export", *prefix).splitlines())}


def changed(state, changes):
    return {key: value for key, value in {**state, **changes}.items() if value is not None}


def run(command, intrude):
    """intrude() precedes each writing transaction, and may name a fault.

    Returns the exit code, the skipped keys and stderr.
    """
    backs, poller, deadline = {}, zmq.Poller(), time.monotonic() + 120
    poller.register(front, zmq.POLLIN)
    with open("stdout", "w+") as out, open("stderr", "w+") as err:
        process = subprocess.Popen(command + ["--json", "--timeout", "50s"], stdout=out, stderr=err,
                                   env=dict(os.environ, CONSENS_DISCOVERY="off", CONSENS_ENDPOINTS=RELAY))
        try:
            while process.poll() is None:
                assert time.monotonic() < deadline, command
                ready = dict(poller.poll(10))
                for name, back in backs.items():
                    if back in ready:
                        front.send_multipart([name, *back.recv_multipart()])
                if front in ready:
                    name, *frames = front.recv_multipart()
                    if name not in backs:
                        backs[name] = connect()
                        poller.register(backs[name], zmq.POLLIN)
                    fault = intrude() if b"\xa4once" in frames[-1] else None
                    if fault is None:
                        backs[name].send_multipart(frames)
                    else:
                        inject(fault, frames, process)
        finally:
            process.kill()
        while front.poll(10):
            front.recv_multipart()
        out.seek(0)
        err.seek(0)
        lines = [json.loads(line) for line in out] if process.returncode >= 0 else []
        return process.returncode, {line["key"] for line in lines if line.get("action") == "skip"}, err.read()


def inject(fault, frames, process):
    seen[fault] += 1
    if fault != "command killed before":
        node.socket.send_multipart(frames)
        node.socket.recv_multipart()
    if fault == "node killed after":
        node.end_all()
        node.start()
        direct("ls", "--count")
    else:
        process.kill()
        process.wait()


def check_seed(seed):
    chance = random.Random(seed)
    keys = [f"p/{i}" for i in range(chance.choice([12, 2500, 2500]))] + ["p", "p0"]

    def draw(count):
        return {key: chance.choice([None] * 6 + ["", "a", "b", "c"] * 3 + ["ttl"])
                for key in chance.sample(keys, min(count, len(keys)))}

    node.call("clear", "", {"all": True})
    wanted = changed(draw(len(keys)), {"p/kept": "1"})
    source = ["--revision", str(node.write(wanted))]
    is_undo = seed % 3 == 0
    if seed % 3 == 1:
        direct("snapshot", "save", "backup")
        source = ["--from", "backup"]
    mistake = {**draw(999 if is_undo else len(keys)), "p/added": "1"}
    if is_undo:  # long values need several transactions too
        wanted = {key: value * 3000 if key in mistake else value for key, value in wanted.items()}
        for at in range(0, len(wanted), 100):
            node.write(dict(list(wanted.items())[at:at + 100]))
    revision = node.write(mistake)
    before = changed(wanted, mistake)
    differing = {key for key in mistake if key.startswith("p/") and wanted.get(key) != before.get(key)}
    held = {key for key in differing if has_ttl(before.get(key))}
    differing -= held
    others, early = {}, {}
    faults = chance.choices([None] * 4 + ["command killed before", "command killed after"] * 2 +
                            ["node killed after"], k=5)

    def write_others():
        changes = {key: None if key in before and chance.random() < 0.3 else f"other {len(others)}"
                   for key in chance.sample(keys, 3)}
        node.write(changes)
        others.update(changes)

    def take_hold():
        """Gives a TTL to a key that the command may be about to write."""
        key = chance.choice(sorted(differing))
        if node.call("touch", key, {"ttl_ms": 3600000})[1] == "ok":
            others[key] = contents(key)[key]
            seen["touched"] += 1

    def intrude():
        if not faults:
            return None
        take_hold()
        if not early or chance.random() < 0.5:
            write_others()
        if not early:
            early.update(others)
        return faults.pop()

    if is_undo:
        write_others()
    command = [PROGRAM, *(["undo", str(revision)] if is_undo else ["rollback", *source]), "p/"]
    code, _, err = run(command, None)
    assert code == 0 and contents() == changed(before, others), "a preview wrote"
    command = shlex.split(err.splitlines()[-1])
    write_others()
    was_interrupted = False
    for _ in range(6):
        code, skipped, err = run(command, intrude)
        if code >= 0 and "To continue" not in err:
            break
        seen["resumed"] += 1
        was_interrupted = True
    model = changed(before, {**{key: wanted.get(key) for key in differing}, **others})
    assert contents() == model, sorted(set(contents().items()) ^ set(model.items()))[:4]
    missed = {key for key in differing & set(early) if wanted.get(key) not in (early[key], model.get(key))}
    missed |= held - set(others)
    assert missed <= skipped <= set(others) | held, (missed - skipped, skipped - set(others) - held)
    assert code == (3 if skipped else 0), (code, err)
    seen["concurrent writes reported"] += len(skipped)
    if "to take this back" in err and not was_interrupted:
        assert run(shlex.split(err.splitlines()[-1]), lambda: None)[0] in (0, 3)
        restored = {key: wanted[key] for key in differing if has_ttl(wanted.get(key))}
        assert contents() == changed(before, {**restored, **others}), "the result was not taken back"
        seen["taken back"] += 1


def check_late_owner(count, has_owners):
    """p/0 gains an owned key after the command has asked for those. Returns the result of run()."""
    node.call("clear", "", {"all": True})
    past = node.write({"p/kept": "1"})
    node.write({f"p/{i}": "1" for i in range(count)})
    if has_owners:
        node.call("put", "owned", "1", {"owner": "p/kept"})
    attempts = iter(range(10))

    def intrude():
        if next(attempts) == 0:
            assert node.call("put", "far", "1", {"owner": "p/0"})[1] == "created"

    return run([PROGRAM, "rollback", "p/", "--revision", str(past), "--yes"], intrude)


def check_successor(seed):
    """An undo of three pages brings back an owner and its keys. Before one page or none, an equal namesake replaces it."""
    chance = random.Random(seed)
    owner, turn = chance.choice(["p/0", "p/z"]), seed % 4
    node.call("clear", "", {"all": True})
    node.write({owner: "ttl"})
    for at in range(0, 2500, 500):
        node.call("txn", {"then": [["put", f"p/k{at + i}", "", {"owner": owner}] for i in range(500)]})
    revision = node.write({owner: None})
    attempts = iter(range(100))

    def intrude():
        if next(attempts) == turn:
            node.write({owner: None})
            node.write({owner: "ttl"})

    code, _, err = run([PROGRAM, "undo", str(revision), "--yes"], intrude)
    assert (code, len(contents())) == ((3, 1) if turn < 3 else (0, 2501)), (seed, code, err)


node = Store()
node.start()
try:
    direct("ls", "--count")
    for case in (450, False), (5, True), (450, True):
        result = check_late_owner(*case)
        assert result[:2] == (3, {"p/0"}) and result[2].startswith("consens rollback: to take this back"), result
        assert set(contents()) - {"owned"} == {"far", "p/0", "p/kept"}
    for number in range(int(sys.argv[3]), int(sys.argv[3]) + int(sys.argv[4])):
        print("seed", number, flush=True)
        check_seed(number)
        check_successor(number)
    print(dict(seen))
    assert seen["resumed"] > 0 and seen["touched"] > 0 and seen["concurrent writes reported"] > 0
finally:
    node.end_all()

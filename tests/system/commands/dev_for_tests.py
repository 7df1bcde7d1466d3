"""`consens dev --port 0`. dev_for_tests.sh runs this in a network namespace with 400 free ports."""
import contextlib
import errno
import json
import os
import re
import signal
import socket
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen
from urllib.request import Request, urlopen

import pytest

SMALL_BYTES = 5_000_000
COMMAND = "consens dev --port 0 --durability none".split()


@pytest.fixture
def start(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    started = []

    def run(*words, command=COMMAND, stdin=DEVNULL, stdout=PIPE, stderr=None):
        started.append(Popen([*command, *words], stdin=stdin, stdout=stdout, stderr=stderr, text=True))
        return started[-1]

    yield run
    for process in started:
        process.kill()
        process.wait()


def nodes_of(dev):
    return json.loads(dev.stdout.readline())["nodes"]


def put(node, value):
    return urlopen(Request(node["http"] + "/k", value, method="PUT")).read().strip()


def get(node):
    return urlopen(node["http"] + "/k").read()


def stop(*devs):
    for dev in devs:
        dev.terminate()
    assert {dev.wait() for dev in devs} == {0}


def await_report(dev, text):
    assert any(line.startswith("dev | ") and text in line for line in dev.stderr)


def disk_bytes():
    return sum(path.stat().st_blocks * 512 for path in Path().rglob("*"))


def test_twenty_small_nodes_start_side_by_side(start):
    devs = [start("1", "--etcd") for _ in range(20)]
    for [node] in map(nodes_of, devs):
        assert put(node, b"v") == b"created"
        assert b"etcdserver" in urlopen(node["etcd"] + "/version").read()
        assert int(re.search(r"wchar: (\d+)", Path(f"/proc/{node['pid']}/io").read_text())[1]) < SMALL_BYTES
    assert start("get", "k", "--endpoints", node["client"], command=["consens"]).stdout.read().strip() == "v"
    stop(*devs)
    assert {dev.stdout.read() for dev in devs} == {""}
    assert os.listdir() == []


def test_the_ports_of_a_killed_node_go_to_nobody_else(start):
    dev = start("3", "--etcd", "--data", "d", stderr=PIPE)
    os.kill(nodes_of(dev)[0]["pid"], signal.SIGKILL)
    await_report(dev, "n1 was killed")
    reserved = set(map(int, re.findall(r"127.0.0.1:(\d+)", Path("d/consens.cfg").read_text())))
    assert len(reserved) == 12
    for reuses in 0, 1:
        with contextlib.ExitStack() as stack, pytest.raises(OSError) as exhausted:
            for _ in range(400):
                other = stack.enter_context(socket.socket())
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuses)
                other.bind(("127.0.0.1", 0))
                assert other.getsockname()[1] not in reserved
        assert exhausted.value.errno == errno.EADDRINUSE


def test_a_kept_cluster_starts_again_but_not_twice(start):
    dev = start("2", "--data", "d", stdin=PIPE, stderr=PIPE)
    put(nodes_of(dev)[0], b"kept")
    print("add", file=dev.stdin, flush=True)
    await_report(dev, "n3 has joined")
    config = Path("d/consens.cfg").read_text()
    assert start("--data", "d").wait() == 69
    assert Path("d/consens.cfg").read_text() == config
    stop(dev)
    dev = start("--data", "d")
    assert [get(node) for node in nodes_of(dev)] == [b"kept"] * 3
    stop(dev)
    assert disk_bytes() < SMALL_BYTES


def test_a_durable_start_keeps_the_data_and_reserves_the_log(start):
    dev = start("1", "--data", "d")
    put(nodes_of(dev)[0], b"kept")
    stop(dev)
    dev = start("--data", "d", command=COMMAND[:-2])
    assert get(nodes_of(dev)[0]) == b"kept"
    stop(dev)
    assert disk_bytes() >= 192 << 20


def test_a_killed_runner_leaves_nothing(start):
    runner = start(command=["sh", "-c", " ".join(COMMAND) + " 1 & wait"])
    [node] = nodes_of(runner)
    runner.kill()
    assert runner.stdout.read() == ""  # returns when dev has exited
    assert os.listdir() == [] and not Path(f"/proc/{node['pid']}").exists()


def test_closed_pipes_stop_nothing(start):
    dev = start("1", stderr=PIPE)
    dev.stderr.close()
    [node] = nodes_of(dev)
    dev.stdout.close()
    assert put(node, b"v") == b"created"
    stop(dev)
    assert os.listdir() == []


def test_a_node_whose_ports_nobody_can_read_stops(start):
    reader, writer = os.pipe()
    os.close(reader)
    dev = start("1", stdout=writer)
    os.close(writer)
    assert (dev.wait(), os.listdir()) == (0, [])


def test_a_refused_start_leaves_nothing(start):
    dev = start("1", "--log-level", "loud")
    assert (dev.stdout.read(), dev.wait(), os.listdir()) == ("", 2, [])


def test_a_repeated_signal_stops_the_nodes_gracefully(start):
    dev = start("1", stderr=PIPE)
    nodes_of(dev)
    # Two different signals, because the kernel merges equal ones that are pending.
    for number in signal.SIGSTOP, signal.SIGHUP, signal.SIGTERM, signal.SIGCONT:
        dev.send_signal(number)
    log = dev.stderr.read()
    assert "event=stopped exit=0" in log and "port_not_reserved" not in log
    assert dev.wait() == 0

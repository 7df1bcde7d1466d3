#!/usr/bin/python3
"""record.py PROGRAM DIRECTORY PORTS SCRIPT [SERVER]: runs a script, and prints all results as JSON.

PROGRAM is the consens of commands, and of nodes unless SERVER names another. DIRECTORY is created,
and removed afterwards. PORTS are four HTTP ports and an etcd port, separated by commas.
../README.md describes the scripts.
"""
import collections
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time

import msgpack
import zmq

sys.path.append(f"{sys.path[0]}/../../support")
from nodes import Nodes

PATIENCE_SECONDS = 60
RELEASED = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# Fields and headers whose values depend on time or chance. Only their presence is recorded.
VOLATILE = re.compile(
    r"date|content-length|consens-(ttl-left|lag)-ms|(ttl_left|lag|unheard|round_trip|snapshot_age|backup_age)_ms"
    r"|(cluster|member)_id|state_digest|ballot|raft_?(term|index|appliedindex)|dbsize(inuse)?|session"
    r"|length|durable|decided|behind|slot|generation|epoch|secrets|origin"
    r"|(process|cluster)_tag|blob|(etcd_stream_)?watches|etcd_links"
    r"|bytes|bytes_max|log_bytes\w*|snapshot_(slot|bytes)|saving|direct_io"
    r"|(writes|batches)_applied|reads_answered|requests_(refused|waiting)|frames_dropped", re.IGNORECASE)
BELATED = ["last_used"]  # appears some seconds after the request that causes it
RANDOM_TEXT = re.compile(r"cs1_[0-9a-f_]+|\b(?!0{8})[0-9a-f]{16,}\b")


def masked(value, masks_numbers):
    """A copy without the values that differ from run to run."""
    if isinstance(value, dict):
        return {name: "<varies>" if VOLATILE.fullmatch(name) else masked(part, masks_numbers)
                for name, part in value.items()}
    if isinstance(value, list):
        return [masked(part, masks_numbers) for part in value]
    if isinstance(value, str):
        value = RANDOM_TEXT.sub("<random>", value)
        return re.sub(r" *\d+(\.\d+)? *", "#", value) if masks_numbers else value
    return "#" if masks_numbers and type(value) in (int, float) else value


def without(value, names):
    if isinstance(value, dict):
        return {name: without(part, names) for name, part in value.items() if name not in names}
    return [without(part, names) for part in value] if isinstance(value, list) else value


def parsed(data):
    """Output as data. JSON is parsed, so that a new field is an addition; its layout is kept, too."""
    text = data.decode(errors="backslashreplace")
    for documents in ([text], text.splitlines()):
        try:
            values = [json.loads(document) for document in documents]
        except ValueError:
            continue
        if values and all(isinstance(value, (dict, list)) for value in values):
            compact = [json.dumps(value, separators=(",", ":"), ensure_ascii=False) for value in values]
            return {"json": values[0] if len(values) == 1 else values,
                    "compact": compact == text.splitlines(), "newline": text.endswith("\n")}
    return {"lines": text.split("\n")}


def unpacked(value):
    """MessagePack as JSON, with bin told from str."""
    if isinstance(value, dict):
        return {name: unpacked(part) for name, part in value.items()}
    if isinstance(value, list):
        return [unpacked(part) for part in value]
    return {"bin": parsed(value)} if isinstance(value, bytes) else value


class Session:
    """One method for each verb of a script. It returns the result to record, if there is one."""

    def __init__(self, ports, server):
        self.server = server
        self.ports = ports
        self.nodes = Nodes()
        self.port = ports[0]
        self.socket = None
        self.ignored = []

    def ignore(self, names):
        self.ignored = names.split()

    def start(self, line):
        name, *options = shlex.split(os.path.expandvars(line))
        self.nodes.spawn(name, [self.server, "server", "--node", name, *options])

    def stop(self, name):
        return {"exit": self.nodes.end([name], signal.SIGTERM)[0]}

    def until(self, command):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while (result := self.shell(command))["exit"] != 0:
            if time.monotonic() > deadline:
                sys.exit(f"never true: {command}: {result}")
            time.sleep(0.05)

    def shell(self, command):
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            process = subprocess.Popen(["bash", "-o", "pipefail", "-c", command], start_new_session=True,
                                       stdin=subprocess.DEVNULL, stdout=out, stderr=err)
            timeout = signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"does not end: {command}"))
            try:
                signal.alarm(PATIENCE_SECONDS)
                os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            finally:  # The process is not reaped yet, so its group has no other owner.
                signal.alarm(0)
                signal.signal(signal.SIGALRM, timeout)
                os.killpg(process.pid, signal.SIGKILL)
            out.seek(0)
            err.seek(0)
            return {"exit": process.wait(), "stdout": parsed(out.read()), "stderr": parsed(err.read())}

    def http(self, line, port=None):
        request, *parts = re.sub(r"<([\w-]+)>", read_file, line).split(" | ")
        headers = dict(part.split(": ", 1) for part in parts if re.match(r"[\w-]+: ", part))
        body = "".join(part for part in parts if not re.match(r"[\w-]+: ", part))
        line_count = int(headers.pop("lines", 0))
        address = ("127.0.0.1", port or self.port)
        if os.path.exists("ca.pem"):
            tls = ssl.create_default_context(cafile="ca.pem")
            connection = http.client.HTTPSConnection(*address, timeout=PATIENCE_SECONDS, context=tls)
        else:
            connection = http.client.HTTPConnection(*address, timeout=PATIENCE_SECONDS)
        connection.request(*request.split(" "), body.encode() or None, headers)
        response = connection.getresponse()
        data = b"".join(response.readline() for _ in range(line_count)) if line_count else response.read()
        connection.close()
        return {"status": response.status, "headers": dict(sorted(response.getheaders())), "body": parsed(data)}

    def etcd(self, line):
        return self.http(line if line.startswith("GET ") else f"POST /v3/{line}", self.ports[-1])

    def send(self, line):
        if self.socket is None:
            self.socket = zmq.Context.instance().socket(zmq.DEALER)
            self.socket.linger = 0
            self.socket.rcvtimeo = PATIENCE_SECONDS * 1000
            self.socket.connect(f"tcp://127.0.0.1:{self.port + 20000}")
        line = re.sub(r"<([\w-]+)>", read_file, line)
        self.socket.send(msgpack.packb(json.loads(line)) if line[0] in '[{"' else bytes.fromhex(line))

    def receive(self, _):
        response = msgpack.unpackb(self.socket.recv())
        if isinstance(response[-1], dict) and "session" in response[-1]:
            with open("session", "w", encoding="ascii") as file:
                file.write(str(response[-1]["session"]))
        return {"response": unpacked(response)}

    def msgpack(self, line):
        self.send(line)
        return self.receive(None)


def read_file(match):
    with open(match[1], encoding="utf-8") as file:
        return file.read().strip()


def prepare(program, server, ports):
    """The environment of commands, and a configuration file for one open node."""
    os.mkdir("bin")
    os.symlink(program, "bin/consens")
    os.environ.update({f"PORT{index + 1}": str(port) for index, port in enumerate(ports[:-1])},
                      PATH=f"{os.getcwd()}/bin:{os.environ['PATH']}", ETCD=f"127.0.0.1:{ports[-1]}",
                      CONSENS_ENDPOINTS=f"tcp://127.0.0.1:{ports[0] + 20000}",
                      SERVER=server, RELEASED=RELEASED, TMPDIR=os.getcwd(), LC_ALL="C", no_proxy="*")
    with open("one.cfg", "w", encoding="ascii") as file:
        file.write("server\n    log\n        segment = 40M\ncluster\n    node\n        n1\n"
                   f'            http = "127.0.0.1:{ports[0]}"\n            etcd = "127.0.0.1:{ports[-1]}"\n')


def run(session, lines):
    results = {}
    counts = collections.Counter()
    for line in lines:
        verb, _, rest = line.removeprefix("~").partition(" ")
        if verb.isupper():
            verb, rest = "http", f"{verb} {rest}"
        result = getattr(session, "shell" if verb == "$" else verb)(rest)
        if result is not None:
            counts[line] += 1
            name = line if counts[line] == 1 else f"{line} ({counts[line]})"
            results[name] = {part: value if part in ("exit", "status") else masked(value, line[0] == "~")
                             for part, value in without(result, session.ignored + BELATED).items()}
    return results


def read_script(path):
    with open(path, encoding="utf-8") as file:
        for line in file.read().splitlines():
            if line.startswith("include "):
                yield from read_script(os.path.join(os.path.dirname(path), line.split()[1]))
            elif line and not line.startswith("#"):
                yield line


def main(program, directory, port_list, script, server="consens"):
    lines = list(read_script(script))
    ports = [int(port) for port in port_list.split(",")]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    os.mkdir(directory)
    os.chdir(directory)
    prepare(program, server, ports)
    session = Session(ports, server)
    try:
        json.dump(run(session, lines), sys.stdout, indent=1)
    finally:
        session.nodes.end_all()
        shutil.rmtree(directory)


main(*sys.argv[1:])

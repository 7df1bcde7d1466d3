"""The nodes as processes on loopback, the links between them, and calls to them. A node is a number from 1."""
import json
import os
import queue
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import time

from grpc_client import Channel
from nodes import Nodes, http_request, reserve_ports
from messages import CALLS, M
import grpc  # after messages, which configures it

HERE = os.path.dirname(os.path.abspath(__file__))
NODES = range(1, 8)
PEER_PORT_OFFSET = 10000
EXIT_AGAIN = 75
STOP_SECONDS = 30
PROBLEMS_MAX = 5
now = time.monotonic


class Cluster(Nodes):
    def __init__(self, program, is_secure):
        environment = {name: value for name, value in os.environ.items()
                       if not re.match("CONSENS|PORT$|CLUSTER$|JOIN$", name)}
        super().__init__(tempfile.mkdtemp(prefix="robust."), environment, STOP_SECONDS)
        self.program = os.path.abspath(program)
        ports = iter(reserve_ports(3 * len(NODES)))
        self.http_ports, self.etcd_ports, self.link_ports = ({node: next(ports) for node in NODES} for _ in range(3))
        self.members = [1, 2, 3]
        self.joiners = set()
        self.ended = {}  # when each node's process was last gone
        self.channels = {}
        self.problems = []
        self.stalled_until = 0
        self.token = self.tls = None
        if is_secure:
            self.command("init", f"127.0.0.1:{self.http_ports[1]}")
            self.token = self.command("token", "root", "--config", "consens.cfg").strip()
            self.tls = ssl.create_default_context(cafile=f"{self.directory}/ca.pem")
        self.metadata = [("token", self.token)] if is_secure else []
        pairs = [f"{self.link_ports[node]}:{self.http_ports[node] + PEER_PORT_OFFSET}" for node in NODES]
        self.links = subprocess.Popen([sys.executable, f"{HERE}/links.py", *pairs], stdin=subprocess.PIPE, text=True)

    def close(self, keeps_logs):
        for node in list(self.processes):
            self.stop(node)
        self.links.kill()
        self.links.wait()
        shutil.rmtree(f"{self.directory}/data" if keeps_logs else self.directory, ignore_errors=True)

    # ---- processes ----

    def command(self, *words):
        return subprocess.run([self.program, *words], cwd=self.directory, capture_output=True, text=True,
                              timeout=60).stdout

    def configuration(self, node):
        """One node has a longer history than the others."""
        text = "cluster\n" + ('    secret = "secret"\n' if self.tls else "") + "    node\n"
        for member in sorted({node, *self.members}):
            text += (f"        n{member}\n"
                     f'            http = "127.0.0.1:{self.http_ports[member]}"\n'
                     f'            etcd = "127.0.0.1:{self.etcd_ports[member]}"\n'
                     f'            peer-advertise = "tcp://127.0.0.1:{self.link_ports[member]}"\n')
        return text + ('server\n    data = "data"\n    log\n        segment = 40M\n'
                       f'    limits\n        history = {"32M" if node == 2 else "8M"}\n')

    def start(self, node):
        (self.directory / f"n{node}.cfg").write_text(self.configuration(node))
        command = [self.program, "server", "--config", f"n{node}.cfg", "--node", f"n{node}"]
        self.spawn(node, command + ["--join"] * (node in self.joiners))

    def stop(self, node, number=signal.SIGKILL):
        try:
            code, = self.end([node], number)
        except subprocess.TimeoutExpired:
            code = f"nothing within {STOP_SECONDS} s"
        self.ended[node] = now()
        if code not in (0, EXIT_AGAIN, -number):
            self.problems.append(f"n{node} ended with {code}")

    def wipe(self, node):
        shutil.rmtree(f"{self.directory}/data/n{node}", ignore_errors=True)

    def supervise(self):
        for node, process in list(self.processes.items()):
            if process.poll() is not None and node in self.members:
                if process.returncode != EXIT_AGAIN:
                    self.problems.append(f"n{node} ended by itself with {process.returncode}")
                self.ended[node] = now()
                self.start(node)

    def stall(self, command, subject, seconds):
        """Gives links.py a command."""
        self.stalled_until = now() + seconds
        print(command, subject, seconds, file=self.links.stdin, flush=True)

    def await_end_of_stall(self):
        time.sleep(max(0, self.stalled_until + .3 - now()))

    # ---- the native port ----

    def http(self, node, method, path, body=None, timeout=3):
        """A refused connection counts as 503, because the request was certainly not applied."""
        headers = {"Authorization": f"Bearer {self.token}"} if self.tls else {}
        return http_request(self.http_ports[node], method, path, body, headers, timeout, self.tls, status_if_refused=503)

    def await_ready(self, seconds=60):
        end = now() + seconds
        while now() < end and len(self.problems) < PROBLEMS_MAX:
            self.supervise()
            if all(self.http(node, "GET", "/-/ready")[0] == 200 for node in self.members if node in self.processes):
                return True
            time.sleep(.15)
        return False

    def leader(self):
        """Any member, if no leader is known."""
        for node in self.members:
            status, _, body = self.http(node, "GET", "/-/members", timeout=1)
            name = status == 200 and json.loads(body)["leader"]
            if name and int(name[1:]) in self.members:
                return int(name[1:])
        return self.members[0]

    # ---- the etcd port ----

    def open_channel(self, node):
        return Channel(f"127.0.0.1:{self.etcd_ports[node]}", ca=self.tls and f"{self.directory}/ca.pem",
                       use_local_subchannel_pool=1)

    def channel(self, node):
        return self.channels.get(node) or self.channels.setdefault(node, self.open_channel(node))

    def note_error(self, node, error):
        if "failed to connect" in (error.details() or ""):
            self.channels.pop(node, None)  # it would be slow to reconnect

    def call(self, node, kind, request, timeout):
        """Raises grpc.RpcError."""
        path, request_type, response_type = CALLS[kind]
        try:
            return self.channel(node).call(path, request_type(**request), response_type.FromString, timeout=timeout,
                                           token=self.token)
        except grpc.RpcError as error:
            self.note_error(node, error)
            raise

    def watch(self, node, timeout):
        """Returns a queue for the requests, which None ends, and the responses."""
        requests = queue.SimpleQueue()
        return requests, self.channel(node).stream("Watch/Watch", (M.Watch(**each) for each in iter(requests.get, None)),
                                                   M.WatchR.FromString, timeout=timeout, token=self.token)

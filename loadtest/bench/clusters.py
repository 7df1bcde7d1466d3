"""Fresh clusters of consens, etcd and Redis on loopback, and the statistics of their processes from /proc."""
import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any, Callable, Iterator, Optional, TypeVar

ROOT = Path(__file__).resolve().parents[2]
OUT = ROOT / "build/bench"  # also holds the data: /tmp may be memory, where a sync costs nothing
FIRST_PORT = 3800
PEER_STEP, CLIENT_STEP = 10000, 20000  # a node derives these ports from its HTTP port
PATIENCE_S = 120
ETCD = os.path.abspath(path) if (path := os.environ.get("ETCD_PROGRAM")) else "etcd"
ETCDCTL = os.path.join(os.path.dirname(ETCD), "etcdctl")
HTTP_URLS_FLAG = "--listen-client-http-urls"
LOOPBACK = "127.0.0.1"
QUIET = {"ETCD_LOG_LEVEL": "error"}  # at full load, etcd would spend time on a warning for each slow request
ENVIRONMENT = {"PATH": os.environ["PATH"]}  # no token, proxy or setting of the caller

T = TypeVar("T")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Failure(Exception):
    """A measurement could not be taken."""


def run(*command: object, cwd: Optional[Path] = None, codes: tuple[int, ...] = (0,), **environment: str) -> str:
    done = subprocess.run(list(map(str, command)), cwd=cwd, env=ENVIRONMENT | environment, text=True,
                          capture_output=True)
    if done.returncode not in codes:
        raise Failure(f"{' '.join(map(str, command))} exited with {done.returncode}: {done.stderr[-1000:]}")
    return done.stdout


def read_figure(pattern: str, output: str) -> float:
    found = re.search(pattern, output, re.M)
    if found is None:
        raise Failure(f"{pattern} is not in this output: {output}")
    return float(found[1])


def find_version(program: object) -> str:
    return re.findall(r"\d+\.\d+\.\d+", run(program, "--version"))[0]


def wait_for(what: str, condition: Callable[[], Optional[T]]) -> T:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if found := condition():
                return found
        time.sleep(0.005)
    raise Failure(f"waited {PATIENCE_S} s for {what}; see the servers' log in {OUT}")


def url(port: int, host: str = LOOPBACK) -> str:
    return f"http://{host}:{port}"


def fetch(port: int, path: str, body: Optional[dict[str, Any]] = None, host: str = LOOPBACK) -> str:
    """GET, or POST if there is a body."""
    with opener.open(url(port, host) + path, None if body is None else json.dumps(body).encode(), 10) as response:
        return response.read().decode()


def is_free(port: int) -> bool:
    with socket.socket() as probe, contextlib.suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.bind(("127.0.0.1", port))
        return True
    return False


def free_ports() -> Iterator[int]:
    for port in range(FIRST_PORT, FIRST_PORT + 100):
        if all(is_free(port + step) for step in (0, PEER_STEP, CLIENT_STEP)):
            yield port
    raise Failure(f"too few of the 100 ports from {FIRST_PORT} are free")


class Cluster:
    """Runs inside a `with` block. Nodes are named by their index."""
    log = OUT / "servers.log"
    home = OUT  # of the data

    def __init__(self, size: int = 3, **settings: str) -> None:
        self.settings = settings  # environment variables of the nodes
        ports = free_ports()
        self.ports = [next(ports) for _ in range(size)]
        self.etcd_ports = [next(ports) for _ in range(size)]
        self.nodes = range(size)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.access: list[object] = []  # options that the load generator needs
        self.leader = 0

    @contextlib.contextmanager
    def prepared(self: "C") -> Iterator["C"]:
        """For a caller that starts the nodes itself."""
        with contextlib.ExitStack() as self.cleanup:
            if self.home == OUT:
                self.cleanup.callback(os.sync)  # or the next cluster would wait for the deletions
            self.directory = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="data-", dir=self.home)))
            self.cleanup.callback(self.kill_all)
            self.prepare()
            yield self

    def __enter__(self: "C") -> "C":
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.prepared())
            self.launch()
            self.await_leader()
            self.close = stack.pop_all().close
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def launch(self) -> None:
        for node in self.nodes:
            self.start(node)

    def prepare(self) -> None:
        pass

    def start(self, node: int) -> None:
        raise NotImplementedError

    def await_leader(self) -> None:
        raise NotImplementedError

    def ballot(self) -> str:
        """Returns a value that changes with every election."""
        raise NotImplementedError

    def spawn(self, node: int, *command: object, **environment: str) -> None:
        (self.directory / str(node)).mkdir(exist_ok=True)
        with open(self.log, "ab") as log:
            self.processes[node] = subprocess.Popen(list(map(str, command)), cwd=self.directory / str(node), stdout=log,
                                                    stderr=log, stdin=subprocess.DEVNULL,
                                                    env=ENVIRONMENT | self.settings | environment)

    def kill(self, node: int) -> None:
        process = self.processes.pop(node)
        process.kill()
        process.wait()

    def kill_all(self) -> None:
        for node in list(self.processes):
            self.kill(node)

    def stop(self, node: int) -> None:
        self.processes[node].terminate()
        wait_for("a node to stop", lambda: self.processes[node].poll() is not None)
        del self.processes[node]

    def endpoint(self, protocol: str, node: int) -> str:
        """The node's endpoint for that protocol of the load generator."""
        if protocol == "zeromq":
            return f"tcp://127.0.0.1:{self.ports[node] + CLIENT_STEP}"
        return url((self.ports if protocol == "http" else self.etcd_ports)[node])

    def proc(self, node: int) -> Path:
        return Path(f"/proc/{self.processes[node].pid}")

    def cpu_us(self, node: int) -> float:
        """Includes the threads that have ended."""
        return time.clock_gettime_ns(~self.processes[node].pid << 3 | 2) / 1e3  # as clock_getcpuclockid() gives it

    def total_cpu_us(self) -> float:
        return sum(map(self.cpu_us, self.nodes))

    def leader_threads_us(self) -> dict[str, float]:
        """The CPU time of each thread, by its name and id."""
        threads = {}
        for task in (self.proc(self.leader) / "task").iterdir():
            with contextlib.suppress(OSError):  # it has just ended
                name = f"{(task / 'comm').read_text().strip()} {task.name}"
                threads[name] = int((task / "schedstat").read_text().split()[0]) / 1e3
        return threads

    def written_bytes(self, node: int) -> int:
        return int((self.proc(node) / "io").read_text().split("\nwrite_bytes:")[1].split()[0])

    def resident_mb(self, node: int) -> float:
        return int((self.proc(node) / "statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6

    def peak_mb(self, node: int) -> float:
        return int((self.proc(node) / "status").read_text().split("VmHWM:")[1].split()[0]) * 1024 / 1e6


C = TypeVar("C", bound=Cluster)


class Consens(Cluster):
    def __init__(self, build: Path, size: int = 3, has_etcd_api: bool = False, **settings: str) -> None:
        super().__init__(size, **settings)
        self.program = build / "consens"
        self.has_etcd_api = has_etcd_api

    def identify(self, node: int) -> tuple[list[object], dict[str, str]]:
        """The options and the variables that name the node and its cluster."""
        others = ",".join(url(port) for port in self.ports if port != self.ports[node])
        return [], {"PORT": str(self.ports[node])} | ({"CLUSTER": others} if others else {})

    def start(self, node: int) -> None:
        options, variables = self.identify(node)
        options += ["--etcd", f"127.0.0.1:{self.etcd_ports[node]}"] if self.has_etcd_api else []
        self.spawn(node, self.program, "server", *options, **variables)

    def status(self, node: int) -> dict[str, Any]:
        return json.loads(fetch(self.ports[node], "/-/status"))

    def await_leader(self) -> None:
        wait_for("all nodes", lambda: [fetch(port, "/-/ready") for port in self.ports])
        self.leader = wait_for("a leader", lambda: [n for n in self.nodes if self.status(n)["role"] == "leader"])[0]

    def ballot(self) -> str:
        return self.status(self.leader)["ballot"]

    def await_snapshots(self) -> None:
        wait_for("snapshots", lambda: not any(self.status(node)["disk"]["saving"] for node in self.nodes))

    def count_snapshots(self, node: int) -> float:
        found = re.search(r"^consens_snapshots_total (\S+)", fetch(self.ports[node], "/-/metrics"), re.M)
        if found is None:
            raise Failure("a node has no metric consens_snapshots_total")
        return float(found[1])


class SecureConsens(Consens):
    def write_config(self) -> None:
        self.config = ["--config", self.directory / "consens.cfg"]
        run(self.program, "init", *(f"127.0.0.1:{port}" for port in self.ports), cwd=self.directory)

    def prepare(self) -> None:
        self.write_config()
        data = self.directory / "0/data"
        data.mkdir(mode=0o700, parents=True)
        (data / "bootstrap").touch()  # the base may be a release without the command, which ignores the file

    def identify(self, node: int) -> tuple[list[object], dict[str, str]]:
        return [*self.config, "--node", f"n{node + 1}", "--data", "data"], {}

    def await_leader(self) -> None:
        if not self.access:
            token = self.directory / "token"
            token.write_text(run(self.program, "token", "add", "bench", "--write", "bench-", "--partial",
                                 *self.config))
            self.access = ["--token-file", token, "--ca", self.directory / "ca.pem"]
        run(self.program, "leader", f"n{self.leader + 1}", *self.config)

    def ballot(self) -> str:
        return ",".join(re.findall(r'"ballot": *"(.*?)"', run(self.program, "status", "--json", *self.config)))

    def endpoint(self, protocol: str, node: int) -> str:
        return super().endpoint(protocol, node).replace("http:", "https:")


class Etcd(Cluster):
    """etcd, or a build of consens with the same flags."""

    def __init__(self, size: int = 3, retention: str = "1m", build: Optional[Path] = None, **settings: str) -> None:
        super().__init__(size, **settings)
        self.retention = retention
        self.command: list[object] = [build / "consens", "etcd"] if build else [ETCD]

    def host(self, node: int) -> str:
        return LOOPBACK

    def client_urls(self, node: int) -> str:
        return url(self.etcd_ports[node], self.host(node))

    def listen_peer_url(self, node: int) -> str:
        return url(self.ports[node], self.host(node))

    def peer_url(self, node: int) -> str:
        return self.listen_peer_url(node)

    def identify(self, node: int) -> list[str]:
        """The flags that name the node and its cluster."""
        return ["--name", f"e{node}", "--initial-advertise-peer-urls", self.peer_url(node),
                "--initial-cluster", ",".join(f"e{n}={self.peer_url(n)}" for n in self.nodes)]

    def start(self, node: int) -> None:
        client = self.client_urls(node)
        self.spawn(node, *self.command, *self.identify(node), "--listen-client-urls", client,
                   "--advertise-client-urls", client, "--listen-peer-urls", self.listen_peer_url(node),
                   "--auto-compaction-mode", "periodic", "--auto-compaction-retention", self.retention)

    def status(self, node: int) -> dict[str, Any]:
        return json.loads(fetch(self.etcd_ports[node], "/v3/maintenance/status", {}, self.host(node)))

    def await_leader(self) -> None:
        def find() -> list[int]:
            states = [self.status(node) for node in self.nodes]
            return [node for node, state in enumerate(states) if state.get("leader") == state["header"]["member_id"]]
        self.leader = wait_for("a leader", find)[0]

    def ballot(self) -> str:
        return self.status(self.leader)["raftTerm"]


class TlsEtcd(Etcd):
    """The load needs a client certificate; the status does not.
    HTTP has a port of its own, or etcd would serve gRPC with TLS through Go's much slower HTTP server."""
    new_key: tuple[str, ...] = ("rsa:2048",)

    def prepare(self) -> None:
        def issue(name: str, *options: object) -> tuple[Path, Path]:
            certificate, key = self.directory / f"{name}.pem", self.directory / f"{name}.key"
            run("openssl", "req", "-x509", "-newkey", *self.new_key, "-noenc", "-subj", f"/CN={name}",
                "-out", certificate, "-keyout", key, *options)
            return certificate, key

        ca, ca_key = issue("ca")
        server, client = (issue(name, "-CA", ca, "-CAkey", ca_key, "-addext", "basicConstraints=CA:FALSE",
                                "-addext", "subjectAltName=IP:127.0.0.1") for name in ("server", "client"))
        self.command += ["--client-cert-auth", "--trusted-ca-file", ca, "--cert-file", server[0],
                         "--key-file", server[1]]
        self.access = ["--ca", ca, "--cert", client[0], "--key", client[1]]

    def spawn(self, node: int, *command: object, **environment: str) -> None:
        super().spawn(node, *command, HTTP_URLS_FLAG, self.http_url(node), **environment)

    def http_url(self, node: int) -> str:
        return url(self.etcd_ports[node])

    def client_urls(self, node: int) -> str:
        return f"https://127.0.0.1:{self.etcd_ports[node] + CLIENT_STEP}"

    def endpoint(self, protocol: str, node: int) -> str:
        return self.client_urls(node)


class Redis(Cluster):
    def start(self, node: int) -> None:
        self.spawn(node, "redis-server", "--bind", "127.0.0.1", "--port", self.ports[node], "--save", "",
                   "--appendonly", "yes", "--appendfsync", "always")

    def await_leader(self) -> None:
        wait_for("Redis", lambda: socket.create_connection(("127.0.0.1", self.ports[0]))).close()

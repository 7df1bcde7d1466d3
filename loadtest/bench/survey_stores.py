"""The clusters of the survey, plain and secure, with the clients that users have: commands, HTTP and gRPC."""
import asyncio
import base64
import contextlib
import functools
import http.client
import json
import os
import select
import signal
import ssl
import subprocess
import tempfile
from pathlib import Path
from time import monotonic
from typing import IO, Any, Awaitable, Callable, Iterator, Optional

from clusters import (CLIENT_STEP, ENVIRONMENT, ETCD, ETCDCTL, LOOPBACK, PATIENCE_S, QUIET, Cluster, Consens, Etcd,
                      Failure, SecureConsens, T, TlsEtcd, run, wait_for)
from multiplex import Connection, connect

SETUPS = PLAIN, SECURE = "plain", "secure"
Request = tuple[str, str, Optional[str]]  # method, path and body


def await_input(file: int) -> None:
    if not select.select([file], [], [], PATIENCE_S)[0]:
        raise Failure(f"a process gave no result for {PATIENCE_S} s")


def await_exit(process: subprocess.Popen[bytes]) -> int:
    """With a timeout, Popen.wait() would poll, and so round the time up."""
    with open(os.pidfd_open(process.pid)) as handle:
        await_input(handle.fileno())
    return process.wait()


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Store(Cluster):
    """All clients go to the leader."""
    setup = PLAIN
    program: Path  # of the commands
    token = ""
    ca: Optional[Path] = None
    certificate: tuple[Path, ...] = ()  # the client's, and its key

    def sibling(self, size: int) -> "Store":
        """Another cluster of this kind, which does not run yet."""
        raise NotImplementedError

    def web_port(self) -> int:
        raise NotImplementedError

    def grpc_port(self) -> int:
        return self.etcd_ports[self.leader]

    def put_request(self, key: str, value: str) -> Request:
        raise NotImplementedError

    def get_request(self, key: str) -> Request:
        raise NotImplementedError

    def environment(self) -> dict[str, str]:
        """Gives a command its endpoints and its credential."""
        raise NotImplementedError

    def restore(self, backup: Path) -> None:
        """Creates the nodes' data, before their first start."""
        raise NotImplementedError

    @functools.cache
    def context(self, protocol: str) -> Optional[ssl.SSLContext]:
        if self.setup == PLAIN:
            return None
        context = ssl.create_default_context(cafile=self.ca)
        context.set_alpn_protocols([protocol])
        if self.certificate:
            context.load_cert_chain(self.certificate[0], self.certificate[1])
        return context

    @contextlib.contextmanager
    def over_http(self, port: int = 0, token: str = "") -> Iterator[Callable[[str, str, Optional[str]], str]]:
        """Yields a function that sends a request on one open connection."""
        def ask(method: str, path: str, body: Optional[str]) -> str:
            connection.request(method, path, body and body.encode(), headers)
            response = connection.getresponse()
            text = response.read().decode()
            if response.status >= 300:
                raise OSError(f"{method} {path}: {response.status} {text}")
            return text

        headers = {"Authorization": f"Bearer {token or self.token}"} if self.token else {}
        address, context = (LOOPBACK, port or self.web_port()), self.context("http/1.1")
        connection = (http.client.HTTPSConnection(*address, timeout=PATIENCE_S, context=context) if context else
                      http.client.HTTPConnection(*address, timeout=PATIENCE_S))
        with contextlib.closing(connection):
            connection.connect()
            yield ask

    def ask(self, method: str, path: str, body: Optional[str] = None, port: int = 0, token: str = "") -> str:
        with self.over_http(port, token) as ask:
            return ask(method, path, body)

    def over_grpc(self, work: Callable[[Connection], Awaitable[T]]) -> T:
        async def connected() -> T:
            connection = await connect(self.grpc_port(), tls=self.context("h2"), token=self.token)
            with contextlib.closing(connection.transport):
                return await work(connection)

        return asyncio.run(asyncio.wait_for(connected(), PATIENCE_S))

    def await_write(self) -> None:
        wait_for("a first write", lambda: self.ask(*self.put_request("first", "value")))

    @contextlib.contextmanager
    def running(self, *command: object, stdin: Optional[IO[bytes]] = None, stdout: int = subprocess.DEVNULL,
                **environment: str) -> Iterator[subprocess.Popen[bytes]]:
        """Kills the process and its children at the end of the block. It is a Failure if it has failed by then."""
        # A host whose OpenSSL prefers a slower curve would delay the handshakes of consens and curl, but not Go's.
        variables = ENVIRONMENT | {"OPENSSL_CONF": os.devnull} | self.environment() | environment
        with tempfile.TemporaryFile() as errors, subprocess.Popen(
                list(map(str, command)), cwd=self.directory, env=variables, stdin=stdin or subprocess.DEVNULL,
                stdout=stdout, stderr=errors, start_new_session=True) as process:
            try:
                yield process
            finally:
                if (code := process.poll()) is None:
                    os.killpg(process.pid, signal.SIGKILL)
                elif code != 0:
                    errors.seek(0)
                    raise Failure(f"{' '.join(map(str, command))} exited with {code}: {errors.read()[-500:].decode()}")

    def time(self, *arguments: object, feed: str = os.devnull, **environment: str) -> float:
        """The seconds of a whole command, whose standard input is the file `feed`."""
        with open(self.directory / feed, "rb") as stdin:
            begun = monotonic()
            with self.running(self.program, *arguments, stdin=stdin, **environment) as process:
                await_exit(process)
                return monotonic() - begun

    def output(self, *arguments: object) -> str:
        return run(self.program, *arguments, cwd=self.directory, **self.environment())


class ConsensStore(Store, Consens):
    def __init__(self, build: Path, size: int) -> None:
        super().__init__(build, size, has_etcd_api=True)

    def sibling(self, size: int) -> Store:
        return type(self)(self.program.parent, size)

    def web_port(self) -> int:
        return self.ports[self.leader]

    def put_request(self, key: str, value: str) -> Request:
        return "PUT", f"/{key}", value

    def get_request(self, key: str) -> Request:
        return "GET", f"/{key}", None

    def endpoints(self, protocol: str) -> str:
        return ",".join(self.endpoint(protocol, self.nodes[self.leader - step]) for step in self.nodes)

    def environment(self) -> dict[str, str]:
        return {"CONSENS_ENDPOINTS": self.endpoints("http")}

    def restore(self, backup: Path) -> None:
        for node in self.nodes:
            options, variables = self.identify(node)
            (self.directory / str(node)).mkdir(exist_ok=True)
            run(self.program, "snapshot", "restore", backup, *options, cwd=self.directory / str(node), **variables)

    def status(self, node: int) -> dict[str, Any]:
        return json.loads(self.ask("GET", "/-/status", port=self.ports[node]))

    def await_leader(self) -> None:
        wait_for("all nodes", lambda: [self.ask("GET", "/-/ready", port=port) for port in self.ports])
        self.leader = wait_for("a leader", lambda: [n for n in self.nodes if self.status(n)["role"] == "leader"])[0]

    def ballot(self) -> str:
        return Consens.ballot(self)


class SecureConsensStore(ConsensStore, SecureConsens):
    """The first write is root's. All later clients have an administrator's token."""
    setup = SECURE

    def prepare(self) -> None:
        self.write_config()
        self.ca, self.token = self.directory / "ca.pem", run(self.program, "token", "root", *self.config).strip()
        self.has_bootstrap = "bootstrap" in run(self.program, "help")

    def launch(self, *options: object) -> None:
        is_empty = not any(self.directory.glob("0/data/**/superblock"))
        super().launch()
        if is_empty and self.has_bootstrap:
            run(self.program, "bootstrap", *self.config, *options)

    def await_leader(self) -> None:
        super().await_leader()
        if not self.access:
            self.token = run(self.program, "token", "add", "admin", "--admin", *self.config).strip()
            (self.directory / "token").write_text(self.token)
            self.access = ["--token-file", self.directory / "token", "--ca", self.ca]

    def environment(self) -> dict[str, str]:
        return super().environment() | {"CONSENS_TOKEN": self.token, "CONSENS_CA": str(self.ca)}


class EtcdStore(Store, Etcd):
    program = Path(ETCDCTL)

    def __init__(self, size: int) -> None:
        super().__init__(size, **QUIET)

    def sibling(self, size: int) -> Store:
        return type(self)(size)

    def web_port(self) -> int:
        return self.etcd_ports[self.leader]

    def put_request(self, key: str, value: str) -> Request:
        return "POST", "/v3/kv/put", json.dumps({"key": encode(key), "value": encode(value)})

    def get_request(self, key: str) -> Request:
        return "POST", "/v3/kv/range", json.dumps({"key": encode(key)})

    def environment(self) -> dict[str, str]:
        return {"ETCDCTL_ENDPOINTS": self.client_urls(self.leader)}

    def restore(self, backup: Path) -> None:
        for node in self.nodes:
            run(Path(ETCD).with_name("etcdutl"), "snapshot", "restore", backup, *self.identify(node),
                "--data-dir", self.directory / f"{node}/e{node}.etcd")

    def status(self, node: int) -> dict[str, Any]:
        return json.loads(self.ask("POST", "/v3/maintenance/status", "{}", self.etcd_ports[node]))


class SecureEtcdStore(EtcdStore, TlsEtcd):
    """As in a secure cluster of consens, the keys are on an elliptic curve, and the peers encrypt too."""
    setup = SECURE
    new_key = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")

    def prepare(self) -> None:
        super().prepare()
        self.command.append("--peer-auto-tls")
        self.ca, self.certificate = self.directory / "ca.pem", (self.directory / "client.pem", self.directory / "client.key")

    def listen_peer_url(self, node: int) -> str:
        return super().listen_peer_url(node).replace("http:", "https:")

    def http_url(self, node: int) -> str:
        return super().http_url(node).replace("http:", "https:")

    def grpc_port(self) -> int:
        return super().grpc_port() + CLIENT_STEP

    def endpoint(self, protocol: str, node: int) -> str:
        return self.client_urls(node) if protocol == "grpc" else self.http_url(node)

    def environment(self) -> dict[str, str]:
        files = map(str, (self.ca, *self.certificate))
        return super().environment() | dict(zip(("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY"), files))


def make_store(build: Optional[Path], setup: str, size: int) -> Store:
    """Without a build, it is etcd."""
    if build is None:
        return SecureEtcdStore(size) if setup == SECURE else EtcdStore(size)
    return SecureConsensStore(build, size) if setup == SECURE else ConsensStore(build, size)

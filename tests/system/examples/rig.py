"""The cluster, the running examples, and a relay that loses responses."""
import contextlib
import http.client
import json
import os
import selectors
import signal
import socket
import ssl
import subprocess
import threading
import time

from nodes import Nodes, http_request, reserve_ports

PATIENCE_S = 40


def until(what, condition, patience_s=PATIENCE_S):
    deadline = time.monotonic() + patience_s
    while not (result := condition()):
        assert time.monotonic() < deadline, what
        time.sleep(0.05)
    return result


class Cluster(Nodes):
    """On a secure cluster, `variables` has a token for the prefix app/."""

    def __init__(self, consens, directory, count, is_secure):
        directory.mkdir()
        super().__init__(directory)
        ports = reserve_ports(2 * count)
        self.consens, self.ports, self.etcd_ports = consens, ports[:count], ports[count:]
        self.tls, self.headers, self.variables = None, {}, {}
        if is_secure:
            self.command("init", *(f"127.0.0.1:{port}" for port in self.ports))
            self.tls = ssl.create_default_context(cafile=directory / "ca.pem")

    def log_of(self, name):
        return self.directory.parent / f"node-{self.directory.name}-{name}.log"

    def command(self, *arguments):
        return subprocess.run([self.consens, *arguments], cwd=self.directory, check=True, capture_output=True, text=True).stdout.strip()

    def start(self):
        """Starts the nodes that are down."""
        for node, port in enumerate(self.ports):
            if node not in self.processes:
                others = ",".join(f"http://127.0.0.1:{other}" for other in self.ports if other != port)
                options = ["--config", "consens.cfg", "--node", f"n{node + 1}"] if self.tls else []
                self.spawn(node, [self.consens, "server", *options], CONSENS_ETCD=f"127.0.0.1:{self.etcd_ports[node]}",
                           CONSENS_LOG_SEGMENT="40M", CONSENS_LIMITS_HISTORY="8M",
                           **({} if self.tls else {"PORT": str(port), "CLUSTER": others}))
        if self.tls and not self.headers:
            self.bootstrap(self.consens)
        until("the nodes are ready", lambda: all(http_request(port, "GET", "/-/ready", tls=self.tls)[0] == 200 for port in self.ports))
        self.healthy_port = self.ports[-1]
        if self.tls and not self.headers:
            add, ca = ["token", "add", "--config", "consens.cfg"], str(self.directory / "ca.pem")
            self.headers = {"Authorization": "Bearer " + self.command(*add, "judge", "--admin")}
            self.variables = {"CONSENS_USER": "app", "CONSENS_TOKEN": self.command(*add, "app", "--write", "app/"),
                              "CONSENS_CA": ca, "NODE_EXTRA_CA_CERTS": ca}
        self.call("json/put", key="started", value="")  # a watch can replay only what follows revision 1

    def signal(self, node, number):
        self.processes[node].send_signal(number)
        self.healthy_port = self.ports[node - 1]

    def call(self, verb, **request):
        """Waits out an election."""
        path = f"/-/{verb}" + ("" if verb == "json/list" else f"?idempotency-key={os.urandom(8).hex()}")

        def attempt():
            status, _, body = http_request(self.healthy_port, "POST", path, json.dumps(request), self.headers, tls=self.tls)
            assert status in (0, 200, 201, 404, 503, 504), body
            return 0 < status < 500 and json.loads(body)
        return until("the cluster responds", attempt)

    def items(self, prefix, **options):
        return {item["key"]: item for item in self.call("json/list", prefix=prefix, **options)["items"]}

    def changes(self, prefix, since, last):
        address = ("127.0.0.1", self.healthy_port)
        connection = (http.client.HTTPSConnection(*address, timeout=PATIENCE_S, context=self.tls) if self.tls
                      else http.client.HTTPConnection(*address, timeout=PATIENCE_S))
        with contextlib.closing(connection):
            connection.request("GET", f"/{prefix}?watch&every&since={since}", headers=self.headers)
            response = connection.getresponse()
            assert response.status == 200, response.read()
            while since < last:
                event = json.loads(response.readline())
                assert "code" not in event, event
                yield from event.get("changes", [])
                since = event.get("revision", since)

    def ports_for(self, language):
        return {"c": [port + 20000 for port in self.ports], "go": self.etcd_ports}.get(language, self.ports)


class Process(subprocess.Popen):
    """Processes that share `output` append to it, so the file shows the order of their lines."""

    def __init__(self, command, variables, output):
        self.output, self.log = output, output.with_suffix(".errors")
        environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        with output.open("ab") as out, self.log.open("ab") as errors:
            super().__init__(command, env=environment | variables, stdin=subprocess.PIPE, stdout=out, stderr=errors, bufsize=0)

    def lines(self):
        return self.output.read_text().split("\n")[:-1]

    def exit_code(self):
        until("the program ends", lambda: self.poll() is not None)
        return self.returncode

    def pause(self):
        self.send_signal(signal.SIGSTOP)

    def resume(self):
        self.send_signal(signal.SIGCONT)


class Relay:
    """Forwards connections. After the first request with `marker`, nothing passes until deliver() or cut()."""

    def __init__(self, target, marker):
        self.target, self.marker, self.victim = target, marker, None
        self.released = threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            threading.Thread(target=self.forward, args=(self.listener.accept()[0],), daemon=True).start()

    def forward(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.target)) as node:
            selector = selectors.PollSelector()
            selector.register(client, selectors.EVENT_READ, node)
            selector.register(node, selectors.EVENT_READ, client)
            while True:
                for ready, _ in selector.select():
                    if not (data := ready.fileobj.recv(65536)):
                        return
                    if ready.fileobj is client and not self.victim and self.marker in data:
                        self.victim = client
                    elif self.victim:
                        self.released.wait()
                    ready.data.sendall(data)

    def deliver(self):
        self.released.set()

    def cut(self):
        with contextlib.suppress(OSError):
            self.victim.shutdown(socket.SHUT_RDWR)
        self.released.set()

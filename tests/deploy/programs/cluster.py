"""Three nodes of consens or etcd, each with a network namespace and a volume of its own, and their faults.

It needs new network, mount and pid namespaces, whose end removes all that it has made.
"""
import base64
import contextlib
import itertools
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

import grpc

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path += [str(ROOT / "tests/support"), str(ROOT / "tests/chaos")]
from control import Control
from grpc_client import Channel
from nodes import Nodes, etcd_flags

HOSTS = VICTIM, SECOND, THIRD = "192.0.2.1", "192.0.2.2", "192.0.2.3"
ETCD_PORT, CLIENT_PORT = 2379, 23000
USER, PASSWORD = "app", "password"
LOGIN_TTL_S = 20  # above Patroni's loop_wait, so that its own node keeps its login
BALLAST_MB = 140  # more than the log space that a node of either kind has allocated ahead
RESTART_PAUSE_S = 5


def run(command):
    return subprocess.check_output(["bash", "-ec", command], text=True)


def wait_for(what, condition, patience_s=60):
    """Returns the first true result. A failed call counts as false."""
    deadline, error = time.monotonic() + patience_s, None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except grpc.RpcError as failure:
            error = failure.details()
        time.sleep(0.5)
    raise TimeoutError(f"{what}: not within {patience_s} s ({error})")


class Cluster:
    """Starts with etcd's flags, and admits everybody. `server` is the command."""

    ca = root_password = None

    def __init__(self, server, logs, small_hosts):
        self.server = server
        self.nodes = Nodes(logs, os.environ | {"CONSENS_LOG_SEGMENT": "40M"})
        run("""mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /dev/shm; ip link set lo up
            ip link add lan address 02:00:00:00:00:01 up type bridge; ip address add 192.0.2.100/24 dev lan""")
        for host in HOSTS:
            run(f"""ip netns add {host}; ip link add to{host} up master lan type veth peer eth0 netns {host}
                ip -n {host} address add {host}/24 dev eth0; ip -n {host} link set eth0 up; ip -n {host} link set lo up
                mkdir /run/{host}; mount -t tmpfs -o size={"800M" if host in small_hosts else "2G"},mode=700 tmpfs /run/{host}""")

    def command_of(self, host):
        return [f"CONSENS_CLIENT=tcp://{host}:{CLIENT_PORT}", *self.server, "--name", host, "--data-dir", f"/run/{host}/data",
                *etcd_flags(f"http://{host}:{ETCD_PORT}", f"http://{host}:2380"),
                "--initial-cluster", ",".join(f"{each}=http://{each}:2380" for each in HOSTS),
                "--auth-token-ttl", str(LOGIN_TTL_S), "--bcrypt-cost", "4"]

    def spawn(self, hosts):
        for host in hosts:
            self.nodes.spawn(host, ["ip", "netns", "exec", host, "env", *self.command_of(host)])

    def await_service(self, hosts):
        for host in hosts:
            wait_for(f"{host} serves", lambda: self.call(host, "KV/Range", {1: b"any"}))

    def start(self, *hosts):
        self.spawn(hosts)
        self.await_service(hosts)

    def bootstrap(self):
        """etcd's flags are an order already."""

    def found(self):
        self.spawn(HOSTS)
        self.bootstrap()
        self.await_service(HOSTS)

    def expire_logins(self):
        """There are none here."""

    def connect(self, host):
        return contextlib.closing(Channel(f"{host}:{ETCD_PORT}", timeout=10, ca=self.ca))

    def log_in(self, channel, name, password):
        return channel.call("Auth/Authenticate", {1: name.encode(), 2: password.encode()})[2].decode()

    def call(self, host, method, request):
        with self.connect(host) as channel:
            return channel.call(method, request, token=self.root_password and self.log_in(channel, "root", self.root_password))

    def insist(self, host, method, request):
        return wait_for(f"{method} at {host}", lambda: self.call(host, method, request))

    def give_lead(self, target):
        def leads():
            statuses = {host: self.call(host, "Maintenance/Status", {}) for host in HOSTS}
            leaders = [host for host, status in statuses.items() if status[4] == status.part(1)[2]]
            if leaders and target not in leaders:
                self.call(leaders[0], "Maintenance/MoveLeader", {1: statuses[target].part(1)[2]})
            return leaders == [target]
        wait_for(f"{target} leads", leads)

    @contextlib.contextmanager
    def only_victim(self):
        """Meanwhile, the other nodes refuse the connections of clients."""
        run(f"""nft 'add table ip seat; add chain ip seat out {{ type filter hook output priority 0; }}
            add rule ip seat out ip daddr {{ {SECOND}, {THIRD} }} tcp flags syn reject with tcp reset'""")
        yield
        run("nft delete table ip seat")

    # ---- the faults; only the restart ends

    def kill(self):
        self.nodes.end([VICTIM])

    def hang(self):
        self.nodes.processes[VICTIM].send_signal(signal.SIGSTOP)

    def power(self):
        run(f"ip netns exec {VICTIM} nft 'add table ip off; add chain ip off out {{ type filter hook output priority 0; policy drop; }}'")
        self.kill()

    def keep_full(self, host):
        def fill():
            with open(f"/run/{host}/other", "wb", buffering=0) as file:
                while True:  # until the trial ends
                    try:
                        file.write(bytes(1 << 20))
                    except OSError:
                        is_full.set()
                        time.sleep(0.05)
        is_full = threading.Event()
        threading.Thread(target=fill, daemon=True).start()
        wait_for("the volume is full", is_full.is_set)

    def put_ballast(self, keys):
        for key in keys:
            self.insist(SECOND, "KV/Put", {1: key, 2: bytes(1 << 20)})
            time.sleep(0.1)

    def serves(self, host):
        """An election may fail one read."""
        with contextlib.suppress(TimeoutError):
            return wait_for("a read", lambda: self.call(host, "KV/Range", {1: b"any"}), 3)

    def disk(self):
        self.keep_full(VICTIM)
        keys = (b"ballast/%d" % i for i in range(2 * BALLAST_MB))
        self.put_ballast(itertools.takewhile(lambda _: self.serves(VICTIM), keys))
        wait_for("the node runs out of space", lambda: re.search("(?i)disk_full|no space", self.nodes.log_of(VICTIM).read_text()))
        assert not self.serves(VICTIM), "the data has not outgrown the space that the node owns"

    def full(self):
        for host in HOSTS:
            self.keep_full(host)
        self.put_ballast([b"ballast"] * BALLAST_MB)

    def restart(self):
        for host in HOSTS:
            self.nodes.end([host], signal.SIGTERM)
            self.start(host)
            time.sleep(RESTART_PAUSE_S)


class ClusterWithPasswords(Cluster):
    password_field = {2: PASSWORD.encode()}

    def found(self):
        super().found()
        user, password = USER.encode(), self.password_field
        for method, request in (("UserAdd", {1: b"root"} | password), ("UserGrantRole", {1: b"root", 2: b"root"}),
                                ("RoleAdd", {1: user}), ("RoleGrantPermission", {1: user, 2: {1: 2, 2: b"\0", 3: b"\0"}}),
                                ("UserAdd", {1: user} | password), ("UserGrantRole", {1: user, 2: user}), ("AuthEnable", {})):
            self.call(VICTIM, "Auth/" + method, request)
        self.root_password = self.root_password or PASSWORD

    def let_time_pass(self):
        time.sleep(LOGIN_TTL_S + 4)

    def expire_logins(self):
        """Proves it with a login that is younger than those of the programs. One of their user could equal one in use."""
        with self.connect(SECOND) as channel:
            token = wait_for("a login", lambda: self.log_in(channel, "root", PASSWORD))
            self.let_time_pass()
            code = channel.start("KV/Range", {1: b"any"}, token=token).code()
        assert code == grpc.StatusCode.UNAUTHENTICATED, f"a call with an old login got {code}"


class ClusterWithSecret(ClusterWithPasswords):
    """A secure cluster of `consens init`. Its logins always last an hour, so its clocks jump."""

    ca = "/run/ca.pem"
    password_field = {4: base64.b64encode(b"$2a$04$yn04fSEus9q0Ozga8V8pO.FfLVFnYmC83v.act3DVULiZnKi1GIgG")}  # the cheapest hash

    def found(self):
        subprocess.run([self.server[0], "init", "--etcd", *HOSTS], cwd="/run", check=True, capture_output=True)
        self.root_password = run(f""". "{ROOT}/tests/system/lib_secure.sh"; root_token_of "$(grep -v '^#' /run/secret)" """).strip()
        self.control = Control("/run/control")
        super().found()

    def bootstrap(self):
        subprocess.run([self.server[0], "bootstrap", "--config", "consens.cfg"], cwd="/run", check=True, stdout=subprocess.DEVNULL)

    def command_of(self, host):
        return ["-C", "/run", f"LD_PRELOAD={ROOT}/build/release/chaos-preload.so", f"CHAOS_CONTROL={self.control.path}", self.server[0],
                "server", "--config", "consens.cfg", "--node", f"n{HOSTS.index(host) + 1}", "--data", f"/run/{host}/data"]

    def let_time_pass(self):
        self.control.jump_clock(2 * 3600)

"""A cluster with a network namespace for each node, and the gray failures that it can suffer.

This process routes between the nodes, so a firewall rule can break their links without affecting the clients."""
import contextlib
import ctypes
import fcntl
import os
import signal
from dataclasses import dataclass
from pathlib import Path
from time import monotonic, sleep
from typing import Callable, Iterator

from clusters import Etcd, Failure, run, wait_for

FAULT_S = 12  # longer than a lease's TTL
LOSS_S = 20  # random losses need longer to have an effect
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
CHAINS = {"peers": "forward", "power": "prerouting", "clients": "output"}


def isolate() -> None:
    """Moves this process to namespaces of its own. No rule, address or mount outlives it or touches the machine."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise Failure(f"cannot create namespaces, which needs root: {os.strerror(ctypes.get_errno())}")
    run("mount", "--make-rprivate", "/")
    run("ip", "link", "set", "lo", "up")
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    run("nft", "add table ip gray;" + "".join(
        f"add chain ip gray {chain} {{ type filter hook {hook} priority 0; }};" for chain, hook in CHAINS.items()))


def drop(chain: str, *matches: str) -> None:
    """Replaces the rules of that chain."""
    run("nft", f"flush chain ip gray {chain}" + "".join(f"; add rule ip gray {chain} {each} drop" for each in matches))


class Routed(Etcd):
    """etcd, or consens with the same flags. The data is in memory, so that the disk's other users do not count."""

    def __init__(self, command: list[str], has_disks: bool, log: Path) -> None:
        isolate()
        super().__init__()
        self.command, self.has_disks, self.log = list(command), has_disks, log

    def host(self, node: int) -> str:
        return f"10.9.{node}.2"

    def prepare(self) -> None:
        run("mount", "-t", "tmpfs", "-o", "size=4g", "tmpfs", self.directory)
        self.cleanup.callback(run, "umount", "--lazy", self.directory)
        for node in self.nodes:
            space, image, home = (self.directory / f"{name}{node}" for name in ("net", "disk", ""))
            space.touch()
            run("unshare", f"--net={space}", "true")
            run("ip", "link", "add", f"v{node}", "up", "type", "veth", "peer", "name", "e", "netns", space)
            run("ip", "address", "add", f"10.9.{node}.1/24", "dev", f"v{node}")
            # Without segmentation offload, a rule drops single packets, as a real network does.
            run("nsenter", f"--net={space}", "sh", "-ec", "ip link set lo up; ip link set e up gso_max_segs 1;"
                f"ip address add {self.host(node)}/24 dev e; ip route add 10.9.0.0/16 via 10.9.{node}.1")
            home.mkdir()
            if self.has_disks:
                run("mkfs.ext4", "-q", image, "1G")
                run("mount", "-o", "loop", image, home)

    def spawn(self, node: int, *command: object, **environment: str) -> None:
        super().spawn(node, "nsenter", f"--net={self.directory}/net{node}", *command, **environment)

    def around_leader(self, more: str = "") -> list[str]:
        return [f"ip {end} {self.host(self.leader)} {more}" for end in ("saddr", "daddr")]

    def one_link(self) -> list[str]:
        ends = self.host(self.leader), self.host(self.nodes[self.leader - 1])
        return [f"ip saddr {source} ip daddr {target}" for source, target in (ends, ends[::-1])]

    @contextlib.contextmanager
    def leader_stopped(self) -> Iterator[None]:
        self.processes[self.leader].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.processes[self.leader].send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def disk_frozen(self) -> Iterator[None]:
        """Only a file system from prepare() may freeze, never the machine's."""
        home = self.directory / str(self.leader)
        if not home.is_mount():
            raise Failure(f"{home} is no file system of its own")
        with contextlib.ExitStack() as stack:
            handle = os.open(home, os.O_RDONLY)
            stack.callback(os.close, handle)
            stack.callback(fcntl.ioctl, handle, FITHAW)
            fcntl.ioctl(handle, FIFREEZE)
            yield


# ---- the faults: each is healed when it returns ----

def cut(seconds: float, *matches: str) -> None:
    drop("peers", *matches)
    sleep(seconds)
    drop("peers")


def chance(percent: int) -> str:
    return f"numgen random mod 100 < {percent}"


def cycle(state: Callable[[], contextlib.AbstractContextManager[None]], inside_s: float, outside_s: float = 0) -> None:
    end = monotonic() + FAULT_S
    while monotonic() < end:
        with state():
            sleep(inside_s)
        sleep(outside_s)


def power_off(cluster: Routed) -> None:
    with cluster.leader_stopped():
        drop("power", f"ip saddr {cluster.host(cluster.leader)}")
        sleep(FAULT_S)
        drop("power")


def flap(cluster: Routed) -> None:
    for _ in range(4):
        cut(2, *cluster.around_leader())
        sleep(1)


def blip(cluster: Routed) -> None:
    cut(2.5, *cluster.one_link())
    sleep(6)  # the time until a lost renewal lets its lease expire


def stall_then_power_off(cluster: Routed) -> None:
    cut(0.7, "")
    sleep(0.3)
    power_off(cluster)


def restart_each(cluster: Routed) -> None:
    for node in [cluster.nodes[cluster.leader - step] for step in cluster.nodes]:
        cluster.stop(node)
        cluster.start(node)
        wait_for("a restarted node", lambda: cluster.status(node).get("leader"))
        sleep(1)


@dataclass(frozen=True)
class Fault:
    label: str
    strike: Callable[[Routed], None]
    has_disks: bool = False


FAULTS = {
    "none": Fault("No fault", lambda _: sleep(6)),
    "frozen": Fault("The leader's process is frozen", lambda c: cycle(c.leader_stopped, FAULT_S)),
    "off": Fault("The leader loses power", power_off),
    "disk-hung": Fault("The leader's disk hangs", lambda c: cycle(c.disk_frozen, FAULT_S), has_disks=True),
    "disk-slow": Fault("The leader's disk works for 2 ms in 200", lambda c: cycle(c.disk_frozen, 0.2, 0.002),
                       has_disks=True),
    "cpu": Fault("The leader runs for 10 ms in 100", lambda c: cycle(c.leader_stopped, 0.09, 0.01)),
    "deaf": Fault("The leader sends but does not receive", lambda c: cut(FAULT_S, f"ip daddr {c.host(c.leader)}")),
    "loss20-leader": Fault("The leader's links lose 20 % of packets",
                           lambda c: cut(FAULT_S, *c.around_leader(chance(20)))),
    "loss20": Fault("All links lose 20 % for 20 s", lambda _: cut(LOSS_S, chance(20))),
    "loss5": Fault("All links lose 5 % for 20 s", lambda _: cut(LOSS_S, chance(5))),
    "partial": Fault("One of the leader's links is cut", lambda c: cut(FAULT_S, *c.one_link())),
    "blip": Fault("The same for 2.5 s", blip),
    "flap": Fault("The leader's links flap: 2 s down, 1 s up", flap),
    "stall-off": Fault("All links stall for 0.7 s, then the leader loses power", stall_then_power_off),
    "long-split": Fault("All links are cut for 30 s", lambda _: cut(30, "")),
    "rolling": Fault("A rolling restart, the leader first", restart_each),
}

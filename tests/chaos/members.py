"""Changes of members, most of them while a fault of nemesis.py strikes.

A change is a function (members) -> (its name, a sentence), or None if it does not fit the cluster.
After the fault has healed, the request is repeated. The change must then complete within
CHANGE_SECONDS, and every member must list the same members, roles and addresses.
"""
import json
import signal
import threading
import time

import nemesis as faults
from cluster import HTTP_PORT, PEER_PORT, Failure

CHANGE_SECONDS = 15  # a seat is taken over after 3 s of silence, and the log must be copied
REQUEST_SECONDS = 3
SUSPECT_SECONDS = 1.5  # after this time the leader knows that a killed node does not work
JOIN_FAILED_EXITS = {69}  # a new node gives up when it cannot reach the cluster
UNDISTURBED = "undisturbed"
DISTURBANCES = [
    faults.kill_one, faults.kill_majority, faults.kill_all, faults.kill_again_and_again,
    faults.pause_one, faults.cut_one_way, faults.deafen_leader, faults.cut_off_one,
    faults.cut_in_two, faults.flap, faults.disk_slow,
]


class Members:
    def __init__(self, nemesis, addresses):
        self.nemesis = nemesis
        self.cluster = nemesis.cluster
        self.nodes = nemesis.nodes
        self.chance = nemesis.chance
        self.addresses = addresses  # of the clients, which index it from other threads
        self.replicas = set()
        self.is_growing = self.chance.random() < 0.5
        self.left = []

    def one_step(self, deadline):
        while True:
            if not self.left:
                self.left = self.chance.sample(CHANGES, len(CHANGES))
            change = self.left.pop()
            began = time.monotonic()
            result = change(self)
            if result is not None:
                break
        self.wait("the members agree", self._find_difference)
        name, sentence = result
        self.nemesis.finish(name, f"{sentence}; now {self._describe()}", began, deadline)

    def _describe(self):
        return " ".join(node.name + ("(replica)" if node in self.replicas else "")
                        for node in self.nodes)

    def voters(self):
        return [node for node in self.nodes if node not in self.replicas]

    def can_lose(self, node):
        return node in self.replicas or len(self.voters()) >= 3

    def tell_clients(self):
        for at in range(len(self.addresses)):
            self.addresses[at] = self.nodes[at % len(self.nodes)].address()

    def _find_difference(self):
        wanted = {node.name: ("replica" if node in self.replicas else "voter",
                              f"tcp://{node.address()}:{PEER_PORT}") for node in self.nodes}
        for node in self.nodes:
            listed = list_members(node)
            if listed != wanted:
                return f"{node.name} lists {listed}, not {wanted}"
        return ""

    def wait(self, what, find_problem):
        """Until find_problem() returns nothing. Stalls of the machine do not count."""
        began = time.monotonic() - self.nemesis.stalls.total()
        while True:
            self.cluster.judge_alive()
            problem = find_problem()
            if not problem:
                return
            if time.monotonic() - self.nemesis.stalls.total() - began > CHANGE_SECONDS:
                raise Failure(f"not within {CHANGE_SECONDS} s: {what}: {problem}")
            time.sleep(0.05)

    def disturb(self, after_seconds):
        """Makes and heals a fault, three times out of four."""
        if self.chance.random() < 0.25:
            return UNDISTURBED
        fault = self.chance.choice([one for one in DISTURBANCES if self.nemesis.fits(one)])
        self.nemesis.rest(self.chance.uniform(0, after_seconds))
        return f"during {faults.name_of(fault)} {fault(self.nemesis)}"

    def request(self, method, path, accepted=(200,)):
        """Repeats the request at any running member until it has one of these statuses."""
        def find_problem():
            node = self.chance.choice([one for one in self.nodes if one.is_running()])
            status, body = node.ask(method, path, timeout=REQUEST_SECONDS)
            if status in accepted:
                return ""
            if status not in (0, 409, 503, 504):
                raise Failure(f"{method} {path} at {node.name}: {status} {body}")
            return f"{node.name} answers {status} {body}"
        self.wait(f"{method} {path}", find_problem)

    def request_disturbed(self, method, path, accepted=(200,)):
        first = threading.Thread(target=self.chance.choice(self.nodes).ask, daemon=True,
                                 args=(method, f"{path}?timeout=2s", None, REQUEST_SECONDS))
        first.start()
        sentence = self.disturb(0.03)  # a change takes a few syncs
        first.join()
        self.request(method, f"{path}?timeout=2s", accepted)
        return sentence

    def admit(self, node):
        """Starts the node with an empty directory, and waits until it has its role."""
        others = [one for one in self.nodes if one is not node]
        seed = self.chance.choice(others)
        for one in self.cluster.machines:  # the new node verifies a member's certificate
            one.control.jump_clock(0)
        self.forget_disk(node)
        node.listed = {}
        node.flags = [f"--join={self.cluster.scheme}://{seed.address()}:{HTTP_PORT}"]
        node.flags += ["--replica"] if node in self.replicas else []
        node.may_always_end_with = JOIN_FAILED_EXITS
        node.start()
        self.tell_clients()
        sentence = self.disturb(0.6)

        def find_absence():
            if node.process is None:
                if sentence == UNDISTURBED:
                    raise Failure(f"{node.name} gave up joining a healthy cluster")
                node.start()
            return "" if node.name in list_members(seed) else f"{seed.name} does not list it"

        self.wait(f"{node.name} is admitted", find_absence)
        if node not in self.replicas and len(self.voters()) == 2:
            # A single voter does not promote a single learner by itself (Z6).
            self.request("POST", f"/-/members/{node.name}/promote?timeout=2s")
        self.wait(f"{node.name} is ready", lambda: find_absence() or find_unready(node))
        node.may_always_end_with = set()
        return sentence

    def forget_disk(self, node):
        node.wipe()
        if self.nemesis.spoiled_node is node:
            self.nemesis.spoiled_node = None


def list_members(node):
    status, body = node.ask("GET", "/-/members", timeout=REQUEST_SECONDS)
    members = json.loads(body)["members"] if status == 200 else []
    return {one["name"]: (one["membership"], one["peer"]) for one in members}


def find_unready(node):
    status, body = node.ask("GET", "/-/ready", timeout=REQUEST_SECONDS)
    return "" if status == 200 else f"it answers {status} {body}"


def join(members):
    node = members.chance.choice([one for one in members.cluster.machines
                                  if one not in members.nodes])
    if members.chance.random() < 0.25:
        members.replicas.add(node)
    members.nodes.append(node)
    return "join", f"{node.name} {members.admit(node)}"


def remove(members):
    """A running node, or a dead one that returns afterwards. Either must exit with 0."""
    node = members.nemesis.one()
    if members.voters() == [node]:
        node = members.chance.choice([one for one in members.nodes if one is not node])
    path = f"/-/members/{node.name}"
    node.may_always_end_with = {0}
    if members.can_lose(node) and members.chance.random() < 0.3:
        members.nemesis.kill([node])
        members.request("DELETE", path, (200, 404))
        node.start()
        sentence = "while it is down"
    else:
        sentence = members.request_disturbed("DELETE", path, (200, 404))
    members.wait(f"{node.name} exits", lambda: "it runs" if node.process else "")
    node.may_always_end_with = set()
    members.nodes.remove(node)
    members.replicas.discard(node)
    members.forget_disk(node)
    members.tell_clients()
    return "remove", f"{node.name} {sentence}"


def resize(members):
    """Down to one node, up to all machines, and so on."""
    if len(members.nodes) in (1, len(members.cluster.machines)):
        members.is_growing = len(members.nodes) == 1
    return join(members) if members.is_growing else remove(members)


def promote(members):
    replicas = [node for node in members.nodes if node in members.replicas]
    if not replicas:
        return None
    node = members.chance.choice(replicas)
    sentence = members.request_disturbed("POST", f"/-/members/{node.name}/promote")
    members.replicas.remove(node)
    return "promote", f"{node.name} {sentence}"


def demote(members):
    node = members.nemesis.one()
    if node in members.replicas or len(members.voters()) < 2:
        return None
    sentence = members.request_disturbed("POST", f"/-/members/{node.name}/demote")
    members.replicas.add(node)
    return "demote", f"{node.name} {sentence}"


def move(members):
    """Only the node's own settings have its new address."""
    node = members.nemesis.one()
    node.end(members.chance.choice((signal.SIGTERM, signal.SIGKILL)))
    members.cluster.network.move(node.index)
    node.start()
    members.tell_clients()
    return "move", f"{node.name} to {node.address()} {members.disturb(0.6)}"


def replace(members):
    """The disk is lost. Half of the time the new machine has another address."""
    node = members.nemesis.one()
    if not members.can_lose(node):
        return None
    members.nemesis.kill([node])
    if members.chance.random() < 0.5:
        members.cluster.network.move(node.index)
    return "replace", f"{node.name} at {node.address()} {members.admit(node)}"


def remove_beside_dead(members):
    """Removing a working voter while another is dead must be refused (Z6)."""
    if len(members.voters()) < 3:
        return None
    dead, living = members.chance.sample(members.voters(), 2)
    members.nemesis.kill([dead])
    members.nemesis.rest(SUSPECT_SECONDS)
    members.request("DELETE", f"/-/members/{living.name}?timeout=2s", (409,))
    dead.start()
    return "remove-refused", f"{living.name} while {dead.name} is down"


CHANGES = [resize] * 5 + [promote, demote, move, replace, remove_beside_dead]

"""The faults. Each is a method, and has ended when that returns; the nodes may still be starting."""
import signal
import threading
import time

from cluster import NODES
from lockers import PREFIX

NAMES = "retry stall kill leader term pause hold killall snapshot member wipe handover mass".split()


class Faults:
    def __init__(self, load, lockers, dice):
        self.load, self.cluster, self.lockers, self.dice = load, load.cluster, lockers, dice

    def victim(self):
        return self.dice.choice(self.cluster.members + [self.cluster.leader()])

    def restart(self, nodes, number=signal.SIGKILL):
        for node in nodes if number == signal.SIGKILL else []:
            self.cluster.processes[node].kill()
        for node in nodes:
            self.cluster.stop(node, number)
        time.sleep(self.dice.choice([0, .3, 1.5]))
        for node in nodes:
            self.cluster.start(node)

    def disturb(self):
        """A second fault, in the middle of the first."""
        members = self.cluster.members
        time.sleep(self.dice.random() * self.dice.choice([.02, .5, 3.5]))
        if self.dice.random() < .6:
            self.restart(self.dice.choice([[self.cluster.leader()], [self.dice.choice(members)], list(members)]))

    def retry(self):
        """A client repeats calls whose writes stall. The relay cannot find them in a secure cluster's connections."""
        self.lockers.repeat_stalled_calls(self.dice)

    def stall(self):
        """One connection between two nodes stalls just as it carries a write of a lock. A secure cluster's is any."""
        subject = "MESSAGE" if self.cluster.tls else PREFIX.decode()
        for _ in range(3):
            self.cluster.stall("trap", subject, self.dice.choice([.8, .8, 1.5]))
            self.cluster.await_end_of_stall()

    def hold(self):
        """A node receives nothing from its peers."""
        self.cluster.stall("hold", self.cluster.link_ports[self.victim()], self.dice.choice([.3, 1, 4, 6]))
        self.cluster.await_end_of_stall()

    def kill(self):
        self.restart([self.victim()])

    def leader(self):
        self.restart([self.cluster.leader()])

    def killall(self):
        self.restart(list(self.cluster.members))

    def term(self):
        self.restart([self.victim()] if self.dice.random() < .7 else list(self.cluster.members), signal.SIGTERM)

    def pause(self):
        first = self.victim()
        processes = [self.cluster.processes[node] for node in {first, self.dice.choice([first] + self.cluster.members)}]
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        time.sleep(self.dice.choice([.2, .5, 1.5, 3.5]))
        for process in processes:
            process.send_signal(signal.SIGCONT)

    def handover(self):
        node = self.victim()
        self.cluster.command("leader", f"n{node}", "--config", f"n{node}.cfg")

    def mass(self):
        self.load.delete_thousands(self.dice)

    def snapshot(self):
        """A node misses so much that it needs a peer's snapshot."""
        node = self.victim()
        self.cluster.stop(node)
        self.load.add_ballast(self.dice)
        self.cluster.start(node)
        self.disturb()

    def wipe(self):
        node = self.victim()
        self.cluster.stop(node)
        self.cluster.wipe(node)
        self.cluster.joiners.add(node)
        self.cluster.start(node)
        self.disturb()

    def member(self):
        count = len(self.cluster.members)
        if count == 3 or (count == 4 and self.dice.random() < .3):
            self.add_member()
        else:
            self.remove_member(self.victim())

    def add_member(self):
        cluster = self.cluster
        node = self.dice.choice([each for each in NODES if each not in cluster.members])
        cluster.joiners.add(node)
        cluster.start(node)
        cluster.members = cluster.members + [node]
        self.disturb()

    def remove_member(self, node):
        cluster, path = self.cluster, f"/-/members/n{node}"
        cluster.members = [each for each in cluster.members if each != node]
        first = threading.Thread(target=cluster.http, args=(self.dice.choice(cluster.members), "DELETE", path))
        first.start()
        self.disturb()
        first.join()
        for _ in range(60):
            cluster.supervise()
            if cluster.http(self.dice.choice(cluster.members), "DELETE", path, timeout=6)[0] in (200, 404):
                break
            time.sleep(.5)
        else:
            cluster.problems.append(f"n{node} could not be removed")
        cluster.stop(node)
        cluster.wipe(node)

#!/usr/bin/python3
"""A black-box test of etcd's guarantees on the gRPC port, under faults. README.md says what it checks.

Exit code 0: all held. 1: a violation. 2: the set-up failed, or too little happened to judge.
"""
import argparse
import collections
import os
import random
import re
import signal
import sys
import threading
import time
import traceback

sys.path.append(f"{sys.path[0]}/../../support")
from checker import Checker, Record
from cluster import Cluster, now
from dropper import Dropper
import faults
from load import Load
from lockers import Lockers
from messages import ALL
import selftest
from watchers import Watchers

ACKNOWLEDGED_MIN = 200
HOLDS_MIN = 10
REPLAYED_SHARE_MIN = .5
JOIN_SECONDS = 60
SHOWN_CHARACTERS = 600


class Inconclusive(Exception):
    pass


class Run:
    def __init__(self, cluster, options):
        self.cluster, self.options = cluster, options
        self.dice = random.Random(options.seed)
        self.load = Load(cluster)
        self.watchers, self.lockers, self.dropper = Watchers(self.load), Lockers(self.load), Dropper(self.load)
        self.inflicted = collections.Counter()
        self.crashes = []  # of the clients

    def spawn(self, works):
        def guard(work, seed):
            try:
                work(random.Random(seed))
            except Exception:
                self.crashes.append(traceback.format_exc())
        threads = [threading.Thread(target=guard, args=(work, self.dice.random()), daemon=True) for work in works]
        for thread in threads:
            thread.start()
        return threads

    @staticmethod
    def join(threads):
        """Returns those that go on."""
        end = now() + JOIN_SECONDS
        for thread in threads:
            thread.join(max(0, end - now()))
        return [thread for thread in threads if thread.is_alive()]

    def read_all(self, node=None, timeout=3):
        return self.load.do(self.dice, "range", dict(ALL), timeout, node)

    def start(self):
        for node in self.cluster.members:
            self.cluster.start(node)
        if self.options.secure:
            self.cluster.bootstrap(self.cluster.program, "--config", "n1.cfg")
        # Until the etcd port serves, the store is at revision 0, and a native write could take revision 1.
        if not self.cluster.await_ready() or not any(self.read_all(1)["outcome"] == "ok" for _ in range(50)):
            raise Inconclusive("the cluster did not start")

    def inflict_faults(self):
        """In rounds that have each fault once, and begin with the first one."""
        cluster, dice = self.cluster, random.Random(self.dice.random())
        first, *others = self.options.faults
        end, planned = now() + self.options.seconds, []
        while now() < end and not cluster.problems and not self.lockers.violations:
            time.sleep(dice.uniform(.3, 1.5))
            planned = planned or dice.sample(others, len(others)) + [first]
            name = planned.pop()
            print(f"{time.strftime('%T')} {name}, members {cluster.members}, revision {self.load.top}", flush=True)
            getattr(faults.Faults(self.load, self.lockers, random.Random(dice.random())), name)()
            self.inflicted[name] += 1
            if cluster.await_ready():
                self.lockers.sweep(self.dice)
            else:
                reasons = [cluster.http(node, "GET", "/-/ready")[2] for node in cluster.members]
                cluster.problems.append(f"not ready 60 s after {name}: {reasons}")

    def await_end_of_leases(self):
        for _ in range(60):
            finals = [self.read_all(node) for node in self.cluster.members]
            if all(op["outcome"] == "ok" and not any(each.lease for each in op["result"][0]) for op in finals):
                return
            time.sleep(.5)
        self.cluster.problems.append("at the end a node does not serve, or a lease does not end")

    def record(self):
        load, watchers = self.load, self.watchers
        readers = self.spawn([watchers.run_recorder] * 2 + [watchers.run_watcher] * 3)
        writers = self.spawn([load.run_client] * 6 + [load.run_lessee] * 2 + [self.dropper.run] + self.lockers.clients())
        self.inflict_faults()
        load.is_stopping = True
        if self.join(writers):
            self.cluster.problems.append("a client's last calls do not succeed")
        elif not self.cluster.problems and not self.lockers.violations:
            self.lockers.sweep(self.dice)
        if not self.cluster.problems and not self.lockers.violations:
            self.await_end_of_leases()
        for _ in range(25):  # passes the watches that start in the future
            load.do(self.dice, "put", dict(key=b"k/00", value=load.value()), 3)
        watchers.last_revision = self.read_all(timeout=20).get("revision", load.top)
        for thread in self.join(readers):
            self.cluster.problems.append(f"a watch does not reach revision {watchers.last_revision}: "
                                         f"{watchers.last_streams[thread.ident]}")
        return Record(load.ops, watchers.records, load.seen, self.lockers.holds, watchers.last_revision)

    def report(self, record, checker, violations):
        by_promise = collections.defaultdict(list)
        for promise, *evidence in violations:
            by_promise[promise].append(" ".join(str(part)[:SHOWN_CHARACTERS] for part in evidence))
        for promise, cases in by_promise.items():
            print(f"VIOLATION {promise} ({len(cases)} times):", *cases[:2], sep="\n    ")
        errors = collections.Counter(op["error"][:50] for op in record.ops if "error" in op)
        events = sum(len(content) for watch in record.watches for kind, content, _ in watch["got"] if kind == "events")
        print(f"errors: {errors.most_common(10)}\n"
              f"faults: {dict(self.inflicted)}; dropped connections: {self.dropper.count}\n"
              f"locks: {len(record.holds)} held, {dict(self.lockers.counts)}\n"
              f"seed {self.options.seed}: {len(violations)} violations in {len(record.ops)} requests and {events} events; "
              f"{checker.replayed_share():.0%} of {record.last_revision} revisions replayed")

    def judge(self):
        """Returns the exit code."""
        self.start()
        record = self.record()
        for node in list(self.cluster.processes):
            self.cluster.stop(node, signal.SIGTERM)
        aborts = re.findall(r".*(?:Sanitizer|runtime error|Assertion failed|check_failed).*", self.cluster.logs())
        checker = Checker(record)
        violations = checker.violations + self.lockers.violations
        violations += [("the cluster has failed", problem) for problem in self.cluster.problems + aborts]
        if self.options.selftest and not violations:
            violations = selftest.find_misses(record)
        self.report(record, checker, violations)
        if violations:
            return 1
        if self.crashes:
            raise Inconclusive(self.crashes[0])
        if (checker.replayed_share() < REPLAYED_SHARE_MIN or len(record.holds) < HOLDS_MIN or
                sum(op["outcome"] == "ok" for op in record.ops) < ACKNOWLEDGED_MIN):
            raise Inconclusive("too little has happened")
        return 0


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=os.environ.get("CONSENS", "build/release/consens"))
    parser.add_argument("--seconds", type=float, default=60, help="no fault begins after this time")
    parser.add_argument("--seed", type=int, default=1, help="it fixes the choices, not the timing")
    parser.add_argument("--faults", type=lambda text: text.split(","), default=faults.NAMES, help=",".join(faults.NAMES))
    parser.add_argument("--secure", action="store_true", help="with TLS and a token")
    parser.add_argument("--selftest", action="store_true", help="also test the checker with false records")
    options = parser.parse_args()
    if set(options.faults) - set(faults.NAMES):
        parser.error("unknown fault")
    return options


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    cluster, code = Cluster(options.program, options.secure), 2
    try:
        code = Run(cluster, options).judge()
    except Inconclusive as reason:
        print("inconclusive:", reason)
    except Exception:
        traceback.print_exc()
    finally:
        cluster.close(keeps_logs=code != 0)
        if code != 0:
            print(f"logs: {cluster.directory}; replay: {' '.join(sys.argv)}")
        print(f"{int(code == 0)} passed, {int(code != 0)} failed", flush=True)
        os._exit(code)  # gRPC's threads may hang at an ordinary exit


main()

#!/usr/bin/python3
"""trial.py LOGS consens|etcd PROGRAM COLUMN ROW...: runs these rows on one cluster through one fault.

It prints the symptoms of each row as JSON. table.py starts it in new namespaces.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

from cluster import (CLIENT_PORT, ETCD_PORT, HOSTS, PASSWORD, ROOT, SECOND, USER, VICTIM, Cluster, ClusterWithPasswords,
                     ClusterWithSecret, run, wait_for)
from rows import ROWS

START_S = 300
OBSERVE_S = 75  # the longest TTL is 60 s
SETTLED_S = 20  # the end of that time, in which no write may fail
FAIL_OVER_S = 60  # Patroni's ttl, and three times its loop_wait


class Program:
    def __init__(self, name, cluster, logs):
        self.name, self.row, self.cluster, self.lines = name, ROWS[name], cluster, []
        variables = {"ROW": name, "HERE": "tests/deploy/programs", "TMPDIR": "/run", "NODE_PATH": "build/programs/node/node_modules",
                     "PYTHONPATH": "tests/support", "PYTHONUNBUFFERED": "1", "CA": cluster.ca or "",
                     "ENDPOINTS": ",".join(f"{host}:{ETCD_PORT}" for host in HOSTS),
                     "CONSENS_ENDPOINTS": ",".join(f"tcp://{host}:{CLIENT_PORT}" for host in HOSTS)}
        if self.row.access != "open":
            variables |= {"CONSENS_USER": USER, "CONSENS_PASSWORD": PASSWORD}
        self.log = (logs / f"{name}.log").open("a", buffering=1)
        self.process = subprocess.Popen(["bash", "-c", "exec " + self.row.command], cwd=ROOT, env=os.environ | variables, text=True,
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.log, process_group=0)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            self.lines.append((time.monotonic(), line))
            self.log.write(time.strftime("%T ") + line)

    def said(self, words, since=0):
        return any(at >= since and line.startswith(words) for at, line in self.lines)

    def expect(self, words):
        wait_for(f"{self.name} says '{words}'", lambda: self.said(words) or self.process.poll() is not None, START_S)
        assert self.said(words), f"{self.name} has ended"

    def key(self, template):
        return template.replace("$ROW", self.name).encode()

    def publish(self, host, number):
        if self.name == "lock" and number == 2:  # it waits for this key as a lock
            self.cluster.insist(host, "KV/DeleteRange", {1: self.key(self.row.key)})
        else:
            self.cluster.insist(host, "KV/Put", {1: self.key(self.row.key), 2: (self.row.value % number).encode()})

    def fencing_token(self):
        return self.row.lock and self.cluster.insist(SECOND, "KV/Range", {1: self.key(self.row.lock)}).part(2)[2]

    def connections(self):
        """Those to the nodes, as (local port, node)."""
        found = set()
        for port, host, pid in re.findall(r":(\d+) +(?:\[::ffff:)?([\d.]+)\]?:\d+ .*?pid=(\d+)", run("ss -Htnp state established")):
            with contextlib.suppress(ProcessLookupError):
                if host in HOSTS and os.getpgid(int(pid)) == self.process.pid:
                    found.add((port, host))
        return found

    def take_seat(self):
        self.expect("saw 1")
        if self.row.writes:
            self.expect("wrote")
        self.seat = self.connections()
        assert {host for _, host in self.seat} == {VICTIM}, f"{self.name} is connected to {self.seat}"

    def is_seated(self):
        """A stream stays on its connection, so one that began on the victim is still there."""
        now = self.connections()
        if not self.row.balances:
            return {host for _, host in now} == {VICTIM}
        return now & self.seat and all(2 * sum(host == each for _, host in now) >= len(now & self.seat) for each in HOSTS)

    def symptoms(self, token, began, settled):
        found = {"exit": self.process.poll() is not None,
                 "lock": self.said("lost") or self.fencing_token() != token,
                 "stale": not self.said("saw 2"),
                 "writes": self.row.writes and (not self.said("wrote", settled) or self.said("failed", began if self.row.is_ours else settled))}
        return [symptom for symptom, is_found in found.items() if is_found]


def note(text):
    print(time.strftime("%T"), text, file=sys.stderr, flush=True)


def seat_programs(names, cluster, logs):
    with cluster.only_victim():
        programs = [Program(name, cluster, logs) for name in names]
        for program in programs:
            program.expect("ready")
            program.publish(VICTIM, 1)
        for program in programs:
            program.take_seat()
    note("all programs use the victim")
    cluster.expire_logins()
    for program in programs:
        wait_for(f"{program.name} is still on the victim", program.is_seated, 150)  # gRPC's back-off lasts up to two minutes
    return programs


def fail_over(programs):
    """Returns those whose standby did not take over."""
    for program in programs:
        program.process.send_signal(signal.SIGUSR1)
    with contextlib.suppress(TimeoutError):
        wait_for("the promotions", lambda: all(program.said("promoted") for program in programs), FAIL_OVER_S)
    return [program for program in programs if not program.said("promoted")]


def main(logs, kind, server, column, *names):
    assert os.getpid() == 1, "run table.py, which makes the namespaces"
    logs, (fault, role) = pathlib.Path(logs), column.split("-")
    kinds = {"open": Cluster, "password": ClusterWithPasswords, "secret": ClusterWithSecret if kind == "consens" else ClusterWithPasswords}
    cluster = kinds[ROWS[names[0]].access]([server, "etcd"] if kind == "consens" else [server], logs, HOSTS if fault == "full" else [VICTIM])
    leader = VICTIM if role == "leader" else SECOND
    cluster.found()
    cluster.give_lead(leader)
    programs = seat_programs(names, cluster, logs)
    tokens = {program: program.fencing_token() for program in programs}
    for program in programs:
        assert tokens[program] != 0 and not program.said("lost"), f"{program.name} has lost its lock before the fault"
    cluster.give_lead(leader)  # a busy machine may have moved it

    note("the fault begins")
    began = time.monotonic()
    getattr(cluster, fault)()
    for program in programs:
        program.publish(SECOND, 2)
    note("the settings are written")
    time.sleep(OBSERVE_S)
    settled = time.monotonic() - SETTLED_S
    symptoms = {program.name: program.symptoms(tokens[program], began, settled) for program in programs}
    note(symptoms)
    for program in fail_over([program for program in programs if program.row.fails_over]):
        symptoms[program.name].append("failover")
    print(json.dumps(symptoms))


main(*sys.argv[1:])

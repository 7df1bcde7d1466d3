"""main.py CONSENS WORK FORM LANGUAGE...: runs the trials side by side, and prints NAME, EXPECTED and GOT for run.sh."""
import base64
import concurrent.futures
import functools
import inspect
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

import trials
from broken import MISTAKES
from nodes import http_request
from rig import Cluster, Process, Relay

CONSENS, WORK, FORM, LANGUAGES = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3], sys.argv[4:]
PREFIX = WORK / "prefix"
C_NAMES = {"lock": "election", "watch": "cache", "state_machine": "state_machine"}
NUMBERS = itertools.count()


@functools.cache
def build(language, edit):
    """Builds a copy of the installed examples with the commands in their comments. Returns its folder."""
    folder = shutil.copytree(PREFIX / "share/doc/consens/examples" / language, WORK / f"source-{next(NUMBERS)}")
    if edit:
        file = folder / pathlib.Path(edit[0]).name
        assert file.read_text().count(edit[1]) == 1, f"{edit} does not apply"
        file.write_text(file.read_text().replace(*edit[1:]))
    for source in sorted(folder.iterdir()):
        if command := re.search(r"^(?: \* +|//\t)((?:cc |GO111MODULE=).*)", source.read_text(), re.MULTILINE):
            flags = f" -Wall -Wextra -Wconversion -Wshadow -Werror -Wl,-rpath,{PREFIX}/lib" if language == "c" else ""
            subprocess.run(command[1] + flags, shell=True, check=True, cwd=folder, env=os.environ | {"PKG_CONFIG_PATH": f"{PREFIX}/lib/pkgconfig"})
    return folder


class Example:
    """One program in one trial, with a prefix of its own."""

    is_long = FORM == "long"
    ttl_s = 10 if is_long else 3

    def __init__(self, language, kind, trial, expected="passed", edit=None):
        self.language, self.kind, self.trial, self.expected = language, kind, trial, expected
        self.name = f"{language} {kind} {trial.__name__.replace('_', ' ')}" + (f": not without `{edit[1]}`" if edit else "")
        folder = build(language, edit)
        self.command = {"c": [folder / C_NAMES.get(kind, "")], "python": [sys.executable, "-ES", folder / f"{kind}.py"],
                        "javascript": ["node", folder / f"{kind}.mjs"], "go": [folder / "example", kind]}[language]
        self.number = next(NUMBERS)
        self.prefix = f"app/{self.number}/"
        self.processes, self.result = [], None
        self.cluster = self.steps = self.before_compaction = None

    def start(self, *arguments, ports=None, output=None):
        scheme = "tcp" if self.language == "c" else "https" if self.cluster.tls else "http"
        endpoints = ",".join(f"{scheme}://127.0.0.1:{port}" for port in ports or self.cluster.ports_for(self.language))
        variables = self.cluster.variables | ({"CONSENS_DISCOVERY": "off"} if ports else {})
        file = WORK / f"example-{self.number}-{output or len(self.processes)}"
        self.processes.append(Process([*self.command, endpoints, *map(str, arguments)], variables, file))
        return self.processes[-1]

    def items(self, **options):
        return self.cluster.items(self.prefix, **options)

    def relay(self, marker):
        return Relay(self.cluster.ports_for(self.language)[0], marker.encode())

    def revoke_lease_of(self, key):
        port = self.cluster.etcd_ports[0]
        found = json.loads(http_request(port, "POST", "/v3/kv/range", json.dumps({"key": base64.b64encode(key.encode()).decode()}))[2])
        assert http_request(port, "POST", "/v3/lease/revoke", json.dumps({"ID": found["kvs"][0]["lease"]}))[0] == 200

    def advance(self, fault=None):
        """Runs the trial until it waits for the next fault, or ends."""
        try:
            self.steps = self.steps or self.trial(self)
            if self.steps:
                self.steps.send(fault)
            if not self.steps or fault == "compaction":
                self.end("passed")
        except StopIteration:
            self.end("passed")
        except (AssertionError, BrokenPipeError) as error:
            self.end(f"{error} {[process.log.read_text()[-300:] for process in self.processes]}")

    def end(self, result):
        self.result = self.result or " ".join(result.split())
        for process in self.processes:
            process.kill()
            process.wait()


def overflow_history(cluster):
    """Writes and deletes more than the 8 MiB of changes and of deleted keys that a node remembers."""
    for batch in range(10):
        cluster.call("txn", then=[["put", f"ballast/{batch}/{number:08000}", ""] for number in range(130)])
        cluster.call("json/clear", prefix="ballast/")


def run_faults(cluster, examples):
    def announce(fault):
        with concurrent.futures.ThreadPoolExecutor(len(examples)) as pool:
            list(pool.map(lambda example: example.result or example.advance(fault), examples))

    cluster.start()
    announce(None)
    for node in (0, 2, 1) if FORM == "long" else (0,):  # each fault hits the node to which clients have just moved
        cluster.signal(node, signal.SIGSTOP)
        announce("hang")
        cluster.signal(node, signal.SIGCONT)
        cluster.signal((node + 1) % 3, signal.SIGKILL)
        announce("kill")
        cluster.end([(node + 1) % 3])
        cluster.start()
    for node in range(3):
        cluster.signal(node, signal.SIGSTOP)
    announce("outage")
    cluster.end_all()
    cluster.start()
    for example in examples:
        if example.before_compaction:
            example.before_compaction()
    overflow_history(cluster)
    announce("compaction")


def choose_examples():
    if FORM == "broken":
        return [Example(language, kind, trial, complaint, edit) for kind, trial, complaint, edits in MISTAKES
                for edit in edits if (language := edit[0].split("/")[0]) in LANGUAGES]
    return [Example(language, kind, trial) for language in LANGUAGES
            for kind in (C_NAMES if language == "c" else ["counter", "lock", "watch"]) for trial in trials.TRIALS[kind]]


def main():
    examples = choose_examples()
    with (Cluster(CONSENS, WORK / "faulty", 3, FORM == "long") as faulty, Cluster(CONSENS, WORK / "plain", 1, False) as plain,
          Cluster(CONSENS, WORK / "secure", 1, True) as secure):
        for example in examples:
            needs_token = example.trial is trials.uses_a_token_and_reports_a_missing_right
            example.cluster = faulty if inspect.isgeneratorfunction(example.trial) else secure if needs_token else plain
        try:
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                faults = pool.submit(run_faults, faulty, [example for example in examples if example.cluster is faulty])
                plain.start()
                secure.start()
                list(pool.map(Example.advance, [example for example in examples if example.cluster is not faulty]))
                faults.result()
        finally:
            for example in examples:
                example.end("unfinished")
                print(example.name, example.expected, example.result, sep="\t")


main()

#!/usr/bin/python3 -B
"""usage: main.py measure|report|publish

measure  runs the groups, saves the samples of each as build/bench/GROUP.json, and reports
report   makes build/bench/results.md and results.svg from the saved samples
publish  reports, and copies the results into loadtest/README.md

The settings of `measure` are environment variables: ROWS, RUNS and others.
Exits with 1 if a measurement is invalid. loadtest/README.md describes them and the method."""
import json
import os
import platform
import re
import resource
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import plot
import tables
from clusters import ETCD, OUT, ROOT, Failure, run
from groups import BASE, EARLIER, GROUPS, OURS, Bench
from load import BUILD

LAST_RELEASE = "4ccf815"  # 0.5.0

Record = dict[str, Any]  # of one group: machine, method, samples, problems


def read_setting(name: str, default: float, least: float) -> float:
    text = os.environ.get(name) or str(default)
    if not re.fullmatch(r"\d+(\.\d+)?", text) or float(text) < least:
        sys.exit(f"bench: {name}={text}: expected a number, at least {least}")
    return float(text)


class Builds(dict[str, Path]):
    """Builds an earlier release when a group first needs it."""

    def __missing__(self, system: str) -> Path:
        variable, release = {BASE: ("BASE_BUILD", BASE), EARLIER: ("EARLIER_BUILD", LAST_RELEASE)}[system]
        self[system] = Path(os.environ.get(variable) or Path(subprocess.check_output(
            [ROOT / "tests/released/build.sh", release, "release"], text=True).strip()).parent).resolve()
        return self[system]


def describe_machine() -> str:
    commit = subprocess.getoutput(f"git -C '{ROOT}' describe --always --dirty --exclude '*' 2>/dev/null") or "unknown"
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.M)
    return (f"Commit {commit}, {time.strftime('%F', time.gmtime())}, {len(os.sched_getaffinity(0))} cores of "
            f"{model[1] if model else platform.machine()}, Linux {platform.release().split('-')[0]}")


def measure() -> None:
    names = (os.environ.get("ROWS") or ",".join(GROUPS)).split(",")
    if not set(names) <= set(GROUPS):
        sys.exit(f"bench: ROWS={','.join(names)}: expected some of {','.join(GROUPS)}")
    seconds, runs = read_setting("BENCH_SECONDS", 2, 0.1), int(read_setting("RUNS", 3, 1))
    stall_seconds = read_setting("STALL_SECONDS", 600, 1)
    scale_mb = int(read_setting("SCALE_MB", 1000, 10))
    builds = Builds({OURS: BUILD})
    peers = {"etcd": ETCD} | ({"Redis": "redis-server"} if "puts" in names else {})
    versions = [name + " " + re.findall(r"\d+\.\d+\.\d+", run(path, "--version"))[0] for name, path in peers.items()]
    about = {"machine": describe_machine(),
             "method": ", ".join([f"{runs} x {seconds:g} s, stall runs of {stall_seconds:g} s", *versions])}
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    OUT.mkdir(parents=True, exist_ok=True)
    for stale in ("servers.log", *(f"{name}.json" for name in names)):
        (OUT / stale).unlink(missing_ok=True)
    for name in names:
        print(f"bench: {name}", file=sys.stderr)
        bench = Bench(seconds, runs, stall_seconds, scale_mb, builds)
        begun = time.monotonic()
        try:
            GROUPS[name](bench)
        except (Failure, OSError) as error:  # the other groups are still worth measuring
            bench.samples.clear()
            bench.problems.append(f"{name}: {error}")
        print(*(f"  {problem}\n" for problem in bench.problems), f"  {time.monotonic() - begun:.0f} s", sep="",
              file=sys.stderr)
        (OUT / f"{name}.json").write_text(json.dumps(about | {"samples": bench.samples, "problems": bench.problems}))


def describe_conditions(records: dict[str, Record]) -> str:
    """Names the groups if they were not all measured alike."""
    groups: dict[str, list[str]] = {}
    for name, record in records.items():
        groups.setdefault(f"{record['machine']}; {record['method']}", []).append(name)
    if len(groups) == 1:
        return f"{next(iter(groups))}.\n"
    return "".join(f"- {', '.join(names)}: {conditions}.\n" for conditions, names in groups.items())


def report() -> tuple[dict[str, str], list[str]]:
    """Returns the generated sections of README.md, and the problems."""
    records = {name: json.loads(path.read_text()) for name in GROUPS if (path := OUT / f"{name}.json").exists()}
    if not records:
        sys.exit(f"bench: {OUT} has no samples. Run `make bench` first")
    samples = {figure: values for record in records.values() for figure, values in record["samples"].items()}
    problems = [problem for record in records.values() for problem in record["problems"]]
    machines = {record["machine"] for record in records.values()}
    (OUT / "results.svg").write_text(plot.draw(samples, machines.pop() if len(machines) == 1 else "Several runs"))
    results = "".join([*(f"**Invalid:** {problem}\n\n" for problem in problems), describe_conditions(records),
                       "\nThe servers and the load generator share the machine. Cells show the median and range.\n\n",
                       "![Throughput and stalls](results.svg)\n\n", tables.format_results(samples)])
    projection = tables.format_projection(samples)
    (OUT / "results.md").write_text(results + (f"### Larger machines\n\n{projection}" if projection else ""))
    return {"results": results, "projection": projection}, problems


def publish(sections: dict[str, str]) -> None:
    readme = ROOT / "loadtest/README.md"
    text = readme.read_text()
    for name, section in sections.items():
        head, begin, rest = text.partition(f"<!-- {name} -->\n")
        text = f"{head}{begin}\n{section.strip()}\n\n{rest[rest.index('<!-- end -->'):]}"
    readme.write_text(text)
    shutil.copy(OUT / "results.svg", readme.parent)


def main() -> None:
    if sys.argv[1:] not in (["measure"], ["report"], ["publish"]):
        sys.exit(__doc__)
    for number in (signal.SIGINT, signal.SIGTERM):  # the clusters are stopped on the way out
        signal.signal(number, lambda caught, _: sys.exit(128 + caught))
    if sys.argv[1] == "measure":
        measure()
    sections, problems = report()
    print((OUT / "results.md").read_text())
    if sys.argv[1] == "publish":
        publish(sections)
    if problems:
        sys.exit("bench: these results are invalid:\n" + "\n".join(problems))


if __name__ == "__main__":
    main()

#!/usr/bin/python3 -B
"""usage: main.py measure|report|publish

measure  runs the groups, saves the samples of each as build/bench/GROUP.json, and reports
report   makes build/bench/results.md and the plots from the saved samples
publish  reports, and replaces the measured figures in loadtest/results.md and README.md

ROWS selects the groups to measure or to publish. The other settings are environment variables too.
Exits with 1 if a measurement is invalid. loadtest/README.md describes them."""
import contextlib
import json
import os
import platform
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import astuple
from pathlib import Path
from typing import Any, Collection, Optional

import page
import plot
import tables
from clusters import ETCD, HTTP_URLS_FLAG, OUT, ROOT, Failure, find_version
from disks import MEMORY
from gray import Plan
from gray_faults import FAULTS
from groups import BASE, GROUPS, OURS, SHORT_TAIL_SHARE, TWIN, Bench
from load import BUILD
from mixed import RATE, SYNCS_MS, TRIPS_MS, Cell, MixedPlan
from survey import SECTIONS
from tails import BULK_ROOM_BYTES, has_room_for_bulk
from turns import Tally
from waits import REPEATS, SYNC_REPEATS

GRAY_JOBS_PER_CORE, GRAY_JOBS_MAX = 3, 8  # a trial mostly waits, but takes up to 1 GB of memory
ALLOWS_NO_LTO = "LTO=0" in os.environ.get("MAKEFLAGS", "").split()  # make's command line, not an exported variable
PEERS = {"puts": ("Redis", "redis-server")} | dict.fromkeys(
    ("survey", "zones", "trips", "syncs", "idle", "etcd", "tls", "threads", "scale", "kubernetes", "neighbors",
     "gray", "tails", "gigabyte", "watchers"), ("etcd", ETCD))

Record = dict[str, Any]  # of one group: machine, method, tally, samples, problems, missing


def read_setting(name: str, default: float, least: float) -> float:
    text = os.environ.get(name) or str(default)
    if not re.fullmatch(r"\d+(\.\d+)?", text) or float(text) < least:
        sys.exit(f"bench: {name}={text}: expected a number, at least {least}")
    return float(text)


def read_names(name: str, known: Collection[str], default: Collection[str] = ()) -> list[str]:
    names = (os.environ.get(name) or ",".join(default or known)).split(",")
    if not set(names) <= set(known):
        sys.exit(f"bench: {name}={','.join(names)}: expected some of {','.join(known)}")
    return list(dict.fromkeys(names))


def read_times_ms(name: str, default: Collection[float]) -> list[float]:
    text = os.environ.get(name) or ",".join(map(str, default))
    if not all(re.fullmatch(r"\d{1,3}(\.\d+)?", each) for each in text.split(",")):
        sys.exit(f"bench: {name}={text}: expected milliseconds below 1000, such as 0.3,2")
    return list(dict.fromkeys(map(float, text.split(","))))


def read_mixed_plan() -> MixedPlan:
    cells = [Cell(trip_ms, sync_ms) for trip_ms in read_times_ms("MIXED_TRIPS", TRIPS_MS)
             for sync_ms in read_times_ms("MIXED_SYNCS", SYNCS_MS)]
    return MixedPlan(cells, int(read_setting("MIXED_RATE", RATE, 100)))


def read_gray_plan() -> Plan:
    jobs = min(GRAY_JOBS_PER_CORE * len(os.sched_getaffinity(0)), GRAY_JOBS_MAX)
    return Plan(read_names("GRAY_FAULTS", FAULTS), read_names("GRAY_STORES", (OURS, "etcd", BASE), (OURS, "etcd")),
                int(read_setting("GRAY_JOBS", jobs, 1)), read_setting("GRAY_RESUME", 0, 0) > 0)


def read_survey_pattern() -> re.Pattern[str]:
    text = os.environ.get("SURVEY_JOBS", "")
    names = [f"{section.name}/{job.name}" for section in SECTIONS for job in section.list_jobs()]
    with contextlib.suppress(re.error):
        if any(map((pattern := re.compile(text)).search, names)):
            return pattern
    sys.exit(f"bench: SURVEY_JOBS={text}: expected a regular expression that matches some of {' '.join(names)}")


def find_obstacle(group: str) -> Optional[str]:
    if group in ("gray", "kubernetes") and os.geteuid() != 0:
        return "needs root, for network namespaces, firewall rules and mounts"
    if group == "retries" and not os.environ.get("ROWS"):
        return "takes six minutes, and runs with ROWS=retries"
    if group == "stops" and not has_room_for_bulk():
        return f"needs {BULK_ROOM_BYTES >> 30} GiB free in {MEMORY}"
    if group in ("survey", "tls", "threads", "kubernetes") and HTTP_URLS_FLAG not in subprocess.getoutput(shlex.join([ETCD, "--help"])):
        return (f"would be unfair to an etcd without {HTTP_URLS_FLAG}. "
                "ETCD_PROGRAM=$(tests/tools/etcd.sh)/etcd names a newer one")
    return None


def choose_groups() -> list[str]:
    names = []
    for name in read_names("ROWS", GROUPS):
        if not (obstacle := find_obstacle(name)):
            names.append(name)
        elif os.environ.get("ROWS"):
            sys.exit(f"bench: the group {name} {obstacle}")
        else:
            print(f"bench: the group {name} is left out. It {obstacle}", file=sys.stderr)
    return names


def require_lto(build: Path, remedy: str) -> Path:
    """With LTO, gcc gives a suffix to static functions of equal names."""
    if not ALLOWS_NO_LTO and b".lto_priv." not in (build / "consens").read_bytes():
        sys.exit(f"bench: {build}/consens has no symbols of LTO, and is slower without it. {remedy}, "
                 "or measure it anyway with `make bench LTO=0`")
    return build


class Builds(dict[str, Path]):
    """Builds the last release when a group first needs it."""

    def __missing__(self, system: str) -> Path:
        self[system] = Path(os.environ.get("EARLIER_BUILD") or Path(subprocess.check_output(
            [ROOT / "tests/released/last.sh", "program", "release"], text=True).strip()).parent).resolve()
        return require_lto(self[system], "Remove that build")


def describe_machine() -> str:
    commit = subprocess.getoutput(f"git -C '{ROOT}' describe --always --dirty --exclude '*' 2>/dev/null") or "unknown"
    commit += " with LTO=0" * ALLOWS_NO_LTO
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.M)
    return (f"Commit {commit}, {time.strftime('%F', time.gmtime())}, {len(os.sched_getaffinity(0))} cores of "
            f"{model[1] if model else platform.machine()}, Linux {platform.release().split('-')[0]}")


def describe_method(group: str, bench: Bench) -> str:
    usual = (f"{bench.rounds} turns of {bench.turn_seconds:g} s" if bench.tally.kept else
             f"{bench.runs} x {bench.seconds:g} s")
    method = {"scale": "1 run at full size", "neighbors": "1 run", "kubernetes": f"{bench.runs} runs",
              "idle": "1 run", "gray": f"{bench.runs} x each fault",
              "trips": f"{bench.runs} x {REPEATS} calls", "syncs": f"{bench.runs} x {SYNC_REPEATS} calls",
              "overload": f"{bench.runs} turns of {bench.seconds:g} s", "stops": "1 run",
              **dict.fromkeys(("tails", "gigabyte", "disks"), f"{bench.runs} turns of {bench.tail_seconds:g} s"),
              **dict.fromkeys(("watchers", "half"),
                              f"{bench.runs} turns of {bench.tail_seconds / SHORT_TAIL_SHARE:.3g} s")}.get(group, usual)
    if group == "survey" and (turns := [len(times[OURS]) for times in bench.samples.values()]):
        method = f"{min(turns)} to {max(turns)} turns"
    if group in PEERS:
        name, program = PEERS[group]
        method += f", {name} {find_version(program)}"
    return method


def measure() -> None:
    names, gray, mixed, survey = choose_groups(), read_gray_plan(), read_mixed_plan(), read_survey_pattern()
    seconds, runs = read_setting("BENCH_SECONDS", 2, 0.1), int(read_setting("RUNS", 3, 1))
    turn_seconds, rounds = read_setting("TURN_SECONDS", 0.5, 0.1), int(read_setting("ROUNDS", 12, 1))
    tail_seconds = read_setting("TAIL_SECONDS", 30, 3)
    scale_mb = int(read_setting("SCALE_MB", 1000, 10))
    build = Path(os.environ.get("THIS_BUILD") or BUILD).resolve()
    builds = Builds(dict.fromkeys((OURS, TWIN), require_lto(build, "Run `make bench`")))
    machine = describe_machine()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    OUT.mkdir(parents=True, exist_ok=True)
    for stale in ("servers.log", *(f"{name}.json" for name in names)):
        (OUT / stale).unlink(missing_ok=True)
    for name in names:
        print(f"bench: {name}", file=sys.stderr)
        bench = Bench(turn_seconds, rounds, seconds, runs, tail_seconds, scale_mb, gray, mixed, survey, builds)
        begun = time.monotonic()
        try:
            GROUPS[name](bench)
        except (Failure, OSError) as error:  # the other groups are still worth measuring
            bench.samples.clear()
            bench.problems.append(f"{name}: {error}")
        print(*(f"  {problem}\n" for problem in bench.problems), f"  {time.monotonic() - begun:.0f} s",
              f"; {bench.tally}" if bench.tally.kept else "", sep="", file=sys.stderr)
        about = {"machine": machine, "method": describe_method(name, bench), "tally": astuple(bench.tally)}
        (OUT / f"{name}.json").write_text(json.dumps(
            about | {"samples": bench.samples, "problems": bench.problems, "missing": bench.missing}))


def tally_by_conditions(records: list[Record]) -> dict[tuple[str, str], Tally]:
    """By machine and method."""
    tallies: dict[tuple[str, str], list[list[int]]] = {}
    for record in records:
        tallies.setdefault((record["machine"], record["method"]), []).append(record.get("tally", [0, 0, 0]))
    return {key: Tally(*map(sum, zip(*each))) for key, each in tallies.items()}


def describe_conditions(records: list[Record]) -> str:
    return " ".join(f"{machine}; {method}{f'; {tally}' if tally.kept else ''}."
                    for (machine, method), tally in tally_by_conditions(records).items())


def read_records(names: Collection[str]) -> dict[str, Record]:
    records = {name: json.loads(path.read_text()) for name in names if (path := OUT / f"{name}.json").exists()}
    if not records:
        sys.exit(f"bench: {OUT} has no samples. Run `make bench` first")
    return records


def report(records: dict[str, Record], samples: tables.Samples, problems: list[str]) -> None:
    results = [f"**Invalid:** {problem}\n\n" for problem in problems]
    for table in tables.TABLES:
        used = [records[name] for name in table.groups.split() if name in records and records[name]["samples"]]
        if not used:
            continue
        results.append(f"### {table.title}\n\n{tables.format_table(samples, table)}\n{describe_conditions(used)}\n\n")
        if table.plot:
            (OUT / table.plot).write_text(plot.draw(table, samples))
            results.append(f"![{table.title}]({table.plot})\n\n")
    (OUT / "results.md").write_text("".join(results))
    print(*results, sep="")


def publish(records: dict[str, Record], samples: tables.Samples) -> None:
    if missing := [run for record in records.values() for run in record.get("missing", [])]:
        sys.exit(f"bench: {len(missing)} runs are missing, such as {missing[0]}. "
                 "Measure the whole group, or add the rest with SURVEY_JOBS or GRAY_RESUME=1")
    path = ROOT / "loadtest/results.md"
    complete = [table for table in tables.TABLES if table.is_published and set(table.groups.split()) <= set(records)]
    texts = {table.title: tables.format_table(samples, tables.for_users(table)) for table in complete}
    conditions = {(*key, table.title) for table in complete
                  for key in tally_by_conditions([records[name] for name in table.groups.split()])}
    path.write_text(page.update(path.read_text(), texts, samples, conditions))
    print(f"bench: published {'; '.join(texts) or 'nothing: no table has all its groups'}", file=sys.stderr)
    readme = ROOT / "README.md"
    readme.write_text(page.update_readme(readme.read_text(), texts, samples))
    print("bench: check by hand the machine and etcd's version in README.md, and the reasons in \"Where etcd wins\"",
          file=sys.stderr)
    for table in complete:
        if table.plot:
            shutil.copy(OUT / table.plot, path.parent)


def main() -> None:
    if sys.argv[1:] not in (["measure"], ["report"], ["publish"]):
        sys.exit(__doc__)
    for number in (signal.SIGINT, signal.SIGTERM):  # the clusters are stopped on the way out
        signal.signal(number, lambda caught, _: sys.exit(128 + caught))
    if sys.argv[1] == "measure":
        measure()
    records = read_records(read_names("ROWS", GROUPS) if sys.argv[1] == "publish" else GROUPS)
    samples = {figure: values for record in records.values() for figure, values in record["samples"].items()}
    problems = [problem for record in records.values() for problem in record["problems"]]
    report(records, samples, problems)
    if problems:
        sys.exit("bench: these results are invalid:\n" + "\n".join(problems))
    if sys.argv[1] == "publish":
        publish(records, samples)


if __name__ == "__main__":
    main()

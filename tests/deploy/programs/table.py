#!/usr/bin/python3
"""Runs real programs through the faults of their own node, and prints the table. It needs root; see README.md."""
import argparse
import concurrent.futures
import fnmatch
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from rows import ROWS

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
COLUMNS = [f"{fault}-{role}" for fault in ("kill", "hang", "power", "disk", "full", "restart") for role in ("leader", "follower")]
TRIAL_S = 900
NO_RESULT = ["no result"]
INSTALLERS = {
    "patroni3": "tests/tools/debian.sh patroni-bookworm bookworm patroni",
    "patroni4": "tests/tools/debian.sh patroni-trixie trixie patroni",
    "kube-apiserver": "tests/deploy/kubernetes/tools.sh kube-apiserver",
    "traefik": "tests/deploy/kubernetes/tools.sh traefik",
    "node-*": "tests/tools/npm.sh tests/deploy/programs build/programs/node",
}


def among(names):
    def choose(patterns):
        if not patterns.split() or not all(fnmatch.filter(names, pattern) for pattern in patterns.split()):
            raise argparse.ArgumentTypeError("each pattern must match one of: " + " ".join(names))
        return [name for name in names if any(fnmatch.fnmatch(name, pattern) for pattern in patterns.split())]
    return choose


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=among(ROWS), default="*", help="patterns, separated by spaces")
    parser.add_argument("--columns", type=among(COLUMNS), default="*", help="likewise")
    parser.add_argument("--consens", type=os.path.abspath, default=str(ROOT / "build/consens"))
    parser.add_argument("--etcd", type=os.path.abspath, help="by default that of Debian 13")
    parser.add_argument("--logs", type=os.path.abspath, default=ROOT / "build/programs/logs")
    parser.add_argument("--jobs", type=int, help="clusters that run at the same time: 6, or 3 with full volumes, which are in memory")
    options = parser.parse_args()
    options.jobs = options.jobs or (3 if any(column.startswith(("disk-", "full-")) for column in options.columns) else 6)
    return options


def install(command):
    done = subprocess.run(command.split(), cwd=ROOT, stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit(f"FAIL {command}\n{done.stdout}")
    return done.stdout.strip()


def run_trial(options, kind, column, names):
    logs = pathlib.Path(options.logs, f"{column}-{ROWS[names[0]].access}-{kind}")
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    variables = {"PATH": f"{os.environ['PATH']}:{ROOT}/build/kubernetes/bin", "CONSENS": options.consens,
                 "LOCK_HOLDER": os.environ.get("LOCK_HOLDER", ""), "PYTHONDONTWRITEBYTECODE": "1"}
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--ipc", "--pid", "--mount-proc", "--kill-child",
               HERE / "trial.py", logs, kind, getattr(options, kind), column, *names]
    try:
        with (logs / "trial.log").open("w") as log:
            return json.loads(subprocess.check_output(command, env=variables, stderr=log, timeout=TRIAL_S, start_new_session=True))
    except subprocess.SubprocessError:
        print(f"FAIL {logs}:", *(logs / "trial.log").read_text().splitlines()[-1:], flush=True)
        return dict.fromkeys(names, NO_RESULT)


def run_cells(options, column, names):
    """Returns {(row, column): (has passed, text)}."""
    ours = run_trial(options, "consens", column, names)
    has_rival = not column.startswith("full-")  # all of etcd's members would exit, which excuses nothing
    doubtful = [name for name in names if has_rival and ours[name] not in ([], NO_RESULT) and not ROWS[name].is_ours]
    theirs = run_trial(options, "etcd", column, doubtful) if doubtful else {}
    cells = {}
    for name in names:
        has_passed = set(ours[name]) <= set(theirs.get(name, []))
        text = ", ".join(ours[name]) or "ok"
        if name in theirs:
            text += f" (etcd: {'same' if theirs[name] == ours[name] else ', '.join(theirs[name]) or 'ok'})"
        print(f"{'ok  ' if has_passed else 'FAIL'} {name}, {column}: {text}", flush=True)
        cells[name, column] = has_passed, text if has_passed else f"**{text}**"
    return cells


def main():
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # the trials end with this process
    options = parse_options()
    for pattern, command in INSTALLERS.items():
        if fnmatch.filter(options.rows, pattern):
            install(command)
    options.etcd = options.etcd or install("tests/tools/etcd.sh trixie") + "/etcd"
    groups = {}
    for name in options.rows:
        groups.setdefault(ROWS[name].access, []).append(name)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        futures = [pool.submit(run_cells, options, column, names) for column in options.columns for names in groups.values()]
    cells = {place: cell for future in futures for place, cell in future.result().items()}

    print("\n| |", " | ".join(options.columns), "|\n|---|" + "---|" * len(options.columns))
    for name in options.rows:
        print(f"| {name} |", " | ".join(cells[name, column][1] for column in options.columns), "|")
    passed = sum(has_passed for has_passed, _ in cells.values())
    print(f"\n{passed} passed, {len(cells) - passed} failed")
    return passed < len(cells)


sys.exit(main())

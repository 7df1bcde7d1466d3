"""Replaces the findings, etcd's wins, the tables and the conditions of loadtest/results.md, and the rows of README.md.
Parts without samples stay unchanged."""
import itertools
import math
import re
import sys
from statistics import median

from groups import OURS
from survey_stores import SETUPS
from tables import BEHIND, SURVEY, Samples, find_gain, short

Conditions = set[tuple[str, str, str]]  # machine, method, and the title of a table, perhaps with " (rounds)"

# The findings, by the table that has their figures. They name no winner, so they hold for any figures.
FINDINGS = {
    "etcd's API":
        "Three nodes serve {grpc_put.rate} puts a second over gRPC with 1,024 in flight (etcd: {grpc_put.rate etcd}).",
    "One request at a time":
        "One at a time, a put takes {plain_put_grpc.ms} ms (etcd: {plain_put_grpc.ms etcd} ms).",
    "Whole commands":
        "On a secure cluster, the whole command `get` takes {secure_get.ms} ms (etcdctl: {secure_get.ms etcd} ms).",
    "Tails with small keys":
        "At 2,000 puts and 2,000 gets a second, the p99 of a put is {tails.p99_ms} ms (etcd: {tails.p99_ms etcd} ms).",
    "Kubernetes objects":
        "Writing, listing and watching {full.size_mb} MB of Kubernetes objects takes up to {full.peak_mb} MB of memory "
        "(etcd: {full.peak_mb etcd} MB).",
    "Batched puts beside Redis":
        "In batches over the native protocol, three nodes serve {put_3.rate} puts a second, "
        "and one unreplicated Redis that syncs each write serves {put_3.rate Redis}.",
    "Other workloads": "Writes resume {failover.ms} ms after the leader is killed.",
}

# By label: the tables that have the row's figures, and its cells.
README_ROWS = {
    "A put over gRPC, one at a time": (["One request at a time"], "{plain_put_grpc.ms} ms | {plain_put_grpc.ms etcd} ms |"),
    "Puts over gRPC, 1,024 in flight": (
        ["etcd's API"],
        "{grpc_put.rate}/s, p99 {grpc_put.p99_ms} ms | {grpc_put.rate etcd}/s, p99 {grpc_put.p99_ms etcd} ms |"),
    "Linearizable reads over gRPC, 1,024 in flight": (["etcd's API"], "{grpc_get.rate}/s | {grpc_get.rate etcd}/s |"),
    "One at a time at a follower, with a round trip of 2 ms between nodes": (
        ["Between zones"], "{zones_get_1_follower.rate} reads/s, {zones_put_1_follower.rate} puts/s | "
                           "{zones_get_1_follower.rate etcd} reads/s, {zones_put_1_follower.rate etcd} puts/s |"),
    "HTTP writes, 64 connections": (
        ["Single requests", "etcd's API"], "{http_put.rate}/s | {json_put.rate etcd}/s on its JSON gateway |"),
    "ZeroMQ writes, 16 batches of 64 in flight": (["Batched puts beside Redis"], "{put_3.rate}/s | |"),
    "From `kill -9` of the leader to the next acknowledged write": (["Other workloads"], "{failover.ms} ms | |"),
}


def fill(template: str, samples: Samples) -> str:
    text = re.sub(r"{([\w.]+) ?(\w*)}", lambda at: short(median(samples[at[1]][at[2] or OURS])), template)
    return text.replace(f"{short(math.inf)} ms", BEHIND)


def find_part(text: str, title: str, pattern: str) -> re.Match[str]:
    """Group 1 is the first match of the pattern in that section."""
    found = re.search(rf"^#+ {re.escape(title)}\n(?:(?!#).*\n)*?({pattern})", text, re.M)
    if found is None:
        sys.exit(f"bench: results.md or README.md lacks the section `{title}` with lines like {pattern}. Add it")
    return found


def replace_part(found: re.Match[str], part: str) -> str:
    return found.string[:found.start(1)] + part + found.string[found.end(1):]


def update_conditions(text: str, conditions: Conditions) -> str:
    found = find_part(text, "Conditions", r"(?: *- .*\n)+")
    measured = {title for _, _, title in conditions}
    kept = {(machine, method, title) for machine, lines in re.findall(r"^- (.*)\n((?: .*\n)+)", found[1], re.M)
            for method, titles in re.findall(r"- (.*?): (.*)", lines)
            for title in titles.split("; ") if title not in measured}
    part = ""
    for machine, on_machine in itertools.groupby(sorted(conditions | kept), lambda each: each[0]):
        part += f"- {machine}\n"
        for method, same in itertools.groupby(on_machine, lambda each: each[1]):
            part += f"  - {method}: {'; '.join(title for _, _, title in same)}\n"
    return replace_part(found, part)


def list_wins_of_etcd(samples: Samples) -> str:
    wins = []
    for row in (row for table in SURVEY for row in table.rows):
        if setups := [setup for setup in SETUPS if round(find_gain(samples, row, setup) or 1, 2) < 1]:
            wins.append(f"  - {row.label}{f' ({setups[0]})' * (len(setups) == 1)}\n")
    return "".join(wins) or "  - None\n"


def update(text: str, tables: dict[str, str], samples: Samples, conditions: Conditions) -> str:
    for title, table in tables.items():
        text = replace_part(find_part(text, title, r"(?:\|.*\n)+"), table)
    for number, (title, finding) in enumerate(FINDINGS.items(), 1):
        if title in tables:
            text = replace_part(find_part(text, "Summary", rf"{number}\. .*"), f"{number}. {fill(finding, samples)}")
    if SURVEY[0].title in tables:
        text = replace_part(find_part(text, "Where etcd wins", r"(?:  - .*\n)+"), list_wins_of_etcd(samples))
    return update_conditions(text, conditions)


def update_readme(text: str, tables: dict[str, str], samples: Samples) -> str:
    for label, (titles, cells) in README_ROWS.items():
        if missing := [title for title in titles if title not in tables]:
            print(f"bench: README.md keeps its row \"{label}\", which needs: {'; '.join(missing)}", file=sys.stderr)
        else:
            found = find_part(text, "Performance", rf"\| {re.escape(label)} \|.*")
            text = replace_part(found, f"| {label} | {fill(cells, samples)}")
    return text

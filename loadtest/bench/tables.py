"""Markdown tables of the samples. A row without samples is left out."""
from dataclasses import dataclass, replace
from statistics import median
from typing import Optional

from gray_faults import FAULTS
from groups import BASE, OURS
from neighbors import LOADS
from scale import KEYS_PER_MB

Samples = dict[str, dict[str, list[float]]]  # by figure, then by system


@dataclass(frozen=True)
class Row:
    label: str  # may name the sizes of `scale`: {mb}, {keys} and {fewer_keys}
    figure: str
    at_least: Optional[float] = None  # the target
    at_most: Optional[float] = None
    is_absolute: bool = False  # the target is for the first system's own value, not for its ratio to the second's
    over: str = ""  # another figure: the row shows the ratio of the two medians
    ordered: tuple[str, ...] = ()  # another target: the median of the first system is at most that of the second


class Detail(Row):
    """A row that is not published."""


@dataclass(frozen=True)
class Table:
    title: str
    groups: str  # that measure its rows, separated by spaces
    systems: tuple[str, ...]
    rows: tuple[Row, ...]
    has_ratios: bool = True
    is_published: bool = True
    plot: str = ""  # the name of its file
    first_head: str = ""  # of the first system's column, instead of its name


def at_both_sizes(label: str, figure: str) -> tuple[Row, ...]:
    return (Row(label, f"full.{figure}"), Detail("with a tenth of the data", f"tenth.{figure}"),
            Detail("growth", f"full.{figure}", at_most=12, is_absolute=True, over=f"tenth.{figure}"))


def by_thread(label: str, row: str) -> tuple[Row, ...]:
    return (Row(f"{label}, µs", f"{row}.leader_us"), Detail("the busiest thread", f"{row}.busiest_us"),
            Detail("the engine", f"{row}.engine_us"), Detail("the busiest front thread", f"{row}.busiest_front_us"))


TABLES = (
    Table("etcd's API", "etcd", (OURS, "etcd"), plot="etcd.svg", rows=(
        Row("Puts/s, one at a time", "grpc_put_1.rate"),
        Row("Puts/s, 64 in flight", "grpc_put_64.rate", at_least=5),
        Row("Puts/s, 1,024 in flight", "grpc_put.rate", at_least=10),
        Row("p99 latency of a put, 1,024 in flight, ms", "grpc_put.p99_ms"),
        Row("Gets/s, 1,024 in flight", "grpc_get.rate", at_least=5),
        Row("Events/s to 500 watchers", "grpc_watch.rate"),
        Row("Puts/s as JSON, 64 connections", "json_put.rate"))),
    Table("gRPC with TLS", "tls", (OURS, "etcd"), (
        Row("Puts/s, one at a time", "tls_put_1.rate"),
        Row("Puts/s, 1,024 in flight", "tls_put.rate"),
        Row("Gets/s, 64 connections", "tls_get_64.rate"),
        Row("Gets/s, 1,024 in flight", "tls_get.rate"),
        Row("Lists/s of 1 MB each, 8 connections", "tls_list.rate"),
        Row("Events/s to 500 watchers", "tls_watch.rate"),
        Row("p99 time until a put reaches all 500, ms", "tls_watch.p99_ms"),
        Row("New connections/s, 32 at once", "tls_handshake.rate"))),
    Table("The leader's CPU time", "threads", (OURS, "etcd", BASE), has_ratios=False, rows=(
        *by_thread("An event to one of 500 watchers", "threads_watch"),
        *by_thread("A list of 1 MB", "threads_list"),
        *by_thread("A get, 64 connections", "threads_get_64"),
        *by_thread("A TLS handshake", "threads_handshake"))),
    Table("Cores that etcd needs to keep up", "threads", (OURS, BASE), first_head="cores", rows=(
        Row("Events to 500 watchers", "threads_watch.cores", at_least=6, is_absolute=True),
        Row("Lists of 1 MB", "threads_list.cores", at_least=5, is_absolute=True),
        Row("Gets, 64 connections", "threads_get_64.cores", at_least=10, is_absolute=True),
        Row("TLS handshakes", "threads_handshake.cores"))),
    Table("gRPC beside the last release", "grpc", (OURS, BASE), is_published=False, rows=(
        Row("get, 1 in flight, /s", "release_get_1.rate", at_least=1.25),
        Row("its CPU time on all nodes, µs", "release_get_1.cpu_us"),
        Row("get, 1,024 in flight, /s", "release_get.rate", at_least=1.25),
        Row("its CPU time on all nodes, µs", "release_get.cpu_us"),
        Row("put, 64 in flight on one connection, /s", "release_put_64.rate"),
        Row("its CPU time on all nodes, µs", "release_put_64.cpu_us"))),
    Table("Batched puts beside Redis", "puts", (OURS, "Redis", BASE), (
        Row("Puts/s, three nodes", "put_3.rate", at_least=1),
        Row("Puts/s, one node", "put_1.rate"),
        Row("Puts/s, five nodes", "put_5.rate"))),
    Table("Single requests", "requests", (OURS, BASE), (
        Row("HTTP puts/s, one at a time", "http_put_1.rate", at_least=0.95),
        Row("HTTP puts/s, 64 connections", "http_put.rate"),
        Row("HTTP puts/s, 1,024 connections", "http_put_1024.rate"),
        Row("HTTP gets/s, 64 connections", "http_get.rate"),
        Row("ZeroMQ puts/s, 1,024 in flight", "single_put.rate"),
        Row("ZeroMQ gets/s, 1,024 in flight", "single_get.rate"))),
    Table("The cost of single requests", "requests", (OURS, BASE), is_published=False, rows=(
        Row("HTTP PUT, 1 connection, CPU of all nodes, µs", "http_put_1.cpu_us"),
        Row("HTTP PUT, 64 connections, µs", "http_put.cpu_us", at_most=0.75),
        Row("HTTP GET, 64 connections, µs", "http_get.cpu_us", at_most=0.75),
        Row("HTTP PUT, 1,024 connections, µs", "http_put_1024.cpu_us", at_most=0.55),
        Row("threads of the leader meanwhile", "http_put_1024.threads", at_most=24, is_absolute=True),
        Row("ZeroMQ put, 1,024 in flight, µs", "single_put.cpu_us"),
        Row("ZeroMQ get, 1,024 in flight, µs", "single_get.cpu_us"))),
    Table("Other workloads", "library large watches failover", (OURS, BASE), (
        Row("libconsens puts/s, with safe retries", "library_put.rate"),
        Row("libconsens puts/s, with `CONSENS_AT_MOST_ONCE`", "library_put_once.rate"),
        Row("libconsens gets/s", "library_get.rate"),
        Row("Puts/s of 64 kB each, 16 in flight", "large.rate"),
        Row("Bytes written to a disk per byte of such a put", "large.amplification", at_most=1.7, is_absolute=True),
        Detail("snapshots meanwhile", "large.snapshots"),
        Row("Median time from a watched put to its event, ms", "watch.event_ms"),
        Row("Median latency of a watched put, ms", "watch.put_ms"),
        Row("From `kill -9` of the leader to the next acknowledged write, ms", "failover.ms"))),
    Table("A million keys", "million", (OURS, BASE), (
        Row("Batched puts/s", "million_put.rate"),
        Row("Batched gets/s", "million_get.rate"),
        Row("Batched gets/s with only 1,000 keys", "thousand_get.rate"),
        Detail("CPU of a put, relative to 1,000 keys", "million_put.cpu_us", at_most=1.3, is_absolute=True,
               over="thousand_put.cpu_us"),
        Detail("CPU of a get, relative to 1,000 keys", "million_get.cpu_us", at_most=1.3, is_absolute=True,
               over="thousand_get.cpu_us"),
        Row("Memory of the largest node, MB", "million.memory_mb"),
        Row("From the start of a killed follower to its first read, ms", "million.start_ms"))),
    Table("Changes of members", "members", (OURS,), has_ratios=False, rows=(
        Row("Two nodes join, ms", "members.grow"),
        Row("A follower is removed, ms", "members.remove"),
        Row("A node is replaced, ms", "members.replace"),
        Row("The leader is removed, ms", "members.remove_leader"),
        Detail("the longest of all, ms", "members.longest_ms", at_most=200),
        Row("For comparison, the disk's slowest sync, ms", "members.sync_ms"))),
    Table("A history of 1 GiB", "history", ("full", "default"), has_ratios=False, rows=(
        *(row for name, label in (("batched", "Batched puts"), ("http", "HTTP puts")) for row in (
            Detail(f"{label}/s", f"history_{name}.rate"),
            Row(f"{label}, rate relative to the default", f"history_{name}.ratio", at_least=0.9),
            Row(f"{label}, CPU time of each, µs", f"history_{name}.cpu_us"))),
        Row("Stop, seconds", "history.stop_s", at_most=90),  # systemd's default limits
        Row("Start, seconds", "history.start_s", at_most=90),
        Row("Revisions kept across the restart, %", "history.kept_percent", at_least=99))),
    Table("A secure cluster", "secure", ("secure", "plain"), (
        Row("Batched puts/s", "secure_put.rate"),
        Row("HTTP gets/s, 64 connections", "secure_http_get.rate"))),
    Table("Kubernetes objects", "scale", (OURS, "etcd"), (
        *at_both_sizes("Writing {mb} MB, CPU seconds", "load_s"),
        *at_both_sizes("Listing the pods in pages of 500, CPU seconds", "paged_s"),
        *at_both_sizes("Listing everything without pages, CPU seconds", "whole_s"),
        *at_both_sizes("Updating a tenth of the pods under four watchers, CPU seconds", "txns_s"),
        *at_both_sizes("Listing the pods in pages at a past revision, CPU seconds", "past_s"),
        *at_both_sizes("Memory after writing, MB", "memory_mb"),
        *at_both_sizes("Peak memory, MB", "peak_mb"),
        *at_both_sizes("Starting, CPU seconds", "restart_s"),
        Row("Downtime of a restart, seconds", "full.outage_s"),
        Detail("with a tenth of the data", "tenth.outage_s"))),
    Table("One page of a long list", "scale", (OURS, "etcd"), (
        Row("500 of {keys} keys, ms", "full.page_ms", at_most=2, is_absolute=True),
        Detail("at a past revision, ms", "full.past_page_ms", at_most=2, is_absolute=True),
        Row("500 of {fewer_keys} keys, ms", "tenth.page_ms"),
        Detail("at a past revision, ms", "tenth.past_page_ms"))),
    Table("CPU time of a small put on one node", "cost", (OURS, BASE), is_published=False, rows=tuple(
        Row(f"{action}, {way}, µs", f"cost_{name}_{kind}.cpu_us", at_most=1.1)
        for name, way in (("plain", "16 x 64"), ("etcd", "16 x 64, with an etcd port"),
                          ("grpc", "gRPC, 1,024 in flight"))
        for kind, action in (("old", "overwrite"), ("new", "new key")))),
    Table("Pauses under steady load", "stalls", (OURS, "etcd"), plot="stalls.svg", rows=(
        Row("Peak puts/s on 100,000 keys", "stall_peak.rate"),
        Detail("served at a fixed rate of half the peak, /s", "stall.rate"),
        Row("Median latency at half of that peak, ms", "stall.p50_ms"),
        Row("p99.9 latency, ms", "stall.p999_ms", at_most=1),
        Row("Slowest put, ms", "stall.longest_ms", at_most=1),
        Detail("snapshots of the leader", "stall.snapshots"),
        Detail("log and snapshot files that the leader freed", "stall.deleted"),
        Detail("keys that expired", "stall.expired"),
        Detail("runs with an election", "stall.election"))),
    Table("A small client beside a heavy one", "neighbors", has_ratios=False,
          systems=tuple(f"{system}, {figure}" for figure in ("p99, ms", "lost leases") for system in (OURS, "etcd")),
          rows=tuple(Row(load.label, f"neighbor_{name}.cells") for name, load in LOADS.items())),
    Table("Gray failures", "gray", has_ratios=False,
          systems=tuple(f"{system}, {figure}" for figure in ("gap, s", "lost leases")
                        for system in (OURS, "etcd", BASE)),
          rows=tuple(Row(fault.label, f"gray_{name}.cells", ordered=(f"{OURS}, lost leases", "etcd, lost leases"))
                     for name, fault in FAULTS.items())),
    Table("Back-pressure", "overload", ("ZeroMQ", "HTTP"), has_ratios=False, rows=(
        Row("Peak puts/s without overload", "peak.rate"),
        Detail("due, /s", "overload.due"),
        Detail("not sent by the load generator, /s", "overload.unsent"),
        Detail("sent, relative to the peak", "overload.sent", over="peak.rate"),
        Row("Puts/s served under overload", "overload.served"),
        Detail("served, relative to the peak", "overload.served", at_least=0.9, over="peak.rate"),
        Row("Puts/s refused under overload", "overload.refused"),
        Detail("time to a refusal, p50, ms", "overload.p50_ms"),
        Detail("time to a refusal, p99, ms", "overload.p99_ms"),
        Detail("neither served nor refused, /s", "overload.lost"),
        Detail("an election in the run (1: yes)", "overload.election"))),
)


def short(value: float) -> str:
    """Three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def markdown(head: list[str], lines: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(cells)} |\n" for cells in (head, ["---"] * len(head), *lines))


def find_values(samples: Samples, row: Row, system: str) -> list[float]:
    values = samples.get(row.figure, {}).get(system, [])
    return [median(values) / median(samples[row.over][system])] if values and row.over else values


def format_values(values: list[float]) -> str:
    if not values or min(values) == max(values):
        return short(values[0]) if values else ""
    return f"{short(median(values))} ({short(min(values))}–{short(max(values))})"


def format_ratio(ratio: float) -> str:
    return f"{ratio:.2f}" if ratio >= 0.1 else f"{ratio:.2g}"


def judge(row: Row, values: list[float], unit: str) -> str:
    if row.at_least is not None and values:
        return f"≥ {row.at_least:g}{unit}: {'met' if min(values) >= row.at_least else '**missed**'}"
    if row.at_most is not None and values:
        return f"≤ {row.at_most:g}{unit}: {'met' if max(values) <= row.at_most else '**missed**'}"
    return ""


def format_row(samples: Samples, table: Table, row: Row) -> list[str]:
    values = [find_values(samples, row, system) for system in table.systems]
    mb = samples.get("full.size_mb", {OURS: [0]})[OURS][0]
    label = row.label.format(mb=short(mb), keys=short(mb * KEYS_PER_MB), fewer_keys=short(mb * KEYS_PER_MB / 10))
    cells = [label, *map(format_values, values)]
    if row.ordered and all(pair := [find_values(samples, row, system) for system in row.ordered]):
        return [*cells, judge(replace(row, at_most=median(pair[1])), [median(pair[0])], "")]
    if not table.has_ratios:
        return [*cells, judge(row, [median(each) for each in values if each], "")]
    ours = median(values[0])
    ratios = [[ours / median(each)] if each and median(each) else [] for each in values[1:]]
    verdict = judge(row, [ours], "") if row.is_absolute or not ratios else judge(row, ratios[0], " x")
    return [*cells, *(format_ratio(ratio[0]) if ratio else "" for ratio in ratios), verdict]


def format_table(samples: Samples, table: Table) -> str:
    first, *others = table.systems
    head = ["", table.first_head or first, *others,
            *(f"{first} / {other}" for other in others if table.has_ratios), "target"]
    lines = [format_row(samples, table, row) for row in table.rows if row.figure in samples]
    if not any(cells[-1] for cells in lines):
        head, lines = head[:-1], [cells[:-1] for cells in lines]
    return markdown(head, lines)


def for_users(table: Table) -> Table:
    """Without the earlier release, the targets and the details."""
    return replace(table, systems=tuple(system for system in table.systems if not system.startswith(BASE)),
                   rows=tuple(replace(row, at_least=None, at_most=None, ordered=()) for row in table.rows
                              if not isinstance(row, Detail)))

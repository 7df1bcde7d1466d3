"""Markdown tables of the samples. A row without samples is left out."""
from dataclasses import dataclass, replace
from statistics import median
from typing import Optional

from groups import BASE, OURS
from neighbors import LOADS

Samples = dict[str, dict[str, list[float]]]  # by figure, then by system


@dataclass(frozen=True)
class Row:
    label: str
    figure: str
    at_least: Optional[float] = None  # the target
    at_most: Optional[float] = None
    is_absolute: bool = False  # the target is for the first system's own value, not for its ratio to the second's
    over: str = ""  # another figure: the row shows the ratio of the two medians


@dataclass(frozen=True)
class Table:
    title: str
    groups: str  # that measure its rows, separated by spaces
    systems: tuple[str, ...]
    rows: tuple[Row, ...]
    has_ratios: bool = True
    is_published: bool = True
    plot: str = ""  # the name of its file


def at_both_sizes(label: str, figure: str) -> tuple[Row, ...]:
    return (Row(label, f"full.{figure}"), Row("with a tenth of the data", f"tenth.{figure}"),
            Row("growth", f"full.{figure}", at_most=12, is_absolute=True, over=f"tenth.{figure}"))


def by_thread(label: str, row: str) -> tuple[Row, ...]:
    return (Row(f"**{label}**, all threads, µs", f"{row}.leader_us"), Row("the busiest thread", f"{row}.busiest_us"),
            Row("the engine", f"{row}.engine_us"), Row("the busiest front thread", f"{row}.busiest_front_us"))


TABLES = (
    Table("etcd's API", "etcd", (OURS, "etcd"), plot="etcd.svg", rows=(
        Row("put over gRPC, 1 in flight, /s", "grpc_put_1.rate"),
        Row("put over gRPC, 64 in flight, /s", "grpc_put_64.rate", at_least=5),
        Row("put over gRPC, 1,024 in flight, /s", "grpc_put.rate", at_least=10),
        Row("its p99, ms", "grpc_put.p99_ms"),
        Row("range over gRPC, 1,024 in flight, /s", "grpc_get.rate", at_least=5),
        Row("watch events over gRPC, 500 streams on one prefix, /s", "grpc_watch.rate"),
        Row("put over JSON, 64 connections, /s", "json_put.rate"))),
    Table("gRPC with TLS and client certificates", "tls", (OURS, "etcd"), (
        Row("put, 1 in flight, /s", "tls_put_1.rate"),
        Row("put, 1,024 in flight, /s", "tls_put.rate"),
        Row("get, 64 connections with 1 in flight each, /s", "tls_get_64.rate"),
        Row("get, 1,024 in flight, /s", "tls_get.rate"),
        Row("list of 1 MB, 8 connections, /s", "tls_list.rate"),
        Row("watch events, 500 streams on one prefix, /s", "tls_watch.rate"),
        Row("from a put to the last of its 500 events, p99, ms", "tls_watch.p99_ms"),
        Row("new connections with a full handshake, 32 at once, /s", "tls_handshake.rate"))),
    Table("The leader's CPU time with four front threads", "threads", (OURS, "etcd", BASE), has_ratios=False, rows=(
        *by_thread("a watch event, 500 streams", "threads_watch"),
        *by_thread("a list of 1 MB", "threads_list"),
        *by_thread("a get, 64 connections", "threads_get_64"),
        *by_thread("a TLS handshake", "threads_handshake"))),
    Table("Calculated cores that etcd needs to keep up", "threads", (OURS, BASE), (
        Row("watch events, 500 streams", "threads_watch.cores", at_least=6, is_absolute=True),
        Row("lists of 1 MB", "threads_list.cores", at_least=5, is_absolute=True),
        Row("gets, 64 connections", "threads_get_64.cores", at_least=10, is_absolute=True),
        Row("TLS handshakes", "threads_handshake.cores"))),
    Table("gRPC beside the last release", "grpc", (OURS, BASE), is_published=False, rows=(
        Row("get, 1 in flight, /s", "release_get_1.rate", at_least=1.25),
        Row("its CPU time on all nodes, µs", "release_get_1.cpu_us"),
        Row("get, 1,024 in flight, /s", "release_get.rate", at_least=1.25),
        Row("its CPU time on all nodes, µs", "release_get.cpu_us"),
        Row("put, 64 in flight on one connection, /s", "release_put_64.rate"),
        Row("its CPU time on all nodes, µs", "release_put_64.cpu_us"))),
    Table("Batched puts beside Redis", "puts", (OURS, "Redis", BASE), (
        Row("put, 16 x 64, three nodes, /s", "put_3.rate", at_least=1),
        Row("put, 16 x 64, one node, /s", "put_1.rate"),
        Row("put, 16 x 64, five nodes, /s", "put_5.rate"))),
    Table("Single requests", "requests", (OURS, BASE), (
        Row("HTTP PUT, 1 connection, /s", "http_put_1.rate", at_least=0.95),
        Row("HTTP PUT, 64 connections, /s", "http_put.rate"),
        Row("HTTP PUT, 1,024 connections, /s", "http_put_1024.rate"),
        Row("HTTP GET, 64 connections, /s", "http_get.rate"),
        Row("ZeroMQ put, 1,024 in flight, /s", "single_put.rate"),
        Row("ZeroMQ get, 1,024 in flight, /s", "single_get.rate"))),
    Table("The cost of single requests", "requests", (OURS, BASE), is_published=False, rows=(
        Row("HTTP PUT, 1 connection, CPU of all nodes, µs", "http_put_1.cpu_us"),
        Row("HTTP PUT, 64 connections, µs", "http_put.cpu_us", at_most=0.75),
        Row("HTTP GET, 64 connections, µs", "http_get.cpu_us", at_most=0.75),
        Row("HTTP PUT, 1,024 connections, µs", "http_put_1024.cpu_us", at_most=0.55),
        Row("threads of the leader meanwhile", "http_put_1024.threads", at_most=24, is_absolute=True),
        Row("ZeroMQ put, 1,024 in flight, µs", "single_put.cpu_us"),
        Row("ZeroMQ get, 1,024 in flight, µs", "single_get.cpu_us"))),
    Table("Other workloads", "library large watches failover", (OURS, BASE), (
        Row("put through libconsens, 1,024 calls, /s", "library_put.rate"),
        Row("the same with at-most-once delivery, /s", "library_put_once.rate"),
        Row("get through libconsens, 1,024 calls, /s", "library_get.rate"),
        Row("put of 64 kB, 16 x 1, /s", "large.rate"),
        Row("bytes that a node writes per byte of these", "large.amplification", at_most=1.7, is_absolute=True),
        Row("snapshots meanwhile", "large.snapshots"),
        Row("put to event, 10,500 watches, 10,000 puts/s, p50, ms", "watch.event_ms"),
        Row("put to its response meanwhile, p50, ms", "watch.put_ms"),
        Row("kill -9 of the leader to the next acknowledged write, ms", "failover.ms"))),
    Table("A million keys", "million", (OURS, BASE), (
        Row("put, 16 x 64, /s", "million_put.rate"),
        Row("get, 16 x 64, /s", "million_get.rate"),
        Row("get among 1,000 keys, 16 x 64, /s", "thousand_get.rate"),
        Row("CPU of a put, relative to 1,000 keys", "million_put.cpu_us", at_most=1.3, is_absolute=True,
            over="thousand_put.cpu_us"),
        Row("CPU of a get, relative to 1,000 keys", "million_get.cpu_us", at_most=1.3, is_absolute=True,
            over="thousand_get.cpu_us"),
        Row("memory of the largest node, MB", "million.memory_mb"),
        Row("start of a killed follower to its first read, ms", "million.start_ms"))),
    Table("The longest write while members change", "members", (OURS,), has_ratios=False, rows=(
        Row("two nodes join, ms", "members.grow"),
        Row("a follower is removed, ms", "members.remove"),
        Row("a node is replaced, ms", "members.replace"),
        Row("the leader is removed, ms", "members.remove_leader"),
        Row("the longest of all, ms", "members.longest_ms", at_most=200),
        Row("the disk's longest sync in each cluster's life, ms", "members.sync_ms"))),
    Table("A secure cluster", "secure", ("secure", "plain"), (
        Row("put, 16 x 64, /s", "secure_put.rate"),
        Row("HTTP GET, 64 connections, /s", "secure_http_get.rate"))),
    Table("Kubernetes objects on one node", "scale", (OURS, "etcd"), (
        Row("data, MB", "full.size_mb"),
        *at_both_sizes("**writing them**, CPU, s", "load_s"),
        *at_both_sizes("**a list of the pods in pages of 500**, CPU, s", "paged_s"),
        *at_both_sizes("**whole lists of the pods and the secrets**, CPU, s", "whole_s"),
        *at_both_sizes("**txns on a tenth of the pods, four `prev_kv` watchers**, CPU, s", "txns_s"),
        *at_both_sizes("**the paged list again, at the revision before them**, CPU, s", "past_s"),
        *at_both_sizes("**memory after writing**, MB", "memory_mb"),
        *at_both_sizes("**peak of memory**, MB", "peak_mb"),
        *at_both_sizes("**start to the first read**, CPU, s", "restart_s"),
        Row("**SIGTERM to that read**, s", "full.outage_s"),
        Row("with a tenth of the data", "tenth.outage_s"))),
    Table("CPU time of a page of 500 small keys with its count", "scale", (OURS, "etcd"), (
        Row("among 10,000 keys per MB of that data, ms", "full.page_ms", at_most=2, is_absolute=True),
        Row("at a past revision, ms", "full.past_page_ms", at_most=2, is_absolute=True),
        Row("among a tenth of them, ms", "tenth.page_ms"),
        Row("at a past revision, ms", "tenth.past_page_ms"))),
    Table("CPU time of a small put on one node", "cost", (OURS, BASE), is_published=False, rows=tuple(
        Row(f"{action}, {way}, µs", f"cost_{name}_{kind}.cpu_us", at_most=1.1)
        for name, way in (("plain", "16 x 64"), ("etcd", "16 x 64, with an etcd port"),
                          ("grpc", "gRPC, 1,024 in flight"))
        for kind, action in (("old", "overwrite"), ("new", "new key")))),
    Table("Stalls at half load", "stalls", (OURS, "etcd"), plot="stalls.svg", rows=(
        Row("peak of puts over gRPC, /s", "stall_peak.rate"),
        Row("served at a fixed rate of half the peak, /s", "stall.rate"),
        Row("p50, ms", "stall.p50_ms"),
        Row("p99.9, ms", "stall.p999_ms", at_most=1),
        Row("longest pause, ms", "stall.longest_ms", at_most=1),
        Row("snapshots of the leader", "stall.snapshots"),
        Row("files that it deleted or recycled", "stall.deleted"),
        Row("keys that expired", "stall.expired"),
        Row("the ballot changed (1) or not (0)", "stall.election"))),
    Table("A small client beside a heavy one", "neighbors", has_ratios=False,
          systems=tuple(f"{system}, {figure}" for figure in ("p99, ms", "lost leases") for system in (OURS, "etcd")),
          rows=tuple(Row(load.label, f"neighbor_{name}.cells") for name, load in LOADS.items())),
    Table("Overload", "overload", ("ZeroMQ", "HTTP"), has_ratios=False, rows=(
        Row("peak of puts, /s", "peak.rate"),
        Row("due, /s", "overload.due"),
        Row("not sent by the load generator, /s", "overload.unsent"),
        Row("sent, relative to the peak", "overload.sent", over="peak.rate"),
        Row("served, /s", "overload.served"),
        Row("served, relative to the peak", "overload.served", at_least=0.9, over="peak.rate"),
        Row("refused, /s", "overload.refused"),
        Row("time to a refusal, p50, ms", "overload.p50_ms"),
        Row("time to a refusal, p99, ms", "overload.p99_ms"),
        Row("neither served nor refused, /s", "overload.lost"),
        Row("the ballot changed (1) or not (0)", "overload.election"))),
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


def judge(row: Row, values: list[float], unit: str) -> str:
    if row.at_least is not None and values:
        return f"≥ {row.at_least:g}{unit}: {'met' if min(values) >= row.at_least else '**missed**'}"
    if row.at_most is not None and values:
        return f"≤ {row.at_most:g}{unit}: {'met' if max(values) <= row.at_most else '**missed**'}"
    return ""


def format_row(samples: Samples, table: Table, row: Row) -> list[str]:
    values = [find_values(samples, row, system) for system in table.systems]
    cells = [row.label, *map(format_values, values)]
    if not table.has_ratios:
        return [*cells, judge(row, [median(each) for each in values if each], "")]
    ours = median(values[0])
    ratios = [[ours / median(each)] if each and median(each) else [] for each in values[1:]]
    verdict = judge(row, [ours], "") if row.is_absolute or not ratios else judge(row, ratios[0], " x")
    return [*cells, *(f"{ratio[0]:.2f}" if ratio else "" for ratio in ratios), verdict]


def format_table(samples: Samples, table: Table) -> str:
    first, *others = table.systems
    head = ["", *table.systems, *(f"{first} / {other}" for other in others if table.has_ratios), "target"]
    lines = [format_row(samples, table, row) for row in table.rows if row.figure in samples]
    if not any(cells[-1] for cells in lines):
        head, lines = head[:-1], [cells[:-1] for cells in lines]
    return markdown(head, lines)


def for_users(table: Table) -> Table:
    """Without the earlier release and the targets."""
    return replace(table, systems=tuple(system for system in table.systems if system != BASE),
                   rows=tuple(replace(row, at_least=None, at_most=None) for row in table.rows))

"""Markdown tables of the samples. A row without samples is left out."""
import math
from dataclasses import dataclass, replace
from statistics import median
from typing import Callable, Optional

from gray_faults import FAULTS
from groups import BASE, BUILDS, NOISE, OURS, PLACES, STORES, TAILED, TWIN
from mixed import GRID
from neighbors import LOADS
from scale import KEYS_PER_MB
from survey import SECTIONS
from survey_stores import PLAIN, SECURE, SETUPS
from turns import pair_ratios
from waits import PAUSE_MS

Samples = dict[str, dict[str, list[float]]]  # by figure, then by system
Bounds = tuple[Optional[float], Optional[float]]  # at the leader and at a follower
WORK_TRIPS = 0.25  # a call also computes and syncs, so it takes a little longer than its whole round trips
RATE_KEPT = 0.95  # the minimum ratio to the last release's rate
LATENCY_KEPT = 1.2  # the maximum ratio to its latency under an open loop
# By setup and job of the survey: the required speed-up over the last release, and the aim.
SPEED_UPS: dict[tuple[str, str], tuple[float, float]] = {
    **{(SECURE, job): (2.5, 5) for job in ("get", "put", "lock")},
    **{(SECURE, job): (3, 8) for job in ("status", "snapshot")},
    **{(PLAIN, job): (RATE_KEPT, 1.5) for job in ("get", "put", "lock", "status", "snapshot")},
    **{(SECURE, f"{mix}_mb_{way}"): (RATE_KEPT, 1.3) for mix in ("put", "get") for way in ("grpc", "http")},
    **{(setup, job): speed_ups for setup in SETUPS for job, speed_ups in {
        "watchers_5": (2, 3), "watchers_500": (RATE_KEPT, 2), "dev_3": (1.5, 5), "library_puts": (1.25, 1.6),
        "import": (RATE_KEPT, 2), "put_grpc": (RATE_KEPT, 1.3), "get_grpc": (RATE_KEPT, 1.3)}.items()}}
BEHIND = "falls behind"  # an infinite latency


@dataclass(frozen=True)
class Row:
    label: str  # may name {mb}, {keys} and {fewer_keys} of `scale`
    figure: str
    at_least: Optional[float] = None  # the target
    at_most: Optional[float] = None
    aim: Optional[float] = None  # a goal beyond the target: at least this beside at_least, otherwise at most
    slack: float = 0  # the amount by which a value may exceed an upper bound
    is_absolute: bool = False  # the target is for the first system's own value, not for its ratio to the second's
    over: str = ""  # another figure: the row shows the ratio of the two medians
    ordered: tuple[str, ...] = ()  # another target: the median of the first system is at most that of the second


class Detail(Row):
    """A row that is not published."""


class Count(Row):
    """The sum over all turns, since a median would hide a bad one. It has no ratios."""


class Timed(Row):
    """A job of the survey, whose name is `figure`. It has columns for each setup."""


@dataclass(frozen=True)
class Table:
    title: str
    groups: str  # the groups that measure its rows, separated by spaces
    systems: tuple[str, ...]
    rows: tuple[Row, ...]
    has_ratios: bool = True
    is_published: bool = True
    plot: str = ""  # the name of its file
    first_head: str = ""  # of the first system's column, instead of its name
    has_values: bool = True  # false where another table has the workload's figure
    has_spread: bool = True  # its ratios come with their range, and with the ratio of CPU time


def at_both_sizes(label: str, figure: str) -> tuple[Row, ...]:
    return (Row(label, f"full.{figure}"), Detail("with a tenth of the data", f"tenth.{figure}"),
            Detail("growth", f"full.{figure}", at_most=12, is_absolute=True, over=f"tenth.{figure}"))


def by_thread(label: str, row: str) -> tuple[Row, ...]:
    return Row(f"{label}, µs", f"{row}.leader_us"), Detail("the busiest thread", f"{row}.busiest_us")


def waits(label: str, figure: str, at_most: Bounds = (None, None), aim: Bounds = (None, None),
          slack: float = 0) -> tuple[Row, ...]:
    return tuple(Row(text, f"{figure}_{place}", at_most=bound, aim=goal, slack=slack, is_absolute=True)
                 for text, place, bound, goal in zip((label, "… at a follower"), PLACES, at_most, aim))


def losses(row: str) -> tuple[Row, ...]:
    return Count("Requests never sent", f"{row}.unsent"), Count("Requests that failed", f"{row}.failed", at_most=0)


def tail_rows(row: str, aim: Optional[float] = None) -> tuple[Row, ...]:
    return (Row("Put, median, ms", f"{row}.p50_ms"), Row("Put, p99, ms", f"{row}.p99_ms"),
            Row("Put, p99.9, ms", f"{row}.p99.9_ms"), Row("Slowest put, ms", f"{row}.max_ms"),
            Row("Get, p99.9, ms", f"{row}.get_ms"), Row("Bare write, p99.9, ms", f"{row}.bare_ms"),
            Row("p99.9 of a put / of the bare write", f"{row}.over_bare", aim=aim, is_absolute=True),
            Row("Served, % of the offered load", f"{row}.served_percent"), *losses(row),
            Detail("an election in the turn (1: yes)", f"{row}.election"))


def beside_last_release(tables: tuple[Table, ...]) -> Table:
    """Derived from the other tables, so that a new rate cannot be forgotten."""
    paired = [table for table in tables
              if table.is_published and table.groups not in ("noise", "history", "overload")]
    rates = [(table, row) for table in paired for row in table.rows if row.figure.endswith(".rate")]
    groups = " ".join(dict.fromkeys(table.groups for table, _ in rates))
    return Table("All rates beside the last release", f"{groups} overload", (OURS, BASE), is_published=False, rows=(
        *(Row(f"{table.title}: {row.label}", row.figure, at_least=RATE_KEPT) for table, row in rates),
        *(Row(f"Back-pressure: {protocol} puts/s", f"overload_{protocol}.rate", at_least=RATE_KEPT)
          for protocol in ("ZeroMQ", "HTTP"))))


def survey_beside_last_release() -> Table:
    rows = []
    for section in SECTIONS:
        for job in section.list_jobs():
            for setup in () if job.is_of_no_store else job.setups:
                at_least, aim = SPEED_UPS.get((setup, job.name), (RATE_KEPT, None))
                rows.append(Row(f"{section.name}/{job.name}, {setup}, ms", f"{setup}_{job.name}.ms", at_least, aim=aim))
    return Table("The survey beside the last release", "survey", (BASE, OURS), tuple(rows), is_published=False)


SURVEY = tuple(Table(section.title, "survey", (OURS, "etcd"),
                     tuple(Timed(job.label, job.name) for job in section.list_jobs())) for section in SECTIONS)
TABLES: tuple[Table, ...] = (
    *SURVEY, survey_beside_last_release(),
    Table("Noise", "noise", (OURS, TWIN), has_values=False, rows=(Row("Puts/s, one at a time", "noise.rate"),)),
    Table("Between zones", "zones", (OURS, "etcd"), (
        *(Row(label.format(words), f"zones_{row}_{place}.rate") for place, words in PLACES.items()
          for row, label in (("put_1", "Puts/s {}, one at a time"), ("get_1", "Gets/s {}, one at a time"),
                             ("get_64", "Gets/s {}, 64 in flight"))),
        Row("The measured round trip, ms", "zones.trip_ms"))),
    Table("Round trips of a call", "trips", STORES, has_ratios=False, rows=(
        *waits("Put", "trips.put", (1, 1), slack=WORK_TRIPS),
        *waits("Get", "trips.get", (1, 1), slack=WORK_TRIPS),
        *waits("Get, with four clients on each node", "trips.crowded_get", (1.2, 1.2)),
        *waits("Get, beside puts at both other nodes", "trips.get_beside_puts", (1, 1), slack=WORK_TRIPS),
        *waits("Free Lock", "trips.lock", (1, 1), slack=WORK_TRIPS),
        *waits("Free Campaign", "trips.campaign", (1, 1), slack=WORK_TRIPS),
        *waits("From Unlock to the next holder", "trips.hand_over", (2, 2), aim=(1, 1), slack=WORK_TRIPS),
        *waits("Renewal of a lease", "trips.renewal", (1, 1), slack=WORK_TRIPS),
        *waits("TimeToLive of a lease", "trips.time_to_live"),
        *waits("Start of a watch", "trips.watch"))),
    Table("Syncs of a call", "syncs", STORES, has_ratios=False, rows=(
        *waits("Put", "syncs.put"),
        *waits(f"Put, {PAUSE_MS} ms after the last", "syncs.late_put", aim=(1.1, None)),
        *waits("Renewal of a lease", "syncs.renewal"))),
    Table("Nine gets to one put", "mixed", (*dict.fromkeys(cell.disk for cell in GRID), NOISE), has_ratios=False,
          is_published=False, rows=tuple(Row(link, f"{link}.mixed") for link in dict.fromkeys(cell.link for cell in GRID))),
    Table("Nine gets to one put, by cell", "mixed", BUILDS, is_published=False, rows=tuple(
        row for cell in GRID for row in (
            Row(f"{cell}: mean, ms", f"{cell.row}.mean_ms", at_most=1.05),
            Detail("gets", f"{cell.row}.get_ms"), Detail("puts", f"{cell.row}.put_ms")))),
    Table("A quiet node", "idle", STORES, tuple(
        row for label, figure in (("CPU time, seconds a day", "cpu_s"), ("Memory, MB", "memory_mb"),
                                  ("Written to the disk, MB a day", "written_mb"), ("Traffic, bytes/s", "bytes"))
        for row in (Row(label, f"idle.{figure}"), Row("… with a lease", f"idle_lease.{figure}")))),
    Table("etcd's API", "etcd", (OURS, "etcd"), plot="etcd.svg", rows=(
        Row("Puts/s, 64 in flight", "grpc_put_64.rate", at_least=5),
        Row("Puts/s, 1,024 in flight", "grpc_put.rate", at_least=10),
        Row("p99 latency of a put, 1,024 in flight, ms", "grpc_put.p99_ms"),
        Row("Gets/s, 1,024 in flight", "grpc_get.rate", at_least=5),
        Row("Gets/s at a follower, 64 in flight", "follower_get_64.rate"),
        Row("Events/s to 500 watchers, 16 puts in flight", "grpc_watch_16.rate"),
        Row("Puts/s as JSON, 64 connections", "json_put.rate"))),
    Table("gRPC with TLS", "tls", (OURS, "etcd"), (
        Detail("Puts/s, one at a time", "tls_put_1.rate"),
        Row("Puts/s, 1,024 in flight", "tls_put.rate"),
        Row("Gets/s, 64 connections", "tls_get_64.rate"),
        Row("Gets/s, 1,024 in flight", "tls_get.rate"),
        Row("Lists/s of 1 MB each, 8 connections", "tls_list.rate"),
        Detail("Events/s to 500 watchers", "tls_watch.rate"),
        Detail("p99 time until a put reaches all 500, ms", "tls_watch.p99_ms"),
        Row("New connections/s, 32 at once", "tls_handshake.rate"))),
    Table("The leader's CPU time", "threads", (OURS, "etcd"), has_ratios=False, rows=(
        *by_thread("An event to one of 500 watchers", "threads_watch"),
        *by_thread("A list of 1 MB", "threads_list"),
        *by_thread("A get, 64 connections", "threads_get_64"),
        *by_thread("A get, 1,024 in flight", "threads_get"),
        *by_thread("A put, 1,024 in flight", "threads_put"),
        *by_thread("A TLS handshake", "threads_handshake"))),
    Table("Cores that etcd needs to keep up", "threads", (OURS,), first_head="cores", is_published=False, rows=(
        Row("Events to 500 watchers", "threads_watch.cores", at_least=6, is_absolute=True),
        Row("Lists of 1 MB", "threads_list.cores", at_least=5, is_absolute=True),
        Row("Gets, 64 connections", "threads_get_64.cores", at_least=10, is_absolute=True),
        Row("TLS handshakes", "threads_handshake.cores"))),
    Table("Batched puts beside Redis", "puts", (OURS, "Redis"), (
        Row("Puts/s, three nodes", "put_3.rate", at_least=1),
        Row("Puts/s, one node", "put_1.rate"),
        Row("Puts/s, five nodes", "put_5.rate"))),
    Table("Single requests", "requests", (OURS,), (
        Row("HTTP puts/s, 64 connections", "http_put.rate"),
        Row("HTTP puts/s, 1,024 connections", "http_put_1024.rate"),
        Row("HTTP gets/s, 64 connections", "http_get.rate"),
        Row("ZeroMQ puts/s, 1,024 in flight", "single_put.rate"),
        Row("ZeroMQ gets/s, 1,024 in flight", "single_get.rate"),
        Detail("threads of the leader, 1,024 connections", "http_put_1024.threads", at_most=24, is_absolute=True))),
    Table("Other workloads", "large watches failover", (OURS, BASE), (
        Detail("Puts/s of 7 kB each, 16 in flight", "pod.rate"),
        Row("Puts/s of 64 kB each, 16 in flight", "large.rate"),
        Row("Bytes written to a disk per byte of such a put", "large.amplification", at_most=1.7, is_absolute=True),
        Detail("snapshots meanwhile", "large.snapshots"),
        Row("Median time from a watched put to its event, ms", "watch.event_ms"),
        Row("Median latency of a watched put, ms", "watch.put_ms"),
        Row("From `kill -9` of the leader to the next acknowledged write, ms", "failover.ms"))),
    Table("A million keys", "million", (OURS, BASE), (
        Detail("Batched puts/s", "million_put.rate"),
        Row("Batched gets/s", "million_get.rate"),
        Detail("Batched gets/s with only 1,000 keys", "thousand_get.rate"),
        Row("CPU time of a batched put, relative to 1,000 keys", "million_put.cpu_us", at_most=1.3, is_absolute=True,
            over="thousand_put.cpu_us"),
        Row("CPU time of a batched get, relative to 1,000 keys", "million_get.cpu_us", at_most=1.3, is_absolute=True,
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
    Table("Idempotency keys with a budget of 4 GiB", "retries", (OURS,), has_ratios=False, is_published=False, rows=(
        Row("HTTP puts/s, of 10,000 offered", "retries.rate", at_least=9900),
        Row("p99, ms", "retries.p99_ms"),
        Count("Requests that failed", "retries.failed", at_most=0),
        Row("Peak memory of a node, MB", "retries.peak_mb", at_most=4295),
        Row("Snapshots of the leader", "retries.snapshots"))),
    Table("A secure cluster", "secure", (OURS, "plain"), first_head="secure", has_values=False, rows=(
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
    Table("A Kubernetes control plane", "kubernetes", (OURS, "etcd"), (
        Row("CPU time of three members, seconds", "plane.cpu_s"),
        Row("Peak memory of a member, MB", "plane.peak_mb"),
        Row("Disk writes of three members, MB", "plane.written_mb"),
        Row("Longest gap between writes at the leader's death, seconds", "plane.gap_s"),
        Detail("Revisions", "plane.revisions"))),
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
    Table("Tails with small keys", "tails", TAILED, tail_rows("tails", aim=1.1), plot="tails.svg"),
    Table("Tails with a gigabyte", "gigabyte", TAILED, plot="gigabyte.svg", rows=(
        *tail_rows("gigabyte"), Count("Snapshots that the nodes began", "gigabyte.snapshots"))),
    Table("Tails with watchers", "watchers", TAILED, (
        Row("From a put to its last event, median, ms", "watchers.p50_ms"),
        Row("… p99, ms", "watchers.p99_ms"),
        Row("Other puts, p99, ms", "watchers.others_p99_ms"),
        Row("… p99.9, ms", "watchers.others_p99.9_ms"),
        *losses("watchers"))),
    Table("Tails on modelled disks", "disks", BUILDS, (
        Row("Put, median, ms", "disks.p50_ms"),
        Row("Put, p99, ms", "disks.p99_ms", at_most=LATENCY_KEPT),
        Row("Put, p99.9, ms", "disks.p99.9_ms"),
        *losses("disks"))),
    Table("Half the peak", "half", BUILDS, (
        Row("Puts offered a second", "half.offered"),
        Row("Put, median, ms", "half.p50_ms", at_most=LATENCY_KEPT, aim=1),
        Row("Put, p99, ms", "half.p99_ms"),
        *losses("half"))),
    Table("A snapshot on a slow disk", "stops", BUILDS, (
        Count("Stops of 300 ms or more", "stops.count", at_most=0),
        Row("Slowest put, ms", "stops.max_ms"),
        *losses("stops"))),
    Table("A small client beside a heavy one", "neighbors", has_ratios=False,
          systems=tuple(f"{system}, {figure}" for figure in ("p99, ms", "lost leases") for system in (OURS, "etcd")),
          rows=tuple(Row(load.label, f"neighbor_{name}.cells") for name, load in LOADS.items())),
    Table("Gray failures", "gray", has_ratios=False,
          systems=tuple(f"{system}, {figure}" for figure in ("gap, s", "lost leases")
                        for system in (OURS, "etcd", BASE)),
          rows=tuple(Row(fault.label, f"gray_{name}.cells", ordered=(f"{OURS}, lost leases", "etcd, lost leases"))
                     for name, fault in FAULTS.items())),
    Table("Back-pressure", "overload", ("ZeroMQ", "HTTP"), has_ratios=False, rows=(
        Detail("sent", "overload.sent"),
        Row("Served", "overload.rate", at_least=0.9),
        Row("Refused", "overload.refused"),
        Detail("time to a refusal, p50, ms", "overload.p50_ms"),
        Detail("time to a refusal, p99, ms", "overload.p99_ms"),
        Detail("neither served nor refused, /s", "overload.lost"),
        Detail("an election in the run (1: yes)", "overload.new_ballot"))),
)
TABLES += (beside_last_release(TABLES),)


def short(value: float) -> str:
    """Three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def markdown(head: list[str], lines: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(cells)} |\n" for cells in (head, ["---"] * len(head), *lines))


def find_values(samples: Samples, row: Row, system: str) -> list[float]:
    values = samples.get(row.figure, {}).get(system, [])
    if isinstance(row, Count):
        return [sum(values)] if values else []
    return [median(values) / median(samples[row.over][system])] if values and row.over else values


def format_values(values: list[float], show: Callable[[float], str] = short) -> str:
    if not values or min(values) == max(values):
        return show(values[0]) if values else ""
    return f"{show(median(values))} ({show(min(values))}–{show(max(values))})"


def format_figures(values: list[float]) -> str:
    if not (behind := values.count(math.inf)):
        return format_values(values)
    return BEHIND if behind == len(values) else f"{BEHIND} in {behind} of {len(values)} turns"


def format_ratio(ratio: float) -> str:
    return f"{ratio:.2f}" if ratio >= 0.1 else f"{ratio:.2g}"


def judge(row: Row, values: list[float], unit: str) -> str:
    aim_sign = "≤" if row.at_least is None else "≥"
    verdicts = []
    for name, sign, bound in (("", "≥", row.at_least), ("", "≤", row.at_most), ("aim ", aim_sign, row.aim)):
        if bound is not None and values:
            is_met = min(values) >= bound if sign == "≥" else max(values) <= bound + row.slack
            verdicts.append(f"{name}{sign} {bound:g}{unit}: {'met' if is_met else '**missed**'}")
    return "; ".join(verdicts)


def format_label(samples: Samples, row: Row) -> str:
    mb = samples.get("full.size_mb", {OURS: [0]})[OURS][0]
    return row.label.format(mb=short(mb), keys=short(mb * KEYS_PER_MB), fewer_keys=short(mb * KEYS_PER_MB / 10))


def find_gain(samples: Samples, row: Row, setup: str) -> Optional[float]:
    """etcd's time for a job of the survey, divided by ours."""
    times = samples.get(f"{setup}_{row.figure}.ms", {})
    return median(pair_ratios(times["etcd"], times[OURS])) if "etcd" in times else None


def format_timed_row(samples: Samples, row: Row) -> dict[str, str]:
    cells = {}
    for setup, suffix in ((PLAIN, ""), (SECURE, f", {SECURE}")):
        times, gain = samples.get(f"{setup}_{row.figure}.ms", {}), find_gain(samples, row, setup)
        cells |= {system + suffix: short(median(times[system])) if system in times else "" for system in (OURS, "etcd")}
        cells[f"etcd / {OURS}{suffix}"] = "" if gain is None else format_ratio(gain)
    return {"": row.label} | cells if any(cells.values()) else {}


def format_row(samples: Samples, table: Table, row: Row) -> dict[str, str]:
    """The cells, by the heads of their columns. A row without samples has none."""
    def medians(*lists: list[float]) -> list[float]:
        return [median(each) for each in lists if each]

    if isinstance(row, Timed):
        return format_timed_row(samples, row)
    if row.figure not in samples:
        return {}
    first, *others = heads = [table.first_head or table.systems[0], *table.systems[1:]]
    values = [find_values(samples, row, system) for system in table.systems]
    cells = {"": format_label(samples, row)}
    if table.has_values:
        cells.update(zip(heads, map(format_figures, values)))
    if not table.has_spread:
        cells.pop(TWIN, None)  # its ratio is enough
    if isinstance(row, Count):
        return cells | {"target": judge(row, values[0], "")}
    if row.ordered and all(pair := [find_values(samples, row, system) for system in row.ordered]):
        return cells | {"target": judge(replace(row, at_most=median(pair[1])), medians(pair[0]), "")}
    if not table.has_ratios or not others:
        return cells | {"target": judge(row, medians(*values[:1] if row.is_absolute else values), "")}
    ratios = [[] if math.inf in each else pair_ratios(values[0], each) for each in values[1:]]
    for other, each in zip(others, ratios):
        cells[f"{first} / {other}"] = format_values(each if table.has_spread or other == TWIN else medians(each),
                                                    format_ratio)
    if table.has_spread:
        cpu = samples.get(row.figure.removesuffix(".rate") + ".cpu_us", {})
        cells[f"CPU time / {others[0]}"] = format_values(
            pair_ratios(cpu.get(table.systems[0], []), cpu.get(others[0], [])), format_ratio)
    verdict = judge(row, medians(values[0]), "") if row.is_absolute else judge(row, medians(ratios[0]), " x")
    return cells | {"target": verdict}


def format_table(samples: Samples, table: Table) -> str:
    """An empty column is left out."""
    lines = [cells for row in table.rows if (cells := format_row(samples, table, row))]
    heads = list(dict.fromkeys(head for cells in lines for head in cells if any(each.get(head) for each in lines)))
    heads.sort(key=lambda head: head == "target")
    return markdown(heads, [[cells.get(head, "") for head in heads] for cells in lines]) if lines else ""


def for_users(table: Table) -> Table:
    """Without the targets, the details and the earlier release."""
    systems = tuple(system for system in table.systems if not system.startswith(BASE))
    return replace(table, systems=systems, has_spread=not table.has_values,
                   rows=tuple(replace(row, at_least=None, at_most=None, aim=None, ordered=())
                              for row in table.rows if not isinstance(row, Detail)))

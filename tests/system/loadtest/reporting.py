"""The tests of tails.sh."""
import math
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock, patch

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "loadtest/bench"))
sys.modules["grpc"] = MagicMock()  # `make check` does not require grpcio
import disks  # noqa: E402
import groups  # noqa: E402
import page  # noqa: E402
import plot  # noqa: E402
import survey  # noqa: E402
import survey_pieces  # noqa: E402
import tables  # noqa: E402
import tails  # noqa: E402

TABLES = {table.groups: table for table in tables.TABLES if table.is_published}
JOBS = [job for section in survey.SECTIONS for job in section.list_jobs()]
# Two threads write 1 MB each, and then one syncs. Prints the seconds of both steps.
WRITER = """
import ctypes, os, threading, time
file = os.open("file", os.O_WRONLY | os.O_CREAT)
data = ctypes.create_string_buffer(1000000)
call = file, (ctypes.c_size_t * 2)(ctypes.addressof(data), len(data)), 1, ctypes.c_long(0), os.RWF_DSYNC
threads = [threading.Thread(target=ctypes.CDLL(None).pwritev2, args=call) for _ in range(2)]
begun = time.monotonic()
for step in (threading.Thread.start, threading.Thread.join):
    list(map(step, threads))
written = time.monotonic()
os.fdatasync(file)
print(written - begun, time.monotonic() - written)
"""


def make_report(throughput: float) -> dict[str, Any]:
    latency = {"p50_us": 1000, "p99_us": 2000, "p99.9_us": 3000, "max_us": 4000, "curve": [[0, 1], [50, 1000]]}
    return {"rate": 4000, "throughput": throughput, "unsent": 7, "failed": 2, "latency": {"put": latency}}


class Tails(unittest.TestCase):
    def test_a_store_that_keeps_up_has_percentiles_and_its_losses(self) -> None:
        self.assertEqual(tails.summarize(make_report(4000)), {
            "p50_ms": 1, "p99_ms": 2, "p99.9_ms": 3, "max_ms": 4, "at_50": 1, "served_percent": 100, "unsent": 7,
            "failed": 2})

    def test_a_store_that_falls_behind_has_no_percentile_ratio_or_curve(self) -> None:
        turns = {"consens": tails.summarize(make_report(4000)), "etcd": tails.summarize(make_report(3000))}
        samples = {f"tails.{name}": {system: [each[name]] for system, each in turns.items()} for name in turns["etcd"]}
        self.assertIn("| Put, p99, ms | 2 | falls behind |  |\n", tables.format_table(samples, tables.for_users(TABLES["tails"])))
        self.assertIn("etcd falls behind", plot.draw(TABLES["tails"], samples))
        self.assertIn("2 ms (etcd: falls behind)", page.fill(page.FINDINGS[TABLES["tails"].title], samples))

    def test_one_bad_turn_is_not_hidden_by_the_median(self) -> None:
        text = tables.format_table({"disks.p99_ms": {"consens": [1, math.inf, 1]}, "disks.failed": {"consens": [0, 5, 0]}},
                                   TABLES["disks"])
        self.assertIn("falls behind in 1 of 3 turns", text)
        self.assertIn("| Requests that failed | 5 | ≤ 0: **missed** |", text)

    def test_the_noise_is_published_with_its_range_and_the_earlier_release_is_not(self) -> None:
        samples = {"disks.p99_ms": {"consens": [2.0, 2.0], "earlier": [4.0, 4.0], "same build": [1.0, 4.0]}}
        self.assertIn("| Put, p99, ms | 2 | 1.25 (0.50–2.00) |", tables.format_table(samples, tables.for_users(TABLES["disks"])))

    def test_a_tail_must_not_be_longer_than_that_of_the_last_release(self) -> None:
        for p99_ms, verdict in ((2.0, "≤ 1.2 x: met"), (3.0, "≤ 1.2 x: **missed**")):
            samples = {"disks.p99_ms": {"consens": [p99_ms], "earlier": [2.0]}}
            self.assertIn(verdict, tables.format_table(samples, TABLES["disks"]))

    def test_a_stop_is_counted_once_and_only_from_300_ms(self) -> None:
        moments = [[0.05 + index / 10, int(rate)] for index, rate in enumerate("1001000100000001")]
        self.assertEqual(tails.count_stops({"moments": moments}), 2)

    def test_the_page_has_a_place_for_every_published_table(self) -> None:
        text = (ROOT / "loadtest/results.md").read_text()
        for table in tables.TABLES:
            if table.is_published:
                page.find_part(text, table.title, r"(?:\|.*\n)+")

    def test_writes_queue_for_a_modelled_disk_and_syncs_take_their_time(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            output = subprocess.check_output([sys.executable, "-c", WRITER], cwd=directory,
                                             env=os.environ | disks.PRELOAD | {"DISK_MB_PER_S": "10", "DISK_SYNC_US": "50000"})
        writes_s, sync_s = map(float, output.split())
        self.assertGreaterEqual(writes_s, 0.25)
        self.assertGreaterEqual(sync_s, 0.05)


class Survey(unittest.TestCase):
    samples = {"plain_get.ms": {"consens": [10.0, 20.0], "etcd": [20.0, 40.0], "earlier": [9.0, 18.0]},
               "secure_get.ms": {"consens": [20.0], "etcd": [10.0], "earlier": [60.0]},
               "secure_token_add.ms": {"consens": [30.0]}}

    def test_a_published_row_has_both_setups_and_no_earlier_release(self) -> None:
        self.assertEqual(tables.format_table(self.samples, tables.for_users(tables.SURVEY[0])).splitlines()[2:],
                         ["| `get` | 15 | 30 | 2.00 | 20 | 10 | 0.50 |", "| `token add` |  |  |  | 30 |  |  |"])

    def test_each_setup_has_its_own_target_beside_the_last_release(self) -> None:
        text = tables.format_table(self.samples, tables.survey_beside_last_release())
        self.assertIn("| 0.90 | ≥ 0.95 x: **missed**; aim ≥ 1.5 x: **missed** |", text)
        self.assertIn("| 3.00 | ≥ 2.5 x: met; aim ≥ 5 x: **missed** |", text)

    def test_the_page_names_the_rows_that_etcd_wins(self) -> None:
        text = page.update((ROOT / "loadtest/results.md").read_text(), {tables.SURVEY[0].title: "| |\n"}, self.samples, set())
        self.assertEqual(page.find_part(text, "Where etcd wins", r"(?:  - .*\n)+")[1], "  - `get` (secure)\n")

    def test_names_are_unique_and_every_target_has_its_job(self) -> None:
        self.assertEqual(len({job.name for job in JOBS}), len(JOBS))
        self.assertLessEqual({name for _, name in tables.SPEED_UPS}, {job.name for job in JOBS})

    def test_a_release_skips_only_the_jobs_that_it_lacks(self) -> None:
        apply, = (job for job in JOBS if job.name == "apply")
        self.assertEqual([groups.can_do(apply, "earlier", "plain", {"earlier": version})
                          for version in ("0.9.0", "0.10.0", "0.11.0", "1.0.0")], [False, False, True, True])

    def test_pieces_add_up_only_for_the_same_programs(self) -> None:
        with tempfile.TemporaryDirectory() as directory, patch.object(survey_pieces, "PATH", Path(directory, "saved")):
            (program := Path(directory, "program")).write_text("old")
            for name in ("get", "put"):
                pieces = survey_pieces.Pieces([program])
                pieces[name] = self.samples
                pieces.save()
            self.assertEqual(survey_pieces.Pieces([program]), {"get": self.samples, "put": self.samples})
            program.write_text("new")
            self.assertEqual(survey_pieces.Pieces([program]), {})


result = unittest.main(exit=False).result
failed = len(result.failures) + len(result.errors)
print(f"{result.testsRun - failed} passed, {failed} failed")
sys.exit(failed > 0)

"""A node whose history has reached its cap of 1 GiB, and the time that it takes to stop and to start."""
import time

from clusters import Consens, Failure, opener, url
from load import Workload, generate

CAP_BYTES = 1 << 30
SETTINGS = {"CONSENS_LIMITS_RETENTION": "24h", "CONSENS_LIMITS_MEMORY": "4916M"}  # a budget of eight times the cap
FILL_SECONDS_MAX = 120


def oldest_revision(node: Consens) -> int:
    return node.status(0)["history"]["oldest_revision"]


def fill(node: Consens, workload: Workload) -> None:
    """Writes until the history drops changes."""
    if node.status(0)["history"]["bytes_max"] < CAP_BYTES:
        raise Failure("a history of 1 GiB needs a machine with more than 8 GiB of memory")
    first = oldest_revision(node)
    for seed in range(FILL_SECONDS_MAX):
        generate(node, workload, 1, warmup_s=0, seed=seed + 1)
        if oldest_revision(node) > first:
            return
    raise Failure(f"the history was not full after {FILL_SECONDS_MAX} s")


def measure_restart(node: Consens) -> dict[str, float]:
    """After a new snapshot, a stop must save the whole history, because the log no longer has any of it."""
    with opener.open(url(node.ports[0]) + "/-/snapshot", timeout=60) as backup:
        backup.read()
    newest, oldest = node.status(0)["revision"], oldest_revision(node)
    begun = time.monotonic()
    node.stop(0)
    stopped = time.monotonic()
    node.start(0)
    node.await_leader()
    return {"stop_s": stopped - begun, "start_s": time.monotonic() - stopped,
            "kept_percent": 100 * (newest - oldest_revision(node)) / (newest - oldest)}

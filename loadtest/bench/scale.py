"""One node with the data of a large Kubernetes cluster, or with millions of small keys."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator

from clusters import Cluster, Failure, fetch, wait_for
from objects import PAGE_KEYS, Client

PODS, SECRETS, SMALL = b"/registry/pods/default/", b"/registry/secrets/default/", b"/small/"
PODS_PER_MB, SECRETS_PER_MB, KEYS_PER_MB = 100, 3, 10000
WATCHERS = 4
LISTS = 3  # of each kind; the figure is their mean
PAGES = 100  # of small keys; fewer if they take more than PAGES_S
PAGES_S = 3
QUIET_S, QUIET_US = 1.2, 20000  # an idle node begins a snapshot within a second

Figures = dict[str, float]


def expect(what: str, count: int, found: int) -> None:
    if found != count:
        raise Failure(f"{what} has {found} keys, not {count}")


def settle(node: Cluster) -> None:
    """Waits for the work that follows writes, such as a snapshot."""
    def is_quiet() -> bool:
        before = node.cpu_us(0)
        time.sleep(QUIET_S)
        return node.cpu_us(0) - before < QUIET_US

    wait_for("an idle node", is_quiet)


@contextlib.contextmanager
def timed(node: Cluster, figures: Figures, name: str, count: int = 1) -> Iterator[None]:
    before = node.cpu_us(0)
    yield
    figures[f"{name}_s"] = (node.cpu_us(0) - before) / 1e6 / count


def restart(node: Cluster, figures: Figures) -> None:
    """From SIGTERM to the first read."""
    begun = time.monotonic()
    node.stop(0)
    node.start(0)
    wait_for("a read", lambda: fetch(node.etcd_ports[0], "/v3/kv/range", {"key": "AA=="}))
    figures.update(restart_s=node.cpu_us(0) / 1e6, outage_s=time.monotonic() - begun)


def measure_objects(node: Cluster, megabytes: int) -> Figures:
    pods, secrets = PODS_PER_MB * megabytes, SECRETS_PER_MB * megabytes
    figures: Figures = {}
    with ThreadPoolExecutor(WATCHERS) as pool, Client(node.etcd_ports[0]) as client:
        with timed(node, figures, "load"):
            client.fill(PODS, pods, range(4000, 10001, 1000))
            client.fill(SECRETS, secrets, range(100000, 100001))
            settle(node)
        figures["memory_mb"] = node.resident_mb(0)
        revision = client.read(PODS, limit=1)[2]
        with timed(node, figures, "paged", LISTS):
            for _ in range(LISTS):
                listed = list(client.list_pages(PODS, revision))
        expect("the paged list", pods, len(listed))
        with timed(node, figures, "whole", LISTS):
            for prefix, count in ((PODS, pods), (SECRETS, secrets)) * LISTS:
                expect("a whole list", count, len(client.read(prefix)[0]))
        with timed(node, figures, "txns"):
            watches = [client.watch(pool, PODS, len(listed[::10])) for _ in range(WATCHERS)]
            client.update(listed[::10], 7000)
            for watch in watches:
                watch.result()
        settle(node)
        with timed(node, figures, "past", LISTS):
            if any(list(client.list_pages(PODS, revision)) != listed for _ in range(LISTS)):
                raise Failure("the list at a past revision differs")
    figures["peak_mb"] = node.peak_mb(0)
    restart(node, figures)
    with Client(node.etcd_ports[0]) as client:
        expect("the restarted node", pods, client.read(PODS, limit=1)[1])
    return figures


def time_pages(node: Cluster, client: Client, keys: int, revision: int) -> float:
    """The CPU time of a page and its count, in ms. The pages begin all over the range."""
    before, deadline = node.cpu_us(0), time.monotonic() + PAGES_S
    pages = 0
    while pages < PAGES and (pages < 2 or time.monotonic() < deadline):
        first = pages * 37 % PAGES * keys // PAGES
        items, count, _ = client.read(SMALL, SMALL + b"%08d" % first, PAGE_KEYS, revision)
        expect("the rest of the range", keys - first, count)
        expect("a page", min(PAGE_KEYS, count), len(items))
        pages += 1
    return (node.cpu_us(0) - before) / 1e3 / pages


def measure_pages(node: Cluster, megabytes: int) -> Figures:
    """The past revision lies before 10,000 new keys, which are spread over the range."""
    keys = KEYS_PER_MB * megabytes
    with Client(node.etcd_ports[0]) as client:
        client.fill(SMALL, keys, range(80, 81))
        settle(node)
        figures = {"page_ms": time_pages(node, client, keys, 0)}
        revision = client.read(SMALL, limit=1)[2]
        client.update([(SMALL + b"%08d+" % number, 0) for number in range(0, keys, keys // 10000)], 80)
        settle(node)
        return figures | {"past_page_ms": time_pages(node, client, keys, revision)}

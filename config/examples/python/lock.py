"""A lock with renewal and fencing: of all processes that run this program, one at a time does the work.

usage: python3 lock.py URL,URL,... KEY OUTPUT_KEY NAME TTL_SECONDS
"""
import contextlib
import logging
import signal
import sys
import threading
import time
import uuid
from collections.abc import Iterator

from client import Client, Refused, Unavailable

CONDITION_FAILED = 412  # the lock is taken, or the fencing token is no longer valid
SAFE_SHARE = 0.9  # of the TTL; the rest allows for clock drift and one step of work
WAIT_S = 2  # short, because a hung node looks like a lock that is taken
RELEASE_S = 5


class Lock:
    """One acquisition of a lock. hold() creates it."""

    def __init__(self, client: Client, key: str, token: int, ttl_s: int) -> None:
        self.client = client
        self.token = token
        self.fence = {"key": key, "token": token}
        self.ttl_s = ttl_s
        self.deadline = 0.0

    def left_s(self) -> float:
        """Work only while this is positive: nobody can tell a holder that is cut off that its lock has expired."""
        return self.deadline - time.monotonic()

    def renew(self, patience_s: float) -> None:
        sent = time.monotonic()  # the TTL restarts no earlier than this
        self.client.call("json/renew", self.fence, patience_s=patience_s)
        self.deadline = sent + self.ttl_s * SAFE_SHARE

    def keep(self, released: threading.Event) -> None:
        try:
            while not released.wait(self.left_s() - self.ttl_s * 2 / 3):
                self.renew(self.left_s())
        except (Refused, Unavailable) as error:
            self.deadline = 0.0
            logging.warning("the lock is lost: %s", error)


def acquire(client: Client, key: str, value: str, ttl_s: int) -> int:
    while True:  # the same request keeps its place in the queue
        try:
            return int(client.call("json/lock", {"key": key, "value": value, "ttl_ms": ttl_s * 1000}, WAIT_S)["token"])
        except Refused as error:
            if error.status != CONDITION_FAILED:
                raise


def release(client: Client, key: str, value: str) -> None:
    """Reads the token, because an interrupted request may have acquired the lock without returning it."""
    held = client.call("json/get", {"key": key}, patience_s=RELEASE_S)
    if held.get("value") == value:
        client.call("json/unlock", {"key": key, "token": held["created"]}, patience_s=RELEASE_S)


@contextlib.contextmanager
def hold(client: Client, key: str, name: str, ttl_s: int) -> Iterator[Lock]:
    """Waits for the lock, renews it in a thread, and releases it at the end of the `with` block."""
    value = f"{name} {uuid.uuid4()}"
    released = threading.Event()
    try:
        lock = Lock(client, key, acquire(client, key, value, ttl_s), ttl_s)
        lock.renew(ttl_s)  # the response that granted the lock may be older than the TTL
        threading.Thread(target=lock.keep, args=(released,), daemon=True).start()
        yield lock
    finally:
        released.set()
        with contextlib.suppress(Refused, Unavailable):  # the lock is not ours, or will expire
            release(client, key, value)


def work(client: Client, lock: Lock, output_key: str) -> None:
    """Replace this with your work, in short steps."""
    try:
        while (left_s := lock.left_s()) > 0:
            print(f"working {lock.token}", flush=True)
            # The process may be paused right here. With the fence, the cluster refuses the write of a former holder.
            put = {"key": output_key, "value": str(lock.token), "fence": lock.fence}
            client.call("json/put", put, patience_s=left_s)
            time.sleep(0.1)
    finally:
        print(f"stopped {lock.token}", flush=True)


def main(endpoints: str, key: str, output_key: str, name: str, ttl_s: str) -> None:
    client = Client(endpoints)
    while True:
        try:
            with hold(client, key, name, int(ttl_s)) as lock:
                work(client, lock, output_key)
        except (Refused, Unavailable) as error:
            if isinstance(error, Refused) and error.status != CONDITION_FAILED:
                sys.exit(str(error))
            logging.warning("%s", error)


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with contextlib.suppress(KeyboardInterrupt):
        main(*sys.argv[1:])

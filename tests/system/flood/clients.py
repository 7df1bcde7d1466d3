"""clients.py CA SECONDS BOUND_MIB PORT... PID...: uses secure nodes while strangers.py floods them.

CONSENS_TOKEN may write web/. Prints a line CHECK|WHAT|EXPECTED|GOT for each check of lib.sh.
"""
import collections
import concurrent.futures
import http.client
import multiprocessing
import os
import resource
import sys
import time

import msgpack
import zmq

import strangers

CA = sys.argv[1]
SECONDS, BOUND_MIB, *NUMBERS = map(int, sys.argv[2:])
PORTS, PIDS = NUMBERS[:len(NUMBERS) // 2], NUMBERS[len(NUMBERS) // 2:]
TOKEN = os.environ["CONSENS_TOKEN"]
SECRET_KEY, SERVER_KEY = map(bytes.fromhex, TOKEN.split("_")[1:])
TIMEOUT = 20
LEFT_MIB = 20  # may stay in use after the flood; about 10 do, of a peak of 60
IDLE_SECONDS = 30  # half of the time after which a node closes an idle connection


def check(kind, what, expected, got):
    print(kind, what, expected, got, sep="|", flush=True)


class Https:
    """One connection, which is never opened again."""
    tls = strangers.open_tls(CA)

    def __init__(self, port):
        self.connection = http.client.HTTPConnection(strangers.HOST, port)
        self.connection.auto_open = False
        self.connection.sock = self.tls.wrap_socket(strangers.connect(port, timeout=TIMEOUT),
                                                    server_hostname=strangers.HOST)

    def call(self, method, key, value=None):
        self.connection.request(method, "/" + key, value, {"Authorization": "Bearer " + TOKEN})
        response = self.connection.getresponse()
        return response.status, response.read()

    def write_and_read(self, key, value):
        results = self.call("PUT", key, value), self.call("GET", key)
        assert results[0][0] in (200, 201) and results[1] == (200, value), results

    def close(self):
        self.connection.close()


class Curve:
    """One connection, too: main() keeps libzmq from opening another."""

    def __init__(self, port):
        self.dealer = strangers.open_curve(zmq.Context.instance(), port + 20000, SECRET_KEY, SERVER_KEY)

    def call(self, *request):
        self.dealer.send(msgpack.packb([1, *request]))
        return msgpack.unpackb(self.dealer.recv())

    def write_and_read(self, key, value):
        results = self.call("put", key.encode(), value), self.call("get", key.encode())
        assert results[0][1] in ("created", "updated") and value in results[1], results

    def close(self):
        self.dealer.close()


def read_mib(pid, name):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith(name)) // 1024


def count_entries(pid, name):
    return len(os.listdir(f"/proc/{pid}/{name}"))


def use(kept, kind, port, pause, is_over):
    """Writes and reads until after the flood, on new connections unless `kept`. Returns the times taken."""
    key = "web/" + os.urandom(8).hex()
    times = []
    is_last = False
    while not is_last:
        is_last = is_over(pause)
        started = time.monotonic()
        client = kept or kind(port)
        client.write_and_read(key, b"%d" % len(times))
        times.append(time.monotonic() - started)
        if not kept:
            client.close()
    return times


def open_used(kind, port):
    client = kind(port)
    client.write_and_read(f"web/{port}", b"v")
    return client


def report(name, uses):
    errors = [repr(one.exception()) for one in uses if one.exception()]
    check("is", f"{name} connections are always served", [], errors)
    times = sorted(taken for one in uses if not one.exception() for taken in one.result())
    if times:
        print(f"{len(times)} writes and reads: median {times[len(times) // 2]:.3f} s, longest {times[-1]:.3f} s")


def flood_and_use(processes):
    plans = []
    for kind in Https, Curve:
        for port in PORTS:
            plans += [(f"busy {kind.__name__}", open_used(kind, port), kind, port, 0.25),
                      (f"idle {kind.__name__}", open_used(kind, port), kind, port, IDLE_SECONDS),
                      (f"new {kind.__name__}", None, kind, port, 0.5)]
    floods = [processes.submit(strangers.flood, port, CA, SERVER_KEY, SECONDS) for port in PORTS]
    uses = collections.defaultdict(list)
    threads_max = 0

    def is_over(pause):
        return not concurrent.futures.wait(floods, pause).not_done

    with concurrent.futures.ThreadPoolExecutor(len(plans)) as threads:
        for name, *plan in plans:
            uses[name].append(threads.submit(use, *plan, is_over))
        while not is_over(0.1):
            threads_max = max(threads_max, *(count_entries(pid, "task") for pid in PIDS))
    for name, some in uses.items():
        report(name, some)
    counts = sum((one.result() for one in floods), collections.Counter())
    print("strangers:", dict(counts), "most threads of a node:", threads_max)
    check("is", "all five kinds of strangers have connected", 5, len(counts))
    check("below", "thousands of them", counts.total(), 2000)
    check("below", "they have started no threads", 25, threads_max)


def main():
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    context = zmq.Context.instance()
    context.reconnect_ivl = -1
    context.rcvtimeo = context.sndtimeo = TIMEOUT * 1000
    before = [(read_mib(pid, "VmRSS"), count_entries(pid, "fd")) for pid in PIDS]
    with concurrent.futures.ProcessPoolExecutor(len(PORTS), multiprocessing.get_context("spawn")) as processes:
        flood_and_use(processes)
    deadline = time.monotonic() + 30
    for number, (pid, (mib, files)) in enumerate(zip(PIDS, before), 1):
        check("below", f"n{number}: MiB added at the peak", BOUND_MIB, read_mib(pid, "VmHWM") - mib)
        while time.monotonic() < deadline and (read_mib(pid, "VmRSS") - mib >= LEFT_MIB or
                                               count_entries(pid, "fd") - files >= 100):
            time.sleep(0.05)
        check("below", f"n{number}: MiB left afterwards", LEFT_MIB, read_mib(pid, "VmRSS") - mib)
        check("below", f"n{number}: files left afterwards", 100, count_entries(pid, "fd") - files)


if __name__ == "__main__":
    main()

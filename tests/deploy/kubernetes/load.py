#!/usr/bin/python3
"""load.py CA_FILE ACKNOWLEDGED_FILE STOP_FILE PORT...: writers and informers on API servers.

Writers create, update and delete ConfigMaps, and add a line to ACKNOWLEDGED_FILE for each success.
On each server an informer keeps a copy by list and watch. Once STOP_FILE exists, it checks:

- every object has its last acknowledged value, or that of a write whose outcome is unknown;
- an informer got its events in order, and every acknowledged write since its last list;
- each informer's copy equals a fresh list.

The environment has the bearer TOKEN. Exit code 1 if a check fails.
"""
import http.client
import json
import os
import ssl
import sys
import threading
import time
import urllib.parse

MAPS = "/api/v1/namespaces/kube-public/configmaps"
LIFE_SECONDS = 1200
WRITERS = 4
PAUSE_SECONDS = 0.2
SETTLE_SECONDS = 90
FAILURES = (OSError, http.client.HTTPException, json.JSONDecodeError)

ca_file, acknowledged_file, stop_file, *ports = sys.argv[1:]
tls = ssl.create_default_context(cafile=ca_file)
end = time.monotonic() + LIFE_SECONDS
allowed = {}  # name: the values that it may have; None if it may be absent
acknowledged = set()  # of (name, version)
problems = []


class Refused(http.client.HTTPException):
    pass


class Server:
    def __init__(self, port):
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, context=tls, timeout=30)

    def open(self, method, path, body=None, **query):
        headers = {"Authorization": "Bearer " + os.environ["TOKEN"], "Content-Type": "application/json"}
        try:
            self.connection.request(method, f"{path}?{urllib.parse.urlencode(query)}",
                                    body and json.dumps(body), headers)
            response = self.connection.getresponse()
            if response.status >= 300:
                raise Refused(response.status)
            return response
        except FAILURES:
            self.connection.close()
            raise

    def call(self, method, path, body=None, **query):
        return json.load(self.open(method, path, body, timeout="3s", **query))

    def list(self):
        """All objects by name, read in pages, and their revision."""
        found, query = {}, {}
        while True:
            page = self.call("GET", MAPS, limit=100, **query)
            found.update((item["metadata"]["name"], state_of(item)) for item in page["items"])
            query = {"continue": page["metadata"].get("continue")}
            if not query["continue"]:
                return found, version_of(page)


def version_of(item):
    return int(item["metadata"]["resourceVersion"])


def state_of(item):
    return item["data"]["v"], version_of(item)


def live(server, name, values, log):
    """Gives a new object these values in turn; None deletes it. Gives up at the first failure."""
    allowed[name] = {None}
    metadata = {"name": name}
    for value in values:
        allowed[name].add(value)
        body = {"metadata": metadata, "data": {"v": value}}
        if value is None:
            server.call("DELETE", f"{MAPS}/{name}")
        else:
            is_new = "resourceVersion" not in metadata
            item = server.call("POST", MAPS, body) if is_new else server.call("PUT", f"{MAPS}/{name}", body)
            metadata = item["metadata"]
            acknowledged.add((name, version_of(item)))
        allowed[name] = {value}
        log.write(name.encode() + b"\n")
        time.sleep(PAUSE_SECONDS)


def write(index):
    server = Server(ports[index % len(ports)])
    number = 0
    with open(acknowledged_file, "ab", buffering=0) as log:
        while not os.path.exists(stop_file) and time.monotonic() < end:
            number += 1
            try:
                live(server, f"w{index}-{number}", ["a", "b", None if number % 3 == 0 else "c"], log)
            except FAILURES:
                server.connection.close()
                time.sleep(PAUSE_SECONDS)


class Informer(threading.Thread):
    def __init__(self, port):
        super().__init__(daemon=True)
        self.server = Server(port)
        self.copy = {}
        self.seen = set()  # of (name, version)
        self.spans = []  # [version of a list, version of the last event after it]

    def follow(self, span):
        """False once the server has ended the watch with an error."""
        for line in self.server.open("GET", MAPS, watch="true", resourceVersion=span[1], timeoutSeconds=20):
            event = json.loads(line)
            if event["type"] == "ERROR":
                self.server.connection.close()
                return False
            item = event["object"]
            name = item["metadata"]["name"]
            if version_of(item) <= span[1] or (name in self.copy) == (event["type"] == "ADDED"):
                problems.append(f"an event does not fit the copy at {span[1]}: {event}")
            self.copy[name] = state_of(item)
            if event["type"] == "DELETED":
                del self.copy[name]
            self.seen.add((name, version_of(item)))
            span[1] = version_of(item)
        return True

    def run(self):
        is_current = False
        while time.monotonic() < end:
            try:
                if not is_current:
                    self.copy, version = self.server.list()
                    self.spans.append([version, version])
                    is_current = True
                is_current = self.follow(self.spans[-1])
            except FAILURES:
                self.server.connection.close()
            time.sleep(PAUSE_SECONDS)

    def missed(self):
        return [write for write in acknowledged - self.seen
                if any(first < write[1] <= last for first, last in self.spans)]


def settle(informers):
    """A fresh list, once all copies equal it or the time is up."""
    deadline = time.monotonic() + SETTLE_SECONDS
    stored = {}
    while time.monotonic() < deadline:
        try:
            stored, _ = Server(ports[0]).list()
            if all(informer.copy == stored for informer in informers):
                return stored
        except FAILURES:
            pass
        time.sleep(1)
    problems.append("a copy differs from the list")
    return stored


def main():
    threading.excepthook = lambda failure: problems.append(repr(failure.exc_value))
    informers = [Informer(port) for port in ports]
    writers = [threading.Thread(target=write, args=[index]) for index in range(WRITERS)]
    for thread in informers + writers:
        thread.start()
    for writer in writers:
        writer.join()
    stored = settle(informers)
    for name in allowed.keys() | stored.keys():
        value = stored.get(name, [None])[0]
        if value not in allowed.get(name, ()):
            problems.append(f"{name} is {value}, not one of {allowed.get(name)}")
    unknown = sum(len(values) > 1 for values in allowed.values())
    print(f"{len(stored)} objects, {len(acknowledged)} acknowledged puts, {unknown} unknown outcomes")
    for port, informer in zip(ports, informers):
        print(f"informer at {port}: {len(informer.spans)} lists, {len(informer.seen)} events")
        problems.extend(f"the informer at {port} missed {write}" for write in informer.missed())
        if not informer.seen:
            problems.append(f"the informer at {port} saw no event")
    print(*problems[:20], sep="\n", end="\n" if problems else "")
    return 1 if problems else 0


sys.exit(main())

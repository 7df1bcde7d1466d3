"""Watchers over a whole run: each keeps a copy of the keys, which must be the model's state at every revision
of which it is told.
"""
import base64
import http.client
import json
import queue
import socket
import threading
import time

import msgpack
import zmq

from model import in_range

REMEMBERED = 5000  # revisions
PATIENCE_S = 30


class WrongCopy(Exception):
    pass


class History:
    """The model's states, by revision, as far as it is sure of them."""

    def __init__(self):
        self.states = {}
        self.last = 0

    def note(self, state):
        self.states[state.revision] = state.items
        self.last = max(self.last, state.revision)
        if len(self.states) > 2 * REMEMBERED:
            self.states = {revision: items for revision, items in self.states.items()
                           if revision > self.last - REMEMBERED}


def shown(items, prefix, end):
    """A life time may change without an event."""
    return {key: (item.value, item.modified, item.created, item.version, item.owner)
            for key, item in items.items() if in_range(key, prefix, end)}


class Copy:
    def __init__(self, prefix, end=None):
        self.prefix = prefix
        self.end = end
        self.has_previous = False  # the watch has asked for previous items
        self.keys = {}
        self.news = {}
        self.revision = 0
        self.is_behind = False  # until the next sync changes come in other orders
        self.to_check = []  # (revision, copy): the model does not know it yet
        self.checked = 0
        self.synced = 0

    def take(self, event, revision, changes):
        if event == "reset":
            self.keys = {}
        if event in ("reset", "skipped"):
            self.is_behind = True
        if event == "changes" and not self.is_behind and revision <= self.revision:
            raise WrongCopy(f"changes of revision {revision} after {self.revision}")
        for key, item, previous in changes:
            if not self.is_behind and previous != (self.keys.get(key) if self.has_previous else None):
                raise WrongCopy(f"before revision {revision}, {key} was {self.keys.get(key)}, not {previous}")
            if not in_range(key, self.prefix, self.end):
                raise WrongCopy(f"a change of {key}, not below {self.prefix}")
            if isinstance(item, tuple):
                self.keys[key] = item
            elif key in self.keys:
                if item == "owner" and not self.keys[key][4] and not self.is_behind:
                    raise WrongCopy(f"{key} went with an owner that it did not have")
                del self.keys[key]
        if event == "sync":
            self.is_behind = False
            self.synced = revision
        if not self.is_behind:
            self.revision = revision
            self.to_check.append((revision, dict(self.keys)))

    def check(self, history):
        while self.to_check and self.to_check[0][0] <= history.last:
            revision, keys = self.to_check.pop(0)
            items = history.states.get(revision)
            if items is None:
                continue
            if keys != shown(items, self.prefix, self.end):
                raise WrongCopy(f"a watcher of {self.prefix} has at revision {revision}\n         {keys}\n"
                                f"expected {shown(items, self.prefix, self.end)}")
            self.checked += 1


class ZeroMqWatcher:
    """Goes on at another node now and then, in turn with and without previous items."""

    def __init__(self, addresses, prefix):
        self.sockets = [zmq.Context.instance().socket(zmq.DEALER) for _ in addresses]
        for dealer, address in zip(self.sockets, addresses):
            dealer.linger = 0
            dealer.connect("tcp://" + address)
        self.copy = Copy(prefix)
        self.number = 0
        self.begin(0)

    def begin(self, since):
        self.number += 1
        self.dealer = self.sockets[self.number % len(self.sockets)]
        self.copy.has_previous = self.number % 2 == 1
        options = {"since": since, "prev_item": True} if self.copy.has_previous else {"since": since}
        self.dealer.send(msgpack.packb([self.number, "watch", self.copy.prefix, {**options, "long_keys": True}]))

    def move(self):
        """The copy stays, and what comes next follows it."""
        if not self.copy.is_behind and self.copy.revision > 0:
            self.dealer.send(msgpack.packb([self.number, "cancel"]))
            self.begin(self.copy.revision)

    def read(self):
        while True:
            try:
                number, code, revision, *_, value, info = msgpack.unpackb(self.dealer.recv(zmq.NOBLOCK))
            except zmq.Again:
                return
            if number == self.number:
                if code != "ok" or "event" not in (info or {}):
                    raise WrongCopy(f"the watch has ended: {code} {info}")
                self.copy.take(info["event"], revision, map(self.change, value or []))

    @staticmethod
    def change(change):
        """(key, item or reason, previous item)"""
        previous = ZeroMqWatcher.change(change[-1])[1] if len(change) in (3, 9) else None
        if len(change) <= 3:
            return change[0], change[1], previous
        key, value, modified, created, version, _, owner = change[:7]
        return key, (value, modified, created, version, owner), previous

    def close(self):
        for dealer in self.sockets:
            dealer.close()


class HttpWatcher:
    """That of a range asks for previous items, too."""

    def __init__(self, address, prefix, end=None):
        host, port = address.rsplit(":", 1)
        self.copy = Copy(prefix, end)
        self.copy.has_previous = end is not None
        self.lines = queue.SimpleQueue()
        self.connection = http.client.HTTPConnection(host, int(port))
        self.connection.connect()
        self.socket = self.connection.sock
        self.connection.request("GET", f"/{prefix.decode()}?watch&since=0" +
                                (f"&end={end.decode()}&prev-item" if end else ""))
        self.reply = self.connection.getresponse()
        if self.reply.status != 200:
            raise WrongCopy(f"the watch over HTTP was answered with {self.reply.status}")
        threading.Thread(target=self.receive, daemon=True).start()

    def receive(self):
        try:
            for line in self.reply:
                self.lines.put(line)
        except (OSError, ValueError, AttributeError, http.client.HTTPException):
            pass
        self.lines.put(None)

    def move(self):
        pass

    def read(self):
        while not self.lines.empty():
            line = self.lines.get()
            if line is None:
                raise WrongCopy("a watch over HTTP has ended")
            line = json.loads(line)
            if "changes" in line:
                self.copy.take("changes", line["revision"], map(self.change, line["changes"]))
            else:
                (event, value), = line.items()
                self.copy.take(event, value, [])

    @staticmethod
    def change(change):
        key = bytes_of(change["key"])
        previous = HttpWatcher.change(change["previous"])[1] if "previous" in change else None
        if "reason" in change:
            return key, change["reason"], previous
        return key, (bytes_of(change["value"]), change["revision"], change["created"], change["version"],
                     bytes_of(change.get("owner", ""))), previous

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)  # the thread ends, too


def bytes_of(text):
    return base64.b64decode(text["base64"]) if isinstance(text, dict) else text.encode()


class Watchers:
    def __init__(self, addresses):
        """Each address is (HTTP, ZeroMQ)."""
        self.history = History()
        self.all = [ZeroMqWatcher([zeromq for _, zeromq in addresses], b""),
                    HttpWatcher(addresses[-1][0], b"d/"), HttpWatcher(addresses[0][0], b"b", b"i")]

    def look(self, has_to_move=False):
        for watcher in self.all:
            watcher.read()
            watcher.copy.check(self.history)
            if has_to_move:
                watcher.move()

    def finish(self, revision):
        """Each hears of the last revision."""
        deadline = time.monotonic() + PATIENCE_S
        while any(watcher.copy.synced < revision for watcher in self.all):
            if time.monotonic() > deadline:
                raise WrongCopy(f"no sync came for revision {revision}")
            time.sleep(0.01)
            self.look()

    def close(self):
        for watcher in self.all:
            watcher.close()

"""Clients that watch, and resume on any node. Each watch of a stream becomes a dict in `Watchers.records`.

A record has the request, the node, and `got`: a list of (kind, content, time). The kinds are `events`, with a list of
(revision, key, new item, previous item), and `progress` and `compacted`, each with a revision.
"""
import collections
import threading
import time

from cluster import now
from messages import ALL, item, prefix
from stream_rules import WatchRules
import grpc


def event_of(event):
    return (event.kv.mod, event.kv.key, None if event.deleted else item(event.kv),
            item(event.prev) if event.HasField("prev") else None)


class Stream:
    """Advances `start` in the request of each wanted watch, and counts in `lost` how often that was compacted."""

    def __init__(self, watchers, node, wanted):
        self.watchers, self.node, self.wanted = watchers, node, wanted
        self.records = {}
        self.fragments = collections.defaultdict(list)
        self.rules = WatchRules()

    def take(self, response):
        """False: a watch was cancelled."""
        number = response.id
        self.rules.check(number, response.header.revision, [event.kv.mod for event in response.events], response.created,
                         response.canceled, response.fragment)
        if response.canceled:
            if response.compacted:
                self.records[number]["got"].append(("compacted", response.compacted, now()))
                self.wanted[number - 1]["lost"] += 1
            return False
        if response.created:
            request = self.wanted[number - 1]["request"]
            request["start"] = request["start"] or response.header.revision + 1
            self.records[number] = dict(request=dict(request), node=self.node, got=[])
            self.watchers.records.append(self.records[number])
        elif response.events:
            self.fragments[number] += map(event_of, response.events)
            if not response.fragment:
                events = self.fragments.pop(number)
                self.advance(number, "events", events, events[-1][0])
                self.wanted[number - 1]["lost"] = 0
                self.watchers.load.note_revision(events[-1][0])
        else:
            for each in self.records if number == -1 else [number]:
                self.advance(each, "progress", response.header.revision, response.header.revision)
        return True

    def advance(self, number, kind, content, revision):
        self.records[number]["got"].append((kind, content, now()))
        self.wanted[number - 1]["request"]["start"] = revision + 1


class Watchers:
    def __init__(self, load):
        self.load, self.cluster = load, load.cluster
        self.records = []
        self.last_revision = None  # once it is set, the clients end there
        self.last_streams = {}  # by thread

    def have_ended(self, wanted):
        return self.last_revision and all(watch["request"]["start"] > self.last_revision for watch in wanted)

    def follow(self, dice, wanted, seconds, is_slow=False):
        stream = Stream(self, dice.choice(self.cluster.members), wanted)
        self.last_streams[threading.get_ident()] = (f"n{stream.node}", wanted)
        requests, responses = self.cluster.watch(stream.node, seconds)
        for number, watch in enumerate(wanted, 1):
            requests.put(dict(create=dict(watch["request"], id=number)))
        requests.put(dict(progress={}))
        asked = now()
        try:
            for response in responses:
                if not stream.take(response) or self.have_ended(wanted):
                    break
                if now() - asked > .1:
                    asked = now()
                    requests.put(dict(progress={}))
                if is_slow and dice.random() < .02:
                    time.sleep(1)
        except grpc.RpcError as error:
            self.cluster.note_error(stream.node, error)
            time.sleep(.05)
        finally:
            responses.cancel()
            requests.put(None)

    def run_recorder(self, dice):
        """Watches all keys. If no node has a part of the history any more, it goes on from a list."""
        watch = dict(request=dict(ALL, start=2, fragment=dice.randrange(2)), lost=0)
        while not self.have_ended([watch]):
            self.follow(dice, [watch], dice.uniform(.5, 2))
            if watch["lost"] > 6:
                op = self.load.do(dice, "range", dict(ALL), 5)
                if op["outcome"] == "ok":
                    watch["request"]["start"], watch["lost"] = op["revision"] + 1, 0

    def draw(self, dice):
        load = self.load
        keys = dice.choice([load.span(dice), load.span(dice), dict(key=b"q/%d" % dice.randrange(8)), prefix(b"q/"),
                            prefix(b"l/"), prefix(dice.choice([b"m/", b"b/0"]))])
        start = dice.choice([0, load.past(dice), load.past(dice), 0 if load.is_stopping else load.top + 20])
        return dict(lost=0, request=dict(keys, start=start, prev=dice.randrange(2), notify=1,
                                         fragment=dice.randrange(2), filters=dice.choice([[], [], [], [0], [1]])))

    def run_watcher(self, dice):
        wanted = [self.draw(dice) for _ in range(4)]
        while not self.have_ended(wanted):
            if self.load.is_stopping:
                self.follow(dice, wanted, 2)
            else:
                self.follow(dice, wanted, dice.choice([.05, .5, 1, 7]), dice.random() < .3)
            wanted = [self.draw(dice) if watch["lost"] or (not self.load.is_stopping and dice.random() < .25) else watch
                      for watch in wanted]

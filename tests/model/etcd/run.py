#!/usr/bin/python3
"""run.py --seed N --requests N ETCD NODE...: sends the same random requests to a fresh etcd and to a fresh cluster, and
compares all responses and events. README.md says which differences are allowed."""
import argparse
import collections
import itertools
import os
import random
import re
import sys

from etcd3.etcdrpc import rpc_pb2 as pb

sys.path.append(f"{sys.path[0]}/../../support")
from drawing import Drawer, covers, list_writes
from store import Store

ROUND_REQUESTS = 400
TTL_SLACK_S = 5
SORTED_BY = [None, "version", "create_revision", "mod_revision", "value"]


class Difference(Exception):
    pass


def settle_ties(request, response):
    """etcd's sort is not stable. So equal items go in key order, and those that the limit may have cut lose their key."""
    field = SORTED_BY[request.sort_target]
    if field is None:
        return
    groups = [sorted(group, key=lambda item: item.key)
              for _, group in itertools.groupby(response.kvs, lambda item: getattr(item, field))]
    if groups and response.more:
        groups[-1] = [type(item)(**{field: getattr(item, field)}) for item in groups[-1]]
    items = [item.SerializeToString() for group in groups for item in group]
    del response.kvs[:]
    for item in items:
        response.kvs.add().ParseFromString(item)


def has_two_faults(request):
    """Whether a put may lack both its key and its lease."""
    if isinstance(request, pb.TxnRequest):
        return any(has_two_faults(step.request_put) for step, _ in list_writes(request))
    return isinstance(request, pb.PutRequest) and request.ignore_value and request.lease


def normalize(request, response):
    """Removes what two etcd clusters would not agree on either."""
    if isinstance(response, tuple):
        return "one is missing" if has_two_faults(request) and response[1].endswith(" not found") else response
    if response.HasField("header"):
        for field in ("cluster_id", "member_id", "raft_term"):
            response.header.ClearField(field)
    if isinstance(response, pb.RangeResponse):
        settle_ties(request, response)
    elif isinstance(response, pb.TxnResponse):
        for step, result in zip(request.success if response.succeeded else request.failure, response.responses):
            normalize(getattr(step, step.WhichOneof("request")), getattr(result, result.WhichOneof("response")))
    elif isinstance(response, pb.LeaseTimeToLiveResponse):
        response.keys.sort()
    elif isinstance(response, pb.LeaseLeasesResponse):
        response.leases.sort(key=lambda lease: lease.ID)
    elif isinstance(response, pb.StatusResponse):
        return response.header, response.dbSize > 0, response.leader != 0
    elif isinstance(response, pb.MemberListResponse):
        return response.header, all(member.ID and member.name and member.clientURLs for member in response.members)
    elif isinstance(response, pb.WatchResponse) and not response.canceled:
        response.watch_id = 0  # each node of the cluster has a stream of its own
    return response


def is_watched(request, first_revision, event):
    return covers(request, event.kv.key) and event.kv.mod_revision >= first_revision and event.type not in request.filters


class Trial:
    def __init__(self, seed, etcd, nodes):
        self.etcd, self.nodes = Store(etcd), [Store(node) for node in nodes]
        version = self.etcd.start("Status", pb.StatusRequest())().version
        print("etcd", version)
        self.drawer = Drawer(random.Random(seed), tuple(map(int, version.split(".")[:2])))
        self.ours = self.nodes[0]
        self.counts = collections.Counter()
        self.watches = []  # of this round: request, first revision, etcd's id, ours
        everything = pb.WatchCreateRequest(key=b"\0", range_end=b"\0")
        self.all_events = self.etcd.events[self.etcd.start("Watch", everything)().watch_id]

    def ask(self, method, request):
        """Returns the response, or None for an error, if both agree."""
        waits = [store.start(method, request) for store in (self.etcd, self.ours)]
        theirs, ours = (wait() for wait in waits)
        ids = [getattr(response, "watch_id", None) for response in (theirs, ours)]
        if method == "LeaseTimeToLive" and not isinstance(ours, tuple) and abs(theirs.TTL - ours.TTL) <= TTL_SLACK_S:
            ours.TTL = theirs.TTL if min(theirs.TTL, ours.TTL) > 0 else ours.TTL
        if normalize(request, theirs) != normalize(request, ours):
            raise Difference(f"{method}\n{request}\n--- etcd\n{theirs}\n--- consens\n{ours}")
        self.counts[method] += 1
        if isinstance(theirs, tuple):
            self.counts[theirs[1]] += 1
            return None
        self.drawer.revision = theirs.header.revision or self.drawer.revision  # a member list has none
        if method == "Range" and not request.sort_target:
            self.drawer.seen.update((item.key, item) for item in theirs.kvs)
        if method == "Watch" and not theirs.canceled:
            self.watches.append((request, request.start_revision or theirs.header.revision + 1, *ids))
        return theirs

    def is_kept(self, event):
        """etcd 3.4 loses the deletions of the revision at which it compacts."""
        return (self.drawer.release >= (3, 5) or event.type != event.DELETE or
                event.kv.mod_revision != self.drawer.compacted)

    def compare_watches(self):
        """A watch on all keys of etcd tells how many events each of the others must wait for."""
        last = self.drawer.revision
        self.etcd.wait_until(lambda: last == 1 or self.all_events and self.all_events[-1].kv.mod_revision >= last)
        for request, first, *ids in self.watches:
            count = sum(is_watched(request, first, event) and self.is_kept(event) for event in self.all_events)
            for store, watch in zip((self.etcd, self.ours), ids):
                if first < self.drawer.compacted:
                    store.wait_until(lambda: watch in store.endings)
                store.wait_until(lambda: watch in store.endings or sum(map(self.is_kept, store.events[watch])) >= count)
                store.cancel(watch)
        for request, _, their_id, our_id in self.watches:
            theirs, ours = self.etcd.take_events(their_id), self.ours.take_events(our_id)
            ours[1][:] = filter(self.is_kept, ours[1])
            if theirs != ours:
                pairs = [pair for pair in itertools.zip_longest(theirs[1], ours[1]) if pair[0] != pair[1]]
                raise Difference(f"Watch\n{request}\ncompacted at {self.drawer.compacted}; ended with {theirs[0]} and "
                                 f"{ours[0]}; {len(theirs[1])} and {len(ours[1])} events; first difference: {pairs[:1]}")
            self.counts["events"] += len(ours[1])
            self.counts["compacted watches"] += ours[0] != 0
        self.watches.clear()

    def compact(self):
        request = self.drawer.compaction()
        if self.ask("Compact", request) is not None:
            self.drawer.compacted = request.revision
            del self.all_events[:sum(event.kv.mod_revision < request.revision for event in self.all_events[:-1])]

    def run_round(self, count):
        """A round uses one node, whose local reads therefore see all writes."""
        self.ours = self.drawer.chance.choice(self.nodes)
        self.ask("Range", pb.RangeRequest(key=b"\0", range_end=b"\0"))
        for _ in range(count):
            self.ask(*self.drawer.call())
        self.compare_watches()
        self.compact()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=100000)
    parser.add_argument("etcd")
    parser.add_argument("nodes", nargs="+")
    arguments = parser.parse_args()
    trial = Trial(arguments.seed, arguments.etcd, arguments.nodes)
    try:
        for done in range(0, arguments.requests, ROUND_REQUESTS):
            trial.run_round(min(ROUND_REQUESTS, arguments.requests - done))
        for call in trial.drawer.large_calls():
            trial.ask(*call)
    except Difference as difference:
        text = re.sub(r"(.)\1{20,}", lambda run: f"{run[1]}*{len(run[0])}", " ".join(str(difference).split()))
        print(f"seed {arguments.seed}, at revision {trial.drawer.revision}:", text.replace(" --- ", "\n--- "))
        return 1
    for name, count in sorted(trial.counts.items()):
        print(f"{count:8} {name}")
    return 0


if __name__ == "__main__":
    code = main()
    print(end="", flush=True)
    os._exit(code)  # gRPC's threads would keep the process

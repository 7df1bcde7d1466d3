"""Clients of Lock and Campaign, which repeat a failed call with the same lease on any node (K12, K13).

Their keys are below x/. Their leases outlast their use, so no holder may ever lose its key.
"""
import collections
import itertools
import time

from cluster import now
from messages import item, outcome_of, prefix
import grpc

PREFIX = b"x/"
NAMES = [(PREFIX + b"a", "lock"), (PREFIX + b"b", "campaign"), (PREFIX + b"c", "lock")]
STALLED_NAME = PREFIX + b"s"
STALL_SECONDS = 1.5
TTL_SECONDS = 3600
PATIENCE_SECONDS = 120  # for a call that must succeed in the end
UNDO_SECONDS = 30  # for a healthy node to remove a dead waiter

# From the response that grants the lock until the first release is sent. `first`: the first key near the end.
Hold = collections.namedtuple("Hold", "name key value began ended first")


class Lease:
    def __init__(self, number, name):
        self.number, self.name, self.key = number, name, b"%s/%x" % (name, number)
        self.doubts = {}  # by node: when its first call without a known outcome was sent


class Lockers:
    def __init__(self, load):
        self.load, self.cluster = load, load.cluster
        self.numbers = itertools.count(1 << 32)
        self.holds = []
        self.retired = []  # leases whose last call has released the lock
        self.violations = []
        self.counts = collections.Counter()

    def call(self, dice, kind, request, timeout, lease=None, node=None):
        """Returns the response or None, and the outcome."""
        node, sent = node or dice.choice(self.cluster.members), now()
        try:
            return self.cluster.call(node, kind, request, timeout), "ok"
        except grpc.RpcError as error:
            outcome = outcome_of(error.details() or "")
            self.counts[outcome] += 1
            if lease and outcome == "unknown":
                lease.doubts.setdefault(node, sent)
            time.sleep(.02)
            return None, outcome

    def insist(self, dice, kind, request):
        end = now() + PATIENCE_SECONDS
        for attempt in itertools.count():
            response, _ = self.call(dice, kind, request, min(.3 + attempt * .2, 5))
            if response is not None:
                return response
            if now() > end:
                raise TimeoutError(f"{kind} has failed for {PATIENCE_SECONDS} s")

    def lineup(self, dice, keys):
        return sorted(map(item, self.insist(dice, "range", keys).kvs), key=lambda each: each.create)

    # ---- one client ----

    def grant(self, dice, name):
        end = now() + PATIENCE_SECONDS
        while now() < end:
            lease = Lease(next(self.numbers), name)
            if self.call(dice, "grant", dict(id=lease.number, ttl=TTL_SECONDS), 2)[1] == "ok":
                return lease
        raise TimeoutError(f"grant has failed for {PATIENCE_SECONDS} s")

    def acquire(self, dice, kind, lease):
        """Returns the response and the value, or None if the client gives up."""
        for attempt in range(dice.randint(1, 5)):
            value = self.load.value() if kind == "campaign" else b""
            request = dict(name=lease.name, lease=lease.number, **(dict(value=value) if value else {}))
            response, outcome = self.call(dice, kind, request, dice.choice([.005, .3, .3, .3, 1, 8]), lease)
            if response is not None:
                self.counts["granted on a retry"] += attempt > 0
                return response, value
            if outcome == "no" and not lease.doubts and self.lineup(dice, dict(key=lease.key)):
                self.violations.append(("a call that was not applied has left its key", lease.key))
                return None
        return None

    def hold(self, dice, lease, value, meanwhile=None):
        """Outlasts a stall, so that the late writes of earlier calls arrive meanwhile."""
        began = now()
        time.sleep(dice.choice([0, .01, .1, .4]))
        self.cluster.await_end_of_stall()
        if meanwhile:
            meanwhile()
        first = self.lineup(dice, prefix(lease.name + b"/"))[:1]
        # A call of the same lease that a paused node serves late may still set its value.
        self.holds.append(Hold(lease.name, lease.key, None if lease.doubts else value, began, now(), first))

    def run_client(self, dice, name, kind):
        lease = None
        while not self.load.is_stopping:
            lease = lease or self.grant(dice, name)
            granted = self.acquire(dice, kind, lease)
            if granted:
                self.hold(dice, lease, granted[1])
            if granted and kind == "campaign":
                self.call(dice, "proclaim", dict(leader=granted[0].leader, value=self.load.value()), .3, lease)
                self.insist(dice, "resign", dict(leader=granted[0].leader))
            else:
                self.insist(dice, "unlock", dict(key=lease.key))
            if dice.random() < .6:
                self.retired.append(lease)
                lease = None
            time.sleep(dice.choice([0, 0, .05]))
        self.retired += [lease] if lease else []

    def clients(self):
        return [lambda dice, name=name, kind=kind: self.run_client(dice, name, kind) for name, kind in NAMES * 2]

    # ---- calls whose write stalls ----

    def call_in_vain(self, dice, kind, request, lease):
        """The connection that forwards the write to the leader stalls. Returns the leader."""
        leader = self.cluster.leader()
        self.cluster.stall("trap", lease.key.decode(), STALL_SECONDS)
        self.call(dice, kind, request, .4, lease, dice.choice([node for node in self.cluster.members if node != leader]))
        return leader

    def contend(self, dice, rival):
        if self.call(dice, "lock", dict(name=rival.name, lease=rival.number), .2, rival)[1] == "ok":
            self.holds.append(Hold(rival.name, rival.key, None, now(), now(), self.lineup(dice, dict(key=rival.key))))
        self.insist(dice, "unlock", dict(key=rival.key))

    def repeat_stalled_calls(self, dice):
        """The late write is that of a Lock or Campaign, then of an Unlock, and then of a call that is not repeated."""
        lease, rival = self.grant(dice, STALLED_NAME), self.grant(dice, STALLED_NAME)
        kind = dice.choice(["lock", "campaign"])
        request, release = dict(name=lease.name, lease=lease.number), dict(key=lease.key)
        for stalled in (kind, request), ("unlock", release):
            leader = self.call_in_vain(dice, *stalled, lease)
            if self.call(dice, kind, request, 3, lease, leader)[1] == "ok":
                self.counts["granted during a stall"] += now() < self.cluster.stalled_until
                self.hold(dice, lease, None, lambda: self.contend(dice, rival))
            self.cluster.await_end_of_stall()
        self.insist(dice, "unlock", release)
        self.call_in_vain(dice, kind, request, lease)
        self.insist(dice, "unlock", release)
        self.cluster.await_end_of_stall()
        self.retired += [lease, rival]

    # ---- dead waiters ----

    def has_lost_a_node(self, lease):
        return any(self.cluster.ended.get(node, 0) > sent for node, sent in lease.doubts.items())

    def sweep(self, dice):
        """Call it while all nodes are healthy. Only a node that has ended may leave a key of a retired lease."""
        retired = {lease.number: lease for lease in list(self.retired)}
        end = now() + UNDO_SECONDS
        while dead := [retired[key.lease] for key in self.lineup(dice, prefix(PREFIX)) if key.lease in retired]:
            for lease in dead:
                if self.has_lost_a_node(lease):
                    self.call(dice, "revoke", dict(n=lease.number), 5)
                elif now() > end:
                    self.violations.append(("a dead waiter stays", lease.key))
                    return
            time.sleep(.1)


def check_holds(holds):
    """Returns the violations."""
    violations = []
    latest = {}  # by name: the hold that ends last
    for hold in sorted(holds, key=lambda each: each.began):
        other = latest.get(hold.name)
        if other and hold.began < other.ended:
            violations.append(("two clients hold one lock", other, hold))
        if not other or hold.ended > other.ended:
            latest[hold.name] = hold
        if [each.key for each in hold.first] != [hold.key]:
            violations.append(("a holder has lost its key", hold))
        elif hold.value not in (None, hold.first[0].value):
            violations.append(("a leader has another value", hold))
    return violations

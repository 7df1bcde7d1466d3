"""Clients of keys and leases. Each request becomes an operation: a dict in `Load.ops`.

An operation has its kind, request and node, the times `sent` and `returned`, and the outcome `ok`, `no` (not applied) or
`unknown`. It also has either `revision` and `result`, or `error`.

Keys: k/ and q/ for all requests, s/ written once, l/ and m/ with leases, b/ large.
"""
import itertools
import time

from cluster import now
from messages import Item, outcome_of, plain, prefix, short
import grpc

KEYS = 24
TIMEOUTS = [.003, .3, .3, .3, .3, 1, 1, 1, 1, 6]
COMPARED = ("version", "create", "mod")  # by etcd's number of the target


class Load:
    def __init__(self, cluster):
        self.cluster = cluster
        self.ops = []
        self.seen = []  # (time, revision) of each response and event
        self.top = 1
        self.ids = itertools.count(1)
        self.leases = []
        self.is_stopping = False

    def note_revision(self, revision):
        self.seen.append((now(), revision))
        self.top = max(self.top, revision)

    def do(self, dice, kind, request, timeout=None, node=None):
        op = dict(kind=kind, request=request, node=node or dice.choice(self.cluster.members), sent=now(), outcome="ok")
        try:
            response = self.cluster.call(op["node"], kind, request, timeout or dice.choice(TIMEOUTS))
            op.update(revision=response.header.revision, result=plain(kind, response))
            self.note_revision(op["revision"])
        except grpc.RpcError as error:
            op.update(error=error.details() or "", outcome=outcome_of(error.details() or ""))
            time.sleep(.03)
        if kind == "put":
            request["value"] = short(request["value"])
        op["returned"] = now()
        self.ops.append(op)
        return op

    def do_natively(self, dice):
        kind, method = dice.choice([("put", "PUT"), ("put", "PUT"), ("delete", "DELETE"), ("range", "GET")])
        request = dict(key=self.key(dice))
        if kind == "put":
            request["value"] = self.value()
        op = dict(kind=kind, request=request, node=dice.choice(self.cluster.members), sent=now(), is_native=True)
        status, fields, body = self.cluster.http(op["node"], method, "/" + request["key"].decode(),
                                                 request.get("value"), 1)
        op["returned"] = now()
        if status in (200, 201, 404):
            found = []
            if kind == "range" and status == 200:
                found = [Item(request["key"], int(fields["Consens-Created"]), int(fields["ETag"].strip('"')),
                              int(fields["Consens-Version"]), body, 0)]
            results = dict(put=None, delete=(int(status == 200), []), range=(found, False, len(found)))
            op.update(outcome="ok", revision=int(fields["Consens-Revision"]), result=results[kind])
            self.note_revision(op["revision"])
        else:
            op.update(outcome="no" if status in (429, 503, 507) else "unknown", error=f"HTTP {status}")
        self.ops.append(op)

    # ---- random requests ----

    def value(self):
        return b"v%d" % next(self.ids)

    @staticmethod
    def key(dice):
        return b"q/%d" % dice.randrange(8) if dice.random() < .01 else b"k/%02d" % dice.randrange(KEYS)

    def past(self, dice):
        return max(1, self.top - int(dice.expovariate(1 / dice.choice([3, 40, 600]))))

    def span(self, dice):
        first = dice.randrange(KEYS)
        return dice.choice([dict(key=self.key(dice)), prefix(b"k/"),
                            dict(key=b"k/%02d" % first, end=b"k/%02d" % (first + dice.randint(1, 6)))])

    def put(self, dice, key):
        lease = dice.choice(self.leases[-4:]) if self.leases and dice.random() < .2 else 0
        return dict(key=key, value=self.value(), prev=dice.randrange(2), lease=lease)

    def txn(self, dice, keys, may_nest=True):
        """It writes each of the keys at most once."""
        def step():
            choice = dice.random()
            if choice < .35 or not keys:
                return dict(range=self.span(dice))
            if choice < .45 and may_nest:
                return dict(txn=self.txn(dice, keys, False))
            if choice < .85:
                return dict(put=self.put(dice, keys.pop()))
            return dict(delete=dict(key=keys.pop(), prev=dice.randrange(2)))
        target = dice.randrange(len(COMPARED))
        compare = dict(self.span(dice), result=dice.randrange(4), target=target)
        compare[COMPARED[target]] = dice.choice([0, self.past(dice)]) if target else dice.randrange(4)
        return dict(compare=[compare], success=[step() for _ in range(dice.randint(1, 3))],
                    failure=[step() for _ in range(dice.randrange(3))])

    def range(self, dice):
        return dict(self.span(dice), revision=dice.choice([0, self.past(dice)]), limit=dice.choice([0, 0, 3]),
                    order=dice.choice([0, 0, 2]), serializable=int(dice.random() < .2),
                    keys_only=int(dice.random() < .1), count_only=int(dice.random() < .1))

    # ---- clients ----

    def read_pages(self, dice):
        request = prefix(b"k/")
        for _ in range(10):
            op = self.do(dice, "range", dict(request, limit=5), 2)
            if op["outcome"] != "ok" or not op["result"][1]:
                return
            request = dict(request, key=op["result"][0][-1].key + b"\0",
                           revision=request.get("revision") or op["revision"])

    def update_like_kubernetes(self, dice):
        key = self.key(dice)
        found = self.do(dice, "range", dict(key=key)).get("result", [[]])[0]
        self.do(dice, "txn", dict(compare=[dict(key=key, result=0, target=2, mod=found[0].mod if found else 0)],
                                  success=[dict(put=self.put(dice, key))], failure=[dict(range=dict(key=key))]))

    def run_client(self, dice):
        def ask(kind, request):
            self.do(dice, kind, request)
        actions = [
            (170, lambda: ask("put", self.put(dice, self.key(dice)))),
            (30, lambda: ask("put", dict(key=b"s/" + self.value(), value=self.value()))),
            (10, lambda: ask("delete", dict(self.span(dice), prev=dice.randrange(2)))),
            (40, lambda: ask("delete", dict(key=self.key(dice), prev=dice.randrange(2)))),
            (200, lambda: ask("txn", self.txn(dice, [b"k/%02d" % at for at in dice.sample(range(KEYS), 12)]))),
            (50, lambda: ask("txn", self.txn(dice, []))),
            (50, lambda: self.update_like_kubernetes(dice)),
            (270, lambda: ask("range", self.range(dice))),
            (30, lambda: ask("range", dict(prefix(b"m/"), limit=2, revision=dice.choice([0, self.past(dice)])))),
            (30, lambda: self.read_pages(dice)),
            (1, lambda: ask("compact", dict(n=max(1, self.past(dice) - 30)))),
            (2, lambda: ask("defrag", {})),
            (2, lambda: ask("range", prefix(b"b/"))),  # several pages inside the node
            (115, lambda: self.do_natively(dice))]
        weights, works = zip(*actions)
        while not self.is_stopping:
            dice.choices(works, weights)[0]()
            time.sleep(.01)

    def run_lessee(self, dice):
        while not self.is_stopping:
            lease = next(self.ids)
            if self.do(dice, "grant", dict(id=lease, ttl=2), 1)["outcome"] != "ok":
                continue
            self.leases.append(lease)
            self.do(dice, "put", dict(key=b"l/%d" % lease, value=self.value(), lease=lease), 1)
            for _ in range(dice.randrange(4)):
                time.sleep(dice.choice([.3, .6, 1.97]))
                self.do(dice, "renew", dict(n=lease), 1)
            if dice.random() < .3:
                self.do(dice, "revoke", dict(n=lease))

    def add_ballast(self, dice):
        """Overflows the smallest history. Then fills the log with txns that fail, until the nodes compact it."""
        for _ in range(12):
            self.do(dice, "put", dict(key=b"b/%d" % dice.randrange(3), value=self.value().ljust(1 << 19, b".")), 3,
                    dice.choice(list(self.cluster.processes)))
        never = dict(compare=[dict(key=b"none", target=0, result=0, version=1)],
                     success=[dict(put=dict(key=b"none", value=b"." * 1500000))], failure=[])
        leader = self.cluster.leader()
        for _ in range(36):
            self.do(dice, "txn", never, 3, leader)

    def delete_thousands(self, dice):
        """In one revision."""
        lease = next(self.ids)
        self.do(dice, "grant", dict(id=lease, ttl=4), 2)
        for first in range(0, 6400, 128):
            puts = [dict(put=dict(key=b"m/%05d" % at, value=self.value(), lease=lease))
                    for at in range(first, first + 128)]
            self.do(dice, "txn", dict(success=puts), 2)
        self.do(dice, *dice.choice([("revoke", dict(n=lease)), ("delete", prefix(b"m/")), ("renew", dict(n=lease))]), 2)

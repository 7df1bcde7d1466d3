"""Draws requests of etcd's API on few keys, so that ranges, conditions and leases meet."""
from etcd3.etcdrpc import rpc_pb2 as pb

KEYS = [b"\0", b"\0\0", b"a", b"a\0", b"a/", b"a0", b"b", b"b\xff", b"b\xff\xff", b"c", b"\xff", b"\xff\xff",
        b"-/status", "ü".encode(), b"k" * 1024, b"k" * 8192] + [b"a/%d" % n for n in range(9)] + [b"c/%d/x" % n for n in range(4)]
LONG_BOUNDS = [b"k" * 1500, b"k" * 8192 + b"\0", b"k" * 9000]  # no such key exists, but a range may begin or end there
LEASES = [1, 2, 3, 2**40, 2**63 - 1, -1, -2**63]
OPERATIONS_MAX = 1024  # etcd's --max-txn-ops


def prefix_end(prefix):
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\0"


def covers(request, key):
    end = request.range_end
    return key == request.key if not end else key >= request.key and (end == b"\0" or key < end)


def list_writes(txn, way=()):
    """Each put and deletion, with the lists that lead to it: for each level, success or not and the step's index."""
    for is_success, steps in ((True, txn.success), (False, txn.failure)):
        for index, step in enumerate(steps):
            if step.HasField("request_txn"):
                yield from list_writes(step.request_txn, (*way, is_success, index))
            elif not step.HasField("request_range"):
                yield step, (*way, is_success, index)


def can_both_run(way, other):
    return next(at for at, (one, two) in enumerate(zip(way, other)) if one != two) % 2 == 1


def hides_a_double_write(txn):
    """etcd means to refuse a put within a deleted range, but overlooks these two kinds."""
    writes = list(list_writes(txn))
    deletions = [(step.request_delete_range, way) for step, way in writes if step.HasField("request_delete_range")]
    return any(covers(deletion, step.request_put.key) and can_both_run(put_way, way) and
               (deletion.range_end == b"\0" or min(len(put_way), len(way)) > 2)
               for step, put_way in writes if step.HasField("request_put") for deletion, way in deletions)


class Drawer:
    """`seen` has the last known item of each key; conditions drawn from it often hold."""

    def __init__(self, chance, release):
        self.chance = chance
        self.release = release  # of etcd, such as (3, 5)
        self.revision = 1
        self.compacted = 0
        self.seen = {}
        self.serial = 0

    def once_in(self, count):
        return self.chance.randrange(count) == 0

    def key(self):
        return b"" if self.once_in(300) else self.chance.choice(KEYS)

    def bounds(self, single_share):
        key = self.chance.choice(LONG_BOUNDS) if self.once_in(60) else self.key()
        if self.chance.random() < single_share:
            return {"key": key}
        if self.once_in(3):
            prefix = key[:self.chance.randint(1, 2)]
            return {"key": prefix, "range_end": prefix_end(prefix)}
        end = self.chance.choice([b"\0", key + b"\0", key, *self.chance.sample(KEYS + LONG_BOUNDS, 4)])
        if end != b"\0" and end < key and not self.once_in(5):
            key, end = end, key
        return {"key": key, "range_end": end}

    def value(self):
        self.serial += 1
        if self.once_in(15):
            return b""
        return self.chance.randbytes(2) + b"%d" % self.serial + (b"." * 3000 if self.once_in(40) else b"")

    def some_revision(self):
        return self.chance.choice([self.revision, self.revision - self.chance.randrange(30),
                                   self.chance.randint(self.compacted, self.revision),
                                   self.compacted + self.chance.randint(-2, 2),
                                   self.revision + self.chance.randint(-2, 2)])

    def range(self):
        request = pb.RangeRequest(**self.bounds(0.25))
        for flag in ("serializable", "keys_only", "count_only"):
            setattr(request, flag, self.once_in(6))
        if self.once_in(2):
            request.limit = self.chance.choice([1, 1, 2, 3, 5, 100, -1, 2**62])
        if self.once_in(3):
            request.revision = self.some_revision()
        if self.once_in(3):
            request.sort_order = self.chance.randrange(3)
            # Without the values, ties between them could not be recognized.
            request.sort_target = self.chance.randrange(4 if request.keys_only else 5)
        if self.release >= (3, 6) and self.once_in(200):  # earlier ones do not check them
            setattr(request, self.chance.choice(["sort_order", "sort_target"]), self.chance.choice([-1, 5]))
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self.once_in(14):
                setattr(request, bound, self.revision - self.chance.randrange(60))
        return request

    def put(self):
        request = pb.PutRequest(key=self.key(), prev_kv=self.once_in(2), ignore_value=self.once_in(14),
                                ignore_lease=self.once_in(14))
        if not request.ignore_value or self.once_in(10):
            request.value = self.value()
        if self.once_in(40 if request.ignore_lease else 5):
            request.lease = self.chance.choice(LEASES)
        return request

    def delete(self):
        return pb.DeleteRangeRequest(**self.bounds(0.8), prev_kv=self.once_in(2))

    def compare(self):
        compare = pb.Compare(**self.bounds(0.8), result=self.chance.choice([0, 0, 0, 1, 2, 3, 3]),
                             target=self.chance.randrange(5))
        field = ["version", "create_revision", "mod_revision", "value", "lease"][compare.target]
        item = self.seen.get(compare.key)
        if item is not None and not self.once_in(3):
            setattr(compare, field, getattr(item, field))
        elif field == "value":
            compare.value = self.value()
        elif not self.once_in(10):  # otherwise it has no operand
            setattr(compare, field, self.chance.choice([0, 0, 1, -1, self.revision - 5, *LEASES[-3:]]))
        return compare

    def step(self, depth, may_write):
        kind = self.chance.randrange(10)
        if kind < 2 and depth < 3:
            return pb.RequestOp(request_txn=self.nested_txn(depth + 1, may_write))
        if kind < 5 or not may_write:
            request = self.range()
            is_gone = not self.compacted <= request.revision <= self.revision
            request.revision = 0 if may_write and is_gone else max(0, request.revision)
            return pb.RequestOp(request_range=request)
        if kind < 8:
            return pb.RequestOp(request_put=self.put())
        return pb.RequestOp(request_delete_range=self.delete())

    def nested_txn(self, depth, may_write):
        def some(draw):
            return [draw() for _ in range(self.chance.choice([0, 1, 1, 1, 2, 2, 3, 4]))]
        return pb.TxnRequest(compare=some(self.compare)[:2], success=some(lambda: self.step(depth, may_write)),
                             failure=some(lambda: self.step(depth, may_write)))

    def own_txn(self, keys, depth, may_write):
        """A txn that writes only the keys that it takes from `keys`, so that many fit side by side."""
        key = keys.pop()

        def steps():
            own = [pb.RequestOp(request_range=pb.RangeRequest(key=self.chance.choice([key, *keys[-1:]])))]
            if may_write:
                own.append(pb.RequestOp(request_delete_range=pb.DeleteRangeRequest(key=key, prev_kv=self.once_in(2)))
                           if self.once_in(2) else pb.RequestOp(request_put=pb.PutRequest(key=key, value=self.value())))
            if keys and depth > 0 and self.once_in(2):
                own.append(pb.RequestOp(request_txn=self.own_txn(keys, depth - 1, may_write)))
            return self.chance.sample(own, self.chance.randint(len(own) // 2, len(own)))
        absent = pb.Compare(key=key, version=0)
        return pb.TxnRequest(compare=self.chance.choice([[], [absent], [absent], [absent], [self.compare()]]),
                             success=steps(), failure=steps())

    def wide_txn(self):
        """Independent nested txns, with far too many paths to list."""
        keys = [b"w/%d" % n for n in range(self.chance.choice([8, 8, 8, 30, 30, 300]))]
        self.chance.shuffle(keys)
        txn, may_write = pb.TxnRequest(), not self.once_in(4)
        while keys:
            txn.success.add(request_txn=self.own_txn(keys, 8, may_write))
        if self.once_in(2):  # it may write one of those keys again
            step = self.chance.choice([self.step(1, may_write)] + may_write * [
                pb.RequestOp(request_put=pb.PutRequest(key=b"w/1")),
                pb.RequestOp(request_delete_range=pb.DeleteRangeRequest(key=b"w/1", range_end=b"w/2"))])
            txn.success.insert(self.chance.randint(0, len(txn.success)), step)
        return txn

    def long_txn(self):
        """All three lists are as long as etcd allows, or one step longer."""
        keys = [b"w/%d" % n for n in range(OPERATIONS_MAX + self.once_in(4))]
        return pb.TxnRequest(
            compare=[pb.Compare(key=key, result=pb.Compare.EQUAL, version=0) for key in keys],
            success=[pb.RequestOp(request_put=pb.PutRequest(key=key)) for key in keys],
            failure=[pb.RequestOp(request_delete_range=pb.DeleteRangeRequest(key=key)) for key in keys])

    def txn(self):
        while True:
            txn = (self.long_txn() if self.once_in(150) else self.wide_txn() if self.once_in(12) else
                   self.nested_txn(0, may_write=not self.once_in(4)))
            if not hides_a_double_write(txn):
                return txn

    def large_calls(self):
        """Writes that return more than a logged result holds."""
        def put(number, value=b""):
            return pb.PutRequest(key=b"large/%02d" % number, value=value)
        fill = [("Put", put(number, self.chance.randbytes(900000))) for number in range(12)]
        bounds = {"key": b"large/", "range_end": b"large0"}
        last = pb.PutRequest(key=b"a", prev_kv=True)
        read = pb.RequestOp(request_range=pb.RangeRequest(**bounds))
        deletion = pb.DeleteRangeRequest(**bounds, prev_kv=True)
        nested = pb.TxnRequest(success=[pb.RequestOp(request_delete_range=deletion), read])
        return [*fill, ("Txn", pb.TxnRequest(success=[read, pb.RequestOp(request_put=put(3)), read])),
                ("DeleteRange", deletion), *fill,
                ("Txn", pb.TxnRequest(success=[pb.RequestOp(request_txn=nested), pb.RequestOp(request_put=last)]))]

    def lease_call(self):
        lease = self.chance.choice(LEASES)
        return self.chance.choice([
            ("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=self.chance.choice([7200, 10**6, 9 * 10**9, 10**10]))),
            ("LeaseGrant", pb.LeaseGrantRequest(ID=lease, TTL=86400)),
            ("LeaseRevoke", pb.LeaseRevokeRequest(ID=lease)),
            ("LeaseKeepAlive", pb.LeaseKeepAliveRequest(ID=lease)),
            ("LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=lease, keys=not self.once_in(4))),
            ("LeaseLeases", pb.LeaseLeasesRequest())])

    def watch(self):
        request = pb.WatchCreateRequest(**self.bounds(0.3), prev_kv=self.once_in(2))
        if not self.once_in(3):
            request.start_revision = max(0, self.some_revision() + (20 if self.once_in(10) else 0))
        if self.once_in(4):
            request.filters.extend(self.chance.sample([0, 1, 7], self.chance.choice([1, 1, 1, 2])))
        if self.release >= (3, 6) and self.once_in(30):
            request.start_revision = -1
        return request

    def cluster_call(self):
        linearizable = pb.MemberListRequest.FromString(b"\x08\x01")  # the library does not know that field
        return self.chance.choice([("Status", pb.StatusRequest()), ("MemberList", pb.MemberListRequest()),
                                   ("MemberList", linearizable)])

    def compaction(self):
        return pb.CompactionRequest(revision=self.some_revision(), physical=self.once_in(2))

    def call(self):
        """The name of a method, and its request."""
        kind = self.chance.randrange(100)
        for share, method, draw in ((26, "Range", self.range), (26, "Put", self.put), (5, "DeleteRange", self.delete),
                                    (31, "Txn", self.txn), (4, "Watch", self.watch)):
            kind -= share
            if kind < 0:
                return method, draw()
        return self.cluster_call() if self.once_in(8) else self.lease_call()

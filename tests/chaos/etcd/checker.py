"""Replays a model of etcd over the ledger, which is the events of each revision, and judges the record by it."""
import bisect
import collections
import itertools
import math

from load import COMPARED
from lockers import PREFIX, check_holds
from messages import ALL, Item, has_changed, within

Record = collections.namedtuple("Record", "ops watches seen holds last_revision")
UNMODELLED = (b"r/", PREFIX)  # the writes of these keys are not among the operations


# ---- the model. A state is a dict by a key's first byte, and then by the key. ----

def select(state, keys, changes=()):
    group = keys["key"][:1]
    if not keys.get("end"):
        found = {keys["key"]: state[group].get(keys["key"])}
    else:
        groups = state.values() if keys["end"] == b"\0" else [state[group]]
        found = {key: each for items in groups for key, each in items.items()}
    found.update(changes)
    return sorted(each for key, each in found.items() if each and within(keys, key))


def holds(state, compare):
    name = COMPARED[compare["target"]]
    wanted = compare[name]
    numbers = [getattr(each, name) for each in select(state, compare)] or [0]
    return all((got == wanted, got > wanted, got < wanted, got != wanted)[compare["result"]] for got in numbers)


def model(state, kind, request, revision, changes):
    """Returns etcd's response. The state stays as it is, and `changes` gets the effect."""
    if kind == "txn":
        succeeds = all(holds(state, compare) for compare in request.get("compare", []))
        return succeeds, [(inner, model(state, inner, part, revision, changes))
                          for step in request["success" if succeeds else "failure"] for inner, part in step.items()]
    found = select(state, request, changes if kind != "put" else ())
    if kind == "put":
        old = found[0] if found else None
        changes[request["key"]] = Item(request["key"], old.create if old else revision, revision,
                                       old.version + 1 if old else 1, request["value"], request.get("lease", 0))
        return old if request.get("prev") else None
    if kind == "delete":
        changes.update((each.key, None) for each in found)
        return len(found), found if request.get("prev") else []
    if request.get("count_only"):
        return [], False, len(found)
    page = (found[::-1] if request.get("order") == 2 else found)[:request.get("limit") or None]
    items = [each._replace(value=b"") if request.get("keys_only") else each for each in page]
    return items, len(page) < len(found), len(found)


def highest_before(points):
    """For points (time, number): a function from a time to the highest number before it."""
    points = sorted(points)
    tops = [0, *itertools.accumulate((number for _, number in points), max)]
    return lambda moment: tops[bisect.bisect_left(points, (moment, 0))]


class Checker:
    """`violations` gets a tuple for each: the broken promise, and then the evidence."""

    def __init__(self, record):
        self.record = record
        self.violations = check_holds(record.holds)
        self.ledger, self.told = {}, {}  # by revision: the new items by key; when a watcher first had them
        self.replaced = {}  # by revision: the old items by key
        self.reads, self.writes, self.unknown = collections.defaultdict(list), {}, []
        self.safe_until, self.revoked, self.ended = {}, {}, set()  # of leases
        self.state = collections.defaultdict(dict)  # None while the ledger has a gap
        self.read_ledger()
        self.sort_operations()
        self.read_leases()
        for revision in range(1, record.last_revision + 1):
            self.replay(revision)
        self.check_final_keys()
        for watch in record.watches:
            self.check_watch(watch)

    def replayed_share(self):
        return len(self.replaced) / max(1, self.record.last_revision - 1)

    def fail(self, *violation):
        self.violations.append(violation)

    def ops_of(self, *kinds):
        return [op for op in self.record.ops if op["kind"] in kinds]

    def read_ledger(self):
        for watch in self.record.watches:
            for kind, events, moment in watch["got"]:
                if kind != "events" or watch["request"]["key"] != ALL["key"]:
                    continue
                for revision, group in itertools.groupby(events, lambda event: event[0]):
                    self.ledger.setdefault(revision, {key: new for _, key, new, _ in group})
                    self.told[revision] = min(moment, self.told.get(revision, moment))

    def check_error(self, op):
        if "future" in op["error"] and not op["request"].get("serializable"):
            self.fail("a known revision is in the future", op)
        if "compacted" in op["error"] and not op["request"].get("revision"):
            self.fail("the present is compacted", op)

    def sort_operations(self):
        floor = highest_before(self.record.seen)
        mark = highest_before((op["returned"], op["request"]["n"]) for op in self.ops_of("compact")
                              if op["outcome"] == "ok")
        for op in self.ops_of("range", "put", "delete", "txn"):
            request = op["request"]
            if op["outcome"] == "unknown" and op["kind"] != "range":
                self.unknown.append(op)
            if op["outcome"] != "ok":
                self.check_error(op)
                continue
            has_written = has_changed(op["kind"], op["result"])
            if not request.get("serializable") and op["revision"] - has_written < floor(op["sent"]):
                self.fail("a response is stale", op, "after", floor(op["sent"]))
            if not request.get("serializable") and 0 < request.get("revision", 0) < mark(op["sent"]):
                self.fail("a compacted revision was read", op)
            if not has_written:
                self.reads[request.get("revision") or op["revision"]].append(op)
            elif self.writes.setdefault(op["revision"], op) is not op:
                self.fail("two writes have one revision", op, self.writes[op["revision"]])

    def read_leases(self):
        for op in self.ops_of("grant", "renew", "revoke"):
            lease = op["request"].get("id") or op["request"]["n"]
            if op["kind"] == "revoke":
                if op["outcome"] != "no":
                    self.revoked[lease] = op["sent"]
            elif op["outcome"] == "ok" and op["result"] > 0:
                self.safe_until[lease] = op["sent"] + op["result"] - .01
            elif op["outcome"] == "ok" and op["returned"] < self.safe_until.get(lease, 0):
                self.fail("a lease ended early", op)

    # ---- revisions ----

    def effect(self, op, revision):
        """Returns the model's response, and the changes."""
        changes = {}
        result = model(self.state, op["kind"], op["request"], revision, changes)
        if op.get("is_native") and op["kind"] == "range":
            result = [each._replace(lease=0) for each in result[0]], *result[1:]
        return result, changes

    def ended_leases(self, revision, changes):
        """The leases whose end makes exactly these changes, or an empty set."""
        leases = {old.lease if old and not changes[key] else 0 for key, old in self.replaced[revision].items()}
        keys = {each.key for items in self.state.values() for each in items.values() if each.lease in leases}
        return leases if 0 not in leases and set(changes) == keys else set()

    def explain(self, revision, changes):
        if revision in self.writes:
            op = self.writes[revision]
            if self.effect(op, revision) != (op["result"], changes):
                self.fail("a write differs", op, self.effect(op, revision), changes)
            return
        if all(key.startswith(UNMODELLED) for key in changes):
            return
        leases, told = self.ended_leases(revision, changes), self.told[revision]
        if leases and all(told >= min(self.safe_until.get(each, 0), self.revoked.get(each, math.inf)) for each in leases):
            self.ended.update(each for each in leases if b"l/%d" % each in changes)  # nothing else deletes that key
            return
        for at, op in reversed(list(enumerate(self.unknown))):
            if op["sent"] < told and self.effect(op, revision)[1] == changes:
                del self.unknown[at]
                return
        self.fail("a lease ended early" if leases else "no accepted write explains a revision", revision, changes)

    def apply(self, revision, changes):
        self.replaced[revision] = {key: self.state[key[:1]].get(key) for key in changes}
        self.explain(revision, changes)
        for key, new in changes.items():
            if new and new.lease in self.ended:
                self.fail("a key got a lease that had ended", new)
            if new:
                self.state[key[:1]][key] = new
            else:
                self.state[key[:1]].pop(key, None)

    def replay(self, revision):
        if revision > 1 and revision not in self.ledger:
            self.state = None
        if revision > 1 and self.state is not None:
            self.apply(revision, self.ledger[revision])
        for op in self.reads[revision]:
            if self.state is None and op["request"] == ALL:
                self.state = collections.defaultdict(dict)
                for each in op["result"][0]:
                    self.state[each.key[:1]][each.key] = each
            if self.state is not None and self.effect(op, revision + 1) != (op["result"], {}):
                self.fail("a read differs", op, self.effect(op, revision + 1))

    def check_final_keys(self):
        """Covers the gaps of the ledger: the keys below s/ are written once, and never deleted."""
        final = {each.key for op in self.reads[self.record.last_revision] if op["request"] == ALL
                 for each in op["result"][0]}
        for op in self.ops_of("put") if final else []:
            key = op["request"]["key"]
            if key.startswith(b"s/") and op["outcome"] == ("no" if key in final else "ok"):
                self.fail("a write was lost, or refused and applied", op)

    # ---- watches ----

    def check_events(self, watch, after, upto, events):
        request, about = watch["request"], (watch["request"], f"n{watch['node']}", after, upto)
        revisions = [event[0] for event in events]
        if upto < after or revisions != sorted(revisions) or (revisions and revisions[0] <= after):
            self.fail("a watch went back", about, events)
        if request["key"] == ALL["key"] and len(set(revisions)) != upto - after:
            self.fail("a watch skipped a revision", about)
        due = sorted((revision, key, new) for revision in range(after + 1, upto + 1)
                     for key, new in self.ledger.get(revision, {}).items()
                     if within(request, key) and int(not new) not in request.get("filters", []))
        if due != sorted((event[:3] for event in events if event[0] in self.ledger), key=lambda event: event[:2]):
            self.fail("a watch differs", about, events, "due:", due)
        for revision, key, _, old in events:
            if revision not in self.replaced or old == (self.replaced[revision].get(key) if request.get("prev") else None):
                continue
            if old is not None or all(op["request"]["n"] != revision for op in self.ops_of("compact")):
                self.fail("prev_kv differs", about, revision, key, old)

    def check_watch(self, watch):
        after = watch["request"]["start"] - 1
        for kind, content, _ in watch["got"]:
            if kind == "compacted":
                if content <= after + 1:
                    self.fail("a watch is compacted before its start", watch["request"], after, content)
                continue
            events, upto = (content, content[-1][0]) if kind == "events" else ([], content)
            self.check_events(watch, after, upto, events)
            after = upto

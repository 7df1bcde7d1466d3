"""The store as its contract describes it, one request after another: include/consens/http.md and
protocol.md. Nothing here follows the code of the store.

A request is a dict: `op`, `key` and the options under the names of the client protocol. An answer has
what a client can see of it. Life times are counted by the cluster, so an item knows only between which
two moments of this machine it ends; `replay.py` decides which of them has come.
"""
import collections
import itertools
import re

Item = collections.namedtuple("Item", "value modified created version ttl owner ends")
#   ttl: milliseconds, 0 for ever; owner: b"" for none; ends: (not before, surely after), in seconds
Answer = collections.namedtuple("Answer", "code revision modified created version value more")
#   more: what only some answers have: items, next, results, branch, judged, replay

NUMBER = re.compile(rb"-?[0-9]+")
NUMBER_MAX = 2**63 - 1
LIST_KEYS = 10000
FOUND_BYTES = 1024  # longer values are not told by a failed condition
KEPT_BYTES = 1024  # ... nor by a repeated answer
ONCE_S = 300


class Refused(Exception):
    """The operation does not fit what is there: nothing of the request is done."""


def number_of(value):
    if not NUMBER.fullmatch(value) or not -NUMBER_MAX - 1 <= int(value) <= NUMBER_MAX:
        raise Refused("no_number")
    return int(value)


def seen(item):
    return (item.modified, item.created, item.version) if item else (0, 0, 0)


class State:
    def __init__(self):
        self.revision = 0
        self.items = {}
        self.once = {}  # idempotency key: (request, answer)

    def copy(self):
        state = State()
        state.revision = self.revision
        state.items = dict(self.items)
        state.once = dict(self.once)
        return state

    def identity(self):
        return self.revision, frozenset(self.items.items())

    def remove(self, keys):
        """In one revision, with all that they own."""
        for key in keys:
            self.items.pop(key, None)
        self.remove_orphans()
        self.revision += 1

    def remove_orphans(self):
        for key in [key for key, item in self.items.items()
                    if item.owner and item.owner not in self.items]:
            del self.items[key]


class Change:
    """The operations of one request, which run in order. Its `state` counts only if none is refused."""

    def __init__(self, state, moment):
        self.before = state
        self.state = state.copy()
        self.revision = state.revision + 1
        self.moment = moment
        self.owned = []  # keys that get an owner
        self.has_changed = False

    def run(self, operations):
        """Each is [word, key, value or amount if it has one, options]."""
        operations = self.name_adds(operations)
        self.check_names(operations)
        results, refusals = [], []
        for at, (op, *arguments, options) in enumerate(operations):
            self.owned.append(None)
            try:
                results.append(getattr(self, op)(*arguments, **options))
            except Refused as refusal:
                refusals.append((at, str(refusal)))
        refusals += [(at, "no_owner") for at, key in enumerate(self.owned) if key and not self.is_fit(key)]
        if refusals:
            raise Refused(min(refusals)[1])
        self.state.remove_orphans()
        if self.has_changed:
            self.state.revision = self.revision
        return self.state, results

    def name_adds(self, operations):
        """Each add gets the name of its key in place of the folder. Later ones have a suffix."""
        named, counts = [], collections.Counter()
        for op, key, *rest in operations:
            name = key
            if op == "add":
                name = self.name_added(key) + (b"-%04d" % counts[key] if counts[key] else b"")
                counts[key] += 1
            named.append([op, name, *rest])
        return named

    def check_names(self, operations):
        """No two operations may name a key, whether it is there or not."""
        names = [(key, op == "clear") for op, key, *_ in operations]
        for (one, is_prefix), (other, is_other_prefix) in itertools.combinations(names, 2):
            if one == other or (is_prefix and other.startswith(one)) or \
                    (is_other_prefix and one.startswith(other)):
                raise Refused("written_twice")

    def is_fit(self, key):
        """An owner is there at the end, without an owner; a key that owned others gets none."""
        owner = self.state.items.get(self.state.items[key].owner)
        return owner and not owner.owner and \
            not any(item.owner == key for item in self.before.items.values())

    def name_added(self, folder):
        """The revision, or the next number if the folder has such names already."""
        names = [key for key in self.before.items if key.startswith(folder) and key < folder + b":"]
        last = max(names, default=b"")[len(folder):][:20]
        number = int(last) + 1 if re.fullmatch(rb"[0-9]{20}", last) else 0
        return folder + b"%020d" % max(number, self.revision)

    def ends(self, ttl):
        sent, answered = self.moment
        return (sent + ttl / 1000, answered + ttl / 1000) if ttl else None

    def result(self, code, key, value=None):
        return Answer(code, 0, *seen(self.state.items.get(key)), value, None)

    def write(self, key, value, ttl, owner, ends):
        old = self.state.items.get(key)
        self.has_changed = True
        self.state.items[key] = Item(value, self.revision, old.created if old else self.revision,
                                     old.version + 1 if old else 1, ttl, owner, ends)
        return "updated" if old else "created"

    # ---- operations: each gives its result ----

    def put(self, key, value, ttl_ms=0, owner=b"", keep=False, prev=False):
        old = self.state.items.get(key)
        if keep and old:
            ttl_ms, owner = old.ttl, old.owner
        elif owner:
            self.owned[-1] = key
        code = self.write(key, value, ttl_ms, owner, self.ends(ttl_ms))
        return self.result(code, key, old.value if prev and old else None)

    def delete(self, key, prev=False):
        old = self.state.items.pop(key, None)
        if not old:
            return self.result("not_found", key)
        self.has_changed = True
        return self.result("deleted", key, old.value if prev else None)

    def clear(self, key):
        keys = [name for name in self.state.items if name.startswith(key)]
        for name in keys:
            self.delete(name)
        return self.result("deleted", None, b"%d" % len(keys))

    def add(self, key, value, ttl_ms=0, owner=b""):
        return self.put(key, value, ttl_ms, owner)._replace(value=key)

    def touch(self, key, ttl_ms=0):
        old = self.state.items.get(key)
        if not old:
            return self.result("not_found", key)
        ttl = ttl_ms or old.ttl
        self.state.items[key] = old._replace(ttl=ttl, ends=self.ends(ttl))
        return self.result("ok", key, b"%d" % ttl)

    def incr(self, key, amount, ttl_ms=0):
        """A life time counts from the first."""
        old = self.state.items.get(key)
        value = b"%d" % ((number_of(old.value) if old else 0) + amount)
        number_of(value)
        life = (old.ttl, old.owner, old.ends) if old else (ttl_ms, b"", self.ends(ttl_ms))
        return self.result(self.write(key, value, *life), key, value)


# ---- conditions --------------------------------------------------------------------------------

RELATIONS = {"=": lambda a, b: a == b, "!=": lambda a, b: a != b,
             "<": lambda a, b: a < b, ">": lambda a, b: a > b}


def look_up(state, what, key):
    """What a condition compares; None: a missing key has neither value nor owner."""
    if what == "count":
        return sum(name.startswith(key) for name in state.items)
    item = state.items.get(key)
    if item is None:
        return None if what in ("value", "owner") else 0
    return {"revision": item.modified, "created": item.created, "version": item.version,
            "value": item.value, "owner": item.owner}[what]


def judge(state, condition):
    """(it holds, what was found)"""
    if condition[0] in ("exists", "absent"):
        found = look_up(state, "revision", condition[1])
        return (found > 0) == (condition[0] == "exists"), found or None
    what, key, relation, operand = condition
    found = look_up(state, what, key)
    holds = found is not None and RELATIONS[relation](found, operand)
    if what == "count":
        return holds, min(found, operand + 1)  # no more are counted
    is_told = key in state.items and (what != "value" or len(found) <= FOUND_BYTES)
    return holds, found if is_told else None


def holds_alone(state, request):
    """The conditions that a request for one key may have."""
    item = state.items.get(request["key"])
    if "if_revision" in request:
        return (item.modified if item else 0) in request["if_revision"]
    return not (("if_absent" in request and item) or ("if_exists" in request and not item))


def holds_fence(state, request):
    return "fence" not in request or 0 < request["fence"][1] == look_up(state, "created", request["fence"][0])


# ---- requests ----------------------------------------------------------------------------------

OPTIONS = ("ttl_ms", "owner", "keep", "prev")
SENDING = ("front", "node", "timeout_ms", "wait_ms", "json", "plain")  # no part of what is asked


def run_txn(state, request, moment):
    """The fence is a condition of each case."""
    judged, case, elses = [], request["txn"], []
    fence = [["created", request["fence"][0], "=", request["fence"][1]]] if "fence" in request else []
    while case is not None:
        if isinstance(case, list):
            case = {"then": case}
        here = [(condition, *judge(state, condition)) for condition in case.get("if", [])]
        here += [(condition, holds_fence(state, request), judge(state, condition)[1]) for condition in fence]
        if all(holds for _, holds, _ in here):
            break
        judged += here
        case = case.get("else")
        elses.append("else")
    if case is None:
        return state, Answer("precondition_failed", state.revision, 0, 0, 0, None, {"judged": judged})
    after, results = Change(state, moment).run(case.get("then", []))
    return after, Answer("ok", after.revision, 0, 0, 0, None,
                         {"results": results, "branch": ".".join(elses) or "then"})


def run_write(state, request, moment):
    """(the state after it, the answer)"""
    try:
        if request["op"] == "txn":
            return run_txn(state, request, moment)
        if not holds_alone(state, request):
            modified, _, version = seen(state.items.get(request["key"]))
            return state, Answer("precondition_failed", state.revision, modified, 0, version, None, None)
        if not holds_fence(state, request):
            return state, Answer("precondition_failed", state.revision, 0, 0, 0, None, None)
        options = {name: request[name] for name in OPTIONS if name in request}
        operand = [request[name] for name in ("value", "amount") if name in request]
        after, (result,) = Change(state, moment).run([[request["op"], request["key"], *operand, options]])
        return after, result._replace(revision=after.revision)
    except Refused as refusal:
        return state, Answer(str(refusal), state.revision, 0, 0, 0, None, None)


def without_long_values(answer):
    """As it is kept for a retry."""
    if answer.value is not None and len(answer.value) > KEPT_BYTES:
        answer = answer._replace(value=None)
    if answer.more and "results" in answer.more:
        results = [without_long_values(result) for result in answer.more["results"]]
        answer = answer._replace(more={**answer.more, "results": results})
    return answer


def run_once(state, request, moment):
    key = request.get("once", tuple(request.get("session", ())))
    if not key:
        return run_write(state, request, moment)
    asked = {name: value for name, value in request.items() if name not in SENDING}
    if key in state.once:
        first, answer = state.once[key]
        if first != asked and "once" in request:
            return state, Answer("other_request", state.revision, 0, 0, 0, None, None)
        return state, answer._replace(more={**(answer.more or {}), "replay": True})
    after, answer = run_write(state, request, moment)
    if answer.code != "precondition_failed" or "wait_ms" not in request:
        after = after.copy()
        after.once[key] = (asked, without_long_values(answer))
    return after, answer


def is_held(state, request, answer):
    """Whether this answer comes only when the time to wait is over."""
    if "wait_ms" not in request or "if_revision" in request or "replay" in (answer.more or {}):
        return False
    if request["op"] in ("get", "head"):
        return answer.code == ("not_modified" if "unless_revision" in request else "not_found")
    if answer.code != "precondition_failed" or not holds_fence(state, request):
        return False
    if request["op"] != "txn":
        return True
    judged = [condition for condition, holds, _ in answer.more["judged"] if not holds]
    return "else" not in request["txn"] and not any(
        condition[0] in ("revision", "created") and condition[2] == "=" and condition[3] != 0
        for condition in judged)


def read(state, request):
    item = state.items.get(request["key"])
    value = item.value if item and request["op"] == "get" else None
    code = "ok" if item else "not_found"
    if item and item.modified in request.get("unless_revision", ()):
        code, value = "not_modified", None
    if not holds_alone(state, request):
        code, value = "precondition_failed", None
    return Answer(code, state.revision, *seen(item), value, None)


def folder_of(key, prefix, delimiter):
    """b"": the key counts by itself."""
    return key[:key.find(delimiter, len(prefix)) + 1] if delimiter and key.startswith(prefix) else b""


def read_list(state, request):
    """Keys as (key, item), folders as (folder, None). `after` may be either."""
    prefix, delimiter, after = request["key"], request.get("delimiter"), request.get("after", b"")
    skips_folder = after != b"" and folder_of(after, prefix, delimiter) == after
    found = []
    for key in sorted(state.items):
        if key.startswith(prefix) and key > after and not (skips_folder and key.startswith(after)):
            folder = folder_of(key, prefix, delimiter)
            entry = (folder, None) if folder else (key, state.items[key])
            if entry not in found[-1:]:
                found.append(entry)
    limit = request.get("limit", LIST_KEYS)
    return Answer("ok", state.revision, 0, 0, 0, None,
                  {"items": found[:limit], "next": len(found) > limit})


def run(state, request, moment):
    """(the state after it, the answer). The moment is (sent, answered), in seconds."""
    if request.get("min_revision", 0) > state.revision:
        return state, Answer("timed_out", state.revision, 0, 0, 0, None, None)
    if request["op"] == "list":
        return state, read_list(state, request)
    if request["op"] in ("get", "head"):
        return state, read(state, request)
    return run_once(state, request, moment)

"""The store as its contract describes it, one request after another: config/docs/http.md and
protocol.md. Nothing here follows the code of the store.

A request is a dict: `op`, `key` and the options under the names of the client protocol. An answer has
what a client can see of it. Life times are counted by the cluster, so an item knows only between which
two moments of this machine it ends; `replay.py` decides which of them has come.
"""
import collections
import itertools
import re

import msgpack

Item = collections.namedtuple("Item", "value modified created version ttl owner ends")
#   ttl: milliseconds, 0 for ever; owner: b"" for none; ends: (not before, surely after), in seconds
Answer = collections.namedtuple("Answer", "code revision modified created version value more")
#   more: what only some answers have: items, next, count, dropped, ttl, left, owner, current, lost, results,
#   operations, branch, judged, replay, gone

NUMBER = re.compile(rb"-?[0-9]+")
MARKER = b"/.consens-lock"
NUMBER_MAX = 2**63 - 1
LIST_KEYS = 10000
FOUND_BYTES = 1024  # longer values are not told by a failed condition
DROPPED = ...  # which has found this instead
KEPT_BYTES = 1024  # ... nor by a repeated answer
ONCE_S = 300
EARLY_MS = 5  # the cluster counts whole milliseconds
EXTENDED_MS = 1000  # a leader change extends a TTL by less


class Refused(Exception):
    """The operation does not fit what is there: nothing of the request is done."""


def number_of(value):
    if not NUMBER.fullmatch(value) or not -NUMBER_MAX - 1 <= int(value) <= NUMBER_MAX:
        raise Refused("no_number")
    return int(value)


def seen(item):
    return (item.modified, item.created, item.version) if item else (0, 0, 0)


def in_range(key, start, end):
    """Without an end, `start` is a prefix."""
    return key.startswith(start) if not end else start <= key and (end == b"\0" or key < end)


class Left(collections.namedtuple("Left", "least most")):
    """The milliseconds until a key expires: equal to every number within its bounds."""

    def __eq__(self, other):
        return isinstance(other, int) and self.least <= other <= self.most

    __hash__ = None


def describe(items, key, moment):
    """What a read says of a key besides its value and revisions."""
    item = items.get(key)
    if item is None:
        return {}
    more = {"ttl": item.ttl, "owner": item.owner}
    expiring = [one for one in (item, items.get(item.owner)) if one and one.ttl]
    if expiring:
        more["left"] = Left(max(1, (min(one.ends[0] for one in expiring) - moment[1]) * 1000 - EARLY_MS),
                            min(one.ttl for one in expiring) + EXTENDED_MS)
    return {name: value for name, value in more.items() if value}


def is_marker(items, key):
    return key in items and items[key].owner + MARKER == key


def is_lock(items, key):
    return is_marker(items, key + MARKER) and key in items and bool(items[key].ttl or items[key].owner)


def marks_lock(items, key):
    return is_marker(items, key) and is_lock(items, items[key].owner)


def locks_of(items, owner):
    return [key for key, item in items.items() if item.owner == owner and is_lock(items, key)]


def is_spared(items, key):
    """A clear skips it, and a put keeps its TTL and owner."""
    return marks_lock(items, key) or is_lock(items, key) or locks_of(items, key)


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
        while orphans := [key for key, item in self.items.items()
                          if item.owner and item.owner not in self.items]:
            del self.items[orphans[0]]


class Change:
    """The operations of one request, which run in order. Its `state` counts only if none is refused."""

    def __init__(self, state, moment, tokens):
        self.tokens = tokens  # the keys whose fencing tokens the request has
        self.before = state
        self.state = state.copy()
        self.revision = state.revision + 1
        self.moment = moment
        self.operations = []
        self.owned = []  # keys that get an owner
        self.refusals = []  # (operation, code)
        self.has_changed = False

    def run(self, operations):
        """Each is [word, key, value or amount if it has one, options]."""
        self.operations = operations = [self.keep_terms(*one) for one in self.name_adds(operations)]
        self.check_names(operations)
        results, refusals = [], self.refusals
        for at, (op, *arguments, options) in enumerate(operations):
            self.owned.append(None)
            if op in ("put", "delete", "touch", "incr") and self.is_locked(op, arguments[0], options):
                refusals.append((at, "locked"))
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

    def keep_terms(self, op, key, *rest):
        *arguments, options = rest
        old = self.before.items.get(key)
        if op == "put" and old and (old.ttl or old.owner) and is_spared(self.before.items, key) and \
                options.get("ttl_ms", 0) in (0, old.ttl) and options.get("owner", b"") in (b"", old.owner):
            options = {**options, "keep": True}
        return [op, key, *arguments, options]

    def check_names(self, operations):
        """No two writes may name a key, whether it is there or not, unless both delete it."""
        writes = [(op, key, options) for op, key, *_, options in operations if op not in ("get", "list")]
        for (op, key, _), (other, start, options) in itertools.permutations(writes, 2):
            if op not in ("delete", "clear") and \
                    (in_range(key, start, options.get("end")) if other == "clear" else key == start):
                raise Refused("written_twice")

    def is_locked(self, op, key, options):
        items = self.before.items
        if marks_lock(items, key):
            return items[key].owner not in self.tokens
        if key not in items or key in self.tokens:
            return False
        ttl = options.get("ttl_ms") if op != "incr" and "keep" not in options else None
        may_end = op == "delete" or (ttl and (not items[key].ttl or ttl < items[key].ttl))
        return is_lock(items, key) or (may_end and not self.tokens.issuperset(locks_of(items, key)))

    def is_fit(self, key):
        """An owner is there at the end, without an owner; a key that owned others gets none."""
        name = self.state.items[key].owner
        owner = self.state.items.get(name)
        is_cleared = any(op == "clear" and in_range(name, start, options.get("end"))
                         for op, start, *_, options in self.operations)
        return owner and not is_cleared and (not owner.owner or is_marker(self.state.items, key)) and \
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

    def result(self, code, key, value=None, previous=()):
        """`previous`: the keys whose earlier items it returns."""
        items = [(name, self.before.items[name]) for name in previous if name in self.before.items]
        return Answer(code, 0, *seen(self.state.items.get(key)), value, {"items": items} if items else None)

    def write(self, key, value, ttl, owner, ends):
        old = self.state.items.get(key)
        self.has_changed = True
        self.state.items[key] = Item(value, self.revision, old.created if old else self.revision,
                                     old.version + 1 if old else 1, ttl, owner, ends)
        return "updated" if old else "created"

    # ---- operations: each gives its result ----

    def put(self, key, value, ttl_ms=0, owner=b"", **flags):
        old = self.state.items.get(key)
        if "must_exist" in flags and not old:
            self.refusals.append((len(self.owned) - 1, "no_key"))
        if "keep" in flags and old:
            ttl_ms, owner = old.ttl, old.owner
        elif owner:
            self.owned[-1] = key
        if "keep_value" in flags and old:
            value = old.value
        code = self.write(key, value, ttl_ms, owner, self.ends(ttl_ms))
        return self.result(code, key, old.value if "prev" in flags and old else None,
                           [key] if "prev_item" in flags else [])

    def delete(self, key, prev=False, prev_item=False):
        old = self.state.items.pop(key, None)
        if not old:
            return self.result("not_found", key)
        self.has_changed = True
        return self.result("deleted", key, old.value if prev else None, [key] if prev_item else [])

    def clear(self, key, end=None, prev_item=False):
        items = self.state.items
        keys = sorted(name for name in items if in_range(name, key, end) and not is_spared(items, name))
        for name in keys:
            self.delete(name)
        count = len(keys) + sum(item.owner in keys and not self.is_released(name)
                                for name, item in self.state.items.items())
        return self.result("deleted", None, b"%d" % count, keys if prev_item else [])

    def is_released(self, name):
        """A later operation deletes the key itself, or writes it without its owner."""
        return any(in_range(name, key, options.get("end")) if op == "clear" else
                   key == name and (op == "delete" or (op == "put" and "keep" not in options))
                   for op, key, *_, options in self.operations[len(self.owned):])

    def get(self, key):
        return read(self.state, {"op": "get", "key": key}, self.moment)

    def list(self, key, **options):
        return read_list(self.state, {"key": key, **options})

    def add(self, key, value, ttl_ms=0, owner=b""):
        return self.put(key, value, ttl_ms, owner)._replace(value=key)

    def touch(self, key, ttl_ms=0):
        old = self.state.items.get(key)
        if not old:
            return self.result("not_found", key)
        ttl = ttl_ms or old.ttl
        if ttl and (not old.ttl or ttl < old.ttl):  # it shortens the key's life, and so is a write
            self.write(key, old.value, ttl, old.owner, self.ends(ttl))
        else:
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
    item = state.items.get(key)
    if item is None:
        return None if what in ("value", "owner") else 0
    return {"revision": item.modified, "created": item.created, "version": item.version,
            "value": item.value, "number": item.value, "owner": item.owner}[what]


def judge_key(state, what, key, relation, operand):
    compared = found = look_up(state, what, key)
    if what == "number" and key in state.items:
        try:
            compared = number_of(found)
        except Refused:
            compared = None
    if what in ("value", "number", "owner") and len(found or b"") > FOUND_BYTES:
        found = DROPPED
    return compared is not None and RELATIONS[relation](compared, operand), found if key in state.items else None


def judge(state, condition):
    """(it holds, what was found); of a range, that is the first key that fails."""
    if condition[0] in ("exists", "absent"):
        found = look_up(state, "revision", condition[1])
        return (found > 0) == (condition[0] == "exists"), found or None
    what, key, relation, operand, *options = condition
    if what != "count" and not options:
        return judge_key(state, *condition)
    keys = sorted(name for name in state.items if in_range(name, key, options and options[0]["end"]))
    if what == "count":
        return RELATIONS[relation](len(keys), operand), min(len(keys), operand + 1)  # no more are counted
    judged = [judge_key(state, what, name, relation, operand) for name in keys or [None]]
    return next((one for one in judged if not one[0]), judged[0])


def holds_alone(state, request):
    """The conditions that a request for one key may have."""
    item = state.items.get(request["key"])
    if "if_revision" in request:
        return (item.modified if item else 0) in request["if_revision"]
    return not (("if_absent" in request and item) or ("if_exists" in request and not item))


def holds_fence(state, request):
    return "fence" not in request or 0 < request["fence"][1] == look_up(state, "created", request["fence"][0])


# ---- requests ----------------------------------------------------------------------------------

OPTIONS = ("ttl_ms", "owner", "keep", "prev", "prev_item", "keep_value", "must_exist", "end")
SENDING = ("front", "node", "timeout_ms", "wait_ms", "json", "plain")  # no part of what is asked


def tokens_of(state, request):
    """The fence counts, and so does an equal condition in any case of a txn."""
    named = [request["fence"]] if "fence" in request else []
    case = request.get("txn")
    while isinstance(case, dict):
        named += [(one[1], one[3]) for one in case.get("if", [])
                  if len(one) == 4 and one[0] == "created" and one[2] == "="]
        case = case.get("else")
    return {key for key, token in named if token == look_up(state, "created", key)}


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
    after, results = Change(state, moment, tokens_of(state, request)).run(case.get("then", []))
    return after, Answer("ok", after.revision, 0, 0, 0, None,
                         {"results": results, "operations": case.get("then", []), "branch": ".".join(elses) or "then"})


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
        change = Change(state, moment, tokens_of(state, request))
        after, (result,) = change.run([[request["op"], request["key"], *operand, options]])
        return after, result._replace(revision=after.revision)
    except Refused as refusal:
        return state, Answer(str(refusal), state.revision, 0, 0, 0, None, None)


def without_long_values(answer):
    """As it is kept for a retry. Items count with their size in the client protocol."""
    more = answer.more or {}
    packed = [msgpack.packb([key] if item is None else [key, *item[:6]]) for key, item in more.get("items", [])]
    is_get = answer.code == "ok" and answer.modified
    if sum(map(len, [answer.value or b"", more.get("owner", b""), *packed])) > KEPT_BYTES and (packed or is_get):
        more = {name: value for name, value in more.items() if name not in ("items", "next", "owner")}
        answer = answer._replace(value=None if is_get else answer.value, more={**more, "dropped": True})
    if answer.value is not None and len(answer.value) > KEPT_BYTES:
        answer = answer._replace(value=None, more={**(answer.more or {}), "dropped": True})
    if answer.more and "results" in answer.more:
        results = [without_long_values(result) for result in answer.more["results"]]
        answer = answer._replace(more={**answer.more, "results": results})
    return answer


def is_leased(options):
    return bool(options.get("ttl_ms") or options.get("owner"))


def takes_lock(request):
    """Whether it is a lock request, or waits."""
    case = request.get("txn")
    while isinstance(case, dict):
        if case.get("if") and any(step[0] in ("put", "add") and len(step) > 3 and is_leased(step[3])
                                  for step in case.get("then", [])):
            return True
        case = case.get("else")
    return bool(request.get("wait_ms") or ("if_absent" in request or request.get("if_revision") == [0]) and is_leased(request))


def is_lock_gone(state, request, answer):
    """Whether a stored response reports a lock that has ended since."""
    if answer.code not in ("ok", "created", "updated") or not takes_lock(request):
        return False
    if request["op"] == "txn":
        done = zip(answer.more["operations"], answer.more["results"])
    else:
        done = [([request["op"], request["key"], None, request], answer)]
    return any(step[0] == "put" and len(step) > 3 and is_leased(step[3]) and
               seen(state.items.get(step[1]))[1] != result.created for step, result in done)


def run_once(state, request, moment):
    key = request.get("once", tuple(request.get("session", ())))
    if not key:
        return run_write(state, request, moment)
    asked = {name: value for name, value in request.items() if name not in SENDING}
    if key in state.once:
        first, answer = state.once[key]
        if first != asked and "once" in request:
            return state, Answer("other_request", state.revision, 0, 0, 0, None, None)
        gone = {"gone": True} if is_lock_gone(state, request, answer) else {}
        if any("dropped" in (each.more or {}) for each in (answer, *(answer.more or {}).get("results", ()))):
            answer = answer._replace(code="result_lost")
        return state, answer._replace(more={**(answer.more or {}), "replay": True, **gone})
    after, answer = run_write(state, request, moment)
    if answer.code != "precondition_failed" or "wait_ms" not in request:
        after = after.copy()
        after.once[key] = (asked, without_long_values(answer))
    return after, answer


def is_held(state, request, answer):
    """Whether this answer comes only when the time to wait is over."""
    if "wait_ms" not in request or "if_revision" in request or "replay" in (answer.more or {}):
        return False
    if request["op"] == "list":
        return not answer.more["items"]
    if request["op"] in ("get", "head"):
        return answer.code == ("not_modified" if "unless_revision" in request else "not_found")
    if answer.code != "precondition_failed" or not holds_fence(state, request):
        return False
    if request["op"] != "txn":
        return True
    judged = [condition for condition, holds, _ in answer.more["judged"] if not holds]
    return "else" not in request["txn"] and not any(
        condition[0] in ("revision", "created") and condition[2] == "=" and condition[3] != 0 and
        len(condition) == 4
        for condition in judged)


def read(state, request, moment):
    item = state.items.get(request["key"])
    value = item.value if item and request["op"] == "get" else None
    code = "ok" if item else "not_found"
    if item and item.modified in request.get("unless_revision", ()):
        code, value = "not_modified", None
    if not holds_alone(state, request):
        code, value = "precondition_failed", None
    return Answer(code, state.revision, *seen(item), value, describe(state.items, request["key"], moment))


def folder_of(key, prefix, delimiter):
    """b"": the key counts by itself."""
    return key[:key.find(delimiter, len(prefix)) + 1] if delimiter and key.startswith(prefix) else b""


def read_list(state, request):
    """Keys as (key, item), folders as (folder, None). `after` may be either."""
    prefix, delimiter, after = request["key"], request.get("delimiter"), request.get("after", b"")
    skips_folder = after != b"" and folder_of(after, prefix, delimiter) == after
    found = []
    for key in sorted(state.items):
        item = state.items[key]
        if in_range(key, prefix, request.get("end")) and item.owner == request.get("owned_by", item.owner) and \
                key > after and not (skips_folder and key.startswith(after)):
            folder = folder_of(key, prefix, delimiter)
            entry = (folder, None) if folder else (key, item._replace(value=None) if "keys" in request else item)
            if entry not in found[-1:]:
                found.append(entry)
    limit = request.get("limit", LIST_KEYS)
    more = {"items": found[:limit], "next": len(found) > limit}
    return Answer("ok", state.revision, 0, 0, 0, None, {**more, "count": len(found)} if "count" in request else more)


def read_at(state, request, moment, past):
    """A preferred revision that the store lacks, or that is below `min_revision`, yields the current one."""
    revision = request.get("revision") or request.get("prefer_revision")
    shown, more = state, {"current": state.revision} if revision and state.revision else {}
    if request.get("revision", 0) > state.revision:
        return Answer("future_revision", state.revision, 0, 0, 0, None, more)
    if "prefer_revision" in request and not request.get("min_revision", 0) <= revision <= state.revision:
        more["lost"] = revision
    elif revision:
        shown = State()
        shown.revision, shown.items = revision, past[revision]
    answer = read_list(shown, request) if request["op"] == "list" else read(shown, request, moment)
    return answer._replace(more={**answer.more, **more})


def run(state, request, moment, past):
    """(the state after it, the answer). The moment is (sent, answered), in seconds; `past` has items by revision."""
    if request.get("min_revision", 0) > state.revision:
        return state, Answer("timed_out", state.revision, 0, 0, 0, None, None)
    if request["op"] in ("get", "head", "list"):
        return state, read_at(state, request, moment, past)
    return run_once(state, request, moment)

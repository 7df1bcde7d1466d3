"""Random requests on few keys, so that conditions, owners, life times and retries meet. Each is drawn from a
number of its own and from what is there, so a run can be repeated without some of them.
"""
import random

from model import MARKER, read_list

KEYS = [b"a", b"b", b"h", b"n", b"d/1", b"d/2", b"d/e/3", b"d/e/4", b"e/", b"-/x", b"/z", b"..", b"x/../y",
        b"\x00\xff?%", b'a\x00"\\\n', "käse".encode()]
LONG_KEYS = [b"d/" + b"l" * 1023, b"d/e/" + b"\xff" * 8188]
OWNERS = [b"h", b"a", b"d/1", b"none"]
VALUES = [b"", b"0", b"7", b"-3", b"9223372036854775807", b"-9223372036854775808", b"text", b"\xff\x00",
          b"1.5", b" 1", b"+1", "ä".encode(), b"long" * 300]
PREFIXES = [b"", b"d/", b"d/e/", b"d", b"x/", b"/", b"-/", b"none/"]
FOLDERS = [b"d/", b"d/e/", b"q/", b"x/"]
ENDS = [b"\0", b"b", b"d/2", b"d/e/4", b"d0", b"i"]
AMOUNTS = [1, 1, 2, -1, 0, 10**18, -(10**18)]
LIVES_MS = [3600000, 86400000]
SHORT_MS = (1, 40)
SESSION_RESULTS = 16  # so many of its last writes can be repeated
LONG_MS = 30000  # for an answer: on a busy machine, too, none is unknown
PAST = 40  # revisions before the current one that are read
SHORT_MAX = 3  # keys that may end soon: each doubles what may be there
WEIGHTS = {"put": 28, "get": 10, "head": 3, "delete": 8, "touch": 7, "incr": 8, "add": 4, "clear": 2,
           "list": 10, "page": 3, "txn": 20, "retry": 6}


class Source:
    def __init__(self, seed, nodes, name, session):
        self.seed = seed
        self.nodes = nodes
        self.name = name  # of this run: idempotency keys live on
        self.kept = []  # requests that may be sent again
        self.session = session
        self.sequence = 0  # of the last write in it
        self.page = None  # the next one of an earlier list

    def note_list(self, request, state, past):
        """Other requests come between two pages."""
        revision = request.get("revision") or request.get("prefer_revision") or state.revision
        more = read_list(state, request).more
        if more["next"] and revision in past and "count" not in request:
            self.page = {name: value for name, value in request.items() if name not in ("wait_ms", "min_revision",
                                                                                        "consistency")}
            self.page["after"] = more["items"][-1][0]
            self.page.pop("prefer_revision", None)
            self.page["revision"] = revision

    def draw(self, number, state, past):
        """`past`: the items at each revision of which the model is sure."""
        dice = random.Random(f"{self.seed}/{number}")
        op = dice.choices(list(WEIGHTS), WEIGHTS.values())[0]
        if op == "retry" and self.kept:
            request = dict(dice.choice(self.kept[-SESSION_RESULTS:]))
            if dice.random() < 0.15 and "value" in request:
                request["value"] += b"!"
        elif op == "page" and self.page:
            request, self.page = self.page, None
        else:
            request = Drawing(dice, state, past).request({"retry": "put", "page": "list"}.get(op, op))
            if "once" in request:
                request["once"] = b"%s-%d" % (self.name, number)
                self.kept.append(request)
            elif can_be_in_session(request) and dice.random() < 0.15:
                self.sequence += 1
                request["session"] = [self.session, self.sequence, 0]
                self.kept.append(request)
        if request["op"] == "list":
            self.note_list(request, state, past)
        request["front"] = dice.choice(("http", "zmq"))
        if not can_be_sent(request):
            request["front"] = "zmq" if request["front"] == "http" else "http"
        request["node"] = dice.randrange(self.nodes)
        request.setdefault("timeout_ms", LONG_MS)
        request["plain"] = dice.random() < 0.3
        request["json"] = dice.random() < 0.5 and not (request["op"] == "list" and "keys" in request)
        return request


def can_be_in_session(request):
    return request["op"] in ("put", "delete") and not request.keys() & {"prev", "prev_item", "fence", "wait_ms"} \
        and len(request.get("if_revision", [0])) == 1


def can_be_sent(request):
    """HTTP names folders by their slash; the client protocol compares with one revision, and has sessions."""
    if request["front"] == "http":
        is_folder = b"/" in request.get("key", b"") and request["key"][:2] != b"-/"
        # HTTP reads an `after` like /z as a listed path, unless the list may have that key.
        after = request.get("after", b"")
        is_path = after.startswith(b"/") and not (after.startswith(request["key"]) and "end" not in request)
        return "session" not in request and not is_path and (is_folder or request["op"] not in ("clear", "add"))
    return len(request.get("if_revision", [0])) == 1 and \
        not (request["op"] in ("get", "head") and request.keys() & {"if_revision", "if_exists"}) and \
        not request.get("is_count")


class Drawing:
    def __init__(self, dice, state, past):
        self.dice = dice
        self.state = state
        self.past = past
        self.short = sum(0 < item.ttl <= SHORT_MS[1] for item in state.items.values())

    def chance(self, share):
        return self.dice.random() < share

    def key(self):
        there = sorted(self.state.items)
        if self.chance(0.005):
            return b"q/%020d" % (self.state.revision + self.dice.randrange(20))
        if self.chance(0.01):
            return self.dice.choice(LONG_KEYS)
        return self.dice.choice(there if there and self.chance(0.5) else KEYS)

    def revision(self, key, field="modified"):
        """Mostly the right one."""
        item = self.state.items.get(key)
        right = getattr(item, field) if item else 0
        return right if self.chance(0.7) else max(1, right + self.dice.choice((-1, 1)))

    def life(self):
        if self.short < SHORT_MAX and self.chance(0.4):
            self.short += 1
            return self.dice.randint(*SHORT_MS)
        return self.dice.choice(LIVES_MS)

    def value(self):
        return self.dice.choice(VALUES) if self.chance(0.7) else b"%d" % self.dice.randrange(1000)

    # ---- operations ----

    def operation(self, op):
        """(key, value or amount if op has one, options)"""
        options = {}
        if op == "put" and self.chance(0.04):  # it makes a lock of that key
            lock = self.dice.choice([b"a", b"d/1", b"d/2"])
            return [lock + MARKER, b""], {"owner": lock}
        if op in ("put", "add", "touch", "incr") and self.chance(0.3):
            options["ttl_ms"] = self.life()
        if op in ("put", "add") and self.chance(0.25):
            options["owner"] = self.dice.choice(OWNERS)
        if op == "put" and self.chance(0.2):
            options["keep"] = True
        for flag in ("keep_value", "must_exist"):
            if op == "put" and self.chance(0.1):
                options[flag] = True
        if op in ("put", "delete") and self.chance(0.2):
            options["prev"] = True
        elif op in ("put", "delete", "clear") and self.chance(0.25):
            options["prev_item"] = True
        if op == "list":
            options = self.page_options()
            return [options.pop("key")], options
        if op == "clear" and self.chance(0.4):
            return [self.dice.choice((b"d/", b"d/2", b"d/e/4", b"x/"))], {**options, "end": self.dice.choice(ENDS)}
        if op == "clear":
            return [self.dice.choice(FOLDERS)], options
        if op == "add":
            return [self.dice.choice(FOLDERS), self.value()], options
        if op == "incr":
            return [b"n" if self.chance(0.6) else self.key(), self.dice.choice(AMOUNTS)], options
        return [self.key()] + ([self.value()] if op == "put" else []), options

    def request(self, op):
        if op == "list":
            return self.listing()
        if op == "txn":
            request = {"op": op, "txn": self.txn()}
        elif op in ("get", "head"):
            request = {"op": op, "key": self.key()}
            if self.chance(0.3):
                request["unless_revision"] = [self.revision(request["key"])]
        else:
            (key, *operand), options = self.operation(op)
            request = {"op": op, "key": key, **options}
            if operand:
                request["amount" if op == "incr" else "value"] = operand[0]
        if op not in ("txn", "add", "clear") and "unless_revision" not in request:
            self.add_condition(request)
        if op in ("get", "head"):
            if self.chance(0.2):
                request["min_revision"] = max(0, self.state.revision - self.dice.randrange(3))
            elif self.chance(0.05):
                request.update(min_revision=self.state.revision + 1, timeout_ms=2)
            elif self.chance(0.2):
                self.make_local(request)
            if self.chance(0.25):
                self.make_past(request)
        elif self.chance(0.15):
            there = request["key"] if request.get("key") in self.state.items and self.chance(0.6) else self.key()
            request["fence"] = (there, self.revision(there, "created"))
        is_single = len(request.get("if_revision", [0])) == 1
        if op not in ("get", "head") and self.chance(0.2) and is_single:
            request["once"] = b""
        if op not in ("add", "clear"):
            self.maybe_wait(request)
        return request

    def maybe_wait(self, request):
        if not request.keys() & {"consistency", "revision", "prefer_revision"} and self.chance(0.06):
            request["wait_ms"] = self.dice.randint(1, 60)

    def make_past(self, request):
        now = self.state.revision
        known = [revision for revision in range(max(1, now - PAST), now + 1) if revision in self.past]
        option = "revision" if self.chance(0.7) else "prefer_revision"
        request[option] = self.dice.choice(known) if known and self.chance(0.9) else now + 1000

    def make_local(self, request):
        """Any node has all that was answered, if it is asked for that revision."""
        request.update(consistency="local", min_revision=self.state.revision)

    def add_condition(self, request):
        op, key = request["op"], request["key"]
        kind = self.dice.choice(("if_absent", "if_exists", "if_revision", None, None, None))
        if kind == "if_revision":
            request[kind] = [self.revision(key)]
            if op not in ("get", "head") and self.chance(0.2):
                request[kind].append(self.revision(key))
        elif kind == "if_exists" or (kind and op == "put"):
            request[kind] = True

    def page_options(self):
        options = {"key": self.dice.choice(PREFIXES)}
        if self.chance(0.25):
            options["delimiter"] = b"/"
        else:
            if self.chance(0.3):
                options.update(key=self.dice.choice(PREFIXES + KEYS), end=self.dice.choice(ENDS))
            if self.chance(0.2):
                options["count"] = True
        if self.chance(0.15):
            options.update(key=b"", owned_by=self.dice.choice(OWNERS))
        if self.chance(0.5):
            options["limit"] = self.dice.randint(1, 4)
        if self.chance(0.25):
            options["after"] = self.key()
        if self.chance(0.3):
            options["keys"] = True
        return options

    def listing(self):
        if self.chance(0.1):
            return {"op": "list", "key": self.dice.choice(PREFIXES), "is_count": True}
        request = {"op": "list", **self.page_options()}
        if self.chance(0.2):
            self.make_local(request)
        if self.chance(0.25):
            self.make_past(request)
        self.maybe_wait(request)
        return request

    # ---- txn ----

    def condition(self):
        condition = self.key_condition()
        if len(condition) == 4 and self.chance(0.25):
            condition.append({"end": self.dice.choice(ENDS)})
        return condition

    def key_condition(self):
        what = self.dice.choice(("exists", "absent", "revision", "created", "version", "count", "value",
                                 "owner", "number"))
        key = self.key()
        if what in ("exists", "absent"):
            return [what, key]
        relation = self.dice.choice(("=", "=", "!=", "<", ">"))
        item = self.state.items.get(key)
        if what == "count":
            return [what, self.dice.choice(PREFIXES), relation, self.dice.randrange(5)]
        if what == "number":
            return [what, b"n" if self.chance(0.5) else key, relation, self.dice.choice(AMOUNTS)]
        if what == "value":
            return [what, key, relation, item.value if item and self.chance(0.6) else self.value()]
        if what == "owner":
            return [what, key, relation, item.owner if item and self.chance(0.6) else b"h"]
        operand = self.revision(key, {"revision": "modified"}.get(what, what))
        if what == "version" and operand == 0 and relation in "=>":  # answers name it so
            return ["absent" if relation == "=" else "exists", key]
        return [what, key, relation, operand]

    def operations(self):
        ops = self.dice.choices(("put", "delete", "touch", "incr", "add", "clear", "get", "list"),
                                (8, 4, 2, 3, 1, 2, 4, 4), k=self.dice.randint(0, 4))
        drawn = []
        for op in ops:
            arguments, options = self.operation(op)
            drawn.append([op, *arguments, options])
            if op == "add" and self.chance(0.5):  # another one to the same folder
                drawn.append([op, arguments[0], self.value(), {}])
        return drawn

    def txn(self, depth=0):
        case = {"if": [self.condition() for _ in range(self.dice.choice((0, 1, 1, 2, 3)))],
                "then": self.operations()}
        if depth < 3 and self.chance(0.4):
            case["else"] = self.txn(depth + 1) if self.chance(0.5) else self.operations()
        return case

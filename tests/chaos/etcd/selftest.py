"""Falsifies the record of a good run in one way at a time. The checker must find each."""
import pickle

from checker import Checker
from cluster import now
from messages import ALL


def third_op(record, is_wanted):
    return [op for op in record.ops if op["outcome"] == "ok" and is_wanted(op)][2]


def some_put(record):
    return third_op(record, lambda op: op["kind"] == "put" and op["request"]["key"].startswith(b"k/"))


def some_events(record, is_wanted=bool):
    """Returns the list of what a watch got, and the index of events in it that further responses follow."""
    return next((watch["got"], at) for watch in record.watches if watch["request"]["key"] != ALL["key"]
                for at, (kind, content, _) in enumerate(watch["got"][:-2]) if kind == "events" and is_wanted(content))


def lost_write(record):
    some_put(record)["request"]["value"] = b"lost"


def false_refusal(record):
    some_put(record).update(outcome="no", error="etcdserver: no leader")


def stale_read(record):
    third_op(record, lambda op: op["kind"] == "range" and not op["request"].get("serializable"))["sent"] = now()


def wrong_past(record):
    third_op(record, lambda op: op["request"].get("revision") and op["result"][0])["result"][0].pop()


def missed_event(record):
    got, at = some_events(record)
    del got[at]


def doubled_event(record):
    got, at = some_events(record)
    got.insert(at, got[at])


def early_progress(record):
    got, at = some_events(record)
    got.insert(at, ("progress", got[at][1][-1][0], 0))


def wrong_prev_kv(record):
    got, at = some_events(record, lambda events: events[0][3])
    events = got[at][1]
    events[0] = (*events[0][:3], events[0][3]._replace(value=b"?"))


def early_expiry(record):
    for op in record.ops:
        if op["kind"] in ("grant", "renew"):
            op["sent"] += 60


def two_holders(record):
    record.holds[0] = record.holds[0]._replace(ended=now())


def lost_lock(record):
    record.holds[0] = record.holds[0]._replace(first=[])


FALSIFICATIONS = [lost_write, false_refusal, stale_read, wrong_past, missed_event, doubled_event, early_progress,
                  wrong_prev_kv, early_expiry, two_holders, lost_lock]


def find_misses(record):
    """Returns a violation for each falsification that the checker misses."""
    misses, packed = [], pickle.dumps(record)
    for falsify in FALSIFICATIONS:
        false_record = pickle.loads(packed)
        falsify(false_record)
        promises = sorted({violation[0] for violation in Checker(false_record).violations})
        print(f"self-test {falsify.__name__}: {', '.join(promises) or 'NOT FOUND'}")
        misses += [] if promises else [("the checker has missed a falsification", falsify.__name__)]
    return misses

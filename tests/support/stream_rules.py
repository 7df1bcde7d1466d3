"""The boundaries of the messages in etcd's streams (N6). A test that joins messages does it here, so that it checks them too."""
import hashlib

from grpc_client import Message

ALL_WATCHES = -1
HASH_BYTES = 32
RECEIVED_BYTES_MAX = 4 << 20  # the default of gRPC clients


def require(holds, rule):
    if not holds:
        raise AssertionError(f"a stream breaks its rule: {rule}")


def join_range(responses):
    """Returns the RangeResponse that these RangeStreamResponses make up. Both are Messages."""
    pieces = [response.part(1) for response in responses]
    require(pieces and pieces[-1].revision > 0, "the last message has the revision")
    require(all(set(piece.fields) == {2} for piece in pieces[:-1]), "the other messages have pairs, and nothing else")
    require(len(pieces) == 1 or 2 in pieces[-1].fields, "the last pairs come with the header")
    require(all(len(piece.data) < RECEIVED_BYTES_MAX for piece in pieces), "a message is below 4 MiB")
    return Message(b"".join(piece.data for piece in pieces))


def join_snapshot(parts):
    """Returns the file with its hash, from each message's blob and remaining bytes."""
    data = b"".join(blob for blob, _ in parts)
    require(parts[-1] == (hashlib.sha256(data[:-HASH_BYTES]).digest(), 0), "the hash has the last message to itself")
    left = len(data) - HASH_BYTES
    for blob, remaining in parts[:-1]:
        left -= len(blob)
        require(0 < len(blob) < RECEIVED_BYTES_MAX and remaining == left, "a message has data, and counts the data after it")
    return data


class WatchRules:
    """Follows one Watch stream."""

    def __init__(self):
        self.reached = {}  # by watch id: the revision up to which the watch is complete
        self.fragment = None  # the watch id and revision of the previous response, if that was a fragment

    def check(self, watch, revision, changes, created, canceled, fragment):
        """Takes the fields of the next response. `changes` has the revision of each event."""
        if self.fragment:
            require(canceled and watch == self.fragment[0] or changes and (watch, revision) == self.fragment,
                    "a fragment is followed by more events under the same header, or by the end of its watch")
        self.fragment = (watch, revision) if fragment else None
        require(changes or not fragment, "a fragment has events")
        require(not changes or not (created or canceled), "a response that creates or cancels has no events")
        if canceled:
            require(not created or watch == ALL_WATCHES, "a refusal has no watch id")
            self.reached.pop(watch, None)
        elif created:
            require(watch not in self.reached and revision > 0, "a watch is created once, at a revision")
            self.reached[watch] = 0
        else:
            for each in list(self.reached) if watch == ALL_WATCHES and not changes else [watch]:
                self.advance(each, revision, changes, fragment)

    def advance(self, watch, revision, changes, fragment):
        require(watch in self.reached, "events and progress come between `created` and `canceled`")
        require(not changes or changes[0] > self.reached[watch], "only fragments split a revision, and no event follows its progress")
        order = [self.reached[watch], *changes, revision]
        require(order == sorted(order), "revisions rise, up to that of the header")
        if not fragment:
            self.reached[watch] = changes[-1] if changes else revision

    def follow(self, response):
        """Checks a WatchResponse that is a Message, and returns it."""
        watch = response[2] - 2**64 if response[2] >= 2**63 else response[2]
        changes = [event.part(2)[3] for event in response.all(11)]
        self.check(watch, response.revision, changes, response[3], response[4], response[7])
        return response

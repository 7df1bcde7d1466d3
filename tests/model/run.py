#!/usr/bin/python3
"""run.py [--seed N] [--requests N] [--seconds N] HTTP,ZEROMQ...: random requests to the nodes of a cluster that
nobody else uses, one after another; each answer must be the model's. The keys that are there are deleted first.

What differs is shown with the requests that lead to it, as few of them as found quickly. Closes with `N passed,
N failed`.
"""
import argparse
import collections
import itertools
import os
import sys
import time

from fronts import Http, ZeroMq
from model import State, is_held, run
from drawing import Source
from watchers import Watchers, WrongCopy

EARLY_S = 0.002  # the cluster counts milliseconds
LATE_S = 20  # a busy machine may delete late; meanwhile the key is there
STATES_MAX = 5000
SHORTEN_S = 30
SHOWN = 25  # requests, at the end
SHOWN_FIRST = 6  # of the whole run
MOVE_REQUESTS = 100  # after so many the watcher asks another node


class Difference(Exception):
    pass


def expirations(state, sent, answered):
    """The states that may have come of this one, as life times end: those due at one moment end in one revision."""
    due = [key for key, item in state.items.items() if item.ends and item.ends[0] - EARLY_S <= answered]
    overdue = {key for key in due if state.items[key].ends[1] + LATE_S < sent}
    for count in range(len(due) + 1):
        for ended in itertools.combinations(due, count):
            if not overdue.issubset(ended):
                continue
            after = state
            if ended:
                after = state.copy()
                after.remove(ended)
            yield after
            for _ in ended[1:]:
                after = after.copy()
                after.revision += 1
                yield after


class Player:
    """Plays requests and follows all states that the answers allow."""

    def __init__(self, addresses):
        self.addresses = [tuple(address.split(",")) for address in addresses]
        self.fronts = [{"http": Http(http), "zmq": ZeroMq(zeromq)} for http, zeromq in self.addresses]
        self.watchers = None
        self.runs = 0
        self.checked = 0  # revisions of which watchers were told
        self.counts = collections.Counter()

    def clear(self):
        front = self.fronts[0]["zmq"]
        for key, _, _, created, *_ in front.ask({"op": "list", "key": b""})[1][5] or []:  # a clear skips locks
            front.ask({"op": "delete", "key": key, "fence": (key, created)})
        front.ask({"op": "clear", "key": b"", "all": True})
        _, answer = front.ask({"op": "list", "key": b""})
        if answer[0] != "ok" or answer[5]:
            raise Difference(f"keys are left after all were deleted: {answer}")
        state = State()
        state.revision = answer[1]
        return [state]

    def step(self, states, request):
        front = self.fronts[request["node"]][request["front"]]
        sent, got = front.ask(request)
        answered = time.monotonic()
        self.last = got
        kept, expected = {}, []
        for state in states:
            for before in expirations(state, sent, answered):
                after, answer = run(before, request, (sent, answered), self.watchers.history.states)
                is_early = is_held(before, request, answer) and \
                    answered - sent < request["wait_ms"] / 1000 - EARLY_S
                expected.append(front.expect(request, answer))
                if is_early:
                    expected[-1] = "no answer yet"
                if expected[-1] == got:
                    kept.setdefault(after.identity(), (before, after))
        if not kept or len(kept) > STATES_MAX:
            raise Difference("got      %s\nexpected %s" %
                             (got, "\n      or ".join(dict.fromkeys(map(str, expected[:8])))))
        if len(kept) == 1:  # nothing else can have happened
            for state in next(iter(kept.values())):
                self.watchers.history.note(state)
        return [after for _, after in kept.values()]

    def play(self, seed, numbers, until=None):
        """(what was played: number, request, answer; the difference or None)"""
        self.runs += 1
        states = self.clear()
        _, (_, *_, info) = self.fronts[0]["zmq"].ask({"op": "session"})
        source = Source(seed, len(self.fronts), b"%d-%d" % (os.getpid(), self.runs), info["session"])
        played = []
        self.watchers = Watchers(self.addresses)
        try:
            for number in numbers:
                if until is not None and time.monotonic() > until:
                    break
                request = source.draw(number, states[0], self.watchers.history.states)
                played.append([number, request, None])
                self.counts[request["op"]] += 1
                states = self.step(states, request)
                played[-1][2] = self.last
                self.watchers.look(has_to_move=number % MOVE_REQUESTS == MOVE_REQUESTS - 1)
                if number % 8 == 0 and any(0 < item.ttl < 1000 for item in states[0].items.values()):
                    time.sleep(0.02)
            self.watchers.finish(states[0].revision)
        except (Difference, WrongCopy) as difference:
            return played, difference
        finally:
            self.checked += sum(watcher.copy.checked for watcher in self.watchers.all)
            self.watchers.close()
        return played, None


def shorten(player, seed, played, difference):
    """Leaves out halves, quarters and so on, as long as something still differs."""
    until = time.monotonic() + SHORTEN_S
    size = len(played) // 2
    while size > 0 and time.monotonic() < until:
        at = 0
        while at < len(played) - 1 and time.monotonic() < until:
            numbers = [number for number, *_ in played[:at] + played[at + size:]]
            fewer, other = player.play(seed, numbers, until)
            if other:
                played, difference = fewer, other
            else:
                at += size
        size //= 2
    return played, difference


def show(played):
    for number, request, answer in played:
        print(f"  {number} {request}\n      {answer}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=1 << 40)
    parser.add_argument("--seconds", type=float)
    parser.add_argument("nodes", nargs="+", metavar="HTTP,ZEROMQ")
    arguments = parser.parse_args()
    player = Player(arguments.nodes)
    started = time.monotonic()
    until = started + arguments.seconds if arguments.seconds else None
    played, difference = player.play(arguments.seed, range(arguments.requests), until)
    took = time.monotonic() - started
    print(f"seed {arguments.seed}: {len(played)} requests in {took:.1f} s:",
          ", ".join(f"{count} {op}" for op, count in player.counts.most_common()) +
          f"; copies of watchers compared {player.checked} times")
    if difference:
        print(f"FAIL an answer is not the model's; --seed {arguments.seed} --requests {len(played)}")
        print(difference)
        show(played[-SHOWN_FIRST:])
        played, difference = shorten(player, arguments.seed, played, difference)
        print(f"\nthe same or another difference after {len(played)} requests:")
        show(played[-SHOWN:])
        print(difference)
    print("%d passed, %d failed" % (not difference, bool(difference)))
    return 1 if difference else 0


if __name__ == "__main__":
    sys.exit(main())

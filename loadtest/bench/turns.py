"""Compares systems in paired turns, because a virtual machine's speed changes more than the systems differ.

A turn is a short load on one system, and a round gives each system one turn. Turns of one round run under nearly the same
conditions, so their ratio is steadier than either figure."""
import math
import os
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Callable, Generic, Sequence, TypeVar

STEAL_MAX = 0.05  # of the cores' time in a turn. The kernel counts in steps of 10 ms, so it cannot be much lower
ROUNDS_PER_REPEAT = 3  # bounds the time on a host with constant steal time

T = TypeVar("T")


@dataclass
class Tally:
    """Numbers of rounds."""
    kept: int = 0
    stolen: int = 0  # kept despite steal time
    dropped: int = 0

    def __str__(self) -> str:
        return f"{self.kept} rounds kept, {self.stolen} of them despite steal time, {self.dropped} dropped"


@dataclass
class Round(Generic[T]):
    results: dict[str, T]  # by system
    steal: float  # of its worst turn


def read_clocks() -> tuple[float, float]:
    """The time, and the time for which the host has withheld an average core of ours, in seconds."""
    cores = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    lines = map(str.split, Path("/proc/stat").read_text().splitlines())
    ticks = sum(int(fields[8]) for fields in lines if fields[0] in cores)
    return time.monotonic(), ticks / os.sysconf("SC_CLK_TCK") / len(cores)


def order(systems: Sequence[str], number: int) -> list[str]:
    """Every other round mirrors the one before, which cancels a drift. Rotation gives each system each place."""
    first = number // 2 % len(systems)
    rotated = [*systems[first:], *systems[:first]]
    return rotated[::-1] if number % 2 else rotated


def take_turns(systems: Sequence[str], turn: Callable[[str], T], count: int, tally: Tally,
               clocks: Callable[[], tuple[float, float]] = read_clocks) -> list[dict[str, T]]:
    """Returns `count` rounds. Steal time in one turn drops the whole round, so that the turns stay paired.
    Only steal time decides which rounds stay, never a result."""
    def play(number: int) -> Round[T]:
        played: Round[T] = Round({}, 0)
        for system in order(systems, number):
            begun, stolen_before = clocks()
            played.results[system] = turn(system)
            ended, stolen = clocks()
            played.steal = max(played.steal, (stolen - stolen_before) / (ended - begun))
        return played

    rounds = [play(number) for number in range(count)]
    for _ in range(count // ROUNDS_PER_REPEAT):
        worst = max(range(count), key=lambda number: rounds[number].steal)
        if rounds[worst].steal <= STEAL_MAX:
            break
        rounds[worst] = min(rounds[worst], play(worst), key=lambda each: each.steal)
        tally.dropped += 1
    tally.kept += count
    tally.stolen += sum(each.steal > STEAL_MAX for each in rounds)
    return [each.results for each in rounds]


def pair_ratios(firsts: Sequence[float], seconds: Sequence[float]) -> list[float]:
    """A system that stalled for a whole turn has lost that round, and the median must count it."""
    if not any(seconds):
        return []
    return [first / second if second else math.inf for first, second in zip(firsts, seconds) if first or second]

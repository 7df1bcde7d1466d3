"""The tests of turns.sh."""
import itertools
import sys
import unittest
from pathlib import Path
from statistics import median
from typing import Callable

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "loadtest/bench"))
from turns import Tally, order, pair_ratios, take_turns  # noqa: E402

RATES = {"new": 1200, "old": 1000}
ROUNDS = 12


class Machine:
    """A turn takes a second. Speed and steal time are functions of the turn's number."""

    def __init__(self, speed: Callable[[int], float] = lambda _: 1, steal: Callable[[int], float] = lambda _: 0) -> None:
        self.speed, self.steal = speed, steal
        self.turns: list[str] = []
        self.stolen = 0.0
        self.tally = Tally()
        rounds = take_turns(list(RATES), self.turn, ROUNDS, self.tally, lambda: (len(self.turns), self.stolen))
        self.ratios = pair_ratios(*([each[system] for each in rounds] for system in RATES))

    def turn(self, system: str) -> float:
        number = len(self.turns)
        self.turns.append(system)
        self.stolen += self.steal(number)
        return RATES[system] * self.speed(number) * (1 - self.steal(number))


class Pairing(unittest.TestCase):
    def test_a_drift_to_a_third_of_the_speed_cancels(self) -> None:
        self.assertAlmostEqual(median(Machine(speed=lambda turn: 0.95 ** turn).ratios), 1.2, delta=0.005)

    def test_a_jump_of_the_speed_spoils_only_its_round(self) -> None:
        self.assertEqual(Machine(speed=lambda turn: 1 if turn < 11 else 2).ratios.count(1.2), ROUNDS - 1)

    def test_each_system_goes_first_equally_often(self) -> None:
        self.assertEqual(Machine().turns[::2].count("new"), ROUNDS / 2)

    def test_three_systems_get_every_order(self) -> None:
        self.assertCountEqual([tuple(order("abc", number)) for number in range(6)], itertools.permutations("abc"))

    def test_a_stolen_turn_is_repeated_with_its_partner_in_the_same_order(self) -> None:
        machine = Machine(steal=lambda turn: 0.5 * (turn == 3))
        self.assertEqual(machine.ratios, [1.2] * ROUNDS)
        self.assertEqual(machine.turns[2 * ROUNDS:], machine.turns[2:4])
        self.assertEqual(machine.tally, Tally(kept=ROUNDS, dropped=1))

    def test_a_slow_turn_without_steal_time_stays(self) -> None:
        machine = Machine(speed=lambda turn: 0.5 if turn == 0 else 1)
        self.assertEqual((machine.ratios[0], machine.tally), (0.6, Tally(kept=ROUNDS)))

    def test_endless_steal_time_is_bounded_and_reported(self) -> None:
        machine = Machine(steal=lambda _: 0.25)
        self.assertEqual((len(machine.turns), machine.tally), (32, Tally(kept=ROUNDS, stolen=ROUNDS, dropped=4)))

    def test_a_stall_loses_the_round_for_either_system(self) -> None:
        self.assertEqual(pair_ratios([0, 4, 4], [2, 2, 0]), [0, 2, float("inf")])


result = unittest.main(exit=False).result
failed = len(result.failures) + len(result.errors)
print(f"{result.testsRun - failed} passed, {failed} failed")
sys.exit(failed > 0)

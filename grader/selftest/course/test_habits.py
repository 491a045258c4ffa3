"""Points follow harm, also in a solution that has several faults at once.

solution/selftest/habits/ holds a solution of labs 2, 3 and 5 with a design of
its own, and patches that give it habits seen in students' code. A model wrote
both, and labelled the harm. The patches of one lab can be combined. Those of
lab 4 change the reference solution, one at a time.
"""

import argparse
import functools
import io
import pathlib
import random
import unittest

from conclave.bugs import hunt, patch, planted, prices
from conclave.course import discover
from conclave.reports.report import Report
from full_run import IS_FULL
from paths import ROOT, SOLVED

SLOW = 53
HABITS = SOLVED / "habits"
LABS = {"election": "2-election", "replication": "3-replication",
        "persistence": "4-persistence", "kv": "5-kv"}
OWN_DESIGNS = ("election", "replication", "kv")
SEEDS = range(5 if IS_FULL else 1)
SAMPLE = ("vote-reply-has-earlier-term", "heartbeat-clears-vote",
          "commits-old-terms", "no-no-op", "one-image",
          "old-request-is-a-repeat")


def habits_of(lab):
    """Returns each habit's class of harm, by name."""
    return {path.stem: path.read_text().split()[1]
            for path in sorted((HABITS / LABS[lab]).glob("*.patch"))}


def solution_with(lab, habits):
    directory = LABS[lab]
    files = {path.name: "" if lab in OWN_DESIGNS else path.read_text()
             for path in (ROOT / "solution" / directory).glob("*.[ch]")}
    for path in (HABITS / directory).glob("*.[ch]"):
        files[path.name] = path.read_text()
    for habit in habits:
        text = (HABITS / directory / f"{habit}.patch").read_text()
        for change in patch.parse(text):
            name = pathlib.PurePath(change.path).name
            files[name] = change.apply(files[name])
    return planted.Design(f"habits-{lab}", lab, "", "", tuple(
        patch.NewText(f"solution/{directory}/{name}", text)
        for name, text in files.items()))


class QuietHunt(hunt.Hunt):
    def _shows_report(self, bugs):
        return False


@functools.lru_cache(maxsize=None)
def price(lab, *habits):
    options = argparse.Namespace(seed=1, first_seeds=1, jobs=1, world="sim",
                                 seeds=0.03, processes=False)
    catch, = QuietHunt(ROOT, discover.load_all(ROOT / "labs"), options,
                       Report(io.StringIO())).run([solution_with(lab, habits)])
    assert not catch.troubles, catch.troubles
    return catch.cost


class Habits(unittest.TestCase):
    def test_any_minor_habit_beats_any_unsafe_one(self):
        allowed = {planted.MINOR: range(1, 13), planted.STALLS: range(1, 101),
                   planted.UNSAFE: range(15, 101), "none": [0]}
        for lab in LABS:
            for habit, harm in habits_of(lab).items():
                if IS_FULL or habit in SAMPLE:
                    self.assertIn(price(lab, habit), allowed[harm], habit)

    def test_repairing_a_habit_never_lowers_the_score(self):
        for lab in OWN_DESIGNS if IS_FULL else ["election"]:
            for seed in SEEDS:
                rng = random.Random(seed)
                habits = rng.sample(list(habits_of(lab)), rng.randint(3, 5))
                costs = [price(lab, *sorted(habits[repaired:]))
                         for repaired in range(len(habits) + IS_FULL)]
                with self.subTest(habits):
                    self.assertEqual(costs, sorted(costs, reverse=True))

    def test_minor_habits_hide_no_unsafe_one(self):
        """The replies' wrong terms come first in every run."""
        minor = "candidate-ignores-equal-term", "vote-reply-has-earlier-term"
        kept = 100 - price("election", *minor)
        self.assertLessEqual(
            100 - price("election", *minor, "heartbeat-clears-vote"),
            0.85 * kept)

    def test_reads_through_the_log_cost_the_ten_points_of_the_assignment(self):
        self.assertEqual(price("kv", "reads-through-the-log"), 10)

    def test_the_summary_counts_inverted_pairs(self):
        self.assertEqual(
            prices.summary([("unsafe", 20), ("unsafe", 4), ("minor", 4),
                            ("minor", 16)]),
            ["Prices, unsafe: median 12, from 4 to 20; "
             "1 of 2 (50%) cost at least 15.",
             "Prices, minor: median 10, from 4 to 16; "
             "1 of 2 (50%) cost at most 15.",
             "Inverted pairs: 1 of 4 (25%), in which an unsafe bug costs "
             "less than a minor one."])

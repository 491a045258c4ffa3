"""Proves that every seeded bug can be planted and built, and is told apart
from the reference, and every right design with them; that catches and costs are
counted.

Whether the bugs are caught, and the designs acquitted, is for
`grader/grade --bug all` to say.
"""

import argparse
import dataclasses
import pathlib
import tempfile
import unittest
from unittest import mock

from paths import ROOT

SOLUTION = ROOT / "solution"
BUGS = SOLUTION / "bugs"

from conclave.bugs import hunt, kill_table, planted as bugs
from conclave.common.failure import FAILED, PASSED
from conclave.course import discover
from conclave.engine.trial import Trial
from made_results import made_result

SLOW = 6


def trial_of(seeds, seed):
    """Nothing that could run."""
    return Trial(argparse.Namespace(plan=""), "rpc/a", "own", ROOT, ROOT, seed,
                 "", False, False, False, seeds=seeds)


class Counting(unittest.TestCase):
    def setUp(self):
        self.bug = bugs.Bug("a-bug", "7", "rpc", "LIVE", "It is wrong.",
                            "Any.", ("rpc/one", "rpc/two"), "", ())

    def result(self, name, status, **more):
        return {"name": name, "status": status, "rule": "a rule",
                "world": "real", "seeds": 1, "seconds": 2.0, **more}

    def catch(self, *statuses):
        return bugs.Catch(self.bug, [[
            self.result("rpc/one", one), self.result("rpc/two", "failed")]
            for one in statuses])

    def test_prices_are_compared_per_100_points_of_the_lab(self):
        catch = self.catch("failed")
        catch.bug, catch.cost = dataclasses.replace(self.bug, harm="unsafe"), 9
        lines = kill_table.closing([catch, catch], [], {self.bug.stage: 50})
        self.assertIn("Prices, unsafe: median 18,", " ".join(lines))

    def test_the_first_test_decides(self):
        self.assertTrue(self.catch("failed").always)
        self.assertTrue(self.catch("crashed", "timeout").always)
        catch = self.catch("failed", "passed")
        self.assertFalse(catch.always)
        self.assertEqual((catch.caught, catch.runs), (1, 2))
        self.assertEqual(catch.others(), {"rpc/two": (2, 2)})
        self.assertIn("1 of 2", kill_table.line(catch))
        self.assertIn("MISSED", kill_table.line(self.catch("passed")))

    def test_a_test_that_was_not_run_has_caught_nothing(self):
        catch = bugs.Catch(self.bug, [[self.result(
            "rpc/one", "failed", needs="rpc/two")]])
        self.assertEqual(catch.caught, 0)

    def test_no_verdict_is_no_catch(self):
        catch = self.catch("failed")
        catch.troubles.append("seed 2: the grader came to no results")
        self.assertFalse(catch.always)
        self.assertIn("no verdict", kill_table.line(catch))
        self.assertFalse(bugs.Catch(self.bug).always)

    def test_one_of_two_worlds_is_enough(self):
        catch = bugs.Catch(self.bug, [[
            self.result("rpc/one", "passed", world="sim"),
            self.result("rpc/one", "failed", world="real", seconds=9.0)]])
        self.assertTrue(catch.always)
        self.assertEqual(catch.seconds(), 9.0)

    def test_the_table_holds_all(self):
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            left = bugs.Bug("b-bug", "8", "rpc", "ES", "Is wrong too.", "Any.",
                            (), "It cannot be.", ())
            kill_table.write(folder, "grader/grade --bug all",
                             [self.catch("failed")], [self.bug, left])
            text = (folder / "kill-table.md").read_text()
        self.assertIn("| 7 | a-bug | LIVE | `rpc/one` | caught | a rule | - | real | 1 | 2.00 |", text)
        for part in ("`grader/grade --bug all`", "1 of 1 bugs",
                     "8, Is wrong too. It cannot be.", "`rpc/two` (1 of 1)"):
            self.assertIn(part, text)

    def test_a_cost_includes_what_is_not_run(self):
        """Of four tests the second fails, and the third needs it. The fourth has
        held against a rule that the second is about."""
        trials = [argparse.Namespace(name=f"rpc/{name}", spec=argparse.
                                     Namespace(needs=needs, safety=name == "three"))
                  for name, needs in (("one", ()), ("two", ("one",)),
                                      ("three", ("two",)), ("four", ()))]
        results = [made_result(f"rpc/{name}", "", "", "", "own", 10, 1, "",
                               status=status, broken=broken, held=held)
                   for name, status, broken, held in (
                       ("one", PASSED, "", False), ("two", FAILED, "a", False),
                       ("three", PASSED, "", False), ("four", FAILED, "a", True))]
        self.assertEqual(kill_table.cost(trials, results), 20)
        self.assertEqual(kill_table.cost(trials, results, 15), 23)

    def test_a_seed_is_tried_once(self):
        """A test of five seeds, from the first seeds 1 to 4, of which the
        third breaks."""
        for broken, wanted in ((0, [(1, 5), (6, 1), (7, 1), (8, 1)]),
                               (3, [(1, 5), (4, 5)])):
            tried = []

            def once(trial):
                seeds = range(trial.seed, trial.seed + trial.seeds)
                tried.append((trial.seed, trial.seeds))
                return made_result(
                    "rpc/a", "", "", "", "own", 1, replay="",
                    seed=broken if broken in seeds else trial.seed,
                    status=FAILED if broken in seeds else PASSED)

            result = None
            with mock.patch.object(hunt, "_once", once):
                for seed in range(1, 5):
                    result = hunt._run(trial_of(5, seed), result)
            self.assertEqual(tried, wanted)

    def test_options_of_a_grade_are_passed_on(self):
        self.assertEqual(hunt.passed_on(argparse.Namespace()), [])
        self.assertEqual(
            hunt.passed_on(argparse.Namespace(world="sim", processes=True)),
            ["--world", "sim", "--processes"])


@unittest.skipUnless(BUGS.is_dir(), "solution/bugs is missing")
class Planted(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.courses = discover.load_all(ROOT / "labs")
        # This checks headers, and the names of tests.
        cls.known = bugs.load_all(SOLUTION, cls.courses)
        cls.planted = [bug for bug in cls.known if bug.changes]

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def order(self, bug, labs=(), **more):
        options = argparse.Namespace(bug=bug, labs=labs, seed=1, first_seeds=1,
                                     jobs=1, **more)
        with self.assertRaises(hunt.BadOrder) as caught:
            hunt.run(ROOT, self.courses, options, report=None)
        return str(caught.exception)

    def test_orders_that_make_no_sense_are_refused(self):
        self.assertIn("no bug 'no-such-bug'", self.order("no-such-bug"))
        self.assertIn("correct variants of earlier labs, and there are none",
                      self.order("above", labs=["rpc"]))
        self.assertIn("combined with --submission",
                      self.order("all", submission=pathlib.Path("labs")))

    def test_bugs_are_found_by_name_number_and_lab(self):
        def names(*words):
            return [bug.name for bug in bugs.select(self.known, *words)]
        self.assertEqual(names("votes-twice", []), ["votes-twice"])
        self.assertEqual(names("16", []), ["votes-twice"])
        self.assertEqual(len(names("all", [])), len(self.known))
        self.assertEqual(names("16", ["rpc"]), [])

    def test_every_file_is_a_bug(self):
        strays = [path.name for path in BUGS.rglob("*") if path.is_file()
                  and path.suffix != ".patch"
                  and not path.match("survivors*.md")
                  and path.name not in ("README.md", "unguarded.md",
                                        "explored.md", "randomized.md")]
        strays += [path.name for path in SOLUTION.glob("right/*/*")
                   if not path.with_suffix(".patch").is_file()]
        self.assertEqual(strays, [])

    def test_every_patch_is_in_the_directory_of_its_lab(self):
        patches = {path.stem: path for path in SOLUTION.rglob("*.patch")
                   if not path.is_relative_to(SOLUTION / "selftest")}
        self.assertEqual(len(patches), len(self.known))
        self.assertEqual(
            [bug.name for bug in self.known if bug.stage !=
             patches[bug.name].parent.name.partition("-")[2]], [])

    def test_every_bug_of_a_lab_with_safety_tests_has_a_class_of_harm(self):
        labs = {course.lab.name for course in self.courses if course.lab.safety_percent}
        self.assertIn("election", labs)
        self.assertEqual([bug.name for bug in self.known if bug.stage in labs
                          and isinstance(bug, bugs.Bug) and not bug.harm], [])

    def test_the_list_is_covered(self):
        """Lab 1's are 1 to 15 (11 is lab 2's too), lab 2's 16 to 32."""
        numbers = {bug.number for bug in self.known}
        self.assertLessEqual({str(one) for one in range(1, 33)}, numbers)

    def test_a_hunt_runs_from_every_first_seed(self):
        """Two bugs side by side, each built once: the test that must catch
        them from every first seed, the others from the first alone."""
        chosen = [bug for bug in self.planted
                  if bug.name in ("table-grows", "length-believed")]
        lines = []
        catches = hunt.Hunt(ROOT, self.courses, argparse.Namespace(
            bug="some", seed=7, first_seeds=3, jobs=2, world="sim", seeds=None,
            processes=False, no_prices=True),
            argparse.Namespace(line=lines.append)).run(chosen)
        self.assertEqual(sorted(one.bug.name for one in catches),
                         ["length-believed", "table-grows"])
        self.assertEqual(len(lines), 2)
        for catch in catches:
            self.assertEqual((catch.caught, catch.runs, catch.troubles),
                             (3, 3, []))
            self.assertEqual({runs for _, runs in catch.others().values()},
                             {1} if catch.bug.caught_by[1:] else set())

    def test_each_can_be_planted_and_changes_its_stage(self):
        stages = {course.lab.name: course.lab.folder
                  for course in self.courses}
        for bug in self.planted:
            with self.subTest(bug.name):
                into = self.folder / bug.name
                bugs.plant(bug, ROOT, into)
                stage = pathlib.PurePath(bug.changes[0].path).parts[1]
                planted = {path.name for path in into.iterdir()}
                # One in a stage below takes all others along.
                self.assertEqual(planted, {stage} if stage == stages[bug.stage]
                                 else set(stages.values()))
                # A correct variant may also add and remove files.
                new, old = ({(path.name, path.read_text())
                             for path in (top / stage).glob("*.[ch]")}
                            for top in (into, ROOT / "solution"))
                changed = {name for name, _ in new ^ old}
                self.assertEqual(sorted(changed), sorted(
                    pathlib.PurePath(one.path).name for one in bug.changes))

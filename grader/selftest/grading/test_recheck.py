"""A randomized test's failure is rechecked after an edit."""

import io
import pathlib
import random
import tempfile
import unittest
from dataclasses import replace
from unittest import mock

from conclave.bugs import planted
from conclave.command.ordering import remembers_failures
from conclave.common.failure import FAILED, GRADER_ERROR, PASSED
from conclave.course import discover, kit
from conclave.course.results import OWN
from conclave.engine import failure_memory, recheck, explore, reuse
from conclave.engine.failure_memory import Remembered
from conclave.engine.single import SingleTest
from conclave.engine.trial import Trial, blank
from conclave.reports.report import Report
from paths import ROOT
from resolved import settings_of
from sim_world import reference

SLOW = 4
COURSES = discover.load_all(ROOT / "labs", ["election"])


class WithMemory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.course, self.spec, _, _ = discover.find(COURSES,
                                                     "election/swarm:1")

    def trial(self, **changes):
        return replace(Trial(
            spec=self.spec, name="election/swarm", stack=OWN, seed=1,
            binary=self.directory, proxy=self.directory, raft=True,
            replay="--replay election/swarm:1", sanitized=False, trace=False,
            world="sim", seeds=self.spec.seeds,
            memory=self.directory / "memory" / "swarm"), **changes)


class Seeds(WithMemory):
    """A model replaces the simulator: the code is a set of failing seeds."""

    def grade(self, trial, failing, status=FAILED):
        self.ran = []

        def run_once(run):
            result = blank(run).with_verdict(status=PASSED)
            for seed in range(run.seed, run.seed + run.seeds):
                self.ran.append(seed)
                if seed in failing:
                    result = result.with_execution(seed=seed)
                    result = result.with_verdict(status=status)
                    break
            return result.with_execution(seeds=self.ran[-1] - run.seed + 1)

        return recheck.run(trial, run_once)

    def test_a_failed_seed_passes_only_with_all_usual_seeds(self):
        rng = random.Random(1)
        usual = set(range(1, self.spec.seeds + 1))
        for _ in range(60):
            seed = rng.randint(1, 2 * self.spec.seeds)
            replay = self.trial().with_seed(seed)
            trial = rng.choice([replay, self.trial(),
                                replace(replay, seeds=self.spec.seeds)])
            self.assertFalse(self.grade(replay, {seed}).passed)
            other = rng.choice([seed, rng.choice(sorted(usual))])
            self.assertEqual(self.grade(trial, {other}).seed, other)
            note = self.grade(trial, set()).evidence.recheck
            self.assertLessEqual(usual | {seed}, set(self.ran))
            self.assertEqual(len(set(self.ran)), len(self.ran))
            self.assertIn(f"Now {len(self.ran)} runs passed", note)
            self.grade(self.trial(), set())
            self.assertFalse(trial.memory.exists())

    def test_the_report_says_that_another_seed_fails(self):
        replay = self.trial().with_seed(9)
        self.grade(replay, {9})
        result = self.grade(replay, {4})
        self.assertEqual(result.replay, "--replay election/swarm:4")
        self.assertEqual(result.evidence.notes,
                         ["Seed 9 passes now, but seed 4 fails."])

    def test_a_failure_that_does_not_repeat_still_fails(self):
        class Once(set):
            def __contains__(self, seed):
                is_there = super().__contains__(seed)
                self.discard(seed)
                return is_there

        replay = self.trial().with_seed(9)
        self.grade(replay, {9})
        self.assertFalse(self.grade(replay, Once({4})).passed)

    def test_other_runs_neither_recheck_nor_forget(self):
        replay = self.trial().with_seed(9)
        self.grade(replay, {9})
        for trial in (replay.with_seed(8), replace(replay, brief=True),
                      replace(replay, memory=None)):
            self.assertTrue(self.grade(trial, {4}).passed)
            self.assertEqual(len(self.ran), 1)
        self.assertFalse(self.grade(replay, {4}, GRADER_ERROR).counts)
        self.assertEqual(len(failure_memory.load(replay)), 1)

    def test_a_crash_point_that_no_longer_exists_runs_its_scenario(self):
        spec = replace(self.spec, plan="election-crashes")
        replay = self.trial(spec=spec).with_seed(20007)
        self.grade(replay, {20007})
        self.assertTrue(self.grade(replay, {20007}, GRADER_ERROR).passed)
        self.assertEqual(self.ran[1], 2)
        self.assertEqual(len(self.ran), 1 + 2 * spec.seeds)


class Memory(WithMemory):
    FAILURES = [Remembered(7, "vote-once", 5, "0 start *\n", "0 start 1\n")]

    def test_a_damaged_file_is_dropped(self):
        trial, rng = self.trial(), random.Random(1)
        failure_memory.save(trial, self.FAILURES)
        self.assertEqual(failure_memory.load(trial), self.FAILURES)
        whole = trial.memory.read_bytes()
        for at in range(len(whole)):
            changed = bytes([whole[at] ^ rng.randint(1, 255)])
            for content in whole[:at], whole[:at] + changed + whole[at + 1:]:
                trial.memory.write_bytes(content)
                self.assertEqual(failure_memory.load(trial), [])
                self.assertFalse(trial.memory.exists())

    def test_another_kit_or_form_of_the_test_drops_it(self):
        trial = self.trial()
        failure_memory.save(trial, self.FAILURES)
        self.assertTrue(failure_memory.load(replace(trial, replaced=("a",))))
        with mock.patch.object(kit, "number", lambda _: "9.9"):
            self.assertEqual(failure_memory.load(trial), [])
        failure_memory.save(trial, self.FAILURES)
        self.assertEqual(failure_memory.load(
            replace(trial, spec=replace(self.spec, plan="log"))), [])

    def test_the_highest_seeds_are_kept(self):
        failure_memory.save(self.trial(), [
            self.FAILURES[0]._replace(seed=seed) for seed in range(100)])
        self.assertEqual([failure.seed for failure
                          in failure_memory.load(self.trial())],
                         list(range(99, 67, -1)))

    def test_a_failure_outweighs_a_cached_pass(self):
        cache, trial = mock.Mock(), self.trial()
        cache.read.return_value = blank(trial).as_data(), b""
        self.assertTrue(reuse.Reuse.find(cache, trial).reused)
        failure_memory.save(trial, self.FAILURES)
        self.assertIsNone(reuse.Reuse.find(cache, trial))

    def test_official_grades_and_their_replays_have_no_memory(self):
        replay = ["--replay", "election/swarm:1"]
        for args in [], ["--failed"], replay:
            self.assertTrue(remembers_failures(settings_of(*args)))
        for args in (["--official"], [*replay, "--processes"],
                     ["--secret", "file"], ["--sandbox", "auto"]):
            self.assertFalse(remembers_failures(settings_of(*args)), args)


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
@mock.patch.object(recheck, "TIMINGS", 40)
class Timings(WithMemory):
    def failed_trial(self, bug):
        """The replay of a seeded bug's first failing seed."""
        labs = self.directory / "labs"
        planted.plant(planted.load(planted.path_of(ROOT / "solution", bug)),
                      ROOT, labs)
        trial = SingleTest(
            ROOT, [course.lab for course in COURSES], self.course.lab,
            replace(self.spec, seeds=20), labs, self.directory,
            Report(io.StringIO()), stack="reference",
            memory=self.directory / "memory").trial
        failure = recheck.run(replace(trial, seeds=20), explore.run)
        self.assertFalse(failure.passed)
        return trial.with_seed(failure.seed), failure

    def test_only_a_fix_passes_with_other_timings(self):
        def lucky(trial):
            """No seed fails with its own timing."""
            return explore.run(
                trial if trial.retiming else replace(trial, binary=fixed))

        _, fixed = reference()
        for bug in "votes-twice", "leader-keeps-role":
            trial, first = self.failed_trial(bug)
            remembered = trial.memory.read_bytes()
            result = recheck.run(trial, lucky)
            self.assertEqual(trial.memory.read_bytes(), remembered)
            self.assertEqual((result.status, result.seed),
                             (FAILED, first.seed))
            self.assertIn("another timing", result.evidence.notes[0])
            self.assertEqual(recheck.run(trial, lucky).verdict,
                             result.verdict)
            replay = trial.replay_of(result)  # as in the debuggers
            self.assertTrue(replay.find(trial.binary).wrong)
            result = recheck.run(replace(trial, binary=fixed), explore.run)
            self.assertTrue(result.passed, result.observed)
            self.assertIn("other timings", result.evidence.recheck)

    def test_faults_that_never_end_do_not_fail_correct_code(self):
        simulator, node = reference()
        trial = self.trial(binary=node, proxy=simulator,
                           spec=replace(self.spec, seeds=2), seeds=2)
        failure_memory.save(trial, [Remembered(
            1, "vote-once", 40_000_000, "0 start *\n", "0 start 1\n")])
        result = recheck.run(trial, explore.run)
        self.assertIn("Now 44 runs passed", result.evidence.recheck)


if __name__ == "__main__":
    unittest.main()

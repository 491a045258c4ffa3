"""A grade that ends early records one reason, and survives a race with its
workers."""

import dataclasses
import os
import pathlib
import select
import signal
import tempfile
import time
import unittest
from unittest import mock

from conclave import test
from conclave.course.results import Stop, StopReason
from conclave.course.spec import EXPLORATION, SIM
from conclave.engine import workers
from conclave.engine.runner import Runner, Timings
from conclave.engine.stopping import StopRule
from conclave.engine.trial import Trial, blank
from made_results import changed


@test("A claim", points=1, nodes=1)
async def template(c):
    """Never runs."""


def trial(name, stack="own"):
    """The name says what the trial does; see act()."""
    spec = dataclasses.replace(template.conclave_test, name=name)
    if name.startswith("random"):
        spec = dataclasses.replace(spec, kind=EXPLORATION)
    return Trial(spec=spec, stack=stack, name=f"fake/{name}", world=SIM,
                 binary=pathlib.Path(), proxy=pathlib.Path(), seed=1, rules=(),
                 replay="", raft=False, sanitized=False, trace=False)


def act(what):
    result = blank(what)
    name = what.spec.name
    if name.endswith("_if_own") and what.stack != "own":
        name = "passes"
    result = changed(result, own=what.spec.name == "counts_twice")
    if name.startswith("hangs"):
        time.sleep(600)
    fails = name.startswith(("fails", "loops"))
    result = changed(result, status="failed" if fails else "passed",
                     looped=name.startswith("loops"))
    return result


def await_death(pid):
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)


class Stopping(unittest.TestCase):
    def setUp(self):
        patch = mock.patch.object(workers, "_run", act)
        patch.start()
        self.addCleanup(patch.stop)

    def run_all(self, names, rule):
        ended = []
        with tempfile.TemporaryDirectory() as folder:
            runner = Runner([trial(name) for name in names], 1,
                            Timings(pathlib.Path(folder, "timings")),
                            lambda what, _: ended.append(what.spec.name),
                            lambda *_: None, rule)
            runner.run()
        return ended, runner.stopped

    def test_each_reason(self):
        for names, rule, count, stop in (
                ("fails loops random", StopRule(), 3, None),
                ("passes fails random", StopRule(True), 2,
                 Stop(StopReason.FIRST_FAILURE)),
                ("loops fails loops2 passes", StopRule(max_runaways=2), 3,
                 Stop(StopReason.RUNAWAYS, 2)),
                ("passes loops", StopRule(max_runaways=1), 2, None),
                ("fails passes random", StopRule(stacks=["own"]), 2,
                 Stop(StopReason.CHECK_FAILED)),
                ("fails random", StopRule(stacks=["own", "other"]), 2, None)):
            with self.subTest(names):
                self.assertEqual(self.run_all(names.split(), rule),
                                 (names.split()[:count], stop))

    def run_step(self, names):
        """On two stacks. Returns each stack's tests that ran, and the stop."""
        stacks = {"own": [], "reference": []}

        def on_result(what, result):
            if result.was_run:
                stacks[what.stack].append(what.spec.name)

        with tempfile.TemporaryDirectory() as folder, \
                mock.patch("conclave.engine.runner.usable_cpus", lambda: 2):
            runner = Runner(
                [trial(name, stack) for stack in stacks for name in names],
                3 if "hangs_if_own" in names else 1,
                Timings(pathlib.Path(folder, "timings")), on_result,
                lambda *_: None, StopRule(False, 3, stacks))
            runner.run()
        return (*map(sorted, stacks.values()), runner.stopped)

    def test_a_step_stops_after_one_runaway_on_each_stack(self):
        self.assertEqual(self.run_step(["loops", "loops2", "loops3"]),
                         (["loops"], ["loops"], Stop(StopReason.RUNAWAYS, 2)))

    def test_a_stack_with_a_runaway_waits_for_no_further_test(self):
        names = ["hangs_if_own", "loops_if_own"]
        self.assertEqual(self.run_step(names), (["loops_if_own"], names, None))
        names = [f"loops{number}_if_own" for number in range(4)]
        self.assertEqual(self.run_step(names), (names[:1], names, None))

    def test_that_stack_goes_on_if_a_test_counts_on_both_stacks(self):
        names = ["loops_if_own", "passes", "counts_twice"]
        self.assertEqual(self.run_step(names),
                         (sorted(names), sorted(names), None))

    def test_runaways_count_across_rounds(self):
        rule = StopRule(max_runaways=2)
        self.assertEqual([self.run_all(["loops"], rule) for _ in range(3)],
                         [(["loops"], None), (["loops"], None),
                          ([], Stop(StopReason.RUNAWAYS, 2))])

    def test_a_worker_that_finished_unnoticed_is_stopped(self):
        """Its result is in the pipe when it is killed, so it looks idle."""
        real_signal = workers._signal

        def signal_and_wait(pid, number):
            real_signal(pid, number)
            if pid == finished.pid:
                await_death(pid)

        for names in ["passes"], ["passes", "hangs"]:
            with self.subTest(names):
                trials = [trial(name) for name in names]
                pool = workers.Workers(trials)
                for what in trials:
                    pool.start(what)
                running = list(pool._running.values())
                finished = running[0]
                select.select([finished.pipe], [], [])
                for slow in running[1:]:  # It outlives the next wait().
                    slow.stopped_at = time.monotonic() - workers._TERM_GRACE_S
                with mock.patch.object(workers, "_signal", signal_and_wait):
                    pool.stop_all()
                for worker in running:
                    with self.assertRaises(ChildProcessError):
                        os.waitpid(worker.pid, os.WNOHANG)

    def test_an_idle_worker_that_was_killed_is_replaced(self):
        what = trial("passes")
        pool = workers.Workers([what])
        self.addCleanup(pool.stop_all)
        pool.start(what)
        pool.wait(600)
        os.kill(pool._idle[0].pid, signal.SIGKILL)
        await_death(pool._idle[0].pid)
        self.assertEqual(pool.wait(600), [])
        pool.start(what)
        self.assertTrue(pool.wait(600)[0][1].passed)

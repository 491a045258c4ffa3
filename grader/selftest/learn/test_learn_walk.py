"""Walks through every task, adding the reference solution's code for one task
at a time. Each check must fail before its task and pass after it, and `make
learn` must invite the student to the right task each time.

    ONLY_LAB=election make test ARGS=learn_walk     walks through one lab
    WALK_ALL=1 make test ARGS=learn_walk            runs all tests so far
"""

import os
import pathlib
import shutil
import tempfile
import unittest
from unittest import mock

from conclave.course import discover, tasks
from conclave.learn import main, screen
from conclave.learn.check import Outcome
from conclave.learn.code import skeletons
from paths import ROOT
from task_cuts import Tasks

SLOW = 190
# Other self-tests run the complete reference solution with all seeds.
QUICK = ["--seeds", "2", "--world", "sim", "--no-memory-checks"]
WALK_ALL = bool(os.environ.get("WALK_ALL"))


class Walk(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(tempfile.mkdtemp(prefix="cv-walk-"))
        self.addCleanup(shutil.rmtree, self.work)
        self.folders = sorted(
            (path.parent.name for path in ROOT.glob("labs/*/lab.mk")),
            key=lambda name: int(name.partition("-")[0]))
        for folder in self.folders:
            shutil.copytree(ROOT / "solution" / folder, self.work / folder)
            for name, content in skeletons(ROOT, folder).items():
                (self.work / folder / name).write_bytes(content)
        self.session = main.start(self.work)
        self.progress = self.session.progress
        self.passed = {}  # the latest verdict of each task
        self.problem = ""
        self.simplest = {
            task.id: discover.test_id(course.lab, min(
                tasks.tests_of(directory, task, course.tests),
                key=lambda one: (one.name not in dict(task.tests), one.seeds)))
            for course in discover.load_all(ROOT / "labs")
            for directory in [ROOT / "labs" / course.lab.folder]
            for task in tasks.of_lab(directory) if not task.optional}

    def save(self, folder, files):
        for name, text in files.items():
            (self.work / folder / name).write_text(text, encoding="utf-8")
        self.session.saved()

    def grade(self, steps, sampled=()):
        """Runs only the simplest test of each task in `sampled`."""
        args = [self.simplest[one.id] if one in sampled else one.id
                for one in steps]
        outcome = main.grade(self.progress, args + QUICK)
        self.problem = "\n".join(outcome.problem)
        self.assertIn(steps[0].id, outcome.passed, self.problem)
        self.passed.update({one.id: outcome.passed.get(one.id, False)
                            for one in steps})

    def settle(self, session):
        """Answers the session's checks with the verdicts of grade()."""
        for job in iter(session.job, None):
            session.finish(job, Outcome({
                one.id: self.passed.get(one.id, False) for one in job.steps}))

    def assert_invited(self, step):
        """In the running session, and in a new one without the cache."""
        with tempfile.TemporaryDirectory() as build, \
                mock.patch.dict(os.environ, BUILD=build):
            fresh = main.start(self.work)
            fresh.progress._kit = "the same"  # Reading it again is slow.
            for session in self.session, fresh:
                self.settle(session)
                self.assertEqual(session.step.id, step.id)
                self.assertFalse(session.is_done, "it passes without an edit")
                self.assertFalse(session.shows_failure, "it looks started")
        self.assertTrue(screen.places(self.progress, step))

    def do_lab(self, folder, steps):
        cuts = Tasks(ROOT / "solution" / folder)
        # The grader does not test a lab whose files are all unchanged.
        self.save(folder, {name: f"{content.decode()}/* Hello. */\n" for
                           name, content in skeletons(ROOT, folder).items()})
        self.grade(steps[:1], steps)
        for at, step in enumerate(steps):
            if step.task.code:
                if self.passed[step.id]:  # One failing test would be enough.
                    self.grade([step])
                with self.subTest(before=step.id):
                    self.assertFalse(self.passed[step.id], "passes too early")
                    self.assert_invited(step)
            self.save(folder, cuts.after(step.task.label))
            # One grade comes after this task and before the next one. After
            # the last edit, the code is what test_reference.py grades.
            following = [one for one in steps[at + 1:at + 2] if one.task.code]
            is_complete = not any(one.task.code for one in steps[at + 1:])
            self.grade(steps[0 if WALK_ALL else at:at + 1] + following,
                       [step] if is_complete and not WALK_ALL else following)
            with self.subTest(after=step.id):
                self.settle(self.session)
                self.assertTrue(self.session.is_done, self.problem)
                self.assertEqual(self.session.broken(), [], self.problem)
            self.finish(steps[:at + 1])

    def finish(self, steps):
        """Moves on, also after a failure, so that one run reports them all."""
        self.passed.update({one.id: True for one in steps})
        self.progress.record({one.id: True for one in steps})
        if self.session.step in steps:
            self.session.go_to(self.session.following() or steps[-1])

    def test_every_task(self):
        chosen = [one for one in self.folders
                  if os.environ.get("ONLY_LAB", "") in one]
        self.assertTrue(chosen, "ONLY_LAB matches no lab")
        for folder in self.folders:
            steps = [one for one in self.progress.steps
                     if one.folder == folder]
            self.assertIs(self.session.step, steps[0])
            if folder in chosen:
                self.do_lab(folder, steps)
            self.save(folder, {
                path.name: path.read_text(encoding="utf-8")
                for path in (ROOT / "solution" / folder).glob("*.c")})
            self.finish(steps)
        self.assertIsNone(self.session.following())

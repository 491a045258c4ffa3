"""Which steps a plain grade runs. The verdicts are given."""

import os
import random
import shutil
import time
from unittest import mock

import unfinished_labs
from conclave.course import self_study
from conclave.course.course_file import CourseFile
from conclave.learn import guide, main, next_step, notices
from conclave.learn.progress import Progress
from conclave.learn.session import Session
from conclave.learn.check import Outcome
from conclave.learn.standing import Standing
from full_run import IS_FULL
from generated_courses import plan_of
from paths import ROOT
from test_learn_session import WithLabs

QUICK = 8
ROUTE = [step for step in unfinished_labs.route() if not step.is_extra]
NAMES = [step.name for step in ROUTE]


class Student(WithLabs):
    plan = CourseFile()
    unlike_model = ()  # the steps whose verdicts show work

    def setUp(self):
        super().setUp()
        (self.labs / self_study.ROUNDS).touch()
        patch = mock.patch.object(Progress, "_kit", "the same")
        patch.start()
        self.addCleanup(patch.stop)

    def progress(self):
        return Progress(ROOT, self.labs, self.plan)

    def write(self, last, way=None):
        """Saves the model answer, whose steps then pass."""
        way = way or ROUTE[:NAMES.index(last) + 1]
        for folder, files in unfinished_labs.model_of(way).items():
            self.save(folder, files)
        self.passing = {step.name for step in way}

    def verdicts(self, steps):
        return {step.id: step.name in self.passing for step in steps}

    def grade(self, **options):
        """The names of the steps whose failures would be reported, and the
        name of the frontier."""
        standing = Standing(self.progress(), **options)
        self.batches = []
        for batch in iter(standing.to_try, []):
            self.batches.append(batch)
            standing.record_tried(batch, self.verdicts(batch),
                                  lambda task: task.name in self.unlike_model)
        due = [step for steps in standing.due() for step in steps]
        frontier = standing.frontier
        self.finished = [steps[0].lab for steps in standing.due()
                         if standing.finishes_lab(steps)]
        standing.record_graded(self.verdicts(due))
        return [step.name for step in due], frontier and frontier.name


class CorrectCode(Student):
    def test_the_written_steps_are_due_and_learn_has_the_same_frontier(self):
        ends = range(len(ROUTE) - 1)
        for end in ends if IS_FULL else \
                sorted([NAMES.index("kv/get-key"),
                        *random.Random(1).sample(ends, 3)]):
            shutil.rmtree(self.top / "build", ignore_errors=True)
            self.write(NAMES[end])
            if not self.progress().work():  # The first steps edit nothing.
                continue
            with self.subTest(NAMES[end]):
                due, frontier = self.grade()
                self.assertCountEqual(due, NAMES[:end + 1])
                self.assertEqual(frontier, NAMES[end + 1])
                self.assertLessEqual({step.name for batch in self.batches
                                      for step in batch}, set(NAMES))
                self.assertEqual(self.grade(), (due, frontier))
                self.assertEqual(self.learn(), frontier)

    def learn(self):
        progress = self.progress()
        place, scope = next_step.resumed(progress)
        session = Session(progress, scope, place)
        session.is_shown = False
        for job in iter(session.job, None):
            session.finish(job, Outcome(self.verdicts(job.steps)))
        return session.step.name

    def test_nothing_runs_before_a_lab_is_started(self):
        self.assertEqual(self.grade(), ([], main.start(self.labs).step.name))
        self.assertEqual(self.batches, [])

    def test_the_untouched_frontier_is_due_on_request(self):
        self.write("election/compare-logs")
        due, frontier = self.grade(wants_failure=True)
        self.assertEqual((due[-1], frontier), ("election/time-out",) * 2)

    def test_a_pass_with_few_seeds_is_checked_again_by_learn(self):
        self.write("election/compare-logs")
        for has_usual_seeds in False, True:
            self.grade(has_usual_seeds=has_usual_seeds)
            progress = self.progress()
            self.assertEqual(progress.is_checked(progress.steps[3]),
                             has_usual_seeds)

    def test_code_of_any_design_is_tried_in_growing_batches(self):
        self.write("election/react-to-term")
        self.save("2-election", {"mine.c": "int mine(void) { return 1; }"})
        self.passing = set(NAMES[:NAMES.index("election/follow-leader")])
        due, frontier = self.grade()
        self.assertEqual((set(due), frontier),
                         (self.passing, "election/follow-leader"))
        self.assertEqual([len(batch) for batch in self.batches][:3], [1, 2, 4])


class FailingSteps(Student):
    def test_a_started_step_is_due_wherever_it_fails(self):
        self.write("election/compare-logs")
        for bug in "rpc/encode-header", "election/grant-votes", \
                "election/compare-logs":
            self.write("election/compare-logs")
            self.passing.remove(bug)
            for _ in range(2):  # The second grade knows of the failure.
                self.assertIn(bug, self.grade()[0])

    def test_without_a_history_verdicts_show_that_a_step_is_begun(self):
        """It only extends a function."""
        bug = "election/candidate-crash"
        self.write(bug)
        self.passing.remove(bug)
        self.assertNotIn(bug, self.grade()[0])
        self.unlike_model = [bug]
        for _ in range(2):
            self.assertEqual(self.grade()[0][-1], bug)
        progress = self.progress()
        progress.open(progress.steps[NAMES.index("election/time-out")])
        self.assertNotIn(bug, self.grade()[0])

    def test_a_step_whose_lab_was_reset_is_unwritten_again(self):
        progress = self.progress()
        step = progress.steps[NAMES.index("rpc/encode-header")]
        progress.record({step.id: True})
        self.assertTrue(progress.is_unwritten(step))

    def test_a_step_without_a_verdict_is_due(self):
        """Its code does not compile, and the grade must say so."""
        self.write("election/compare-logs")
        self.grade()
        self.verdicts = lambda steps: {}
        self.assertEqual(self.grade()[0][-1], "election/time-out")

    def test_a_skipped_step_is_passed_over(self):
        self.write("election/compare-logs")
        self.passing.remove("election/grant-votes")
        progress = self.progress()
        progress.set_skipped(progress.steps[
            NAMES.index("election/grant-votes")], True)
        due, frontier = self.grade()
        self.assertEqual((set(due), frontier),
                         (self.passing, "election/time-out"))


class OtherRoutes(Student):
    def test_an_elective_follows_the_labs_that_it_needs(self):
        steps = unfinished_labs.route()
        first, second, third = [step for step in steps
                                if step.lab == "gossip"][:3]
        way = unfinished_labs.way_to(second)
        self.write(second.name, way)
        due, frontier = self.grade()
        self.assertEqual((set(due), frontier), (self.passing, third.name))

    def write_gossip(self, below):
        """Two steps of an elective, of which the second has a bug. A lab that
        is not the elective's is saved last."""
        first, bug = [step for step in unfinished_labs.route()
                      if step.lab == "gossip"][:2]
        self.write(bug.name, [*below, first, bug])
        self.passing.remove(bug.name)
        for path in (self.labs / below[-1].folder).glob("*.c"):
            os.utime(path, (time.time() + 9,) * 2)
        return bug

    def test_an_elective_is_due_although_another_lab_was_saved_last(self):
        bug = self.write_gossip([step for step in unfinished_labs.route()
                                 if step.lab == "rpc"] + ROUTE[:NAMES.index(
                                     "election/time-out")])
        for _ in range(2):
            due, frontier = self.grade()
            self.assertEqual((due[-1], frontier),
                             (bug.name, "election/time-out"))
        # `make learn` has seen this code, and the student has gone on.
        progress = self.progress()
        progress.mark(progress.steps[NAMES.index(frontier)], "")
        self.assertNotIn(bug.name, self.grade()[0])

    def test_an_optional_chapter_is_followed_past_its_last_stub(self):
        bug, = (step for step in unfinished_labs.route()
                if step.name == "rpc/limit-rate")
        self.write(bug.name, unfinished_labs.way_to(bug))
        self.passing.remove(bug.name)
        self.unlike_model = [bug.name]
        for path in (self.labs / "5-kv").glob("*.c"):
            os.utime(path, (time.time() + 9,) * 2)
        due, frontier = self.grade()
        self.assertEqual((bug.name in due, frontier), (True, None))

    def test_such_an_elective_may_run_on_a_supplied_lab(self):
        bug = self.write_gossip([ROUTE[NAMES.index("election/react-to-term")]])
        with mock.patch("conclave.submissions.reference.is_supplied",
                        lambda root, folder: folder == "1-rpc"):
            self.assertEqual(self.grade()[0][-1], bug.name)

    def test_an_elective_is_not_due_before_the_steps_that_it_needs(self):
        self.write_gossip(ROUTE[:NAMES.index("rpc/decode-frames")])
        due, frontier = self.grade()
        self.assertEqual((due[-1], frontier),
                         ("rpc/encode-header", "rpc/decode-frames"))

    def test_a_course_ends_the_route_at_its_last_step(self):
        self.plan = plan_of("[lab rpc]\nthrough = rpc/encode-header\n")
        self.write("rpc/encode-header")
        due, frontier = self.grade()
        self.assertEqual((set(due), frontier), (self.passing, None))

    def test_only_a_plain_grade_precedes_the_submission(self):
        self.plan = plan_of("[lab rpc]\n")
        progress = self.progress()
        progress.root = self.top
        self.assertEqual(progress.command, "make learn")
        self.assertEqual(guide.ending(progress).command, "make grade")
        self.assertEqual(guide.ending(progress, True).command,
                         "make submission")
        self.assertIn("make grade", notices._how_to_submit(progress))
        (self.top / "solution").mkdir()  # Such a tree has no plain grade.
        self.assertEqual(guide.ending(progress).command, "make submission")
        self.assertNotIn("make grade", notices._how_to_submit(progress))

    def test_nothing_says_to_pack_code_outside_labs(self):
        self.plan = plan_of("[lab rpc]\n")
        progress = self.progress()
        self.assertIsNone(guide.ending(progress))
        self.assertIn("does not pack it", notices._how_to_submit(progress))

    def test_a_lab_is_finished_at_each_deadline_also_with_a_skip(self):
        self.plan = plan_of(
            "[lab rpc]\ndue = 2030-01-01\nthrough = rpc/run-jobs\n"
            "[lab rpc.b]\ndue = 2030-02-01\nthrough = rpc/decode-frames\n")
        self.write("rpc/await-event")
        self.grade()
        self.assertEqual(self.finished, [])
        self.write("rpc/run-jobs")
        self.passing.remove("rpc/run-jobs")
        self.assertIn("rpc/run-jobs", self.grade()[0])
        self.assertEqual(self.finished, [])
        progress = self.progress()
        progress.set_skipped(progress.steps[NAMES.index("rpc/run-jobs")], True)
        self.grade()
        self.assertEqual(self.finished, ["rpc"])

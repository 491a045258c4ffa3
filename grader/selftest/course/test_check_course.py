"""`make check-course` and the platform packages grade the reference."""

import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest

import generated_courses as generated
from authoring import deadline_solution
from conclave.course import discover, tasks
from full_run import IS_FULL
from conclave.course.itinerary import Itinerary
from packing.course import itinerary_of
from paths import ROOT

SLOW = 27
WARM_UP = "[lab rpc]\nparts = warmup\npoints = warmup: 20\n"
TEST = '''from conclave import test


@test("The instructor's own claim", points=7)
async def unseen(c):
    """No fault."""
    c.check({passes}, expected="the impossible", observed="the possible")
'''


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class CheckCourse(unittest.TestCase):
    def make(self, passes, *args, labs=WARM_UP):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, top)
        (top / "more" / "1-rpc").mkdir(parents=True)
        (top / "more/1-rpc/tests.py").write_text(TEST.format(passes=passes))
        (top / "secret").write_text("a secret for this test only")
        (top / "course.ini").write_text(
            "[course]\nsecret = secret\nhidden = more\n" + labs)
        done = subprocess.run(["make", "-s", *args, f"ARGS=--out {top}/out"],
                              cwd=ROOT,
                              text=True,
                              env={
                                  **os.environ, "CONCLAVE_COURSE":
                                  str(top / "course.ini")
                              },
                              stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        return done.returncode, done.stdout, (top / "out").exists()

    def test_a_sound_course_passes_with_its_own_points(self):
        status, output, _ = self.make(True, "check-course")
        self.assertEqual(status, 0, output)
        self.assertIn("gets 27 of 27 points", output)

    def test_a_test_that_fails_the_reference_stops_the_package(self):
        status, output, is_written = self.make(False, "gradescope")
        self.assertNotEqual(status, 0)
        self.assertFalse(is_written)
        self.assertIn("rpc/unseen (failed): the possible", output)
        self.assertIn("--replay rpc/unseen:", output)

    def test_a_test_that_needs_a_step_of_a_later_deadline_is_named(self):
        status, output, _ = self.make(
            True, "check-course", "LABS=election", labs=generated.text_of([
                generated.Deadline("rpc", "rpc.first", "2d", 1),
                generated.Deadline("election", "election", "1", 2),
                generated.Deadline("rpc", "rpc.rest", "8a", 3)
            ]).removeprefix("[course]\n"))
        self.assertNotEqual(status, 0)
        self.assertIn("[lab election] grades election/adopts_term, "
                      "election/term_resets_role, "
                      "election/stepping_down_is_broadcast, "
                      "election/stored_vote_is_reset, which the "
                      "reference solution fails if it ends at rpc/dial-again, "
                      "election/react-to-term", output)


class GeneratedDeadlines(unittest.TestCase):
    """The earlier labs are complete, because random deadlines need not fit
    each other. CI grades only the deadline with the fewest tests."""

    def score(self, text, title, course, step):
        with tempfile.TemporaryDirectory() as directory:
            top = pathlib.Path(directory)
            (top / "course.ini").write_text(text)
            deadline_solution.write(ROOT, course, {course.lab.folder: step},
                                    top / "labs")
            subprocess.run(
                ["grader/grade", "--deadline", title, "--submission",
                 top / "labs", "--hidden", "solution/hidden", "--world=sim",
                 "--seeds=5%", "--no-memory-checks", "--json", top / "json",
                 "--sandbox=none"],
                cwd=ROOT, stdout=subprocess.DEVNULL,
                env={**os.environ, "CONCLAVE_COURSE": str(top / "course.ini")})
            return json.loads((top / "json").read_text())["score"]

    def test_only_the_solution_with_every_graded_step_gets_full_points(self):
        labs = discover.load_all(ROOT / "labs", ["kv"])
        for seed in range(3 if IS_FULL else 1):
            text = generated.text_of(generated.deadlines(random.Random(seed)))
            plan = generated.plan_of(text)
            sections = itinerary_of(ROOT, plan, labs).courses
            titles = sorted(sections, key=lambda key: len(sections[key].tests))
            for title in titles if IS_FULL else titles[:1]:
                course = sections[title]
                directory = ROOT / "labs" / course.lab.folder
                steps = Itinerary(ROOT, plan.select([title])[0]).assigned(
                    course.lab.name)
                graded = [step for step in steps if step.code and any(
                    test.points and not test.hidden for test
                    in tasks.tests_of(directory, step, course.tests))]
                most = sum(course.points().values())
                with self.subTest(steps[-1].id):
                    self.assertEqual(
                        self.score(text, title, course, steps[-1]), most)
                    for before in steps[:steps.index(graded[-1])][-1:]:
                        self.assertLess(
                            self.score(text, title, course, before), most)

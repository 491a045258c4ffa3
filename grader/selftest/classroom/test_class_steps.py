"""The class by step, and postings that are checked against the calendar."""

import datetime
import pathlib
import shutil
from unittest import mock

from class_results import one_lab, one_test
from classroom.grading import grading
from classroom.results import steps, store
from conclave.course import discover, tasks
from importers import canvas_cells
from intake_class import COURSE, IntakeClass
from paths import ROOT

SLOW = 3
LAB = ROOT / "labs/2-election"


class Steps(IntakeClass):
    """A submission is the solution, after a comment with its failing test."""

    def setUp(self):
        super().setUp()
        self.course, = (one
                        for one in discover.load_all(ROOT
                                                     / "labs", ["election"])
                        if one.lab.name == "election")
        self.commands = []
        patch = mock.patch.object(grading, "run", self.grade)
        patch.start()
        self.addCleanup(patch.stop)
        self.write("secret", "the secret of this course")
        self.write("course.ini",
                   COURSE.replace("[late]", "secret = secret\n[late]"))
        self.check = self.course.lab.checks[0]
        self.test = self.course.tests[0]
        for who, failing in (("annika", ""), ("boris", self.check.name),
                             ("cemil", self.test.name), ("deepa",
                                                         self.test.name)):
            pathlib.Path(f"d/{who}/2-election").mkdir(parents=True)
            self.write(f"d/{who}/2-election/election.c", f"// {failing}\n"
                       + (ROOT / "solution/2-election/election.c").read_text())

    def grade(self, command, _scratch, output, *_):
        self.commands.append(command)
        args = dict(zip(command, command[1:]))
        failing = pathlib.Path(args["--submission"],
                               "2-election/election.c").read_text().split()[1]

        def results(tests):
            return [one_test(f"election/{test.name}",
                             test.points if test.name != failing else 0,
                             test.points,
                             "failed" if test.name == failing else "passed",
                             part=test.part,
                             observed=f"{args['--submission']}/x.c is wrong")
                    for test in tests]

        lab = one_lab("election", results(self.course.tests))
        store.write_json(pathlib.Path(args["--checks-file"]), {
            "election": results(test for test in self.course.lab.checks
                                if test.name == failing)})
        output.touch()
        store.write_json(
            pathlib.Path(args["--json"]), {
                **lab, "finished": True, "seconds": 1, "labs": [lab],
                "submission": args["--submission"]})
        return grading.Ended(0, False, "", 0.0)

    def test_both_commands_count_checks_without_points_and_write_one_page(
            self):
        said = self.do("d --steps --lab election")
        self.assertFalse({"--secret", "--official", "--hidden"}
                         & set(sum(self.commands, [])))
        self.assertTrue(
            all("--sandbox" in command for command in self.commands))
        self.assertFalse(pathlib.Path("election-results").exists())
        self.assertIn(f"2 failing election/{self.test.name}", said)
        step, checked = (tasks.checked_by(LAB, one.name, one.part).id
                         for one in (self.test, self.check))
        self.assertEqual(
            {
                who: row["step"] for who, row in self.table(
                    "election-steps/steps.csv", "name").items()},
            {"annika": "", "boris": checked, "cemil": step, "deepa": step})
        page = pathlib.Path("election-steps/stuck.html").read_text()
        self.assertNotRegex(page, "annika|boris|cemil|deepa")
        self.assertNotIn("Points earned", page)
        self.commands.clear()
        self.do("d --lab election", None)
        self.assertEqual(len(self.commands), 3, "one run per distinct work")
        self.assertIn(page.partition("</section>")[0],
                      pathlib.Path("election-results/stuck.html").read_text())
        self.assertEqual(*self.finals("election")[:2])

    def test_only_the_stubs_of_the_skeleton_mean_not_started(self):
        for who, code in (("cemil", "void my_own_design(void) {}"),
                          ("deepa", (LAB / "election.c").read_text())):
            self.write(f"d/{who}/2-election/election.c",
                       f"// {self.test.name}\n{code}")
        self.do("d --steps --lab election")
        rows = self.table("election-steps/steps.csv", "name")
        self.assertEqual([rows[who]["status"] for who in ("cemil", "deepa")],
                         ["failing", "not started"])

    def test_the_step_is_the_one_that_the_feedback_names(self):
        first = tasks.of_lab(LAB)[0]
        test = self.course.tests[-1]
        name = f"election/{test.name}"
        lab = one_lab("election", [one_test(name, 0, 1, part=test.part)])
        route = [(task.id, "") for task in tasks.of_lab(LAB)]
        for located, is_first in (name, True), ("election/other", False):
            lab["next_step"] = {"name": first.name, "test": located}
            found = steps.locate({"labs": [lab]}, route)
            self.assertEqual(found.step == first.id, is_first)

    def test_a_failure_of_the_grader_is_no_students_step(self):
        test = self.course.tests[-1]
        lab = one_lab("election", [one_test(
            f"election/{test.name}", 0, 1, "grader_error", part=test.part)])
        route = [(task.id, "") for task in tasks.of_lab(LAB)]
        self.assertEqual(steps.locate({"labs": [lab]}, route).state,
                         steps.FINISHED)

    def test_a_rerun_refreshes_the_step(self):
        self.do("d --lab election", None)
        kept = "election-results/students/cemil/submission/2-election"
        shutil.copy("d/boris/2-election/election.c", kept)
        self.do("--report election-results --rerun cemil "
                f"election/{self.test.name}", None)
        rows = self.table("election-results/steps.csv", "name")
        self.assertEqual(rows["cemil"]["test"], f"election/{self.check.name}")
        self.assertEqual(rows["cemil"]["step_name"],
                         tasks.checked_by(LAB, self.check.name, "").name)

    def test_official_results_are_never_touched(self):
        self.do("d --lab election", None)
        shutil.copytree("election-results", "copy")
        for out in ("election-results", "rpc-results", "copy", "copy/steps",
                    "d/steps"):
            self.assertIn("choose another --out",
                          self.do(f"d --steps --lab election --out {out}", 2))

    def test_a_second_run_follows_the_download(self):
        self.do("d --steps --lab election")
        shutil.rmtree("d/boris")
        self.commands.clear()
        self.do("d --steps --lab election")
        self.assertEqual(self.commands, [])
        self.assertNotIn("boris", self.table("election-steps/steps.csv",
                                             "name"))


class Calendar(IntakeClass):
    POST = "--canvas book.csv --column Lab --missing 0"

    def setUp(self):
        super().setUp()
        self.write("course.ini", COURSE + "extensions = bob: 2026-10-08\n")
        self.book(ann="A", bob="A")
        self.code("d/ann_1_11_rpc.c", 10)
        self.set_day(5)

    def book(self, **sections):
        self.write(
            "book.csv", "Student,ID,SIS Login ID,Section,Lab (1)\n" + "".join(
                f"{who},{at},{who},{section},\n"
                for at, (who, section) in enumerate(sections.items(), 1)))

    def set_day(self, day):
        self.now = datetime.datetime(2026, 10, day,
                                     tzinfo=datetime.timezone.utc)

    def posted(self):
        return list(canvas_cells("book.csv", "rpc-results/canvas.csv",
                                 "Lab (1)").values())

    def test_a_zero_needs_a_download_from_after_the_extension(self):
        self.do(f"d --lab rpc {self.POST}", 1)
        self.assertEqual(self.posted(), ["10", ""])
        self.set_day(9)
        self.assertIn("before the deadline of bob",
                      self.do(f"--report rpc-results {self.POST}", 1))
        self.do(f"d --lab rpc {self.POST}")
        self.assertEqual(self.posted(), ["10", "0"])
        self.write("course.ini", COURSE + "extensions = bob: 2026-10-12\n")
        self.assertIn("canvas.csv was out of date",
                      self.do("--report rpc-results", 1))

    def test_work_during_an_extension_is_not_final(self):
        for score, cell in (0, ""), (4, "4"):
            self.code(f"d/bob_2_2{score}_rpc.c", score)
            self.assertIn("2026-10-08", self.do(f"d --lab rpc {self.POST}", 1))
            self.assertEqual(self.posted(), ["10", ""])
            self.reviewed(*f"d --lab rpc {self.POST}".split())
            self.assertEqual(self.posted(), ["10", cell])
            pathlib.Path(f"d/bob_2_2{score}_rpc.c").unlink()

    def test_an_early_posting_and_a_missing_section_are_warnings(self):
        self.set_day(1)
        self.assertIn("not due until", self.do(f"d --lab rpc {self.POST}", 1))
        self.set_day(9)
        self.book(ann="A", bob="B", cem="B")
        said = self.do(f"d --lab rpc {self.POST}", 1)
        self.assertIn("section 'B'", said)
        self.assertIn("2 of 3 students have no work", said)

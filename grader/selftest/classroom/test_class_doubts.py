"""A grade that an open warning concerns is in no file for upload."""

import pathlib
import re
import zipfile

from classroom.common.notice import notice, students_of
from classroom.reports import doubted, standing
from classroom.results.store import Graded
from classroom.roster import across_labs
from intake_class import COURSE, IntakeClass

REPORT = "--report rpc-results --canvas export.csv --column rpc --missing 0"
EVERYONE = {"ann": "9", "bob": "8", "cem": "7", "dee": "0"}


class Doubts(IntakeClass):
    def setUp(self):
        super().setUp()
        self.write("course.ini", COURSE.replace(
            "[lab election]\ndue = 2026-10-15\n", ""))
        self.write("export.csv", "Student,ID,Section,rpc (1)\n"
                   "ann,1,A,\nbob,2,A,\ncem,3,A,\ndee,4,A,\n")
        for number, name in enumerate(("ann", "bob", "cem"), 1):
            self.code(f"d/{name}_{number}_70{number}_a.c", 10 - number)
        self.do("d --lab rpc")
        self.do(REPORT)
        self.assertEqual(self.posted(), EVERYONE)

    def posted(self):
        rows = self.table("rpc-results/canvas.csv", "Student")
        return {name: rows[name]["rpc (1)"] if name in rows else None
                for name in EVERYONE}

    def sent(self):
        with zipfile.ZipFile("rpc-results/feedback-canvas.zip") as archive:
            return [name[:3] for name in archive.namelist()]

    def review(self, line, said):
        code, = re.findall(r"--reviewed (\w{6})\)", said)
        self.do(f"{line} --reviewed {code}")

    def test_only_the_student_whom_a_warning_concerns_is_left_out(self):
        pathlib.Path("d/bob_2_702_a.c").rename("d/bob_LATE_2_705_a.c")
        self.code("d/bob_LATE_2_705_a.c", 10)
        self.do("d --lab rpc", 1)
        said = self.do(REPORT, 1)
        self.assertRegex(said, r"Left out .*: bob \(2\)\. .*code shown")
        self.assertEqual(self.posted(), {**EVERYONE, "bob": None})
        self.assertEqual(self.sent(), ["ann", "cem"])
        self.do("--term --out term.csv", 1)
        rows = self.table("term.csv", "name")
        self.assertEqual([rows[name]["total, %"] for name in ("ann", "bob")],
                         ["90", "in doubt"])
        self.review(REPORT, said)
        self.assertEqual(self.posted(), {**EVERYONE, "bob": "10"})
        self.assertEqual(self.sent(), ["ann", "bob", "cem"])

    def test_an_unclear_row_concerns_only_those_whom_it_may_mean(self):
        self.assertNotIn("Left out", self.do(REPORT))
        self.write("logins.csv", "name,login\nann,a1\nbob,b2\ncem,c3\n")
        self.write("more.csv", "name,login\nann,b2\n")
        said = self.do(f"{REPORT} --roster logins.csv --roster more.csv", 1)
        self.assertIn("the name ann but the id of bob", said)
        self.assertEqual(self.posted(), {**EVERYONE, "ann": None, "bob": None})

    def test_a_tables_line_concerns_the_students_of_its_row(self):
        for rows, doubted_names in (
                ("Extra (0)\nann,0\nbob,some", ["bob"]),
                ("A (0),B (0),Total\nann,0,0,5\nbob,1,-1,0", ["ann"]),
                ("Penalty (0)\nann,0\ncem,1", ["cem"])):
            self.write("q.csv", f"name,{rows}\n")
            self.do(f"{REPORT} --manual q.csv", 1)
            self.assertEqual(
                [name for name, cell in self.posted().items() if not cell],
                doubted_names, rows)

    def test_a_row_without_a_student_may_be_meant_for_any(self):
        for rows in "ann,-1\n,-2", "ann,-1\nanne,-2":
            self.write("q.csv", f"name,Extra (0)\n{rows}\n")
            self.assertIn("No file for upload was written",
                          self.do(f"{REPORT} --manual q.csv", 1))
            self.assertFalse(pathlib.Path("rpc-results/canvas.csv").exists())

    def test_a_review_outlasts_the_names_that_a_gradebook_adds(self):
        self.write("r.csv", "name\nann\nbob\ncem\nZoe\nEve\n")
        line = "d --lab rpc --out other --roster r.csv"
        self.review(line, self.do(line, 1))
        self.write("book.csv", "Student,ID,Section\nann,1,A\nZoe,5,A\n")
        self.do(f"{line} --roster book.csv")

    def test_a_namesake_in_another_lab_concerns_one_student(self):
        own, *others = (Graded.of(name, self.folder, {"name": "Wei Li"})
                        for name in ("a", "b", "c"))
        _, (warning,) = across_labs.pair([own], others, "rpc")
        self.assertEqual(students_of(warning), ["a"])

    def test_a_doubt_about_an_upload_concerns_all_who_share_it(self):
        self.write("rpc-results/overrides.json", [
            {"student": "dee", "with": "ann", "reason": "Partners"}])
        told = standing.read(pathlib.Path("rpc-results"))
        for kind, students in (("flaky", {"ann-1", "dee-4"}),
                               ("far-extension", {"ann-1"})):
            self.assertEqual(doubted.find(
                told, [notice(kind, "", students=["ann-1"])]), students)

    def test_a_new_doubt_deletes_a_file_that_has_the_grade(self):
        self.write("rpc-results/overrides.json", [
            {"student": "cem", "total": 11, "reason": "Bonus"}])
        self.do(REPORT, 1)
        self.do("--report rpc-results", 1)
        self.assertEqual(self.posted(), {**EVERYONE, "cem": None})
        self.write("course.ini", pathlib.Path("course.ini").read_text()
                   + "extensions = ann: 2020-01-01\n")
        self.assertIn("was deleted", self.do("--report rpc-results", 1))

    def test_an_ignored_file_may_be_the_work_of_an_absent_student(self):
        self.write("d/dee.txt", "int score = 5;")
        self.do("d --lab rpc", 1)
        self.do(REPORT, 1)
        self.assertEqual(self.posted(), {**EVERYONE, "dee": None})

    def test_a_warning_about_the_class_withholds_every_file(self):
        self.write("course.ini", pathlib.Path("course.ini").read_text()
                   .replace("percent_a_day = 10", "percent_a_day = 0.1"))
        said = self.do(REPORT, 1)
        self.assertIn("No file for upload was written", said)
        self.do("--term --out term.csv", 1)
        self.assertEqual([path.name for path in pathlib.Path().rglob("*")
                          if re.match("canvas|feedback|term", path.name)], [])
        self.review(REPORT, said)
        self.assertEqual(self.posted(), EVERYONE)

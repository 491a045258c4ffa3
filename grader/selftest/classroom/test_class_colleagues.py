"""Colleagues' course files and gradebooks. No second account is needed."""

import json
import os
import pathlib
import shutil

from intake_class import IntakeClass
from staff_server import COURSE

SLOW = 3


class CourseFiles(IntakeClass):
    EXTENSION = "extensions = ann: 2026-10-05"

    def setUp(self):
        super().setUp()
        self.code("class/ann/a.c", 10)
        self.write("times.csv", "id,submitted\nann,2026-10-06 12:00\n")
        for name in "instructor", "assistant":
            os.mkdir(name)
        self.run_with("instructor", self.EXTENSION,
                      "class --lab rpc --roster times.csv")
        self.assertIn("Accepted", self.run_with("instructor", self.EXTENSION))

    def run_with(self, name, keys, line="--report rpc/results --accept",
                 require_accept="on"):
        text = COURSE.format(keys).replace("free_days = 2", "").replace(
            "[course]", f"[course]\nrequire_accept = {require_accept}")
        os.environ["CONCLAVE_COURSE"] = str(
            self.write(f"{name}/course.ini", text))
        return self.do(line, None)

    def assert_warns(self, output, other, keys):
        self.assertRegex(output, r"warning: .*differs from the course file of "
                         rf".* \(.*/{other}/course.ini\) in these keys: ")
        self.assertIn(f"in these keys: {keys}. ", output)

    def test_an_older_file_is_not_accepted_until_its_warning_is_reviewed(self):
        for _ in range(2):
            output = self.run_with("assistant", "percent_a_day = 5")
            self.assert_warns(output, "instructor", "[lab rpc] extensions "
                              "(ann), [lab rpc] percent_a_day")
            self.assertNotIn("Accepted", output)
        code = output.partition("--reviewed ")[2][:6]
        self.assertIn("Accepted", self.run_with(
            "assistant", "percent_a_day = 5",
            f"--report rpc/results --accept --reviewed {code}"))
        self.assert_warns(
            self.run_with("instructor", self.EXTENSION), "assistant",
            "[lab rpc] extensions (ann), [lab rpc] percent_a_day")

    def test_an_own_edit_takes_a_report_and_an_acceptance(self):
        self.assertNotIn("warning", self.run_with("assistant", self.EXTENSION))
        for name, keys in (("instructor", ""), ("moved", self.EXTENSION)):
            os.rename("instructor", name)
            output = self.run_with(name, keys, "--report rpc/results")
            self.assertIn("1 changed", output)
            output += self.run_with(name, keys)
            self.assertIn("Accepted", output)
            self.assertNotIn("warning", output)

    def test_a_warning_stays_until_it_is_reviewed(self):
        """The assistant edits the instructor's key, or has an older file."""
        shutil.copytree("rpc", "saved")
        for was_current, was_accepted in (True, True), (False, False):
            shutil.rmtree("rpc")
            shutil.copytree("saved", "rpc")
            if was_current:
                self.run_with("assistant", self.EXTENSION)
            line = "--report rpc/results" + " --accept" * was_accepted
            for _ in range(3):
                output = self.run_with("assistant", "", line, "off")
                self.assert_warns(output, "instructor",
                                  "[lab rpc] extensions (ann)")
            code = output.partition("--reviewed ")[2][:6]
            for words in f"{line} --reviewed {code}", line:
                self.assertNotIn(
                    "differs", self.run_with("assistant", "", words, "off"))
            self.assert_warns(self.run_with("instructor", self.EXTENSION),
                              "assistant", "[lab rpc] extensions (ann)")

    def test_two_files_that_were_made_to_agree_need_no_warning(self):
        longer = "extensions = ann: 2026-10-07"
        self.assert_warns(self.run_with("assistant", longer), "instructor",
                          "[lab rpc] extensions (ann)")
        path = pathlib.Path("instructor/course.ini")
        path.write_text(path.read_text().replace(self.EXTENSION, longer))
        output = self.run_with("assistant", longer)
        self.assertIn("Accepted", output)
        self.assertNotIn("warning", output)
        self.assertNotIn("differs", self.run_with("instructor", ""))

    def test_a_key_that_is_added_to_a_current_copy_needs_no_warning(self):
        self.run_with("assistant", self.EXTENSION)
        output = self.run_with("assistant", f"{self.EXTENSION}\nfree_days = 1")
        self.assertIn("1 changed", output)
        self.assertNotIn("differs", output)

    def test_a_difference_is_remembered_until_it_changes_a_grade(self):
        keys = f"{self.EXTENSION}\nmost_percent = 20"
        self.assertNotIn("warning", self.run_with("assistant", keys))
        self.write("times.csv", "id,submitted\nann,2026-10-09 12:00\n")
        self.assert_warns(self.run_with("assistant", keys), "instructor",
                          "[lab rpc] most_percent")

    def test_an_extension_that_was_only_reported_is_protected_too(self):
        self.run_with("assistant", self.EXTENSION)
        self.run_with("instructor", "extensions = ann: 2026-10-07",
                      "--report rpc/results")
        self.assert_warns(self.run_with("assistant", self.EXTENSION),
                          "instructor", "[lab rpc] extensions (ann)")

    def test_results_of_an_older_kit_have_no_record(self):
        path = pathlib.Path("rpc/results/reported.json")
        data = json.loads(path.read_text())
        del data["course"]
        path.write_text(json.dumps(data))
        self.assertNotIn("warning", self.run_with("instructor", ""))
        self.assert_warns(self.run_with("assistant", self.EXTENSION),
                          "instructor", "[lab rpc] extensions (ann)")


class Gradebooks(IntakeClass):
    def post(self, rows):
        self.write("roster.csv", "Name,ID,Login\nAnn Birch,41001,ann\n"
                   "Bob Cedar,41002,bob\n")
        self.write("book.csv", "Student,ID,SIS User ID,SIS Login ID,Section,"
                   'Lab (5)\nPoints Possible,,,,,10\n"Birch, Ann",101,41001,'
                   f"ann,A,\n{rows}")
        self.code("d/birchann_101_7001_a.c", 7)
        self.do("d --lab rpc --roster roster.csv --canvas book.csv "
                "--column Lab --missing 0", None)
        self.do("--term rpc-results --out term.csv", None)
        return [{name: row["id"] for name, row
                 in self.table(path, "name").items() if name != "weight"}
                for path in ("rpc-results/marks.csv", "term.csv")]

    def test_a_student_whom_the_roster_lacks_changes_no_id(self):
        bob = '"Cedar, Bob",102,41002,bob,A,\n'
        eve = '"Alder, Eve",103,41003,eve,A,\n'
        for rows in eve, bob + eve:
            for ids in self.post(rows):
                self.assertEqual((ids["Ann Birch"], ids["Bob Cedar"]),
                                 ("41001", "41002"))
                self.assertIn(ids["Alder, Eve"], ("41003", ""))

    def test_a_second_list_changes_no_id(self):
        self.write("course.ini", COURSE.format("").replace(
            "[late]", "roster = students.csv\n[late]").replace("../", ""))
        self.code("d/birchann_LATE_101_7001_a.c", 7)
        times = "name,id,submitted\nAnn Birch,101,2026-10-02 10:00\n"
        for course, heading, table in (
                ("course.ini", "Student ID", times),
                ("course.ini", "Student ID", "name,login\nAnn Birch,ann\n"),
                ("", "Student ID", times), ("", "id", times)):
            shutil.rmtree("results", ignore_errors=True)
            os.environ["CONCLAVE_COURSE"] = course
            self.write("students.csv", f"name,{heading}\nAnn Birch,41001\n")
            for name in "more.csv", "times.csv":  # Lists are read by name.
                self.write(name, table)
                self.do(f"d --lab rpc --out results --roster {name}"
                        + " --roster students.csv" * (not course), None)
                row, = self.table("results/marks.csv", "student").values()
                self.assertEqual((row["id"], row["Canvas id"]),
                                 ("41001", "101"), (course, heading, name))

    def test_the_test_student_gets_no_grade(self):
        for name in '"Student, Test"', "Test Student":
            shutil.rmtree("rpc-results", ignore_errors=True)
            for ids in self.post(f"{name},999,,,A,\n"):
                self.assertCountEqual(ids, ["Ann Birch", "Bob Cedar"])
            posted = self.table("rpc-results/canvas.csv", "ID")
            self.assertNotIn("999", posted)


class Advice(IntakeClass):
    def test_a_missing_lab_is_named_before_anything_is_graded(self):
        self.code("d/ann/notes.txt", 0)
        for words, is_warned in (("", True), ("--lab rpc", False)):
            output = self.do(f"d --out r{len(words)} --part 1/2 {words}", None)
            self.assertEqual("warning: without --lab" in output, is_warned)

    def test_the_files_times_can_be_used_as_the_warning_says(self):
        self.code("d/ann/a.c", 10)
        os.utime("d/ann/a.c", (1790942400, 1790942400))  # 2026-10-02 12:00
        self.assertIn('put {"times": "files"} into late.json',
                      self.do("d --lab rpc", 1))
        self.write("rpc-results/late.json", {"times": "files"})
        self.do("--report rpc-results", None)
        self.assertEqual(self.finals(), ["9"])

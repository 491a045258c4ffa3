"""Each member of a team gets the right grade, and only that member's comments.

Submissions pass through the real intake. Only the grader is a stand-in.
"""

import itertools
import pathlib
import re
import shutil
import unittest
import zipfile

import test_class_attempts as platforms
from classroom.results import store
from class_results import calculation
from intake_class import COURSE, SCORES
from test_class_privacy import WORKSHEET

SLOW = 7
EXPORT = "Name,Total Score,Max Points,Status,1: Quiz (10.0 pts)\n"


class Class(platforms.WithIntake):
    def team(self, names="ann, bob", more=""):
        self.write("r.csv", "id\n" + (names or "ann, bob").replace(", ", "\n"))
        course = COURSE.replace("[late]", "roster = r.csv\n[late]")
        self.write("course.ini", f"{course}partners = {names}\n{more}")

    def upload(self, **uploads):
        """A plain directory. Each student has a day and a score."""
        for name, (_, score) in uploads.items():
            self.code(f"d/{name}/1-rpc/a.c", score)
        self.write("t.csv", "id,submitted\n" + "".join(
            f"{name},2026-10-0{day} 9:00\n"
            for name, (day, _) in uploads.items()))
        return self.do("d --lab rpc --roster t.csv", None)

    def grade_text(self, name):
        return calculation(f"rpc-results/students/{name}")


class History(Class):
    def test_the_last_upload_that_earns_points_counts_in_any_order(self):
        for names in itertools.permutations(("ann", "bob", "cem")):
            self.team(", ".join(names))
            said = self.upload(ann=(9, 10), bob=(2, 6), cem=(1, 4))
            self.assertEqual(self.finals(), ["5.4"] * 3)
            self.assertRegex(said, "ann also .* of bob counts .* too late")
            self.assertRegex(said, "cem also .* of bob counts .* the later")
        self.assertIn("the upload of bob", self.grade_text("ann"))

    def test_an_attempt_without_a_time_follows_those_before_the_deadline(self):
        self.team("")
        self.upload(ann=(1, 4), bob=(1, 1))
        self.code("d/ann/1-rpc/a.c", 6)
        self.write("t.csv", "id,submitted\nann,\nbob,2026-10-01 9:00\n")
        self.do("d --lab rpc --roster t.csv", None)
        self.upload(ann=(9, 10), bob=(1, 1))
        self.assertEqual(self.finals(), ["6", "1"])

    def test_an_extension_for_one_partner_is_not_enough(self):
        self.team(more="extensions = ann: 2026-10-09")
        self.assertIn("too late only for bob",
                      self.upload(ann=(9, 10), bob=(1, 6)))
        self.assertEqual(self.finals(), ["6", "6"])
        self.team(more="extensions =\n ann: 2026-10-09\n bob: 2026-10-08")
        self.do("--report rpc-results", 1)
        self.assertEqual(self.finals(), ["10", "9"])

    def test_an_override_selects_an_upload_that_earns_points(self):
        self.write("o.json",
                   [{"student": "ann", "with": "bob", "reason": "Agreed"}])
        for names, day, final in (("", 1, "6"), ("ann, bob", 1, "6"),
                                  ("", 9, "9")):
            shutil.rmtree("rpc-results", ignore_errors=True)
            self.team(names)
            self.upload(ann=(2, 10), bob=(day, 6))
            self.do("--report rpc-results --overrides o.json", 1)
            self.assertEqual(self.finals(), [final] * 2)

    def test_an_upload_without_code_replaces_nothing(self):
        self.team()
        self.upload(ann=(2, 10), bob=(1, 6))
        shutil.rmtree("d/ann/1-rpc")
        self.write("d/ann/report.pdf", "%PDF")
        self.do("d --lab rpc", None)
        self.assertEqual(self.finals(), ["9", "9"])

    def test_stored_results_change_only_if_the_work_was_too_late(self):
        self.team()
        self.upload(ann=(1, 4), bob=(2, 10))
        for path in pathlib.Path().glob("rpc-results/students/*/meta.json"):
            meta = store.read_json(path)
            del meta["content"]  # as kit 1.12 stored it
            store.write_json(path, meta)
        self.assertIn("ann is listed first",
                      self.do("--report rpc-results", 1))
        self.assertEqual(self.finals(), ["4", "4"])
        self.write("t.csv",
                   "id,submitted\nann,2026-10-09\nbob,2026-10-02\n")
        self.assertIn("4 of 10 -> 9 of 10",
                      self.do("--report rpc-results", 1))


class SameFiles(Class):
    def test_they_keep_their_first_time_on_every_platform(self):
        for submit in self.each_platform():
            for day in 1, 3, 4, 9:
                said = self.do(submit(day, 10), None)
                self.assertEqual(self.finals(), ["10"], said)
            self.do("--report rpc-results", None)
            self.assertEqual(self.finals(), ["10"])

    def test_one_download_may_have_both_attempts(self):
        for day, score in (2, 10), (3, 4), (4, 10):
            line = self.blackboard(day, score)
        self.do(line)
        self.assertEqual(self.finals(), ["9"])
        self.assertIn("first submitted at 2026-10-02", self.grade_text("bob"))

    @unittest.skipUnless(shutil.which("git"), "needs git")
    def test_a_commit_may_be_submitted_twice(self):
        commit = platforms.Clones.commit(self, "ds-rpc-bob", 1, 10)
        self.write("d/scores.csv", SCORES + "".join(
            f"bob,,,,,1,1,2026-10-0{day}T10:00:00Z,"
            f"submit/2026-10-0{day}T10-00-00Z-{commit},,,,\n"
            for day in (4, 2)))
        self.do("d --lab rpc")
        self.assertEqual(self.finals(), ["9"])

    def test_packing_is_no_change_but_new_answers_are(self):
        for day, answer, final in ((1, "A", "10"), (3, "A", "10"),
                                   (4, "B", "7")):
            shutil.rmtree("d", ignore_errors=True)
            pathlib.Path("d").mkdir()
            name = f"d/bob@x.edu_{day}_v{day}.zip"
            with zipfile.ZipFile(name, "w") as packed:
                packed.writestr(f"v{day}/1-rpc/a.c", "int score = 10;")
                packed.writestr(f"v{day}/1-rpc/answers.md", answer)
            self.write("t.csv",
                       f"id,submitted\nbob@x.edu,2026-10-0{day} 9:00\n")
            self.do("d --lab rpc --roster t.csv", None)
            self.assertEqual(self.finals(), [final])

    def test_they_replace_older_work_even_if_the_repetition_is_too_late(self):
        for day, score in (1, 4), (2, 10), (9, 10):
            self.upload(bob=(day, score))
        self.assertEqual(self.finals(), ["9"])

    def test_a_partners_earlier_upload_has_the_first_time(self):
        self.team()
        self.upload(bob=(1, 10))
        self.upload(bob=(2, 4), ann=(3, 10))
        self.assertEqual(self.finals(), ["10", "10"])

    def test_moodles_new_time_is_no_correction(self):
        self.do(self.moodle(1, 10))
        self.worksheet(3)
        for _ in range(2):
            said = self.do("--report rpc-results", 1)
            self.assertEqual(self.finals(), [""])
        code = re.search(r"--reviewed \w+", said)[0]
        for options in code, "":
            self.do(f"--report rpc-results {options}", None)
            self.assertEqual(self.finals(), ["10"])

    def test_a_moodle_group_keeps_its_first_time(self):
        self.code("d/Team_13_assignsubmission_file/a.c", 10)
        for day in "01", "03", "09":
            self.write("w.csv", WORKSHEET.replace("-25", f"-{day}"))
            self.do("d --lab rpc --moodle w.csv --scale", None)
            self.assertEqual(self.finals(), ["10", "10"])

    def test_the_staff_can_correct_a_time(self):
        self.upload(bob=(1, 10))
        self.write("t.csv", "id,submitted\nbob,2026-10-02 9:00\n")
        for line in "--report rpc-results", "d --lab rpc":
            self.do(line, None)
            self.assertEqual(self.finals(), ["9"])
        self.assertRegex(self.upload(bob=(3, 10)), "first time.*late.json")
        self.assertEqual(self.finals(), ["9"])
        self.write("u.csv", "id,submitted\nbob,2026-10-03 9:00\n")
        self.do("d --lab rpc --withdraw t.csv --roster u.csv", None)
        self.assertEqual(self.finals(), ["8"])

    def test_a_time_in_late_json_is_final(self):
        for day in 1, 3:
            self.do(self.gradescope(day, 10), None)
        self.write("rpc-results/late.json",
                   {"submitted": {"bob": "2026-10-02"}})
        self.do("--report rpc-results", None)
        self.assertEqual(self.finals(), ["9"])


class ManualPoints(Class):
    """Ann has submitted for a team of three."""

    def setUp(self):
        super().setUp()
        self.team("ann, bob, cem")
        self.upload(ann=(1, 10))

    def manual(self, text, status=None):
        self.write("q.csv", text)
        return self.do("--report rpc-results --manual q.csv", status)

    def test_the_heading_decides_who_gets_a_partners_points(self):
        for heading, row, finals, is_warned in (
                ("Quiz (10)", "ann", ["17", "17", "17"], True),
                ("Quiz (10)", "bob", ["", "17", ""], False),
                ("Quiz (10) [team]", "bob", ["17", "17", "17"], False),
                ("Quiz [Personal] (10)", "ann", ["17", "", ""], False),
                ("Total (10) [personal]", "ann", ["17", "", ""], False),
                ("Interview (10)", "ann", ["17", "", ""], False),
                ("Interview (10) [team]", "ann", ["17", "17", "17"], False)):
            said = self.manual(f"id,{heading}\n{row},7\n")
            self.assertEqual(self.finals(), finals, heading)
            self.assertEqual(bool(re.search(
                r"warning: .*bob .*cem .*\[team\].*\[personal\]", said)),
                is_warned, said)

    def test_declarations_must_agree(self):
        self.manual("id,Quiz (10) [team]\nann,7\n", 0)
        self.write("p.csv", "id,Quiz (10) [personal]\nbob,3\n")
        self.assertIn("'Quiz' is [team] in q.csv but [personal]",
                      self.do("--report rpc-results --manual p.csv", 2))

    def test_a_missing_student_gets_and_gives_nothing(self):
        said = self.manual(EXPORT + "ann,9,10,Graded,9\nbob,,10,Missing,\n"
                           "cem,8,10,Graded,8\n")
        self.assertIn("no submission from bob", said)
        self.assertEqual(self.finals(), ["19", "10", "18"])
        self.manual(EXPORT + "ann,,10,Missing,\nbob,,10,Ungraded,\n")
        self.assertEqual(self.finals(), ["10", "", ""])

    def test_a_comment_reaches_a_partner_only_with_the_whole_row(self):
        for heading in "Oral (9) [personal]", "Oral (9)":
            self.manual(f"id,Q (9),{heading},comment\nann,7,3,ANN-NOTE\n"
                        "bob,,5,BOB-NOTE\ncem,,5,\n")
            self.assertEqual(
                [re.findall(r"\w+-NOTE", self.grade_text(name))
                 for name in ("ann", "bob", "cem")],
                [["ANN-NOTE"], ["BOB-NOTE"], []])
        self.manual("id,Q (9) [team],comment\nann,7,ANN-NOTE\n")
        self.assertIn("ANN-NOTE", self.grade_text("cem"))

    def test_a_declared_comment_goes_where_its_heading_says(self):
        for headings, ann, bob, readers in (
                ("Q (9) [team],comment [personal]", "7,A-NOTE", ",B-NOTE",
                 [["A"], ["B"], []]),
                ("Q (4),R (5),Total (9) [personal],comment", "3,4,7,A-NOTE",
                 "1,1,2,", [["A"], [], []]),
                ("Q (9) [team],Notes [personal],comment", "7,A-NOTE,T-NOTE",
                 ",,", [["A", "T"], ["T"], ["T"]]),
                ("Q (9) [personal],comment [team]", "7,T-NOTE", "5,",
                 [["T"], ["T"], []])):  # Cem is pending.
            self.manual(f"id,{headings}\nann,{ann}\nbob,{bob}\n")
            self.assertEqual([re.findall(r"(\w)-NOTE", self.grade_text(name))
                              for name in ("ann", "bob", "cem")], readers)

    def test_work_that_is_too_late_leaves_only_personal_points(self):
        shutil.rmtree("rpc-results")
        self.upload(ann=(9, 10))
        said = self.manual("id,Q (9) [team],Quiz (5) [personal]\n"
                           "ann,7,3\nbob,,4\ncem,,0\n", 1)
        self.assertEqual(self.finals(), ["3", "4", "0"])
        self.assertIn("ann: 7 for 'Q'; bob: 7 for 'Q'", said)

    def test_the_kits_table_is_declared(self):
        course = pathlib.Path("course.ini")
        course.write_text(
            course.read_text().replace("question_points = 0", ""))
        self.write("d/ann/1-rpc/answers.md", "An answer")
        self.upload(ann=(2, 10))
        table = pathlib.Path("rpc-results/answers/points.csv")
        table.write_text(table.read_text().replace("ann,,", "ann,12,"))
        self.do(f"--report rpc-results --manual {table}", 0)
        self.assertEqual(self.finals(), ["19.8"] * 3)

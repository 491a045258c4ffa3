"""What the staff are told if a download does not show which attempt counts.

test_class_terms.py checks the grades. These tests check the advice, and the
similar cases that need no warning.
"""

import pathlib
import random
import re
import shutil
import zipfile
from unittest import mock

import system_python
from classroom import cli
from classroom.common.trouble import Trouble
from classroom.intake import gradescope_yaml
from classroom.results import history
from classroom.results.store import Graded
from intake_class import COURSE
from test_class_teams import Class

SLOW = 3


def submission(number, day, names, history=()):
    """Each entry of the history is a number and a day."""
    text = (f"submission_{number}:\n  :submitters:\n"
            + "".join(f"  - :name: {name}\n" for name in names.split())
            + f"  :created_at: 2026-10-0{day} 9:00 Z\n  :history:\n")
    for old, day in history:
        text += f"  - :created_at: 2026-10-0{day} 9:00 Z\n"
        if old:
            text += f"    :id: {old}\n"
    return text


class Gradescope(Class):
    def setUp(self):
        system_python.require_package("yaml")
        super().setUp()

    def export(self, top, *submissions, status=None):
        """A submission's number is also its score."""
        for number, *_ in submissions:
            self.code(f"{top}/submission_{number}/a.c", number)
        self.write(f"{top}/submission_metadata.yml",
                   "".join(submission(*each) for each in submissions))
        return self.do(f"{top} --lab rpc", status)

    def test_a_student_is_pending_until_the_files_are_fetched(self):
        said = self.export("d", (9, 9, "bob", [(4, 1), (6, 2), (8, 8)]))
        self.assertRegex(said, "not graded yet: bob: the submission of "
                         "2026-10-02 .* as submission_6/")
        with zipfile.ZipFile("d/submission_6.zip", "w") as archive:
            archive.writestr("a.c", "int score = 6;")
        self.do("d --lab rpc")
        self.assertEqual(self.finals(), ["5.4"])
        self.export("e", (9, 9, "bob", [(4, 1), (6, 2), (8, 8)]), status=0)
        self.assertEqual(self.finals(), ["5.4"])  # The files were kept.

    def test_a_complete_history_needs_no_warning(self):
        self.export("d", (9, 9, "ann"), (8, 9, "bob", [(7, 8)]),
                    (5, 1, "cem", [(4, 1), (6, 2)]), status=0)
        self.assertEqual(self.finals(), ["0", "0", "5"])

    def test_an_entry_without_an_id_is_recognized_by_its_time(self):
        self.export("d", (4, 1, "bob"))
        self.export("e", (9, 9, "bob", [("", 1)]), status=0)
        self.assertEqual(self.finals(), ["4"])

    def test_each_page_gets_the_results_of_its_own_group(self):
        self.export("d", (4, 1, "ann bob"))
        self.export("e", (4, 1, "bob"), (9, 1, "cem ann"), status=0)
        self.assertEqual(self.finals(), ["9", "4", "9"])
        with zipfile.ZipFile("rpc-results/feedback-gradescope.zip") as sent:
            for number in 4, 9:
                self.assertIn(f'"score": {number}.0, ',
                              sent.read(f"results/{number}.json").decode()
                              .replace("}", ", "))

    def test_a_late_group_leaves_each_member_the_own_work(self):
        self.export("d", (4, 1, "ann"), (6, 1, "bob"))
        said = self.export("e", (9, 9, "ann bob"))
        self.assertRegex(said, "warning: .* earlier work may exist.*; bob")
        self.assertEqual(self.finals(), ["4", "6"])
        # Bob's directory is regraded with the others.
        self.assertNotIn("different options", self.do(
            "e --lab rpc --seeds 2", 1))

    def test_a_student_who_left_a_group_keeps_its_grade_and_is_named(self):
        self.write("r.csv", "id\nann\nbob\n")
        self.write("course.ini",
                   COURSE.replace("[late]", "roster = r.csv\n[late]"))
        for names in "ann bob", "bob ann":
            shutil.rmtree("rpc-results", ignore_errors=True)
            shutil.rmtree("e", ignore_errors=True)
            self.export("d", (4, 1, names), status=0)
            self.assertIn("warning: ann: the last download has no such",
                          self.export("e", (4, 1, "bob")))
            self.assertEqual(self.finals(), ["4", "4"])
            self.assertRegex(self.export("e", (4, 1, "bob"), (9, 9, "ann")),
                             "warning: ann: .* earlier work may exist")
            self.assertEqual(self.finals(), ["4", "4"])

    def test_an_interrupted_download_leaves_no_saved_attempt(self):
        with mock.patch.object(cli, "_grade_all",
                               side_effect=KeyboardInterrupt):
            self.export("d", (4, 1, "ann bob"), status=130)
        self.assertIn("earlier work may exist",
                      self.export("e", (9, 9, "bob ann")))
        self.assertEqual(self.finals(), ["0", "0"])

    def test_saved_files_that_were_deleted_are_missing(self):
        self.export("d", (4, 1, "bob"))
        self.export("e", (6, 2, "bob"))
        self.export("f", (9, 9, "bob"))
        for line in "--report rpc-results", "f --lab rpc --fresh":
            shutil.rmtree("rpc-results/replaced", ignore_errors=True)
            self.do(line, 1)
            self.assertEqual(self.finals(), ["5.4"])  # The result has them.
        self.write("course.ini", COURSE.replace("days = 3", "days = 0"))
        self.assertIn("2026-10-01 09:00:00+00:00 should count, but its files",
                      self.do("f --lab rpc", 1))

    def test_names_are_read_as_yaml(self):
        path = self.write("m.yml", (
            'submission_1:\n  :submitters: &team\n  - :name: "\\U00020BB7田"\n'
            "  - :name: Maria de\n      la Cruz\n    :sid: 007\n"
            "  - :name: 'O''Neil \"Jim\"'\n  - :name: No\n"
            "  :results: {a: &time 2026-10-01 09:00:00 Z}\n"
            "  :created_at: *time\n  :history:\n  - :submitters: *team\n"))
        found, = gradescope_yaml.read(path)
        self.assertEqual([person["name"] for person in found.submitters],
                         ["𠮷田", "Maria de la Cruz", 'O\'Neil "Jim"', "No"])
        self.assertEqual(found.submitters[1]["sid"], "007")
        self.assertEqual(found.when, "2026-10-01T09:00:00+00:00")
        self.assertEqual(found.history[0].submitters, found.submitters)
        with mock.patch.dict("sys.modules", yaml=None), \
                self.assertRaisesRegex(Trouble, "needs .* PyYAML"):
            gradescope_yaml.read(path)

    def test_damaged_metadata_is_read_or_refused(self):
        text = submission(9, 9, "ann bob", [(4, 1), ("", 2)]) * 2
        rng, path = random.Random(1), pathlib.Path("m.yml")
        for _ in range(300):
            at = rng.randrange(len(text))
            path.write_text(text[:at] + rng.choice(("", " ", "\n", ":", "- "))
                            + text[at + rng.randrange(30):])
            try:
                self.assertTrue(gradescope_yaml.read(path))
            except Trouble as error:
                self.assertIn("m.yml", str(error))


class Numbered(Class):
    def test_an_earlier_file_asks_for_its_time(self):
        for number, score in (1, 10), (2, 4):
            self.code(f"d/b@x.edu_1_lab_1_{number}_50{number}_a.c", score)
        self.write("t.csv", "id,submitted\nb@x.edu,2026-10-09\n")
        said = self.do("d --lab rpc --roster t.csv", 1)
        self.assertRegex(said, "time is unknown.* version is 501.*\n")
        self.assertIn("1 warning above", said)
        self.assertEqual(self.finals(), ["10"])
        self.write("u.csv", "id,version,submitted\nb@x.edu,501,2026-10-03\n")
        self.assertNotIn("time is unknown",
                         self.do("--report rpc-results --roster u.csv", None))
        self.assertEqual(self.finals(), ["8"])

    def test_an_ungraded_upload_replaces_only_its_own_record(self):
        graded = history.Record("hash", "", "b_1.c", False, ["2026-10-01"])
        records = {"b": [graded]}
        for name, day in ("b_2.c", 7), ("b_3.c", 8), ("b_3.c", 9):
            meta = dict(upload="", submission=name, version=2, serial=0)
            history.note_ungraded(records, Graded.of("b", pathlib.Path(),
                                                     meta), f"2026-10-0{day}")
        self.assertEqual(
            [(record.submission, *record.times) for record in records["b"]],
            [("b_3.c", "2026-10-09"), ("b_2.c", "2026-10-07"),
             ("b_1.c", "2026-10-01")])

    def test_a_submissions_id_may_identify_its_directory(self):
        self.code("d/501/a.c", 10)
        self.write("t.csv", "submission_id,submitted\n501,2026-10-02\n")
        self.do("d --lab rpc --roster t.csv")
        self.assertEqual(self.finals(), ["9"])

    def test_a_first_version_hides_nothing(self):
        self.write("t.csv", "id,submitted\nb@x.edu,2026-10-09\n")
        for name, status in (("1", 0), ("2", 1), ("1_lab_1_1_77", 0),
                             ("1_lab_1_2_77", 1), ("1_lab_2_1_77", 1)):
            self.code(f"d{name}/b@x.edu_{name}_a.c", 5)
            self.do(f"d{name} --lab rpc --roster t.csv --out r{name}", status)

    def test_uploads_in_an_unknown_order_show_both_scores(self):
        self.team()
        self.code("d/ann_1_7001_a.c", 4)
        self.code("d/bob_2_7050_a.c", 9)
        said = self.do("d --lab rpc", 1)
        self.assertRegex(said, "upload of bob .* higher number.* has 9 points,"
                         " and the other has 4 points")
        self.assertIn("upload of bob-2, because the platform gave it",
                      self.grade_text("ann-1"))
        code = re.search(r"--reviewed \w+", said)[0]
        self.do(f"--report rpc-results {code}")
        self.assertEqual(self.finals(), ["9", "9"])

    def test_work_that_is_too_late_replaces_no_written_answers(self):
        self.team()
        pathlib.Path("d/bob").mkdir(parents=True)
        self.write("d/bob/answers.md", "An answer, but no code")
        self.code("d/ann/a.c", 9)
        self.write("t.csv", "id,submitted\nann,2026-10-09\nbob,2026-10-01\n")
        self.write("q.csv", "id,Questions (9) [team]\nbob,7\n")
        self.do("d --lab rpc --roster t.csv --manual q.csv", 1)
        self.assertEqual(self.finals(), ["7", "7"])

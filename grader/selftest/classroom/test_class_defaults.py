"""What a later command keeps of a class's results, unless it is told not to.
"""

import pathlib
from unittest import mock

from classroom.results import staff_files, store
from conclave.course import kit
from intake_class import COURSE, IntakeClass

GRADE = "class --lab rpc"
ANN = pathlib.Path("rpc-results/students/ann")


class Regrade(IntakeClass):
    def grade(self, score, options="", status=None):
        self.code("class/ann/1-rpc/a.c", score)
        return self.do(f"{GRADE} {options}", status)

    def test_only_the_kits_files_are_deleted(self):
        self.code("class/ann/1-rpc/old.c", 1)
        self.write("class/ann/1-rpc/answers.md", "My first answer.")
        self.grade(1)
        self.assertEqual(staff_files.found_in(ANN), [])
        names = ("notes.txt", "mail/1.txt", "for-student/comments.pdf",
                 "answers/remarks.md", "submission/1-rpc/fixed.c")
        for name in names:
            (ANN / name).parent.mkdir(exist_ok=True)
            (ANN / name).write_text(name)
        pathlib.Path("class/ann/1-rpc/old.c").unlink()
        for score in 2, 3, 4:
            self.write("class/ann/1-rpc/answers.md", f"It is {score}.")
            self.grade(score)
            self.assertEqual(store.read(ANN).score, score)
            for name in names:
                place = "kept" if name.startswith("submission") else ""
                self.assertEqual((ANN / place / name).read_text(), name)
        self.assertEqual([path.name for path in ANN.glob("submission/**/*.c")],
                         ["a.c"])

    def test_a_killed_regrade_loses_no_file(self):
        self.grade(1)
        (ANN / "notes.txt").write_text("mine")
        with mock.patch.object(staff_files, "_move"):
            self.grade(2)
        self.grade(3)
        self.assertEqual((ANN / "notes.txt").read_text(), "mine")

    def test_new_answers_replace_only_the_kits(self):
        self.code("class/ann/1-rpc/a.c", 1)
        self.write("class/ann/1-rpc/answers.md", "My answer.")
        self.grade(1)
        (ANN / "answers/DESIGN.md").write_text("mine")
        made = pathlib.Path("made/answers")
        made.mkdir(parents=True)
        (made / "DESIGN.md").write_text("ann's")
        staff_files.replace_answers(made.parent, ANN)
        self.assertEqual([path.read_text() for path in ANN.glob("answers/*")],
                         ["ann's"])
        self.assertEqual((ANN / "kept/answers/DESIGN.md").read_text(), "mine")
        self.assertEqual(staff_files.found_in(ANN), ["kept"])

    def test_results_keep_their_kit(self):
        for course, option in (("", "--reassign"), ("kit = 9.1\n", "")):
            self.write("course.ini", COURSE)
            self.grade(1, "--reassign --fresh")
            with mock.patch.object(kit, "number", lambda _: "9.1"):
                self.assertIn("but this is kit 9.1", self.grade(2, status=2))
                self.assertEqual(store.read(ANN).score, 1)
                self.write("course.ini",
                           COURSE.replace("[late]", f"{course}[late]"))
                self.grade(2, option)
                self.assertEqual(store.read(ANN).score, 2)

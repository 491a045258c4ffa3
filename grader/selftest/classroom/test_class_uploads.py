"""An upload is what its bytes and its owner say."""

import io
import os
import pwd
import shutil
import tarfile
import unittest
import zipfile
from unittest import mock

from intake_class import COURSE, IntakeClass

CLASS, REPORT = "d --lab rpc", "--report rpc-results"


def zipped(score):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("1-rpc/a.c", f"int score = {score};")
    return data.getvalue()


class Archives(IntakeClass):
    def test_a_tar_is_a_tar_whatever_its_members_are(self):
        (self.folder / "d").mkdir()
        for student, last in ("ann", "backup.zip"), ("BZhang", "report.docx"):
            self.code(f"{student}/1-rpc/a.c", 9)
            (self.folder / student / last).write_bytes(zipped(2))
            with tarfile.open(f"d/{student}.tar", "w") as archive:
                archive.add(student)
        (self.folder / "d/cy.tar").write_bytes(zipped(9))
        self.do("d --lab rpc", None)
        self.assertEqual(self.finals(), ["9", "9", "9"])


@unittest.skipUnless(os.getuid() == 0, "only root can give files away")
class Owners(IntakeClass):
    def test_a_file_of_another_student_does_not_count(self):
        accounts = [pwd.struct_passwd((name, "", uid, group, "", "/", ""))
                    for name, uid, group in (
                        ("ann", 7001, 1), ("bob", 7002, 1), ("cy", 7003, 1),
                        ("eve", 7004, 1), ("assistant", 7005, 7000))]
        for name, uid in ("ann", 7001), ("bob", 7004), ("cy", 7005):
            self.code(f"d/{name}.c", 5)
            os.chown(f"d/{name}.c", uid, 7000)
        os.chown("d", 0, 7000)
        os.chmod("d", 0o3770)
        with mock.patch.multiple(
                pwd, getpwnam={one[0]: one for one in accounts}.__getitem__,
                getpwuid={one[2]: one for one in accounts}.__getitem__):
            self.assertIn("bob.c was ignored: it belongs to the account eve",
                          self.do(CLASS, 1))
        self.assertEqual(sorted(os.listdir("rpc-results/students")),
                         ["ann", "cy"])


class Given(IntakeClass):
    """Ada's upload is a day late, and Boris has none."""

    def setUp(self):
        super().setUp()
        self.write("course.ini",
                   COURSE.replace("[late]", "roster = r.csv\n[late]"))
        self.write("r.csv", "name,id,email\nAda Alder,41,ada@x.edu\n"
                            "Boris Birch,42,boris@x.edu\n")
        self.write("t.csv", "id,submitted\n41,2026-10-02 12:00\n")
        self.code("d/alderada_LATE_101_9001_a.c", 2)
        self.code("d/alderada_LATE_101_9002_b.h", 2)
        self.do(f"{CLASS} --roster t.csv", None)

    def give(self, student, score):
        self.code("mail/work.c", score)
        self.do(f"--one mail/work.c --student {student} --lab rpc")

    def check(self, ada, boris, *lines):
        for line in lines or (REPORT, CLASS, f"{CLASS} --fresh"):
            said = self.do(line, None)
            self.assertCountEqual(self.finals(), [ada, boris], said)

    def test_a_file_replaces_an_upload_until_there_is_a_newer_one(self):
        for score, final in (10, "9"), (5, "4.5"):
            self.give("ada", score)
            self.check(final, "0")
        self.code("e/alderada_LATE_101_9005_a.c", 8)
        self.write("t.csv", "id,submitted\n41,2026-10-03 12:00\n")
        self.check("6.4", "0", "e --lab rpc")

    def test_it_can_be_undone(self):
        self.give("41", 10)
        shutil.rmtree("rpc-results/given/alderada-101")
        self.check("1.8", "0", CLASS)

    def test_a_student_without_an_upload_keeps_one_row(self):
        self.give("boris@x.edu", 7)
        self.check("1.8", "7")
        self.code("d/birchboris_102_9003_a.c", 8)
        self.check("1.8", "8", CLASS, CLASS, REPORT)

    def test_a_partners_file_counts_for_the_team(self):
        self.write("course.ini", COURSE.replace(
            "[late]", "roster = r.csv\npartners = ada, boris\n[late]"))
        self.give("boris", 10)
        self.check("9", "9")

    def test_a_platforms_file_of_a_partner_needs_no_student(self):
        self.write("course.ini", COURSE.replace(
            "[late]", "roster = r.csv\npartners = ada, boris\n[late]"))
        name = "Lab_42_attempt_2026-10-03-10-00-00_a.c"
        self.code(name, 10)
        self.do(f"--one {name} --lab rpc")
        self.check("8", "8", REPORT)

    def test_a_group_on_gradescope_keeps_its_members_and_time(self):
        shutil.rmtree("rpc-results")
        self.code("g/submission_7/a.c", 2)
        self.write("g/submission_metadata.yml", (
            "submission_7:\n  :created_at: 2026-10-03 09:00:00 Z\n"
            "  :submitters:\n  - {name: Ada Alder, sid: 41}\n"
            "  - {name: Boris Birch, sid: 42}\n"))
        self.do("g --lab rpc", None)
        self.give("boris", 10)
        self.check("8", "8", REPORT, "g --lab rpc")

    def test_no_second_student_appears(self):
        self.code("ada.c", 10)
        self.assertIn("add --student ada", self.do("--one ada.c --lab rpc", 2))
        self.assertIn("no student has the name",
                      self.do("--one ada.c --student adda --lab rpc", 2))
        self.check("1.8", "0", REPORT)

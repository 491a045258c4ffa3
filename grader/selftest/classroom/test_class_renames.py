"""Checks that the platform's id identifies a student, whatever the names."""

import os
import pathlib
import random
import re
import zipfile
from unittest import mock

from classroom.intake import canvas_names, platforms
from classroom.roster.renames import KnownStudents
from intake_class import COURSE, IntakeClass

SLOW = 4
GRADEBOOK = ("Student,ID,SIS Login ID,Section,Lab 1 (55)\n"
             "Points Possible,,,,10\n")
BRIGHTSPACE = (
    "OrgDefinedId,Username,Last Name,First Name,Lab 1 Points Grade <Numeric "
    "MaxPoints:20 Weight:5>,Lab 10 Points Grade <Numeric MaxPoints:9>,"
    "End-of-Line Indicator\n#41001,#ann,Alder,Ann,,3,#\n"
    "#41002,#bob,Birch,Bob,,4,#\nTotal,,,,,7,\n")


class Renames(IntakeClass):
    def gradescope(self, top, number, score, *people):
        self.code(f"{top}/submission_{number}/a.c", score)
        with open(f"{top}/submission_metadata.yml", "a") as file:
            file.write(f"submission_{number}:\n  :submitters:\n" + "".join(
                f"  - :name: {name}\n    :sid: '{sid}'\n    :email: {email}\n"
                for name, sid, email in people)
                + f"  :created_at: 2026-10-0{number} 9:00 Z\n")

    def rows(self):
        return {row["name"]: row["final"] for row in
                self.table("rpc-results/marks.csv", "student").values()}

    def test_every_name_that_a_student_had_identifies_her(self):
        for at, name in enumerate(("alderann", "oakann", "walnutann")):
            self.code(f"d{at}/{name}_101_700{at}_a.c", 5 + at)
            self.do(f"d{at} --lab rpc")
        self.write("o.json", [{"student": name, "total": "+1", "reason": name}
                              for name in ("Ann Alder", "oakann-101")])
        self.write("r.csv", "name\nAnn Walnut\n")
        self.do("--report rpc-results --overrides o.json --roster r.csv")
        self.assertEqual(self.rows(), {"Ann Walnut": "9"})

    def test_revealing_the_names_keeps_the_student(self):
        self.code("d1/anon_Xy1_7001_a.c", 5)
        self.code("d2/alderann_101_7001_a.c", 5)
        self.do("d1 --lab rpc")
        self.do("d2 --lab rpc")
        self.assertEqual(self.rows(), {"alderann": "5"})

    def test_a_name_may_be_missing_before_a_file_with_a_number(self):
        for name in "101_7001_a.c", "102_7002_1_a.c", "3_103_7003_a.c":
            self.code(f"d/{name}", 5)
        self.do("d --lab rpc")
        self.assertEqual(sorted(os.listdir("rpc-results/students")),
                         ["101", "102", "3-103"])

    def test_every_file_may_lack_a_name_and_start_with_a_number(self):
        for name in "101_7001_1_a.c", "102_7002_1_2_a.c", "3_103_7003_1_a.c":
            self.code(f"d/{name}", 5)
        self.do("d --lab rpc")
        self.assertEqual(sorted(os.listdir("rpc-results/students")),
                         ["101", "102", "3-103"])

    def test_an_email_address_outweighs_a_mistyped_number(self):
        self.gradescope("d1", 1, 5, ("Ann", "2", "ann@x.edu"))
        self.do("d1 --lab rpc")
        self.gradescope("d2", 1, 5, ("Ann", "1", "ann@x.edu"))
        self.gradescope("d2", 2, 10, ("Abe", "2", "abe@x.edu"))
        self.do("d2 --lab rpc")
        self.assertEqual(sorted(os.listdir("rpc-results/students")),
                         ["Abe-2", "Ann-2"])
        self.assertEqual(self.rows(), {"Ann": "5", "Abe": "9"})

    def test_the_same_upload_outweighs_a_new_name_and_address(self):
        for upload, count in (1, 1), (2, 2):
            self.gradescope(f"a{upload}", 1, 5, ("Ann Alder", "7", "a@x.edu"))
            self.gradescope(f"b{upload}", upload, 5,
                            ("Ann Birch", "7", "b@x.edu"))
            for download in "ab":
                self.do(f"{download}{upload} --lab rpc --out r{upload}", None)
            self.assertEqual(len(os.listdir(f"r{upload}/students")), count)

    def test_a_placeholder_for_all_addresses_joins_nobody(self):
        self.gradescope("d", 1, 5, ("Ann", "1", "hidden@x.edu"))
        self.gradescope("d", 2, 10, ("Bob", "2", "hidden@x.edu"))
        for _ in range(2):
            self.do("d --lab rpc")
            self.assertEqual(self.rows(), {"Ann": "5", "Bob": "9"})

    def test_a_placeholder_joins_no_partners_and_no_anonymous_students(self):
        for at, teams in enumerate((
                [[("Ann", "1"), ("Bob", "2")]],
                [[("Ann", "1")], [("Bob", "2")], [("Cy", "")]],
                [[("Anon", "1")], [("Anon", "2")], [("Anon", "3")]])):
            for number, team in enumerate(teams, 1):
                self.gradescope(f"d{at}", number, 5, *(
                    (name, sid, "hidden@x.edu") for name, sid in team))
            self.do(f"d{at} --lab rpc --out r{at}")
            self.assertEqual(len(self.table(f"r{at}/marks.csv", "student")),
                             sum(map(len, teams)), teams)

    def test_a_gradebook_has_only_one_test_student(self):
        self.write("book.csv", GRADEBOOK + (
            f'"Alder, Ann",101,{"a1" * 20},A,\n"Student, Test",999,t,A,\n'))
        self.code("d/alderann_101_7001_a.c", 7)
        self.do("d --lab rpc --canvas book.csv --column Lab")
        self.assertEqual(self.finals(), ["7"])

    def test_students_may_have_digests_for_logins(self):
        self.write("book.csv", GRADEBOOK + (
            f'"Alder, Ann",101,{"a1" * 20},A,\n'
            f'"Birch, Bob",102,{"b2" * 20},A,\n'))
        for name in "alderann_101_7001", "birchbob_102_7002":
            self.code(f"d/{name}_a.c", 7)
        self.do("d --lab rpc --canvas book.csv --column Lab")
        self.assertEqual(self.finals(), ["7", "7"])

    def test_older_results_of_brightspace_keep_their_students(self):
        """Kit 1.14 took each directory for a student without an id."""
        self.code("d/7-5 - Ann Alder - Oct 1, 2026 1022 AM/a.c", 4)
        self.code("d/8-5 - Bob Birch - Oct 1, 2026 1022 AM/a.c", 5)
        self.code("d/8-5 - Bob Birch - Oct 1, 2026 1130 PM/a.c", 9)
        with mock.patch.object(platforms, "_brightspace", lambda _: None):
            self.do("d --lab rpc", 1)
        self.do("--report rpc-results", 1)
        self.assertEqual(self.finals(), ["4", "5", "9"])
        self.do("d --lab rpc", None)
        self.do("--report rpc-results")
        self.assertEqual(self.rows(), {"Ann Alder": "4", "Bob Birch": "9"})

    def test_results_that_a_rename_has_split_are_joined(self):
        """The earlier work counts, because the later is too late."""
        self.gradescope("d1", 1, 5, ("Ann Alder", "", "ann@x.edu"))
        self.gradescope("d2", 9, 8, ("Ann Oak", "1", "ann@x.edu"))
        with mock.patch.object(KnownStudents, "as_stored", lambda _, new: new):
            self.do("d1 --lab rpc")
            self.do("d2 --lab rpc", 1)
        self.assertEqual(self.rows(), {"Ann Alder": "5", "Ann Oak": "0"})
        said = self.do("--report rpc-results", 1)
        self.assertIn("joined: Ann_Alder-ann@x.edu is now Ann_Oak-1", said)
        self.assertEqual(self.rows(), {"Ann Oak": ""})
        said += self.do("d2 --lab rpc", 1)
        self.assertEqual(self.rows(), {"Ann Oak": "5"})
        self.assertEqual((said.count("joined"), said.count("fell")), (1, 0))

    def test_namesakes_and_the_test_student_need_no_warning(self):
        self.write("course.ini", COURSE + "partners =\n  101, 102\n")
        self.write("book.csv", GRADEBOOK + (
            '"Chen, Wei",101,a,A,\n"Birch, Bob",102,b,A,\n'
            f'"Chen, Wei",103,c,A,\n"Testperson",999,{"5f" * 20},A,\n'))
        for name in "group1_101", "chenwei_103", "testperson_999":
            self.code(f"d/{name}_7{name[-3:]}_a.c", 7)
        self.assertIn("test student was left out",
                      self.do("d --lab rpc --canvas book.csv --column Lab"))
        self.assertEqual(self.finals(), ["7"] * 3)
        self.assertNotIn("999", self.table("rpc-results/canvas.csv", "ID"))

    def test_canvas_names_are_read_as_canvas_writes_them(self):
        """With the gradebook, or beside one name that has one reading."""
        rng = random.Random(1)
        for number in range(300):
            name = "_".join(rng.choices(("team", "1", "22", "x9"),
                                        k=rng.randint(1, 3)))
            name = re.sub(r"_(\d+)_", r"\1", name)
            late, user = rng.choice(("", "LATE_")), str(rng.randint(100, 999))
            file = rng.choice(("a.c", "3_a.c", "20261001_2_a.c", "text.html"))
            upload = "" if file == "text.html" else f"{70000 + number}_"
            path = pathlib.Path(f"d/{name}_{late}{user}_{upload}{file}")
            self.code("d/ann_50_70100_a.c", 1)
            for users in [user], []:
                found = canvas_names.read(path, users)
                self.assertEqual((found.name, found.user, found.file),
                                 (name, user, file), path)


class Downloads(IntakeClass):
    def test_brightspace_from_the_download_to_the_gradebook(self):
        for name, score in (("7-5 - Ann Alder - Oct 1, 2026 1022 AM/a.c", 4),
                            ("7-5 - Ann Alder - Oct 1, 2026 1130 PM/a.c", 9),
                            ("8-5 - Bob Birch - 3 oktober 2026 915 - a.c", 5)):
            self.code(f"d/{name}", score)
        self.write("d/index.html", "<html>")
        self.write("book.csv", BRIGHTSPACE)
        self.command("d", "--lab", "rpc", "--brightspace", "book.csv",
                     "--column", "lab 1", "--scale", status=0)
        self.assertEqual(
            pathlib.Path("rpc-results/brightspace.csv").read_text(),
            "OrgDefinedId,Username,Last Name,First Name,Lab 1 Points Grade "
            "<Numeric MaxPoints:20 Weight:5>,End-of-Line Indicator\n"
            "#41001,#ann,Alder,Ann,18,#\n#41002,#bob,Birch,Bob,8,#\n")

    def test_a_student_may_be_added_to_brightspaces_list_by_hand(self):
        self.code("d/7-5 - Ann Alder - Oct 1, 2026 1022 AM/a.c", 4)
        self.write("book.csv", BRIGHTSPACE + ",cy,,,,,\n")
        self.do("d --lab rpc --roster book.csv", 1)
        self.assertEqual(self.finals(), ["4", "0", "0"])

    def test_an_ambiguous_date_from_brightspace_is_named(self):
        self.code("d/7-5 - Ann Alder - 01-10-2026 1022/a.c", 4)
        self.assertIn("may be 10 January or 01 October",
                      self.do("d --look --lab rpc", 1))

    def test_a_question_id_of_prairielearn_may_have_slashes(self):
        self.code("d/H/ann@x.edu_1_ds/labs/rpc_1_1_4700_a.c", 4)
        self.code("d/H/ann@x.edu_1_ds/labs/rpc_1_2_4711_a.c", 9)
        with zipfile.ZipFile("d.zip", "w") as archive:
            for path in pathlib.Path("d").rglob("*"):
                archive.write(path, path.relative_to("d"))
        for download in "d", "d.zip":
            self.do(f"{download} --lab rpc --fresh", 1)
            self.assertEqual(self.finals(), ["9"])

    def test_an_unpacked_upload_from_autolab_stays_a_directory(self):
        self.code("d/ann@x.edu_2_handin/1-rpc/a.c", 4)
        self.code("d/ann@x.edu_2_handin/run_1_2_3_log.txt", 4)
        self.do("d --lab rpc", 1)
        self.assertEqual(self.finals(), ["4"])

    def moodle(self, *rows):
        self.write("w.csv", (
            "Identifier,Full name,Status,Grade,Maximum grade,Last modified "
            "(submission),Last modified (grade)\n") + "".join(
            f"Participant {at},s{at},{status},,10,2026-10-{when},-\n"
            for at, (status, when) in enumerate(rows)))
        for at in range(len(rows)):
            self.code(f"d/s{at}_{at}_assignsubmission_file/a.c", 10)
        return self.do("d --lab rpc --moodle w.csv", None)

    def test_a_newer_worksheet_may_have_another_name(self):
        self.moodle(*[("Submitted", "01 9:00")] * 2)
        text = pathlib.Path("w.csv").read_text()
        self.write("w.csv", text.replace(",s1,", ",Ann Oak,"))
        self.do("--report rpc-results --moodle w.csv")
        self.assertEqual(self.finals(), ["10", "10"])

    def test_one_equal_number_does_not_outweigh_the_names(self):
        self.moodle(*[("Submitted", "01 9:00")] * 3)
        for at in 1, 2:
            self.code(f"d/s{at}_{at}_assignsubmission_file/a.c", 10 - at)
        text = pathlib.Path("w.csv").read_text()
        self.write("w.csv", text.replace("1,s1", "2,s1").replace("2,s2",
                                                                 "1,s2"))
        self.do("d --lab rpc --moodle w.csv --out r", None)
        self.assertEqual(
            {name: row["Grade"] for name, row in
             self.table("r/moodle.csv", "Full name").items()},
            {"s0": "10", "s1": "9", "s2": "8"})

    def test_moodles_status_reveals_another_time_zone(self):
        statuses = ("Submitted - - ", "Submitted - 22 hours late",
                    "Abgegeben - 3 Stunden später", "Nộp - Muộn 1 giờ")
        said = self.moodle(*zip(statuses, (
            "02 02:15", "03 01:59", "02 06:59", "02 04:59")))
        self.assertRegex(said, r"lateness of s0 \(0\); s1 \(1\)\. .*time zone")
        self.assertEqual(said.count("warning: "), 1, said)
        said = self.moodle(*zip(statuses, (
            "01 22:15", "02 21:59", "02 02:59", "02 00:59")))
        self.assertNotIn("warning", said)
        self.assertEqual(self.finals(), ["10", "9", "9", "9"])

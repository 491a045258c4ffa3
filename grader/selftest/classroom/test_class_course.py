"""Checks a course of two labs: slip days that are never out of date, partners,
the term's ids, and warnings about settings that are probably mistakes."""

import hashlib
import os
import zipfile

from class_results import Results, one_lab, one_test
from classroom.marks import doubts
from conclave.course import course_file
from paths import ROOT

SLOW = 3
COURSE = """[course]
question_points = 0
zone = {zone}
roster = roster.csv
{course}
[late]
{late}
[lab rpc]
due = {due}
{rpc}
[lab election]
due = 2027-02-07
{election}
"""
USUAL = {"zone": "Europe/Berlin", "course": "", "due": "2027-01-24", "rpc": "",
         "late": "percent_a_day = 10\nfree_days = 1", "election": ""}


class Course(Results):
    """Ann is a day late in both labs. Bob is on time. Cem submits nothing."""

    def setUp(self):
        super().setUp()
        self.top = top = self.folder
        self.write("roster.csv", "name,Student ID,Email\nAnn Alder,041001,"
                   "ann@x.edu\nBob Birch,,bob@x.edu\n"
                   "Cem Cedar,41003,cem@x.edu\n")
        for lab, late, early in (("rpc", "01-25", "01-20"),
                                 ("election", "02-08", "02-01")):
            self.folder = top / f"{lab}-results"
            for name, day, score in (("ann", late, 10), ("bob", early, 5)):
                self.put(name,
                         [one_lab(lab, [one_test(f"{lab}/a", score, 10)])],
                         when=f"2027-{day}T10:00:00")
        self.folder = top
        self.course()

    def course(self, **changes):
        os.environ["CONCLAVE_COURSE"] = str(
            self.write("course.ini", COURSE.format(**{**USUAL, **changes})))

    def lab(self, name, *words, status=None):
        return self.command("--report", self.top / f"{name}-results", *words,
                            status=status)

    def final(self, lab, name="Ann Alder"):
        return self.table(f"{lab}-results/marks.csv", "name")[name]["final"]


class SlipDays(Course):
    def post(self):
        self.lab("rpc", status=0)
        self.lab("election", "--column", "Lab 2", "--canvas", self.write(
            "export.csv", 'Student,ID,Section,Lab 2 (9)\n"Alder, Ann",1,A,\n'))
        self.assertEqual(self.final("election"), "9")
        self.gradebook = self.top / "election-results/canvas.csv"
        self.assertTrue(self.gradebook.exists())

    def test_the_later_lab_derives_them(self):
        self.post()
        self.course(rpc="extensions = ann: 2027-01-26")
        self.lab("election")
        self.assertEqual(self.final("election"), "10")
        self.assertFalse(self.gradebook.exists())

    def test_the_earlier_lab_updates_the_later_one(self):
        self.post()
        self.course(rpc="extensions = ann: 2027-01-26")
        self.assertRegex(self.lab("rpc", status=1),
                         "Ann Alder.* election-results.*canvas.csv was "
                         "deleted")
        self.assertEqual(self.final("election"), "10")
        self.assertFalse(self.gradebook.exists())
        with zipfile.ZipFile(
                self.top / "election-results/feedback-others.zip") as archive:
            self.assertIn(b"10 of 10", archive.read("ann/grade.txt"))
        self.lab("rpc", status=0)

    def test_the_term_derives_them_without_any_report(self):
        self.command("--term", "--out", self.top / "term.csv")
        self.assertEqual(self.table("term.csv",
                                    "name")["Ann Alder"]["total, %"],
                         "95")

    def test_the_same_holds_for_late_json(self):
        os.environ["CONCLAVE_COURSE"] = ""
        policy = {"zone": "UTC", "percent_a_day": 10, "free_days": 1}
        self.write("rpc-results/late.json", {**policy, "due": "2027-01-24"})
        self.write("election-results/late.json", {
            **policy, "due": "2027-02-07",
            "earlier": ["../rpc-results", "../rpc-results/"]})
        self.lab("election", status=0)
        self.assertEqual(self.final("election", "ann"), "9")
        self.write("rpc-results/late.json", {**policy, "due": "2027-01-25"})
        self.assertIn("election-results", self.lab("rpc", status=1))
        self.assertEqual(self.final("election", "ann"), "10")
        self.write("rpc-results/late.json", {
            **policy, "due": "2027-01-25", "earlier": ["../election-results"]})
        self.assertIn('"earlier" leads back', self.lab("rpc", status=2))

    def test_an_earlier_lab_without_results_is_a_warning(self):
        self.course(rpc="results = elsewhere")
        self.assertIn("free days used in rpc were not counted",
                      self.lab("election", status=1))


class People(Course):
    def test_a_team_gets_the_results_of_the_member_who_submitted(self):
        for line in ("cem, bob", "Birch, Bob + Cedar, Cem",
                     "41003; bob@x.edu"):
            self.course(course=f"partners =\n    {line}")
            self.lab("rpc", status=0)
            self.assertEqual(self.final("rpc", "Cem Cedar"), "5", line)
        os.environ["CONCLAVE_COURSE"] = ""
        self.lab("rpc", status=0)
        self.assertEqual(self.final("rpc", "Cem Cedar"), "5")
        self.course()
        self.assertIn("partner: bob -> none", self.lab("rpc", status=1))
        self.assertEqual(self.final("rpc", "Cem Cedar"), "0")

    def test_a_labs_teams_replace_those_of_the_course(self):
        self.course(course="partners = bob, cem", rpc="partners = ann, cem")
        self.lab("rpc", status=0)
        self.lab("election", status=0)
        self.assertEqual([self.final(lab, "Cem Cedar")
                          for lab in ("rpc", "election")], ["10", "5"])

    def test_a_lab_can_be_without_teams(self):
        self.course(course="partners = bob, cem", rpc="partners =")
        self.lab("rpc", status=0)
        self.assertEqual(self.final("rpc", "Cem Cedar"), "0")

    def test_doubtful_teams_are_named(self):
        for text, status, cause in (
                ("ann, bob", 1, "also submitted"), ("ann", 2, "one team per"),
                ("ann, zoe", 2, "no student"),
                ("ann, cem\n  bob, cem", 2, "'cem' is listed twice")):
            self.course(rpc=f"partners = {text}")
            self.assertIn(cause, self.lab("rpc", status=status))

    def test_the_term_has_one_id_per_column(self):
        self.command("--term", "--out", self.top / "term.csv")
        rows = self.table("term.csv", "name")
        self.assertEqual(
            [(rows[name]["id"], rows[name]["Email"])
             for name in ("Ann Alder", "Bob Birch", "Cem Cedar")],
            [("041001", "ann@x.edu"), ("", "bob@x.edu"),
             ("41003", "cem@x.edu")])


class Settings(Course):
    def doubted(self):
        return "\n".join(map(str, doubts.about_course(course_file.find(ROOT))))

    def test_usual_settings_cause_no_warning(self):
        for zone in ("Europe/Berlin", "UTC", "Asia/Tokyo", "Etc/GMT+12"):
            self.course(zone=zone)
            self.assertEqual(self.doubted(), "")

    def test_a_report_and_make_course_warn(self):
        for changes, cause in (
                ({"zone": "EST"}, "without summer time"),
                ({"zone": "Etc/GMT+1"}, "UTC-0100 all year"),
                ({"due": "2027-01-24 23:59 +02:00"},
                 "is 22:59 in Europe/Berlin"),
                ({"due": "2027-01-24 00:00"}, "the start of 24 January"),
                ({"due": ""}, "no due date"),
                ({"late": "percent_a_day = 0.1"}, "for 10 percent, write 10"),
                ({"late": "free_days = 2"}, "late days cost nothing"),
                ({"late": "percent_a_day = 20\nmost_percent = 10"},
                 "less than"),
                ({"late": "grace_minutes = 3600"}, "is 60 hours"),
                ({"rpc": "extensions = ann: 2026-01-26"},
                 "before the deadline")):
            self.course(**changes)
            self.assertIn(cause, self.doubted())
            self.assertIn(cause, self.lab("rpc", status=1))

    def test_make_course_checks_names_and_the_order_of_labs(self):
        self.course(rpc="extensions = Ann Adler: 2027-03-02", due="2027-03-01",
                    election="partners = bob, zoe")
        for cause in ("did you mean Ann Alder", "'zoe'",
                      "before the lab above"):
            self.assertIn(cause, self.doubted())

    def test_tests_that_were_chosen_after_grading_are_a_warning(self):
        self.course(rpc="parts = A")
        self.assertIn("grade the class again", self.lab("rpc", status=1))
        self.course(election="parts = A")
        self.lab("rpc", status=0)

    def test_another_secret_after_grading_is_a_warning_but_no_kit_is(self):
        self.write("secret", "the first secret")
        digest = hashlib.sha256(b"the first secret").hexdigest()[:8]
        self.folder = self.top / "rpc-results"
        for path in self.folder.glob("*/*/meta.json"):
            path.write_text(path.read_text().replace(
                "all labs", f"all labs, kit 1.2, secret {digest}"))
        self.folder = self.top
        self.course(course="secret = secret\nkit = 1.2")
        self.lab("rpc", status=0)
        self.course(course="secret = secret\nkit = 1.3")
        self.lab("rpc", status=0)
        self.write("secret", "the second secret")
        self.assertIn("grade the class again", self.lab("rpc", status=1))

    def test_a_deadline_that_disappears_is_a_warning(self):
        self.lab("election", status=0)
        self.write("course.ini", "[lab election]")
        self.assertIn("no longer has a deadline",
                      self.lab("election", status=1))

    def test_a_repeated_override_is_a_warning(self):
        self.write("rpc-results/overrides.json", [
            {"student": name, "total": "+2", "reason": "Bonus"}
            for name in ("bob", "Bob Birch")])
        self.assertIn("entry 2 repeats", self.lab("rpc", status=1))

"""Teams from a table that the course file names."""

import os
import pathlib
import shutil
import unittest
import zipfile

import test_class_attempts as platforms
from classroom.marks import doubts
from conclave.course import course_file
from intake_class import COURSE, SCORES, IntakeClass
from paths import ROOT

HEADER = ("name,canvas_user_id,user_id,login_id,sections,group_name,"
          "canvas_group_id,group_id\n")
ANN = '"Alder, Ann",101,41001,ann,A,Team 1,55,\n'
BOB = '"Birch, Bob",102,41002,bob,A,Team 1,55,\n'
CEM = '"Cedar, Cem",103,41003,cem,A,,,\n'


class TeamTable(IntakeClass):
    def setUp(self):
        super().setUp()
        self.write("r.csv", "name,id\nAnn Alder,ann\nBob Birch,bob\n"
                   "Cem Cedar,cem\n")
        self.course("roster = r.csv\npartners = groups.csv")
        self.code("d/alderann_101_7001_a.c", 9)
        self.code("d/cedarcem_103_7002_a.c", 4)

    def course(self, keys, lab=""):
        self.write("course.ini",
                   COURSE.replace("[late]", f"{keys}\n[late]") + lab)

    def grade(self, table, status=0):
        self.write("groups.csv", table)
        return self.do("d --lab rpc", status)

    def grades(self):
        return [row["final"] for _, row in sorted(
            self.table("rpc-results/marks.csv", "name").items(),
            key=lambda item: item[0].lower())]

    def test_the_usual_tables_are_read(self):
        for table in (HEADER + ANN + BOB + CEM, HEADER + ANN + BOB + ANN,
                      HEADER + (ANN + BOB).replace("Team 1", "None"),
                      "id,team\nann,+++\nbob,+++\ncem,-\n",
                      "id,team\nann,Owls.\nbob,owls\n",
                      "id,team\nann,1\nbob,1\ncem,2\nTotal,2\n",
                      HEADER + ANN + BOB + "Grand total:,,,2,,1,,\n",
                      "groupName,UID\nx,ann@x.edu\nx,bob@x.edu\ny,cem\n",
                      "Teams\n\nTeam;Last name;First name\n1;Alder;Ann\n"
                      "1.0;Birch;Bob\nn/a;Cedar;Cem\nn/a;Nobody;Nora\n"):
            self.grade(table)
            self.assertEqual(self.grades(), ["9", "9", "4"], table)

    def test_a_teams_name_means_all_of_its_members(self):
        os.rename("d/alderann_101_7001_a.c", "d/owls_101_7001_a.c")
        self.write("groups.csv", HEADER + ANN + BOB)
        self.write("export.csv", "Student,ID,SIS Login ID,Section\n"
                   "Ann Alder,101,ann,A\n")
        self.do("d --lab rpc --roster export.csv")
        for name, grades in (("Team 1", ["1", "1", "4"]),
                             ("Owls", ["1", "1", "4"]),
                             ("101", ["1", "9", "4"])):
            self.write("rpc-results/overrides.json",
                       [{"student": name, "total": 1, "reason": "Copied"}])
            self.do("--report rpc-results", None)
            self.assertEqual(self.grades(), grades, name)
        self.write("rpc-results/overrides.json", [])
        self.write("q.csv", "name,Q (5) [personal]\nTeam 1,2\nCem Cedar,1\n")
        self.write("rpc-results/late.json", {
            "submitted": {"team 1": "2026-10-20 10:00"},
            "extensions": {"Team 1": "2026-10-20"}})
        self.do("--report rpc-results --manual q.csv", None)
        self.assertEqual(self.grades(), ["11", "11", "5"])

    def test_a_rosters_row_may_have_a_teams_name(self):
        os.rename("d/alderann_101_7001_a.c", "d/owls_101_7001_a.c")
        self.write("groups.csv", HEADER + ANN + BOB)
        self.write("export.csv", "Student,ID,SIS Login ID,Section\n"
                   "Ann Alder,101,ann,A\n")
        self.do("d --lab rpc --roster export.csv")
        for rows, grades in (
                ("Team 1,2026-10-02,\n", ["8.1", "8.1", "4"]),
                ("Owls,2026-10-03,2026-10-03\n", ["9", "9", "4"]),
                ("Team 1,2026-10-02,\nBob Birch,,2026-10-02\n",
                 ["8.1", "9", "4"]),
                ("Team 1,,\n", ["9", "9", "4"]),
                ("Cem Cedar,2026-10-02,\nTotal,1,\n", ["9", "9", "3.6"])):
            self.write("t.csv", "name,submitted,extension\n" + rows)
            self.do("--report rpc-results --roster t.csv", None)
            self.assertEqual(self.grades(), grades, rows)

    def test_a_team_may_be_the_partner_or_get_a_file(self):
        self.grade(HEADER + BOB + ANN)
        self.write("rpc-results/overrides.json", [
            {"student": "cem", "with": "Team 1", "reason": "Joined"}])
        self.do("--report rpc-results", None)
        self.assertEqual(self.grades(), ["9", "9", "9"])
        self.write("rpc-results/overrides.json", [])
        self.code("sent.c", 6)
        self.command("--one", "sent.c", "--student", "Team 1", "--lab", "rpc")
        self.do("--report rpc-results", None)
        self.assertEqual(self.grades(), ["6", "6", "4"])

    @unittest.skipUnless(shutil.which("git"), "needs git")
    def test_a_group_on_classroom_50_has_the_name_of_its_clone(self):
        shutil.rmtree("d")
        commit = platforms.Clones.commit(self, "ds-rpc-group-7", 1, 9)
        self.write("d/scores.csv", SCORES + "".join(
            f"{login},,,,,1,1,2026-10-01T10:00:00Z,"
            f"submit/2026-10-01T10-00-00Z-{commit},,,,\n"
            for login in ("ann", "bob")))
        self.course("roster = r.csv")
        self.do("d --lab rpc", None)
        self.write("rpc-results/overrides.json", [
            {"student": "Group 7", "total": "-1", "reason": "Style"}])
        self.do("--report rpc-results", None)
        self.assertEqual(self.grades(), ["8", "8", "0"])
        self.course("roster = r.csv\npartners = group-7, cem")
        self.do("--report rpc-results", None)
        self.assertEqual(self.grades(), ["8", "8", "8"])

    def test_a_teams_page_has_the_points_that_its_members_share(self):
        self.grade(HEADER + ANN + BOB)
        for bob, is_shared in ("", True), ("3", False):
            self.write("q.csv", "id,Q (5) [team],Oral (5) [personal],"
                       f"comment [team]\nann,4,1,Tidy\nbob,{bob},2,\n"
                       "cem,1,1,\n")
            said = self.do("--report rpc-results --manual q.csv", None)
            self.assertEqual("different points" in said, not is_shared, said)
            if not is_shared:
                self.do("--report rpc-results --reviewed "
                        + said.partition("--reviewed ")[2][:6], None)
            with zipfile.ZipFile("rpc-results/feedback-canvas.zip") as sent:
                text = sent.read("alderann_101_7001_a.c").decode()
            self.assertEqual("Q: 4 of 5: Tidy" in text, is_shared, text)
            self.assertNotIn("Oral", text)

    def test_extra_days_extend_a_deadline_unless_an_extension_is_later(self):
        self.write("groups.csv", HEADER + ANN + BOB)
        self.write("t.csv", "id,submitted\nann,2026-10-04 10:00\n"
                   "cem,2026-10-04 10:00\n")
        for extensions, days in (("", ["0", "3", "2"]),
                                 ("ann: 2026-10-02", ["0", "3", "2"]),
                                 ("cem: 2026-10-04", ["0", "3", "0"])):
            self.course("roster = r.csv\npartners = groups.csv\nextra_days ="
                        "\n  ann: 3\n  cem: 1", f"extensions = {extensions}")
            self.do("d --lab rpc --roster t.csv", None)
            self.assertEqual([row["days late"] for _, row in sorted(
                self.table("rpc-results/marks.csv", "name").items())], days)

    def test_a_deadline_may_have_its_own_table(self):
        self.course("roster = r.csv\npartners = ann, bob", "partners = b.csv")
        self.write("b.csv", "id,team\nbob,A\ncem,a\n")
        self.do("d --lab rpc")
        self.assertEqual(self.grades(), ["9", "4", "4"])

    def test_without_a_roster_a_partner_gets_a_row(self):
        self.course("partners = groups.csv")
        self.grade(HEADER + ANN + BOB + CEM)
        self.assertEqual(self.grades(), ["9", "9", "4"])

    def test_the_teams_outlive_the_course_file_and_the_table(self):
        self.grade(HEADER + ANN + BOB)
        pathlib.Path("groups.csv").unlink()
        self.assertIn("groups.csv does not exist",
                      self.do("--report rpc-results", 2))
        os.environ["CONCLAVE_COURSE"] = ""
        self.do("--report rpc-results")
        self.assertEqual(self.grades(), ["9", "9", "4"])

    def test_grading_and_the_check_of_the_course_name_a_bad_row(self):
        for table, status, cause in (
                (HEADER + ANN + BOB + BOB.replace("Team 1", "Team 2"), 2,
                 r"line 4: .* is in 'Team 2', but also in 'Team 1' .*line 3"),
                ("name,team\nAnn Alder,1\nBob Brich,1\n", 2,
                 "line 3: no student .* did you mean Bob Birch"),
                ("name,id,team\nAnn Alder,bob,1\n", 2, "line 2: .* mixes up"),
                ("name,team\nann,1\n,1\n", 2, "line 3: .* no name or id"),
                ("name,team\nann,#REF!\n", 2, "line 2: the team is '#REF!'"),
                ("name,lab\nann,1\n", 2, "no column of teams"),
                ("name,group,team\nann,1,2\n", 2, "both 'team' and 'group'"),
                ("team,a,b\n1,ann,bob\n", 2, "a row per student"),
                ("name,team\nann,1\nbob,\n", 1, "no two students have")):
            self.assertRegex(self.grade(table, status), cause)
            self.assertRegex("\n".join(
                map(str, doubts.about_course(course_file.find(ROOT)))), cause)

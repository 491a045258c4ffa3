"""A lab with several deadlines: each has its own tests, lateness and column,
and a later one never changes an earlier one's grades."""

import itertools
import os
import re
import shutil

from conclave.course import course_file, discover, syllabus
from classroom import cli
from classroom.grading import grading
from classroom.marks import doubts, lab_doubts, omitted_keys
from classroom.results import store
from instant_class import InstantClass
from packing import course, publishing
from packing.archive import Entry
from paths import ROOT

SLOW = 7
HEAD = ("[course]\nzone = UTC\nquestion_points = 0\n"
        "[late]\npercent_a_day = 10\nfree_days = 1\nclosed_after_days = 5\n")
FIRST = ("due = 2025-03-01\nparts = A\ncolumn = 2a\n"
         "extensions = bob: 2025-03-05\n")
LAST = "due = 2025-03-10\ncolumn = 2b\n"
BOTH = f"[lab election.a]\n{FIRST}[lab election]\n{LAST}"


class WithDeadlines(InstantClass):
    def course(self, text):
        path = self.write("course.ini", HEAD + text).absolute()
        os.environ["CONCLAVE_COURSE"] = str(path)
        return course_file.read(path, ROOT)

    def put(self, student, labs, *args, **meta):
        labs[0]["tests"][0]["part"] = "A"
        return super().put(student, labs, *args, **meta)

    def grade(self, title, day, *args, status=None):
        """Ann and Bob submit on that day of March."""
        os.makedirs(f"class{day}", exist_ok=True)
        times = "name,submitted\n"
        for name in "ann", "bob":
            self.write(f"class{day}/{name}.c", f"10 {name} {day}")
            times += f"{name},2025-03-{day:02} 09:00\n"
        return self.command(
            f"class{day}", "--lab", title, "--roster",
            self.write(f"times{day}.csv", times), *args, status=status)

    def finals_in(self, results):
        self.command("--report", results)
        rows = self.table(f"{results}/marks.csv", "student")
        return [row["final"] for row in rows.values()]


class Grading(WithDeadlines):
    def test_adding_the_later_one_in_any_way_keeps_the_earlier_grades(self):
        for (old, first, last), order, has_out in itertools.product(
                ((".a", ".a", ""), ("", "", ".b"), ("", ".a", ""),
                 (".a", ".a", ".b")), (1, -1), (False, True)):
            with self.subTest(titles=(old, first, last), order=order):
                for results in self.folder.glob("*-results"):
                    shutil.rmtree(results)
                out = "my-results" if has_out else f"election{old}-results"
                self.course(f"[lab election{old}]\n{FIRST}")
                self.grade(f"election{old}", 4, "--out", out)
                self.assertEqual(self.finals_in(out), ["8", "10"])
                self.course("".join([f"[lab election{first}]\n{FIRST}",
                                     f"[lab election{last}]\n{LAST}"][::order]
                                    ))
                is_taken = out == f"election{last}-results"
                self.grade(f"election{last}", 11,
                           status=2 if is_taken else None)
                self.assertEqual(self.finals_in(out), ["8", "10"])

    def test_an_override_may_name_the_lab_by_its_deadline(self):
        self.course(BOTH)
        self.grade("election.a", 1)
        for title, status in ("election.a", None), ("election.b", 2):
            self.write("election.a-results/overrides.json", [
                {"student": "ann", "lab": title, "score": 3, "reason": "X"}])
            self.command("--report", "election.a-results", status=status)
        rows = self.table("election.a-results/marks.csv", "student")
        self.assertEqual(rows["ann"]["final"], "3")

    def test_each_has_its_column_and_both_share_the_slip_days(self):
        self.course(BOTH)
        book = self.write("book.csv", "Student,ID,Section,2a (1),2b (2)\n"
                                      "ann,1,A,,\nbob,2,A,,\n")
        for title, day, column, grade in (("2.a", 4, "2a (1)", "8"),
                                          ("2", 11, "2b (2)", "9")):
            self.grade(title, day, "--canvas", book, status=0)
            rows = self.table(f"election{title[1:]}-results/canvas.csv", "ID")
            self.assertEqual([row[column] for row in rows.values()],
                             [grade, "10"])
        self.command("--term", "--out", "term.csv", status=0)
        self.assertEqual(self.table("term.csv", "name")["ann"]["total, %"],
                         "85")

    def test_a_moved_deadline_applies_but_an_overwritten_section_does_not(
            self):
        self.course(f"[lab election]\n{FIRST}")
        self.grade("election", 4)
        self.course(f"[lab election]\n{FIRST}".replace("03-01", "03-02"))
        self.assertEqual(self.finals_in("election-results"), ["9", "10"])
        self.course(f"[lab election]\n{LAST}")
        for _ in range(2):
            self.assertEqual(self.finals_in("election-results"), ["9", "10"])
        self.grade("election", 4)
        self.assertEqual(self.finals_in("election-results"), ["10", "10"])

    def test_an_omitted_key_that_can_cost_the_points_is_a_warning(self):
        """Each case has the first and the last section's keys."""
        head = "[lab election.a]\ndue = 2025-03-01\n"
        for first, last, day, cause in (
                ("", "partners = ann, bob", 1, "ann + bob"),
                ("partners = ann, bob", "partners = ann, cem", 1, ""),
                ("partners = bob, Ann", "partners = ann, bob", 1, ""),
                ("partners =", "partners = ann, bob", 1, ""),
                ("", "safety_percent = off", 1, "`safety_percent` of"),
                ("safety_percent = 15", "safety_percent = off", 1, ""),
                ("", "closed_after_days = 9", 8, "ann under [lab"),
                ("", "closed_after_days = 9", 3, ""),
                ("closed_after_days = 5", "closed_after_days = 9", 8, ""),
                ("", "extensions = bob: 2025-03-12", 8, "bob submitted too")):
            with self.subTest(first=first, last=last):
                shutil.rmtree("election.a-results", ignore_errors=True)
                self.course(f"{head}{first}\n[lab election]\n{LAST}{last}")
                found = re.findall(r"(?m)^warning: .*\[lab election\].*",
                                   self.grade("2.a", day))
                self.assertEqual(bool(found), bool(cause), found)
                self.assertIn(cause, "".join(found))

    def test_an_excuse_for_missing_work_at_one_deadline_is_a_warning(self):
        for first, count in ("", 1), ("missing = 0", 0):
            path = self.write("course.ini", (
                f"[course]\nmissing = 0\n[lab election.a]\n{FIRST}{first}\n"
                f"[lab election]\n{LAST}missing = EX\n"))
            plan = course_file.read(path, ROOT)
            found = omitted_keys.warnings(plan, plan.sections["election.a"])
            self.assertEqual(len(list(found)), count, first)

    def test_the_deadline_and_the_options_reach_each_students_grade(self):
        """The class's command starts a child, which starts grader/grade."""
        plan = self.course(BOTH)
        seeds = self.write("seeds.json", "{}").absolute()
        for given, wanted in (
                ("--seed 7", "--seed 7"), ("--grade-jobs 3", "--jobs 3"),
                (f"--published-seeds {seeds}",
                 f"--official --published-seeds {seeds}")):
            args = f"--lab 2.a --limit-minutes 9 {given}".split()
            options = cli.parser().parse_args(["class", *args])
            chosen = cli.grade_options(
                options, cli._with_deadlines(options, plan))
            self.assertEqual(chosen.limit_minutes, 9)
            for text in "--deadline election.a ", f"{wanted} ":
                self.assertIn(text, " ".join(grading.words(chosen)))

    def test_a_command_must_name_one_deadline(self):
        self.course(f"[lab 2.a]\n{FIRST}[lab 2.b]\n{LAST}")
        for title in "election", "election.c":
            self.assertIn("election.a, election.b",
                          self.grade(title, 4, status=2))
        self.grade("2.a", 4, "--lab", "2.b", status=2)
        self.command("class4", "--out", "all", status=2)
        self.grade("2.a", 4, "--out", "election.b-results", status=2)


class Planning(WithDeadlines):
    @classmethod
    def setUpClass(cls):
        cls.courses = discover.load_all(ROOT / "labs", ["election"])

    def test_errors_say_how_to_write_it(self):
        for text, message in (
                ("[lab election]\n[lab election]", "election.part-a"),
                ("[lab election: A]", "election.part-a"),
                (BOTH + "[lab election.c]", "needs a due date"),
                (BOTH + "results = election.a-results", "also uses")):
            with self.assertRaisesRegex(course_file.BadCourse, message):
                self.course(text)

    def test_students_get_every_part_and_every_date(self):
        plan = self.course(BOTH + "parts = B\n")
        packed = course.files(plan, self.courses)["course.ini"].content
        self.assertNotIn(b"bob", packed)
        plan = course_file.read(self.write("copy.ini", packed.decode()), ROOT)
        whole = syllabus.apply(plan, self.courses)[-1]
        itinerary = course.itinerary_of(ROOT, plan, self.courses, hidden=False)
        self.assertEqual([list(lab.points())
                          for lab in (*itinerary.courses.values(), whole)],
                         [["A"], ["B"], ["A", "B"]])
        page = course.with_notice(Entry(b"# Lab\n"), itinerary,
                                  self.courses[-1]).content.decode()
        for text in (page, course.due(plan, whole),
                     "".join(course.describe(itinerary))):
            self.assertRegex(text, "(?s)A.*March 1, 2025.*B.*March 10, 2025")

    def test_students_and_staff_see_each_deadlines_late_policy(self):
        plan = self.course(f"[lab election.a]\n{FIRST}free_days = 3\n"
                           f"most_free_days = 2\n[lab election]\n{LAST}"
                           "closed_after_days = 0\n")
        packed = course.files(plan, self.courses)["course.ini"].content
        plan = course_file.read(self.write("copy.ini", packed.decode()), ROOT)
        itinerary = course.itinerary_of(ROOT, plan, self.courses, hidden=False)
        page = course.with_notice(Entry(b"# Lab\n"), itinerary,
                                  self.courses[-1]).content.decode()
        self.assertRegex(page, "(?s)March 1,.*10%.*3 free.*may use 2 here"
                               ".*March 10,.* Late work gets no points")
        self.assertRegex(
            "".join(course.describe(itinerary)),
            "March 1,.*most_free_days 2.*March 10,.*closed_after_days 0")
        self.assertEqual(doubts.about_course(plan), [])

    def test_a_deadline_without_a_penalty_takes_no_slip_days(self):
        for line, most in (("most_percent = 0", 0), ("percent_a_day = 0", 0),
                           ("most_percent = 5", None)):
            plan = self.course(f"[lab election]\n{LAST}{line}\n")
            late = plan.late_of(plan.labs["election"])
            self.assertEqual(late.get("most_free_days"), most, line)

    def test_a_test_that_only_the_last_deadline_drops_gets_a_warning(self):
        for line, count in (("drop = one_vote_*", 1), ("drop = A", 0),
                            ("drop_hidden = drawn_ballots", 1)):
            plan, _ = self.course(BOTH + line).select(["2.a"])
            graded = course.graded(ROOT, plan, self.courses)[-1:]
            self.assertEqual(
                len(lab_doubts.warnings(plan, self.courses, graded, [])),
                count)

    def test_free_days_that_were_meant_for_one_lab_get_a_warning(self):
        for days, count in (2, 1), (0, 0), (4, 0):
            plan = self.course(f"[lab rpc]\ndue = 2025-02-01\nfree_days = 3\n"
                               f"[lab election]\n{LAST}free_days = {days}")
            self.assertEqual(
                len(doubts.about_sections(plan, ["election"])), count)

    def test_the_lab_closes_with_its_last_extension(self):
        plan = self.course(BOTH.replace("03-05", "03-20"))
        self.assertEqual(publishing.closes(plan, "election").day, 25)

    def test_results_with_another_safety_rule_get_a_warning(self):
        self.course(BOTH)
        self.grade("election", 4)
        for used, announced in itertools.product((0, 15, 20), repeat=2):
            for path in self.folder.glob("*-results/students/*/result.json"):
                result = store.read_json(path)
                result["labs"][0]["safety"] = {"percent": used}
                store.write_json(path, result)
            plan = self.course(f"{BOTH}safety_percent = {announced}\n")
            warnings = course.other_rules(plan, course.itinerary_of(
                ROOT, plan, self.courses, False).courses)
            self.assertEqual(len(warnings), used != announced)

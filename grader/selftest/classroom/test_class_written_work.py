"""Checks uploads without code, documents, the hours spent, and how warnings
and unchanged uploads are handled."""

import itertools
import os
import pathlib
import re
import shutil
import subprocess
import unittest
import zipfile
from unittest import mock

from classroom.grading import one
from classroom.intake import clones
from classroom.reports import copies, similarity
from classroom.results import store
from class_results import OWN_CODE, calculation
from conclave.course import hours_spent, course_file, hand_in_warnings
from conclave.submissions import packed_documents
from intake_class import COURSE, IntakeClass
from paths import ROOT

SLOW = 13
FIND_COPIES = similarity.find
TEMPLATE = (ROOT / "labs/1-rpc/answers.md").read_text()
ANSWERED = TEMPLATE.replace("(Write your answer here.)", "Because.")


def text_of(name):
    return pathlib.Path("rpc-results", name).read_text()


def with_hours(text, hours):
    return f"{text.rstrip()} {hours}\n"


class Uploads(IntakeClass):
    def put_file(self, name, text):
        pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
        self.write(name, text)


class WithoutCode(Uploads):
    # Each is the start of the name of a file that was uploaded on a day.
    PLATFORMS = {"directory": "d{0}/ann/", "canvas": "d{0}/ann_7_5{0}_",
                 "moodle": "d{0}/ann_7_assignsubmission_file/",
                 "blackboard": "d/L_ann_attempt_2026-09-0{0}-09-00-00_",
                 "brightspace": "d/7-5 - ann - Sep {0}, 2026 900 AM/"}

    def upload(self, start, day, name, text, options=""):
        path = start.format(day) + name
        self.put_file(path, text)
        return self.do(f"{path.split('/')[0]} --lab rpc {options}", None)

    def each_platform(self):
        for platform, start in self.PLATFORMS.items():
            for path in (*pathlib.Path().glob("d*"), "rpc-results"):
                shutil.rmtree(path, ignore_errors=True)
            with self.subTest(platform):
                yield start

    def answers(self):
        path, = pathlib.Path("rpc-results/answers/1-rpc").glob("*.md")
        return path.read_text()

    def test_code_and_answers_count_in_either_order(self):
        for start in self.each_platform():
            self.upload(start, 1, "answers.md", "First")
            self.upload(start, 2, "a.c", "int score = 8;")
            self.assertEqual((self.finals(), self.answers()), (["8"], "First"))
            said = self.upload(start, 3, "answers.md", "Second")
            self.assertIn("the last upload has no usable code", said)
            self.assertNotIn("refused", self.do("--report rpc-results", 1))
            self.assertEqual((self.finals(), self.answers()),
                             (["8"], "Second"))

    def test_starter_code_replaces_nothing(self):
        start = self.PLATFORMS["canvas"]
        self.upload(start, 1, "a.c", "int score = 8;")
        self.upload(start, 2, "rpc.c", (ROOT / "labs/1-rpc/rpc.c").read_text())
        self.assertEqual(self.finals(), ["8"])

    def test_answers_that_are_too_late_do_not_count(self):
        self.put_file("d/L_ann_attempt_2026-10-09-09-00-00_answers.md", "Late")
        self.upload(self.PLATFORMS["blackboard"], 1, "a.c", "int score = 8;")
        self.assertEqual(self.finals(), ["8"])
        self.assertFalse(os.path.exists("rpc-results/answers"))

    def test_an_earlier_upload_is_inspected_again_if_it_is_replaced(self):
        self.put_file("d/L_ann_attempt_2026-09-02-09-00-00_answers.md", "A")
        for name, final in ("a.txt", "0"), ("a.c", "8"):
            with zipfile.ZipFile("d/L_ann_attempt_2026-09-01-09-00-00_a.zip",
                                 "w") as archive:
                archive.writestr(name, f"int score = {final};")
            self.do("d --lab rpc", 1)
            self.assertEqual(self.finals(), [final])

    def test_an_override_selects_each_attempt_that_its_error_lists(self):
        def select(value):
            self.write("o.json", [
                {"student": "ann", "attempt": value, "reason": "Asked"}])
            return "--overrides o.json"

        for start in self.each_platform():
            for day, score in (1, 8), (2, 5), (3, 3):
                self.upload(start, day, "a.c", f"int score = {score};")
            said = self.do(f"--report rpc-results {select('?')}", 2)
            finals = set()
            for value in re.findall(r'"([^"]+)"', said):
                said = self.upload(start, 3, "a.c", "int score = 3;",
                                   select(value))
                self.assertIn("an override selects it: Asked", said)
                self.assertNotIn("fell", said)
                finals.update(self.finals())
            self.assertEqual(finals, {"8", "5", "3"})


class Documents(Uploads):
    def setUp(self):
        super().setUp()
        self.write("course.ini",
                   COURSE + "documents = DESIGN.md, *.pdf, figures/*\n")

    def test_staff_find_them_beside_the_answers(self):
        self.code("d/ann/1-rpc/a.c", 5)
        for name, text in (("design.md", "D"), ("figures/<b>.svg", "<svg>"),
                           ("notes.txt", "N"), ("big.pdf", "x" * (9 << 20))):
            self.put_file(f"d/ann/1-rpc/{name}", text)
        self.do("d --lab rpc", None)
        top = pathlib.Path("rpc-results/answers/1-rpc/ann")
        self.assertEqual(
            sorted(str(path.relative_to(top)) for path in top.rglob("*.*")),
            ["design.md", "figures/_b_.svg.txt"])
        link = re.search(r'href="([^"]*)">design.md', text_of("index.html"))
        self.assertEqual(text_of(link[1]), "D")
        self.write("course.ini", COURSE + "documents = *.txt\n")
        self.do("d --lab rpc", None)
        self.assertEqual([path.name for path in top.rglob("*.*")],
                         ["notes.txt"])

    def test_make_submission_names_what_is_missing_and_left_out(self):
        self.write(".kit", f"{'0' * 64}  README.md\n")
        for name in ("README.md", "DESIGN.md", "labs/1-rpc/README.md",
                     "labs/1-rpc/a.pdf", "labs/1-rpc/notes.docx"):
            self.put_file(name, "text")
        self.write("labs/1-rpc/big.pdf", "x" * ((8 << 20) + 1))
        with mock.patch.object(course_file, "find",
                               return_value=course_file.find(ROOT)):
            packed = packed_documents.collect(pathlib.Path(), ["1-rpc"],
                                              ["1-rpc"])
        self.assertEqual(list(packed.files), ["1-rpc/a.pdf"])
        self.assertEqual(
            [text.split(",")[0].split(";")[0] for text in packed.warnings],
            ["labs/1-rpc/big.pdf is larger than 8 MiB",
             "labs/1-rpc/DESIGN.md is missing",
             "labs/1-rpc/figures/* is missing"])
        self.assertIn(": DESIGN.md, labs/1-rpc/notes.docx.", packed.notes[-1])


class OtherFormats(Uploads):
    def test_the_student_is_told_and_the_staff_finds_the_file(self):
        self.write("course.ini", COURSE.replace("points = 0", "points = 6"))
        for name in ("ann/Answers.PDF", "bob/1-rpc/writeup.docx",
                     "cy/answers.md", "cy/raft.pdf", "cy/~$answers.docx",
                     "cy/2-election/answers.pdf",
                     "dee/answers.md", "dee/more answers.odt"):
            self.code(f"d/{name.split('/')[0]}/1-rpc/a.c", 5)
            self.put_file(f"d/{name}", "Because.")
        self.put_file("d/cy/answers.doc", "x" * (9 << 20))
        said = self.do("d --lab rpc", None)
        for text in said, text_of("answers/about-points.txt"):
            paths = re.search("for answers in: (.*)", text)[1].split(", ")
            self.assertEqual([path.split("/")[2] for path in paths],
                             ["ann", "bob", "dee"])
            self.assertEqual(set(map(text_of, paths)), {"Because."})
        self.assertIn(">writeup.docx</a>", text_of("index.html"))
        self.assertIn("Answers.PDF was kept for the staff",
                      calculation("rpc-results/students/ann"))
        grade = calculation("rpc-results/students/cy")
        self.assertIn("answers.doc was ignored", grade)
        self.assertNotIn(".pdf", grade)

    def test_such_files_displace_no_document_that_the_course_asks_for(self):
        self.write("course.ini", COURSE.replace(
            "[lab rpc]", "[lab rpc]\ndocuments = report.md"))
        self.code("d/ann/1-rpc/a.c", 5)
        figures = [f"figure{number:02}.pdf" for number in range(19)]
        for name in (*figures, "report.md", "more/figure00.pdf", "more/y.pdf",
                     "more/z.pdf"):
            self.put_file(f"d/ann/1-rpc/{name}", name)
        self.do("d --lab rpc", None)
        self.assertEqual(sorted(os.listdir("rpc-results/answers/1-rpc/ann")),
                         [*figures, "report.md", "y.pdf"])
        grade = calculation("rpc-results/students/ann")
        self.assertEqual(re.findall(r"more/(\S+) was (\w+)", grade), [
            ("figure00.pdf", "ignored"), ("y.pdf", "kept"),
            ("z.pdf", "ignored")])

    def test_adding_such_a_file_makes_no_upload_late(self):
        for day, name in (1, "notes.txt"), (3, "raft.pdf"), (4, "answers.pdf"):
            start = f"d/L_ann_attempt_2026-10-0{day}-09-00-00_"
            self.code(f"{start}a.c", 10)
            self.write(start + name, "text")
            self.do("d --lab rpc", None)
            self.assertEqual(self.finals(), ["10"])
        self.assertIn("answers.pdf", text_of("index.html"))


class AddedGradebook(Uploads):
    """Canvas spells the names differently, and so changes their order."""

    NAMES = "Ann Zeder", "Ben Yew", "Cy Oak", "Dee Fir", "Eve Elm", "Flo Ash"
    REPORT = "--report rpc-results"
    CANVAS = "--canvas book.csv --column Lab"

    def first_codes(self, options):
        self.write("course.ini", COURSE.replace(
            "[late]", "require_accept = on\nmissing = 0\n[late]"))
        roster = "Name,SID,extension\n"
        book = "Student,ID,SIS User ID,Section,Lab (5)\n"
        for number, name in enumerate(self.NAMES):
            first, last = name.split()
            extension = "2099-01-01" if number > 3 else ""
            roster += f"{name},100{number},{extension}\n"
            if options or number < 2:
                book += f'"{last}, {first}",7{number},100{number},A,\n'
        self.write("r.csv", roster)
        self.write("book.csv", book)
        self.code("d/zederann_LATE_70_50_a.c", 10)
        self.code("d/yewben_LATE_71_51_a.c", 10)
        shutil.rmtree("rpc-results", ignore_errors=True)
        said = self.do(f"d --lab rpc {options}", 1)
        return " ".join(re.findall(r"--reviewed \w+", said))

    def test_a_review_holds_whether_it_comes_before_or_with_it(self):
        for roster, is_before in itertools.product(("--roster r.csv", ""),
                                                   (True, False)):
            with self.subTest(roster=roster, is_before=is_before):
                codes = self.first_codes(roster)
                self.assertTrue(codes)
                if is_before:
                    self.do(f"{self.REPORT} {codes}", None)
                for options in "" if is_before else codes, "":
                    self.assertNotIn("--reviewed", self.do(
                        f"{self.REPORT} {self.CANVAS} {options}", None))
                self.assertIn("--reviewed", self.do(
                    f"{self.REPORT} --withdraw {codes[-6:]}", 1))

    def test_a_further_absent_student_needs_a_new_review(self):
        codes = self.first_codes("--roster r.csv")
        with open("book.csv", "a") as book:
            book.write('"Pine, Gus",79,1009,A,\n')
        self.assertIn("3 of 5 students have no work",
                      self.do(f"{self.REPORT} {self.CANVAS} {codes}", 1))


class Hours(Uploads):
    def test_only_clear_answers_are_read(self):
        for value, hours in (
                ("12", 12), ("12.5 h", 12.5), ("about 12", 12), ("10-14", 12),
                ("**~7,5 hrs.**", 7.5), ("10 to 14 hours", 12), ("\n\n9", 9),
                ("", None), ("too many", None), ("3 days", None), ("0", None),
                ("14-10", None), ("1,000", None), ("12 or 40", None)):
            text, written = hours_spent.split(with_hours(ANSWERED, value))
            self.assertEqual(hours_spent.hours(written), hours, value)
            self.assertEqual(text, ANSWERED.partition("\n## Hours")[0])

    def test_every_lab_asks_and_the_line_is_no_answer(self):
        for path in ROOT.glob("labs/*/answers.md"):
            self.assertEqual(
                hours_spent.split(with_hours(path.read_text(), 3))[1], "3")
        empty = "".join(ANSWERED.rsplit("Because.", 1))
        self.assertIn("question 7 is", hand_in_warnings.unanswered(
            "a", with_hours(empty, 3).encode())[0])

    def test_adding_the_hours_is_never_late(self):
        for day, hours, answers, final in (
                (1, "", ANSWERED, "10"), (3, "12", ANSWERED, "10"),
                (4, "12", f"More\n{ANSWERED}", "7")):
            start = f"d/L_ann_attempt_2026-10-0{day}-09-00-00_"
            self.code(f"{start}a.c", 10)
            self.write(f"{start}answers.md", with_hours(answers, hours))
            self.do("d --lab rpc")
            self.assertEqual(self.finals(), [final])

    def test_the_page_shows_the_quartiles_of_five_answers(self):
        for at, hours in enumerate(("4", "8", "lots", "10-14", "20", "40")):
            self.code(f"d/s{at}_{at}_5{at}_a.c", 10)
            self.write(f"d/s{at}_{at}_6{at}_answers.md",
                       with_hours(TEMPLATE, hours))
            self.do("d --lab rpc")
            page = re.sub("<[^>]*>", " ", text_of("index.html"))
            self.assertEqual("Hours spent" in page, at == 5)
        self.assertRegex(page, r"rpc +5 +8 +12 +20 +\d+ to \d+")


class Warnings(Uploads):
    def late(self, *numbers):
        for at in numbers:
            self.code(f"d/s{at}_LATE_{at}_5{at}_a.c", 10)

    def test_a_code_accepts_only_the_students_of_its_warning(self):
        self.late(1, 2, 3)
        warning, = re.findall("warning: .*", self.do("d --lab rpc", 1))
        self.assertIn("s1 (1); s2 (2); s3 (3)", warning)
        self.assertIn("<li>s1 (1)<li>s2 (2)<li>", text_of("index.html"))
        code = re.search(r"--reviewed (\w+)", warning)[1]
        for _ in range(2):
            self.do(f"--report rpc-results --reviewed {code}")
        self.late(4)
        self.assertEqual(re.findall(r"warning: (.*?):",
                                    self.do("d --lab rpc", 1)), ["s4 (4)"])
        self.assertIn("s1 (1); s2 (2); s3 (3); s4 (4)",
                      self.do(f"--report rpc-results --withdraw {code}", 1))

    def test_attempts_to_fetch_share_one_warning(self):
        for at in 1, 2:
            self.put_file(f"d/submission_{at}/answers.md", "Forgotten")
        self.write("d/submission_metadata.yml", "".join(
            f"submission_{at}:\n  :submitters:\n  - :name: s{at}\n"
            f"  :created_at: 2026-10-01 9:00 Z\n  :history:\n  - :id: 1{at}\n"
            "    :created_at: 2026-09-30 9:00 Z\n" for at in (1, 2)))
        said = self.do("d --lab rpc", 1)
        warning, = re.findall("warning: .*", said)
        self.assertIn("feedback-gradescope.zip was not written", said)
        self.assertRegex(warning, "s1: .*submission_11/.*s2: .*submission_12/")
        self.code("d/submission_11/a.c", 7)
        self.do("d --lab rpc --reviewed " + warning[-7:-1], 1)
        self.assertEqual(self.finals(), ["7", "0"])
        self.assertEqual(text_of("answers/1-rpc/s1.md"), "Forgotten")

    def only_warning(self, line):
        """Also checks that its codes accept all of it."""
        warning, = re.findall("warning: .*", self.do(line, 1))
        options = " ".join(re.findall(r"--reviewed \w+", warning))
        if options:
            self.do(f"{line} {options}")
            self.do(line)
        return warning

    def test_running_extensions_share_one_warning(self):
        self.code("d/ann_1_51_a.c", 10)
        self.write("r.csv", "name,extension\nann,\nbob,2028-01-02\n"
                            "cy,2028-01-03\n")
        self.assertRegex(self.only_warning("d --lab rpc --roster r.csv"),
                         "bob: .*2028-01-02.*; cy: .*2028-01-03")

    def test_an_outdated_table_of_times_is_one_cause(self):
        self.write("r.csv", "name,submitted\nann,2026-10-01 9:00\n"
                            "bob,2026-10-01 10:00\n")
        line = "d --lab rpc --roster r.csv"
        for score in 5, 9:
            for name in "ann_1", "bob_2":
                self.code(f"d/{name}_assignsubmission_file/a.c", score)
            if score == 5:
                self.do(line)
        self.assertRegex(self.only_warning(line),
                         "not graded yet.*ann .*09:00.*bob .*10:00")
        self.assertEqual(self.finals(), ["9", "9"])

    def test_ignored_files_share_one_warning(self):
        self.code("d/ann_1_51_a.c", 10)
        for name in "Thumbs.db", "notes.txt":
            self.write(f"d/{name}", "x")
        self.assertIn("Thumbs.db; notes.txt", self.only_warning("d --lab rpc"))

    def test_points_without_students_share_one_warning(self):
        self.code("d/ann_1_51_a.c", 10)
        self.write("m.csv", "name,Style (5)\nann,4\n,3\n,2\n")
        self.assertRegex(self.only_warning("d --lab rpc --manual m.csv"),
                         "line 3; .*line 4")

    def test_missing_sections_are_part_of_the_missing_work(self):
        self.code("d/s0_0_50_a.c", 10)
        self.write("b.csv", "Student,ID,Section,Lab (5)\n" + "".join(
            f"s{at},{at},{section},\n" for at, section in enumerate("ABBCC")))
        self.assertRegex(
            self.only_warning("d --lab rpc --canvas b.csv --column Lab"),
            "4 of 5 students have no work.*section 'B' or 'C'")

    def test_a_missing_time_is_part_of_its_cause(self):
        self.write("r.csv", "name,submitted\nann,2026-10-01 9:00\n")
        for name in "d/ann", "d/bob", "e/7-5 - Ann Alder - 01-10-2026 1022":
            self.code(f"{name}/a.c", 5)
        self.assertRegex(self.only_warning("d --lab rpc --roster r.csv"),
                         "not listed in r.csv: bob. Also, no submission time")
        self.assertRegex(self.only_warning("e --lab rpc --out r"),
                         "not recognized.* no submission time")

    def test_a_missing_time_of_a_listed_student_is_another_cause(self):
        self.write("r.csv", "name\nann\n")
        for name in "ann", "bob":
            self.code(f"d/{name}/a.c", 5)
        said = self.do("d --lab rpc --roster r.csv", 1)
        self.assertEqual(said.count("warning: "), 2)

    def test_an_attempt_to_fetch_is_named_by_its_time_if_it_has_one(self):
        self.put_file("d/submission_1/answers.md", "Forgotten")
        for time, name in (
                ("", "an earlier submission"),
                ("    :created_at: 2026-09-30 9:00 Z\n",
                 "the submission of 2026-09-30 09:00")):
            self.write("d/submission_metadata.yml", (
                "submission_1:\n  :submitters:\n  - :name: s1\n"
                "  :created_at: 2026-10-01 9:00 Z\n  :history:\n  - :id: 11\n"
                + time))
            self.assertRegex(self.do("d --lab rpc --fresh", 1),
                             f"s1: {name}.*submission_11/")

    def test_the_page_names_its_deadline_and_has_no_hashes(self):
        self.write("secret", "a long and secret text")
        self.write("course.ini", COURSE.replace(
            "[lab rpc]\n", "[lab rpc.a]\nparts = warmup\n")
            + "[lab rpc.b]\ndue = 2026-10-08\n")
        for score in 9, 5:
            self.code("d/ann_7_51_a.c", score)
            self.do("d --lab rpc.a --secret secret --out rpc-results", None)
        page = text_of("index.html").partition("<body>")[2]
        self.assertRegex(page, r"\(rpc.a\)</h1>\n.*Due 2026-10-01 23:59")
        self.assertIn("other files were graded", page)
        self.assertNotRegex(page, r"\b[0-9a-f]{8}")


class Unchanged(Uploads):
    def stale(self, line):
        """The students who would need a process."""
        names = []

        def grade_all(_options, _chosen, found, bench):
            for entry in found:
                if not one.up_to_date(bench, entry):
                    names.append(entry.student)
                    one.grade_one(bench, entry)
            return []

        with mock.patch("classroom.cli._grade_all", grade_all):
            self.do(line, None)
        return names

    def test_only_what_changed_is_graded_again(self):
        line, start = "d --lab rpc", "d/L_{}_attempt_2026-10-0{}-09-00-00_a.c"
        for name, day in ("ann", 1), ("ann", 9), ("bob", 1):
            self.code(start.format(name, day), day)
        self.assertEqual(self.stale(line), ["ann", "bob"])
        self.assertEqual(self.stale(line), [])
        self.code(start.format("ann", 1), 2)  # the attempt that counts
        self.assertEqual(self.stale(line), ["ann"])
        self.assertEqual(self.stale(f"{line} --seeds 3"), ["ann", "bob"])

    def test_only_new_code_is_searched_for_copies(self):
        for name in "ann", "bob":
            self.put_file(f"d/{name}/1-rpc/a.c", f"int score = 1;{OWN_CODE}")
        with mock.patch.object(similarity, "find", FIND_COPIES), \
                mock.patch.object(copies, "find", return_value=None) as find:
            for change, count, has_note in (("", 1, True), ("", 1, True),
                                            ("int score = 2;", 2, False)):
                if change:
                    self.write("d/bob/1-rpc/a.c", change)
                said = self.do("d --lab rpc", None)
                self.assertEqual((find.call_count, "plagiarism" in said),
                                 (count, has_note))

    @unittest.skipUnless(shutil.which("git"), "needs git")
    def test_an_unchanged_clone_runs_no_git(self):
        def commit(score):
            self.code("d/ann/1-rpc/a.c", score)
            subprocess.run(
                "git init -q && git add . && git -c user.name=a -c "
                "user.email=a@x.edu commit -qm a", shell=True, cwd="d/ann",
                check=True)

        for score in 4, 9:
            commit(score)
            self.assertEqual(self.stale("d --lab rpc"), ["ann"])
            with mock.patch.object(clones, "_git") as git:
                self.assertEqual(self.stale("d --lab rpc"), [])
            git.assert_not_called()
        meta = store.read_json(pathlib.Path("rpc-results/students/ann",
                                            store.META))
        self.assertEqual(len(meta["offered"]), 2)

"""Checks the server of `grade-class --answers`: what reaches the table and the
grades, what survives a colleague or a spreadsheet, and what stays hidden."""

import base64
import csv
import dataclasses
import json
import os
import random
import re
import threading
import unittest
import urllib.error
import urllib.request
from unittest import mock

import staff_server
from class_results import calculation
from classroom.answer_page import submissions, table
from classroom.common.decoded import Formats
from classroom.common.trouble import Trouble
from classroom.reports import staff_tables
from conclave.course.itinerary import Itinerary
from interrupting import press_ctrl_c_until_exit
from written_class import (NAMES, RESULTS, TABLE, Tab, WrittenClass,
                           answers_file, cells)

SLOW = 14
COMMENTS = ("=1+1", "-1 for the crash", "@SUM(A1)", "'quoted'", "'=x", "007",
            "1/2", "5", "1E5", 'a, "b"; =c|d', "<img src=x>", "Größe 字")


def write_cells(rows, encoding="utf-8", **dialect):
    with open(TABLE, "w", encoding=encoding, newline="") as file:
        csv.writer(file, **dialect).writerows(rows)


def type_cell(line, column, text):
    rows = cells()
    rows[line][column] = text
    write_cells(rows)


def feedback(student):
    return calculation(RESULTS / "students" / student)


class Graded(WrittenClass):
    def setUp(self):
        super().setUp()
        self.said = self.graded_class()
        self.tab = Tab()

    def status(self, words, question=0):
        self.tab.ask("state")
        return self.tab.mark(words, question)["status"]


class Grades(Graded):
    def test_the_page_has_the_assigned_questions_with_their_rubrics(self):
        self.assertEqual(self.tab.labels, ["Question 4", "Question 7"])
        for question in self.tab.known["texts"]["questions"]:
            for key in "text", "modelAnswer", "rubric":
                self.assertGreater(len(question[key]), 40)
            self.assertNotIn("Rubric", question["modelAnswer"])
            self.assertEqual(len(question["answers"]), 3)
        self.assertEqual(self.tab.answer("of 102", 1)["text"],
                         "second of 102.")
        self.assertRegex(self.said, f"--answers .*{RESULTS}")

    def test_results_that_cannot_be_read_are_tried_again(self):
        def problem():
            self.tab.ask("state")
            return self.tab.known["texts"]["problem"]

        overrides = self.write(RESULTS / "overrides.json", "[")
        os.utime(RESULTS / "students", (1, 1))  # as after a regrade
        with mock.patch("sys.stderr") as stderr:
            for _ in range(2):
                self.assertIn("may be out of date", problem())
        self.assertEqual(str(stderr.mock_calls).count("overrides.json"), 1)
        overrides.unlink()
        self.assertEqual(problem(), "")

    def test_complete_entries_are_scaled_and_others_stay_pending(self):
        self.tab.save("of 101", 0, "2")
        self.tab.save("of 101", 1, "0,5", "-1 for the\ncrash\0")
        self.tab.save("of 102", 0, "2")
        self.assertIn("--manual", self.tab.session.report_command)
        self.assertRegex(self.imported(), "Bob.*Cy.*no manual points")
        self.assertEqual(self.finals()[0], "16.25")
        self.assertIn("Question 4: 2 of 2. Question 7: 0.5 of 2 (-1 for the "
                      "crash).", " ".join(feedback("alderada-101").split()))
        self.assertEqual(self.tab.session.count_left(), 3)
        self.tab.ask("state")
        self.assertNotIn("--manual", self.tab.session.report_command)

    def test_a_spreadsheet_changes_a_question_or_its_weight(self):
        self.tab.save("of 101", 0, "2")
        type_cell(1, 6, "1")
        self.assertEqual(self.status("of 101", 1), "done")
        self.imported()
        self.assertEqual(self.finals()[0], "17.5")
        type_cell(0, 6, "QUESTION 7 [RUBRIC] (4)")
        self.imported()
        self.assertEqual(self.finals()[0], "15")
        self.assertNotIn("error", self.tab.save("of 102", 1, "4"))

    def test_a_typed_total_counts_with_a_warning_about_other_entries(self):
        type_cell(1, 2, "7")
        type_cell(2, 2, "8")
        self.assertEqual(self.status("of 101", 1), "done")
        self.assertEqual(self.tab.mark("of 101")["total"], "7")
        self.tab.save("of 102", 0, "2")
        said = self.imported()
        self.assertIn("line 3: the total of 8 was used", said)
        self.assertNotIn("line 2", said)
        self.assertEqual(self.finals()[:2], ["17", "18"])

    def test_a_total_hides_the_points_until_the_page_clears_it(self):
        type_cell(1, 2, "7")
        self.tab.save("of 101", 0, "", "Read the paper")
        self.assertNotIn("was used", self.imported())
        for question in 0, 1:
            self.tab.save("of 101", question, "2", "Read the paper")
        code, = re.findall(r"\(2 \+ 2\).*?(--reviewed \w+)", self.imported())
        self.do(f"--report {RESULTS} {code}", None)
        self.assertEqual(self.finals()[0], "17")
        self.assertIn("Question 4: Read the paper.", feedback("alderada-101"))
        self.tab.save("of 101", 1, "0")
        self.assertIn("(2 + 0)", self.imported())
        answer = {"id": self.tab.answer("of 101")["id"],
                  "question": "Question 4"}
        self.assertIn("has changed", self.tab.ask(
            "clear_total", **answer, total="6")["error"])
        type_cell(1, 2, "8")
        before = TABLE.read_bytes()
        self.tab.ask("clear_total", **answer, total="8")
        self.assertIn(before, [path.read_bytes()
                               for path in RESULTS.glob("inputs/*/*")])
        self.assertNotIn("was used", self.imported())
        self.assertEqual(self.finals()[0], "15")

    def test_the_columns_follow_the_assigned_questions(self):
        def assign(*numbers):
            def deadlines(itinerary, lab):
                return [dataclasses.replace(due, questions=numbers)
                        for due in real(itinerary, lab)]

            self.enterContext(
                mock.patch.object(Itinerary, "deadlines", deadlines))

        real = Itinerary.deadlines
        self.tab.save("of 101", 0, "2")
        self.tab.save("of 101", 1, "0")
        self.tab.save("of 102", 0, "1")
        assign(4)
        self.assertIn("'Question 7' were not used", self.imported())
        self.assertEqual(self.finals(), ["20", "15", ""])
        marks = self.table(RESULTS / "marks.csv", "id")
        self.assertEqual([marks[key]["status"] for key in ("101", "102")],
                         ["in doubt", "graded"])
        assign(1, 4, 7)
        self.assertIn("no points for 'Question 1'", self.imported())
        self.assertEqual(self.finals(), ["", "", ""])
        tab = Tab()
        tab.ask("save", id=self.tab.answer("of 101")["id"], digest="",
                question="Question 1", entry={"points": "1"}, before={})
        self.imported()
        self.assertEqual(self.finals()[0], "15")
        assign(4)
        with mock.patch.dict(os.environ, CONCLAVE_COURSE=""):
            self.imported()
        self.assertEqual(self.finals()[0], "15")

    def test_the_staffs_own_question_always_counts(self):
        for question in 0, 1:
            self.tab.save("of 101", question, "2")
        write_cells([*row, cell] for row, cell in zip(
            cells(), ("Design [rubric] (4)", "0", "", "")))
        self.assertNotIn("not used", self.imported())
        self.assertEqual(self.finals()[0], "15")

    def test_a_total_in_another_imported_table_is_shown(self):
        self.write("mine.csv", "id,Questions (10)\n103,4\n")
        self.do(f"--report {RESULTS} --manual mine.csv", None)
        self.assertEqual(self.status("of 103"), "done")
        self.assertEqual(self.status("of 101"), "left")

    def test_invalid_entries_are_refused_and_change_nothing(self):
        before = TABLE.read_bytes()
        for points in "2.5", "-1", "x", "nan", "1 2":
            self.assertIn("from 0 to 2",
                          self.tab.save("of 101", 0, points)["error"])
        self.assertIn("at most",
                      self.tab.save("of 101", 0, "1", "x" * 2001)["error"])
        self.assertIn("invalid", self.tab.ask("save")["error"])
        self.assertEqual(TABLE.read_bytes(), before)

    def test_an_invalid_cell_is_left_to_grade_and_stops_the_import(self):
        self.tab.save("of 101", 0, "2")
        type_cell(2, 4, "3")
        self.assertEqual(self.status("of 102"), "left")
        self.assertIn("line 3: '3' must be a number from 0 to 2",
                      self.imported(2))
        for heading, advice in (("Question 7 [rubric]", "write the heading"),
                                ("Question 4 [rubric] (2)", "two columns")):
            type_cell(0, 6, heading)
            self.assertIn(advice, self.imported(2))

    def test_a_lab_without_points_for_questions_is_refused(self):
        self.write("course.ini", "[course]\nname = C\nquestion_points = 0\n"
                                 "[lab rpc]\n")
        self.assertIn("no written question gives points",
                      self.do(f"--answers {RESULTS}", 2))


class Teams(WrittenClass):
    def test_partners_share_one_answer_and_its_entry(self):
        self.course("partners = 101, 102")
        for number in "101", "103":
            self.upload(number)
        self.grade()
        template = TABLE.read_text()
        for scope in "[team]", "[personal]", "":
            with self.subTest(scope):
                TABLE.write_text(template.replace("[team]", scope))
                tab = Tab()
                self.assertEqual(len(tab.answers()), 2)
                tab.save("of 101", 0, "2", "Well put")
                tab.save("of 101", 1, "1")
                self.imported()
                marks = self.table(RESULTS / "marks.csv", "id")
                for number in "101", "102":
                    self.assertEqual(marks[number]["final"], "17.5")
                    text = feedback(marks[number]["student"])
                    self.assertEqual(text.count("Well put"), 1)


class Spreadsheets(Graded):
    def test_comments_stay_text(self):
        for comment in COMMENTS:
            self.tab.save("of 101", 0, "1", comment)
            self.assertEqual(Tab().mark("of 101")["comment"], comment)
            self.assertRegex(cells()[1][5], r"^['<A-Za-z]")
        self.tab.save("of 101", 0, "1", "a;=b")
        self.assertIn('"a;=b"', TABLE.read_text())

    def test_other_rows_and_columns_keep_their_text(self):
        for comma, ending, encoding in ((",", "\n", "utf-8"),
                                        (";", "\r\n", "utf-8-sig"),
                                        ("\t", "\r\n", "cp1252")):
            lines = [line.replace("|", comma) for line in (
                "Lab 1|||", "", "Grader|Questions (10) [team]|ID|Name",
                '"Jö ""J""\nK."|"7"|"0103"|Cy Cedar', "|||",
                "=A1||101|Ada Alder")]
            TABLE.write_bytes(ending.join(lines).encode(encoding))
            tab = Tab(Formats({"": "cp1252"}))
            tab.save("of 101", 0, "1.5", "é")
            tab.save("of 102", 1, "2")
            text = TABLE.read_bytes().decode("utf-8-sig")
            for line in lines:
                self.assertIn(line, text)
            self.assertEqual(cells(comma)[-2:], [
                ["=A1", "", "101", "Ada Alder",
                 "1,5" if comma == ";" else "1.5", "é", "", ""],
                ["", "", "birchbob-102", "Bob Birch", "", "", "2", ""]])
            self.assertEqual(text.count("\r"), 0 if ending == "\n" else 7)
            tab.save("of 101", 1, "0.5")
            self.imported()
            self.assertEqual(self.finals()[::2], ["15", "17"])

    def test_a_table_that_cannot_be_read_is_not_replaced(self):
        for data, cause in ((b"name,Questions (10)\nJ\xf6,\n", "not UTF-8"),
                            (b"name,Style (10)\nAda Alder,\n", "no column"),
                            (b"", "is empty")):
            TABLE.write_bytes(data)
            self.assertIn(cause, self.tab.save("of 101", 0, "1")["error"])
            self.assertEqual(TABLE.read_bytes(), data)
            self.assertRaises(Trouble, Tab)

    def test_a_save_during_an_entry_is_not_overwritten(self):
        data = table.Table.data

        def after_a_save(edited):
            type_cell(3, 2, "9")
            return data(edited)

        with mock.patch.object(table.Table, "data", after_a_save):
            reply = self.tab.save("of 101", 0, "1")
        self.assertIn("try again", reply["error"])
        self.assertEqual(cells()[3][2], "9")

    def test_entries_that_an_older_copy_erases_can_be_restored(self):
        self.tab.save("of 101", 0, "1")
        older = cells()
        self.tab.save("of 101", 0, "2", "Better")
        self.tab.save("of 102", 0, "2")
        self.tab.save("of 103", 0, "2")
        older[3][4] = "0"
        write_cells(older)
        for number in NAMES:
            self.assertEqual(self.status(f"of {number}"), "overwritten")
        self.tab.settle(restore=True)
        self.assertEqual([row[4:6] for row in cells()[1:]],
                         [["2", "Better"], ["2", ""], ["0", ""]])
        self.assertEqual(self.tab.mark("of 103")["saved"]["points"], "2")
        self.tab.settle(restore=False)
        self.assertEqual((self.status("of 103"), cells()[3][4]), ("done", "0"))


class LostEntries(Graded):
    def test_a_report_withholds_the_grade_until_the_page_settles_it(self):
        for number in NAMES:
            for question in 0, 1:
                self.tab.save(f"of {number}", question, "1")
        older = cells()
        self.tab.save("of 101", 0, "2", "Better")
        older[2][4] = "2"
        write_cells(older)
        for _ in range(2):
            self.assertRegex(
                self.imported(1), r"Ada.*Question 4: 2 \(Better\), now 1; "
                "Bob.*Question 4: 1, now 2")
            self.assertEqual(
                [*self.table(RESULTS / "final-grades.csv", "id")], ["103"])
        self.tab.ask("state")
        self.tab.settle(restore=True)
        self.assertIn("Bob Birch (102): 'Question 4' got 1", self.imported(1))
        self.tab.settle(restore=False)
        self.imported(0)
        self.assertEqual(self.finals(), ["17.5", "17.5", "15"])

    def test_a_copy_from_before_the_first_entry_has_no_columns(self):
        older = TABLE.read_bytes()
        self.tab.save("of 101", 0, "2")
        TABLE.write_bytes(older)
        self.assertIn("got 2 on the page, but the table now has no points",
                      self.do(f"--report {RESULTS}", 1))


class Colleagues(Graded):
    def test_a_conflict_is_shown_and_overwrites_nothing(self):
        other = Tab()
        other.save("of 101", 0, "2", "Theirs")
        other.save("of 102", 0, "1")
        type_cell(3, 4, "0")
        self.assertTrue(self.tab.save("of 101", 0, "1")["isConflict"])
        self.assertEqual(self.tab.mark("of 101")["comment"], "Theirs")
        self.assertTrue(other.save("of 103", 0, "1")["isConflict"])
        self.assertEqual([row[4] for row in cells()[1:]], ["2", "1", "0"])
        self.assertFalse(self.tab.save("of 101", 0, "1")["isConflict"])
        self.assertFalse(other.save("of 101", 0, "1")["isConflict"])

    def test_an_unchanged_class_is_not_sent_again(self):
        self.assertEqual(self.tab.ask("state"), {})

    def test_a_report_that_adds_a_row_erases_no_entry(self):
        saving = threading.Thread(target=self.tab.save,
                                  args=("of 101", 0, "2"))
        replace_file = staff_tables.replace_file

        def after_an_entry(path, data):
            saving.start()
            saving.join(0.5)  # It ends only if nothing holds it back.
            replace_file(path, data)

        write_cells(cells()[:-1])
        with mock.patch.object(staff_tables, "replace_file", after_an_entry):
            self.do(f"--report {RESULTS}", None)
        saving.join()
        self.assertEqual([row[4] for row in cells()[1:]], ["2", "", ""])

    def test_two_processes_lose_nothing(self):
        names = {str(200 + at): f"Kim {'x' * at}y" for at in range(20)}
        self.graded_class({**NAMES, **names})
        children = []
        for question in 0, 1:
            tab = Tab()
            children.append(os.fork())
            if not children[-1]:
                try:
                    for number in names:
                        tab.save(f"of {number}", question, "1", f"c{number}")
                finally:
                    os._exit(0)
        for child in children:
            os.waitpid(child, 0)
        self.assertEqual(
            sorted(row[4:] for row in cells()[1:] if row[4]),
            [["1", f"c{number}"] * 2 for number in names])
        self.assertEqual(self.status("of 219", 1), "done")


class Accounts(staff_server.Server):
    def test_two_staff_accounts_share_the_table_and_students_do_not(self):
        for user in staff_server.INSTRUCTOR, staff_server.ASSISTANT:
            path = self.folder / f"{user}/course.ini"
            path.write_text(path.read_text().replace("question_points", "#"))
        self.grade(staff_server.INSTRUCTOR)

        async def enter_one(session, stop):
            state = session.state({})
            question = next(
                question for question in state["texts"]["questions"]
                if not any(mark["points"] for mark
                           in state["marks"][question["label"]].values()))
            session.save({**question["answers"][0],
                          "question": question["label"],
                          "entry": {"points": "1"}, "before": {}})

        with mock.patch("classroom.answer_page.server._serve", enter_one):
            for user in (staff_server.ASSISTANT, staff_server.INSTRUCTOR,
                         staff_server.ASSISTANT):
                self.run_as(user, "--answers rpc/results")
                self.check_access("rpc", is_shared=True)
        row, = self.table("rpc/results/answers/points.csv", "id").values()
        self.assertEqual(list(row.values()).count("1"), 3)


class Resubmissions(Graded):
    def test_only_a_changed_answer_is_marked_until_it_is_confirmed(self):
        for question in 0, 1:
            self.tab.save("of 101", question, "1")
        type_cell(2, 4, "1")
        self.tab.ask("state")
        for number in "101", "102":
            self.upload(number, answers_file(f"new of {number}.",
                                             f"second\nof {number}."))
        self.grade()
        self.assertEqual(
            [self.status("of 101"), self.status("of 101", 1),
             self.status("of 102"), Tab().mark("of 101")["status"]],
            ["resubmitted", "done", "resubmitted", "resubmitted"])
        self.tab.save("new of 101", 0, "1")
        self.assertEqual(self.status("of 101"), "done")

    def test_the_report_doubts_the_points_for_an_earlier_answer(self):
        for question in 0, 1:
            self.tab.save("of 101", question, "1")
        self.imported()
        self.upload("101", answers_file("new of 101.", "second of 101."))
        self.grade()
        marks = self.table(RESULTS / "marks.csv", "id")
        self.assertEqual(marks["101"]["status"], "in doubt")

    def test_an_entry_is_for_the_text_that_the_page_showed(self):
        self.upload("101", answers_file("new of 101.", ""))
        self.grade()
        self.tab.save("first of 101", 0, "2")
        self.assertEqual(self.status("new of 101"), "resubmitted")


class Names(WrittenClass):
    def test_no_reply_has_a_name_until_it_is_asked_for(self):
        self.upload("101", "Ada Alder, ALDER, ada alder, alderada\n"
                    + answers_file("I, Ada, waited 101 ms. A cedar.", "Bob"))
        self.upload("102", "%PDF", "Birch-answers.pdf")
        self.grade()
        tab = Tab()
        answer = tab.answer("waited")
        self.assertEqual(answer["text"], "I, [name], waited 101 ms. A cedar.")
        tab.save("waited", 0, "1")
        whole = tab.ask("whole_file", id=answer["id"], question="Question 4")
        self.assertIn("# Answers", whole["text"])
        self.assertNotRegex(json.dumps(tab.known), r"(?i)\bada\b|alder|birch")
        pdf, = [answer for answer in tab.answers() if answer["documents"]]
        self.assertEqual(base64.b64decode(tab.ask(
            "document", id=pdf["id"], question="Question 4", index=0)["text"]),
            b"%PDF")
        tab.ask("state", names=True)
        self.assertEqual(tab.answer("I, Ada,")["name"], "Ada Alder (101)")

    def test_the_order_follows_from_a_random_key_of_the_results(self):
        def orders(tab):
            return [[answer["text"][-4:] for answer in tab.answers(question)]
                    for question in (0, 1)]

        self.graded_class({str(200 + at): f"Kim {'x' * at}y"
                           for at in range(20)})
        tab = Tab()
        first, second = orders(tab)
        self.assertEqual(orders(Tab()), [first, second])
        self.assertNotIn(first, (sorted(first), sorted(first)[::-1], second))
        aliases = list(tab.known["marks"]["Question 4"])
        self.assertEqual(aliases, sorted(aliases))
        (TABLE.parent / ".entries.json").unlink()
        self.assertNotEqual(orders(Tab())[0], first)


class Files(Graded):
    def test_a_file_without_the_heading_is_shown_whole(self):
        self.upload("101", "4. One\n7. Two\n\nHours spent: 3\n")
        self.upload("102", answers_file("(Write your answer here.)", "x"))
        self.grade()
        tab = Tab()
        self.assertEqual(
            sorted((answer["text"], answer["isWholeFile"])
                   for answer in tab.answers()),
            [("", False), ("4. One\n7. Two", True), ("first of 103.", False)])

    def test_the_command_serves_only_its_token(self):
        process, address = self.serve()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        origin = address.rsplit("/", 2)[0]

        def state(start):
            return opener.open(urllib.request.Request(
                f"{start}state", b"{}", {"Origin": origin}))

        with state(address) as reply:
            self.assertEqual(len(json.load(reply)["marks"]), 2)
        with self.assertRaises(urllib.error.HTTPError) as refused:
            state(f"{origin}/other/")
        refused.exception.close()
        press_ctrl_c_until_exit(process)
        self.assertIn(f"--report {RESULTS} --manual {TABLE}",
                      process.stdout.read())
        self.assertEqual(process.wait(), 0)


class Headings(unittest.TestCase):
    def test_the_usual_forms_divide_a_file_but_not_its_code(self):
        self.assertEqual(submissions.split(
            "## Question 1: a\n### q2\nb\n```\n## Question 9\n```\n"
            "**Question 3:** c\nQuestion 4 is d\n# Question 1\ne"),
            {1: "a\n\ne", 2: "b\n```\n## Question 9\n```",
             3: "c\nQuestion 4 is d"})

    def test_no_word_below_the_first_heading_is_lost(self):
        rng = random.Random(1)
        pieces = "## Question 1", "**Q2**", "```", "~~~", "\n", "\n", " word "
        for _ in range(300):
            text = "## Question 5\n" + "".join(rng.choices(pieces, k=20))
            self.assertEqual(
                "".join(submissions.split(text).values()).count("word"),
                text.count("word"))

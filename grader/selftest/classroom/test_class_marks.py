"""Proves that results become marks as the instructor's files say, and that
Canvas gets its own file back with one column filled."""

import csv
import json
import pathlib
import re
import tempfile

from class_results import Results, one_lab, one_test
from classroom.common import sheet
from classroom.common.trouble import Trouble
from classroom.marks import lateness, overrides
from classroom.results import store


class Marks(Results):
    def setUp(self):
        super().setUp()
        self.usual()

    def test_without_any_rule_the_grade_is_the_mark(self):
        self.assertEqual(self.finals(), {"ada": 10, "bob": 4, "eve": 0})
        self.assertEqual(self.marks()["eve"].max_score, 10)

    def test_late_work_loses_by_the_day_begun(self):
        self.write("late.json", {
            "due": "2026-10-01T12:00:00+02:00", "grace_minutes": 10,
            "percent_a_day": 15, "most_percent": 40, "closed_after_days": 5,
            "submitted": {"ada": "2026-10-01T12:10:00+02:00",
                          "bob": "2026-10-01T10:10:01Z"}})
        mark = self.marks()["bob"]
        self.assertEqual((mark.days_late, mark.lost, mark.final), (1, .6, 3.4))
        self.assertEqual(self.finals()["ada"], 10)
        for submitted, final in (("2026-10-02T10:00:01Z", 7.0),
                                 ("2026-10-04T10:00:00Z", 6.0),
                                 ("2026-10-06T10:00:00Z", 6.0),
                                 ("2026-10-06T10:00:01Z", 0.0)):
            data = json.loads((self.folder / "late.json").read_text())
            data["submitted"]["ada"] = submitted
            self.write("late.json", data)
            self.assertEqual(self.finals()["ada"], final, submitted)

    def test_only_a_lab_with_a_penalty_uses_free_days(self):
        for keys, used in (({}, 0), ({"percent_a_day": 10, "most_percent": 0}, 0),
                           ({"percent_a_day": 10}, 1)):
            self.write("late.json", {"due": "2026-10-01T10:00:00Z", "times": "files",
                                     "free_days": 2, **keys})
            self.assertEqual(self.marks()["ada"].free_days, used, keys)

    def test_a_tables_extension_needs_no_late_policy(self):
        self.report("--roster", self.write(
            "r.csv", "id,extension\nada,\nbob,\neve,\nfay,2028-01-05\ngus,2027-12-05\n"))
        self.assertEqual(self.finals(), {"ada": 10, "bob": 4, "eve": 0, "gus": 0})

    def test_a_table_may_have_the_ids_of_canvas(self):
        self.write("late.json", {"due": "2026-10-01T10:00:00Z", "percent_a_day": 10})
        self.report("--column", "Lab", "--canvas", self.write(
            "export.csv", "Student,ID,SIS Login ID,Section,Lab (1)\nAda Alder,77,ada,A,\n"))
        self.report("--roster", self.write("times.csv", "id,submitted\n77,2026-10-02T09:00Z\n"))
        self.assertEqual(self.finals(), {"ada": 9, "bob": 4, "eve": 0})

    def test_extensions_and_times_of_files(self):
        self.write("late.json", {
            "due": "2026-10-01T10:00:00Z", "percent_a_day": 10,
            "times": "files", "extensions": {"bob": "2026-10-09T00:00:00Z"}})
        self.assertEqual(self.finals(), {"ada": 9, "bob": 4, "eve": 0})
        self.assertEqual(self.marks()["bob"].steps,
                         ["on time: extended until 2026-10-09 00:00"])

    def test_overrides_come_with_their_reasons(self):
        self.write("overrides.json", [
            {"student": "bob", "test": "rpc/b", "score": 3, "was": 0,
             "reason": "Shown in the office", "by": "MK"},
            {"student": "*", "test": "rpc/a", "score": "full",
             "reason": "Unclear text"},
            {"student": "eve", "lab": "rpc", "score": 2, "reason": "Mail"},
            {"student": "ada", "total": 9, "reason": "Agreed"}])
        self.assertEqual(self.finals(), {"ada": 9, "bob": 7, "eve": 2})
        bob = self.marks()["bob"]
        self.assertIn("rpc/b: 3 instead of 0: Shown in the office (MK)",
                      bob.steps)
        self.assertEqual(bob.notices, [])
        self.close()
        bob = self.folder / "students" / "bob" / "for-student"
        for path in (bob / "grade.txt", self.folder / "index.html",
                     self.folder / "marks.csv"):
            self.assertIn("Shown in the office", path.read_text())

    def test_an_override_is_told_when_its_ground_has_moved(self):
        self.write("overrides.json", [
            {"student": "bob", "test": "rpc/b", "score": 3, "was": 2,
             "reason": "x"}])
        self.assertIn("for a score of 2, but the score is now 0",
                      self.warnings())

    def test_lateness_comes_after_tests_and_before_totals(self):
        self.write("late.json", {
            "due": "2026-10-01T10:00:00Z", "percent_a_day": 50,
            "times": "files"})
        self.write("overrides.json", [
            {"student": "bob", "test": "rpc/b", "score": 6, "reason": "x"},
            {"student": "ada", "total": "full", "reason": "x"}])
        self.assertEqual(self.finals(), {"ada": 10, "bob": 5, "eve": 0})

    def test_a_fault_of_the_grader_costs_nothing_and_can_be_decided(self):
        self.put("fay", [one_lab("rpc", [
            one_test("rpc/a", 4, 4),
            one_test("rpc/b", 0, 6, "grader_error")])])
        self.assertEqual((self.marks()["fay"].final,
                          self.marks()["fay"].max_score), (4, 4))
        self.write("overrides.json", [
            {"student": "fay", "test": "rpc/b", "score": 5, "reason": "x"}])
        self.assertEqual((self.marks()["fay"].final,
                          self.marks()["fay"].max_score), (9, 10))

    def test_everything_is_written_again_from_the_results_alone(self):
        self.close()
        names = [path for path in self.folder.rglob("*") if path.is_file()]
        first = {path: path.read_bytes() for path in names}
        made = [path for path in names if path.name in (
            "index.html", "marks.csv", "items.csv", "grade.txt")]
        self.assertEqual(len(made), 6)
        for path in made:
            path.unlink()
        self.close()
        self.assertEqual({path: path.read_bytes() for path in names}, first)


class Rules(Results):
    def refused(self, name, value):
        path = self.write(name, value)
        with self.assertRaises(Trouble) as caught:
            if "late" in name:
                lateness.parse_late(store.read_json(path, strict=True), name)
            else:
                overrides.read_overrides(path)
        self.assertNotIn("\n", str(caught.exception))
        return str(caught.exception)

    def test_bad_policies_get_a_sentence(self):
        due = "2026-10-01T10:00:00Z"
        for value, words in (
                ("{", "cannot be read as JSON"), ([], "must be an object"),
                ({}, 'needs a "due"'), ({"due": "soon"}, "no complete date"),
                ({"due": "2026-10-01T10:00:00"}, "no time zone"),
                ({"due": due, "percent": 3}, "unknown key 'percent'"),
                ({"due": due, "percent_a_day": "3"}, "must be a number"),
                ({"due": due, "percent_a_day": -3}, "must be a number"),
                ({"due": due, "times": "maybe"}, '"listed" or "files"'),
                ({"due": due, "submitted": {"ada": "x"}}, "submitted: ada")):
            self.assertIn(words, self.refused("late.json", value))

    def test_bad_overrides_get_a_sentence(self):
        good = {"student": "a", "test": "t", "score": 1, "reason": "r"}
        for change, words in (
                ({"reason": " "}, '"reason"'), ({"student": ""}, '"student"'),
                ({"lab": "rpc"}, "exactly one of"), ({"test": None}, ""),
                ({"score": "most"}, "must be a number"),
                ({"points": 3}, "unknown key 'points'")):
            entry = {**good, **change}
            if change.get("test", 1) is None:
                del entry["test"]
                words = "exactly one of"
            said = self.refused("overrides.json", [good, entry])
            self.assertIn("entry 2", said)
            self.assertIn(words, said)

    def test_what_is_named_is_kept_with_the_results(self):
        self.usual()
        path = self.write("mine.json", {"due": "2026-10-01T10:00:00Z"})
        self.report("--late", path)
        copy, = self.folder.glob("inputs/*/mine.json")
        self.assertEqual(copy.read_text(), path.read_text())
        for text in ("[1]", '[{"student": "bib", "total": 3, "reason": "x"}]'):
            self.report("--overrides", self.write("bad.json", text), status=2)
            self.assertNotIn("bad.json", self.command("--inputs", self.folder))


EXPORT = ('\ufeffStudent,ID,SIS User ID,SIS Login ID,Section,"Lab 1, RPC (71)"'
          ',Lab 2 (72),Lab Final Score\r\n'
          '    Points Possible,,,,,20,50,(read only)\r\n'
          '"Doe, Jane ""JD""",123,u1,jd@x.edu,"A, B",,7.50,\r\n'
          '"Älv, Åsa",124,u2,ada,A,3,,91.0\n'
          '"Roe, John",125,u3,roe, A ,"2",,\r\n'
          '"Student, Test",126,,x99,A,,,\r\n')


class Canvas(Results):
    def fill(self, text=EXPORT, *words, column="Lab 1", by_id=True,
             status=None):
        """The new file, and what was printed."""
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=self._folder.name))
        (self.folder / "export.csv").write_bytes(text.encode())
        jane = {"id": "123", "submission": "doejanejd_123_9_lab.zip"} \
            if by_id else {}
        for name, score, meta in (("doejanejd" + "-123" * by_id, 8.25, jane),
                                  ("ada", 10, {}), ("zoe", 1, {})):
            self.put(name, [one_lab("rpc", [one_test("rpc/a", score, 10)])],
                     **meta)
        words = "--canvas", self.folder / "export.csv", *words, *["--column", column] * bool(column)
        said = self.report(*words, status=status) if status else self.report_reviewed(*words)
        path = self.folder / "canvas.csv"
        return path.read_bytes().decode() if path.exists() else "", said

    def test_empty_cells_change_and_other_assignments_are_left_out(self):
        text, said = self.fill()
        filled = EXPORT.replace('B",,', 'B",8.25,').splitlines()
        self.assertEqual(list(csv.reader(text.splitlines())),
                         [row[:-2] for row in csv.reader(filled[:3])])
        self.assertIn("1 grade written", said)
        self.assertRegex(said, r"warning: .* by hand .*: Älv, Åsa \(3, here 10")
        self.assertRegex(said, "warning: not found in export.csv.*: zoe ")
        self.assertRegex(said, "1 submitted nothing.*: Roe, John\n")
        self.assertIn("warning: the assignment has 20 points in Canvas", said)

    def test_those_without_work_may_get_zero(self):
        text, _ = self.fill(EXPORT.replace('A ,"2"', "A ,EX"), "--missing", 0)
        self.assertNotIn("roe", text)
        self.assertNotIn("x99", text)  # Canvas's test student
        self.assertIn(",roe, A ,0\r\n", self.fill(
            EXPORT.replace('A ,"2"', "A ,"), "--missing", 0)[0])

    def test_marks_can_be_scaled(self):
        self.assertIn('"A, B",16.5\r\n', self.fill(EXPORT, "--scale")[0])

    def test_scale_never_does_nothing_silently(self):
        for old, new in (("    Points Possible,,,,,20,50,(read only)\r\n", ""),
                         (",20,50", ",0,50"), (",20,50", ",,50")):
            text, said = self.fill(EXPORT.replace(old, new), "--scale",
                                   status=2)
            self.assertEqual(text, "")
            self.assertIn("--scale needs the assignment's maximum", said)
        self.assertIn("needs --canvas, ", self.report("--scale", status=2))

    def test_names_are_the_last_thing_to_match(self):
        self.assertIn('"A, B",8.25', self.fill(by_id=False)[0])

    def test_one_cannot_be_taken_for_two(self):
        twice = EXPORT + '"Doe, Jane JD",127,u9,jd2,A,,,\n'
        self.assertIn("1 grade written", self.fill(twice)[1])  # by the id
        text, said = self.fill(twice, "--missing", 0, by_id=False)
        self.assertNotIn("Doe", text)
        self.assertRegex(said, "warning: doejanejd may be Doe")

    def test_the_column_must_be_clear(self):
        for column, words in ((None, "needs --column"),
                              ("Lab", "2 assignments"),
                              ("Lab 3", "no assignments"),
                              ("Section", "no assignments"),
                              ("Lab Final", "no assignments")):
            self.assertIn(words, self.fill(column=column, status=2)[1])
        self.assertIn("1 grade written", self.fill(column="Lab 2")[1])
        self.assertIn("no assignments", self.fill(
            EXPORT.replace("Lab 1,", "Lab 10,"), status=2)[1])

    def test_what_is_no_export_is_refused(self):
        for text, words in (("a,b\n1,2\n", "not a Canvas"), ("", "empty"),
                            ('Student,ID\n"x,1\n', "never closed")):
            self.assertIn(words, self.fill(text, status=2)[1])

    def test_sheets_come_back_with_their_cells(self):
        path = self.folder / "s.csv"
        for text, expected in (
                ('\ufeffa;"b;c"\r\n ü ;\r\n', ""), ('a,"b\nc",d\n,,e\n', ""),
                ('"a",b,\n,,\n', "a,b,\n"), ("x", "x\n"),
                ("a\r\rb\n", "a\r\nb\r\n")):
            path.write_bytes(text.encode())
            self.assertEqual(sheet.Sheet(path).data().decode(), expected or text)
        path.write_bytes(b"a,\xfc\n")
        self.assertEqual(sheet.Sheet(path, "cp1252").data().decode(),
                         "\ufeffa,ü\n")

    def test_no_text_of_a_student_is_a_formula(self):
        self.assertEqual(sheet.line(["=1+1", 'a"b', "x,y", 1.5, None]),
                         "'=1+1,\"a\"\"b\",\"x,y\",1.5,\n")
        for comma in ",;":
            for text in "a,=1", "a;=1", "a\t=1":
                self.assertEqual(sheet.line([text], comma), f'"{text}"\n')

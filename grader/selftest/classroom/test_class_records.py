"""Stored facts are data. Sentences decide only in results that have none."""

import pathlib

from class_results import OWN_CODE, Results, one_lab, one_test
from classroom.intake.entries import entry_of
from classroom.results import pending
from classroom.results.records import RunOptions
from classroom.results.store import Graded
from classroom.roster.renames import KnownStudents

FAILED = [one_lab("rpc", [one_test("rpc/a", 0, 4)])]


class Records(Results):
    def test_options_that_were_stored_as_a_line_become_data(self):
        line = ("rpc kv, world sim, only a b*, 3 seeds, from seed 7, secret "
                "0a1b2c3d, hidden tests 11223344, course file aabbccdd, "
                "kit 1.16")
        row = Graded.of("ann", pathlib.Path(),
                        {"options": line, "kit": "1.22"})
        self.assertEqual(row.grading.run, RunOptions(
            ["rpc", "kv"], "sim", ["a", "b*"], 3, 7, "0a1b2c3d",
            hidden="11223344", course="aabbccdd", kit="1.16"))
        self.assertEqual((row.grading.run.text(), row.kit), (line, "1.16"))

    def test_a_student_is_known_before_the_first_result(self):
        old, new = (entry_of(self.folder / f"{name}_7_1234_a.c")
                    for name in ("alderann", "birchann"))
        pending.expect(self.folder, [old.row(self.folder)])
        entry, = KnownStudents(self.folder).as_stored([new])
        self.assertEqual(entry.student, "alderann-7")

    def test_the_data_decides_which_note_explains_a_grade(self):
        notes = ["a.c does not compile", "b.c, in other words"]
        self.put("ann", FAILED, notes=notes)
        self.put("bob", FAILED, notes=notes, file_notes=[
            {"kind": "", "text": text, "costs_points": text == notes[1]}
            for text in notes])
        self.assertEqual([mark.why for mark in self.marks().values()], notes)

    def test_a_held_student_stays_in_the_comparison_for_plagiarism(self):
        for name in "ann", "bob":
            folder = self.put(name, FAILED)
            (folder / "submission/1-rpc/own.c").write_text(OWN_CODE)
        self.write("overrides.json",
                   [{"student": "ann", "total": "held", "reason": "Review"}])
        self.assertIn("plagiarism: ann and bob", self.report())

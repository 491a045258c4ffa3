"""Folders of results, made by hand, for tests of what follows from results."""

import contextlib
import csv
import datetime
import io
import json
import os
import pathlib
import random
import re
import tempfile
import unittest
from unittest import mock

import system_python
from classroom import cli
from classroom.committing import Command, commit
from classroom.deciding import decide
from classroom.intake.gradescope_yaml import NEEDS_PYYAML
from classroom.marks import deadlines
from classroom.marks.scaling import Request
from classroom.reports import standing
from classroom.reports.inputs import Inputs
from classroom.results import store


def one_test(name, score, most, status=None, **more):
    return {"name": name, "title": f"Claim of {name}", "score": score,
            "max_score": most, "stack": "own", "world": "sim", "seed": 1,
            "status": status or ("passed" if score == most else "failed"),
            "seconds": 0.5, "rule": "a rule", "expected": "it holds",
            "observed": "", "hint": "", "replay": f"--replay {name}:1",
            "trace_hash": "aa", **more}


def one_lab(name, tests):
    counted = [test for test in tests
               if test["status"] not in ("grader_error", "not_run")]
    return {"name": name, "title": f"Lab {name}", "tests": tests,
            "other_tests": [],
            "score": sum(test["score"] for test in tests),
            "max_score": sum(test["max_score"] for test in counted)}


def invented(rng, count):
    """Functions that no one else has written."""
    return ["int f(int a) {\n    return a"
            + "".join(f" {sign} a" for sign in rng.choices("+-*/&|^", k=40))
            + ";\n}\n" for _ in range(count)]


# Enough code for a note about plagiarism.
OWN_CODE = "".join(invented(random.Random(0), 5))


def calculation(folder):
    """A student's grade.txt, or its draft if the grade is not final."""
    draft = pathlib.Path(folder, "grade-draft.txt")
    return (draft if draft.exists()
            else pathlib.Path(folder, "for-student/grade.txt")).read_text()


class Results(unittest.TestCase):
    """A folder of results, made by hand."""

    def setUp(self):
        self._folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.folder = pathlib.Path(self._folder.name)
        self.now = datetime.datetime(2028, 1, 1, tzinfo=datetime.timezone.utc)
        for patch in (mock.patch.dict(os.environ, CONCLAVE_COURSE=""),
                      mock.patch.object(deadlines, "now", lambda: self.now)):
            patch.start()
            self.addCleanup(patch.stop)

    def tearDown(self):
        self._folder.cleanup()

    def put(self, student, labs, kind=store.STUDENTS, **meta):
        folder = self.folder / kind / student
        (folder / "submission" / "1-rpc").mkdir(parents=True)
        result = {"labs": labs, "seconds": 1.0,
                  "score": sum(lab["score"] for lab in labs),
                  "max_score": sum(lab["max_score"] for lab in labs)}
        store.write_json(folder / store.RESULT, result)
        store.write_json(folder / store.META, {
            "student": student, "id": "", "sha256": student * 8, "key": "k",
            "kit": "1.0", "grader": "aa", "options": "all labs",
            "sandbox": "bubblewrap",
            "handed_in": "2026-10-02T10:00:00+00:00", "findings": [],
            "refused": "", "trouble": "", **meta})
        return folder

    def usual(self):
        """Ada has all, Bob half, Eve was refused."""
        self.put("ada", [one_lab("rpc", [one_test("rpc/a", 4, 4),
                                         one_test("rpc/b", 6, 6)])])
        self.put("bob", [one_lab("rpc", [one_test("rpc/a", 4, 4),
                                         one_test("rpc/b", 0, 6)])])
        self.put("eve", [], refused="it holds no C file")

    def write(self, name, value):
        path = self.folder / name
        path.write_text(value if isinstance(value, str) else json.dumps(value))
        return path

    def run_command(self, *words):
        """The exit status of grader/grade-class, and what it prints."""
        out = io.StringIO()
        with contextlib.redirect_stdout(out), \
                contextlib.redirect_stderr(out), \
                mock.patch("signal.signal", lambda *_: None):
            found = cli.main([str(word) for word in words])
        if NEEDS_PYYAML in out.getvalue():
            system_python.require_package("yaml")
        return found, out.getvalue()

    def command(self, *words, status=None):
        """What grader/grade-class prints. By default it must not fail."""
        found, said = self.run_command(*words)
        self.assertIn(found, (0, 1) if status is None else (status,), said)
        return said

    def report(self, *words, status=None):
        return self.command("--report", self.folder, *words, status=status)

    def reviewed(self, *words):
        """Runs a command, and again with the codes of its warnings. Returns
        both outputs."""
        said = self.command(*words)
        codes = re.findall(r"--reviewed (\w{6})\)", said)
        if codes:
            said += self.command(*words,
                                 *(f"--reviewed={code}" for code in codes))
        return said

    def report_reviewed(self, *words):
        return self.reviewed("--report", self.folder, *words)

    def close(self):
        """Writes the reports, and returns their summary."""
        decision = decide(Inputs(self.folder).read(), Request())
        with commit(decision, Command()) as written:
            return written.summary

    def warnings(self):
        return "\n".join(map(str, standing.read(self.folder).warnings))

    def table(self, name, key):
        """The rows of a CSV file that was written, by one column."""
        with open(self.folder / name, encoding="utf-8-sig") as file:
            return {row[key]: row for row in csv.DictReader(file)}

    def marks(self):
        told = standing.read(self.folder)
        return {mark.student: mark for mark in told.marks}

    def finals(self):
        return {name: mark.final for name, mark in self.marks().items()}

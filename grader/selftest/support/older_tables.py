"""Compares the columns and ids of a generated term's tables with kit 1.22's.

Scripts join these tables with the registrar's, so neither may change. Each
term is copied, and one process of that kit writes all the tables again.
"""

import contextlib
import csv
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from previous_kit import WITH_COURSE_FILES, released_tree
from term_checks import codes_in
from term_model import NAMES

IDS = re.compile(r"(?i)\b(student|name|id|login|email|number)\b")
OLD_KIT = """
import datetime, functools, json, os, sys
from basics import _step_names
from classroom import cli
from classroom.marks import deadlines
from classroom.reports import similarity
_step_names.shown = functools.cache(_step_names.shown)
similarity.find = lambda *_: []
for top, now, commands in json.load(sys.stdin):
    os.chdir(top)
    os.environ["CONCLAVE_COURSE"] = f"{top}/course.ini"
    deadlines.now = lambda: datetime.datetime.fromisoformat(now)
    try:
        for words in commands:
            cli.main(words)
    except KeyError:  # Its own fault, with some overrides of a test.
        open("crashed", "w").close()
"""


def take_tables(top):
    """Removes each table, and returns its headings and its cells with ids."""
    found = {}
    (top / "rpc-results/late-times.csv").unlink(missing_ok=True)  # It grows.
    for path in (*top.glob("rpc-results/*.csv"), *top.glob("term.csv")):
        with open(path, encoding="utf-8-sig", newline="") as file:
            rows = list(csv.reader(file))
        found[path.name] = rows[0], [
            [cell for heading, cell in zip(rows[0], row)
             if IDS.search(heading)] for row in rows[1:]]
        path.unlink()
    return found


class OlderTables:
    def __init__(self, test):
        directory = tempfile.TemporaryDirectory()
        test.addCleanup(directory.cleanup)
        self.test, self.top = test, pathlib.Path(directory.name)
        self.jobs, self.tables = [], []

    def add(self, term):
        """On Canvas, a second file repeats one student's time by its id."""
        home, copy = os.getcwd(), self.top / f"{len(self.jobs)}/term"
        shutil.copytree(home, copy)
        report = ["--report", "rpc-results", "--column", "rpc", "--canvas",
                  "export.csv"]
        shutil.copy(min(copy.glob("rpc/export-*"), key=lambda path: int(
            path.stem.removeprefix("export-"))), copy / "export.csv")
        times = re.findall(r"(?m)^(\w+),(\d[^,]+),",
                           term.texts["rpc/times.csv"])
        if term.is_from_canvas:
            student, time = times[-1]
            (copy / "one.csv").write_text(
                f"id,submitted\n{NAMES.index(student) + 1},{time}\n")
            report += "--roster", "one.csv"
        commands = report, ["--term", "--out", "term.csv"]
        with contextlib.ExitStack() as stack:
            stack.callback(os.chdir, home)
            os.chdir(copy)
            os.environ["CONCLAVE_COURSE"] = str(copy / "course.ini")
            for words in commands:
                _, said = self.test.run_command(*words)
                self.test.run_command(*words, *codes_in(said))
        self.jobs.append((str(copy), self.test.now.isoformat(), commands))
        self.tables.append(take_tables(copy))

    def compare(self, may_crash):
        """With `may_crash`, a term on which that kit crashes is left out."""
        kit = released_tree(WITH_COURSE_FILES["1.22"])
        done = subprocess.run(
            [sys.executable, "-c", OLD_KIT], input=json.dumps(self.jobs),
            env={"PYTHONPATH": str(kit / "grader"), "PATH": os.defpath},
            text=True, capture_output=True)
        self.test.assertEqual(done.returncode, 0, done.stderr)
        self.test.assertTrue(any("term.csv" in each for each in self.tables))
        for (top, _, _), tables in zip(self.jobs, self.tables):
            if pathlib.Path(top, "crashed").exists():
                self.test.assertTrue(may_crash, f"kit 1.22 crashed on {top}")
                continue
            older = take_tables(pathlib.Path(top))
            for name in {"marks.csv", *tables, *older}:
                self.test.assertEqual(tables[name], older[name],
                                      f"{top}: {name}")

"""Checks that results directories written by kits 1.1 and 1.2 still open, with
the same grades. Each kit is taken from git and grades a class itself."""

import io
import json
import shutil
import subprocess
import sys
import tarfile

import downloads
from class_results import Results
from paths import ROOT, SUPPORT

SLOW = "grader/classroom/", "grader/adapters/"
GRADEBOOK = ("Student,ID,SIS Login ID,Section,Lab 1 (9)\n"
             "    Points Possible,,,,2.00\n"
             '"Alder, Ada",4711,aa,A,{}\n"Birch, Bob",4712,bb,A,{}\n')


class Older(Results):
    def check(self, commit, *more):
        top = self.folder
        done = subprocess.run(
            ["git", "archive", commit, "grader", "labs", "Makefile"], cwd=ROOT,
            capture_output=True) if shutil.which("git") else None
        if done is None or done.returncode:
            self.skipTest(f"needs the git history, with commit {commit}")
        with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
            for member in filter(tarfile.TarInfo.isfile, archive):
                path = top / "kit" / member.name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(archive.extractfile(member).read())
        downloads.write(top / "class", "canvas", {
            name: {"rpc.c": f"int good_{at};".encode(), "frame.c": text}
            for at, (name, text) in enumerate((("Alder Ada", b"int good;"),
                                               ("Birch Bob", b"int bad;")))})
        late = self.write("late.json", {
            "due": "2026-10-01T23:59:00+02:00", "percent_a_day": 10,
            "submitted": {"alderada-4711": "2026-10-02T08:00:00+02:00",
                          "birchbob-4712": "2026-10-01T08:00:00+02:00"}})
        overrides = self.write("overrides.json", [
            {"student": "birchbob-4712", "test": "rpc/frame", "score": 0.5,
             "reason": "Shown"}])
        export = self.write("export.csv", GRADEBOOK.format("", ""))
        self.folder = top / "results"
        done = subprocess.run(
            [sys.executable, "-B", top / "kit/grader/grade-class",
             top / "class", "--lab", "rpc", "--out", self.folder, "--grader",
             SUPPORT / "fake_grade.py", "--allow-weak-sandbox", "--late", late,
             "--overrides", overrides, "--canvas", export, "--column", "Lab 1",
             *more], capture_output=True, text=True,
            env={"HOME": str(top), "PATH": "/usr/bin:/bin"})
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        before = self.table("marks.csv", "student")
        self.report(status=0)
        after = self.table("marks.csv", "student")
        self.assertEqual(list(after), list(before))
        for student, row in before.items():
            for column in ("rpc", "days late", "final", "out of"):
                self.assertEqual(after[student][column], row[column])
        self.assertEqual([after[name]["final"] for name in
                          ("alderada-4711", "birchbob-4712")], ["1.8", "1.5"])
        # The old kit posted 1.8; 1 was entered by hand.
        self.write("overrides.json", json.dumps([
            {"student": "*", "total": 2, "reason": "Regrade"}]))
        export.write_text(GRADEBOOK.format("1.80", "1.00"))
        self.report("--canvas", export, "--column", "Lab 1")
        self.assertEqual((self.folder / "canvas.csv").read_text(),
                         GRADEBOOK.format("2", "1.00"))
        self.command("--term", self.folder, "--out", top / "term.csv")

    def test_kit_1_1(self):
        self.check("f68a14c")

    def test_kit_1_2(self):
        self.check("0051e228", "--roster", self.write(
            "r.csv", "name,login\nAda Alder,aa\nBob Birch,bb\nCem Cedar,cc\n"))

"""Follows the manual's recipe for a course of one or two labs."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest

from compiler import CC
from conclave.course import course_file, discover
from full_run import IS_FULL, only_in_full_run
from packing import course
from paths import ROOT

SLOW = 22
RAFT = (ROOT / "docs/courses/raft.ini").read_text()
RECIPE = re.search(r"(?s)## One or two labs(.*?)\n#",
                   (ROOT / "docs/teaching.md").read_text())[1]


class SingleLabs(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, self.top)
        self.top.chmod(0o755)
        self.path = self.top / "course.ini"

    def shell(self, command, cwd=ROOT):
        done = subprocess.run(
            command, shell=True, cwd=cwd, text=True, capture_output=True,
            env={**os.environ, "CONCLAVE_COURSE": str(self.path)})
        self.assertIn(done.returncode, (0, 1), done.stdout + done.stderr)
        return done.stdout

    def warnings(self, supply, lab):
        self.path.write_text(f"[course]\n{supply}\n[lab {lab}]\n")
        assigned = [found for found in discover.load_all(ROOT / "labs")
                    if found.lab.name == lab]
        return course.missing_labs(course_file.read(self.path, ROOT),
                                   assigned)

    def test_the_line_that_the_warning_prints_settles_it(self):
        for lab in (found.lab for found in discover.load_all(ROOT / "labs")):
            below = lab.stages[:-1]
            if below:
                given = f"{below[-1]}: source" if below[1:] else ""
                warning, = self.warnings(given and f"supply = {given}",
                                         lab.name)
                line = warning.partition("[course]: ")[2]
                self.assertIn(given, line)
                self.assertEqual(self.warnings(line, lab.name), [])
        self.assertEqual(self.warnings("supply = rpc: released", "gossip"), [])

    def test_the_recipes_table_supplies_every_lab_below(self):
        rows = re.findall(r"\| (.*) \| `(supply.*)` \|", RECIPE)
        self.assertTrue(rows)
        for sections, supply in rows:
            below, = ROOT.glob(f"labs/{sections.rpartition('lab ')[2]}-*")
            labs = {found.lab.name
                    for found in discover.load_all(ROOT / "labs")
                    if found.lab.stages[-2:-1]
                    == (below.name.partition("-")[2],)}
            self.assertLess(set(re.findall(r"\[lab (\w+)\]", sections)), labs)
            for lab in labs:
                self.assertEqual(self.warnings(supply, lab), [])

    def test_a_package_and_the_plan_warn_of_a_missing_lab(self):
        self.path.write_text("[lab gossip]\n")
        commands = ["make -s course"]
        if (ROOT / ".git").exists():
            commands.append(f"make -s handout ARGS='--out {self.top}/out'")
        for command in commands:
            self.assertRegex(self.shell(command), "warning: .* supply = rpc\n")

    def test_a_supplied_lab_is_not_offered_for_grading(self):
        self.path.write_text("[course]\nsupply = rpc\n[lab election]\n"
                             "through = election/react-to-term\n")
        self.assertIn("Unassigned labs were not graded. To grade them, run: "
                      "grader/grade replication",
                      self.shell("grader/grade --solution --world sim"))

    def follow_recipe(self, text, folder):
        if not (ROOT / ".git").exists():
            self.skipTest("packages need git")
        self.path.write_text(text)
        (self.top / "course-secret").write_text("a secret that is long enough")
        self.shell(f"make -s handout ARGS='--out {self.top}/out'")
        archive, = self.top.glob("out/*.tar.gz")
        package = archive.with_name(archive.name.removesuffix(".tar.gz"))
        self.assertIn("you skip them: rpc",
                      (package / "README.md").read_text())
        (self.top / "uploads").mkdir()
        with tarfile.open(self.top / "uploads/ann.tar.gz", "w:gz") as upload:
            for path in ROOT.glob(f"solution/{folder}/*.c"):
                upload.add(path, f"labs/{folder}/{path.name}")
        lab = folder.partition("-")[2]
        worlds = "" if IS_FULL else "--world sim --seeds 1"
        command = re.search(r"grader/grade-class .*", RECIPE)[0]
        self.shell(f"{ROOT}/{command.replace('election', lab)} --twice 0 "
                   f"--allow-weak-sandbox {worlds}", self.top)
        result = json.loads(
            (self.top / f"{lab}-results/students/ann/result.json").read_text())
        self.assertGreater(result["score"], 0)
        self.assertEqual(result["score"], result["max_score"])

    def test_the_recipe_leads_to_a_package_and_a_graded_upload(self):
        self.follow_recipe(RAFT, "2-election")

    @only_in_full_run
    def test_the_recipe_works_for_an_elective(self):
        self.follow_recipe(RAFT.partition("[lab ")[0] + "[lab mapreduce]\n",
                           "16-mapreduce")

    def test_the_lesson_on_calls_compiles(self):
        page = (ROOT / "docs/runtime.md").read_text()
        code = re.search(r"(?s)## Calls by example.*?```c\n(.*?)```", page)[1]
        subprocess.run(
            [*CC, "-fsyntax-only", "-Wall", "-Werror", "-Ihandout/runtime",
             "-Ihandout/apps/messages", "-Ilabs/1-rpc", "-xc", "-"],
            cwd=ROOT, input=code, text=True, check=True)

"""Proves that docs/spreading.md is true: its lines run as they stand, and a
class in parts gets what it gets in one piece. Only what grades one submission
is a stand-in, and so is sbatch, which does here what it does on a cluster."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT, SUPPORT

PAGE = ROOT / "docs" / "spreading.md"
FAKE = SUPPORT / "fake_grade.py"
SLOW = "grader/classroom/", "docs/spreading.md"
LIMIT_S = 600
COMMAND = f"""#!/bin/sh
case "$*" in *--report*) exec python3 -B {ROOT}/grader/grade-class "$@";; esac
exec python3 -B {ROOT}/grader/grade-class "$@" --grader {FAKE} \\
    --allow-weak-sandbox
"""
SBATCH = """#!/bin/sh
# A cluster of one: runs at once what it is given.
for word; do last=$word; done
case "$*" in *--wrap*) exec sh -c "$last" >&2;; esac
range=$(sed -n 's/^#SBATCH .*--array=1-\\([0-9]*\\) .*/\\1/p' "$last")
for task in $(seq "$range"); do
    SLURM_ARRAY_TASK_ID=$task SLURM_ARRAY_TASK_COUNT=$range bash "$last" >&2
done
echo 4711
"""


def blocks(heading):
    """The blocks of code below a heading."""
    text = "\n" + PAGE.read_text(encoding="utf-8")
    part = text.split(f"\n{heading}\n", 1)[1].split("\n## ", 1)[0]
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", part)


@unittest.skipUnless(PAGE.is_file(), "students do not get that page")
class Spreading(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        for name, text in (("grader/grade-class", COMMAND),
                           ("bin/sbatch", SBATCH)):
            path = self.folder / name
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)
            path.chmod(0o755)
        (self.folder / "course-secret").write_text("secret\n" * 9)
        for name in ("ada", "O'Neil", "Käte Öz", "li"):
            path = self.folder / "SUBMISSIONS" / name / "1-rpc" / "f0.c"
            path.parent.mkdir(parents=True)
            path.write_text(f"/* good {name} */\n")

    def run_it(self, text, status=0, **env):
        done = subprocess.run(
            ["bash", "-ec", text], cwd=self.folder, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, timeout=LIMIT_S, check=False, env={
                **os.environ, **env, "HOME": str(self.folder),
                "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}"})
        self.assertEqual(done.returncode, status, done.stdout.decode())
        return done.stdout.decode()

    def check(self):
        """Everybody has a grade."""
        text = self.run_it(blocks("# A class on many cores, or many "
                                  "machines")[1])
        self.assertIn("4 students: median 1, best 1 of 1 points", text)

    def test_a_part_is_a_part(self):
        command = blocks("# A class on many cores, or many machines")[0]
        self.assertIn("part 3 of 8 is done", self.run_it(command))
        self.assertEqual(len(list(self.folder.glob("RESULTS/students/*"))), 1)

    @unittest.skipUnless(shutil.which("parallel"), "GNU parallel is not "
                                                   "installed")
    def test_parallel(self):
        self.run_it(blocks("## GNU parallel")[0])
        self.check()

    def test_slurm(self):
        script, commands = blocks("## Slurm")
        (self.folder / "class.sbatch").write_text(script)
        self.assertIn("4 students: median 1", self.run_it(commands))

    def test_the_matrix(self):
        (workflow,) = blocks("## A matrix on GitHub")
        (steps,) = re.findall(r"(?m)^ +- run: \|\n((?: {10}.*\n)+)", workflow)
        parts = re.search(r"part: \[(.*)\]", workflow)[1].split(", ")
        for part in parts:
            self.run_it(steps.replace("${{ matrix.part }}", part),
                        SECRET="x" * 40)
        self.check()

    def test_one(self):
        self.run_it(blocks("## One submission by itself")[0])
        self.assertTrue((self.folder / "RESULTS/students/ada").is_dir())

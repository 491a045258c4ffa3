"""Follows the instructor guide's walk-through, with the real grader."""

import os
import re
import subprocess

import sample_course
from class_results import Results
from paths import ROOT

SLOW = 16
TEXT = (ROOT / "docs/first-lab.md").read_text()


def blocks(kind):
    return "".join(re.findall(rf"(?s)```{kind}\n(.*?)```", TEXT))


class FirstLab(Results):
    def test_five_commands_post_the_grades_that_the_page_shows(self):
        if not (ROOT / ".git").exists():
            self.skipTest("packages need git")
        script = blocks("sh").replace("\\\n", "")
        self.assertLessEqual(len(script.splitlines()), 5)
        self.assertLessEqual(len(TEXT.split()), 900)
        self.assertEqual(blocks("ini"), sample_course.COURSE)
        script = script.replace("build/sample", str(self.folder)).replace(
            "--lab rpc", "--lab rpc --allow-weak-sandbox --twice 0")
        done = subprocess.run(
            ["sh", "-c", script], cwd=ROOT, text=True, capture_output=True,
            env={**os.environ, "MAKEFLAGS": "",
                 "ARGS": f"--out {self.folder}"})
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        for line in blocks("text").splitlines():
            self.assertRegex(done.stdout, ".*".join(
                re.escape(part.strip()) for part in line.split("...")))
        posted = self.table("rpc-results/canvas.csv", "ID").values()
        self.assertEqual([row["Lab 1 (51)"] for row in posted][1:],
                         ["100", "90", "0", "0"])
        for pattern in "*-lab-1.tar.gz", "*/feedback-canvas.zip":
            self.assertTrue(any(self.folder.glob(pattern)), pattern)

"""A half-finished workspace of kit 1.6 is updated, and the student goes on."""

import re
import shutil
import subprocess
import sys
import textwrap
import unittest

from conclave.common.c_source import functions_in
from learner import Workspace
from paths import ROOT
from previous_kit import WITH_COURSE_FILES, released_tree
from shared_objects import share_objects
from task_cuts import Tasks

SLOW = 20
SOLVE_FOUR_TASKS = """
import pathlib, sys
sys.path[:0] = "grader", "grader/selftest/support"
from task_cuts import Tasks
cuts = Tasks(pathlib.Path("solution/3-replication").resolve())
for name, text in cuts.after("4").items():
    pathlib.Path(sys.argv[1], name).write_text(text)
"""


def paste(path, code, name):
    """Replaces one function of a file with that of `code`."""
    text = path.read_text()
    old, new = functions_in(text)[name], functions_in(code)[name]
    path.write_text(text[:old.start] + code[new.start:new.end]
                    + text[old.end:])


class Update(unittest.TestCase):
    def test_the_student_continues(self):
        newer = Workspace(self.addCleanup, "FROM=3").home
        tree = newer.with_name("released")  # It must be a git repository.
        shutil.copytree(released_tree(WITH_COURSE_FILES["1.6"]), tree,
                        ignore=shutil.ignore_patterns("build"))
        for command in ("init", "-q"), ("add", "--intent-to-add", "."):
            subprocess.run(["git", *command], cwd=tree, check=True)
        work = Workspace(self.addCleanup, "FROM=3", kit=tree)
        work.env["CONCLAVE_MEMORY_CHECKS"] = "0"
        subprocess.run([sys.executable, "-c", SOLVE_FOUR_TASKS,
                        work.home / "labs/3-replication"],
                       cwd=tree, env=work.env, check=True)
        lab = work.home / "labs/4-persistence"
        (lab / "wal.c").write_text((lab / "wal.c").read_text() + "// Mine.\n")
        work.run(sys.executable, newer / "grader/update.py", newer,
                 "--into", ".", "--no-check")
        share_objects(work.home)
        self.assertRegex(work.run("make", "learn"),
                         r"(?s)\[#+>.*\(replication/5a\).*Your turn")

        work.solve("3-replication", "11")
        work.save("labs/.skipped", "".join(f"replication/{number}\n"
                                           for number in range(12)))
        learn = "make", "learn", "TASK=persistence/1a"
        screen = work.run(*learn)
        self.assertIn("Your turn", screen)
        cuts, copied = Tasks(ROOT / "solution" / lab.name), []
        for file, code in re.findall(
                r"Provided code for (\S+):\n((?:(?:    .*)?\n)+)", screen):
            name, = functions_in(code)
            paste(lab / file, textwrap.dedent(code), name)
            copied.append((file, name))
        self.assertCountEqual(copied, cuts.tasks[0].provided)
        work.run("make", "objects-4-persistence")
        for file in {file for file, _ in cuts.tasks[0].code}:
            (lab / file).write_text(cuts.after("1a")[file])
        screen = work.run(*learn)
        self.assertIn("Done: ", screen)
        self.assertNotIn("Provided", screen)

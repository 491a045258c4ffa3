"""A half-finished workspace of a released kit is updated, and the student goes
on."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import unittest

from conclave.common.c_source import functions_in
from full_run import IS_FULL
from learner import Workspace
from paths import ROOT
from previous_kit import WITH_COURSE_FILES, released_tree
from shared_objects import share_objects
from task_cuts import Tasks

SLOW = 100
SOLVE = """
import pathlib, sys
sys.path[:0] = "grader", "grader/selftest/support"
from task_cuts import Tasks
cuts = Tasks(pathlib.Path("solution/3-replication").resolve())
for name, text in cuts.after(sys.argv[2]).items():
    pathlib.Path(sys.argv[1], name).write_text(text)
"""


def paste(path, code, name):
    """Replaces one function of a file with that of `code`."""
    text = path.read_text()
    old, new = functions_in(text)[name], functions_in(code)[name]
    path.write_text(text[:old.start] + code[new.start:new.end]
                    + text[old.end:])


class Update(unittest.TestCase):
    def half_finished(self, kit, last):
        """Returns that kit's workspace, with lab 3 solved up to a step."""
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-released-"))
        self.addCleanup(shutil.rmtree, top)
        tree = top / "kit"  # It must be a git repository.
        shutil.copytree(released_tree(WITH_COURSE_FILES[kit]), tree,
                        ignore=shutil.ignore_patterns("build"))
        for command in ("init", "-q"), ("add", "--intent-to-add", "."):
            subprocess.run(["git", *command], cwd=tree, check=True)
        work = Workspace(self.addCleanup, "FROM=3", kit=tree)
        work.env["CONCLAVE_MEMORY_CHECKS"] = "0"
        subprocess.run([sys.executable, "-c", SOLVE,
                        work.home / "labs/3-replication", last],
                       cwd=tree, env=work.env, check=True)
        return work

    def test_a_student_of_kit_1_7_continues_at_each_level(self):
        work = self.half_finished("1.7", "4b")
        old, top = work.home, work.home.parent
        mine = {path.relative_to(old): path.read_bytes()
                for path in old.glob("labs/3-replication/*.c")}
        for level in ("guided", "goals", "open") if IS_FULL else ("open",):
            with self.subTest(level):
                course = top / f"{level}.ini"
                course.write_text(f"[course]\nguidance = {level}\n")
                subprocess.run(
                    ["make", "-s", "release", "LAB=3",
                     f"ARGS=--out {top}/{level}-kit"], cwd=ROOT, check=True,
                    env={**work.env, "CONCLAVE_COURSE": str(course)},
                    stdout=subprocess.DEVNULL)
                package, = top.glob(f"{level}-kit/*.tar.gz")
                work.home = shutil.copytree(old, top / level)
                share_objects(work.home)
                work.run("make", "update", f"KIT={package}")
                self.assertEqual(mine, {name: (work.home / name).read_bytes()
                                        for name in mine})
                screen = work.run("make", "learn")
                self.assertRegex(
                    screen, r"(?s)\(replication/send-heartbeat\).*Your turn")
                self.assertEqual("Recipe" in screen, level == "guided", screen)
                self.assertEqual(
                    (work.home / "labs/3-replication/hints.md").exists(),
                    level != "open")
                work.solve("3-replication", "5a")
                self.assertIn("Done: ", work.run("make", "learn",
                                                 "TASK=replication/5a"))

    def test_a_student_of_kit_1_6_gets_provided_code(self):
        newer = Workspace(self.addCleanup, "FROM=3").home
        work = self.half_finished("1.6", "4")
        lab = work.home / "labs/4-persistence"
        (lab / "wal.c").write_text((lab / "wal.c").read_text() + "// Mine.\n")
        work.run(sys.executable, newer / "grader/update.py", newer,
                 "--into", ".", "--no-check")
        share_objects(work.home)
        self.assertRegex(work.run("make", "learn"),
                         r"(?s)\[#+>.*\(replication/send-heartbeat\)"
                         ".*Your turn")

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

"""The first round in a self-study workspace, on the model's code: its checks,
its milestones on real processes, and the way to and from a model answer.

CI runs the checks together, at each milestone and at the end of each lab's
round. The full run checks every step on the code that a learner has by then.
"""

import json
import re
import shlex
import subprocess
import unittest

from conclave.course import discover, self_study
from conclave.course.course_file import CourseFile
from conclave.learn import milestones, route
from conclave.learn.progress import Progress
from full_run import IS_FULL
from learner import Screen, Workspace
from packing import archive, files
from paths import ROOT
from shared_objects import share_objects

SLOW = 65
REPLIES = {
    "election": r"node (\d) leads in term.*node (?!\1)\d leads in term",
    "replication": r"applied at index.*applied at index.*commands applied: 2",
    "kv": r'OK.*"blue".*"blue"'}


def sources(work):
    return {path: path.read_bytes()
            for path in work.home.glob("labs/*/*.[ch]")}


def in_kit(work, *variables):
    return subprocess.run(
        ["make", "-s", "workspace", f"DIR={work.home}", *variables], cwd=ROOT,
        env=work.env, text=True, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT).stdout


class FirstRound(unittest.TestCase):
    def test_the_checks_pass_and_the_milestones_run(self):
        # At `open`, the model also has to bring lab 3's private headers.
        work = Workspace(self.addCleanup, "GUIDANCE=open")
        share_objects(work.home)
        progress = Progress(ROOT, work.home / "labs", CourseFile())
        steps = [step for step in progress.steps
                 if step.round == route.FIRST_ROUND]
        ends = {step.lab: step for step in steps}.values()
        reached, unchecked = [], []
        for step in steps:
            unchecked.append(step.id)
            milestone = milestones.of(progress, step)
            if not (IS_FULL or milestone or step in ends):
                continue
            work.run("grader/learn", step.id, "--use-model", "--yes")
            with self.subTest(step.id):
                work.run("grader/grade", *unchecked, "--world=sim",
                         "--no-memory-checks",
                         *([] if IS_FULL else ["--seeds=2"]))
            unchecked.clear()
            if milestone:
                reached.append(step.lab)
                typed = re.findall("`(.*?)`", "".join(milestone.things_to_try))
                output = subprocess.check_output(
                    ["make", "-s", *milestone.args], cwd=work.home, text=True,
                    env=work.env,
                    input="\n".join(["patience 180", *typed, ""]))
                self.assertRegex(output, "(?s)" + REPLIES[step.lab])
                self.assertNotRegex(output, r"\(error\)|unknown command")
        self.assertEqual(reached, list(REPLIES))

        work.save("labs/5-kv/state.c",
                  (ROOT / "labs/5-kv/state.c").read_text())
        for test, is_deferred in ("sets_and_gets", False), ("keys", True):
            report = work.run("grader/grade", f"kv/{test}", "--world=sim",
                              "--no-memory-checks", status=1)
            self.assertEqual("once.c" in report, is_deferred, report)

    def test_a_stuck_learner_continues_and_returns_in_a_low_panel(self):
        work = Workspace(self.addCleanup)
        self.assertIn("labs/1-rpc/warmup.c", [
            entry["file"] for entry in json.loads(
                (work.home / "compile_commands.json").read_text())])
        share_objects(work.home)
        work.save("labs/1-rpc/mine.c", "int my_own_idea;\n")
        before = sources(work)
        screen = Screen(self, work)
        screen.resize(120, 14)
        rows = screen.wait_for("rpc/0a", "round 1").splitlines()
        self.assertRegex(rows[11], "^-- more lines")
        screen.press("jjj")
        screen.wait_for("3 above")
        screen.press("m")
        screen.wait_for("comes after the hints")
        screen.press("hhhmu")
        screen.wait_for("+ static void", "Replace all your code in 1-rpc")
        screen.press("n")
        screen.wait_for("u:continue")
        self.assertEqual(sources(work), before)
        screen.press("uy")
        text = " ".join(screen.wait_for("Done: ", "--restore").split())
        screen.quit("q")
        self.assertFalse((work.home / "labs/1-rpc/mine.c").exists())
        work.run(*shlex.split(re.search(r'run: (make .*?\d")', text)[1]))
        self.assertEqual(sources(work), before)


class Link(unittest.TestCase):
    def test_a_broken_link_says_how_to_connect(self):
        work = Workspace(self.addCleanup, "GUIDANCE=open")
        link = work.home / self_study.LINK
        if (work.home / ".git").exists():
            self.assertEqual(work.run("git", "status", "--short"), "")
            self.assertEqual(work.run("git", "ls-files", link.parent), "")
        work.save("labs/1-rpc/mine.c", "int my_own_idea;\n")
        before, good = sources(work), link.read_bytes()
        other = work.home.with_name("other-kit")
        (other / "solution").mkdir(parents=True)
        for content, cause in (
                (b"/moved" + good, "no longer at"),
                (bytes(other), "no longer matches"),
                (b"", "not connected"), (b"\xff\0", "")):
            link.write_bytes(content)
            self.assertRegex(
                work.run("grader/learn", "rpc/0a", "--use-model", "--yes",
                         status=2), f"{cause}.*make workspace CONNECT=1 DIR=")
        self.assertIn("model answers from", in_kit(work, "CONNECT=1"))
        self.assertIn("To confirm", work.run("grader/learn", "gossip/4",
                                             "--use-model"))
        self.assertEqual(sources(work), before)

        # A package without a course file keeps the workspace connected.
        package = work.home.with_name("package")
        archive.write_folder(files.package(
            ROOT, discover.load_all(ROOT / "labs"), is_local=True), package)
        self.assertFalse(self_study.is_workspace(package))
        for page in package.glob("docs/*.md"):
            self.assertNotRegex(page.read_text(),
                                "(?i)model answer|studying.alone", page.name)
        work.run("grader/update.py", package, "--no-check")
        self.assertIn("Model answer",
                      work.run("grader/learn", "rpc/0a", "--model"))

        course = work.home.with_name("course.ini")
        course.write_text("[course]\nname = A class\n")
        taught = Workspace(self.addCleanup, f"COURSE={course}")
        self.assertIn("belongs to a course", in_kit(taught, "CONNECT=1"))
        self.assertFalse((taught.home / self_study.LINK).parent.exists())
        taught.save(self_study.LINK, good.decode())
        (taught.home / "compile_commands.json").unlink()
        self.assertNotRegex(taught.run("grader/learn", "--recipe"),
                            "model|round")
        self.assertTrue((taught.home / "compile_commands.json").exists())
        self.assertIn("Only a self-study",
                      taught.run("grader/learn", "--model", status=2))
        work.run("grader/update.py", taught.home, "--no-check")
        self.assertFalse(self_study.is_workspace(work.home))

"""The two rounds of a self-study workspace, on the model's code: their checks,
their demos on real processes, and the way to and from a model answer.

CI runs every demo, and the checks up to the end of chapter 2, in batches. The
full run checks every step on the code that a learner has by then.
"""

import json
import re
import shlex
import subprocess
import unittest
from unittest import mock

from conclave.course import discover, self_study
from conclave.course.course_file import CourseFile
from conclave.learn import milestones, route
from conclave.learn.progress import Progress
from full_run import IS_FULL
from learner import Screen, Workspace, try_out
from packing import archive, files
from paths import ROOT
from shared_objects import share_objects

SLOW = 135
_TABLE = r"applied +keys"  # A follower's progress depends on the machine.
# What each chapter's opening prints, by its first step.
FAULTS = {
    "kv/2a": r"OK.*kv/delete-keys.*kv/increment-counter",
    "persistence/2d": r'"pink"',
    "replication/2c": rf"none was lost.*{_TABLE}",
    "replication/4c": rf"OK.*OK.*{_TABLE} +base.* 0  fine.*step kv/snapshot-",
    "kv/7": r'\) 1.*\) 2.*"2"',
    "rpc/5a": r"RPC_UNREACHABLE"}
# What each milestone prints, by the step before it.
GAINS = {
    "rpc/4b": r'"hi".* 5  fine',
    "election/7": r"node (\d) leads in term.*node (?!\1)\d leads in term",
    "replication/7b": r"(applied at index.*){2}commands applied: 2",
    "kv/1b": r'OK.*"blue".*"blue"',
    "kv/2e": r"\) 1.*\) 2.*\) 1.*\) 0.*OK.*\(nil\).*\) 1.*OK",
    "persistence/7b": r'node 1 failed to start.*"blue"',
    "replication/10c": rf"none was lost.*{_TABLE}",
    "kv/5b": r'OK.*OK.*OK.*leader[ \d]+ [1-9]  fine.*"blue"',
    "kv/6": rf"OK.*OK.*{_TABLE}",
    "kv/12": r'\) 1.*\) 1.*killed.*\) 1.*"1"',
    "rpc/7c": r'"hi"',
    "rpc/10e": r"TIMEOUT.*\) \d\d?\n.*TIMEOUT.*\) 1?\d?\d\n",
    "rpc/13d": r'"YES"'}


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
        shown, reached, unchecked = [], [], []
        for step in progress.steps:
            if step.round == route.NO_ROUND:
                break
            opening = milestones.opening(progress, step)
            if opening:
                shown.append(step.id)
                self.assertRegex(try_out(work, opening),
                                 "(?s)" + FAULTS[step.id])
            unchecked.append(step.id)
            milestone = milestones.of(progress, step)
            is_last = step is progress.stretch(step)[-1]
            if not (IS_FULL or milestone or is_last):
                continue
            if step.round == route.FIRST_ROUND:
                work.run("grader/learn", step.id, "--use-model", "--yes")
            else:  # This is the same code, without its layout.
                work.solve(step.folder, step.task.label)
            if IS_FULL or not step.chapter or step.chapter.number <= 2:
                with self.subTest(step.id):
                    work.run("grader/grade", *unchecked, "--world=sim",
                             "--no-memory-checks",
                             *([] if IS_FULL else ["--seeds=2"]))
            unchecked.clear()
            if milestone:
                reached.append(step.id)
                output = try_out(work, milestone)
                self.assertRegex(output, "(?s)" + GAINS[step.id])
                self.assertNotRegex(output, r"\(error\) (?!RPC_)")
            if step.id == "kv/1b":
                self.check_which_stubs_are_blamed(work)
        self.assertEqual((shown, reached), (list(FAULTS), list(GAINS)))

    def check_which_stubs_are_blamed(self, work):
        written = (work.home / "labs/5-kv/state.c").read_text()
        work.save("labs/5-kv/state.c",
                  (ROOT / "labs/5-kv/state.c").read_text())
        for test, is_needed in ("keys", False), ("counters_restored", True):
            # A step is called unwritten only after its check has failed.
            with mock.patch.dict(work.env, CONCLAVE_SUSPECTS="1"):
                report = work.run("grader/grade", f"kv/{test}", "--world=sim",
                                  "--no-memory-checks", status=1)
            self.assertEqual("runs on your 4-persistence" in report, is_needed,
                             report)
            self.assertNotIn("your 1-rpc", report)
        work.save("labs/5-kv/state.c", written)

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
        rows = screen.wait_for("rpc/start-coroutine", "round 1").splitlines()
        self.assertRegex(rows[11], "^-- more lines")
        screen.press("jjj")
        screen.wait_for("3 above")
        screen.press("m")
        screen.wait_for("comes after the hints")
        screen.press("hhhmu")
        screen.wait_for("Model answer: Start a coroutine",
                        "Replace all your code in 1-rpc")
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

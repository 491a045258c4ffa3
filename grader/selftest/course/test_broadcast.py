"""Lab 17 as its users meet it: prices, a course that assigns only some parts,
and the demo's commands."""

import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest

from conclave.course import course_file
from conclave.learn.progress import Progress
from demo_driver import Demo
from full_run import IS_FULL
from paths import ROOT
from task_cuts import reference_tasks

SLOW = 13
FOLDER = "17-broadcast"
FILES = {"A": "fifo.c", "B": "causal.c", "C": "total.c", "D": "audit.c"}
STEPS = {"A": [1, 2, 3, 4, 5], "B": [6, 7], "C": [8], "D": [9, 10, 11]}


class Scratch(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(scratch.cleanup)
        self.top = pathlib.Path(scratch.name)
        self.top.chmod(0o755)

    def submission(self, files):
        directory = self.top / "labs" / FOLDER
        directory.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            (directory / name).write_text(text)
        return directory.parent


class Lateness(Scratch):
    def result(self, old, new, test):
        files = reference_tasks(FOLDER).after("11")
        self.assertIn(old, files["fifo.c"])
        files["fifo.c"] = files["fifo.c"].replace(old, new)
        subprocess.run(
            [sys.executable, ROOT / "grader/grade", f"broadcast/{test}",
             "--submission", self.submission(files), "--world", "sim",
             "--no-memory-checks", "--json", self.top / "result.json"],
            capture_output=True)
        return (self.top / "result.json").read_text()

    def test_a_late_post_is_a_stall_and_a_lost_one_is_unsafe(self):
        late = self.result("await_sleep(RETRY_DELAY_MS)", "await_sleep(60000)",
                           "last_copy")
        self.assertIn("nothing was delivered for 20 s", late)
        self.assertIn("the test waits for 10 s", late)
        self.assertNotIn("uniform_agreement", late)
        lost = self.result("int copies = 1;", "int copies = 7;",
                           "minority_crashes")
        self.assertIn("uniform_agreement", lost)


class Parts(Scratch):
    def course(self, parts):
        path = self.top / "course.ini"
        path.write_text("[course]\nsupply = rpc\n[lab broadcast]\n"
                        f"parts = {' '.join(parts)}\n")
        return path

    def test_make_learn_assigns_only_the_steps_of_the_parts(self):
        for parts in "A", "AB", "AC", "AD", "ABC", "ABD", "ACD":
            course = course_file.read(self.course(parts), ROOT)
            progress = Progress(ROOT, ROOT / "labs", course)
            assigned = [int(step.task.label) for step in progress.steps
                        if step.lab == "broadcast" and step.is_assigned]
            self.assertEqual(
                assigned, [step for part in parts for step in STEPS[part]])

    def test_a_class_gets_full_points_without_the_other_parts(self):
        (self.top / "course-secret").write_text("a secret that is long enough")
        (self.top / "uploads").mkdir()
        for parts in ("AB", "AC", "AD") if IS_FULL else ("AD",):
            with tarfile.open(self.top / "uploads/ann.tar.gz", "w:gz") as tar:
                for part, name in FILES.items():
                    source = "solution" if part in parts else "labs"
                    tar.add(ROOT / source / FOLDER / name,
                            f"labs/{FOLDER}/{name}")
            done = subprocess.run(
                [sys.executable, ROOT / "grader/grade-class", "uploads",
                 "--lab", "broadcast", "--out", parts, "--twice", "0",
                 "--world", "sim", "--seeds", "1", "--allow-weak-sandbox"],
                cwd=self.top, text=True, capture_output=True,
                env={**os.environ, "CONCLAVE_COURSE": str(self.course(parts))})
            # Status 1 asks for a review, since this is the reference code.
            self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
            result = json.loads(
                (self.top / parts / "students/ann/result.json").read_text())
            points = 36 if "B" in parts else 35  # including hidden tests
            self.assertEqual((result["score"], result["max_score"]),
                             (points, points))


class Commands(Scratch):
    def test_bad_commands_and_restarts_are_refused(self):
        demo = Demo(self.top / "data", "--lab", "broadcast")
        self.addCleanup(demo.kill)
        no_restart = "this lab's nodes cannot restart"
        demo.type("kill 2")
        self.assertEqual(demo.until("node 2 is killed.*")[0],
                         "node 2 is killed; only `reset` starts it again")
        for line, reply in (
                ("restart 2", no_restart),
                ("disk 1 300", no_restart),
                ("damage 1 a b", no_restart),
                ("@1 say hall hi", "the rooms are fifo, causal and total"),
                ("@1 say total " + "x" * 1001, "has 1 to 1000 bytes"),
                ("@1 causes 1", "READ causal shows no such post"),
                ("@1 hold 16", "that is not a node id"),
                ("@1 pay 1 5", "the recipient must be another node"),
                ("@1 pay 3 1001", "this node can pay 0 to 1000"),
                ("@1 result 1", "this node has started no such audit"),
                ("@1 events 1", "that is not a position in the journal")):
            demo.type(line)
            self.assertIn(reply, demo.until(r"^\(error\) .*")[0])
        demo.type("status")
        demo.until(r"^ +2 .* down")

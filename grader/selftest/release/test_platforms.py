"""Proves that each package, made as docs/handing-out.md says, gives the
reference full marks where its system runs it: in a container that allows
little.

The stand-in is as strict as the strictest: an ordinary user without an
account, 100 processes, no namespaces, files of 100 MB, a package that cannot
be written to. A system's minutes are counted in CPU time of two processors:
this machine may be busy. Of the tests a few are run; make test-all
runs all of them, with LABS and without, and shares no objects.
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import time
import unittest

import standin
from full_run import IS_FULL
from shared_objects import share_objects
from standin import ROOT, USER

SLOW = 61
SECRET = "a secret that is long enough\n"
QUICK = ["--only", "rpc/warmup_all", "--only", "rpc/echo",
         "--only", "election/grants_a_vote", "--only", "kv/sets_and_gets",
         "--only", "rpc/hidden"]
# What these give.
POINTS = {"rpc": 14, "election": 2, "replication": 0, "persistence": 0,
          "kv": 1}
PROCESSORS = 2


def patient(text):
    """conclave.json for a busy machine; with few tests, unless all are due."""
    settings = json.loads(text)
    settings["minutes"] = 600
    if not IS_FULL:
        settings["words"] = QUICK
    return json.dumps(settings)


def share_builds(kit):
    """The grader distrusts bytecode that is older than the last chown or
    unpacking of its source."""
    share_objects(kit)
    later = time.time() + 3600
    for path in kit.rglob("*.pyc"):
        os.utime(path, (later, later))


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Platforms(standin.Folder):
    WORDS = ["LABS=rpc"]
    LABS = ["1-rpc"]

    def package(self, kind, *words):
        """What `make` says it has made."""
        secret = self.folder / "course-secret"
        secret.write_text(SECRET)
        env = {name: value for name, value in os.environ.items()
               if name not in ("MAKEFLAGS", "MAKELEVEL")}
        done = subprocess.run(
            ["make", kind, *words, *self.WORDS,
             f"ARGS=--no-check --out {self.folder}/made"],
            cwd=ROOT, env=env, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        return [pathlib.Path(line) for line in done.stdout.splitlines()
                if line.startswith("/")]

    def secret(self):
        return f"SECRET={self.folder}/course-secret"

    def settle_file(self, path):
        """Prepares the package whose conclave.json this is."""
        self.settings = json.loads(path.read_text())
        path.write_text(patient(path.read_text()))
        if not IS_FULL:
            share_builds(path.parent)

    def run_it(self, words, cwd, env=None, **machine):
        """What a system runs, in its time: status, and what was printed."""
        machine = standin.Machine(env=env or {}, **machine)
        status, said = machine.run(words, cwd=cwd)
        minutes = machine.used_s / 60 / PROCESSORS
        print(f"# {self.id()}: {minutes:.1f} minutes of {PROCESSORS} "
              "processors", file=sys.stderr)
        self.assertLess(minutes, self.settings["minutes"], said)
        return status, said

    def submission(self, folder):
        """The reference as a student hands it in."""
        folder.mkdir(parents=True, exist_ok=True)
        with tarfile.open(folder / "submission.tar.gz", "w:gz") as tar:
            for lab in self.LABS:
                tar.add(ROOT / "solution" / lab, lab)

    def give(self, *folders):
        """To the user who grades."""
        for folder in folders:
            for path in (folder, *folder.rglob("*")):
                os.chown(path, USER, USER, follow_symlinks=False)

    def is_full(self, points, most, said):
        self.assertGreater(most, 0, said)
        self.assertEqual(points, most, said)

    def test_autolab(self):
        """As Tango does: three files in the user's home, and make."""
        made = {path.name: path
                for path in self.package("autolab", self.secret())}
        makefile, archive = made["autograde-Makefile"], made["autograde.tar"]
        self.assertIn("/usr/bin/autodriver", made["Containerfile"].read_text())
        home = self.folder / "home"
        home.mkdir()
        shutil.copy(makefile, home / "Makefile")
        subprocess.run(["tar", "xf", archive], cwd=self.folder, check=True)
        self.settle_file(self.folder / "conclave/conclave.json")
        subprocess.run(["tar", "cf", home / "autograde.tar", "conclave"],
                       cwd=self.folder, check=True)
        self.submission(home)
        self.give(home)
        _, said = self.run_it(["make"], home)
        self.assertIn("Sandbox inside Autolab's container: resource limits",
                      said)
        self.assertIn("bubblewrap", said)
        self.assertEqual(
            json.loads(said.rstrip().splitlines()[-1])["scores"],
            self.settings["points"] if IS_FULL else {
                lab.partition("-")[2]: POINTS[lab.partition("-")[2]]
                for lab in self.LABS}, said)

    def test_gradescope(self):
        """The package is built as root, and then nobody's to change."""
        archive, = self.package("gradescope", self.secret())
        source = self.folder / "source"
        subprocess.run(["unzip", "-q", archive, "-d", source], check=True)
        self.settle_file(source / "conclave.json")
        tools = self.folder / "bin"  # nothing is installed on this machine
        tools.mkdir()
        (tools / "apt-get").write_text("#!/bin/sh\nexit 1\n")
        (tools / "apt-get").chmod(0o755)
        subprocess.run(["sh", source / "setup.sh"], check=True,
                       stdout=subprocess.DEVNULL,
                       env={"PATH": f"{tools}:{standin.PATH}",
                            "AUTOGRADER": str(self.folder)})
        shutil.copy(source / "run_autograder", self.folder)
        self.submission(self.folder / "submission")
        (self.folder / "results").mkdir()
        self.give(self.folder / "results")
        status, said = self.run_it(
            [str(self.folder / "run_autograder")], self.folder,
            {"AUTOGRADER": str(self.folder)},
            read_only=[source, self.folder / "submission"])
        found = json.loads((self.folder / "results/results.json").read_text())
        self.is_full(found["score"], sum(test["max_score"]
                                         for test in found["tests"]), said)
        self.assertEqual({test["visibility"] for test in found["tests"]
                          if "/hidden-" in test["name"]}, {"after_published"})
        self.assertEqual(status, 0)

    def test_prairielearn(self):
        """A container without a network, whose package is root's."""
        made, = self.package("prairielearn", self.secret())
        self.assertEqual(made.stat().st_mode & 0o777, 0o700)
        # Students' packages can go to the same directory.
        (self.folder / "ordinary").mkdir()
        self.assertEqual(made.parent.stat().st_mode,
                         (self.folder / "ordinary").stat().st_mode)
        grade = self.folder / "grade"
        shutil.copytree(made / "serverFilesCourse",
                        grade / "serverFilesCourse")
        question, = made.glob("questions/*/info.json")
        info = json.loads(question.read_text())["externalGradingOptions"]
        self.settle_file(grade / "serverFilesCourse/conclave/conclave.json")
        self.submission(grade / "student")
        (grade / "results").mkdir()
        self.give(grade / "results")
        entry = grade / info["entrypoint"].partition("/grade/")[2]
        status, said = self.run_it(
            [str(entry)], grade, {"GRADE": str(grade)}, network=False,
            read_only=[grade / "student"])
        self.assertTrue((grade / "results/results.json").exists(), said)
        found = json.loads((grade / "results/results.json").read_text())
        self.assertIs(found["gradable"], True, said)
        self.assertEqual(found["score"], 1.0, said)
        self.assertEqual(status, 0)

    def checkout(self):
        """A student's repository, with the reference's work in it."""
        template, = self.package("classroom")
        for lab in self.LABS:
            for path in (ROOT / "solution" / lab).glob("*.[ch]"):
                shutil.copy(path, template / "labs" / lab)
        if not IS_FULL:
            share_builds(template)
        self.give(template)
        return template

    def test_classroom50(self):
        script, kit = self.package("classroom50")
        self.assertLess(kit.stat().st_size, 10 << 20)  # what its runner takes
        with tarfile.open(kit) as tar:
            self.assertFalse([name for name in tar.getnames() if
                              name.startswith(("solution", "secret"))])
            unpacked = self.folder / "kit"
            tar.extractall(unpacked)
        self.settle_file(unpacked / "conclave.json")
        subprocess.run(["tar", "czf", kit, "-C", unpacked, "."], check=True)
        checkout = self.checkout()
        status, said = self.run_it(["python3", str(script)], checkout,
                                   {"CLASSROOM": "term", "ASSIGNMENT": "rpc"})
        self.assertEqual(status, 0, said)
        found = json.loads((checkout / "result.json").read_text())
        self.is_full(found["score"], found["max-score"], said)
        self.assertIn(f"{found['score']} of {found['score']} points",
                      (checkout / "release-body.md").read_text())

    def test_github_actions(self):
        """The workflow's own lines, as a runner gives them to bash."""
        checkout = self.checkout()
        text = (checkout / ".github/workflows/classroom.yml").read_text()
        self.assertEqual(set(re.findall(r"uses: \S+@v(\d+)", text)), {"7"})
        lines = text.partition("run: |\n")[2].partition("      - uses")[0]
        if not IS_FULL:
            lines = lines.replace("--processes", shlex.join(
                ["--processes", *QUICK[:4]]))
        (checkout / "step.sh").write_text(lines)
        summary = checkout / "summary"
        self.settings = {"minutes": int(re.search(
            r"timeout-minutes: (\d+)", text)[1])}
        status, said = self.run_it(["bash", "-e", "step.sh"], checkout,
                                   {"GITHUB_STEP_SUMMARY": str(summary)})
        self.assertEqual(status, 0, said)
        points = re.search(r"::notice title=Conclave::(\d+) of (\d+) points",
                           said)
        self.assertTrue(points, said)
        self.is_full(int(points[1]), int(points[2]), said)
        self.assertIn(points[0].partition("::notice title=Conclave::")[2],
                      summary.read_text())


class WithoutLabs(Platforms):
    """All labs but electives; Autolab's time is the shortest."""

    WORDS = []
    LABS = [path.name for path in sorted((ROOT / "solution").glob("[1-5]-*"))]

    def setUp(self):
        if not IS_FULL and "autolab" not in self.id():
            self.skipTest("make test-all runs it")
        super().setUp()

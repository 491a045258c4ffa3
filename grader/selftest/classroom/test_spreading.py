"""Runs the commands in docs/spreading.md as written, with GNU parallel and a
one-machine Slurm where these are installed. Only the program that grades one
submission is a stand-in."""

import getpass
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from paths import ROOT, SUPPORT

PAGE = ROOT / "docs" / "spreading.md"
FAKE = SUPPORT / "fake_grade.py"
SLOW = 23
LIMIT_S = 600
COMMAND = f"""#!/bin/sh
case "$*" in *--report*) exec python3 -B {ROOT}/grader/grade-class "$@";; esac
exec python3 -B {ROOT}/grader/grade-class "$@" --grader {FAKE} \\
    --allow-weak-sandbox
"""
SLURM = ("slurmctld", "slurmd", "sbatch", "munged", "mungekey")
SLURM_PATH = f"{os.environ['PATH']}:/usr/sbin"
SLURM_CONF = """ClusterName=t
SlurmctldHost=localhost
SlurmctldPort={ports[0]}
SlurmdPort={ports[1]}
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
SlurmUser={user}
SlurmdUser={user}
AuthInfo=socket={top}/munge
StateSaveLocation={top}/state
SlurmdSpoolDir={top}/spool
SlurmctldPidFile={top}/controller.pid
SlurmdPidFile={top}/node.pid
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SlurmdParameters=config_overrides
NodeName=localhost CPUs=8 RealMemory=20000
PartitionName=p Nodes=ALL Default=YES
"""
TOP = "# Grading on several cores or machines"


def blocks(heading):
    """The blocks of code below a heading."""
    text = "\n" + PAGE.read_text(encoding="utf-8")
    part = text.split(f"\n{heading}\n", 1)[1].split("\n## ", 1)[0]
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", part)


@unittest.skipUnless(PAGE.is_file(), "the student package omits this page")
class Spreading(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        path = self.folder / "grader/grade-class"
        path.parent.mkdir()
        path.write_text(COMMAND)
        path.chmod(0o755)
        self.env = {**os.environ, "HOME": str(self.folder), "PATH": SLURM_PATH,
                    "CONCLAVE_COURSE": "",
                    "BUILD": str(self.folder / "build")}  # Grades copy it.
        (self.folder / "course-secret").write_text("secret\n" * 9)
        for name in ("ada", "O'Neil", "Käte Öz", "li"):
            path = self.folder / "SUBMISSIONS" / name / "1-rpc" / "f0.c"
            path.parent.mkdir(parents=True)
            path.write_text(f"/* good {name} */\n")

    def run_it(self, text, status=0, **env):
        done = subprocess.run(
            ["bash", "-ec", text], cwd=self.folder, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, timeout=LIMIT_S, check=False,
            env={**self.env, **env})
        self.assertEqual(done.returncode, status, done.stdout.decode())
        return done.stdout.decode()

    def check(self):
        """Everybody has a grade."""
        text = self.run_it(blocks(TOP)[1])
        self.assertIn("4 students: median 1, best 1 of 1 points", text)

    def test_a_part_is_a_part(self):
        command = blocks(TOP)[0]
        self.assertIn("part 3 of 8 is done", self.run_it(command))
        self.assertEqual(len(list(self.folder.glob("RESULTS/students/*"))), 1)

    @unittest.skipUnless(shutil.which("parallel"), "GNU parallel is not "
                                                   "installed")
    def test_parallel(self):
        self.zip_submissions()
        self.run_it(blocks("## GNU parallel")[0])
        self.check()
        self.assertEqual(
            len(list(self.folder.glob("RESULTS/.handed-in/[!.]*"))), 1)

    def zip_submissions(self):
        """Replaces the directory with a zip file of the same name."""
        path = self.folder / "SUBMISSIONS"
        made = shutil.make_archive(str(path), "zip", path)
        shutil.rmtree(path)
        os.replace(made, path)

    def test_a_resubmission_is_pending_until_its_part_has_run(self):
        part, report = blocks(TOP)
        self.run_it(part.replace("3/8", "1/1"))
        (self.folder / "SUBMISSIONS/li/1-rpc/f0.c").write_text("int bad;\n")
        self.run_it(part.replace("3/8", "1/8"))
        self.assertIn("li: the results are for an earlier submission, kit or "
                      "options (--part 3/8)", self.run_it(report, status=1))
        self.run_it(part)
        self.assertIn("4 students: median 1", self.run_it(report))
        self.assertIn("\nli,,0,", (self.folder / "RESULTS/marks.csv")
                      .read_text())

    def until(self, what):
        end = time.monotonic() + LIMIT_S
        while not what():
            self.assertLess(time.monotonic(), end, "Slurm made no progress")
            time.sleep(0.5)

    def start_slurm(self):
        top = self.folder / "slurm"
        for name in "state", "spool":
            (top / name).mkdir(parents=True)
        with socket.socket() as one, socket.socket() as two:
            for each in one, two:
                each.bind(("127.0.0.1", 0))
            ports = [each.getsockname()[1] for each in (one, two)]
        (top / "slurm.conf").write_text(SLURM_CONF.format(
            ports=ports, user=getpass.getuser(), top=top))
        self.env["SLURM_CONF"] = str(top / "slurm.conf")
        self.run_it(f"mungekey -c -k {top}/key")
        for command in (
                f"munged -F -f --key-file={top}/key -S {top}/munge "
                f"--pid-file={top}/munge.pid --seed-file={top}/seed",
                "slurmctld -D", "slurmd -D -N localhost"):
            daemon = subprocess.Popen(
                command.split(), env=self.env, cwd=top,
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.addCleanup(daemon.wait)
            self.addCleanup(daemon.terminate)
            self.until((top / "munge").exists)
        self.until(lambda: "idle" in self.run_it("sinfo || true"))
        self.addCleanup(self.run_it, "scancel --partition=p")

    def wait_for_jobs(self):
        self.until(lambda: not self.run_it("squeue --noheader"))
        return "".join(path.read_text()
                       for path in self.folder.glob("slurm-*.out"))

    @unittest.skipUnless(
        all(shutil.which(name, path=SLURM_PATH) for name in SLURM),
        "Slurm and munge are not installed")
    def test_slurm_with_a_cancelled_task(self):
        script, commands, again = blocks("## Slurm")
        (self.folder / "class.sbatch").write_text(script)
        self.zip_submissions()
        self.start_slurm()
        self.run_it("scontrol update partition=p state=down\n" + commands
                    + "scancel ${job}_3\nscontrol update partition=p state=up")
        self.assertIn("not graded yet: li: no results yet (--part 3/8)",
                      self.wait_for_jobs())
        self.assertIn("li: no results yet", self.run_it(
            f"{ROOT}/grader/grade-class --term RESULTS --out t.csv", status=2))
        self.run_it(again)
        self.wait_for_jobs()
        self.check()

    def test_the_matrix(self):
        (workflow,) = blocks("## GitHub Actions")
        (steps,) = re.findall(r"(?m)^ +- run: \|\n((?: {10}.*\n)+)", workflow)
        parts = re.search(r"part: \[(.*)\]", workflow)[1].split(", ")
        for part in parts:
            self.run_it(steps.replace("${{ matrix.part }}", part),
                        SECRET="x" * 40)
        self.check()

    def test_one(self):
        self.run_it(blocks("## One submission")[0])
        self.assertTrue((self.folder / "RESULTS/students/ada").is_dir())

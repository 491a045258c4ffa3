"""No command runs a student's code with the instructor's permissions, and
none shows a secret seed to other accounts."""

import contextlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from basics import privacy
from conclave import cli, debug
from conclave.course import trust
from conclave.demo import __main__ as demo
from conclave.hunting import cli as hunt
from conclave.playground import __main__ as playground
from conclave.processes import sandbox, sandbox_probe
from paths import ROOT
from resolved import settings_of

SLOW = 2
# Grades, and appends each command line that it starts to a file.
AUDITED = """
import sys
def record(event, arguments):
    if event == "subprocess.Popen":
        with open(sys.argv[1], "a") as log:
            print(*arguments[1], file=log)
sys.addaudithook(record)
from conclave import cli
cli.main(sys.argv[2:])
"""


class Course(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.ann = self.top / "ann"
        shutil.copytree(ROOT / "solution/1-rpc", self.ann / "1-rpc")
        course = self.top / "course.ini"
        course.write_text("[course]\nname = C\n[lab rpc]\n")
        for patch in (
            mock.patch.dict(os.environ, CONCLAVE_COURSE=str(course)),
            mock.patch("signal.signal"),
        ):
            patch.start()
            self.addCleanup(patch.stop)

    def refused(self, main, *arguments):
        with contextlib.redirect_stderr(
            io.StringIO()
        ) as output, contextlib.redirect_stdout(output):
            self.assertNotEqual(main(list(map(str, arguments))), 0)
        self.assertIn("TRUST=1", output.getvalue())

    def test_only_the_kits_own_code_is_trusted(self):
        (self.top / "link").symlink_to(ROOT / "labs")
        for path in (
            "labs",
            "solution",
            "solution/1-rpc",
            "labs/12-hunt/election.py",
        ):
            self.assertFalse(trust.is_untrusted(ROOT / path), path)
        self.assertFalse(trust.is_untrusted(self.top / "link"))
        for path in (
            self.ann,
            self.ann / "1-rpc",
            ROOT / "build/ann",
            ROOT / "labs/ann",
        ):
            self.assertTrue(trust.is_untrusted(path), path)

    def test_other_kits_distrust_only_results(self):
        stored = self.top / "results/students/ann/submission"
        stored.mkdir(parents=True)
        stored.with_name("result.json").touch()
        for patch in (
            mock.patch.object(privacy, "IS_STAFF_KIT", False),
            mock.patch.dict(os.environ, CONCLAVE_COURSE=""),
        ):
            with patch:
                self.assertFalse(trust.is_untrusted(self.ann))
                self.assertTrue(trust.is_untrusted(stored))

    def test_a_grade_uses_the_sandbox_unless_the_code_is_trusted(self):
        self.assertEqual(
            settings_of("--submission", str(self.ann)).sandbox, "auto"
        )
        os.environ[trust.VARIABLE] = "1"
        self.assertEqual(
            settings_of("--submission", str(self.ann)).sandbox, "none"
        )

    def test_a_grade_refuses_without_a_strong_sandbox(self):
        with mock.patch.object(
            sandbox_probe, "choose", return_value=sandbox.OPEN
        ):
            self.refused(
                cli.main,
                "rpc/echo",
                "--submission",
                self.ann,
                "--world",
                "sim",
            )

    def test_commands_without_a_sandbox_refuse(self):
        data = self.top / "data"
        self.refused(
            demo.main, "--lab", "rpc", "--data", data, "--submission", self.ann
        )
        self.refused(
            demo.main, "--lab", "rpc", "--data", data, "--guests", self.ann
        )
        self.assertFalse(data.exists())
        self.refused(playground.main, "--submission", self.ann)
        self.refused(hunt.main, "election", "--file", self.ann / "election.py")
        with mock.patch("shutil.which"):
            self.refused(debug.main, "rpc/echo:1", "--submission", self.ann)
        self.assertRaisesRegex(
            demo.GraderError,
            "TRUST=1",
            demo.build,  # make mapreduce
            None,
            {},
            self.ann,
            data,
        )

    def test_make_passes_on_trust_only_from_its_command_line(self):
        command = [
            "make",
            "-s",
            "--eval=shown: ; @echo $$CONCLAVE_TRUST",
            "shown",
        ]
        for arguments, variables, value in (
            (["TRUST=1"], {}, "1"),
            (["TRUST=0"], {}, ""),
            ([], {"TRUST": "1"}, ""),
        ):
            self.assertEqual(
                subprocess.check_output(
                    command + arguments,
                    cwd=ROOT,
                    text=True,
                    env={"PATH": os.environ["PATH"], **variables},
                ).strip(),
                value,
            )

    def test_no_command_line_has_a_secret_seed(self):
        (self.top / "secret").write_text("0123456789" * 4)
        log, result = self.top / "log", self.top / "result.json"
        subprocess.run(
            [
                sys.executable,
                "-c",
                AUDITED,
                log,
                "rpc/echo",
                "election/swarm",
                "--solution",
                "--secret",
                self.top / "secret",
                "--world",
                "both",
                "--seeds",
                "2",
                "--no-reuse",
                "--no-memory-checks",
                "--json",
                result,
            ],
            env={**os.environ, "PYTHONPATH": str(ROOT / "grader")},
            capture_output=True,
        )
        commands = log.read_text()
        self.assertIn(" explore ", commands)
        self.assertIn("/proxy ", commands)
        labs = json.loads(result.read_text())["labs"]
        for test in labs[0]["tests"] + labs[1]["tests"]:
            self.assertEqual(test["status"], "passed")
            self.assertNotIn(str(test["seed"])[:-2], commands)

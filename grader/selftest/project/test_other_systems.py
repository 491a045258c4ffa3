"""Checks what macOS and Windows users get: a message before anything else
runs, and a command that runs make in a container."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import fake_engine
from fake_engine import values
from paths import ROOT


class Scratch(unittest.TestCase):
    """PATH has only basic tools, so no real container engine is found."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.bin = pathlib.Path(directory.name).resolve()
        for name in "sh make dirname cksum cut mktemp mkdir rmdir".split():
            (self.bin / name).symlink_to(shutil.which(name))

    def tool(self, name, body):
        (self.bin / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.bin / name).chmod(0o755)

    def call(self, *args, **env):
        return subprocess.run(args, cwd=ROOT, text=True, capture_output=True,
                              stdin=subprocess.DEVNULL,
                              env={"PATH": str(self.bin), **env})


class NeedsLinux(Scratch):
    def test_make_stops_before_it_runs_anything(self):
        self.tool("uname", "echo Darwin")
        for name in ("cc", "python3", "pkg-config", "brew"):
            self.tool(name, f": >{self.bin}/ran")
        done = self.call("make", "demo")
        self.assertEqual(done.returncode, 2)
        line, = done.stderr.splitlines()
        self.assertRegex(line, "needs Linux.*grader/container demo")
        self.assertFalse((self.bin / "ran").exists())

    def test_the_check_precedes_everything_that_make_3_81_cannot_parse(self):
        statements = [line for line in (ROOT / "Makefile").read_text()
                      .splitlines() if line and not line.startswith("#")]
        self.assertRegex(statements[0], r"^ifneq .*uname -s.*,Linux\)$")
        self.assertTrue(statements[1].startswith("$(error Conclave needs"))

    def test_every_command_stops_before_it_imports_the_grader(self):
        for name in ("grade", "grade-class", "convert", "hunt", "bake-off"):
            done = self.call(sys.executable, "-BSc", (
                "import runpy, sys; sys.platform = 'darwin'; "
                "sys.path.insert(0, 'grader'); sys.modules['conclave'] = None;"
                f"runpy.run_path('grader/{name}', run_name='__main__')"))
            self.assertEqual(done.returncode, 1)
            line, = done.stderr.splitlines()
            self.assertRegex(line, "needs Linux.*grader/container")


class Container(Scratch):
    def setUp(self):
        super().setUp()
        self.tool("id", '[ "$1" = -u ] && echo 501 || echo 20')
        self.log = self.bin / "log"

    def container(self, *args, kind="docker"):
        fake_engine.install(self.bin, "docker")
        return self.call("grader/container", *args, ENGINE_KIND=kind,
                         ENGINE_LOG=str(self.log))

    def calls(self, *args, **options):
        done = self.container(*args, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [json.loads(line) for line in self.log.read_text().splitlines()]

    def test_a_target_runs_as_the_caller_and_may_use_gdb(self):
        run = self.calls("grade", "ARGS=rpc --only 'a b'")[-1]
        self.assertEqual(run[-3:], ["make", "grade", "ARGS=rpc --only 'a b'"])
        self.assertEqual(values(run, "--user"), ["501:20"])
        self.assertEqual(values(run, "--cap-add"), ["SYS_PTRACE"])
        self.assertEqual(values(run, "--volume"), [f"{ROOT}:{ROOT}"])
        self.assertEqual(values(run, "--publish"), [])

    def test_the_image_is_built_once(self):
        self.calls("help")
        calls = self.calls()
        build, = [call for call in calls if call[0] == "build"]
        self.assertTrue(os.path.isfile(values(build, "-f")[0]))
        self.assertEqual(calls[-1][-2:], [*values(build, "-t"), "bash"])

    def test_rootless_engines_map_the_caller(self):
        self.assertIn("--userns=keep-id", self.calls(kind="podman")[-1])
        self.assertEqual(values(self.calls(kind="rootless")[-1], "--user"),
                         ["0:0"])

    def test_the_demo_is_published_on_loopback_only(self):
        run = self.calls("demo", "PORT=8001")[-1]
        self.assertEqual(sorted(values(run, "--publish")), [
            "127.0.0.1:8000-8009:8000-8009", "127.0.0.1:8101-8109:8101-8109"])
        self.assertEqual(values(run, "--network"), ["conclave-demo"])

    def test_the_playground_can_run_beside_the_demo(self):
        self.assertEqual(values(self.calls("play")[-1], "--publish"),
                         ["127.0.0.1:7200:7200"])

    def test_a_file_outside_the_kit_is_mounted_read_only(self):
        kit = self.bin / "new kit.tar.gz"
        kit.touch()
        run = self.calls("update", f"KIT={os.path.relpath(kit, ROOT)}")[-1]
        self.assertIn(f"{kit}:{kit}:ro", values(run, "--volume"))

    def test_errors_name_the_cause(self):
        for done, message in (
                (self.call("grader/container"), "Install Docker or Podman"),
                (self.container(kind="stopped"), "engine does not respond"),
                (self.container("demo", "PORT=x"), "must be a number")):
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)

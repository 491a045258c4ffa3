"""Builds and grades with gcc 8 and glibc 2.28's headers and libraries."""

import os
import pathlib
import re
import subprocess
import sys
import unittest

from paths import ROOT

SLOW = 33
BIN = pathlib.Path(os.environ.get("CONCLAVE_OLD_TOOLCHAIN")
                   or ROOT / "build/old-toolchain").absolute() / "bin"


@unittest.skipUnless((BIN / "gcc").exists(),
                     "needs the toolchain that .ci/run installs")
class OldToolchain(unittest.TestCase):
    def output_of(self, *command):
        done = subprocess.run(
            command, cwd=ROOT, text=True, capture_output=True, env={
                **os.environ, "PATH": f"{BIN}:{os.environ['PATH']}",
                "CC": "gcc", "FLAVOUR": "debug", "WERROR": "1", "UV_LIBS": "",
                "CONCLAVE_CACHE": "",  # No other test has this compiler.
                "BUILD": f"{os.environ.get('BUILD', 'build')}/old-gcc"})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_the_kit_builds_and_both_modes_run(self):
        macros = dict(re.findall(r"#define (\w+) (.*)", self.output_of(
            "gcc", "-dM", "-E", "-include", "stdio.h", "-xc", os.devnull)))
        self.assertEqual((macros["__GNUC__"], macros["__GLIBC_MINOR__"]),
                         ("8", "28"))
        self.output_of("make", "kit", "tools", "confine")
        self.output_of(sys.executable, "grader/grade", "rpc/echo", "--world",
                       "both", "--solution", "--processes")

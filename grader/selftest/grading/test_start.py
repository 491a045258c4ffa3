"""A student starts the grader after every edit, so a test that passes must not
load the code that explains failures or runs real processes."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from conclave.course import discover
from conclave.submissions import lean
from conclave.submissions.build import Builder
from conclave.submissions.submission import Submission
from paths import ROOT

UNNEEDED = {"_ssl", "xml.etree.ElementTree", "conclave.engine.subjects",
            "conclave.reports.timeline", "conclave.worlds.real_world",
            "conclave.explain.suspects", "conclave.language.scene",
            "conclave.observed.waits", "statistics"}


class Start(unittest.TestCase):
    def test_a_passing_test_loads_only_what_it_needs(self):
        done = subprocess.run(
            [sys.executable, "-Ximporttime", "grader/grade", "rpc/echo",
             "--solution", "--world=sim"], cwd=ROOT, text=True, check=True,
            capture_output=True,
            env={**os.environ, "CONCLAVE_MEMORY_CHECKS": "1"})
        loaded = set(re.findall(r"\| +(\S+)$", done.stderr, re.MULTILINE))
        self.assertIn("conclave.engine.trial", loaded)
        self.assertEqual(loaded & UNNEEDED, set())

    def test_a_first_build_for_the_simulator_omits_the_libuv_host(self):
        courses = discover.load_all(ROOT / "labs", ["kv"])
        labs = {course.lab.name: course.lab for course in courses}
        code = Submission(ROOT / "solution", ROOT, list(labs.values()), [])
        with tempfile.TemporaryDirectory() as build, \
                mock.patch.dict(os.environ, BUILD=build):
            builder = Builder(ROOT, pathlib.Path(build))
            lean.choose(builder, courses, code, labs)
            failed, commands = builder._make(["-n", "node-kv.so"], 600)
        self.assertEqual(failed, "")
        self.assertIn("sim check", commands)
        self.assertNotIn("handout/uv/main.c", commands)

"""A student starts the grader after every edit, so a test that passes must not
load the code that explains failures or runs real processes."""

import re
import subprocess
import sys
import unittest

from paths import ROOT

UNNEEDED = {"_ssl", "xml.etree.ElementTree", "conclave.engine.subjects",
            "conclave.reports.timeline", "conclave.worlds.real_world"}


class Start(unittest.TestCase):
    def test_a_passing_test_loads_only_what_it_needs(self):
        done = subprocess.run(
            [sys.executable, "-Ximporttime", "grader/grade", "rpc/echo",
             "--solution", "--world=sim"], cwd=ROOT, text=True, check=True,
            capture_output=True)
        loaded = set(re.findall(r"\| +(\S+)$", done.stderr, re.MULTILINE))
        self.assertIn("conclave.engine.trial", loaded)
        self.assertEqual(loaded & UNNEEDED, set())

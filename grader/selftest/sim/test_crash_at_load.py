"""A node that crashes while it is loaded does so in every test, although the
tests share a simulator process."""

import pathlib
import shutil
import tempfile
import unittest

from graded import ROOT, results

CRASH = """#include <stdlib.h>
__attribute__((constructor)) static void crash(void) { abort(); }
"""


class CrashAtLoad(unittest.TestCase):
    def test_no_later_test_passes(self):
        with tempfile.TemporaryDirectory() as directory:
            lab = pathlib.Path(directory) / "1-rpc"
            shutil.copytree(ROOT / "solution/1-rpc", lab)
            (lab / "crash.c").write_text(CRASH)
            tests = results("--submission", directory, "--world", "sim",
                            "--jobs", "1", labs=["rpc"])
        self.assertGreater(len(tests), 5)
        self.assertEqual([one["name"] for one in tests
                          if one["status"] not in ("crashed", "failed")], [])

"""A snapshot that never ends gets a verdict, and blames no innocent line."""

import json
import os
import shutil
import subprocess
import unittest

import preloaded
from paths import ROOT

SLOW = 4
WORK = ROOT / (os.environ.get("BUILD") or "build") / "endless-snapshot"
START = "void state_snapshot(bool is_first, struct buf *piece)\n{\n"


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class EndlessSnapshot(unittest.TestCase):
    def test_with_small_and_with_large_chunks(self):
        for lab in ROOT.glob("solution/[1-5]-*"):
            shutil.copytree(lab, WORK / lab.name, dirs_exist_ok=True)
        file = WORK / "5-kv/state_image.c"
        out = WORK / "out.json"
        source = file.read_text()
        self.assertIn(START, source)
        for size, options in (4, []), (60000, []), (4, ["--processes"]):
            file.write_text(source.replace(START, START + (
                f"static char more[{size}];\n"
                "if (!is_first)\n"
                "put_bytes(piece, bytes_of(more, sizeof more));\n")))
            done = preloaded.run(
                ["grader/grade", "kv/snapshot", "--submission", WORK,
                 *options, "--world=sim", "--no-memory-checks",
                 "--json", out],
                cwd=ROOT, text=True, stdout=subprocess.PIPE)
            test, = json.loads(out.read_text())["labs"][0]["tests"]
            self.assertEqual(test["status"], "failed", done.stdout)
            self.assertIn("snapshot that never ends", test["observed"])
            self.assertNotRegex(done.stdout, r"\n  (cause|location) ")

"""Builds the nodes of the previous kit from the git history."""

import fcntl
import os
import shutil
import subprocess
import unittest

from sim_world import BUILD, ROOT

COMMIT = "354719f2"   # kit 1.5


def previous_node(lab):
    tree = ROOT / BUILD / f"kit-{COMMIT}"
    tree.mkdir(parents=True, exist_ok=True)
    with open(tree / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (tree / "unpacked").exists():
            archive = shutil.which("git") and subprocess.run(
                ["git", "archive", COMMIT], cwd=ROOT, capture_output=True)
            if not archive or archive.returncode:
                raise unittest.SkipTest(
                    f"needs the git history, with {COMMIT}")
            subprocess.run(["tar", "-x"], input=archive.stdout, cwd=tree,
                           check=True)
            (tree / "unpacked").touch()
        subprocess.run(
            ["make", "-s", f"node-{lab}", "STAGES=solution", "BUILD=build",
             "FLAVOUR=release"], cwd=tree, env={**os.environ, "MAKEFLAGS": ""},
            stdout=subprocess.DEVNULL, check=True)
    return tree / "build/release/labs" / f"node-{lab}"

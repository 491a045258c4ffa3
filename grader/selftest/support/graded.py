"""Grades for tests: what `grader/grade` says of a submission, in all labs."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from paths import ROOT

LABS = [path.parent.name.partition("-")[2]      # electives, too
        for path in sorted(ROOT.glob("labs/*/lab.mk"))]


def results(*words, labs=LABS, **env):
    """The results of the labs' tests. AssertionError has what was printed."""
    if not (ROOT / "solution").is_dir():
        raise unittest.SkipTest("solution/ is missing")
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "results.json"
        ran = subprocess.run(
            ["grader/grade", *labs, *words, "--json", path], cwd=ROOT,
            env={**os.environ, **env}, text=True, errors="replace",
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        if ran.returncode not in (0, 1) or not path.exists():
            raise AssertionError(f"status {ran.returncode}: "
                                 f"{ran.stdout[-8000:]}")
        return [test for lab in json.loads(path.read_text())["labs"]
                for test in lab["tests"]]


def complaints(*words, **env):
    """What the reference was accused of, with the command that replays it."""
    return [f"{one['name']} {one['status']}: expected {one.get('expected')}; "
            f"observed {one.get('observed')}; {one.get('replay')}"
            for one in results(*words, **env) if one["status"] != "passed"]

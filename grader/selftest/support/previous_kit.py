"""Unpacks released kits from the git history, and builds their nodes."""

import fcntl
import os
import shutil
import subprocess
import unittest

import released_kits
from sim_world import BUILD, ROOT

WITH_COURSE_FILES = released_kits.commits("1.3")
COMMIT = list(WITH_COURSE_FILES.values())[-1]  # of the last release


def released_tree(commit):
    tree = ROOT / BUILD / f"kit-{commit}"
    tree.mkdir(parents=True, exist_ok=True)
    with open(tree / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (tree / "unpacked").exists():
            archive = shutil.which("git") and subprocess.run(
                ["git", "archive", commit], cwd=ROOT, capture_output=True)
            if not archive or archive.returncode:
                raise unittest.SkipTest(
                    f"needs the git history, with {commit}")
            subprocess.run(["tar", "-x"], input=archive.stdout, cwd=tree,
                           check=True)
            (tree / "unpacked").touch()
    return tree


def _build(commit, *targets):
    tree = released_tree(commit)
    with open(tree / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(
            ["make", "-s", *targets, "STAGES=solution", "BUILD=build",
             "FLAVOUR=release", "CFLAGS=-Og -g0"], cwd=tree,
            env={**os.environ, "MAKEFLAGS": ""},
            stdout=subprocess.DEVNULL, check=True)
    return tree / "build/release"


def previous_node(lab):
    return _build(COMMIT, f"node-{lab}") / "labs" / f"node-{lab}"


def released_node(kit, lab):
    return _build(WITH_COURSE_FILES[kit], f"node-{lab}") / f"labs/node-{lab}"


def released_simulator(kit):
    """A kit's simulator, and its reference store as a shared object."""
    built = _build(WITH_COURSE_FILES[kit], "sim", "node-kv.so")
    return built / "sim", built / "labs/node-kv.so"

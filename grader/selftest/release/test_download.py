"""A copy of the kit that git does not track gives a workspace, and passes its
self-tests. test_docs_run.py runs the README's other commands in such a copy.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from conclave.submissions import architecture
from learner import Workspace
from packing import tracked
from paths import ROOT
from shared_objects import share_objects

SLOW = 18


class Download(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.top = pathlib.Path(tempfile.mkdtemp(prefix="cv-download-"))
        cls.addClassCleanup(shutil.rmtree, cls.top)
        cls.kit = cls.top / "conclave"
        for name in tracked.tracked(ROOT):
            (cls.kit / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, cls.kit / name)
        share_objects(cls.kit)

    def make(self, *arguments, status=0):
        done = subprocess.run(
            ["make", "-s", *arguments], cwd=self.kit, text=True,
            env={**os.environ, "BUILD": "build"}, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout[-3000:])
        return done.stdout

    def test_its_workspace_equals_that_of_a_clone(self):
        litter = self.kit / "handout/runtime/._co.c"
        litter.write_bytes(b"\0\5\26\7")
        self.addCleanup(litter.unlink)
        trees = []
        for kit in ROOT, self.kit:
            work = Workspace(self.addCleanup, "FROM=2", kit=kit)
            trees.append(set(work.run("git", "ls-files", "-s").splitlines()))
        self.assertIn("+     if (term", work.run("grader/learn", "--model"))
        self.assertIn("reference/1-rpc/rpc.c", "".join(trees[0]))
        self.assertEqual(*trees)

    def test_a_repository_that_does_not_track_it_changes_nothing(self):
        alone = tracked.local_files(self.kit)
        self.addCleanup(shutil.rmtree, self.top / ".git")
        for command in ("init", "-q"), ("add", "conclave/README.md"):
            subprocess.run(["git", *command], cwd=self.top, check=True)
            self.assertEqual(tracked.local_files(self.kit), alone)
        with mock.patch.dict(os.environ, PATH=str(self.top)):
            self.assertEqual(tracked.local_files(self.kit), alone)

    def test_a_package_for_a_class_is_refused(self):
        self.assertIn("clone the kit", self.make("handout", status=2))

    def test_self_tests_that_need_git_are_listed_as_not_run(self):
        output = self.make("test", "ARGS=learn_parts class_older download")
        self.assertRegex(output, "not run: test_class_older.*the git history")
        self.assertRegex(output, "not run: .*test_download.*a git repository")


class LocalBuilds(unittest.TestCase):
    def test_they_use_no_cross_compiler(self):
        with mock.patch.object(shutil, "which", lambda name: name):
            self.assertGreater(len(architecture.targets("a package")), 1)
            self.assertEqual(architecture.targets("a package", is_local=True),
                             [architecture.native()])

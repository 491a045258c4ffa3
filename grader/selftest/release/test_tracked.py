"""Proves that packages hold only what git tracks, and that there are none where
git does not say what it tracks."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from packing import files, tracked
from packing.tracked import Trouble

SECRET = "labs/1-rpc/exam-answers.txt"


@unittest.skipUnless(shutil.which("git"), "git is not installed")
class Tracked(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.top = pathlib.Path(folder.name).resolve()
        self.kit = self.top / "course" / "kit"
        for name in ("labs/1-rpc/rpc.c", "grader/VERSION", "handout/a.h"):
            self.write(name)

    def write(self, name, text="1.0\n"):
        path = self.kit / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def git(self, folder, *words):
        subprocess.run(["git", "-c", "user.name=x", "-c", "user.email=x@x",
                        *words], cwd=folder, check=True, capture_output=True)

    def assert_private(self):
        """The package holds the kit, and nothing beside it."""
        self.write(SECRET, "42")
        found = files.read_all(self.kit)
        self.assertEqual(sorted(found), ["grader/VERSION", "handout/a.h",
                                         "labs/1-rpc/rpc.c"])
        self.assertEqual(tracked.untracked(self.kit), [SECRET])

    def test_what_is_not_tracked_stays_at_home(self):
        self.git(self.kit, "init", "-q")
        self.git(self.kit, "add", ".")
        self.assert_private()

    def test_the_kit_may_be_a_subfolder_of_the_courses_repository(self):
        self.git(self.top, "init", "-q")
        self.git(self.top, "add", ".")
        self.assert_private()

    def test_a_hook_of_another_repository_does_not_matter(self):
        self.git(self.kit, "init", "-q")
        self.git(self.kit, "add", ".")
        other = self.top / "other"
        other.mkdir()
        self.git(other, "init", "-q")
        os.environ["GIT_DIR"] = str(other / ".git")
        self.addCleanup(os.environ.pop, "GIT_DIR")
        self.assertEqual(len(files.read_all(self.kit)), 3)

    def refused(self):
        with self.assertRaises(Trouble) as caught:
            files.read_all(self.kit)
        self.assertNotIn("\n", str(caught.exception))
        return str(caught.exception)

    def test_without_a_repository_there_is_no_package(self):
        self.assertRegex(self.refused(), "nothing was packed: clone the kit")
        self.git(self.top, "init", "-q")
        self.assertRegex(self.refused(), "git tracks no file in")

    @unittest.skipUnless(os.geteuid() == 0, "only root can change a file's owner")
    def test_another_users_folder_gives_no_package(self):
        self.git(self.kit, "init", "-q")
        self.git(self.kit, "add", ".")
        for where, _, names in os.walk(self.kit):
            for name in (".", *names):
                os.chown(os.path.join(where, name), 12345, 12345)
        self.assertRegex(self.refused(), "dubious ownership.*safe.directory")

    def test_a_tracked_link_is_refused(self):
        private = self.top / "private"
        private.write_text("42")
        (self.kit / "labs/1-rpc/notes.txt").symlink_to(private)
        self.git(self.kit, "init", "-q")
        self.git(self.kit, "add", ".")
        self.assertRegex(self.refused(), "notes.txt is a link")

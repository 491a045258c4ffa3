"""make clean deletes only what is in the kit's build/."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT


class Clean(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name).resolve()
        self.kit = self.top / "kit"
        shutil.copytree(ROOT / "grader/make", self.kit / "grader/make")
        shutil.copy(ROOT / "Makefile", self.kit)
        for name in ("kit/build/linux/release", "kit/build-2/release",
                     "ada's/release"):
            (self.top / name).mkdir(parents=True)
        (self.kit / "build/link").symlink_to(self.top / "ada's")

    def files(self):
        return {str(path.relative_to(self.top))
                for path in self.top.rglob("*")}

    def clean(self, build):
        """Returns what was deleted, and what make printed."""
        before = self.files()
        output = subprocess.check_output(
            ["make", "-s", "clean", f"BUILD={build}"], cwd=self.kit,
            text=True, env={"PATH": os.environ["PATH"]})
        return before - self.files(), output

    def test_build_and_directories_inside_it_are_deleted(self):
        self.assertEqual(self.clean(f"{self.kit}/build/linux/"),
                         ({"kit/build/linux", "kit/build/linux/release"}, ""))
        self.assertEqual(self.clean(""), ({"kit/build", "kit/build/link"}, ""))

    def test_nothing_outside_is_deleted(self):
        for build in ("build-2", ".", "build/..", "build/../build-2",
                      "build/link/release"):
            with self.subTest(build):
                deleted, output = self.clean(build)
                self.assertEqual(deleted, set())
                self.assertIn("rm -rf '/", output)

    def test_the_printed_command_deletes_that_directory(self):
        before = self.files()
        _, output = self.clean("../ada's")
        subprocess.run(output[output.index("rm -rf"):], shell=True,
                       check=True, cwd=self.kit)
        self.assertEqual(before - self.files(), {"ada's", "ada's/release"})

"""Checks that a toolchain outside /usr works in the sandbox, and that the rest
of its prefix stays hidden."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import sim_world
from conclave.common.failure import GraderError
from conclave.processes import (sandbox, sandbox_probe, sandbox_python,
                                sandbox_toolchain)
from paths import ROOT


class Toolchain(unittest.TestCase):
    def setUp(self):
        # Other users must be able to reach it.
        directory = tempfile.TemporaryDirectory(dir="/var/tmp")
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name).resolve()
        self.top.chmod(0o755)
        self.prefix = self.top / "prefix"
        self.confine = sim_world.make("confine") / "confine"
        self.patch(mock.patch.dict(os.environ, CC="cc", PATH=(
            f"{self.top}/links:{self.prefix}/bin:/usr/bin:/bin")))
        self.addCleanup(sandbox_toolchain.find.cache_clear)
        if not all(map(shutil.which, ("cc", "make"))):
            self.skipTest("there is no toolchain in /usr to wrap")

    def patch(self, patcher):
        patcher.start()
        self.addCleanup(patcher.stop)

    def script(self, name, body):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        for one in (path, *path.parents):
            if self.top in one.parents:
                one.chmod(0o755)
        return path

    def find(self):
        sandbox_toolchain.find.cache_clear()
        return sandbox_toolchain.find(ROOT)

    def levels(self):
        """The levels that work with the system's toolchain."""
        self.find()
        found = [sandbox_probe.probe(name, self.confine, ROOT)
                 for name in sandbox.LEVELS]
        names = [one.name for one in found if not isinstance(one, str)
                 and (one.program or one.has_fence)]
        if not names:
            self.skipTest("no sandbox on this machine hides files")
        return names

    def test_only_the_toolchain_of_a_prefix_is_visible(self):
        levels = self.levels()
        self.script("prefix/libexec/compiler", 'exec /usr/bin/cc "$@"')
        self.script("prefix/bin/cc",
                    f'exec {self.prefix}/libexec/compiler "$@"')
        (self.top / "links").mkdir(0o755)
        (self.top / "links/make").symlink_to(
            self.script("other/bin/make", 'exec /usr/bin/make "$@"'))
        hidden = [self.script(name, "") for name in (
            "prefix/grades.csv", "prefix/etc/token", "links/private")]
        self.find()
        for name in levels:
            with self.subTest(name):
                level = sandbox_probe.choose(name, self.confine, ROOT)
                done = subprocess.run(level.wrap(
                    ["/bin/sh", "-c", "make -v >/dev/null && command -v cc; "
                     'for f; do cat "$f"; done; : >"$0"',
                     f"{self.prefix}/bin/new", *map(str, hidden)],
                    sandbox.TOOL), capture_output=True, text=True)
                self.assertEqual(done.stdout, f"{self.prefix}/bin/cc\n")
                self.assertFalse((self.prefix / "bin/new").exists())

    def test_a_toolchain_that_cannot_work_is_reported_before_grading(self):
        levels = self.levels()
        hidden = self.script("elsewhere/compiler", 'exec /usr/bin/cc "$@"')
        self.script("prefix/bin/cc", f'exec {hidden} "$@"')
        self.find()
        for name in levels:
            with self.assertRaisesRegex(
                    sandbox_probe.Unavailable, "does not work inside the "
                    "sandbox.*elsewhere/compiler.*docs/install.md"):
                sandbox_probe.choose(name, self.confine, ROOT)

    def test_a_python_that_cannot_run_there_gives_way_to_the_systems(self):
        levels = self.levels()
        library = self.script("elsewhere/library", "")
        usable = self.script("prefix/bin/python3", "")
        incomplete = self.script("prefix/bin/python3.11", f"exec {library}")
        private = self.script("prefix/bin/python3.12", "")
        private.chmod(0o700)
        system = self.script("system/bin/python3", "")
        self.script("system/bin/uname", "")  # makes the directory visible
        os.environ["PATH"] = f"{system.parent}:{os.environ['PATH']}"
        self.addCleanup(sandbox_python.find.cache_clear)
        for name in levels:
            for own in usable, incomplete, private:
                with self.subTest(level=name, python=own.name), \
                        mock.patch.object(sys, "executable", str(own)):
                    self.find()
                    level = sandbox_probe.choose(name, self.confine, ROOT)
                    works = own == usable or own == private and not level.user
                    self.check_python(level, own, works, system)

    def check_python(self, level, own, works, system):
        sandbox_python.find.cache_clear()
        with mock.patch("os.defpath", str(system.parent)):
            self.assertEqual(sandbox_python.find(level),
                             str(own if works else system))
        if not works:
            sandbox_python.find.cache_clear()
            with mock.patch("os.defpath", str(self.top)), \
                    self.assertRaisesRegex(GraderError, f"{own} does not run"):
                sandbox_python.find(level)

    def test_a_home_directory_is_not_a_prefix(self):
        make = self.script("prefix/bin/make", "")
        self.script("prefix/bin/upload-grades", "")
        self.patch(mock.patch.dict(os.environ, HOME=str(self.prefix)))
        self.assertEqual([path for path in self.find().paths
                          if self.top in path.parents], [make])

    def test_only_the_needed_packages_of_a_nix_store_are_visible(self):
        store = self.top / "store"
        self.patch(mock.patch.object(sandbox_toolchain, "NIX_STORE", store))
        self.script("store/c-course/solution.c", "")
        self.script("prefix/bin/nix-store", f'echo "$3"; echo {store}/b-libc')
        (self.prefix / "bin/make").symlink_to(
            self.script("store/a-make/bin/make", ""))
        self.assertEqual([path.name for path in self.find().paths
                          if self.top in path.parents], ["a-make", "b-libc"])

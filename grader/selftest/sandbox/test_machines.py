"""Proves that a student's package works on machines as they are: one grade
with all that people's shells, images and disks do at once, and for what cannot
work a sentence that says why and what to do.

Compiles the kit in a folder of its own.
"""

import os
import shutil
import unittest

import standin
from standin import ROOT, USER

from conclave.common import surroundings
from conclave.course import discover

SLOW = 20
ONE = "ARGS=rpc --only rpc/echo"
# What shells and images set, for others.
ODD = {
    "BASH_ENV": "/nonexistent", "CDPATH": "/:/usr", "CFLAGS": "-O0 -g0",
    "CPATH": "/usr/include", "COLUMNS": "0", "DATA": "/data", "DEBUG": "1",
    "GREP_OPTIONS": "--color=always", "HOME": "", "LANG": "C", "LC_ALL": "C",
    "LD_PRELOAD": "", "MAKEFLAGS": "-j3 -k", "NAME": "you", "O": "no/where",
    "PORT": "8080", "POSIXLY_CORRECT": "1", "PYTHONIOENCODING": "ascii",
    "PYTHONOPTIMIZE": "2", "PYTHONPATH": "/usr/lib/nothing",
    "PYTHONSAFEPATH": "1", "PYTHONWARNINGS": "error", "SHELL": "/bin/false",
    "TERM": "dumb", "TEST": "1", "TMPDIR": "/tmp/of mine", "V": "",
}


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Machines(standin.Folder):
    def setUp(self):
        super().setUp()
        from packing import archive, files
        self.kit = self.folder / "it's my \"kit\""
        archive.write_folder(files.package(
            ROOT, discover.load_all(ROOT / "labs")), self.kit)
        for path in (ROOT / "solution/1-rpc").glob("*.[ch]"):
            shutil.copy(path, self.kit / "labs/1-rpc")
        for path in (self.kit, *self.kit.rglob("*")):
            if path.is_file():
                path.chmod(0o644)  # as a cloud's folder, or a zip, has them
            os.chown(path, USER, USER)

    def grade(self, *words, cwd=None, **machine):
        return standin.Machine(**machine).run(
            ["sh", "-c", 'umask 077; exec "$@" <&-', "sh", "make", "grade",
             ONE, *words], cwd=cwd or self.kit)

    def test_everything_odd_at_once(self):
        link = self.folder / "link"
        link.symlink_to(self.kit)
        status, said = self.grade(
            "CC=env gcc", cwd=link, env=ODD, tmp="mode=1777,noexec")
        self.assertEqual(status, 0, said)
        self.assertRegex(said, r"Total +2/2")

        with self.subTest("few processes"):
            status, said = self.grade("CC=env gcc", env=ODD, tasks=12)
            self.assertNotEqual(status, 0)
            self.assertRegex(said, r"this user may start only \d+ more "
                                   r"processes.*ulimit -u")
            self.assertNotIn("SIGABRT", said)

        with self.subTest("no threads for a node"):
            node = next(self.kit.glob("build/release/**/node-rpc"))
            _, said = standin.Machine(tasks=2).run(
                [str(node), "--config", "x", "--id", "1", "--data", "x"],
                cwd=self.kit)
            self.assertIn("ulimit -u", str(surroundings.refused(said)))

        with self.subTest("a kit that cannot be written to"):
            status, said = self.grade("CC=env gcc", env=ODD,
                                      read_only=[self.kit])
            self.assertNotEqual(status, 0)
            self.assertIn("BUILD=DIR", said)
            self.assertNotIn("Traceback", said)

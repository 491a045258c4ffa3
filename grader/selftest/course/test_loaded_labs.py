"""A process loads the kit's labs once, and again after any edit."""

import os
import pathlib
import shutil
import tempfile
import time
import unittest
from unittest import mock

from conclave.common import contents
from conclave.course import discover

TESTS = '''from conclave import Lab, test

LAB = Lab(title="First", hours="1", parts={"A": "all"})


@test("It starts", points=1, part="A")
async def starts(c):
    """No faults."""
'''


class LoadedLabs(unittest.TestCase):
    def setUp(self):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-")).resolve()
        self.addCleanup(shutil.rmtree, top)
        self.labs = top / "labs"
        for name in "50-lower", "51-upper":
            (self.labs / name).mkdir(parents=True)
            (self.labs / name / "lab.mk").write_text(f"{name[3:]}.below :=\n")
            (self.labs / name / "tests.py").write_text(TESTS)
        self.path = self.labs / "50-lower/tests.py"
        for patch in (mock.patch.object(discover, "_KIT_LABS", self.labs),
                      mock.patch.dict(discover._current, clear=True)):
            patch.start()
            self.addCleanup(patch.stop)

    def load(self, settled_ns=0):
        with mock.patch.object(contents, "SETTLED_NS", settled_ns):
            return discover.load_all(self.labs)

    def test_an_unchanged_lab_is_loaded_once(self):
        self.assertIs(self.load()[0], self.load()[0])

    def test_an_edit_that_keeps_the_size_and_date_reloads_every_lab(self):
        upper = self.load()[1]
        before = self.path.stat()
        while self.path.stat().st_ctime_ns == before.st_ctime_ns:
            self.path.write_text(TESTS.replace("First", "Other"))
        os.utime(self.path, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.assertEqual(self.load()[0].lab.title, "Other")
        self.assertIsNot(self.load()[1], upper)

    def test_an_added_or_removed_file_reloads_the_lab(self):
        helper = self.path.with_name("helper.py")
        for change in helper.touch, helper.unlink:
            first = self.load()[0]
            change()
            self.assertIsNot(self.load()[0], first)

    def test_a_file_that_may_change_within_its_timestamp_is_not_trusted(self):
        self.assertIsNot(self.load(time.time_ns())[0], self.load()[0])

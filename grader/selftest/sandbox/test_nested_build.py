"""The sandbox's user reaches a BUILD inside the kit's private build/."""

import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from basics import privacy
from conclave.processes import sandbox

USER = 61_184


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class NestedBuild(unittest.TestCase):
    def test_only_the_sandboxs_group_may_pass(self):
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        kit = pathlib.Path(directory.name).resolve()
        kit.chmod(0o755)
        for name in "build", "build/linux":
            (kit / name).mkdir(0o700)
        product = kit / "build/linux/product"
        product.touch()
        level = sandbox.Sandbox(sandbox.USER, "", product, user=USER)
        with mock.patch.object(privacy, "ROOT", kit), \
                mock.patch.dict(os.environ, BUILD="build/linux"):
            level.wrap(["true"], sandbox.TOOL, readable=[product])
        for group, status in (sandbox._GROUP, 0), (USER, 1):
            self.assertEqual(status, subprocess.call(
                ["test", "-r", product], user=USER, group=group,
                extra_groups=[]))

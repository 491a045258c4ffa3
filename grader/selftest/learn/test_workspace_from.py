"""`make workspace FROM=` supplies only the labs that the chosen one builds
on."""

import pathlib
import tempfile
import unittest
from unittest import mock

from packing import workspace
from paths import ROOT


class From(unittest.TestCase):
    def test_the_supplied_labs_and_the_lab_to_start_with(self):
        courses = workspace.discover.load_all(ROOT / "labs")
        for first_lab, supplied, start in (
                ("1", [], ""),
                ("3", [1, 2], "3-replication"),
                ("6", [1, 2, 3, 4, 5], "6-lease"),
                ("7", [1], "7-register"),
                ("9", [1, 2, 3, 4, 5, 6], "9-membership"),
                ("transactions", [1, 2, 3, 4, 5, 10], "11-transactions")):
            with tempfile.TemporaryDirectory() as top, \
                    mock.patch.object(workspace.discover, "load_all",
                                      return_value=courses), \
                    mock.patch.object(workspace, "_package",
                                      return_value={}), \
                    mock.patch.object(workspace.reference, "package",
                                      return_value={}) as package:
                workspace.create(ROOT, pathlib.Path(top), first_lab=first_lab)
                self.assertEqual(start, "".join(
                    path.read_text().strip()
                    for path in pathlib.Path(top).glob("labs/.start")))
            self.assertEqual(
                [call.args[1].lab.number for call in package.call_args_list],
                supplied, first_lab)


if __name__ == "__main__":
    unittest.main()

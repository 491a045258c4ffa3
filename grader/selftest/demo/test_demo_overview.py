"""The electives' demos show their voters, shards and locks."""

import unittest

from conclave.demo.lab import find
from conclave.demo.overview import NodeReport
from paths import ROOT


def phases(serving=(), frozen=()):
    return [1 if shard in serving else 2 if shard in frozen else 0
            for shard in range(16)]


class Overviews(unittest.TestCase):
    def test_spare_and_removed_nodes_are_told_from_voters(self):
        overview = find(ROOT / "labs", "membership").overview
        before = {node: NodeReport(1, 5, node == 1, [[1, 2, 3]])
                  for node in range(1, 6)}
        self.assertEqual(overview(before).roles, {4: "spare", 5: "spare"})
        # Only node 3 has the change so far.
        after = overview({**before, 3: NodeReport(1, 7, True, [[1, 3, 4]])})
        self.assertEqual(after.roles, {2: "removed", 5: "spare"})
        self.assertEqual(after.panels[0].lines(),
                         ["voters  majority", "1 3 4   2 of 3"])
        self.assertEqual(overview({}).panels, [])

    def test_each_group_is_shown_with_its_shards(self):
        (panel,) = find(ROOT / "labs", "sharding").overview({
            1: NodeReport(1, 2, False, [phases(range(16))]),
            2: NodeReport(1, 9, True, [phases([0, 1, 2, 7], [3])]),
            4: NodeReport(2, 1, False, [phases()])}).panels
        self.assertEqual(panel.rows, [["1", "2", "0-2, 7; frozen: 3"],
                                      ["2", "none", "none"]])

    def test_the_shard_map_has_labels(self):
        text = find(ROOT / "labs", "sharding").formats["SHARD MAP"](
            [4, *[1, 1] * 8, 1, 2, *[2, 2] * 7])
        self.assertEqual(text.splitlines(), [
            "map 4", "group 1: shards 0-7",
            "group 1: shards 8, moving to group 2", "group 2: shards 9-15"])

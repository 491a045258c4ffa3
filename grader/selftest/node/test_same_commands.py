"""The programs that hold the whole store have the same commands."""

import shutil

from backups import BackupCluster
from sim_world import real_node


class SameCommands(BackupCluster):
    nodes = 1

    def test_node_membership_has_every_command_of_node_kv(self):
        names = {}
        for lab in "kv", "membership":
            self.cluster.binary = real_node(lab)
            with self.cluster:
                names[lab] = set(self.ask("COMMAND", "LIST"))
            shutil.rmtree(self.where / "1")
        self.assertIn("wait", names["kv"])
        self.assertEqual(names["kv"] ^ names["membership"],
                         {"callcounts", "machine", "member", "members"})

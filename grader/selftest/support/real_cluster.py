"""What tests of real nodes begin with: a cluster of the reference's store in a
folder of its own. It runs within `with self.cluster:`."""

import pathlib
import tempfile
import unittest

from cluster_bench import Cluster
from conclave.common import ports
from sim_world import real_node


class RealCluster(unittest.TestCase):
    lab = "kv"
    nodes = 3
    under = ()   # a command that runs the nodes' one
    config = {"heartbeat_ms": 100, "election_min_ms": 600,
              "election_max_ms": 1200, "rpc_timeout_ms": 90, "pre_vote": 1}

    @classmethod
    def setUpClass(cls):
        cls.node = real_node(cls.lab)

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.where = pathlib.Path(folder.name)
        block = ports.claim(12)
        self.addCleanup(block.close)
        self.free = block.ports[2 * self.nodes:]
        self.cluster = Cluster(self.node, self.where, block.ports, self.nodes,
                               self.under, **self.config)

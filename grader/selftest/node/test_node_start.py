"""How a real node starts: on a folder of its own and no other, and whether or
not its peers can be found."""

import contextlib
import pathlib
import subprocess
import tempfile
import time
import unittest

from cluster_bench import Launcher, ask, info, initialize, started
from conclave.common import ports
from sim_world import real_node


class Start(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = real_node()

    def setUp(self):
        self.block = ports.claim(8)
        self.folder = tempfile.TemporaryDirectory()
        self.where = pathlib.Path(self.folder.name)

    def tearDown(self):
        self.folder.cleanup()
        self.block.close()

    def words(self, node, cluster=7, data="data", **dial):
        """How to start a node of three."""
        free = self.block.ports
        lines = [f"cluster {cluster}"]
        for at, name in enumerate(("one", "two", "three")):
            listen = ports.address(free[2 * at])
            lines.append(f"node {at + 1} listen={listen} "
                         f"dial={dial.get(name, listen)} "
                         f"client={ports.address(free[2 * at + 1])}")
        path = self.where / f"{cluster}.conf"
        path.write_text("\n".join(lines) + "\n")
        return [self.node, "--config", path, "--id", node, "--data",
                self.where / data]

    def refusal(self, *words):
        """What a node says that does not start."""
        done = subprocess.run([str(word) for word in words], text=True,
                              capture_output=True, timeout=600)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_a_folder_has_one_owner(self):
        for _ in range(2):
            with started(*self.words(1)):
                pass
        self.assertIn("belongs to cluster 7 node 1, and this is cluster 7 "
                      "node 2", self.refusal(*self.words(2)))
        self.assertIn("belongs to cluster 7 node 1, and this is cluster 8 "
                      "node 1", self.refusal(*self.words(1, cluster=8)))
        with started(*self.words(1)):
            pass

    def test_a_folder_from_before_is_adopted(self):
        with started(*self.words(1)):
            pass
        (self.where / "data" / ".owner").unlink()
        with started(*self.words(1)):
            pass
        self.assertIn("belongs to", self.refusal(*self.words(2)))

    def test_who_is_ready_has_its_state(self):
        lines = (f"node 1 listen={ports.address(self.block.ports[0])} "
                 f"client={ports.address(self.block.ports[1])}\n")
        (self.where / "alone.conf").write_text(lines)
        words = [self.node, "--config", self.where / "alone.conf", "--id", 1,
                 "--data", self.where / "data"]
        port = self.block.ports[1]
        initialize(self.node, words[2], 1, words[-1])
        with started(*words):
            while info(port)["raft_role"] != "leader":
                time.sleep(0.05)
            for first in range(0, 20_000, 1000):
                ask(port, "MSET " + " ".join(
                    f"{first + key} {key:0100}" for key in range(500)))
            self.assertIn("+OK", ask(port, "SNAPSHOT"))
        with started(*words):
            self.assertTrue(info(port)["db0"].startswith("keys=10000,"))

    def test_a_peer_that_nobody_knows_stops_nobody(self):
        with contextlib.ExitStack() as stack:
            for node in 1, 2, 3:
                words = self.words(node, data=str(node))
                initialize(self.node, words[2], node, words[-1])
                stack.enter_context(started(*words))
            Launcher(self.where).wait_until_founded((1, 2, 3))
        with started(*self.words(1, data="1", three="nowhere.invalid:1")), \
                started(*self.words(2, data="2", three="nowhere.invalid:1")):
            while not any(info(port)["raft_role"] == "leader" for port in (
                    self.block.ports[1], self.block.ports[3])):
                time.sleep(0.05)

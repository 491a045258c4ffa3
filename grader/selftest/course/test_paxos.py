"""Lab 18 as its users meet it: a course that assigns only single-decree Paxos,
and the demo."""

import asyncio
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
from unittest import mock

from conclave.demo.cluster import DemoCluster
from conclave import test
from demo_driver import LIMIT_S, Demo, environment
from paths import ROOT
from sim_world import holds

SLOW = 7
FOLDER = "18-paxos"


@test("A node that is asked to stop finishes its replies", points=1, nodes=2,
      config={"paxos_leader": 0, "store_sync_ms": 200})
async def drains(c):
    def prepares(kind):
        return [frame for frame in c.frames
                if (frame.type, frame.method) == (kind, 112)]

    deciding = asyncio.ensure_future(
        c.cmd(1, "DECIDE", 1, "a", timeout_s=20))
    await c.until(lambda: prepares("REQUEST"), "node 1 sends a Prepare")
    await c.terminate(2)
    await c.exited(2)
    outcomes = [frame.msg["outcome"] for frame in prepares("REPLY")]
    c.check(outcomes[:1] == [0], "node 2 grants it", repr(outcomes))
    await deciding


class App(unittest.TestCase):
    def test_a_node_drains_before_it_stops(self):
        holds(self, "paxos", drains, [1])


class Scratch(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(scratch.cleanup)
        self.top = pathlib.Path(scratch.name)
        self.top.chmod(0o755)
        self.lab = self.top / "labs" / FOLDER
        shutil.copytree(ROOT / "solution" / FOLDER, self.lab,
                        ignore=shutil.ignore_patterns("*.md"))


class Parts(Scratch):
    def test_parts_a_and_b_get_full_points_without_a_leader(self):
        shutil.copy(ROOT / "labs" / FOLDER / "leader.c", self.lab)
        (self.top / "course-secret").write_text("a secret that is long enough")
        (self.top / "course.ini").write_text(
            "[course]\nsupply = rpc\n[lab paxos]\nparts = A B\n")
        (self.top / "uploads").mkdir()
        with tarfile.open(self.top / "uploads/ann.tar.gz", "w:gz") as tar:
            tar.add(self.lab.parent, "labs")
        done = subprocess.run(
            [sys.executable, ROOT / "grader/grade-class", "uploads", "--lab",
             "paxos", "--out", "results", "--twice", "0", "--world", "sim",
             "--seeds", "1", "--allow-weak-sandbox"],
            cwd=self.top, text=True, capture_output=True,
            env={**os.environ,
                 "CONCLAVE_COURSE": str(self.top / "course.ini")})
        # Status 1 asks for a review, since this is the reference code.
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        result = json.loads(
            (self.top / "results/students/ann/result.json").read_text())
        # Three of the points are hidden.
        self.assertEqual((result["score"], result["max_score"]), (26, 26))


class Stories(unittest.IsolatedAsyncioTestCase):
    async def test_a_story_that_is_stopped_at_once_restores_the_leader(self):
        start = mock.AsyncMock(side_effect=asyncio.CancelledError)
        cluster = mock.Mock(ids=[], start=start, settle=mock.AsyncMock())
        with self.assertRaises(asyncio.CancelledError):
            await DemoCluster.start_empty(cluster, paxos_leader=0)
        self.assertEqual(cluster._configure.mock_calls,
                         [mock.call(paxos_leader=0), mock.call()])


class Names(unittest.TestCase):
    def test_withhold_prefers_the_running_labs_message(self):
        script = ("import sys\n"
                  "from conclave import Message\n"
                  "from conclave.demo import __main__ as demo, breaker\n"
                  "breaker.known_messages = lambda: [Message(900, 'ACCEPT')]\n"
                  "demo.main(sys.argv[1:])")
        with tempfile.TemporaryDirectory() as top:
            output = subprocess.check_output(
                [sys.executable, "-B", "-c", script, "--lab", "paxos",
                 "--data", f"{top}/demo"], input="withhold 1 accept\n",
                cwd=ROOT, env=environment(), text=True, timeout=LIMIT_S)
        self.assertIn("Accept messages from node 1 are dropped", output)


class Alarm(Scratch):
    def test_a_second_value_for_a_slot_raises_the_demos_alarm(self):
        proposer = self.lab / "proposer.c"
        proposer.write_text(
            proposer.read_text().replace("found.vote_ballot > 0", "false"))
        demo = Demo(self.top / "data", "--lab", "paxos", "--submission",
                    self.lab.parent)
        self.addCleanup(demo.kill)
        demo.type("story 1")
        demo.until(r"^\[1/2\] This scenario needs no leader")
        self.assertNotIn("Safety rule", "\n".join(demo.said))
        demo.type("story next")
        alarm = demo.until("Safety rule broken").string
        self.assertRegex(alarm,
                         "learned apple for slot 1, and node 3 learned kiwi")
        self.assertIn("`grader/grade paxos --submission ", alarm)

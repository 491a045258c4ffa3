"""Slow motion on real nodes: one clock, and timer bars that harm no node."""

import pathlib
import re
import shutil
import tempfile
import time
import unittest

from conclave import Method
from conclave.processes import reaper
from demo_driver import LIMIT_S
from demo_truth import WatchedDemo
from full_run import IS_FULL
from paths import ROOT
from store_client import wait_until

SLOW = 10
# Node 4 leads. The others' timers run out only in copies of their processes.
HARMFUL_TIMERS = {
    "const struct config *config = node_config();\n\n    /* Section 5.2": """
        const struct config *config = &(struct config){
            .election_min_ms = node_id() == 4 ? 500 : 600000,
            .election_max_ms = node_id() == 4 ? 500 : 600000};
        /* Section 5.2""",
    "    if (!members_may_lead()) {": """
        LOG("test", "timed out");
        for (volatile int id = node_id(); id == 1;) {}
        if (node_id() == 2)
            *(volatile int *)0 = 1;
        if (!members_may_lead()) {""",
}


def timers(demo):
    """When each bar of the latest picture will be empty, by node."""
    bars = re.findall(r'data-node-id="(\d)"[^>]* data-due="(\d+)"',
                      demo.page["pictures"]["Cluster"])
    return {int(node): int(due_us) for node, due_us in bars}


class Speed(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(directory.cleanup)
        self.path = pathlib.Path(directory.name)

    def start(self, *words):
        demo = WatchedDemo(self.path, *words)
        self.addCleanup(demo.kill)
        demo.open_page()
        return demo

    def test_changes_of_speed_lose_no_write_and_all_nodes_follow_them(self):
        demo = self.start("--nodes", "3")
        demo.do("load 2")
        for slow in range(2, 11 if IS_FULL else 3):
            demo.do(f"speed 1/{slow}")
            wait_until(lambda: "log-bar" in demo.page["pictures"]["Cluster"],
                       "the logs are bars")
            self.assertNotIn("message ", demo.page["pictures"]["Cluster"])
            demo.do("speed full")
        self.assertIn("none was lost", demo.do("load 0"))

        demo.do("set lock 1 px 900000", "pause 1 2", "kill 3", "speed 1/2",
                "resume 1 2", "restart 3", "sleep 2", "wait")
        self.assertNotIn("another client", "\n".join(demo.said))
        began_s, left_ms = time.monotonic(), []
        while len(set(left_ms)) < 2:
            replies = [demo.ask(node, "PTTL", "lock") for node in demo.ports]
            left_ms += [reply for reply in replies if isinstance(reply, int)]
            self.assertLess(time.monotonic() - began_s, LIMIT_S)
        self.assertLessEqual(left_ms[0] - left_ms[-1],
                             500 * (time.monotonic() - began_s) + 2)
        wait_until(lambda: demo.status(1) and "another client is using"
                   in demo.do() + "\n".join(demo.said), "the demo warns")
        self.assertEqual(demo.page["cluster"]["slowed"], "1/2 speed")
        self.assertEqual(demo.page["alarm"], "")

    def test_a_node_asks_for_votes_when_its_bar_is_empty(self):
        def has_happened():
            forecasts.update(timers(demo).values())
            return any(
                0 <= int(words[1]) - due_us + 10_000 < 100_000
                for words in demo.record("F") for due_us in forecasts
                if words[7:9] == ["REQUEST", str(int(Method.REQUEST_VOTE))])

        demo = self.start("--lab", "election", "--nodes", "3")
        forecasts = set()
        self.assertEqual(timers(demo), {})
        demo.do("speed 1/2", "partition 1 | 2 | 3")
        wait_until(has_happened, "a campaign starts on time")
        wait_until(lambda: "vote? (lost)" in demo.page["pictures"]["Cluster"],
                   "a lost request is shown")
        self.assertNotIn(str(int(Method.PRE_VOTE)),
                         {words[8] for words in demo.record("F")})

    def test_a_timer_that_loops_or_crashes_has_no_bar_and_no_effect(self):
        def files():
            return {path: path.read_bytes()
                    for path in self.path.glob("data/node-[123]/*")}

        source = self.path / "labs/2-election/election.c"
        shutil.copytree(ROOT / "solution/2-election", source.parent)
        text = source.read_text()
        for old, new in HARMFUL_TIMERS.items():
            self.assertEqual(text.count(old), 1, old)
            text = text.replace(old, new)
        source.write_text(text)
        demo = self.start("--lab", "election", "--nodes", "4", "--submission",
                          self.path / "labs",
                          "--with", "election_max_ms=600000")
        wait_until(lambda: all(demo.status(node)["leader"] == 4
                               for node in demo.ports), "all nodes follow")
        demo.do("sleep 2")  # Their votes reach their disks.
        before = files()
        demo.do("speed 1/2", "sleep 2")
        wait_until(lambda: set(timers(demo)) == {3}, "only node 3 has a bar")
        self.assertNotRegex(demo.do("speed full", "log 1", "log 2", "log 3"),
                            "timed out|crashed|slow:")
        self.assertEqual([demo.status(node)["role"] for node in (1, 2, 3)],
                         ["follower"] * 3)
        self.assertEqual(files(), before)
        nodes = reaper.children_of(demo.process.pid)
        self.assertGreaterEqual(len(nodes), 4)
        wait_until(lambda: not any(map(reaper.children_of, nodes)),
                   "no copy is left")

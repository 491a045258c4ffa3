"""Each elective's milestone shows a typical bug of its lab.
test_elective_milestones.py types the same lines on correct code.

    STEPS="gossip/11 register/7" make test ARGS=demo_bugs
"""

import os
import pathlib
import re
import shutil
import tempfile
import unittest

from demo_driver import Demo
from full_run import IS_FULL
from paths import ROOT

_STALE = 'Observed: `@. get fruit` gave: "apple"'
_LOCAL_READ = (
    "8-failover/primary.c", "    if (node_config()->active) {",
    "    if (request->body.len > 4 && request->body.data[4] == 'g')\n"
    "        return OK;\n    if (node_config()->active) {")
# By the step before the milestone: the demo's options, the bug as a file with
# a text and its replacement, the milestone's lines, and what they then print.
BUGS = {
    "lease/7": (
        "--nodes 3", ("6-lease/lease.c", "sent_us < lease_us())",
                      "sent_us < lease_us() * 1000)"), "story 1", _STALE),
    "register/5": (
        "", ("7-register/coordinator.c", "is_done && read.differ", "false"),
        "story 3", 'Observed: `@5 get k1` gave: "apple"'),
    "register/7": (
        "", ("7-register/coordinator.c", "majority(config->node_count)",
             "config->node_count / 2"), "story 2", _STALE),
    "failover/1b": (
        "--nodes 3", ("8-failover/detector.c",
                      "    one->is_suspected = false;\n", ""),
        "pause 3; sleep 2; resume 3; sleep 2; @2 trusts 3", r"\(integer\) 0"),
    "failover/14": ("", _LOCAL_READ, "story 2", _STALE),
    "failover/16b": ("--with active=1", _LOCAL_READ, "story 2", _STALE),
    "membership/7": (
        "--nodes 4 --spares 1",
        ("3-replication/leader.c", "!members_has(voters, id)",
         "!voters || !config_find(node_config(), id)"),
        "set fruit apple; member add 4; member remove 1; kill 1 2; "
        "patience 8; get fruit", "no answer within"),
    "sharding/11": (
        "", ("10-sharding/steps.c", "    shard->phase = SHARD_ABSENT;\n", ""),
        "patience 8; story 1", "Observed: .*frozen"),
    "transactions/1": (
        "", ("11-transactions/participant.c", "    if (!commits)\n", ""),
        "txn prepare 8 7 1 0 incrby bob 30; txn end 8 7 1 commit; get bob",
        r"\(nil\)"),
    "transactions/14": (
        "", ("11-transactions/participant.c",
             "    if (!commits)\n        undo(it);\n", ""),
        "story 2", 'Observed: `get bob` gave: "130"'),
    "gossip/11": (
        "", ("13-gossip/gossip.c", "append_element(own_origin(), element);",
             "append_element(own_origin(), element);\nawait_sleep(60000);"),
        "story 2", "Observed: .* gave: node 1 does not answer"),
    "discovery/9": (
        "", ("15-discovery/agent.c", "            port = 0;", "failures = 0;"),
        "patience 8; story 1", "Observed: .*servers 1:81 2:82"),
    "kvclient/7": (
        "--nodes 3", ("14-kvclient/clerk.c", ".version = token",
                      ".version = KV_ANY_VERSION"),
        "patience 8; story 1", "Observed: .*fruit pear` gave: OK")}


class Bugs(unittest.TestCase):
    def check(self, lab, options, bug, lines, pattern):
        directory = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(directory.cleanup)
        name, old, new = bug
        source = pathlib.Path(directory.name, "labs", name)
        shutil.copytree((ROOT / "solution" / name).parent, source.parent)
        self.assertIn(old, source.read_text())
        source.write_text(source.read_text().replace(old, new, 1))
        demo = Demo(f"{directory.name}/data", "--lab", lab, "--submission",
                    source.parents[1], *options.split())
        self.addCleanup(demo.kill)
        demo.type(*lines.split("; "))
        while not re.search(pattern, demo.until(
                rf"^\[\d/\d\] (?!The scenario stops)|^Observed|has ended|"
                f"{pattern}").string):
            self.assertRegex(demo.said[-1], r"^\[", "\n".join(demo.said))
            demo.type("story next")
        if "story" in lines:
            demo.until(f"`grader/grade {lab} --submission ")
        demo.kill()

    def test_a_milestone_shows_a_typical_bug(self):
        steps = os.environ.get("STEPS", "").split()
        for step in steps or (BUGS if IS_FULL else ["lease/7", "register/5"]):
            with self.subTest(step):
                self.check(step.partition("/")[0], *BUGS[step])

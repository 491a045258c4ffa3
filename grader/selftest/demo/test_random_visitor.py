"""A visitor posts what the page can post, during and between stories, and
waits for no answer. One Reset then brings the demo back. Meanwhile, every
arrow of a diagram is a message in the proxy's record.

    SEEDS="3 4" LABS="kv gossip" make test ARGS=random_visitor

A seed fixes the choices, but not the elections, so a failure shows all that
the demo said. Pauses only vary the visit: each check waits for an event.
"""

import concurrent.futures
import os
import pathlib
import random
import re
import tempfile
import time
import unittest

from conclave.demo.lab import find
from demo_driver import Demo
from demo_tab import Tab
from demo_visitor import random_lines
from drawn_arrows import Drawn
from full_run import IS_FULL
from paths import ROOT

SLOW = 24
ACTS = 40
ALL_LABS = [path.parent.name.partition("-")[2]
            for path in sorted(ROOT.glob("labs/*/demo.py"))]
SAMPLE = ["kv", "failover", "register", "broadcast", "paxos"]
LABS = os.environ.get("LABS", "").split() or (ALL_LABS if IS_FULL else SAMPLE)
SEEDS = os.environ.get("SEEDS", "1 2").split()
# A command that the page or the manual suggests, and its right answer.
SUGGESTED = {
    "rpc": ("@1 rpc.call 2 add 5", r"\(integer\)|\d\) |OK|\""),
    "replication": ("propose a", ".*applied at"),
    "gossip": ("sadd set apple", r"\(integer\)"),
    "discovery": ("@5 join 1", "OK"),
    "mapreduce": ("@1 count", r"OK|\(integer\)"),
    "broadcast": ("@1 say fifo hi", "OK"),
    "paxos": ("append a", r"\(integer\)"),
}
HELP = ("restart all", "kill all", "disk {} 300", "damage {} a b", "status",
        "withhold {} AppendEntries", "speed 1/10", "wait", "help", "reset")
ALARMING = (r"Traceback|raised \w+\(|never retrieved|Safety rule|LOST in|"
            r"the command failed|generator (failed|has exited)|[Ll]ook for a")


def button(tab, rng, ids):
    """Disabled ones too, because a click may cross an update."""
    chosen = rng.sample(ids, rng.choice([0, 0, 1, 1, 2]))
    nodes = " ".join(map(str, chosen))
    whom = nodes or "leader"
    is_paused = set(chosen) & set(tab.having("paused"))
    return rng.choice([
        f"kill {whom}", f"kill {whom}", f"restart {nodes or 'down'}",
        f"{'resume' if is_paused else 'pause'} {whom}", f"pause {whom}",
        f"partition {whom}" if " " in whom else f"isolate {whom}",
        f"slow {whom} 150", "heal",
        "cut {} > {}".format(*rng.sample(ids, 2)),
        "speed full" if tab.data["cluster"]["slowed"] else "speed slow",
        "load 0" if tab.data["cluster"]["load"] else "load 2"])


def act(tab, lab, rng):
    ids = [node["id"] for node in tab.data["cluster"]["nodes"]]
    in_story = bool(tab.data["story"])
    kind = rng.choices(
        ["button", "try", "next", "stop", "lab", "help"],
        [3 if in_story else 8, 2, 8 * in_story, in_story, 5, 2])[0]
    if kind == "button":
        return [button(tab, rng, ids)]
    if kind == "try":
        line = rng.choice([line for _, line in tab.data["first"] if line])
        return [line] * rng.choice([1, 1, 2])  # or a double click
    if kind == "lab":
        return [line for line in random_lines(lab, rng, is_fault=False)
                if not line.startswith("patience")]
    if kind == "help":
        return [rng.choice(HELP).format(rng.choice(ids))]
    return [f"story {kind}"]


def processes_using(path):
    found = []
    for command in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            if str(path).encode() in command.read_bytes():
                found.append(command.parent.name)
        except OSError:
            continue
    return found


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Visits(unittest.TestCase):
    def check_reset(self, tab, lab, shown):
        self.assertNotIn("but", tab.ask("reset", "^the cluster is reset"))
        reset_at = len(tab.lines)
        line, right = SUGGESTED.get(lab) or (
            ("set fruit apple", "OK") if "SET" in shown.writes
            else ("wait", r"node \d (leads|is)"))
        # A command for one node has a fixed time limit, so it may need another
        # attempt.
        tab.until(lambda: re.match(right, tab.ask(line, "^(?!waiting for)")),
                  f"`{line}` works")
        tab.until(lambda: not tab.having("silent"), "all nodes answer")
        table = tab.ask("status", "^node +clients")
        self.assertEqual(len(re.findall(r"(?m)^ +\d .* fine$", table)),
                         len(tab.data["cluster"]["nodes"]), table)
        self.assertEqual(tab.having("down", "paused"), [])
        cluster = tab.data["cluster"]
        self.assertFalse(cluster["slowed"] or cluster["load"]
                         or tab.data["story"])
        self.assertNotRegex(str(tab.lines[reset_at:]), "is killed|gave up")

    def check_arrows(self, tab):
        received = 0
        for markup in tab.diagrams:
            drawn = Drawn(markup)
            for arrow in drawn.arrows:
                _, _, *link, _, _, _, _, deliveries, lost = \
                    tab.frames[arrow.frame][:10]
                self.assertEqual([arrow.sender, arrow.receiver], link, arrow)
                if arrow.start_x:  # Otherwise, its start is no longer shown.
                    self.assertFalse(
                        drawn.is_dashed(arrow.sender, arrow.start_x), arrow)
                if arrow.fate == "delivered":
                    received += 1
                    self.assertTrue(deliveries and not lost, arrow)
                    self.assertFalse(
                        drawn.is_dashed(arrow.receiver, arrow.end_x), arrow)
                elif arrow.fate == "lost" and not lost:
                    self.assertRegex(markup, f'"m{arrow.frame}"[^>]* crashed')
            for node, role in re.findall(r"<li>Node (\d): (\w+)", markup):
                self.assertEqual(drawn.is_dashed(int(node)),
                                 role in ("down", "paused"), (node, role))
        self.assertGreater(received, 0)

    def visit(self, lab, shown, seed, data):
        demo = Demo(data, "--lab", lab, "--port",
                    os.environ.get("PORT", "7001"))
        self.addCleanup(demo.kill)
        address = demo.until(r"http://\S+")[0]
        demo.until("the timeout for replies")
        tab, rng = Tab(address), random.Random(f"{seed} {lab}")
        self.addCleanup(tab.close)
        try:
            if lab == "kv":
                tab.ask("set kept 1", "^OK")
            for _ in range(ACTS):
                for line in act(tab, lab, rng):
                    tab.send(line)
                time.sleep(rng.choice([0, 0.03, 0.3, 0.6, 1.2]))
            self.check_reset(tab, lab, shown)
            if lab == "kv" and not re.search("> (flushall|damage)",
                                             tab.transcript()):
                self.assertRegex(tab.ask("get kept", r"\(node"), '^"1"')
            if tab.diagrams:
                tab.until(lambda: 'class="sent"' in tab.diagrams[-1],
                          "the last command is drawn")
            demo.type("quit")
            self.assertEqual(demo.end(), 0)
            tab.until(lambda: not processes_using(data), "all processes end")
            self.assertIsNone(re.search(ALARMING, "\n".join(demo.said)))
            if tab.diagrams:
                self.check_arrows(tab)
        except AssertionError as error:
            said = demo.said if demo.process.poll() is not None \
                else [tab.transcript()]
            raise AssertionError("\n".join([*said, str(error)])) from error
        finally:
            demo.kill()

    def test_one_reset_brings_the_demo_back_and_arrows_are_true(self):
        scratch = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(scratch.cleanup)
        # Labs are loaded before any thread starts: loading is not thread-safe.
        shown = {lab: find(ROOT / "labs", lab) for lab in LABS}
        with concurrent.futures.ThreadPoolExecutor(len(SAMPLE)) as pool:
            visits = {
                (lab, seed): pool.submit(
                    self.visit, lab, shown[lab], seed,
                    pathlib.Path(scratch.name, f"{lab}-{seed}", "demo"))
                for seed in SEEDS for lab in LABS}
            for (lab, seed), visit in visits.items():
                with self.subTest(lab=lab, seed=seed):
                    visit.result()

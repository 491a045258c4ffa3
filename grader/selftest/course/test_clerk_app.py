"""Lab 14's provided commands, and its reports of violated rules."""

import asyncio
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from conclave import test
from conclave.course import discover
from paths import ROOT
from sim_world import holds

SLOW = 4
discover.load_all(ROOT / "labs", ["kvclient"])
LAB = sys.modules["conclave_lab_14_kvclient"]


async def says(c, node, text, wanted):
    """A string stands for the start of an error."""
    reply = await c.cmd(node, *text.split())
    c.check(str(reply).startswith(wanted) if isinstance(wanted, str)
            else reply == wanted, f"{text} -> {wanted}", repr(reply))


@test("The commands check their arguments", points=1)
async def arguments(c):
    node, _ = await c.wait_for_leader()
    for text in ("ALL", "ALL BUSY", "SOME BUSY 1", "ALL IDLE 1", "ALL BUSY x",
                 "ALL BUSY -2", "ALL BUSY 16", "RUN", "RUN x y"):
        await says(c, node, f"ATTEMPTS {text}", "ERR usage")
    for text in ("INCRBY n x", "INCRBY n", "PEXPIRE n 0", "PSETEX n -1 v",
                 "TOKEN door x", "TOKEN door", "TOKEN door 1 2", "USE door 1"):
        await says(c, node, f"CLERK 0 {text}", "ERR usage")
    await says(c, node, f"CLERK 0 LOCK door {2**32}", "ERR a lock lasts")
    await says(c, node, "ATTEMPTS RUN x", 0)
    await says(c, node, "CLERK 0 SET n 4", b"OK")
    await says(c, node, "CLERK 0 INCR n", 5)
    await says(c, node, "CLERK 0 PTTL n", -1)
    await says(c, node, "FLUSHALL", b"OK")
    await says(c, node, "CLERK 0 GET n", None)


@test("Each fate gives its reply", points=1)
async def fates(c):
    leader, _ = await c.wait_for_leader()
    node = leader % 3 + 1
    await says(c, node, "CLERK 0 GET x", None)
    for fate, wanted in (("NOT_LEADER", [(1, 15)]), ("LOST", [(2, 15)]),
                         ("BUSY", [(3, 15)]), ("SILENT", []),
                         ("SERVE", [(0, leader)])):
        for is_held in False, True:
            first = asyncio.ensure_future(c.cmd(
                leader, "ATTEMPTS", "NEXT" if is_held else "ALL", fate, 15))
            await c.sleep(5)
            seen = len(c.frames)
            call = asyncio.ensure_future(c.cmd(node, "CLERK", 0, "GET", "x"))
            await first
            await says(c, leader, f"ATTEMPTS ALL {fate} 15", b"OK")
            await c.sleep(15)
            replies = [(frame.msg["result"], frame.msg["leader"])
                       for frame in c.frames[seen:]
                       if frame.method == 48 and frame.type == "REPLY"]
            c.check(replies == wanted, f"{fate}: {wanted}", str(replies))
            await says(c, leader, "ATTEMPTS ALL SERVE -1", b"OK")
            await call


@test("A watcher can be dismissed, and a held attempt can time out", points=1)
async def abandoned(c):
    leader, _ = await c.wait_for_leader()
    node = leader % 3 + 1

    async def watch():
        task = asyncio.ensure_future(
            c.cmd(leader, "ATTEMPTS", "NEXT", "SERVE", -1))
        await c.sleep(5)
        return task

    held = await watch()
    await says(c, leader, "ATTEMPTS ALL SERVE -1", b"OK")
    c.check(await held is None, "NEXT returns nil", repr(held.result()))
    await says(c, node, "CLERK 0 INCR n", 1)
    counts = await c.cmd(node, "ATTEMPTS")
    c.check(counts[1] == 0, "no attempt is lost", str(counts))
    held = await watch()
    await says(c, node, "CLERK 0 INCR n", 2)
    await says(c, leader, "ATTEMPTS ALL SERVE -1", b"OK")
    runs = [await c.cmd(at, "ATTEMPTS", "RUN", await held)
            for at in (leader, node)]
    c.check(runs == [1, 0], "only the leader runs an attempt", str(runs))


class Commands(unittest.TestCase):
    def test_arguments(self):
        holds(self, "kvclient", arguments, [1])

    def test_fates(self):
        holds(self, "kvclient", fates, [1])

    def test_abandoned_waits(self):
        holds(self, "kvclient", abandoned, [1])

    def test_every_command_agrees_with_the_model_of_its_key(self):
        holds(self, "kvclient", LAB._random_commands.random_commands, [2])
        holds(self, "kvclient", LAB._random_locks.random_locks, [2])


class Reports(unittest.TestCase):
    def failure(self, bug, name):
        with tempfile.TemporaryDirectory() as top:
            labs = pathlib.Path(top, "solution")
            shutil.copytree(ROOT / "solution/14-kvclient",
                            labs / "14-kvclient")
            subprocess.run(
                ["patch", "-s", "-p1", "-d", top, "-i",
                 ROOT / f"solution/bugs/14-kvclient/{bug}.patch"], check=True)
            done = subprocess.run(
                [ROOT / "grader/grade", f"kvclient/{name}", "--submission",
                 labs, "--world", "sim", "--no-memory-checks"],
                text=True, capture_output=True)
            return done.stdout

    def test_two_holders_on_the_leaders_node(self):
        output = self.failure("clerk-checks-then-releases", "expires_in_call")
        self.assertRegex(output, r"(?s)of lock door.* gets token .* logs DEL "
                         r"door.* ends its release .* gets token ")

    def test_the_steps_reach_the_untrue_outcome(self):
        output = self.failure("clerk-trusts-failed-guard", "fenced_in_retry")
        self.assertIn("APPEND journal w2; -> CLERK_FENCED", output)
        self.assertNotIn("no answer yet", output)

"""In a step's check, a randomized test waits for one endless loop at most."""

import os
import subprocess
import sys
import unittest
from unittest import mock

from conclave.engine import explore
from conclave.learn.endless_loops import Loops
from conclave.worlds import long_upcalls
from store_client import wait_until

# Like the simulator, it runs the nodes in a child. An endless loop ends only
# when its batch is killed.
SIMULATOR = r"""
import ast, os, sys, time
first, count = (int(word.partition("=")[2]) for word in sys.argv[2:4])
if os.fork():
    os.wait()
    sys.exit()
for seed in range(first, first + count):
    fate = ast.literal_eval(sys.argv[1]).get(seed, "")
    if "long" in fate:
        notice = f"{os.getpid()} {seed}  node.so\n"
        os.write(int(os.environ["CONCLAVE_LOOP_FD"]), notice.encode())
    if "loop" in fate:
        time.sleep(600)
    if "slow" in fate:
        time.sleep(0.3)
    if "fails" in fate:
        print(f"FAIL seed={seed} nodes=3 rule=r node=1 at_us=1 event=1 "
              "hash=ff | a | b")
        break
    print(f"PASS seed={seed} hash={seed}")
"""


class Batches(unittest.TestCase):
    def search(self, fates, takes_turns=True):
        """Runs seeds 1 to 6 on three cores. Returns the seed that fails."""
        self.first_seeds, self.children = [], []
        self.loops = Loops()
        self.addCleanup(os.close, self.loops.read_fd)
        self.addCleanup(os.close, self.loops.write_fd)
        self.explorer = explore.Explorer(mock.Mock(
            seed=1, seeds=6, processes=False,
            sandbox=mock.MagicMock(status=int, is_monitored=False,
                                   __bool__=lambda _: False)))

        def start(command, seed, *args, **how):
            self.first_seeds.append(int(seed.partition("=")[2]))
            self.children.append(subprocess.Popen(
                [sys.executable, "-c", SIMULATOR, repr(fates), seed, *args],
                stdout=subprocess.PIPE, **how))
            return self.children[-1]

        with mock.patch.object(explore, "usable_cpus", lambda: 3), \
                mock.patch.object(self.explorer, "_start", start), \
                mock.patch.object(long_upcalls, "notice_fd",
                                  self.loops.write_fd), \
                long_upcalls.taking_turns(takes_turns):
            found = self.explorer.search()
        return found and found.seed

    def test_the_lowest_seed_is_reported_and_later_loops_are_ended(self):
        fates = {2: "long slow fails", 3: "long loop", 5: "fails"}
        self.assertEqual(self.search(fates), 2)
        self.assertEqual(self.explorer.hashes, {1: "1", 2: "ff"})
        self.loops.read()
        self.assertIn(2, [loop.node for loop in self.loops._loops.values()])
        wait_until(lambda: self.loops.current() is None, "the loops to end")

    def test_a_long_upcall_ends_no_earlier_batch(self):
        self.assertEqual(self.search({2: "slow fails", 3: "long fails"}), 2)
        self.assertEqual(self.first_seeds, [1, 3, 5])

    def test_the_ended_batches_run_again_if_the_upcall_returns(self):
        self.assertIsNone(self.search({1: "long slow"}))
        self.assertEqual(self.first_seeds, [1, 3, 5, 3, 5])
        self.assertEqual(list(self.explorer.hashes), [1, 2, 3, 4, 5, 6])
        self.assertEqual(self.explorer.tried, 6)

    def test_no_batch_outlives_the_search(self):
        for takes_turns in True, False:
            self.assertEqual(self.search({1: "fails"}, takes_turns), 1)
            self.assertEqual([child.returncode is not None
                              for child in self.children], [True] * 3)

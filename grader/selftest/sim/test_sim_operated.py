"""The reference solution passes the randomized tests in the configuration that
people run: with PreVote, leader handover and backups
(grader/sim/explore/operator.h). Half of the seeds have the longest
rpc_timeout_ms that PreVote permits.

OPERATED_SEEDS=1000 runs that many seeds of each plan."""

import os
import subprocess
import unittest

from full_run import IS_FULL
from sim_world import ROOT, reference

SLOW = 11
SEEDS = int(os.environ.get("OPERATED_SEEDS", 100 if IS_FULL else 20))

# Rules that do not apply. A successor campaigns as soon as the leader asks it
# to, and a leader that resigns releases the voters from their lease promises.
HANDOVER = "silence"
LEASES = "silence,promise,confirmed"

PLANS = [  # lab, plan, nodes (0: by the seed), rules that do not apply
    ("election", "election", 0, ""),
    ("replication", "log", 0, HANDOVER),
    ("replication", "figure8", 0, HANDOVER),
    ("persistence", "disk", 0, HANDOVER),
    ("persistence", "figure8-disk", 0, HANDOVER),
    ("kv", "store", 0, HANDOVER),
    ("lease", "store", 0, LEASES),
    ("membership", "members", 5, LEASES),
    ("sharding", "shards", 9, HANDOVER),
    ("transactions", "transactions", 9, HANDOVER)]


def simulate(command, lab, *words):
    sim, code = reference(lab=lab)
    return subprocess.run([sim, command, code, "operated=1", *words],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace").stdout


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Operated(unittest.TestCase):
    def test_no_seed_fails(self):
        for lab, plan, nodes, without in PLANS:
            with self.subTest(lab=lab, plan=plan):
                text = simulate("explore", lab, f"plan={plan}",
                                f"nodes={nodes}", f"without={without}",
                                f"seeds={SEEDS}")
                self.assertIn(f"seeds={SEEDS} failed=0", text[-3000:])

    def test_the_trials_have_handovers_full_disks_and_backups(self):
        text = "".join(simulate("tell", "kv", "plan=store", "nodes=3",
                                f"without={HANDOVER}", f"seed={seed}")
                       for seed in range(1, 21))
        for event in "takes over", "nearly full", "sent a backup of index":
            self.assertTrue(event in text, event)

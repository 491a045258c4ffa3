"""A stored lab 11 without lanes gets claims and queues from the provided code,
but no lanes: its log entries must keep their meaning."""

import pathlib
import tempfile
import unittest

from conclave import APPLY, test
from conclave.course import discover, results
from conclave.course.spec import SIM
from conclave.engine import trial
from release_archives import KITS, unpack
from sim_world import BUILD, ROOT, make, reference

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.words import key_in  # noqa: E402
from conclave_lab_11_transactions.progress import CONFIG, Clients  # noqa: E402
from conclave_lab_11_transactions.words import FIVE, spread  # noqa: E402

SLOW = 6
PREPARE, PREPARE_IN_LANE = 1, 4


async def contend(c):
    """Runs four clients over slow links. Returns the acts of the applied
    steps."""
    keys = [*await spread(c), *(key_in(shard) for shard in (1, 2, 3))]
    await c.sleep(3000)
    await c.link("*", "*", delay_ms=40)
    clients = Clients(c)
    for node in (4, 5, 4, 5):
        clients.add(node, keys)
    await clients.until_commits(8)
    await clients.stop()
    return {act.head[9] for node in c.nodes for act in c.log.acts(node)
            if act.kind == APPLY and act.head[:1] == b"\4"}


async def contend_without_lanes(c):
    acts = await contend(c)
    c.check(PREPARE in acts and PREPARE_IN_LANE not in acts,
            expected="Prepares without lanes", observed=f"the acts {acts}")


@test("Only older labs", points=1, groups=FIVE, config=CONFIG,
      guests=[1, 2, 3, 4, 5])
async def all_older(c):
    """They no longer livelock."""
    await contend_without_lanes(c)


@test("No older lab", points=1, groups=FIVE, config=CONFIG)
async def none_older(c):
    """The control: lanes are used."""
    acts = await contend(c)
    c.check(PREPARE_IN_LANE in acts, expected="lanes",
            observed=f"the acts {acts}")


@unittest.skipUnless(KITS, "solution/ is missing")
class OlderLabs(unittest.TestCase):
    def test_they_commit_without_lanes(self):
        sim, today = reference(lab="transactions")
        with tempfile.TemporaryDirectory(dir=ROOT / BUILD) as work:
            unpack("stages", "1.3", pathlib.Path(work, "stages"))
            # The name was free until kit 1.16, and the kit must not call this.
            pathlib.Path(work, "stages/11-transactions/mine.c").write_text(
                "void await_txn_group(void);\n"
                "void await_txn_group(void) { __builtin_trap(); }\n")
            make("node-transactions.so", f"STAGES={work}/stages",
                 f"OUT={work}/out")
            for scenario in (all_older, none_older):
                result = trial.run_sim(trial.Trial(
                    spec=scenario.conclave_test, name=scenario.__name__,
                    stack=results.OWN, binary=today, proxy=sim, seed=1,
                    replay="none",
                    raft=True, sanitized=False, trace=False, world=SIM,
                    guests=(pathlib.Path(work, "out/node-transactions.so"),)))
                self.assertTrue(result.passed,
                                (result.name, result.observed))

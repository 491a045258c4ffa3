"""SHARD JOIN and SHARD LEAVE, their oracle, and the history of the maps."""

import itertools
import random
import unittest

from conclave import test
from conclave.course import discover, results
from conclave.engine import trial
from sim_world import ROOT, holds, reference

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding._map_history import _MAPS  # noqa: E402
from conclave_lab_10_sharding._plans import _fewest_moves  # noqa: E402
from conclave_lab_10_sharding.controller import FIVE  # noqa: E402
from conclave_lab_10_sharding.words import (  # noqa: E402
    ALONE, key_in, map_of, says)
from conclave_lab_11_transactions.words import votes_yes  # noqa: E402

DEPLOYED = {**ALONE, "pre_vote": 1}


async def is_refused(c, error, *words):
    """The request returns an error, and leaves the map as it is."""
    before = await map_of(c, 5)
    reply = await c.cmd(4, "SHARD", *words, timeout_s=600)
    c.check(str(reply).startswith(error), expected=f"{words} returns {error}",
            observed=repr(reply))
    after = await map_of(c, 5)
    c.check(after == before, expected=str(before), observed=str(after))


@test("Bad requests change nothing", points=1, groups=FIVE, config=DEPLOYED)
async def bad_requests(c):
    """The arguments are no groups, or name the last serving group."""
    for verb, words in itertools.product(("JOIN", "leave"), (
            [0], [6], [17], [2 ** 32 + 2], [-1], ["two"], [2, 6], [""],
            ["WITHIN", 100], [2, "WITHIN"], [2, "WITHIN", "soon"])):
        await is_refused(c, "ERR SHARD JOIN|LEAVE group", verb, *words)
    await is_refused(c, "ERR wrong number of arguments", "JOIN")
    await is_refused(c, "ERR at least one group", "LEAVE", 1, 2)


@test("A change needs its groups", points=1, groups=FIVE, config=DEPLOYED)
async def silent_groups(c):
    """A joining, a leaving, a staying or the map's group is down."""
    await says(c, 4, b"OK", "SHARD", "JOIN", 2, 3)
    await says(c, 4, b"OK", "SHARD", "LEAVE", 3)
    await c.kill(3)
    await is_refused(c, "CLUSTERDOWN replica group 3", "JOIN", 3)
    await says(c, 4, b"OK", "SHARD", "LEAVE", 3)
    await c.kill(2)
    for words in ("LEAVE", 2), ("LEAVE", 1), ("JOIN", 5):
        await is_refused(c, "CLUSTERDOWN replica group 2", *words)
    await c.kill(1)
    reply = await c.cmd(4, "SHARD", "JOIN", 5, timeout_s=600)
    c.check(str(reply).startswith("CLUSTERDOWN replica group 1"),
            expected="a refusal", observed=repr(reply))


@test("Locks move in a change", points=1, groups=FIVE, config=DEPLOYED)
async def locked_shard(c):
    """A transaction is prepared before its group leaves, and ends after."""
    key = key_in(3)
    await votes_yes(c, 3, 1, ["SET", key, "new"])
    await says(c, 4, b"OK", "SHARD", "JOIN", 2)
    await says(c, 4, b"OK", "SHARD", "LEAVE", 1)
    await says(c, 4, b"COMMITTED", "TXN", "END", 3, 1, 7, "COMMIT")
    await says(c, 2, b"new", "GET", key)


@test("made", points=1, groups=FIVE, config=ALONE)
async def fails_after_changes(c):
    """Two changes succeed, and then a check about the maps fails."""
    await says(c, 4, b"OK", "SHARD", "JOIN", 2, 3)
    await says(c, 5, b"OK", "SHARD", "LEAVE", 1, 3)
    await says(c, 2, b"OK", "SET", "unrelated", 1)
    c.check(False, expected="nothing", observed="a failure", subject=_MAPS)


def fewest_by_search(before, groups):
    """Tries every balanced placement."""
    moves = []
    for after in itertools.product(groups, repeat=len(before)):
        counts = [after.count(group) for group in groups]
        if max(counts) - min(counts) <= 1:
            moves.append(sum(old != new for old, new in zip(before, after)))
    return min(moves)


class JoinAndLeave(unittest.TestCase):
    def test_the_oracle_agrees_with_an_exhaustive_search(self):
        rng = random.Random(1)
        for _ in range(60):
            before = rng.choices(range(1, 6), k=rng.randint(4, 6))
            groups = set(rng.sample(range(1, 6), rng.randint(1, 4)))
            self.assertEqual(_fewest_moves(before, groups),
                             fewest_by_search(before, groups),
                             (before, groups))

    def test_the_commands_in_a_deployed_configuration(self):
        for scenario in bad_requests, silent_groups, locked_shard:
            holds(self, "transactions", scenario, [1])

    def test_a_failure_shows_the_history_of_the_maps(self):
        sim, code = reference(lab="sharding")
        result = trial.run_sim(trial.Trial(
            spec=fails_after_changes.conclave_test, name="sharding/made",
            stack=results.OWN, binary=code, proxy=sim, seed=1, replay="none",
            raft=True, sanitized=False, trace=False, world="sim"))
        self.assertEqual(result.evidence.history[0], "of the maps:")
        events = [line.partition(" s  ")[2].partition(" (sent")[0]
                  for line in result.evidence.history[1:]]
        self.assertEqual(events, [
            "node 4 writes map 2: 10 moves, to 6+5+5 shards in groups 1-3 "
            "-> done",
            "node 4 marks map 2 as finished",
            "node 4: SHARD JOIN 2 3 -> 'OK'",
            "node 5 writes map 3: 11 moves, to 16 shards in group 2 -> done",
            "node 5 marks map 3 as finished",
            "node 5: SHARD LEAVE 1 3 -> 'OK'"])

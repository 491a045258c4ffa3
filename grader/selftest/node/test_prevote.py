"""PreVote and CheckQuorum (handout/node/boot_prevote.h): leaders stay when they
should, and go when they should."""

import re
import unittest

from conclave import Method, test
from conclave.course import discover, results
from conclave.course.spec import SIM
from conclave.engine import trial
from sim_world import BUILD, ROOT, make, reference

discover.load_all(ROOT / "labs", ["election"])
from conclave_lab_2_election.words import (
    agree, campaigns, others, top_term)

SLOW = 13
STAYS = {"heartbeat_ms": 50, "election_min_ms": 250, "election_max_ms": 500,
         "rpc_timeout_ms": 40, "pre_vote": 1}


@test("A partitioned follower does not depose the leader", points=1, nodes=3,
      config=STAYS)
async def returns_quietly(c):
    """A follower is isolated for ten election timeouts and then reconnected.
    Next, only the leader's messages to that follower are dropped."""
    leader, term = await agree(c)
    lonely = c.rng.choice(others(c, leader))
    await c.isolate(lonely)
    await c.sleep(5_000)
    await c.heal()
    await c.sleep(1_000)
    await c.cut_one_way(leader, lonely)
    await c.sleep(5_000)
    c.check(not [one for one in campaigns(c, lonely) if one > term],
            expected="no election starts unless a majority would grant its votes",
            observed=f"node {lonely} asked for votes in terms "
                     f"{campaigns(c, lonely)}")
    c.check(top_term(c) == term, expected=f"term {term}, as before",
            observed=f"term {top_term(c)}")


@test("A leader that receives no replies steps down", points=1, nodes=3, config=STAYS)
async def gives_way(c):
    """The followers receive the leader's heartbeats, but their replies are
    dropped. They must elect a new leader."""
    leader, term = await agree(c)
    for other in others(c, leader):
        await c.cut_one_way(other, leader)
    await agree(c, others(c, leader), above_term=term)


@test("A leader that dies is replaced", points=1, nodes=5, config=STAYS)
async def is_replaced(c):
    """The leader is killed three times. Each time, it restarts with its disk
    intact after a new leader is elected."""
    term = 0
    for _ in range(3):
        leader, term = await agree(c, above_term=term)
        await c.kill(leader)
        await agree(c, others(c, leader), above_term=term)
        await c.restart(leader)


@test("A node with an outdated log starts no election", points=1, nodes=3,
      config=STAYS, logs={1: [1], 2: [1, 2], 3: [1, 2]}, start=False)
async def short_log_waits(c):
    """Only nodes 1 and 2 run. Node 1 lacks an entry, so node 2 must win
    without node 1 requesting a vote."""
    await c.start(1)
    await c.start(2, rate=0.25)  # Node 1's first poll only teaches it the term.
    await agree(c, [1, 2])
    c.check(not campaigns(c, 1),
            expected="node 1 requests no votes, because it cannot win",
            observed=f"it requested votes in terms {campaigns(c, 1)}")


@test("A voter does not depose the candidate that it has just elected", points=1,
      nodes=5, config={**STAYS, "heartbeat_ms": 120, "rpc_timeout_ms": 110})
async def voter_waits(c):
    """Links take 30 ms, so a RequestVote often arrives during a node's own poll.
    The leader is killed eight times."""
    await c.link("*", "*", delay_ms=30)
    term = 0
    for _ in range(8):
        leader, term = await agree(c, above_term=term)
        await c.kill(leader)
        await agree(c, others(c, leader), above_term=term)
        await c.restart(leader)
    voted_us = {}
    for frame in c.frames:
        if frame.method != Method.REQUEST_VOTE or not frame.msg:
            continue
        if frame.msg.get("granted"):
            voted_us[frame.frm] = frame.time_us
        elif frame.type == "REQUEST" and frame.frm in voted_us:
            waited_ms = (frame.time_us - voted_us[frame.frm]) // 1000
            c.check(waited_ms >= STAYS["election_min_ms"],
                    expected="a vote is followed by a whole election timeout",
                    observed=f"node {frame.frm} campaigned after {waited_ms} ms")


@test("An isolated leader stays for step_down_ms", points=1, nodes=3,
      config={**STAYS, "step_down_ms": 5_000})
async def stays_as_configured(c):
    """The leader is isolated, and asked for its role before and after that time."""
    leader, _ = await agree(c)
    await c.isolate(leader)
    for wait_ms, wanted in (4_500, b"leader"), (2_500, b"follower"):
        await c.sleep(wait_ms)
        role = (await c.cmd(leader, "STATUS"))[1]
        c.check(role == wanted, expected=str(wanted), observed=str(role))


SCENARIOS = (returns_quietly, gives_way, is_replaced, short_log_waits, voter_waits,
             stays_as_configured)
PREVOTE = ROOT / "handout" / "node" / "boot_prevote.c"

# Mistakes in that file: what stands there, what stands there instead, and the
# scenario that must fail, whatever the seed. The stage is the kit's: no patch of
# solution/bugs reaches it.
BUGS = {
    "a poll ignores a vote": (
        "raft.current_term == term && raft.voted_for == voted_for",
        "(term || voted_for || true)", voter_waits),
    "a voter ignores its current leader": (
        "!has_leader() && is_up_to_date",
        "(!has_leader() || true) && is_up_to_date", returns_quietly),
    "a voter never times out its leader": (
        "node_now_us() - heard_us < quiet_us", "quiet_us > 0", is_replaced),
    "a voter skips the log check": (
        "is_up_to_date(&args);", "(is_up_to_date(&args) || true);",
        short_log_waits),
    "a node campaigns after a failed PreVote": (
        "await_poll(false, CANDIDATE_ASKS) &&",
        "(await_poll(false, CANDIDATE_ASKS) || true) &&", returns_quietly),
    "a PreVote raises the term of the receiver": (
        "    put_vote_reply(", "    election_saw_term(args.term);\n"
        "    put_vote_reply(", returns_quietly),
    "a leader without a majority stays": (
        "election_saw_term(term + 1);", "", gives_way),
}


class Prevote(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not (ROOT / "solution").is_dir():
            raise unittest.SkipTest("solution/ is missing")
        cls.sim, cls.code = reference()

    def planted(self, name):
        """A node with one of the mistakes."""
        old, new, _ = BUGS[name]
        text = PREVOTE.read_text()
        self.assertEqual(text.count(old), 1, f"{name}: {old}")
        folder = f"{BUILD}/release/prevote/{name.replace(' ', '-')}"
        (ROOT / folder).mkdir(parents=True, exist_ok=True)
        (ROOT / folder / PREVOTE.name).write_text(text.replace(old, new))
        parts = re.search(r"election\.app := ((?:.*\\\n)*.*)", (
            ROOT / "labs" / "2-election" / "lab.mk").read_text()).group(1)
        parts = parts.replace("\\\n", " ").replace(
            f"node/{PREVOTE.name}", f"../{folder}/{PREVOTE.name}")
        make("node-election.so", f"OUT={folder}", "STAGES=solution",
             f"--eval=override election.app := {parts}")
        return ROOT / folder / "node-election.so"

    def outcome(self, function, seed, code=None):
        """How a scenario ends in the simulated world."""
        name = f"election/{function.conclave_test.name}"
        return trial.run_sim(trial.Trial(
            spec=function.conclave_test, name=name, stack=results.OWN,
            binary=code or self.code, proxy=self.sim, seed=seed,
            replay="none", raft=True, sanitized=False, trace=False, world=SIM))

    def test_holds_in_the_simulated_world(self):
        for function in SCENARIOS:
            for seed in range(1, 11):
                result = self.outcome(function, seed)
                self.assertTrue(result.passed, f"{result.name}, seed {seed}: "
                                f"{result.expected}, {result.observed}")

    def test_mistakes_are_found(self):
        for name, (_, _, function) in BUGS.items():
            code = self.planted(name)
            for seed in range(1, 4):
                with self.subTest(bug=name, seed=seed):
                    self.assertFalse(self.outcome(function, seed, code).passed)

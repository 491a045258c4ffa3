"""Lab 2: checks without points.

Each check needs only the code up to its step in tasks.ini. Before a node can
hold elections, the command ASSUME gives it a role and a vote.
"""

from __future__ import annotations

import functools
from typing import Any

from conclave import Cluster, Method
from conclave.common.failure import shows_harm
from conclave.common.tolerance import TOLERANCE_MS
from conclave.language._durations import WIDTH_HINT, long_durations_ms, suspend
from conclave.observed.frames import OUTCOMES, encode_request

from . import compacted
from .causes import HINT, test
from .timer import _check_long_overdue
from .voter import LOG, SLOW_STORE, _check_term_of_vote, ask_during_syncs
from .words import (ALL, CALM, CANDIDATES, DURABLE, FOLLOWERS, LOG_CHECK,
                    OF_FIVE, PATIENT, SAFETY, SPLIT, VOTE_1, VOTE_2, campaigns,
                    check_vote, heartbeats, requests, sit, term_of)

_voter = functools.partial(test, part="A", points=0, graded=False,
                           peers=[2, 3], config=CALM)
_candidate = functools.partial(_voter, part="B", config=PATIENT)
_ROLES = ("follower", "candidate", "leader")  # in the order of enum role
_NO_NODE = -1
_FIELDS = {"term": "raft.current_term", "role": "raft.role",
           "leader": "raft.leader", "voted_for": "raft.voted_for"}
# Timeouts are almost equal, so a test knows when the next election is due.
_STEADY = {"heartbeat_ms": 500, "rpc_timeout_ms": 490,
           "election_min_ms": 1000, "election_max_ms": 1100}


async def _assume(c: Cluster, role: str) -> None:
    vote = 2 if role == "follower" else 1
    with c.story.quiet():
        await c.cmd(1, "ASSUME", _ROLES.index(role), vote)
    c.note(f"the test makes node 1 a {role} that has voted for node {vote}")


def _value_text(name: str, value: Any) -> str:
    if name not in ("leader", "voted_for"):
        return str(value).upper()
    return "NO_NODE" if value == _NO_NODE else f"node {value}"


async def _check_state(c: Cluster, hint: str, **wanted: Any) -> None:
    """Compares some of node 1's term, role, leader and voted_for."""
    with c.story.quiet():
        state = dict(await c.status(1), voted_for=await c.cmd(1, "VOTEDFOR"))
    for name, value in wanted.items():
        with shows_harm(value == "follower" and state[name] == "leader"):
            c.check(state[name] == value, node=1, hint=hint,
                    expected=f"{_FIELDS[name]} is {_value_text(name, value)}",
                    observed=f"it is {_value_text(name, state[name])}")


@_voter("Only a higher term resets the role and the vote", needs="adopts_term",
        rule=ALL)
async def term_resets_role(c: Cluster) -> None:
    """In each role, the node sees an equal, an older and a higher term."""
    await sit(c, 2, 3)
    await c.cmd(1, "SAWTERM", 1)
    for term, role in enumerate(_ROLES, 1):
        await _assume(c, role)
        vote = 2 if role == "follower" else 1
        for seen in term, term - 1:
            await c.cmd(1, "SAWTERM", seen)
            await _check_state(
                c, "Change nothing for an equal or an older term.", role=role,
                voted_for=vote,
                leader=_NO_NODE if role == "candidate" else vote)
        await c.cmd(1, "SAWTERM", term + 1)
        await _check_state(c, "For a higher term, call both set_vote and "
                           "set_role with NO_NODE, in every role.",
                           term=term + 1, voted_for=_NO_NODE, role="follower",
                           leader=_NO_NODE)


@_voter("The rules for a vote are the same in every role",
        needs="grants_a_vote", rule=VOTE_2)
async def every_role_votes(c: Cluster) -> None:
    """The node is asked for a vote in an older term. Then, in each role, it
    is asked in its own term and in the next."""
    two, three = await sit(c, 2, 3)
    for term, role in zip((10, 20, 30), _ROLES):
        await two.append(term)
        check_vote(c, await three.ask_vote(term - 1), False, term,
                   "the request's term is older than node 1's", VOTE_1)
        await _assume(c, role)
        check_vote(c, await three.ask_vote(term), False, term,
                   "node 1 has voted in this term", VOTE_2)
        check_vote(c, await three.ask_vote(term + 1), True, term + 1,
                   "a new term frees the vote", ALL,
                   "Call election_saw_term before may_vote_for.")


@_voter("A reply to RequestVote is true even if requests overlap",
        config=SLOW_STORE, needs="grants_a_vote", rule=VOTE_2)
async def vote_keeps_its_term(c: Cluster) -> None:
    """A request of a higher term arrives while a vote is being synced."""
    await _check_term_of_vote(c, *await sit(c, 2, 3))


@_voter("No reply shows what a crash can undo", needs="grants_a_vote",
        rule=DURABLE, seeds=2)
async def replies_are_durable(c: Cluster) -> None:
    """Requests overlap on a slow disk, which finally fails. No reply may show
    a term or a vote that is not durable."""
    await ask_during_syncs(c, await sit(c, 2, 3))


@_voter("A malformed RequestVote fails", needs="grants_a_vote",
        rule="labs/2-election/README.md, Task 2")
async def malformed_request_fails(c: Cluster) -> None:
    """A request lacks its last byte."""
    two, _ = await sit(c, 2, 3)
    whole = encode_request(Method.REQUEST_VOTE, term=2, candidate=2)
    await two.ask_on.send("REQUEST", Method.REQUEST_VOTE, 1, whole[:-1])
    outcome = OUTCOMES.get((await two.outcome_of(1))["outcome"], "unknown")
    c.check(outcome == "RPC_FAILED", observed=f"the outcome is {outcome}",
            expected="RPC_FAILED for a request that does not decode")


@_voter("A voter compares logs correctly after its log is compacted",
        logs={1: LOG}, needs="logs_behind_refused", rule=LOG_CHECK)
async def voter_without_entries(c: Cluster) -> None:
    """The log ends with entry 3 of term 2, and the test compacts it. In each
    role, the node is asked by a candidate whose last term is 1."""
    two, _ = await sit(c, 2, 3)
    await c.cmd(1, "COMPACT")
    for term, role in enumerate(_ROLES, 10):
        await _assume(c, role)
        check_vote(c, await two.ask_vote(term, 9, 1), False, term,
                   "node 1's last entry has term 2", LOG_CHECK, compacted.HINT)


@_candidate("A node becomes a candidate after each random timeout",
            config=dict(_STEADY, election_max_ms=2000), rule=SPLIT)
async def times_out(c: Cluster) -> None:
    """No peer leads or votes, and the wall clock jumps back. The test watches
    the node's term for twelve timeouts. Then the node is paused for about an
    hour."""
    two, _ = await sit(c, 2, 3)
    await _assume(c, "follower")
    await c.jump_wall(1, -3_600_000)
    low, high = c.config["election_min_ms"], c.config["election_max_ms"]
    poll_ms, lengths = TOLERANCE_MS, []
    for term in range(1, 13):
        start_ms = c.now_ms()
        with c.story.quiet():
            while (await c.status(1))["term"] < term:
                c.check(c.now_ms() - start_ms < high + 2 * poll_ms,
                        expected=f"node 1 starts term {term} within {high} ms",
                        observed=f"it is still in term {term - 1}",
                        hint="Measure time with node_now_us. After the "
                             "deadline, await_timeout returns OK, also for a "
                             "candidate, and start_campaign raises the term.")
                await c.sleep(poll_ms)
        lengths.append(round(c.now_ms() - start_ms))
        c.check(lengths[-1] > low - 2 * poll_ms, hint=HINT,
                expected=f"a timeout of at least {low} ms",
                observed=f"term {term} started after about {lengths[-1]} ms")
        await _check_state(c, "start_campaign calls set_vote and set_role.",
                           term=term, role="candidate", voted_for=1,
                           leader=_NO_NODE)
        # Without this request, the rule "stands" would expect RequestVotes.
        await two.send(Method.REQUEST_VOTE, term=term, candidate=2)
    c.check(max(lengths) - min(lengths) > 1.5 * poll_ms,
            expected=f"timeouts vary between {low} and {high} ms",
            observed=f"they all took about {lengths[-1]} ms",
            hint="Choose a new random timeout in every restart_timer.")
    await _check_long_overdue(c)
    term = (await c.status(1))["term"]
    await two.send(Method.REQUEST_VOTE, term=term, candidate=2)
    await c.sleep(high + TOLERANCE_MS)
    c.check((await c.status(1))["term"] > term, hint=WIDTH_HINT,
            expected="node 1 still times out after two hours of uptime",
            observed=f"it stays in term {term}")


@_candidate("A candidate syncs its term and its vote", config=_STEADY,
            rule=DURABLE)
async def candidate_syncs(c: Cluster) -> None:
    """The node crashes half a second after it has become a candidate."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"] + 500)
    await c.restart(1)
    await sit(c, 2, 3)
    await _check_state(c, "Spawn a coroutine that calls await_store_sync.",
                       term=1, voted_for=1)


@_candidate("A candidate syncs in every election", needs="candidate_syncs",
            config=dict(_STEADY, store_sync_ms=1300), rule=DURABLE)
async def every_election_syncs(c: Cluster) -> None:
    """A sync takes longer than a timeout. The node crashes when it has had
    time for the syncs of two elections."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"])
    term = 1
    with c.story.quiet():
        while term < 2 and c.now_ms() < 5000:
            await c.sleep(TOLERANCE_MS)
            term = (await c.status(1))["term"]
    # The first sync needs up to 300 ms more, and the second follows it.
    await c.sleep(c.config["store_sync_ms"] + 500)
    await c.restart(1)
    await sit(c, 2, 3)
    found = (await c.status(1))["term"]
    c.check(found >= 2, expected="node 1 remembers its election in term 2",
            observed=f"it restarted in term {found}",
            hint="Each election needs a sync that starts after its vote.")


@_candidate("A candidate that steps down during its sync requests no votes",
            config=dict(_STEADY, store_sync_ms=400), needs="stands",
            rule="labs/2-election/README.md, Task 4c")
async def steps_down_in_sync(c: Cluster) -> None:
    """The node sees a higher term while it syncs its own vote."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"] + 2 * TOLERANCE_MS)
    await c.cmd(1, "SAWTERM", 5)
    await c.sleep(c.config["store_sync_ms"] + TOLERANCE_MS)
    c.check(not campaigns(c, 1), observed="it sent RequestVote",
            expected="node 1, which is a follower now, requests no votes",
            hint="Check the role and the term again after the sync.")


@_candidate("A candidate asks every peer", ids=[0, 1, 15], peers=[0, 15],
            config=dict(_STEADY, rpc_timeout_ms=50), logs={1: LOG},
            needs="stands", rule=CANDIDATES + " 1")
async def every_peer_asked(c: Cluster) -> None:
    """The peers have the ids 0 and 15, and refuse their votes. The term
    needs more than 32 bits."""
    seats, term = await sit(c, 0, 15), 1 << 32
    await seats[0].ask_vote(term, 0, 0)
    wanted = {"term": term + 1, "candidate": 1, "last_log_index": len(LOG),
              "last_log_term": LOG[-1]}
    for seat in seats:
        await c.until(lambda: any(one.to == seat.id for one in
                                  requests(c, Method.REQUEST_VOTE)),
                      what=f"node 1 requests node {seat.id}'s vote", limit_s=2,
                      hint="Ids start at 0 and can have gaps. Terms have 64 "
                           "bits.")
        request = await seat.asked_for_vote()
        for name, value in wanted.items():
            found = (request.msg or {})[name]
            c.check(found == value, expected=f"a request with {name} {value}",
                    observed=f"{name} is {found}",
                    hint="Fill in all four fields, after you raise the term.")
        await seat.refuse(request)


@_candidate("A candidate whose sync fails requests no votes", needs="stands",
            rule=DURABLE)
async def own_sync_fails(c: Cluster) -> None:
    """Every sync fails."""
    await sit(c, 2, 3)
    await c.disk.set(1, fail=1)
    c.may_give_up(1)
    await c.sleep(2 * c.config["election_max_ms"])
    c.check(not campaigns(c, 1), expected="no RequestVote",
            observed="node 1 sent one",
            hint="Ask the peers only if await_store_sync returned OK.")


@_candidate("Refusals lose an election, and a majority wins the next",
            config=_STEADY, needs="stands", rule=CANDIDATES + " 2")
async def wins_once(c: Cluster) -> None:
    """Both peers refuse after 400 ms. In the next term, node 2 grants its
    vote, and later node 3 does too."""
    two, three = seats = await sit(c, 2, 3)
    asked = [await seat.asked_for_vote() for seat in seats]
    await c.sleep(400)
    for seat, request in zip(seats, asked):
        await seat.refuse(request)
    await c.sleep(100)
    await _check_state(c, "A candidate that has lost keeps its vote, and "
                       "waits for its next timeout.", term=1, voted_for=1)
    await c.sleep(c.config["election_max_ms"] - 400)
    await _check_state(c, "A lost election leaves the timer running.", term=2)
    for seat in two, three:
        await seat.grant(await seat.asked_for_vote())
        await c.sleep(100)
        await _check_state(c, "The node's own vote and one more are a "
                           "majority of three.", role="leader", leader=1)
    count = sum(one.to == 2 for one in heartbeats(c, 0))
    c.check(count == 1, expected="the new leader sends node 2 one heartbeat",
            observed=f"it sent {count}",
            hint="Call replication_lead once, after set_role.")


@_candidate("A vote that arrives after its election wins nothing",
            config=dict(_STEADY, store_sync_ms=800), needs="stands",
            rule=SAFETY)
async def votes_come_too_late(c: Cluster) -> None:
    """The disk is slow, so the next election starts while a call is in flight.
    That call then brings a vote."""
    two, _ = await sit(c, 2, 3)
    request = await two.asked_for_vote()
    await c.sleep(400)
    await two.grant(request)
    c.note(f"node 2 grants its vote for term {term_of(request)}")
    await c.sleep(900)
    status = await c.status(1)
    c.check(status["role"] != "leader" or status["term"] == term_of(request),
            expected="node 1 leads no term in which it lacks a majority",
            observed=f"it leads term {status['term']}",
            hint="Count each vote only in its own election. After each "
                 "wait, check that the node is still a candidate of that "
                 "term.")


@_candidate("A higher term does not restart a follower's timer",
            config=_STEADY, logs={1: LOG}, needs="stands",
            rule=FOLLOWERS + " 2")
async def timer_keeps_running(c: Cluster) -> None:
    """A candidate steps down. Half a timeout later, it refuses a vote in term
    10."""
    two, _ = await sit(c, 2, 3)
    await two.asked_for_vote()
    await two.ask_vote(9, 0, 0)
    await c.sleep(500)
    await two.ask_vote(10, 0, 0)
    await c.sleep(c.config["election_max_ms"] - 400)
    await _check_state(c, "The next election is overdue. A higher term alone "
                       "must not restart a follower's timer.", term=11)


@_candidate("The only node wins without a reply", nodes=1, peers=[],
            config=_STEADY, rule=CANDIDATES + " 2")
async def wins_alone(c: Cluster) -> None:
    """The cluster has one node."""
    await c.sleep(c.config["election_max_ms"] + 300)
    await _check_state(c, "The node's own vote can be a majority.",
                       role="leader")


@_candidate("Three of five votes win, and two do not", **OF_FIVE,
            config=_STEADY, needs="wins_once", rule=CANDIDATES + " 2")
async def wins_among_five(c: Cluster) -> None:
    """Node 4 refuses its vote, and the call to node 5 fails. Then nodes 2 and
    3 grant their votes, one after the other."""
    two, three, four, five = await sit(c, 2, 3, 4, 5)
    await four.refuse(await four.asked_for_vote())
    await five.fail(await five.asked_for_vote())
    c.note("node 4 refuses its vote, and node 5 replies with an error")
    await c.sleep(50)
    await _check_state(c, "The other two peers can still elect this node.",
                       role="candidate")
    for seat, role in (two, "candidate"), (three, "leader"):
        await seat.grant(await seat.asked_for_vote())
        c.note(f"node {seat.id} grants its vote")
        await c.sleep(100)
        await _check_state(c, "A majority of five is three, including the "
                           "candidate.", role=role)


@_candidate("A leader starts no election, however long it leads", nodes=1,
            peers=[], config=_STEADY, needs="wins_alone",
            rule="labs/2-election/README.md, Task 5b")
async def leads_for_hours(c: Cluster) -> None:
    """The only node leads for two hours."""
    await c.sleep(2 * c.config["election_max_ms"])
    for duration_ms in long_durations_ms(c):
        await suspend(c, 1, duration_ms)
        await c.sleep(2 * c.config["election_max_ms"])
    await _check_state(c, "Check the role when the timer expires.", term=1)


@_candidate("A deposed leader waits before it starts an election",
            config=_STEADY, needs="majority_wins",
            rule="labs/2-election/README.md, Task 5b")
async def deposed_leader_waits(c: Cluster) -> None:
    """Node 1 leads for longer than any timeout, and then sees a higher term.
    A timer that keeps restarting in a leader can expire soon by chance, so
    the test tries leaderships of four lengths."""
    two, _ = await sit(c, 2, 3)
    term = 0
    for led_ms in range(2200, 3200, 250):
        term = term_of(await two.elect(term)) + 1
        await c.sleep(led_ms)
        await c.cmd(1, "SAWTERM", term)
        await c.sleep(500)
        if (await c.status(1))["term"] == term:
            return
    c.check(False, expected="after it steps down, node 1 waits for an "
                            "election timeout, which is about 1000 ms",
            observed="four times, it started an election within 500 ms",
            hint="The deadline from before the leadership has long passed. "
                 "A deposed leader needs a new one.")


@_candidate("A deposed leader's timer runs again", needs="majority_wins",
            rule=FOLLOWERS + " 2")
async def timer_resumes(c: Cluster) -> None:
    """Node 1 leads for longer than any timeout, then sees a higher term."""
    two, three = await sit(c, 2, 3)
    term = term_of(await two.elect()) + 5
    await c.sleep(2 * c.config["election_max_ms"])
    await three.ask_vote(term)
    await c.until(lambda: max(campaigns(c, 1)) > term, limit_s=0.8,
                  what="node 1 starts another election",
                  hint="A leader waits inside await_timeout. Returning an "
                       "error would end the timer forever.")


@_candidate("A heartbeat leaves the vote alone", needs="stands", rule=VOTE_2)
async def heartbeat_keeps_vote(c: Cluster) -> None:
    """A candidate hears from the leader of its own term."""
    two, _ = await sit(c, 2, 3)
    await two.append(term_of(await two.asked_for_vote()))
    await _check_state(c, "election_heard_leader changes the role, the leader "
                       "and the timer, but not the vote.",
                       role="follower", leader=2, voted_for=1)

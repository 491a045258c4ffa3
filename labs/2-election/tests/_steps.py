"""Lab 2: step checks for the voter's steps, and shared helpers.

Each check needs only the code up to its step in tasks.ini. Before a node can
hold elections, the command ASSUME gives it a role and a vote.
"""

from __future__ import annotations

import functools
from typing import Any

from conclave import OUTCOMES, Cluster, Method, encode_request, shows_harm

from . import compacted
from .causes import test
from .voter import LOG, SLOW_STORE, _check_term_of_vote, ask_during_syncs
from .words import (ALL, CALM, DURABLE, LOG_CHECK, PATIENT, VOTE_1, VOTE_2,
                    check_vote, sit)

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
        needs="grants_a_vote", rule=VOTE_2,
        explains=("log-check", "vote-once"))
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
        rule=DURABLE, seeds=2, explains="durable")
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
        logs={1: LOG}, needs="logs_behind_refused", rule=LOG_CHECK,
        explains="log-check")
async def voter_without_entries(c: Cluster) -> None:
    """The log ends with entry 3 of term 2, and the test compacts it. In each
    role, the node is asked by a candidate whose last term is 1."""
    two, _ = await sit(c, 2, 3)
    await c.cmd(1, "COMPACT")
    for term, role in enumerate(_ROLES, 10):
        await _assume(c, role)
        check_vote(c, await two.ask_vote(term, 9, 1), False, term,
                   "node 1's last entry has term 2", LOG_CHECK, compacted.HINT)

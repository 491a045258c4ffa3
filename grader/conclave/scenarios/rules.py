"""All the rules that a scenario has violated so far."""

from __future__ import annotations

import itertools
from typing import Iterator

from ..common.failure import Failure
from ..observed.raft_state import RaftState
from ..observed.record import Violation
from . import as_test, history
from .network import last_index, term_at
from .player import Player


def _leaders(player: Player) -> dict[tuple[int, int], RaftState]:
    """Each leader's first state, by node and term, the earliest first."""
    leaders: dict[tuple[int, int], RaftState] = {}
    for node, state in player.net.history:
        if state.role == "leader":
            leaders.setdefault((node, state.term or 0), state)
    return leaders


def _entries(player: Player,
             until: str) -> dict[tuple[int, int], tuple[int, int]]:
    """The index and term of each entry that a node's `commit` or `applied` has
    covered, with the first such node and its term at that time."""
    entries: dict[tuple[int, int], tuple[int, int]] = {}
    for node, state in player.net.history:
        end = getattr(state, until) or 0
        for first, last, term in state.log:
            for index in range(first, min(last, end) + 1):
                entries.setdefault((index, term), (node, state.term or 0))
    return entries


def _two_leaders(player: Player) -> Iterator[Violation]:
    members = player.c.spec.members
    first: dict[tuple[int, int], int] = {}
    for node, term in _leaders(player):
        other = first.setdefault((members[node].group, term), node)
        if other != node:
            yield Violation(
                0, node, "election-safety", "a term has at most one leader",
                f"nodes {other} and {node} have both led term {term}")


def _lost_entries(player: Player) -> Iterator[Violation]:
    committed = _entries(player, "commit")
    for (leader, led), state in _leaders(player).items():
        for (index, term), (node, since) in committed.items():
            if since < led and (index > last_index(state)
                                or term_at(state, index) not in (None, term)):
                yield Violation(
                    0, leader, "leader-completeness",
                    "every later leader has each committed entry",
                    f"node {node} committed entry {index} of term {term}, but "
                    f"node {leader} became the leader of term {led} without "
                    "it")


def _different_entries(player: Player) -> Iterator[Violation]:
    first: dict[int, tuple[int, int]] = {}
    for (index, term), (node, _) in _entries(player, "applied").items():
        other, known = first.setdefault(index, (node, term))
        if known != term:
            yield Violation(
                0, node, "state-machine-safety",
                "all nodes apply the same entry at each index",
                f"at index {index}, node {other} applied an entry of term "
                f"{known}, and node {node} applied one of term {term}")


# The simulator sees a leader only when it sends, and cites frames. These
# checks use the states that the picture shows, and the picture's words.
_VISIBLE = {"election-safety": _two_leaders,
            "leader-completeness": _lost_entries,
            "state-machine-safety": _different_entries}


def violations(player: Player) -> list[Violation]:
    """Those of the scenario's watched rule come first."""
    found = as_test.violations(player)
    watched = player.scenario.watched_rule
    if watched in _VISIBLE and not player.c.spec.groups:
        found = [*itertools.islice(_VISIBLE[watched](player), 1), *found]
    if player.scenario.profile.has_raft and \
            all(one.rule != "election-safety" for one in found):
        found += itertools.islice(_two_leaders(player), 1)
    found += [Violation(
        0, one.frm, "match-true",
        "a follower acknowledges only entries that are in its log",
        f"node {one.frm} acknowledged an entry to node {one.to}"
        + (f" in frame {one.n}" if watched != "match-true" else "")
        + ", after a newer leader had replaced it",
        frames=(one.n,) if watched != "match-true" else ())
        for one in player.net.false_replies[:1]]
    for rule in player.scenario.profile.lab.rules:
        breach = rule.judge(player.c)
        if breach:
            found.append(Violation(
                0, breach.node or 0, rule.name, breach.expected, breach.seen
                + "".join(f" (frame {one})" for one in breach.frames[:2]),
                frames=tuple(breach.frames)))
    try:
        found += history.violations(player)
    except Failure as failure:  # No store gives such a reply.
        found.append(Violation(0, 0, history.RULE, failure.expected,
                               failure.observed))
    return sorted(found, key=lambda one: one.rule != watched)

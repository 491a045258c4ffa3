"""All the rules that a scenario has violated so far."""

from __future__ import annotations

from typing import List

from ..common.failure import Failure
from ..observed.record import Violation
from . import as_test, history
from .player import Player


def _two_leaders(player: Player) -> List[Violation]:
    """The simulator's own check sees a leader only when it sends."""
    members = player.c.spec.members
    leaders = [(node, state.term) for node, state in player.states.items()
               if state.role == "leader"]
    return [Violation(0, other, "election-safety",
                      f"at most one node leads term {term}",
                      f"nodes {one} and {other} both lead it")
            for one, term in leaders for other, same in leaders
            if one < other and term == same
            and members[one].group == members[other].group][:1]


def violations(player: Player) -> List[Violation]:
    """Those of the scenario's watched rule come first."""
    found = as_test.violations(player)
    if player.scenario.profile.has_raft and \
            all(one.rule != "election-safety" for one in found):
        found += _two_leaders(player)
    found += [Violation(
        0, one.frm, "match-true",
        "a follower acknowledges only entries that are in its log",
        f"node {one.frm} acknowledged an entry to node {one.to} in frame "
        f"{one.n}, after a newer leader had replaced it")
        for one in player.net.false_replies[:1]]
    for rule in player.scenario.profile.lab.rules:
        breach = rule.judge(player.c)
        if breach:
            found.append(Violation(
                0, breach.node or 0, rule.name, breach.expected, breach.seen
                + "".join(f" (frame {one})" for one in breach.frames[:2])))
    try:
        found += history.violations(player)
    except Failure as failure:  # No store gives such a reply.
        found.append(Violation(0, 0, history.RULE, failure.expected,
                               failure.observed))
    return sorted(found,
                  key=lambda one: one.rule != player.scenario.watched_rule)

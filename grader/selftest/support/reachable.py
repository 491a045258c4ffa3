"""Searches for a history of Raft that leaves a cluster in a given state.

It shares no code with the generators that it checks. It tries a leader for
each term that occurs in a log. Every node receives entries as late as it can,
because a node with an older log can vote for more candidates.

A node that starts from `log=` has no vote on record. If it holds an entry of
its current term, it refuses every candidate of that term anyway, so it counts
as having voted for that term's leader.
"""

from __future__ import annotations

import itertools
from typing import Mapping, NamedTuple, Sequence

Log = tuple[int, ...]  # the terms of the entries


class Node(NamedTuple):
    log: Log | None  # None for a scripted peer that has not shown its log
    term: int
    vote: int | None = None
    is_scripted: bool = False  # Its vote can be any.


def started_with(log: Sequence[int]) -> Node:
    return Node(tuple(log), max(log, default=0))


def _before(log: Log, term: int) -> Log:
    return tuple(entry for entry in log if entry < term)


def _rank(log: Log) -> tuple[Log, int]:
    """Section 5.4.1: the last term, and then the length."""
    return log[-1:], len(log)


def _leader_logs(nodes: Mapping[int, Node]) -> dict[int, Log]:
    """What the leader of each term must have written, in the order of the
    terms."""
    written: dict[int, Log] = {}
    for node in nodes.values():
        log = node.log or ()
        for index, term in enumerate(log, 1):
            written[term] = max(written.get(term, ()), log[:index], key=len)
    return dict(sorted(written.items()))


def _elections_supported(node: Node, led: Sequence[int],
                         written: Mapping[int, Log]
                         ) -> set[int] | None:
    """The terms in which a node's log lets it vote for the winner, if the node
    leads the terms `led`. None if it cannot both lead those and end with its
    log."""
    logs: dict[int, Log] = {0: ()}  # after each term that changes the log
    for term in *led, node.term + 1:
        wanted = _before(written[term], term) if term in led else node.log
        held = logs[max(logs)]
        if wanted is not None and wanted != held:
            senders = [sender for sender, log in written.items()
                       if max(logs) < sender < term
                       and log[:len(wanted)] == wanted]
            # Only a conflict removes entries.
            if not senders or held[:len(wanted)] == wanted:
                return None
            logs[senders[-1]] = wanted
        if term in led:
            logs[term] = written[term]
    supported = set()
    for term, log in written.items():
        held = logs[max(changed for changed in logs if changed < term)]
        if _rank(held) <= _rank(_before(log, term)):
            supported.add(term)
    return supported


def _may_have_voted(node: Node, term: int, candidate: int) -> bool:
    if node.term != term:
        return node.term > term
    if node.vote is None:
        return node.is_scripted or term in (node.log or ())
    return node.vote == candidate


def _is_history(nodes: Mapping[int, Node], leaders: Mapping[int, int],
                written: Mapping[int, Log]) -> bool:
    votes = dict.fromkeys(written, 0)
    for number, node in nodes.items():
        led = [term for term, leader in leaders.items() if leader == number]
        supported = _elections_supported(node, led, written)
        if supported is None:
            return False
        for term in supported:
            votes[term] += _may_have_voted(node, term, leaders[term])
    return all(2 * count > len(nodes) for count in votes.values())


def is_reachable(nodes: Mapping[int, Node]) -> bool:
    """`nodes` has the voters of one group, by id."""
    for node in nodes.values():
        if node.vote is not None and not _may_have_voted(
                nodes[node.vote], node.term, node.vote):
            return False
    written = _leader_logs(nodes)
    candidates = []
    for term in written:
        able = [number for number, node in nodes.items()
                if _may_have_voted(node, term, number)]
        # The node with the most entries of a term is its likeliest leader.
        able.sort(key=lambda number: -(nodes[number].log or ()).count(term))
        candidates.append(able)
    return any(_is_history(nodes, dict(zip(written, leaders)), written)
               for leaders in itertools.product(*candidates))

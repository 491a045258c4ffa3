"""Decides whether the promises that a node has received justify its Accept.

The node's own acceptor is invisible. So it counts as having promised, with any
vote that it could have cast.
"""

from __future__ import annotations

from collections import defaultdict

from ._messages import ACCEPT, PREPARE, Call, Request, Vote


class Proposals:
    """What the frames so far have shown."""

    def __init__(self, majority: int, real_nodes: set[int]):
        self._majority, self._real_nodes = majority, real_nodes
        # By node and ballot.
        self._promises: dict[int, dict[int, list[Call]]] = defaultdict(dict)
        self._offered: dict[int, set[Vote]] = defaultdict(set)  # by slot
        self._voters: dict[tuple[int, Vote], set[int]] = defaultdict(set)
        self._sent: set[tuple[int, int, Vote]] = set()  # sender, slot, vote

    def add(self, call: Call) -> None:
        frame, slot = call.frame, call.request.slot
        if call.is_accept:
            self._offered[slot].add(call.request.vote)
            self._sent.add((frame.frm, slot, call.request.vote))
        elif call.reply and call.reply.vote.ballot:
            self._offered[slot].add(call.reply.vote)
        if call.grants(ACCEPT):
            self._voters[slot, call.request.vote] |= {
                frame.frm, *{frame.to} & self._real_nodes}
        if call.grants(PREPARE) and (frame.delivered_us or not frame.lost):
            self._promises[frame.to].setdefault(
                call.request.ballot, []).append(call)

    def reports(self, node: int, ballot: int, slot: int) -> dict[int, Vote]:
        """The vote in a slot of each peer that has promised the node's
        ballot."""
        reports: dict[int, Vote] = {}
        for promise in self._promises[node].get(ballot, ()):
            vote = promise.report(slot)
            if vote is not None:
                reports[promise.frame.frm] = min(
                    vote, reports.get(promise.frame.frm, vote))
        return reports

    def _has_majority(self, node: int, ballot: int, slot: int,
                      adopted_ballot: int) -> bool:
        """Whether some majority has reported no vote above the adopted one."""
        votes = self.reports(node, ballot, slot).values()
        return (1 + sum(vote.ballot <= adopted_ballot for vote in votes)
                >= self._majority)

    def is_justified(self, node: int, accept: Request) -> bool:
        _, ballot, slot, value = accept
        if (node, slot, accept.vote) in self._sent:
            return True
        equal = [vote for vote in self._offered[slot] if vote.value == value]
        # A node may propose a chosen value without asking.
        if any(len(self._voters[slot, vote]) >= self._majority
               for vote in equal):
            return True
        adopted = max((vote.ballot for vote in equal if vote.ballot <= ballot),
                      default=0)
        if self._has_majority(node, ballot, slot, adopted):
            return True
        # While a node has no connection, its Accepts reach only its own
        # acceptor.
        visible = {vote.ballot for vote in self._offered[slot]}
        for earlier in sorted(self._promises[node].keys() - visible):
            if adopted < earlier < ballot and self._has_majority(
                    node, earlier, slot, adopted):
                adopted = earlier
        return self._has_majority(node, ballot, slot, adopted)

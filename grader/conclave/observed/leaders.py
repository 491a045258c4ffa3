"""Checks that the leaders of a running replica group were rightly elected.

These are the rules vote-quorum and leader-completeness of grader/rules. That
code needs every event in its exact order, which the proxy cannot give. The
checks here need only every RequestVote and its reply.
"""

from __future__ import annotations

from typing import AbstractSet, Iterator, TypeVar

from .afterwards import leads, Votes
from .frames import Frame, Method
from .record import Act, Violation

_MAX_TERMS = 8  # for which a committed entry is remembered
_MAX_ENTRIES = 100  # for which the voters are remembered

Voters = AbstractSet[int] | None  # None: they are unknown
_Key = TypeVar("_Key")
_Value = TypeVar("_Value")


def _remember(
    table: dict[_Key, _Value], key: _Key, value: _Value, limit: int
) -> None:
    table[key] = value
    if len(table) > limit:
        del table[next(iter(table))]


class LeaderChecks:
    def __init__(self, first_voters: Voters, can_change: bool):
        """`can_change` says whether an entry can name other voters."""
        self.last_applied: tuple[int, Act] | None = None  # and by whom
        self._voters = first_voters  # after that entry
        self._can_change = can_change
        # The voters in the log that ends with an index and a term.
        self._voters_at: dict[tuple[int, int], Voters] = {}
        self._first_voters = first_voters
        self._votes = Votes()
        self._campaigns: dict[int, Frame] = {}  # each node's latest request
        self._highest_term = 0  # of any candidate or leader
        self._first_append: Frame | None = None  # of the latest leader
        # For a term, an entry that was committed in that term or before.
        self._committed: dict[int, tuple[int, Act]] = {}

    def take_entry(self, node: int, act: Act, named: Voters) -> None:
        """A node is the first to apply an entry, which may name voters."""
        before = self.last_applied[1].index if self.last_applied else 0
        self.last_applied = node, act
        if self._can_change:
            is_next = act.index == before + 1
            self._voters = named or (self._voters if is_next else None)
            _remember(
                self._voters_at,
                (act.index, act.term),
                self._voters,
                _MAX_ENTRIES,
            )

    def check_frame(self, frame: Frame) -> Iterator[Violation]:
        self._votes.take(frame)
        if not frame.msg or frame.type != "REQUEST":
            return
        if frame.method == Method.REQUEST_VOTE:
            self._campaigns[frame.frm] = frame
        elif leads(frame):
            yield from self._too_few_votes(frame)
        else:
            return
        self._highest_term = max(self._highest_term, _term(frame))
        if frame.method == Method.APPEND_ENTRIES:
            first = self._first_append
            if first is None or _term(first) < _term(frame):
                self._first_append = frame
            yield from self._lacks_entry(frame)

    def check_commit(self, node: int, act: Act) -> Iterator[Violation]:
        """Call this once every frame from before the entry was applied has
        been checked. The entry's own term does not say when it was committed:
        in Figure 8, a leader of a later term rightly lacks it."""
        term = max(self._highest_term, act.term)
        _remember(self._committed, term, (node, act), _MAX_TERMS)
        if self._first_append:
            yield from self._lacks_entry(self._first_append)

    def _too_few_votes(self, frame: Frame) -> Iterator[Violation]:
        voters = self._voters_of(frame)
        if voters:
            yield from self._votes.check(
                frame, len(voters), voters if self._can_change else None
            )

    def _voters_of(self, frame: Frame) -> Voters:
        """Those in the log with which the frame's sender campaigned. They are
        unknown if that log ends with an entry that no node has applied."""
        if not self._can_change:
            return self._first_voters
        campaign = self._campaigns.get(frame.frm)
        if not campaign or not campaign.msg or _term(campaign) != _term(frame):
            return None
        end = campaign.msg["last_log_index"], campaign.msg["last_log_term"]
        return self._voters_at.get(end) if end[0] else self._first_voters

    def _lacks_entry(self, frame: Frame) -> Iterator[Violation]:
        """Terms never decrease along a log. So an entry of a later term at or
        before the committed one excludes it, and so does an entry of an
        earlier term at or after it."""
        message = frame.msg or {}
        shown = [(message["prev_log_index"], message["prev_log_term"])]
        if message["entries"]:
            shown.append((shown[0][0] + 1, message["entries"][0][0]))
        for committed_term, (node, act) in reversed(self._committed.items()):
            if committed_term > _term(frame):
                continue
            for index, term in shown:
                is_later = index <= act.index and term > act.term
                is_earlier = index >= act.index and 0 < term < act.term
                if is_later or is_earlier:
                    yield Violation(
                        frame.time_us,
                        frame.frm,
                        "leader-completeness",
                        "a committed entry is in the log of every later "
                        "leader",
                        f"node {frame.frm} leads term {_term(frame)} without "
                        f"entry {act.index} of term {act.term}, which node "
                        f"{node} had applied: frame {frame.n} shows that the "
                        f"leader's entry {index} is from term {term}",
                        act.index,
                        frames=(frame.n,),
                    )


def _term(frame: Frame) -> int:
    return int((frame.msg or {})["term"])

"""What the page is told: messages, roles, faults, logs, keys, curves and lines.

A message is JSON with some of these; what does not change is not said again:

    now      the record's clock, in microseconds, as all times here
    add      what grows: frames, roles, curves, lines (rows of timeline.py, and
             those that are described below)
    fates    [number, deliveries, why it was lost] of frames told before
    all else stands for itself, and replaces what was said before

A page that comes late gets the past first, as one such message: what grows is
kept for a while, and of all else the last word.
"""

from __future__ import annotations

import json
from collections import deque
from typing import Any, Callable, Deque, Dict, List, Optional, Sequence, Set

from ..observed.frames import Frame
from ..observed.record import Record
from ..reports import lanes, timeline
from .faults import CUT, Fault

NEVER_US = 1 << 52         # the end of what goes on
_KEPT = {"frames": 6_000, "roles": 500, "lives": 300, "curves": 2_400,
         "lines": 400}
_SAMPLE_US = 2_000_000     # after the last frame that the proxy left out
_MOST_SPANS = 300          # of each kind: bands, sides and samples

Row = List[Any]


class Sight:
    """Gathers it, and makes messages of it."""

    def __init__(self, ids: Sequence[int], record: Record,
                 now_us: Callable[[], int], on_frame: Sequence[Callable[[Frame], None]]):
        self._on_frame = on_frame
        self._last_frame = 0      # its number
        self._samples: List[Row] = []  # [from, until]: frames were left out
        self.now_us = now_us      # the record's clock
        self._record = record
        self._turns: Dict[int, lanes.Turn] = {}
        self._labels: Dict[int, str] = {}     # shown instead of "follower"
        self._under_way: Dict[int, Row] = {}  # frames without a fate
        self._past: Dict[str, Deque[Row]] = {
            name: deque(maxlen=most) for name, most in _KEPT.items()}
        self._new: Dict[str, List[Row]] = {}
        self._fates: List[Row] = []
        self._last: Dict[str, Any] = {}       # the last word on all else
        self._fresh: Dict[str, Any] = {}      # of that, what is not told yet
        self.put(nodes=[{"id": one, "is_seat": False} for one in ids],
                 story=None, alarm="")

    def add(self, kind: str, row: Row) -> None:
        """Something that grows has grown."""
        self._past[kind].append(row)
        self._new.setdefault(kind, []).append(row)

    def put(self, **facts: Any) -> None:
        """Something is like this now."""
        for name, value in facts.items():
            if name not in self._last or self._last[name] != value:
                self._last[name] = self._fresh[name] = value

    def note_follower(self, node: int, term: int, label: str) -> None:
        """A node reports that it follows. No message shows that a leader has
        stepped down while it is cut off, or that a follower has no vote."""
        last = self._turns.get(node)
        is_relabelled = label != self._labels.get(node, lanes.FOLLOWER)
        self._labels[node] = label
        if last is not None and (term > last.term or is_relabelled):
            now_us = self.now_us()
            self._turns[node] = lanes.Turn(now_us, lanes.FOLLOWER, term, 0)
            self.add("roles", [node, now_us, label, term, None])

    def note_network(self, faults: Sequence[Fault], sides: Sequence[Set[int]]) -> None:
        """The network's faults have changed. One band has all cuts, and another
        the other faults, so that two rows can hold any number of them."""
        now_us = self.now_us()
        bands = [list(band) for band in self.said("bands") or ()]
        for is_cut in True, False:
            chosen = [fault for fault in faults if (fault.kind == CUT) == is_cut]
            text = "; ".join(fault.text for fault in chosen)
            latest = next((band for band in bands if band[1] == NEVER_US and band[4] == is_cut),
                          None)
            if latest and latest[2] == text:
                continue
            if latest:
                latest[1] = now_us
            if chosen:
                links = sorted(set().union(*(fault.links for fault in chosen)))
                bands.append([now_us, NEVER_US, text, links, is_cut])
        old = bands[:-_MOST_SPANS]
        self.put(bands=[band for band in old if band[1] == NEVER_US] + bands[len(old):])
        earlier, parts = self.said("sides") or [], [sorted(side) for side in sides]
        if not earlier or earlier[-1][1] != parts:
            self.put(sides=[*earlier[-_MOST_SPANS:], [now_us, parts]])

    def forget_terms(self) -> None:
        """The nodes restart empty."""
        self._turns.clear()

    def said(self, name: str) -> Any:
        """The last word on something; None if there is none."""
        return self._last.get(name)

    def message(self) -> Optional[str]:
        """What is new since the last one; None: nothing."""
        told: Dict[str, Any] = dict(self._fresh)
        if self._new:
            told["add"] = self._new
        if self._fates:
            told["fates"] = self._fates
        self._new, self._fates, self._fresh = {}, [], {}
        return self._json(told) if told else None

    def past(self) -> str:
        """All that a new page has to know, before the next message."""
        return self._json({**self._last, "begin": True, "add": {
            kind: list(rows)[:max(0, len(rows) - len(self._new.get(kind, ())))]
            for kind, rows in self._past.items()}})

    def _json(self, told: Dict[str, Any]) -> str:
        return json.dumps({"now": self.now_us(), **told}, separators=(",", ":"))

    # The proxy's record, which is forgotten as it is read

    def take_record(self) -> None:
        record = self._record
        frames, record.frames = record.frames, []
        record.notes, record.streams, record.garbage, record.orders = [], [], [], []
        for frame in frames:
            self._take_frame(frame)
        self._settle()
        self.put(samples=self._samples, is_sample=any(
            self.now_us() - until_us < _SAMPLE_US for _, until_us in self._samples[-1:]))

    def _note_sample(self, time_us: int) -> None:
        earlier, from_us = self._samples[-_MOST_SPANS:], time_us
        if earlier and time_us - earlier[-1][1] < _SAMPLE_US:
            from_us = earlier.pop()[0]
        self._samples = [*earlier, [from_us, time_us]]

    def _take_frame(self, frame: Frame) -> None:
        if frame.n > self._last_frame + 1:
            self._note_sample(frame.time_us)
        self._last_frame = frame.n
        for take in self._on_frame:
            take(frame)
        turn = lanes.next_turn(self._turns.get(frame.frm), frame)
        if turn is not None:
            self._turns[frame.frm] = turn
            role = self._labels.get(frame.frm, turn.role) \
                if turn.role == lanes.FOLLOWER else turn.role
            self.add("roles", [frame.frm, turn.time_us, role, turn.term,
                               turn.frame])
        row = timeline.frame_row(frame)
        self.add("frames", row)
        self._under_way[frame.n] = row

    def _settle(self) -> None:
        """Tells what became of frames that had been told before."""
        new = {row[0] for row in self._new.get("frames", ())}
        for number, row in list(self._under_way.items()):
            frame = self._record.forget(number)
            if frame is None:
                continue
            del self._under_way[number]
            row[8], row[9] = frame.delivered_us, frame.lost
            if number not in new:
                self._fates.append([number, row[8], row[9]])

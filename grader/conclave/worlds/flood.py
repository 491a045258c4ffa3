"""Notices nodes that never stop sending, while a simulated test runs."""

from __future__ import annotations

from collections import Counter
from typing import Collection, Sequence

from ..common.defects import Defect
from ..common.failure import Failure
from ..observed.frames import Frame, method_name

MAX_FRAMES = 100_000  # in one test; sim/commands/drive.c stops there too
# A scripted peer answers ten times more slowly than a node, so a livelock with
# one has to be recognized well before MAX_FRAMES.
MAX_REPEATS = 5_000
_REPEAT_US = 1_000  # a request that is repeated later has waited for something
_SAMPLE_FRAMES = 1_000
_RULE = "a node must not flood its peers (docs/debugging.md)"


class Flood:
    """The limits on the frames of one test."""

    def __init__(self, scripted: Collection[int]):
        self._scripted = scripted
        self._requests: dict[tuple[int, int], Frame] = {}  # latest by link
        self._answered: set[tuple[int, int]] = set()       # since that request
        self._repeats = 0

    def check(self, frames: Sequence[Frame]) -> Failure | None:
        """Call it for each new frame. Each limit is reported once."""
        if len(frames) == MAX_FRAMES:
            return _too_many(frames[-_SAMPLE_FRAMES:])
        frame = frames[-1]
        if not (self._scripted and self._is_repeat(frame)):
            return None
        self._repeats += 1
        if self._repeats != MAX_REPEATS:
            return None
        return _failure(
            "after a reply, a node changes its request or waits",
            f"{MAX_REPEATS} times, an answered request was sent again at once "
            f"and unchanged; the last was {method_name(frame.method)} from "
            f"node {frame.frm} to node {frame.to} (frame {frame.n})", frame)

    def _is_repeat(self, frame: Frame) -> bool:
        if frame.type == "REPLY":
            self._answered.add((frame.to, frame.frm))
        if frame.type != "REQUEST" or frame.to not in self._scripted:
            return False
        link = frame.frm, frame.to
        last = self._requests.get(link) if link in self._answered else None
        self._requests[link] = frame
        self._answered.discard(link)
        return last is not None and \
            frame.time_us - last.time_us < _REPEAT_US and \
            (last.method, last.payload) == (frame.method, frame.payload)


def _too_many(last: Sequence[Frame]) -> Failure:
    sent = [one for one in last if one.type not in ("REPLY", "PONG")] or last
    keys = [(one.type, one.method, one.frm, one.to) for one in sent]
    (key, count), = Counter(keys).most_common(1)
    frame = dict(zip(keys, sent))[key]
    kind = f"{method_name(frame.method)} requests" if frame.type == "REQUEST" \
        else f"{frame.type} frames"
    return _failure(
        f"fewer than {MAX_FRAMES} frames in a test",
        f"the nodes reached the frame limit in {last[-1].time_us / 1e6:.3f} "
        f"s; {count} of the last {len(last)} frames are {kind} from node "
        f"{frame.frm} to node {frame.to}", frame, hit_barrier=True)


def _failure(expected: str, observed: str, frame: Frame,
             hit_barrier: bool = False) -> Failure:
    return Failure(expected, observed, _RULE, Defect.FLOOD.hint,
                   node=frame.frm, frames=[frame.n], defect=Defect.FLOOD,
                   hit_barrier=hit_barrier)

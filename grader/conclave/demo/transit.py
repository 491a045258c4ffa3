"""When a message of the proxy's record left one node and reached the other.

The proxy sees only sockets. A paused node reads its socket when it resumes,
and a crashed one never does.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import Callable, NamedTuple, Sequence

from ..picture.space_time import MOST_EVENTS, SpaceTime
from ..picture.messages import Message

RUNNING = "start", "resume"
_ENDED = "kill", "end"


class Transit(NamedTuple):
    sent_us: int
    ended_us: int  # at its receipt or its loss; now, if it is still flying
    fate: str  # "delivered", "flying" or "lost"
    detail: str  # the message and its fate, in words


# Draws a lab's own events, given the latest messages and their transits.
Draw = Callable[[Sequence[Message], Callable[[Message], Transit]], SpaceTime]


class Lives:
    """When each node started, paused, resumed and ended."""

    def __init__(self) -> None:
        self.changes: dict[int, list[tuple[int, str]]] = {}

    def add(self, node: int, time_us: int, kind: str) -> None:
        earlier = self.changes.get(node, [])[-MOST_EVENTS:]
        self.changes[node] = [*earlier, (time_us, kind)]

    def since(self, node: int, time_us: int) -> list[tuple[int, str]]:
        """The last change up to that time, and all later ones."""
        changes = [(0, "start"), *self.changes.get(node, ())]
        return changes[max(0, bisect_right(changes, (time_us, "~")) - 1):]

    def transit(self, message: Message, now_us: int) -> Transit:
        frame = message.frame
        changed_us, kind = self.since(frame.frm, frame.time_us)[0]
        sent_us = frame.time_us if kind in RUNNING else changed_us - 1
        ended_us, fate, ending = now_us, "flying", "in flight"
        if frame.lost:
            ended_us, fate, ending = sent_us, "lost", f"lost ({frame.lost})"
        elif frame.delivered_us:
            written_us = frame.delivered_us[0]
            # The connection belongs to the process that ran at the send.
            ends = [change for change in self.since(frame.to, sent_us)
                    if change[0] <= written_us and change[1] in _ENDED]
            for changed_us, kind in ends or self.since(frame.to, written_us):
                if kind == "pause":
                    ending = f"waits until node {frame.to} resumes"
                    continue
                ended_us = max(written_us, changed_us + 1)
                fate, ending = ("delivered", "received") if kind in RUNNING \
                    else ("lost", f"lost (node {frame.to} crashed)")
                break
        return Transit(sent_us, ended_us, fate, (
            f"{message.kind} from node {frame.frm} to node {frame.to}, "
            f"{ending}. {message.fields_text}").strip())

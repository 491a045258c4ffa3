"""What happened to the subject of a failure, such as one entry or one shard.

    of shard 8 [frames]:
    0.112 s  node 4 -> group 1: Freeze shard 8 for map 2 -> done [7, 8]
    0.114 s  node 4 -> group 1: Delete shard 8 for map 2 -> done [9, 10]
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Iterable, Sequence

MAX_EVENTS = 24  # of a history: the last ones
_MAX_FRAMES = 3  # that one line cites


@dataclass(frozen=True)
class Subject:
    kind: str  # "entry", "key", "shard", "transaction", ...
    name: str = ""

    def __str__(self) -> str:
        return f"{self.kind} {self.name}".rstrip()


@dataclass(frozen=True)
class Event:
    time_us: int
    node: int | None           # the node that acted, if it is known
    text: str
    frames: tuple[int, ...] = ()  # numbers of the frames that show it
    count: int = 1                # how often it happened; this is the last
    is_command: bool = False      # a client's, which is also a test's step
    first_us: int = 0             # when it first happened, if `count` > 1
    request: str = ""             # equal in all copies of a request

    def __str__(self) -> str:
        frames = ", ".join(map(str, self.frames[:_MAX_FRAMES]))
        return (f"{self.time_us / 1e6:.3f} s  {self.text}"
                + (f" (last of {self.count} since {self.first_us / 1e6:.3f} s)"
                   if self.count > 1 else "")
                + (f" [{frames}]" if frames else ""))


@dataclass(frozen=True)
class History:
    subject: Subject
    events: tuple[Event, ...]  # in order of time
    focus: Event               # the last one that is about the subject
    omitted: int = 0           # earlier events
    is_pinned: bool = False    # the debugger opens at the focus, not a suspect

    def first_copies(self) -> list[str]:
        """The line of the first copy, if the last event repeats a request."""
        at = first_copy([event.request for event in self.events])
        return [] if at is None else [str(self.events[at])]

    def until(self, end_us: int) -> History:
        """Without later events, if the subject has an earlier one."""
        events = tuple(one for one in self.events if one.time_us <= end_us)
        if not events or self.focus.time_us <= end_us:
            return replace(self, events=events or self.events)
        return replace(self, events=events, focus=events[-1])

    def lines(self) -> list[str]:
        """A heading, and a line for each event."""
        has_frames = any(event.frames for event in self.events)
        return [
            f"of {self.subject}" + (" [frames]" if has_frames else "") + ":",
            *([f"... {self.omitted} earlier events"] if self.omitted else []),
            *map(str, self.events)]


def first_copy(requests: Sequence[str]) -> int | None:
    """If the last request repeats an earlier one, the index of that one."""
    if requests and requests[-1] and requests[-1] in requests[:-1]:
        return requests.index(requests[-1])
    return None


def history_of(subject: Subject, events: Iterable[Event],
               context: Iterable[Event] = ()) -> History | None:
    """Orders the events and merges repeats. `context`, such as crashes, is
    kept from the subject's first event on. None if nothing happened."""
    own = sorted(events, key=lambda event: event.time_us)
    if not own:
        return None
    merged: list[Event] = []
    focus = own[-1]
    later = [event for event in context if event.time_us >= own[0].time_us]
    # A test injects a fault at the same instant at which it got a reply.
    for event in sorted([*later, *own], key=lambda event: (
            event.time_us, not event.is_command)):
        is_focus = event is own[-1]
        if merged and merged[-1].text == event.text:
            before = merged.pop()
            event = replace(event, count=event.count + before.count,
                            first_us=before.first_us or before.time_us)
        merged.append(event)
        focus = event if is_focus else focus
    kept = merged[-MAX_EVENTS:]
    omitted = len(merged) - len(kept)
    original = first_copy([event.request for event in merged])
    if original is not None and original < omitted:
        kept[0] = merged[original]
    return History(subject, tuple(kept), focus, omitted)


def listed(noun: str, names: Iterable[object]) -> str:
    """"node 1", or "nodes 1, 2"."""
    texts = list(map(str, names))
    return f"{noun}{'s' if len(texts) > 1 else ''} {', '.join(texts)}"

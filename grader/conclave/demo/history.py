"""What a lab's space-time diagram shows: the messages in the proxy's record
and the prompt's commands, or else the lab's own events; and the faults."""

from __future__ import annotations

import heapq
import time
from collections import deque
from dataclasses import replace
from operator import attrgetter
from typing import Callable, Iterator

from ..picture.space_time import MOST_EVENTS, Event, SpaceTime
from ..picture.tag_rows import Tag
from ..picture.messages import Message
from ..reports.lanes import Link
from .transit import RUNNING, Draw, Lives, Transit
from .client import Request
from .lab import LabDemo
from .sight import Sight
from .words import brief

_TOGETHER_US = 60_000  # Equal requests to several nodes then share a box.
_RETRY_US = 1_500_000  # A request that is lost again so soon is omitted.
_KEPT_MESSAGES = 2000  # among which a lab's own diagram looks for its arrows
_LINE_CHARACTERS = 14
_TIME = attrgetter("time_us")
_LIVES = {"kill": "crash", "end": "crash", "pause": "pause",
          "start": "restart", "resume": "resume"}

_Labelled = tuple[Message, Tag | None]
_Command = tuple[int, Request, str]  # its start with "", or its end and reply


def _two_lines(text: str) -> str:
    """The last word gets the second line."""
    lines = filter(None, text.rsplit(" ", 1))
    return "\n".join(line if len(line) <= _LINE_CHARACTERS
                     else line[:_LINE_CHARACTERS - 1] + "…" for line in lines)


class History:
    def __init__(self, lab: LabDemo, sight: Sight,
                 on_error: Callable[[Exception], None] = lambda _: None):
        self._lab, self._sight = lab, sight
        self._since_us = 0
        self._on_error = on_error
        self._messages: deque[_Labelled] = deque(maxlen=MOST_EVENTS)
        self._commands: deque[_Command] = deque(maxlen=MOST_EVENTS)
        self._all_messages: deque[Message] = deque(maxlen=_KEPT_MESSAGES)
        self._faults: deque[Event] = deque(maxlen=MOST_EVENTS)
        self._lives = Lives()

    def clear(self) -> None:
        self._since_us = self._sight.now_us()
        self._faults.clear()
        self._all_messages.clear()
        self.clear_traffic()

    def clear_traffic(self) -> None:
        self._messages.clear()
        self._commands.clear()

    def _tag(self, message: Message) -> Tag | None:
        """The lab labels only what can be decoded, and is no error."""
        if not self._lab.diagram_label:
            return None
        if not message.frame.msg:
            return Tag(message.kind, "gray")
        if message.frame.msg.get("outcome"):
            return Tag("error", "red")
        try:
            label = self._lab.diagram_label(message)
        except Exception as error:
            self._on_error(error)
            label = message.kind
        if isinstance(label, Tag):
            return label
        color = "blue" if message.is_request else "gray"
        return Tag(label, color) if label else None

    def take_message(self, message: Message, request: Message) -> None:
        message.frame.request = request.frame
        self._all_messages.append(message)
        if not self._tag(request):
            return
        if len(self._messages) == MOST_EVENTS:  # A command goes with them.
            oldest_us = self._messages[0][0].frame.time_us
            while self._commands and self._commands[0][0] < oldest_us:
                self._commands.popleft()
        self._messages.append((message, self._tag(message)))

    def take_command(self, request: Request, error_s: float = 0) -> None:
        """Our clock may differ from the proxy's by `error_s`. The command must
        enclose its messages anyway."""
        margin_us = int(1e6 * (error_s if request.outcome else -error_s))
        self._commands.append(
            (self._sight.now_us() + margin_us, request, request.outcome))

    def take_life(self, node: int, kind: str) -> None:
        now_us, is_running = self._sight.now_us(), kind in RUNNING
        tag = Tag(_LIVES[kind], "gray" if is_running else "red")
        self._lives.add(node, now_us, kind)
        self._faults.append(Event(node, now_us, tag, is_running=is_running))

    def take_network(self, label: str, is_fault: bool) -> None:
        tag = Tag(label, "red" if is_fault else "gray")
        self._faults.append(Event(None, self._sight.now_us(), tag))

    def _transit(self, message: Message, offset_us: int = 0) -> Transit:
        transit = self._lives.transit(message, self._sight.now_us())
        return transit._replace(sent_us=transit.sent_us + offset_us,
                                ended_us=transit.ended_us + offset_us)

    def diagram(self, draw_own: Draw | None,
                is_busy: bool) -> SpaceTime | None:
        """The times of a lab's own events are the wall clock's."""
        offset_us = 0
        if draw_own:
            offset_us = int(time.time() * 1e6) - self._sight.now_us()
            own = draw_own(self._all_messages,
                           lambda message: self._transit(message, offset_us))
            own = own._replace(events=[  # It may remember emptied nodes.
                event for event in own.events
                if event.time_us >= self._since_us + offset_us])
        elif not self._lab.diagram_label:
            return None
        elif is_busy:
            own = SpaceTime([], "Nothing is drawn under load.")
        else:
            events = [*self._message_events(), *self._command_events()]
            events.sort(key=_TIME)
            own = SpaceTime(events,
                            "Not drawn: calls to oneself, lost retries.")
        faults = [replace(fault, time_us=fault.time_us + offset_us)
                  for fault in self._faults]
        merged = heapq.merge(own.events, faults, key=_TIME)
        events = list(merged)[-MOST_EVENTS:]
        left_us = max(self._since_us,
                      events[0].time_us - offset_us - 1 if events else 0)
        stopped = [node for node in self._lives.changes
                   if self._lives.since(node, left_us)[0][1] not in RUNNING]
        return SpaceTime(events, own.note, stopped)

    def _command_events(self) -> list[Event]:
        events = []
        for time_us, request, outcome in self._commands:
            command, reply = self._lab.request_text(" ".join(request.words),
                                                    brief(outcome))
            if request.node:
                events.append(Event(request.node, time_us, Tag(
                    _two_lines(reply if outcome else command), "green",
                    "a client's command, and the reply")))
        return events

    def _message_events(self) -> list[Event]:
        """A prompt reply's box is also where its request arrives."""
        events: list[Event] = []
        # Each node's latest request, and its receivers.
        sends: dict[int, tuple[Event | None, set[int]]] = {}
        arrivals: dict[tuple[int, int], Event] = {}  # of requests, by call
        for message, tag in self._without_lost_retries():
            transit, (sender, receiver) = self._transit(message), message.link
            send = Event(sender, transit.sent_us, tag)
            if message.is_request:
                shared, receivers = sends.get(sender, (None, set()))
                if shared and (shared.tag != tag or receiver in receivers):
                    shared = None
            else:
                shared = arrivals.pop(message.call, None)
            if shared and send.time_us - shared.time_us < _TOGETHER_US:
                send, shared.tag = shared, tag
            else:
                events.append(send)
            events.append(Event(
                receiver, transit.ended_us, None, send, transit.fate,
                frame=message.frame.n, detail=transit.detail))
            if message.is_request:
                sends[sender] = send, {
                    receiver, *(receivers if send is shared else ())}
                if transit.fate == "delivered":
                    arrivals[message.call] = events[-1]
        return events

    def _without_lost_retries(self) -> Iterator[_Labelled]:
        """A retry repeats its request, with no new command at its sender."""
        lost_us: dict[tuple[Link, str, str], int] = {}
        starts = [(at_us, request.node)
                  for at_us, request, outcome in self._commands if not outcome]
        for message, tag in self._messages:
            frame = message.frame
            if message.is_request:
                key = message.link, message.kind, message.fields_text
                earlier_us = lost_us.pop(key, -_RETRY_US)
                if frame.lost:
                    lost_us[key] = frame.time_us
                    if frame.time_us - earlier_us < _RETRY_US and not any(
                            earlier_us < at_us <= frame.time_us
                            for at_us, node in starts if node == frame.frm):
                        continue
            yield message, tag

"""Turns the causes that _marks.py has found into the messages that the proxy
saw. Students design those messages, so one counts as carrying a post, a
transfer or a marker if it contains its bytes, and its sender had them.

Each node gets one arrow for the first such message that reached it, and one if
the first from the origin was lost. A cause that no recorded message contains
gets no arrow.
"""

from __future__ import annotations

from typing import Callable, Iterator, Mapping, Sequence

from conclave.demo.transit import Transit
from conclave.demo.overview import Tag
from conclave.picture.space_time import Event
from conclave.picture.messages import Message

from ._marks import Mark

_AT_ONCE_US = 60_000  # Closer events of a node share a box.
_CLOCK_ERROR_US = 50_000  # between the nodes' clock and the proxy's, at most
_HEAD_BYTES = {"REQUEST": 20, "REPLY": 4}  # before the body; docs/protocol.md
_HELD = "arrived, but not passed up yet"

_Key = tuple[int, int, bytes]  # of a cause: its node, its time and its bytes
_Hop = tuple[Message, Transit]
_FindTransit = Callable[[Message], Transit]


class Carriers:
    """Remembers each cause's messages, because the demo keeps only the latest
    ones."""

    def __init__(self) -> None:
        self._found: dict[_Key, tuple[int, list[Message]]] = {}

    def of(self, causes: Sequence[Mark], messages: Sequence[Message],
           transit: _FindTransit) -> dict[Mark, list[_Hop]]:
        last = messages[-1].frame.n if messages else 0
        earlier, self._found, hops = self._found, {}, {}
        for cause in causes:
            key = cause.node, cause.time_us, cause.sent
            searched, found = earlier.get(key, (0, []))
            if searched < last:
                found = found + [
                    message for message in messages
                    if message.frame.n > searched
                    and _contains(message, cause.sent)]
            hops[cause] = list(_first_attempts(cause, found, transit))
            self._found[key] = last, [message for message, _ in hops[cause]]
        return hops


def _contains(message: Message, data: bytes) -> bool:
    frame = message.frame
    return frame.payload.find(data, _HEAD_BYTES[frame.type]) >= 0


def _first_attempts(cause: Mark, messages: Sequence[Message],
                    transit: _FindTransit) -> Iterator[_Hop]:
    """Omits what was sent to a node that had the bytes, and later losses."""
    reached_us = {cause.node: cause.time_us - _CLOCK_ERROR_US}
    lost_links = set()
    for message in messages:
        sender, receiver = message.link
        way = transit(message)
        if sender not in reached_us or way.sent_us < reached_us[sender]:
            continue
        if reached_us.get(receiver, way.sent_us + 1) <= way.sent_us:
            continue
        if way.fate == "lost":
            if sender != cause.node or message.link in lost_links:
                continue
            lost_links.add(message.link)
        elif way.fate == "delivered":
            reached_us[receiver] = min(
                way.ended_us, reached_us.get(receiver, way.ended_us))
        yield message, way


class _Routes:
    """The events of one cause's messages."""

    def __init__(self, cause: Mark, events: Mapping[Mark, Event],
                 hops: Sequence[_Hop], after: dict[Event, Event]) -> None:
        self._cause, self._start = cause, events[cause]
        self._hops = sorted(hops, key=lambda hop: hop[1].ended_us)
        self._after = after
        self._arrivals: dict[int, Event] = {}
        self._sends: dict[int, Event] = {}  # each node's latest
        self.added: list[Event] = []
        self._label = {"saves": "M", "sends": ""}.get(cause.verb, cause.label)

    def arrival(self, node: int) -> Event | None:
        for hop in self._hops:
            message, way = hop
            if node not in self._arrivals and message.link[1] == node \
                    and way.fate == "delivered":
                self._arrivals[node] = self._arrow(hop)
        return self._arrivals.get(node)

    def add_failures(self, node: int) -> None:
        """A link has at most one arrow for messages that are in flight."""
        flying = set()
        for message, way in self._hops:
            if message.link[1] != node or way.fate == "delivered":
                continue
            if way.fate == "flying":
                if node in self._arrivals or message.link in flying:
                    continue
                flying.add(message.link)
            self._arrow((message, way))

    def _arrow(self, hop: _Hop) -> Event:
        message, way = hop
        sender, receiver = message.link
        event = Event(receiver, way.ended_us, None,
                      self._send(sender, way.sent_us), way.fate,
                      frame=message.frame.n, detail=way.detail)
        self.added.append(event)
        return event

    def _send(self, node: int, time_us: int) -> Event:
        is_origin = node == self._cause.node
        for send in self._sends.get(node), self._start if is_origin else None:
            if send and abs(time_us - send.time_us) < _AT_ONCE_US:
                return send
        verb = "sends" if is_origin else "relays"
        tag = Tag(f"{verb}\n{self._label}", "blue")
        send = Event(node, time_us, tag if self._label else None)
        self._after[send] = self._start if is_origin \
            else self.arrival(node) or self._start
        self._sends[node] = send
        self.added.append(send)
        return send

    def join(self, arrival: Event, effect: Event, is_next: bool) -> None:
        """An arrow ends at its effect, unless the node first waited or did
        something else."""
        has_waited = effect.time_us - arrival.time_us > _AT_ONCE_US
        if is_next and not has_waited:
            effect.source, effect.frame = arrival.source, arrival.frame
            effect.detail = arrival.detail
            self.added.remove(arrival)
            for later, earlier in self._after.items():
                if earlier is arrival:
                    self._after[later] = effect
            return
        effect.source = arrival
        if has_waited:
            self.mark_waiting(arrival)

    def mark_waiting(self, arrival: Event) -> None:
        if self._label:
            arrival.tag = Tag(f"{self._label}\nis held", "gray", _HELD)


def route(events: Mapping[Mark, Event],
          hops: Mapping[Mark, Sequence[_Hop]],
          is_complete: bool) -> list[Event]:
    """All events in order, with the arrows of the messages in `hops`."""
    after: dict[Event, Event] = {}  # what else must precede an event
    routes = {cause: _Routes(cause, events, hops[cause], after)
              for cause in hops}
    joins = []
    for mark, event in events.items():
        if mark.source and mark.source.node == mark.node:
            event.source = events.get(mark.source)
        elif mark.source in routes:
            found = routes[mark.source]
            arrival = found.arrival(mark.node)
            if arrival and event.tag and \
                    arrival.time_us < event.time_us + _CLOCK_ERROR_US:
                joins.append((found, arrival, event))
            found.add_failures(mark.node)
    for cause, found in routes.items():
        for node in cause.recipients if cause.verb != "holds back" else ():
            arrival = found.arrival(node)
            if arrival and is_complete:
                found.mark_waiting(arrival)
            found.add_failures(node)
    # A plain message's receipt is its arrow's end.
    marked = [event for mark, event in events.items()
              if mark.verb != "receives"]
    everything = [*marked, *(
        event for found in routes.values() for event in found.added)]
    for found, arrival, effect in joins:
        found.join(arrival, effect, not any(
            event.node == effect.node and event.fate == "delivered"
            and arrival.time_us < event.time_us < effect.time_us
            for event in everything))
    added = [event for found in routes.values() for event in found.added]
    return _in_order(marked, added, after)


def _in_order(marked: Sequence[Event], added: Sequence[Event],
              after: Mapping[Event, Event]) -> list[Event]:
    """By the clocks; but whatever they say, a cause precedes its effects, and
    a node's own events keep their order."""
    previous: dict[Event, Event | None] = {}
    latest: dict[int | None, Event] = {}
    for event in marked:
        previous[event], latest[event.node] = latest.get(event.node), event
    ordered: list[Event] = []
    seen: set[Event] = set()

    def place(event: Event | None) -> None:
        if event and event not in seen:
            seen.add(event)
            for earlier in previous.get(event), event.source, after.get(event):
                place(earlier)
            ordered.append(event)

    for event in sorted([*marked, *added], key=lambda event: event.time_us):
        place(event)
    return ordered

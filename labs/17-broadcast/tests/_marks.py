"""Finds the events of the demo's diagram in the nodes' journals and traces. It
knows no message format, so it works with any design:

- A message carries a post if it is sent right after the post, and contains the
  text. A node holds that post back if it does not deliver it next.
- A node's first audit message after a save is drawn from that save, unless it
  contains the account. In Chandy and Lamport's algorithm, it is the marker.
- Any other message is a plain one. It is drawn only where a delivery, a save
  or a part of an audit's result follows it, so periodic ones are omitted.

A mark's source is its cause. _routes.py finds the messages between the two.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Counter, Hashable, Mapping, Sequence

from ._events import ACCOUNT, CAUSAL, TRANSFER, Entry, Event, Kind

Journals = Mapping[int, Sequence[Event]]
Traces = Mapping[int, Sequence[Entry]]

_AUDIT_CHANNEL = 4  # channel.h
_LABEL_BYTES = 12
_SENT_BYTES = 160  # as in a trace's entry


@dataclass(eq=False)
class Mark:
    """An event in the diagram."""

    node: int
    verb: str  # "" if it is not drawn
    label: str
    time_us: int
    kind: int
    data: bytes
    message: Hashable = None  # the same for a send and its receipts
    room: str = ""
    index: int = -1  # in the node's trace
    source: Mark | None = None  # where its arrow starts
    recipients: list[int] = field(default_factory=list)  # not reached yet
    is_needed: bool = False  # Its entry of the trace must be remembered.
    is_in_flight: bool = False
    is_cut: bool = False
    vector: tuple[int, ...] = ()  # of a post in the room "causal"
    lamport_time: int = 0  # of a post
    sent: bytes = b""  # what the messages that start here must contain


def _results(events: Sequence[Event], audit: int, kind: Kind) -> list[bytes]:
    return [
        event.data for event in events
        if (event.kind, event.number) == (kind, audit)]


def _text(data: bytes) -> str:
    text = data[:_LABEL_BYTES].decode(errors="replace")
    return "".join(letter if letter.isprintable() else "?" for letter in text)


def _journal_marks(node: int, journals: Journals) -> list[Mark]:
    marks = []
    seen = Counter[Hashable]()  # Equal posts are told apart by their order.
    posted, delivered = 0, Counter[int]()  # in the room "causal"
    for kind, room, number, time_us, data in journals[node]:
        mark = Mark(node, "", _text(data), time_us, kind, data, room=room,
                    sent=data[:_SENT_BYTES])
        if kind in (Kind.POST, Kind.DELIVER):
            post = room, node if kind == Kind.POST else number, data
            seen[kind, post] += 1
            mark.message = post, seen[kind, post]
        if kind == Kind.POST:
            mark.verb = "posts"
            mark.recipients = [other for other in journals if other != node]
            if room == CAUSAL:
                posted += 1
                mark.vector = tuple(
                    posted if other == node else delivered[other]
                    for other in sorted(journals))
        elif kind == Kind.DELIVER:
            mark.verb = "delivers"
            if room == CAUSAL:
                delivered[number] += 1
        elif kind in (Kind.PAY, Kind.CREDIT):
            _, recipient, _, amount = TRANSFER.unpack(data)
            mark.verb = "pays" if kind == Kind.PAY else "credits"
            mark.label, mark.message = str(amount), data
            if kind == Kind.PAY and recipient in journals:
                mark.recipients = [recipient]
        elif kind == Kind.AUDITED:
            accounts = _results(journals[node], number, Kind.ACCOUNT)
            transfers = _results(journals[node], number, Kind.IN_FLIGHT)
            saved = sum(ACCOUNT.unpack(part)[-1] for part in accounts)
            in_flight = sum(TRANSFER.unpack(part)[-1] for part in transfers)
            mark.verb, mark.label = "finds", f"{saved} + {in_flight}"
            mark.message = number
        marks.append(mark)
    return marks


def _lane(node: int, journals: Journals, trace: Sequence[Entry]) -> list[Mark]:
    """The journal, with the trace's entries in their places."""
    marks = _journal_marks(node, journals)
    for entry in reversed(trace):
        if entry.position <= len(journals[node]):
            mark = Mark(node, "", "", entry.time_us, entry.kind, entry.data,
                        (entry.sender, entry.number, entry.data),
                        index=entry.at, sent=entry.data)
            if entry.kind == Kind.SAVE:
                mark.verb, mark.is_needed = "saves", True
                mark.label = str(ACCOUNT.unpack(entry.data)[-1])
            marks.insert(entry.position, mark)
    return marks


def _senders(lanes: Mapping[int, list[Mark]]) -> dict[Hashable, Mark]:
    """For each message, the event at which its arrows start."""
    senders = {}
    for node, lane in lanes.items():
        for before, mark in zip([None, *lane], lane):
            if mark.kind in (Kind.POST, Kind.PAY, Kind.SEND):
                senders[mark.message] = mark
            if mark.kind != Kind.SEND or not before:
                continue
            channel, body = mark.data[0], mark.data[1:]
            if before.kind == Kind.POST and before.data[:_LABEL_BYTES] in body:
                senders[mark.message], mark.is_needed = before, True
                before.sent = mark.sent
            elif before.kind == Kind.SAVE and before.index + 1 == mark.index \
                    and channel == _AUDIT_CHANNEL and before.data not in body:
                senders[mark.message], mark.is_needed = before, True
                before.sent = mark.sent
                before.recipients = [other for other in lanes if other != node]
    return senders


def _link(lane: Sequence[Mark], senders: Mapping[Hashable, Mark]) -> None:
    """Gives the receipts of one node their arrows."""
    held: dict[Hashable, Mark] = {}
    for at, mark in enumerate(lane):
        after = lane[at + 1] if at + 1 < len(lane) else None
        send = senders.get(mark.message)
        if not send or send.node == mark.node:
            continue
        if mark.kind in (Kind.DELIVER, Kind.CREDIT):
            mark.source = held.pop(mark.message, send)
        elif send.kind == Kind.POST:
            mark.is_needed = True
            is_delivered_next = after and after.message == send.message
            if mark.node in send.recipients and not is_delivered_next:
                mark.verb, mark.label = "holds back", send.label
                mark.source, mark.recipients = send, [mark.node]
                held[send.message] = mark
        elif send.kind == Kind.SAVE:
            mark.verb, mark.label, mark.source = "gets", "M", send
        elif after and after.kind in (Kind.DELIVER, Kind.SAVE, Kind.ACCOUNT):
            send.verb, mark.verb, mark.source = "sends", "receives", send
            send.is_needed = True
        if mark.source:
            mark.is_needed = True
            if mark.node in mark.source.recipients:
                mark.source.recipients.remove(mark.node)


def _in_order(lanes: Mapping[int, list[Mark]]) -> list[Mark]:
    """By the clocks; but whatever they say, a send precedes its receipts. Only
    faulty code can leave no event ready, by delivering a post too early."""
    queues = [[mark for mark in reversed(lane) if mark.verb]
              for lane in lanes.values()]
    marks: list[Mark] = []
    placed: set[Mark | None] = {None}
    while any(queues):
        queue = min(filter(None, queues), key=lambda queue: (
            queue[-1].source not in placed, queue[-1].time_us))
        marks.append(queue.pop())
        placed.add(marks[-1])
    return marks


def _show_latest_audit(journals: Journals, marks: Sequence[Mark]) -> None:
    audits = [mark for mark in marks if mark.kind == Kind.AUDITED]
    for audit in audits[-1:]:
        assert isinstance(audit.message, int)
        accounts = set(
            _results(journals[audit.node], audit.message, Kind.ACCOUNT))
        transfers = _results(journals[audit.node], audit.message,
                             Kind.IN_FLIGHT)
        for mark in reversed(marks[:marks.index(audit)]):
            # Saves with no event between them are equal.
            if mark.kind == Kind.SAVE and mark.data in accounts:
                mark.is_cut = True
                accounts.remove(mark.data)
        for mark in marks:
            mark.is_in_flight = mark.message in transfers


def marks_of(journals: Journals,
             traces: Traces) -> tuple[list[Mark], dict[int, set[int]]]:
    """All events in the order in which they happened, and for each node the
    indexes of the trace's entries that they depend on. As in step 8 of the
    assignment, a post raises its node's Lamport clock, and a receipt keeps
    the clock at least as high as the received post's time."""
    lanes = {
        node: _lane(node, journals, traces.get(node, ()))
        for node in sorted(journals)}
    senders = _senders(lanes)
    for lane in lanes.values():
        _link(lane, senders)
    marks, clocks = _in_order(lanes), Counter[int]()
    for mark in marks:
        posted_at = senders.get(mark.message, mark).lamport_time
        clocks[mark.node] = max(clocks[mark.node], posted_at)
        if mark.kind == Kind.POST:
            clocks[mark.node] += 1
            mark.lamport_time = clocks[mark.node]
    _show_latest_audit(journals, marks)
    return marks, {node: {mark.index for mark in lane if mark.is_needed}
                   for node, lane in lanes.items()}

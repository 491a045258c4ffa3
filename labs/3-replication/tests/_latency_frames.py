"""Reads from the frames where a command's time went.

In a cluster of three, one follower's reply completes a majority. That reply
and its request divide the time into four places:

    leader    command ... request                    reply ... answer
                                 \\                  /
    follower                      request ... reply
              before sending   network   follower   network   after the reply
"""

from __future__ import annotations

import math
from typing import NamedTuple, Sequence

from conclave import Cluster, Frame, Method

_ROUNDING_MS = 0.002

Places = tuple[float, float, float, float]


class Command(NamedTuple):
    """A command, with its times at the client."""

    start_ms: float
    end_ms: float
    index: int  # 0 for a read


class Call(NamedTuple):
    """An AppendEntries call. A time is infinite if its event is missing."""

    peer: int
    entries: range
    sent_ms: float
    arrived_ms: float
    replied_ms: float
    returned_ms: float
    ended_ms: float     # by the reply, a timeout or a cancellation
    match_index: int    # 0 unless it succeeded

    @property
    def network_ms(self) -> float:
        return (self.arrived_ms - self.sent_ms
                + self.returned_ms - self.replied_ms)


def _sent_ms(frame: Frame | None) -> float:
    return frame.time_us / 1000 if frame else math.inf


def _delivered_ms(frame: Frame | None) -> float:
    if frame and frame.delivered_us:
        return frame.delivered_us[0] / 1000
    return math.inf


def calls_of(c: Cluster, leader: int) -> list[Call]:
    """Returns the leader's calls, in the order of their replies."""
    frames = {(frame.type, frame.stream, frame.call_id): frame
              for frame in c.frames if frame.dialler == leader}
    calls = []
    for (kind, stream, call_id), request in frames.items():
        if kind != "REQUEST" or request.method != Method.APPEND_ENTRIES \
                or not request.msg:
            continue
        reply = frames.get(("REPLY", stream, call_id))
        answer = reply.msg if reply and reply.msg else {}
        first = request.msg["prev_log_index"] + 1
        timeout_ms = request.msg["budget_ms"] or math.inf
        calls.append(Call(
            request.to, range(first, first + len(request.msg["entries"])),
            _sent_ms(request), _delivered_ms(request), _sent_ms(reply),
            _delivered_ms(reply),
            # The budget may have been rounded up.
            min(_delivered_ms(reply), _sent_ms(request) + timeout_ms - 1,
                _sent_ms(frames.get(("CANCEL", stream, call_id)))),
            answer["match_index"] if answer.get("success") else 0))
    return sorted(calls, key=lambda call: call.returned_ms)


def check_in_flight(c: Cluster, calls: Sequence[Call]) -> int:
    """Returns the most requests that were in flight to one follower."""
    ends: dict[int, list[float]] = {}
    most, peer = 0, 0
    for call in sorted(calls, key=lambda call: call.sent_ms):
        ends[call.peer] = [call.ended_ms, *(
            ms for ms in ends.get(call.peer, ()) if ms > call.sent_ms)]
        most, peer = max((most, peer), (len(ends[call.peer]), call.peer))
    window = c.config["append_window"]
    c.check(most <= window, rule="labs/3-replication/README.md, Task 10c",
            expected=f"at most {window} requests (append_window) are in "
                     "flight to a peer",
            observed=f"{most} requests were in flight to node {peer}")
    return most


def places_of_write(c: Cluster, calls: Sequence[Call], write: Command,
                    client_ms: float) -> Places:
    """A follower may acknowledge an entry in its reply to another request."""
    reply = next((call for call in calls if call.match_index >= write.index
                  and call.returned_ms <= write.end_ms), None)
    requests = [call for call in calls if reply and call.peer == reply.peer
                and write.index in call.entries]
    c.check(bool(requests), rule="Raft paper, Figure 2, Leaders, rule 4",
            expected="a write returns after a follower has acknowledged it",
            observed=f"the write at index {write.index} returned earlier")
    assert reply is not None
    request = min(requests, key=lambda call: call.arrived_ms)
    return _places(write, client_ms, reply._replace(
        sent_ms=request.sent_ms, arrived_ms=request.arrived_ms))


def places_of_read(c: Cluster, calls: Sequence[Call], read: Command,
                   client_ms: float) -> Places:
    received_ms = read.start_ms + client_ms / 2 - _ROUNDING_MS
    call = next((call for call in calls if call.sent_ms >= received_ms
                 and call.returned_ms <= read.end_ms), None)
    c.check(call is not None, rule="labs/3-replication/README.md, Task 8e",
            expected="a CONFIRM returns OK only after the reply to a request "
                     "that was sent after the CONFIRM arrived",
            observed=f"the CONFIRM that arrived at {received_ms:.1f} ms "
                     "returned OK without such a reply")
    assert call is not None
    return _places(read, client_ms, call)


def _places(command: Command, client_ms: float, call: Call) -> Places:
    """The client's own round trip counts as time on the network."""
    return (max(0, call.sent_ms - command.start_ms - client_ms / 2),
            call.network_ms + client_ms, call.replied_ms - call.arrived_ms,
            max(0, command.end_ms - call.returned_ms - client_ms / 2))

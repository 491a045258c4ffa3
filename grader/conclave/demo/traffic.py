"""The latest messages in the proxy's record, and the votes that they show."""

from __future__ import annotations

from collections import OrderedDict, deque
from typing import Deque, Dict, List, Sequence, Tuple

from ..observed.frames import Frame, method_name
from ..picture.messages import ROUTINE, Message, kinds_of
from ..picture.progress import Progress
from ..picture.view import MessageView
from ..reports.lanes import Faults
from .messages import KIT_MESSAGES
from .pace import Pace

SHOWN_US = 700_000  # a message that was too fast to be seen stays so long
_REPLAY_US = 250_000  # and its dot takes so long
_KEPT = 600  # messages
# A granted PreVote would look like a second vote.
_KIT = "PreVote", *(message.name for message in KIT_MESSAGES)


class Traffic:
    def __init__(self, background: Sequence[str], pace: Pace, faults: Faults):
        self._hidden = {*_KIT, *background}
        self._pace = pace
        self._faults = faults
        self._recent: Deque[Message] = deque(maxlen=_KEPT)
        self._vote_requests: OrderedDict[Tuple[int, int], Message] = (
            OrderedDict()
        )
        self._grants: Deque[Tuple[Message, Message]] = deque(maxlen=_KEPT)

    def take(self, frame: Frame) -> None:
        name = method_name(frame.method)
        if frame.type not in ("REQUEST", "REPLY") or name in self._hidden:
            return
        message = Message(
            frame,
            kinds_of(name)[frame.type == "REPLY"],
            (frame.msg or {}).get("term", 0),
            0,
            False,
        )
        self._recent.append(message)
        if message.kind == "RequestVote":
            self._vote_requests[message.call] = message
            if len(self._vote_requests) > _KEPT:
                self._vote_requests.popitem(last=False)
        elif (
            message.call in self._vote_requests and message.label == "granted"
        ):
            self._grants.append((self._vote_requests[message.call], message))

    def votes(self, term: int, candidate: int) -> int:
        """Those that have reached it, and its own."""
        progress = Progress()
        for request, reply in self._grants:
            if reply.frame.delivered_us:
                progress.answered(request, reply)
        return progress.votes(term, candidate)

    def voted_for(self, term: int, voter: int) -> List[int]:
        """A faulty voter may have chosen several candidates."""
        return sorted(
            {
                reply.frame.to
                for request, reply in self._grants
                if (request.term, reply.frame.frm) == (term, voter)
            }
        )

    def messages(self, now_us: int) -> List[MessageView]:
        """Of those that look the same, only the latest. Votes come last, so
        that the winner's first entry does not replace their label."""
        latest: Dict[object, MessageView] = {}
        heartbeats = set()
        for message in self._recent:
            frame = message.frame
            if message.kind == "AppendEntries" and not message.indexes:
                heartbeats.add(message.call)
            fate = (
                "lost"
                if frame.lost
                else "delivered"
                if frame.delivered_us
                else "flying"
            )
            if fate != "flying" and now_us - frame.time_us > SHOWN_US:
                continue
            label = message.label
            if fate == "lost" and label in ROUTINE:
                continue  # The link's fault is drawn instead.
            if label in self._hidden:
                continue
            is_routine, is_slow = label in ROUTINE, self._pace.slow > 1
            if is_routine and message.call in heartbeats and not is_slow:
                label = ""
            view = MessageView(
                link=message.link,
                name="",
                kind=message.kind,
                label=label,
                fields="",
                late=False,
                routine=is_routine,
                fate=fate,
                mark="",
            )
            if fate != "lost":
                view["flight_us"] = self._flight_us(message)
            latest.pop((message.link, label, fate), None)
            latest[message.link, label, fate] = view
        return sorted(
            latest.values(),
            key=lambda view: view["kind"] in kinds_of("RequestVote"),
        )

    def _flight_us(self, message: Message) -> Tuple[int, int]:
        sent_us = message.frame.time_us
        delay_ms = self._pace.link_ms + int(
            self._faults.now.get(message.link, {}).get("delay_ms", 0)
        )
        if 1000 * delay_ms >= _REPLAY_US:
            return sent_us, sent_us + 1000 * delay_ms
        start_us = sent_us + _REPLAY_US * (1 if message.is_request else 2)
        return start_us, start_us + _REPLAY_US

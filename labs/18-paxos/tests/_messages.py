"""The two prescribed messages.

A course's own lab may have the same method numbers, and `Frame.msg` then has
its fields. So this module encodes and decodes the bodies itself.
"""

from __future__ import annotations

import functools
import struct
from dataclasses import dataclass
from typing import Any, NamedTuple, Sequence

from conclave import (BadBytes, Frame, Message, Reader, RespError,
                      encode_reply, encode_request)

_TARGET = [("ballot", "u64"), ("slot", "u64")]
PREPARE = Message(
    112, "Prepare", request=_TARGET,
    reply=[("promise", "u64"), ("first_slot", "u64"), ("last_slot", "u64"),
           ("vote_ballot", "u64"), ("value", "span")])
ACCEPT = Message(113, "Accept", request=[*_TARGET, ("value", "span")],
                 reply=[("promise", "u64")])
_MESSAGES = {int(PREPARE): PREPARE, int(ACCEPT): ACCEPT}

MAX_NODES = 16
MAX_VALUE_BYTES = 65536
_NO_METHOD = 0  # Its frames have the single field `body`.
_RECORDED_BYTES = 1000  # The record has at least this much of each value.
_SHOWN_BYTES = 6


def shown(value: Any) -> str:
    """Describes a value, or a reply to a client."""
    if isinstance(value, RespError):
        return f"the error {value}"
    if not isinstance(value, bytes):
        return str(value)
    text = ascii(value[:_SHOWN_BYTES].decode("latin-1"))[1:-1]
    return (f'"{text}"' if len(value) <= _SHOWN_BYTES
            else f'"{text}..." ({len(value)} bytes)')


class Vote(NamedTuple):
    ballot: int = 0
    value: bytes = b""

    def __str__(self) -> str:
        return (f"{shown(self.value)} in ballot {self.ballot}" if self.ballot
                else "none")


class Request(NamedTuple):
    method: Message
    ballot: int
    slot: int
    value: bytes = b""

    @property
    def vote(self) -> Vote:
        return Vote(self.ballot, self.value)

    def encoded(self) -> bytes:
        body = struct.pack("<QQ", self.ballot, self.slot)
        if self.method == ACCEPT:
            body += struct.pack("<I", len(self.value)) + self.value
        return encode_request(_NO_METHOD, body=body)

    def __str__(self) -> str:
        value = f", {shown(self.value)}" if self.method == ACCEPT else ""
        return (f"{self.method.name}(ballot {self.ballot}, slot "
                f"{self.slot}{value})")


class Reply(NamedTuple):
    """The reply to an Accept has only the promise."""

    promise: int
    first_slot: int = 1
    last_slot: int = 0
    vote: Vote = Vote()

    def encoded(self, method: int) -> bytes:
        body = struct.pack("<Q", self.promise)
        if method == PREPARE:
            body += struct.pack("<QQQI", self.first_slot, self.last_slot,
                                self.vote.ballot,
                                len(self.vote.value)) + self.vote.value
        return encode_reply(_NO_METHOD, body=body)


def _fields(kind: str, method: int, payload: bytes) -> dict[str, Any]:
    head = Frame(kind, _NO_METHOD, 0, payload).msg or {}
    if "body" not in head:
        raise BadBytes(f"it is the error {head.get('outcome')} "
                       f"{head.get('text', '')}".strip())
    message, reader, fields = _MESSAGES[method], Reader(head["body"]), {}
    layout = message.request if kind == "REQUEST" else message.reply
    for name, field_type in layout:
        try:
            fields[name] = reader.value(field_type)
        except BadBytes:
            raise BadBytes(
                f"it ends before the end of the field {name}") from None
    if not reader.ended:
        raise BadBytes("it has bytes after its last field")
    return fields


def read_request(method: int, payload: bytes) -> Request:
    """Raises BadBytes."""
    return Request(_MESSAGES[method], **_fields("REQUEST", method, payload))


def read_reply(method: int, payload: bytes) -> Reply:
    """Raises BadBytes, also for an error."""
    fields = _fields("REPLY", method, payload)
    vote = Vote(fields.pop("vote_ballot", 0), fields.pop("value", b""))
    return Reply(**fields, vote=vote)


def _comparable(value: bytes) -> bytes:
    return value[:_RECORDED_BYTES].ljust(len(value), b"?")


@functools.lru_cache(maxsize=4096)
def _read_recorded(kind: str, method: int, payload: bytes, size: int) -> Any:
    """Returns a Request, a Reply or None. Long values keep their start and
    length."""
    whole = payload.ljust(size, b"?")
    try:
        if kind == "REQUEST":
            request = read_request(method, whole)
            return request._replace(value=_comparable(request.value))
        reply = read_reply(method, whole)
        return reply._replace(
            vote=Vote(reply.vote.ballot, _comparable(reply.vote.value)))
    except BadBytes:
        return None


@dataclass(frozen=True)
class Call:
    """A recorded request, or one of its replies."""

    frame: Frame
    request: Request
    request_frame: Frame
    reply: Reply | None = None

    @property
    def is_accept(self) -> bool:
        return self.frame.type == "REQUEST" and self.request.method == ACCEPT

    def report(self, slot: int) -> Vote | None:
        """What a reply to a Prepare says about the vote in a slot, if
        anything."""
        if (self.reply is None or self.request.method != PREPARE
                or slot < self.reply.first_slot):
            return None
        if slot == self.request.slot:
            return self.reply.vote
        return Vote() if slot > self.reply.last_slot else None

    def grants(self, method: int) -> bool:
        return (self.reply is not None and self.request.method == method
                and self.reply.promise == self.request.ballot)


def calls_in(frames: Sequence[Frame]) -> list[Call]:
    """The frames of both messages that decode, in the order of sending."""
    calls: list[Call] = []
    requests: dict[tuple[int, int], Call] = {}
    for frame in frames:
        if frame.method not in _MESSAGES or frame.type not in (
                "REQUEST", "REPLY"):
            continue
        content = _read_recorded(
            frame.type, frame.method, frame.payload, frame.size)
        key = frame.stream, frame.call_id
        if isinstance(content, Request):
            requests[key] = Call(frame, content, frame)
            calls.append(requests[key])
        elif content is not None and key in requests:
            calls.append(Call(frame, requests[key].request,
                              requests[key].frame, content))
    return calls

"""Finds the messages of scripted peers that docs/protocol.md does not allow.

A test that sends one demands more than the assignment does. The checks use
only the recorded frames, not the peer's state.
"""

from __future__ import annotations

from typing import Any, Iterator, Sequence

from conclave.observed.frames import Frame, Method

Fields = dict[str, Any]
Claims = Iterator[tuple[bool, str]]

_LOWEST_OUTCOME, _MAX_TEXT_BYTES, _MAX_ENTRIES = -6, 512, 1024


def _position(index: int, term: int, sender_term: int) -> Claims:
    yield (index == 0) == (term == 0), "only index 0 has term 0"
    yield term <= sender_term, "no entry has a term above the sender's"


def _request(frame: Frame, msg: Fields) -> Claims:
    yield msg["budget_ms"] >= 1, "budget_ms is at least 1"
    if frame.method == Method.REQUEST_VOTE:
        yield msg["candidate"] == frame.frm, "the candidate is the sender"
        yield from _position(msg["last_log_index"], msg["last_log_term"],
                             msg["term"])
    elif frame.method == Method.APPEND_ENTRIES:
        terms = [msg["prev_log_term"], *(one[0] for one in msg["entries"]),
                 msg["term"]]
        yield msg["leader"] == frame.frm, "the leader is the sender"
        yield from _position(msg["prev_log_index"], terms[0], msg["term"])
        yield terms == sorted(terms), "the terms of a log never fall"
        yield len(msg["entries"]) <= _MAX_ENTRIES, "at most 1024 entries"
    elif frame.method == Method.INSTALL_SNAPSHOT:
        yield msg["leader"] == frame.frm, "the leader is the sender"
        yield from _position(msg["last_included_index"],
                             msg["last_included_term"], msg["term"])


def _reply(frame: Frame, msg: Fields, asked: Fields, highest: int) -> Claims:
    if frame.method == Method.REQUEST_VOTE and msg["granted"]:
        yield msg["term"] == asked["term"], "a vote has the request's term"
    if frame.method in (Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT):
        yield msg["term"] >= asked["term"], "a follower adopts a higher term"
    if frame.method != Method.APPEND_ENTRIES:
        return
    prev = asked["prev_log_index"]
    if msg["success"]:
        yield msg["term"] == asked["term"], "success has the request's term"
        yield (msg["match_index"] <= highest,
               "match_index is at most the highest index that was sent")
    elif msg["term"] == asked["term"]:
        yield prev > 0, "every log matches at index 0"
        if msg["conflict_index"] == msg["conflict_term"] == 0:
            return
        yield (1 <= msg["conflict_index"] <= prev,
               "conflict_index is from 1 to prev_log_index")
        yield (msg["conflict_term"] != asked["prev_log_term"],
               "conflict_term differs from prev_log_term")


def violations(frames: Sequence[Frame], peers: Sequence[int]
               ) -> Iterator[tuple[str, Frame]]:
    """Each violated requirement, with the frame of a peer that violates it."""
    requests, highest = {}, 0
    for frame in frames:
        call = frame.stream, frame.call_id
        if frame.type == "REQUEST":
            requests[call] = frame
            if frame.method == Method.APPEND_ENTRIES and frame.msg:
                highest = max(highest, frame.msg["prev_log_index"]
                              + len(frame.msg["entries"]))
        is_recorded = len(frame.payload) == frame.size
        if frame.frm in peers and is_recorded \
                and frame.type in ("REQUEST", "REPLY"):
            for holds, text in _claims(frame, requests.get(call), highest):
                if not holds:
                    yield text, frame


def _claims(frame: Frame, request: Frame | None, highest: int) -> Claims:
    msg = frame.msg
    yield msg is not None, "a payload decodes"
    if msg is None:
        return
    if frame.type == "REQUEST":
        yield from _request(frame, msg)
        return
    yield (request is not None and request.method == frame.method,
           "a reply has the id and the method of its request")
    if msg["outcome"] != 0:
        yield _LOWEST_OUTCOME <= msg["outcome"] < 0, "an outcome is -6 to 0"
        yield (len(msg["text"].encode()) <= _MAX_TEXT_BYTES,
               "an error's text has at most 512 bytes")
    elif request is not None and request.method == frame.method \
            and request.msg is not None:
        yield from _reply(frame, msg, request.msg, highest)

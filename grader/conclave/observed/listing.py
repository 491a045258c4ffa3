"""Frames in words, numbered as the sentences of a report number them."""

from __future__ import annotations

from collections import Counter
from typing import Any, Collection, Iterable, List, Optional, Sequence, Tuple

from ..common.clues import FrameLine
from .frames import OUTCOMES, Frame, Method, field_texts, method_name

SHOWN_LAST = 12       # kinds of frames in a report: those seen last
_COMPARED = 5000      # the last frames: alike ones are counted among them
SHOWN_EVIDENCE = 8    # and the first ones of those that prove it
_SHOWN_TERMS = 6      # of the entries in one message
_RAFT = (Method.REQUEST_VOTE, Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT,
         Method.PRE_VOTE, Method.TIMEOUT_NOW)

Timed = Tuple[float, str]


def frame_lines(frames: Sequence[Frame]) -> List[Timed]:
    """(milliseconds, text) of all but keepalives."""
    return [(one.time_us / 1000, f"{one.n:4}  {describe(one)}")
            for one in frames if one.type not in ("PING", "PONG")]


def evidence_lines(frames: Sequence[Frame], proof: Iterable[int]) -> List[FrameLine]:
    """For a report: the last frames, of those that are alike the last one, and
    those that prove it, marked by >."""
    marked = set(sorted(set(proof))[:SHOWN_EVIDENCE])
    told = [one for one in frames if one.type not in ("PING", "PONG")
            or one.n in marked]
    kinds = {one.n: _kind(one) for one in told[-_COMPARED:]}
    alike = Counter(kinds.values())
    last = {kind: n for n, kind in kinds.items()}
    shown = marked.union(sorted(last.values())[-SHOWN_LAST:])
    lines: List[FrameLine] = []
    left_out = 0
    for one in told:
        if one.n not in shown:
            left_out += 1
            continue
        if left_out:
            lines.append(FrameLine(f"      ({left_out} more)"))
            left_out = 0
        mark = ">" if one.n in marked else " "
        count = alike[kinds.get(one.n, ())]
        text = f"{mark}{one.n:4} {one.time_us / 1e6:8.3f}  {describe(one)}"
        if count > 1:
            text += f"  (one of {count} similar)"
        lines.append(FrameLine(text, one.n, one.n in marked))
    return lines


def _kind(frame: Frame) -> Tuple[Any, ...]:
    """Equal for frames that say the same, whenever and in whichever call,
    and that had the same fate."""
    said = frame.msg and {**frame.msg, "budget_ms": 0}
    return (frame.frm, frame.to, frame.type, frame.method, frame.size,
            frame.lost, len(frame.delivered_us), repr(said) if said else frame.payload)


def describe(frame: Frame) -> str:
    """One frame in words: "1 -> 2  REQUEST RequestVote call 7: term 3, ..."."""
    return f"{frame.frm} -> {frame.to}  {contents(frame)}"


def contents(frame: Frame) -> str:
    """The same, without its ends."""
    name = "" if frame.type in ("PING", "PONG") else f"{method_name(frame.method)} "
    fields = _fields(frame)
    text = f"{frame.type:<7} {name}call {frame.call_id}"
    return text + (f": {fields}" if fields else "") + _fate(frame)


def exchange(request: Frame, frames: Sequence[Frame], is_short: bool = False) -> str:
    """A request as a step of a test, with its reply if that is among `frames`."""
    reply = next((one for one in frames if one.type == "REPLY" and
                  (one.stream, one.call_id) == (request.stream, request.call_id)), None)
    fields = _short_fields(request) if is_short else fields_text(request)
    result = "no reply yet"
    if reply:
        result = _short_fields(reply, request) if is_short else _fields(reply)
    return (f"node {request.frm} sends {method_name(request.method)} to node "
            f"{request.to}{f' ({fields})' * bool(fields)} -> {result}")


def reply_fate(request: Frame, reply: Frame) -> str:
    """Why a reply has not reached its caller in time; "" if it has."""
    if not reply.delivered_us:
        return "reply lost" if reply.lost else "reply in flight"
    budget_ms = (request.msg or {}).get("budget_ms")
    if budget_ms and reply.delivered_us[0] > request.time_us + 1000 * budget_ms:
        return f"too late for the call's timeout of {budget_ms} ms"
    return ""


def fields_text(frame: Frame) -> str:
    """A frame's fields, without the request's time budget."""
    return _fields(frame, ["budget_ms"])


def _short_fields(frame: Frame, request: Optional[Frame] = None) -> str:
    """Like fields_text(), but a Raft message loses the fields that are unused,
    or that only repeat its sender or its request."""
    message = frame.msg
    if message is None or frame.method not in _RAFT:
        return fields_text(frame)
    usual = {"leader": frame.frm, "candidate": frame.frm, "outcome": 0,
             "conflict_index": 0, "conflict_term": 0}
    if request and request.msg:
        usual["term"] = request.msg.get("term", -1)
    if not message.get("success"):
        usual["match_index"] = 0
    omitted = [name for name, value in usual.items() if message.get(name) == value]
    return _fields(frame, ["budget_ms", *omitted])


def _fields(frame: Frame, omitted: Collection[str] = ()) -> str:
    if frame.msg is None:
        return f"{frame.size} bytes" if frame.size else ""
    texts = field_texts(frame)
    return ", ".join(filter(None, (
        texts[name] if name in texts else _field(name, value)
        for name, value in frame.msg.items()
        if name not in omitted and (name not in ("client", "sequence") or value))))


def _field(name: str, value: Any) -> str:
    if name == "outcome":
        return OUTCOMES.get(int(value), f"outcome {value}")
    if isinstance(value, bytes):
        shown = value[:24].decode(errors="replace")
        if not shown.isprintable():
            return f"{len(value)} bytes"
        return f'{name} "{shown}"' + ("..." if len(value) > 24 else "")
    if isinstance(value, list):
        return _list(name, value)
    if isinstance(value, bool):
        return name if value else f"not {name}"
    return f"{name} {value}"


def _list(name: str, value: Sequence[Any]) -> str:
    """How many; of entries their terms, too: "2 entries of terms 3 4"."""
    if name != "entries" or not value:
        return f"{len(value)} {name}"
    terms = [term for term, _ in value]
    if len(set(terms)) == 1:
        return f"{len(value)} {name if terms[1:] else 'entry'} of term {terms[0]}"
    return (f"{len(value)} {name} of terms "
            + " ".join(str(term) for term in terms[:_SHOWN_TERMS])
            + " ..." * (len(terms) > _SHOWN_TERMS))


def _fate(frame: Frame) -> str:
    copies = len(frame.delivered_us)
    if copies == 0:
        return f"  (lost: {frame.lost})" if frame.lost else "  (not delivered)"
    late_ms = (frame.delivered_us[0] - frame.time_us) / 1000
    notes = [f"{late_ms:.0f} ms late"] if late_ms >= 2 else []
    if copies > 1:
        notes.append(f"delivered {copies} times")
    return f"  ({', '.join(notes)})" if notes else ""

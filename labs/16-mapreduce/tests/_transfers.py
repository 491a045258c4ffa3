"""Finds a failed call between two workers, for the report of a wrong output.

Students design the messages, so requests are only compared as bytes.
"""

from __future__ import annotations

from typing import Sequence

from conclave import OUTCOMES, Call, FailedRun, Frame, fields_text, method_name


def _error(call: Call, now_ms: float) -> str:
    """How a call failed; "" if it has succeeded, or still can."""
    if call.reply and call.reply.msg and not call.fate():
        outcome = call.reply.msg["outcome"]
        return f"returned {OUTCOMES.get(outcome, outcome)}" if outcome else ""
    is_lost = call.request.lost or (call.reply and call.reply.lost)
    deadline_ms = call.request.time_us / 1000 + call.args["budget_ms"]
    return "got no reply in time" if is_lost or now_ms > deadline_ms else ""


def _series(frames: Sequence[Frame], nodes: Sequence[int]) -> list[list[Call]]:
    """The calls between these nodes, grouped by caller, peer and method."""
    groups: dict[tuple[int, int, int], list[Call]] = {}
    for call in FailedRun(0, {}, frames).calls:
        request = call.request
        if request.frm in nodes and request.to in nodes:
            key = request.frm, request.to, request.method
            groups.setdefault(key, []).append(call)
    return list(groups.values())


def _cited(call: Call) -> str:
    return f"frame {call.request.n} ({fields_text(call.request)})"


def _describe(call: Call, error: str, following: Call | None) -> str:
    request = call.request
    text = (
        f"Node {request.frm}'s {method_name(request.method)} call to node"
        f" {request.to} in {_cited(call)} {error}"
    )
    if following:
        text += f"; the next one was {_cited(following)}"
    return text


def failed_transfer(
    frames: Sequence[Frame], workers: Sequence[int], now_ms: float
) -> str:
    """Describes the last failed call. It prefers one after which the caller
    went back to an answered request, and then one that it did not repeat."""
    found = []
    for calls in _series(frames, workers):
        answered = set()
        for index, call in enumerate(calls, 1):
            body, error = call.args.get("body"), _error(call, now_ms)
            if not error:
                answered.add(body)
                continue
            following = calls[index] if index < len(calls) else None
            next_body = following.args.get("body") if following else None
            is_abandoned = next_body != body
            goes_back = is_abandoned and next_body in answered
            text = _describe(call, error, following if is_abandoned else None)
            found.append((goes_back, is_abandoned, call.request.n, text))
    return max(found)[-1] if found else ""

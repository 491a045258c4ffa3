"""What must hold of every frame that a node sends, judged after every test of
this lab: docs/protocol.md, "Frames".

What a test sends in a node's place is not judged: it may be wrong on purpose.
"""

from __future__ import annotations

from typing import Any, Dict, Iterator, Optional, Tuple

from conclave import OUTCOMES, Breach, Frame, method_name, rule

from .words import CALLS, FRAMES, ONCE, RETRIES

HEAD_BYTES = 20          # of a request's payload: budget, client, sequence
OUTCOME_BYTES = 4        # of a reply's
MAX_ERROR_BYTES = 512


def sent(c: Any, *types: str) -> Iterator[Frame]:
    """The nodes' own frames of some types, on streams that could be read to
    their end: what is wrong with others is told by their bytes (strange.py)."""
    unread = {one.stream for one in c.proxy.record.garbage}
    nodes = set(c.nodes)
    return (one for one in c.frames if one.type in types
            and one.frm in nodes and one.stream not in unread)


@rule(source=FRAMES, hint="Send each request on the stream that your node "
                          "dialled. Send each reply on the stream that its "
                          "request arrived on.")
def streams_have_directions(c: Any) -> Optional[Breach]:
    """A request travels on the stream that its sender dialled, and its reply
    returns on the same stream."""
    for one in sent(c, "REQUEST", "REPLY"):
        owner = one.frm if one.type == "REQUEST" else one.to
        if one.dialler != owner:
            return Breach(
                f"the {one.type} of frame {one.n} travels on a stream that "
                f"node {owner} dialled", f"node {one.dialler} dialled it",
                frames=[one.n], node=one.frm)
    return None


@rule(source=FRAMES, hint="Copy the call id and the method from the request's "
                          "header into the reply.")
def answers_name_their_call(c: Any) -> Optional[Breach]:
    """A REPLY has the call id and the method of its request. A PONG has the
    call id of its PING."""
    asked: Dict[Tuple[int, int, int, str], Frame] = {}
    unread = {one.stream for one in c.proxy.record.garbage}
    for one in c.frames:
        if one.stream in unread:
            continue
        if one.type in ("REQUEST", "PING"):
            answer = "REPLY" if one.type == "REQUEST" else "PONG"
            asked[one.stream, one.frm, one.call_id, answer] = one
        elif one.type in ("REPLY", "PONG") and one.frm in c.nodes:
            call = asked.get((one.stream, one.to, one.call_id, one.type))
            if call is None:
                return Breach(
                    f"a {one.type} has the call id of the frame that it "
                    "answers",
                    f"node {one.frm} sent call id {one.call_id} in frame "
                    f"{one.n}, but node {one.to} sent no request or PING with "
                    "that id on this stream",
                    frames=[one.n], node=one.frm)
            if one.type == "REPLY" and one.method != call.method:
                return Breach(
                    f"the reply to frame {call.n} has the same method as the "
                    f"request, {call.method} ({method_name(call.method)})",
                    f"the reply in frame {one.n} has method {one.method}",
                    frames=[call.n, one.n], node=one.frm)
    return None


@rule(source=FRAMES, hint="Take call ids from a counter and never reuse one. "
                          "Otherwise a late reply can match a newer call.")
def call_ids_are_unique(c: Any) -> Optional[Breach]:
    """Call ids are unique among the calls of a stream."""
    known: Dict[Tuple[int, int, int], Frame] = {}
    for one in sent(c, "REQUEST", "PING"):
        first = known.setdefault((one.stream, one.frm, one.call_id), one)
        if first is not one:
            return Breach(
                "each call on a stream has a different call id",
                f"node {one.frm} used call id {one.call_id} for both frame "
                f"{first.n} and frame {one.n}",
                frames=[first.n, one.n],
                node=one.frm)
    return None


@rule(source=FRAMES, hint="Check the layout of the payload: budget_ms (u32), "
                          "client (u64), sequence (u64), then the body.")
def requests_have_a_head(c: Any) -> Optional[Breach]:
    """A request's payload begins with budget_ms (at least 1), client and
    sequence."""
    for one in sent(c, "REQUEST"):
        if one.size < HEAD_BYTES:
            return Breach(
                f"the payload of frame {one.n} starts with a {HEAD_BYTES}-byte "
                "request header", f"the payload has {one.size} bytes",
                frames=[one.n], node=one.frm)
        if one.payload[:4] == bytes(4):
            return Breach(
                f"the budget_ms of frame {one.n} is at least 1", "budget_ms is 0",
                hint="Round the remaining time up to whole milliseconds, and send "
                     "no request if no time remains. The grader reads budget_ms "
                     "from the four bytes after the frame's 16-byte header.",
                frames=[one.n], node=one.frm)
    return None


@rule(source=FRAMES, hint="Every reply's payload starts with the outcome (an "
                          "i32), even on success. The body or the error text "
                          "follows.")
def replies_have_an_outcome(c: Any) -> Optional[Breach]:
    """A reply's payload begins with an outcome. After an error outcome comes a
    UTF-8 text of at most 512 bytes."""
    for one in sent(c, "REPLY"):
        wrong = _wrong_outcome(one)
        if wrong:
            return Breach(f"the payload of frame {one.n} is an outcome from 0 "
                          "to -6, followed by the body or an error text", wrong,
                          frames=[one.n], node=one.frm)
        wrong = _wrong_text(one)
        if wrong:
            return Breach(f"the error text in frame {one.n} is valid UTF-8 of "
                          f"at most {MAX_ERROR_BYTES} bytes", wrong,
                          hint="Check what follows the outcome in an error "
                               "reply. Cut a long text before a character, "
                               "not inside one.",
                          frames=[one.n], node=one.frm)
    return None


def _wrong_outcome(reply: Frame) -> str:
    outcome = int.from_bytes(reply.payload[:OUTCOME_BYTES], "little",
                             signed=True)
    if reply.size < OUTCOME_BYTES:
        return f"its payload has only {reply.size} bytes"
    if outcome not in OUTCOMES:
        return ("its payload begins with the bytes "
                f"{reply.payload[:OUTCOME_BYTES].hex(' ')}, which is outcome "
                f"{outcome}")
    return ""


def _wrong_text(reply: Frame) -> str:
    if not any(reply.payload[:OUTCOME_BYTES]):
        return ""
    if reply.size > OUTCOME_BYTES + MAX_ERROR_BYTES:
        return f"the error text has {reply.size - OUTCOME_BYTES} bytes"
    try:
        reply.payload[OUTCOME_BYTES:].decode()
    except UnicodeDecodeError as error:
        return (f"the error text is not valid UTF-8: {error.reason} at byte "
                f"{error.start} of {reply.size - OUTCOME_BYTES}")
    return ""


# Only a test knows which call an attempt belongs to, so its checks enforce this
# rule. Code that still sends 0 for a number does not violate it.
@rule(source=RETRIES, safety=True,
      hint="Choose the client and sequence once, before the first attempt.")
def call_numbers(c: Any) -> None:
    """All attempts of a session's call carry the same client and sequence, and
    no other call has both."""


# A server that runs every request, or that answers an early retry wrongly, may only
# be unfinished. So a check names one of these two rules only after the same test, or
# a prerequisite, has seen the step's code work.
@rule(source=ONCE, safety=True,
      hint="Save the result of every execution, and keep it while its client may retry.")
def executes_once(c: Any) -> None:
    """A server that recognizes retries never executes a session's call twice."""


@rule(source=CALLS, safety=True,
      hint="Check which call a reply belongs to, and that all of its bytes are kept.")
def true_replies(c: Any) -> None:
    """A call that returns OK gets the whole reply of its own execution."""


RULES = (requests_have_a_head, replies_have_an_outcome, answers_name_their_call,
         call_ids_are_unique, streams_have_directions, call_numbers,
         executes_once, true_replies)

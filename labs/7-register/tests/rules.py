"""What must hold of registers, judged after every test over all frames.

A coordinator's own replica answers it where nobody sees it; what is judged here
is what crossed the network, and that never lies about these rules: a frame that
was lost or late says the same.
"""

from __future__ import annotations

from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Tuple

from conclave import Breach, Frame, rule

from .messages import LOCAL_READ, LOCAL_WRITE
from .words import (REPLICA, UNIQUE, Cell, Stamp,
                    shown, stamp_of)


class Answer(NamedTuple):
    """A replica's answer that went well, and what it was asked."""

    request: Frame
    reply: Frame
    key: bytes
    stamp: Stamp      # that it confirms or shows


def answers(frames: List[Frame]) -> Iterator[Answer]:
    """All of them, in the order in which they left."""
    asked: Dict[Tuple[int, int], Frame] = {}   # by stream and call
    for one in frames:
        if one.method not in (LOCAL_READ, LOCAL_WRITE) or not one.msg:
            continue
        if one.type == "REQUEST":
            asked[one.stream, one.call_id] = one
        elif one.msg["outcome"] == 0 and (one.stream, one.call_id) in asked:
            request = asked[one.stream, one.call_id]
            told = one if one.method == LOCAL_READ else request
            yield Answer(request, one, request.msg["key"], stamp_of(told.msg))


@rule(source=UNIQUE, hint="What tells apart two Sets that have seen the same "
                          "stamp, at one node, or before and after a restart? If "
                          "nobody has set one of the values: cell_get lends its "
                          "bytes until the next cell_put, which may come during "
                          "any wait.")
def one_stamp(c: Any) -> Optional[Breach]:
    """Values of a register with equal stamps are equal."""
    known: Dict[Tuple[bytes, Stamp], Tuple[bytes, Frame]] = {}
    told = [(one, one.msg["key"]) for one in c.frames
            if one.type == "REQUEST" and one.method == LOCAL_WRITE and one.msg]
    told += [(one.reply, one.key) for one in answers(c.frames)
             if one.reply.method == LOCAL_READ]
    for frame, key in told:
        stamp, value = stamp_of(frame.msg), frame.msg["value"]
        other, first = known.setdefault((key, stamp), (value, frame))
        if other != value:
            return Breach(f"one value has counter {stamp[0]} and writer "
                          f"{stamp[1]}", f"{shown(Cell(stamp, other))}, and "
                          f"{shown(Cell(stamp, value))}", frames=[first.n, frame.n])
    return None


def life_of(c: Any, node: int, time_us: int) -> int:
    """How often a node had been started then, as far as its streams tell."""
    return max((one.incarnation for one in c.streams if one.frm == node
                and one.what == "up" and one.time_us <= time_us), default=0)


def forgot(c: Any, past: Answer, now: Answer) -> str:
    """Where to look when a replica has an older value than it had."""
    node = now.reply.frm
    if life_of(c, node, past.reply.time_us) < life_of(c, node, now.reply.time_us):
        return ""                       # the rule's own
    if past.stamp[0] == now.stamp[0]:
        return ("Of two stamps with one counter the one with the higher writer is "
                "newer.")
    return ("It ran all the time: an older value has taken the place of a newer one, "
            "or something else was shown than this register's copy. Does "
            "stamp_is_newer compare all 64 bits, and LocalWrite with the copy as it "
            "is now?")


@rule(source=REPLICA, hint="It has lost its power in between. await_cells_sync before "
                           "each answer, also where nothing was written; and what is "
                           "shown must be what that sync has covered.")
def replica_keeps(c: Any) -> Optional[Breach]:
    """What a replica has confirmed or shown it has for ever, or something
    newer."""
    latest: Dict[Tuple[int, bytes], List[Answer]] = {}  # stamps that rise
    for one in answers(c.frames):
        former = latest.setdefault((one.reply.frm, one.key), [])
        if one.reply.method == LOCAL_READ and one.reply.frm in c.nodes:
            # What was read on its way before the request arrived had been sent
            # before.
            came_us = min(one.request.delivered_us, default=0)
            past = next((past for past in reversed(former)
                         if past.reply.time_us < came_us), None)
            if past is not None and past.stamp > one.stamp:
                return Breach(
                    f"node {one.reply.frm} has what it told of in frame "
                    f"{past.reply.n}, counter {past.stamp[0]} and writer "
                    f"{past.stamp[1]}, or something newer",
                    f"asked in frame {one.request.n}, it shows counter "
                    f"{one.stamp[0]} and writer {one.stamp[1]}",
                    frames=[past.reply.n, one.request.n, one.reply.n],
                    node=one.reply.frm, hint=forgot(c, past, one))
        if not former or one.stamp > former[-1].stamp:
            former.append(one)
    return None

"""What must hold of transactions in every test: of what groups have applied,
and of what coordinators have sent. The test's own steps are left out."""

from __future__ import annotations

from typing import Any, Dict, Iterator, Optional, Tuple

from conclave import APPLY, Breach, rule

from .messages import END, FORGET, PREPARE, PROPOSE, Step, step_of
from .words import GIVEN

Stamp = Tuple[int, int]
Told = Dict[Tuple[int, int], int]  # (act, shard) -> the answer's first byte
UNTOLD = -1                        # instead of it: it is not answered yet


def applied(c: Any) -> Iterator[Tuple[int, Step, int]]:
    """All steps that nodes have applied: (node, step, bytes of the entry)."""
    for node in c.nodes:
        for act in c.log.acts(node):
            is_entry = act.kind == APPLY and act.head
            step = step_of(act.head) if is_entry else None
            if step and step.stamp not in GIVEN:
                yield node, step, act.size


def sent(c: Any) -> Iterator[Tuple[Any, Step, Told]]:
    """All steps that nodes have asked others to propose: (frame, step, what
    the sender had been answered by then, of this transaction)."""
    calls: Dict[Tuple[int, int], Tuple[Step, Told]] = {}
    told: Dict[Tuple[int, Stamp], Told] = {}
    moments = [(frame.time_us, 1, frame.n, frame) if frame.type == "REQUEST"
               else (min(frame.delivered_us), 0, frame.n, frame)
               for frame in c.frames if frame.method == PROPOSE and frame.msg
               and (frame.type == "REQUEST" or frame.delivered_us)]
    for _, is_request, _, frame in sorted(moments, key=lambda one: one[:3]):
        call = frame.stream, frame.call_id
        if is_request:
            step = step_of(frame.msg["entry"])
            if step and step.stamp not in GIVEN:
                known = told.setdefault((frame.frm, step.stamp), {})
                calls[call] = step, known
                yield frame, step, known
                known.setdefault((step.act, step.shard), UNTOLD)
        elif call in calls and frame.msg["answer"][:1] == b"\x01":
            step, known = calls[call]
            answer = frame.msg["answer"][1:2] or b"\0"
            known[step.act, step.shard] = answer[0]


@rule(source="labs/11-transactions/txn_entry.h, struct stamp",
      hint="A node that restarts begins anew: its counters, and its clock. "
           "What tells its lives apart?")
def one_stamp(c: Any) -> Optional[Breach]:
    """No two transactions have the same stamp."""
    known: Dict[Tuple[Stamp, int], Tuple[int, bytes]] = {}
    for node, (act, shard, stamp, rest), size in applied(c):
        if act == PREPARE and known.setdefault((stamp, shard), (size, rest)) \
                != (size, rest):
            return Breach(
                f"the stamp {stamp[0]}.{stamp[1]} stands for one transaction",
                f"shard {shard} was asked to prepare two of that stamp, with "
                "other commands", node=node)
    return None


@rule(source="labs/11-transactions/README.md, Task 7",
      hint="What has the coordinator been answered when it takes its next "
           "step? A call that was given up may have been served.")
def one_by_one(c: Any) -> Optional[Breach]:
    """A coordinator prepares one shard after the other, the others hear what
    home has decided, and home forgets when all have been told."""
    homes: Dict[Stamp, int] = {}
    here = set()      # what a node has asked itself is in no frame
    for node, (act, shard, stamp, rest), _ in applied(c):
        here.add((node, stamp, shard))
        if act == PREPARE:
            homes[stamp] = rest[0]
    for frame, (act, shard, stamp, rest), told in sent(c):
        home = rest[0] if act == PREPARE else homes.get(stamp, shard)
        asked = [at for kind, at in told if kind == PREPARE]
        decided = told.get((END, home))
        wanted = None
        if act == PREPARE and home > shard:
            wanted = "the lowest shard is home"
        elif act == PREPARE and any(
                at > shard or at < shard and told[PREPARE, at]
                and (frame.frm, stamp, at) not in here for at in asked):
            wanted = "shards are prepared from the lowest to the highest, " \
                     "each when the one before has said yes"
        elif act == END and shard != home \
                and decided != rest[0] \
                and (frame.frm, stamp, home) not in here:
            wanted = f"home, shard {home}, decides first: " + (
                "it is sent an End before any other shard"
                if decided is None else "no other shard is sent an End before "
                "it has answered" if decided == UNTOLD else "it has answered "
                f"{'commit' if decided else 'abort'}, and the others are told "
                "so")
        elif act == FORGET and decided == 1 and any(
                told.get((END, at), UNTOLD) == UNTOLD
                and (frame.frm, stamp, at) not in here for at in asked):
            wanted = "home forgets when all other shards have been told"
        if wanted:
            words = PROPOSE.in_words["entry"](frame.msg["entry"])
            return Breach(
                wanted, f"by then node {frame.frm} has sent \"{words}\" in "
                f"frame {frame.n}", [frame.n], frame.frm)
    return None

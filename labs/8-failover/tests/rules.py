"""Failover: what must hold in every test, whatever breaks."""

from __future__ import annotations

from typing import Any, Dict, List, Optional, Tuple

from conclave import Breach, rule

from .messages import Method
from .words import Member, View, view_in, views_in

_VIEWS = "labs/8-failover/view.h"
_LATE_US = 1_000_000  # what was written by then may still be sent
_LIMIT_S = 4.9   # a bit less than GROUP_LIMIT_MS, for clocks differ
_UPDATES = "labs/8-failover/failover.h, struct update"


def _alike(c: Any) -> List[Tuple[Any, Any]]:
    """The frames of nodes, not those of the test, each with the first that has
    its bytes: most are heartbeats, and need not be read again."""
    first: Dict[Tuple[str, int, bytes], Any] = {}
    return [(one, first.setdefault((one.type, one.method, one.payload), one))
            for one in c.frames if one.frm in c.nodes]


def _told(c: Any) -> List[Tuple[Any, View]]:
    """Views that nodes have told of, and the frames."""
    return views_in([one for one, first in _alike(c) if one is first])


@rule(source=_VIEWS, hint="The monitor's disk knows a view before anybody else "
                          "does; and a change that has waited for another one is "
                          "compared with what came of that.")
def one_view(c: Any) -> Optional[Breach]:
    """A view's number stands for one list of members, for ever."""
    known: Dict[int, Tuple[View, Any]] = {}
    for frame, view in _told(c):
        first, said = known.setdefault(view.number, (view, frame))
        if first != view:
            return Breach(f"view {view.number} has one list of members",
                          f"it is {first} in frame {said.n}, and {view} in "
                          f"frame {frame.n}", [said.n, frame.n], frame.frm)
    return None


@rule(source=_VIEWS, hint="Who was no member may lack what was answered.")
def heirs(c: Any) -> Optional[Breach]:
    """Views that follow each other differ by one member, and whoever leads was
    a member before. The others keep their order."""
    views = {view.number: (view, frame) for frame, view in _told(c)}
    for number, (now, frame) in sorted(views.items()):
        then, before = views.get(number - 1, (None, None))
        if then is None or before is None or not then.members:
            continue
        if len(set(now.members) ^ set(then.members)) != 1 or \
                not set(now.members[:1]) & set(then.members):
            return Breach("one member comes or goes, and the primary was a "
                          "member before", f"{now} follows {then}",
                          [before.n, frame.n])
        stay = [one for one in then.members[1:] if one in now.members[1:]]
        if [one for one in now.members[1:] if one in stay] != stay:
            return Breach("backups keep their order", f"{now} follows {then}",
                          [before.n, frame.n], hint="Who comes stands last, who goes "
                          "leaves no gap, and an accuser that leads leaves its place.")
    return None


@rule(source=_VIEWS, hint="view_now() is read again for each heartbeat, and "
                          "view_learn takes a higher number only.")
def newest_told(c: Any) -> Optional[Breach]:
    """Heartbeats, and their answers, tell in which life their sender is, and of the
    newest view that it knows."""
    newest: Dict[Tuple[int, int], Tuple[View, Any]] = {}  # by node and life
    for frame, first in _alike(c) if c.proxy.name == "sim" else ():
        msg = first.msg if frame.method == Method.HEARTBEAT else None
        if not msg or "view" not in msg:
            continue
        life, lives = msg["life"], c.nodes[frame.frm].lives
        view = view_in(msg["view"])
        if not 1 <= life <= lives:
            return Breach(f"node {frame.frm}, which was started {lives} times, tells "
                          "its own life", f"it says that it lives its life {life}",
                          [frame.n], frame.frm, hint="An answer has the life of who "
                          "answers, as a request has that of who asks.")
        known, said = newest.setdefault((frame.frm, life), (view, frame))
        if view.number > known.number:
            newest[frame.frm, life] = view, frame
        elif view.number < known.number and \
                frame.time_us > said.time_us + _LATE_US:
            return Breach(f"node {frame.frm}, which has told of {known}, tells of "
                          "that or a newer one", f"it tells of {view}",
                          [said.n, frame.n], frame.frm)
    return None


@rule(source=_UPDATES, hint="Two backups that hold the same number may hold "
                            "different things. When is the number given, and "
                            "when are the bytes written?")
def one_update(c: Any) -> Optional[Breach]:
    """Updates of one view with one number have equal contents."""
    known: Dict[Tuple[bytes, int], Any] = {}
    for frame in c.frames:
        if frame.type != "REQUEST" or frame.method != Method.UPDATE \
                or not frame.msg or frame.frm not in c.nodes:
            continue
        msg = frame.msg
        first = known.setdefault((msg["view"][:8], msg["number"]), frame)
        if (first.msg["is_state"], first.msg["content"]) != \
                (msg["is_state"], msg["content"]):
            return Breach(f"update {msg['number']} has one content",
                          f"frames {first.n} and {frame.n} bring different "
                          "ones", [first.n, frame.n], frame.frm)
    return None


@rule(source=_UPDATES, hint="A new primary goes on from the update that it has taken "
                            "last. What else could held mean in the next view?")
def rising(c: Any) -> Optional[Breach]:
    """An update's number is above that of the one which its sender had before; and
    what it says to be held is held by all members."""
    calls: Dict[Tuple[int, int], Tuple[Member, Tuple[int, int]]] = {}
    latest: Dict[Member, Tuple[int, int]] = {}    # view and number
    for frame in c.frames:
        if frame.method != Method.UPDATE or frame.type == "CANCEL":
            continue
        if not frame.msg:
            return None     # too long to be recorded
        if frame.type == "REPLY":
            who, stamp = calls.get((frame.stream, frame.call_id), (None, (0, 0)))
            if who and frame.msg.get("taken"):
                latest[who] = max(stamp, latest.get(who, stamp))
            continue
        view, number = view_in(frame.msg["view"]), frame.msg["number"]
        stamp, sender = (view.number, number), view.members[0]
        calls[frame.stream, frame.call_id] = Member(frame.to, frame.msg["to"]), stamp
        former = latest.get(sender, (0, 0))
        lacks = [one for one in view.members[1:] if frame.frm in c.nodes and
                 c.config["active"] and latest.get(one, stamp)[1] < frame.msg["held"]]
        if lacks:
            return Breach("held is the number of an update that all members hold",
                          f"it is {frame.msg['held']}, and {lacks[0]} has taken "
                          f"none above {latest[lacks[0]][1]}", [frame.n],
                          frame.frm)
        if stamp > former and number <= former[1] and frame.frm in c.nodes:
            return Breach(f"{sender}, which had update {former[1]} of view {former[0]}, "
                          "goes on with a higher number", f"update {number} of view "
                          f"{view.number} follows", [frame.n], frame.frm)
        latest[sender] = max(stamp, former)
    return None


@rule(source="labs/8-failover/view.h, await_view_beyond", hint="A wait for a condition "
      "ends when something has changed. Was it this?")
def beyond(c: Any) -> Optional[Breach]:
    """A View call is answered by a view above the caller's number, and a
    Change by the current one."""
    after: Dict[Tuple[int, int], int] = {}
    newest: Dict[int, View] = {}    # that a node has answered
    for frame in c.frames:
        if frame.method not in (Method.VIEW, Method.CHANGE):
            continue
        call, msg = (frame.stream, frame.call_id), frame.msg or {}
        if "after" in msg:
            after[call] = msg["after"]
        if "view" not in msg or frame.frm not in c.nodes:
            continue
        view = view_in(msg["view"])
        told = newest[frame.frm] = max(view, newest.get(frame.frm, view))
        if view.number <= after.get(call, -1):
            return Breach(f"a view above {after[call]}", str(view), [frame.n],
                          frame.frm)
        if frame.method == Method.CHANGE and view.number < told.number \
                and c.proxy.name == "sim":
            return Breach(f"the current view: node {frame.frm} has told of "
                          f"{told}", str(view), [frame.n], frame.frm,
                          hint="The view may change while a request waits.")
    return None


@rule(source="labs/8-failover/server.h, await_group_execute: RPC_TIMEOUT, after "
      "GROUP_LIMIT_MS", hint="One attempt that fails says nothing of the next.")
def patient(c: Any) -> Optional[Breach]:
    """A client is told LOST when it was tried for five seconds, and no sooner."""
    for node in () if c.spec.clocks else c.nodes.values():
        for one in node.asked:
            lasted = (one.ended_s or one.began_s) - one.began_s
            if one.reply.startswith("error 'LOST") and lasted < _LIMIT_S:
                return Breach(f"node {node.id} goes on asking the group for {one.text}",
                              f"it says LOST after {lasted:.3f} s", node=node.id)
    return None


RULES = (one_view, heirs, newest_told, one_update, rising, beyond, patient)

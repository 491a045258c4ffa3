"""Failover: what is missing where something does not come about.

A test that waits in vain knows what it has waited for, and not why. These look
for a message that should have been sent all the time, and was not.
"""

from __future__ import annotations

import contextlib
from typing import Any, Iterator

from conclave import Cluster, Failure

from .messages import NO_VIEW, Method, View, views_in

_LATELY_US = 2_000_000
Cause = tuple[str, str] | None   # what is missing, and a hint


def lately(c: Cluster, frm: int, *methods: int) -> Any:
    """The requests of a node in the last two seconds."""
    since = c.frames[-1].time_us - _LATELY_US if c.frames else 0
    return [one for one in c.frames if one.time_us >= since and one.frm == frm
            and one.type == "REQUEST" and one.method in methods]


def newest(c: Cluster) -> View:
    """The latest view that anybody has told of."""
    return max((view for frame, view in views_in(c.frames)
                if frame.frm in c.nodes), default=NO_VIEW)


def not_accused(c: Cluster) -> Cause:
    """A member is gone, and one that lives does not ask to have it removed."""
    view = newest(c)
    gone = [one for one in view.members
            if not c.alive(one.id) or c.nodes[one.id].lives != one.life]
    for one in view.members:
        if gone and one not in gone and not any(
                not frame.msg["adds"]
                for frame in lately(c, one.id, Method.CHANGE)):
            return (f"member {gone[0]} of {view} is dead, but {one} does not "
                    "ask the monitor to remove that member",
                    "Every member must ask to remove any other member that "
                    "it suspects or that has restarted. The asking member "
                    "may be the only one that is still able to ask.")
    return None


def not_joining(c: Cluster) -> Cause:
    """A server that lives is no member, and does not ask to be one."""
    view = newest(c)
    for node in list(c.ids)[1:]:
        if node in dict(view.members) or not c.alive(node):
            continue
        if not lately(c, node, Method.JOIN, Method.CHANGE):
            return (f"node {node} is not a member of {view} and does not ask "
                    "to join",
                    "A server must keep asking to join while it is not a "
                    "member, even if it was one before.")
        return (f"node {node} asks to join, but is not a member of {view}",
                "The primary must send the state to a joining server, and "
                "ask the monitor to add that server once the server has the "
                "latest update.")
    return None


def not_beating(c: Cluster) -> Cause:
    """A node sends another one no heartbeats."""
    for frm in c.ids:
        told = {one.to for one in lately(c, frm, Method.HEARTBEAT)}
        for to in c.ids:
            if to not in (frm, *told) and c.alive(frm) and c.alive(to):
                return (f"node {frm} sends no heartbeats to node {to}",
                        "Send heartbeats to every other node, including "
                        "suspected nodes. Otherwise a suspected node can "
                        "never be trusted again.")
    return None


@contextlib.contextmanager
def explained(c: Cluster, *causes: Any) -> Iterator[None]:
    """What fails here is told with the first of these causes that is there."""
    try:
        yield
    except Failure as error:
        found = next(filter(None, (cause(c) for cause in causes)), None)
        if found and not error.broken:
            error.observed += f": {found[0]}"
            error.hint = found[1]
        raise

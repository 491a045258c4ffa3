"""Failure reports: the views, the history of a key across them, and the view
that each node is in."""

from __future__ import annotations

import contextlib
from typing import Iterator

from conclave import (BadBytes, Event, FailedRun, Frame, History, LabReport,
                      Subject, Table, failed_keys, history_of, key_events,
                      key_subject)

from .messages import Method, View, read_view


def _views(run: FailedRun) -> Iterator[tuple[Frame, View]]:
    for frame in run.frames:
        if frame.msg and "view" in frame.msg:
            with contextlib.suppress(BadBytes):
                yield frame, read_view(frame.msg["view"])


def _view_events(run: FailedRun) -> list[Event]:
    """The first mention of each view, and of each request for a change."""
    first: dict[str, Event] = {}
    for frame, view in _views(run):
        if view.number and str(view) not in first:
            first[str(view)] = Event(
                frame.time_us, frame.frm,
                f"{view} is first sent, by node {frame.frm}", (frame.n,))
    for call in run.calls_of(Method.CHANGE):
        args, node = call.args, call.request.frm
        text = (f"node {node} asks to {'add' if args['adds'] else 'remove'} "
                f"{args['id']}/{args['life']} in view {args['expected']}")
        first.setdefault(text, Event(call.request.time_us, node, text,
                                     call.frames))
    return list(first.values())


def history(run: FailedRun) -> History | None:
    """The steps of a test with scripted peers already name every view."""
    keys = failed_keys(run)
    if run.scripted and not run.proof:
        return None
    faults = run.faults(run.members)
    if keys and not run.proof:
        return history_of(key_subject(keys), key_events(run, keys),
                          [*_view_events(run), *faults])
    is_about_views = any(frame.n in run.proof for frame, _ in _views(run)) \
        or run.rule in ("one-view", "held-by-all", "served")
    return history_of(Subject("the views"), _view_events(run), faults) \
        if is_about_views else None


def state(run: FailedRun) -> Table | None:
    """What each node has shown since it started."""
    started = {one.node: one.time_us for one in run.lifecycle
               if one.kind == "start"}
    views: dict[int, View] = {}
    for frame, view in _views(run):
        if frame.time_us >= started.get(frame.frm, 0):
            views[frame.frm] = max(view, views.get(frame.frm, view))
    updates: dict[int, str] = {}
    for call in run.calls_of(Method.UPDATE):
        request, number = call.request, call.args["number"]
        if request.time_us >= started.get(request.frm, 0):
            updates[request.frm] = f"sent {number}"
        if call.result and request.time_us >= started.get(request.to, 0):
            updates[request.to] = \
                f"{'took' if call.result['taken'] else 'refused'} {number}"
    monitors = {call.request.to for call in run.calls_of(Method.CHANGE)}
    rows = [(str(node)
             + (f" ({run.status(node)})" if run.status(node) != "up" else ""),
             "monitor" if node in monitors else _role(node, view),
             updates.get(node, ""), str(view))
            for node, view in sorted(views.items()) if view.number]
    return Table(("node", "role", "last update",
                  "newest view that it sent (members as id/incarnation)"),
                 rows) if rows else None


def _role(node: int, view: View) -> str:
    ids = [member.id for member in view.members]
    return "primary" if ids[:1] == [node] else \
        "backup" if node in ids else "not a member"


def _is_subscription(wait: str) -> bool:
    """The monitor holds each node's View call until there is a newer view."""
    return "(await_view_beyond" in wait and "(await_serve)" in wait


REPORT = LabReport(history, state, background=(Method.HEARTBEAT, Method.VIEW),
                   is_idle_wait=_is_subscription)

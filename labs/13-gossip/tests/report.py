"""Failure reports: the path of a write that some node lacks."""

from __future__ import annotations

from dataclasses import replace

from conclave import (END, Event, FailedRun, Frame, History, LabReport,
                      Subject, history_of, method_name)


def _event(frame: Frame, what: str) -> Event:
    return Event(frame.time_us, frame.frm,
                 f"node {frame.frm} sends node {frame.to} a "
                 f"{method_name(frame.method)} {frame.type.lower()}{what}"
                 + (" (lost)" if frame.lost else ""), (frame.n,))


def _history(run: FailedRun) -> History | None:
    """It ends with the frame that the failure cites, so the debugger opens
    there. Of the earlier frames, it has the first that reached each node."""
    write = run.subject[0]
    commands = [one for one in run.commands if one.text == write]
    events = [Event(one.ended_us or one.began_us, one.node,
                    f"node {one.node} accepts it") for one in commands]
    elements = {one.words[2] for one in commands if one.words[0] == b"SADD"}
    first: dict[int, Event] = {}
    # A node loses what it received before its last crash.
    ends = {one.node: one.time_us for one in run.lifecycle if one.kind == END}
    for frame in run.frames:
        has_it = any(element in frame.payload for element in elements)
        if frame.n in run.proof:
            events += [*first.values(),
                       _event(frame, " with it" if has_it else "")]
        elif has_it and frame.to not in first and \
                max(frame.delivered_us, default=-1) > ends.get(frame.to, -1):
            first[frame.to] = _event(frame, " with it")
    if not run.proof:
        events += first.values()
    history = history_of(Subject(write), events, run.faults(run.members))
    return replace(history, is_pinned=True) if write and history else None


REPORT = LabReport(_history)

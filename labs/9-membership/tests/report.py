"""Failure reports: the configuration's history, and each node's voters."""

from __future__ import annotations


from conclave import (Call, Event, FailedRun, History, LabReport, Method,
                      Subject, command_events, entries_of, history_of,
                      key_history, listed, term_at)

from .messages import voters_text

Entry = tuple[int, int]  # index, term


def _configurations(run: FailedRun) -> dict[Entry, tuple[str, Call]]:
    """Each configuration entry, with the first request that carried it."""
    found: dict[Entry, tuple[str, Call]] = {}
    for call in run.calls_of(Method.APPEND_ENTRIES):
        for entry, (_, data) in zip(entries_of(call).items(),
                                    call.args["entries"]):
            if voters_text(data):
                found.setdefault(entry, (voters_text(data), call))
    return found


def _events(run: FailedRun) -> list[Event]:
    takers: dict[Entry, dict[int, None]] = {}
    for call in run.calls_of(Method.APPEND_ENTRIES):
        for entry in entries_of(call).items() \
                if call.result.get("success") else ():
            if entry[0] <= call.result["match_index"]:
                takers.setdefault(entry, {})[call.request.to] = None
    events = [Event(
        call.request.time_us, call.request.frm,
        f"node {call.request.frm} sends entry {index} of term {term}: {text}; "
        + (f"{listed('node', sorted(takers[index, term]))} took it"
           if (index, term) in takers else "no node took it"),
        (call.request.n,))
        for (index, term), (text, call) in _configurations(run).items()]
    applied = [Event(act.time_us, node, f"node {node} is the first to apply "
                     f"entry {act.index}: {voters_text(act.head)}")
               for node, act in run.applied() if voters_text(act.head)]
    return events + applied[-1:]


def history(run: FailedRun) -> History | None:
    events = _events(run)
    if run.is_about_reply:
        return key_history(run, events)
    events += command_events(
        run, lambda one: one.words[:1] in ((b"MEMBER",), (b"MEMBERS",)),
        shows_refusals=True)
    return history_of(Subject("the voters"), events,
                      [*run.faults(run.members), *run.elections()])


def columns(run: FailedRun) -> dict[str, dict[int, str]]:
    """The latest configuration in each self-reported log. The cell is empty
    if a snapshot may hold a later one than the record shows."""
    known = _configurations(run)
    applied = {(act.index, act.term) for _, act in run.applied()}
    first = " ".join(str(node) for node, member in sorted(run.members.items())
                     if not member.spare)
    installed = {call.request.to
                 for call in run.calls_of(Method.INSTALL_SNAPSHOT)
                 if call.request.frm in run.scripted}
    cells = {}
    for node, log in run.reports.items():
        terms = {entry: term_at(log, entry[0]) for entry in known}
        held = [entry for entry, term in terms.items() if term == entry[1]
                or term is None and entry in applied]
        unsure = [entry for entry, term in terms.items()
                  if term is None and entry not in applied]
        latest = max(held, default=(0, 0))
        if latest >= max(unsure, default=latest) and (
                node not in installed or latest[0] > log.base):
            cells[node] = f"{known[latest][0].partition(' ')[2]} (entry " \
                f"{latest[0]})" if held else f"{first} (initial)"
    return {"voters by its log": cells}


REPORT = LabReport(history, columns=columns, entry=voters_text)

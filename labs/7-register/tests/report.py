"""Failure reports: the history of a register, and each replica's copy."""

from __future__ import annotations

from dataclasses import replace
from typing import Mapping

from conclave import (OUTCOMES, Call, Event, FailedRun, Frame, History,
                      LabReport, Table, failed_keys, history_of, key_events,
                      key_subject, listed, short)

from .messages import LOCAL_READ, LOCAL_WRITE


def _padded(frame: Frame) -> Frame:
    """The record keeps only the start of a long frame, which then does not
    decode. The value comes last, and a report shows only its start."""
    if len(frame.payload) == frame.size:
        return frame
    return replace(frame, payload=frame.payload.ljust(frame.size, b"?"),
                   _msg=None)


def _calls(run: FailedRun) -> list[Call]:
    """Those for the key of the failure."""
    run = replace(run, frames=[_padded(frame) for frame in run.frames])
    calls = run.calls_of(LOCAL_READ, LOCAL_WRITE)
    cited = run.cited(calls)
    keys = (cited.args["key"],) if cited else failed_keys(run)
    return [call for call in calls if call.args["key"] in keys[:1]]


def _cell(fields: Mapping) -> str:
    """A value and its timestamp, of which long numbers keep their end."""
    counter, writer = (text if len(text) <= 10 else f"..{text[-5:]}" for text
                       in (str(fields["counter"]), str(fields["writer"])))
    return f'"{short(fields["value"], 12)}" ({counter}.{writer})'


def _outcome(call: Call) -> str:
    if not call.result:
        msg = call.reply and call.reply.msg
        return OUTCOMES.get(msg["outcome"], "error") if msg else call.fate()
    text = _cell(call.result) if call.request.method == LOCAL_READ else "OK"
    return f"{text}, {call.fate()}" if call.fate() else text


def _rounds(run: FailedRun, calls: list[Call]) -> list[list[Call]]:
    """Equal requests of one sender, until a replica that replied is asked
    again, or the sender gets another command."""
    rounds: list[list[Call]] = []
    latest: dict[int, list[Call]] = {}
    for call in calls:
        known = latest.get(call.request.frm)
        if not known or _request(known[0]) != _request(call) or any(
                one.request.to == call.request.to and one.result
                and not one.fate() for one in known) or any(
                one.node == call.request.frm and
                known[-1].request.time_us < one.began_us
                <= call.request.time_us for one in run.commands):
            known = latest[call.request.frm] = []
            rounds.append(known)
        known.append(call)
    return rounds


def _request(call: Call) -> str:
    return "LocalRead" if call.request.method == LOCAL_READ \
        else f"LocalWrite {_cell(call.args)}"


def _event(calls: list[Call]) -> Event:
    first = calls[0].request
    last = {call.request.to: call for call in calls}
    outcomes: dict[str, list[int]] = {}
    for node, call in sorted(last.items()):
        outcomes.setdefault(_outcome(call), []).append(node)
    replies = "; ".join(f"{listed('node', nodes)}: {text}"
                        for text, nodes in outcomes.items())
    return Event(first.time_us, first.frm,
                 f"node {first.frm} sends {_request(calls[0])} -> {replies}"
                 + (f" ({len(calls)} requests)"
                    if len(calls) > len(last) else ""),
                 calls[0].frames, request=f"{first.frm} {_request(calls[0])}")


def history(run: FailedRun) -> History | None:
    calls = _calls(run)
    keys = [calls[0].args["key"]] if calls else failed_keys(run)
    return history_of(key_subject(keys), [
        *map(_event, _rounds(run, calls)), *key_events(run, keys)],
        run.faults(run.members))


def state(run: FailedRun) -> Table | None:
    """Replicas with equal cells share a row."""
    calls = _calls(run)
    newest: dict[int, tuple[Mapping, int]] = {}  # with the reply's frame
    for call in calls:
        cell = call.result if call.request.method == LOCAL_READ else call.args
        if call.result:
            shown = cell, call.frames[-1]
            newest[call.request.to] = max(
                newest.get(call.request.to, shown), shown,
                key=lambda one: (one[0]["counter"], one[0]["writer"]))
    rows: dict[str, dict[str, int]] = {}
    for node, (cell, frame) in sorted(newest.items()):
        status = run.status(node)
        name = str(node)
        if status != "up":
            name += f" ({status})"
        rows.setdefault(_cell(cell), {})[name] = frame
    return Table(
        ("replicas", f"newest {key_subject([calls[0].args['key']])} returned "
         "or acknowledged (counter.writer)", "in frames"),
        [(", ".join(nodes), cell, ", ".join(map(str, nodes.values())))
         for cell, nodes in rows.items()]
    ) if rows else None


REPORT = LabReport(history, state)

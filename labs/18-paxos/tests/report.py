"""Failure reports: the ballots of one slot, with their promises and voters."""

from __future__ import annotations

from typing import Sequence

from conclave import FailedRun, LabReport, Table

from ._messages import ACCEPT, PREPARE, Call, calls_in, shown

_MAX_BALLOTS = 6


def _joined(texts: Sequence[object]) -> str:
    return ", ".join(map(str, dict.fromkeys(texts))) or "-"


def _promise(call: Call, slot: int) -> str | None:
    """What a granted Prepare says about the slot."""
    assert call.reply
    vote = call.report(slot)
    if vote is None:
        return "discarded" if slot < call.reply.first_slot else None
    return (f"{shown(vote.value)} in {vote.ballot}" if vote.ballot
            else "no vote")


def _promises(calls: list[Call], slot: int) -> str:
    """Nodes with equal reports are listed together."""
    reports: dict[int, str] = {}
    for call in calls:
        if call.grants(PREPARE) and reports.get(
                call.frame.frm, "not asked") == "not asked":
            reports[call.frame.frm] = _promise(call, slot) or "not asked"
    nodes: dict[str, list[int]] = {}
    for node, text in sorted(reports.items()):
        nodes.setdefault(text, []).append(node)
    return "; ".join(f"{_joined(ids)}: {text}"
                     for text, ids in nodes.items()) or "-"


def _row(ballot: int, calls: list[Call], slot: int) -> list[str]:
    own = [call for call in calls if call.request.slot == slot]
    return [
        f"{ballot} of node {calls[0].request_frame.frm}",
        _promises(calls, slot),
        _joined([shown(call.request.value) for call in own if call.is_accept]),
        _joined(sorted(call.frame.frm for call in own if call.grants(ACCEPT))),
        _joined(sorted(call.frame.frm for call in own
                       if call.reply and call.reply.promise > ballot)),
    ]


def state(run: FailedRun) -> Table | None:
    kind, slot = run.subject
    if kind != "slot":
        return None
    by_ballot: dict[int, list[Call]] = {}
    for call in calls_in(run.frames):
        by_ballot.setdefault(call.request.ballot, []).append(call)
    asked, proposing = [], []
    for ballot, calls in sorted(by_ballot.items()):
        if any(call.is_accept and call.request.slot == slot for call in calls):
            proposing.append(ballot)
        elif any(call.request.slot == slot for call in calls):
            asked.append(ballot)
    if not asked and not proposing:
        return None
    # The last ballot may explain a stall. Otherwise those with an Accept
    # matter most.
    ranked = [*asked[:-1], *proposing, *asked[-1:]]
    ballots = sorted(ranked[-_MAX_BALLOTS:])
    note = "A node's calls to itself cross no link, and are not listed."
    if len(ranked) > len(ballots):
        note += f" Other ballots: {len(ranked) - len(ballots)}."
    return Table((f"slot {slot}: ballot", "promised by, with report",
                  "proposed", "voters", "refused by"),
                 [_row(ballot, by_ballot[ballot], slot) for ballot in ballots],
                 note)


REPORT = LabReport(state=state)

"""The history of the maps, for a failure in which groups join or leave.

0.105 s  node 4 writes map 3: 5 moves, to 6+5+5 shards in groups 1-3 -> done
"""

from __future__ import annotations

from collections import Counter
from typing import Sequence

from conclave import (Call, Command, Event, FailedRun, History, Subject,
                      command_events, history_of)

from .messages import PROPOSE, map_command, ranges

# The `subject` of a check. With a map's number in place of 0, the history ends
# when that map is written.
_MAPS = ("maps", 0)
_CHANGES = (b"JOIN", b"LEAVE")
_CONTROLLERS = (*_CHANGES, b"MOVE", b"FINISH")
_KV_DONE = b"\0"


def _counts_text(placement: Sequence[int]) -> str:
    """For example, "6+5+5 shards in groups 1-3"."""
    counts = Counter(placement)
    groups = sorted(counts)
    shares = "+".join(str(counts[group]) for group in groups)
    noun = "group" if len(groups) == 1 else "groups"
    return f"{shares} shards in {noun} {ranges(groups)}"


def _is_one_of(command: Command, verbs: Sequence[bytes]) -> bool:
    words = command.words
    return len(words) > 1 and words[0] == b"SHARD" and words[1] in verbs


def _changes_groups(run: FailedRun) -> bool:
    return any(_is_one_of(command, _CHANGES) for command in run.commands)


def _outcome(call: Call) -> str:
    if call.result.get("proposed") != 0:
        return call.fate() or "outcome unknown"
    is_done = call.result["answer"][:1] == _KV_DONE
    outcome = "done" if is_done else "wrong version"
    return f"{outcome} ({call.fate()})" if call.fate() else outcome


def _write_events(run: FailedRun, last_number: int) -> list[Event]:
    """The compare-and-sets that propose a plan, and those that finish one, up
    to the one that writes map `last_number`."""
    events = []
    written = None  # the number and the placement of the current map
    for call in run.calls_of(PROPOSE):
        command = map_command(call.args["entry"])
        is_redirected = call.result.get("proposed") == 1
        if command is None or "value" not in command.fields or is_redirected:
            continue
        value = command.fields["value"]
        number = int.from_bytes(value[:8], "little")
        sources, placement = value[8::2], value[9::2]
        moves = sum(old != new for old, new in zip(sources, placement))
        outcome = _outcome(call)
        is_done = outcome.startswith("done")
        node = call.request.frm
        if moves:
            text = (f"node {node} writes map {number}: {moves} "
                    f"{'move' if moves == 1 else 'moves'}, to "
                    f"{_counts_text(placement)} -> {outcome}")
        elif not is_done:
            continue  # Several controllers usually try to finish one map.
        elif written == (number, placement):
            text = f"node {node} marks map {number} as finished"
        else:
            text = (f"node {node} writes map {number}: finished, with "
                    f"{_counts_text(placement)} -> {outcome}")
        if is_done:
            written = number, placement
        applied = call.reply or call.request
        events.append(Event(applied.time_us, node, text,
                            request=f"{node} {value!r}"))
        if is_done and number == last_number:
            break
    return events


def _map_history(run: FailedRun) -> History | None:
    last_number = run.subject[1]
    writes = _write_events(run, last_number)
    events = writes + command_events(
        run, lambda command: _is_one_of(command, _CONTROLLERS))
    faults = run.faults({event.node for event in events})
    end_us = writes[-1].time_us if last_number and writes else run.end_us
    return history_of(
        Subject("the maps"),
        [event for event in events if event.time_us <= end_us],
        [event for event in faults if event.time_us <= end_us])

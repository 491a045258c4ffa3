"""Disk events as text: a line for each event of a replay or a timeline, and
the summary of faults on the last screen.

    0.062 s  node 1 is killed; this undid 59 bytes written to log (no sync
        issued)
"""

from __future__ import annotations

import textwrap
from typing import Any, Callable, Iterable, Sequence

from .disk_events import (DIRECTORY, Change, Crash, DiskHistory, Error, Event,
                          Loss, Sync)
from ..common.plural import plural

MAX_FAULTS = 3       # in a summary
MAX_GROUPS = 3       # of changes, in one sentence
_MAX_REFUSALS = 4    # for one outcome
_OLD_US = 50         # a change of this age was not about to be synced
_SAME_TIME_US = 2    # times that went through a float may differ this much
_MADE = {"write": "written", "truncate": "truncated", "create": "created",
         "rename": "renamed"}
_MAX_ENDING = 80     # characters about how a node ended
_INCOMPLETE = "(too many disk operations: the later ones were not recorded)"

End = tuple[int, int, str]  # time_us, node, how


def describe(event: Event) -> str:
    """One event, without its time and node."""
    if isinstance(event, Change):
        return _operation(event)
    if isinstance(event, Error):
        why = "the disk is full" if event.is_full else "injected I/O error"
        return f"{_noun(event.kind)} of {_target(event)} failed ({why})"
    if isinstance(event, Crash):
        return f"the crash {_effect(event)}"
    text = f"sync of {_target(event)}"
    if event.ended_us is None:
        return f"{text} (not completed)"
    if event.has_failed:
        why = "the disk is full" if event.is_full else "injected"
        effect = _effect(event) if event.name else "stopped the node"
        return f"{text} failed ({why}), which {effect}"
    return f"{text} ({(event.ended_us - event.time_us) / 1000:.1f} ms)"


def _noun(kind: str) -> str:
    return {"create": "creation", "remove": "removal", "list": "listing",
            "truncate": "truncation"}.get(kind, kind)


def _target(event: Sync | Error) -> str:
    return event.name or "the directory"


def timed_lines(history: DiskHistory) -> list[tuple[int, int, str]]:
    """(time_us, node, text) for every event, and for the end of every sync."""
    return [(time_us, node, text)
            for time_us, _, node, text in ordered_lines(history)]


def ordered_lines(history: DiskHistory) -> list[tuple[int, int, int, str]]:
    """The same, with the index of each one's line after its time."""
    lines = []
    for event, line in zip(history.events, history.event_lines):
        if isinstance(event, Sync) and event.ended_us is not None:
            text = f"sync of {_target(event)}"
            lines += [(event.time_us, line, event.node, f"{text} starts"),
                      (event.ended_us, event.ended_line, event.node,
                       describe(event) if event.has_failed
                       else f"{text} completes")]
        else:
            lines.append((event.time_us, line, event.node, describe(event)))
    if not history.is_complete:
        lines.append((*lines[-1][:3], _INCOMPLETE))
    return sorted(lines, key=lambda line: line[:2])


def timeline_rows(history: DiskHistory,
                  position: Callable[[int], int] = lambda line: line
                  ) -> list[list[Any]]:
    """[time, end or null, node, "change"|"sync"|"fault", text, position] rows.
    `position` takes the index of a line."""
    return [[event.time_us,
             event.ended_us if isinstance(event, Sync)
             else event.time_us, event.node,
             "fault" if is_fault(event) else
             "sync" if isinstance(event, Sync) else "change", describe(event),
             position(line)]
            for event, line in zip(history.events, history.event_lines)
            if not isinstance(event, Crash) or event.losses]


def refusals(history: DiskHistory, culprit: int | None) -> dict[str, str]:
    """By outcome, the last few operations that got it. The very last may be
    harmless, such as the removal of a file that need not exist."""
    found: dict[str, list[str]] = {}
    for outcome, error in history.refused if history.is_complete else ():
        if culprit in (None, error.node):
            found.setdefault(outcome, []).append(
                f"{_noun(error.kind)} of {error.name}")
    return {outcome: ", ".join(
        reversed(list(dict.fromkeys(reversed(texts)))[:_MAX_REFUSALS]))
        for outcome, texts in found.items()}


def is_fault(event: Event) -> bool:
    return isinstance(event, (Error, Crash)) or \
        isinstance(event, Sync) and event.has_failed


def _operation(change: Change) -> str:
    if change.kind == "write":
        return (f"write of {plural(change.size, 'byte')} to {change.name} at "
                f"offset {change.offset}")
    if change.kind == "truncate":
        return f"truncation of {change.name} at offset {change.offset}"
    if change.kind == "rename":
        return f"rename of {change.name} to {change.to}"
    return f"{_noun(change.kind)} of {change.name}"


def _effect(event: Event) -> str:
    losses = _losses(event)
    if isinstance(event, Crash) and not event.loses_power:
        return "left all writes readable, including unsynced ones"
    if not losses:
        return "undid no disk operation"
    return "undid " + _changes(losses, isinstance(event, Crash))


def _losses(event: Event) -> list[Loss]:
    return event.losses if isinstance(event, (Sync, Crash)) else []


def _changes(losses: Iterable[Loss], mentions_sync: bool) -> str:
    """Lists changes: names first, and each file's writes together."""
    groups: dict[tuple[object, ...], list[Loss]] = {}
    for loss in sorted(losses, key=lambda one: (
            one.change.kind not in ("create", "rename"), one.change.number)):
        change = loss.change
        name = "" if change.kind in ("create", "remove") else change.name
        groups.setdefault((change.kind, name, change.has_sync),
                          []).append(loss)
    texts = [_group(group, mentions_sync) for group in groups.values()]
    if len(texts) > MAX_GROUPS:
        rest = sum(map(len, list(groups.values())[MAX_GROUPS:]))
        texts[MAX_GROUPS:] = [plural(rest, "more change")]
    return (", ".join(texts[:-1]) + (", and " if len(texts) > 1 else "")
            + texts[-1])


def _group(losses: Sequence[Loss], mentions_sync: bool) -> str:
    last = losses[-1].change
    text = f"the {_operation(last)}"
    if last.kind == "write":
        size = sum(one.change.size for one in losses)
        kept = sum(one.kept_bytes for one in losses)
        text = (f"{f'{size - kept} of ' if kept else ''}"
                f"{plural(size, 'byte')} written to {last.name}")
    elif last.kind in ("create", "remove") and len(losses) > 1:
        text = f"the {_operation(losses[0].change)} and " + (
            last.name if len(losses) == 2 else f"{len(losses) - 1} more files")
    if not mentions_sync:
        return text
    sync = "sync" if last.file else "directory sync"
    return text + (f" ({sync} in flight)" if last.has_sync
                   else f" (no {sync} issued)")


def summary(history: DiskHistory, ends: Sequence[End], culprit: int | None,
            unsynced: Sequence[Change], stack_text: Callable[[Change], str],
            is_shown: Callable[[Crash], bool] = lambda crash: True
            ) -> list[str]:
    """The last faults and what each undid, then what is not durable yet.

    `stack_text` gives the source lines that made a change, or "". They are the
    only lines that are indented.
    """
    if not history.is_complete:
        return []
    lines: list[str] = []
    chosen = _chosen_faults(faults_in(history, is_shown), culprit)
    overdue = _overdue([event for event, _ in chosen], history)
    site = stack_text(overdue) if overdue else ""
    for event, count in chosen:
        lines.append(fault_line(event, ends)
                     + (f" (last of {count})" if count > 1 else ""))
        lines += [f"  {_MADE[loss.change.kind]} at {site}"
                  for loss in _losses(event)
                  if site and loss.change is overdue]
    nodes = sorted({change.node for change in unsynced})
    for node in [culprit] if culprit in nodes else nodes[:MAX_FAULTS]:
        lines.append(f"not yet durable on node {node}: " + _changes(
            [Loss(one, 0) for one in unsynced if one.node == node], True))
    return lines


def faults_in(history: DiskHistory, is_shown: Callable[[Crash], bool]
              ) -> list[Event]:
    return [event for event in history.events if is_fault(event)
            and (not isinstance(event, Crash) or is_shown(event))]


def time_of(event: Event) -> int:
    """When an event took effect."""
    if isinstance(event, Sync) and event.ended_us is not None:
        return event.ended_us
    return event.time_us


def _chosen_faults(all_faults: Sequence[Event], culprit: int | None
                   ) -> list[tuple[Event, int]]:
    """The most informative faults in order of time, each with the number of
    faults of that node that read the same."""
    similar: dict[tuple[int, str], list[Event]] = {}
    for event in all_faults:
        similar.setdefault((event.node, describe(event)), []).append(event)
    faults = sorted(((events[-1], len(events)) for events in similar.values()),
                    key=lambda one: -time_of(one[0]))
    latest_first = [one for one in faults if is_harmful(one[0])]
    if not latest_first:  # it helps to know that a crash lost nothing
        return [one for one in faults if culprit in (None, one[0].node)][:1]
    wanted: Sequence[Callable[[Event], bool]] = (
        lambda event: event.node == culprit,
        lambda event: any(loss.change.kind == "rename"
                          for loss in _losses(event)),
        lambda event: any(loss.change.kind == "create"
                          for loss in _losses(event)))
    chosen = [one for is_wanted in wanted
              for one in [fault for fault in latest_first
                          if is_wanted(fault[0])][:1]]
    distinct = {id(one[0]): one for one in chosen + latest_first}
    return sorted(list(distinct.values())[:MAX_FAULTS],
                  key=lambda one: time_of(one[0]))


def is_harmful(fault: Event) -> bool:
    return not isinstance(fault, Crash) or not fault.loses_power or any(
        loss.change.kind != "remove" for loss in fault.losses)


def fault_line(event: Event, ends: Sequence[End]) -> str:
    start = f"{time_of(event) / 1e6:.3f} s  node {event.node}"
    if not isinstance(event, Crash):
        return f"{start}: {describe(event)}"
    how = next((how for time_us, node, how in ends if node == event.node
                and abs(time_us - event.time_us) <= _SAME_TIME_US), "ends")
    how = textwrap.shorten(how, _MAX_ENDING, placeholder=' ...")')
    return f"{start} {how}; this {_effect(event)}"


def _overdue(faults: Sequence[Event], history: DiskHistory
             ) -> Change | None:
    """The lost change whose source line is most likely to help, if any."""
    last = {(loss.change.kind, loss.change.name): (loss.change, fault)
            for fault in faults for loss in _losses(fault)}
    overdue = [change for change, fault in last.values()
               if _was_relied_on(change, fault, history)]
    overdue.sort(key=lambda change: (change.file == DIRECTORY, change.time_us))
    return overdue[-1] if overdue else None


def _was_relied_on(change: Change, fault: Event, history: DiskHistory) -> bool:
    """Whether the node seems to have finished with a change that was undone.
    Correct code loses changes too: those that it is about to sync."""
    if isinstance(fault, Sync):
        return change.kind == "rename"
    if change.has_sync or change.kind == "remove":
        return False
    later = [event for event in history.events
             if isinstance(event, (Change, Sync)) and event.node == change.node
             and change.time_us <= event.time_us <= fault.time_us
             and event.name == change.name]
    if change.kind == "create":
        return any(isinstance(event, Sync) and time_of(event) < fault.time_us
                   and event.ended_us is not None for event in later)
    return fault.time_us - later[-1].time_us >= _OLD_US or any(
        isinstance(event, Change) and event.kind == "rename"
        and event is not change for event in later)

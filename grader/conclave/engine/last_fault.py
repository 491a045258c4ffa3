"""Chooses the fault that a report names: the last disk fault or crash that
took effect before the failure."""

from __future__ import annotations

from typing import Callable, Iterable, NamedTuple, Sequence

from ..course.spec import CRASH_FAULT
from ..language.disk_settings import is_fault
from ..language.story import Step
from ..observed.disk_events import Crash, DiskHistory
from ..observed.record import Moment, Record
from ..observed import disk_text
from ..observed.disk_text import End

_SAME_TIME_US = 100  # The nodes of one power failure end within this time.


class _Fault(NamedTuple):
    time_us: int
    line: str


def has_occurred(kind: str, record: Record, until: Moment) -> bool:
    """Whether a run has had a fault of the kind that its test declares."""
    commands = [text for time_us, text in record.orders
                if time_us <= until.time_us]
    commands += [text for _, _, text in record.notes[:until.notes]]
    for name, *words in (text.split(" ") for text in commands):
        if name == "spoil" or name == "disk" and any(map(is_fault, words)):
            return True
        if kind == CRASH_FAULT and name in ("kill", "crash"):
            return True
    return False


def describe(history: DiskHistory, kills: Sequence[End], steps: Iterable[Step],
             is_relevant: Callable[[Crash], bool], culprit: int | None,
             until_us: int) -> str:
    """Returns a line of the report, or "" if no fault took effect.

    `kills` are the crashes that the simulator caused, and `steps` are the
    test's faults. `is_relevant` says whether a crash's lost writes may matter.
    """
    if not history.is_complete:
        return ""
    on_disk: list[_Fault] = []
    # Of the lines about one crash, a later one in this list says more.
    crashes = [_Fault(time_us, f"{time_us / 1e6:.3f} s  node {node} {how}")
               for time_us, node, how in kills]
    for step in steps:
        if step.fault in ("damage", "kill"):
            found = on_disk if step.fault == "damage" else crashes
            found.append(_Fault(round(step.at_ms * 1000), step.text))
    killed = {(time_us, node) for time_us, node, _ in kills}
    events = disk_text.faults_in(history, is_relevant)
    for event in sorted(events, key=lambda event: event.node == culprit):
        fault = _Fault(disk_text.time_of(event),
                       disk_text.fault_line(event, kills))
        if not isinstance(event, Crash):
            on_disk.append(fault)
        elif (event.time_us, event.node) in killed \
                and disk_text.is_harmful(event):
            crashes.append(fault)
    crash = _latest(crashes, until_us)
    disk_fault = _latest(on_disk, until_us)
    if crash is None or disk_fault is None:
        return "".join(fault.line for fault in (crash, disk_fault) if fault)
    # The first crash after a disk fault only reveals what that fault has done.
    is_outdated = any(disk_fault.time_us + _SAME_TIME_US < other.time_us
                      < crash.time_us - _SAME_TIME_US for other in crashes)
    return crash.line if is_outdated else disk_fault.line


def _latest(faults: Sequence[_Fault], until_us: int) -> _Fault | None:
    """Of the last faults, which happened together, the last in the list."""
    faults = [fault for fault in faults if fault.time_us <= until_us]
    end_us = max((fault.time_us for fault in faults), default=0)
    return next((fault for fault in reversed(faults)
                 if fault.time_us >= end_us - _SAME_TIME_US), None)

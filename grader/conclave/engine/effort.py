"""Measures how much a reader must follow to understand a failed run."""

from __future__ import annotations

from ..course.results import TestResult
from ..observed.disk_events import DiskHistory, Error, Sync
from ..observed.record import Moment, Record

# By the first word of a command or a note.
FAULTS = {"partition": "network", "link": "network", "bridge": "network",
          "star": "network", "reset": "network", "kill": "crash",
          "crash": "crash", "pause": "pause"}


def measured(result: TestResult, record: Record, until: Moment) -> TestResult:
    """Adds the number of frames and the kinds of fault before a failure."""
    events = [text for time_us, text in record.orders
              if time_us <= until.time_us]
    events += [text for _, _, text in record.notes[:until.notes]]
    faults = {FAULTS.get(text.partition(" ")[0], "") for text in events}
    disks = DiskHistory(record.disk_lines[:until.disk_lines])
    if any(isinstance(one, Error) or isinstance(one, Sync) and one.has_failed
           for one in disks.events):
        faults.add("disk")
    return result.with_evidence(effort=result.evidence.effort._replace(
        faults=sorted(faults - {""}), frame_count=until.frames))

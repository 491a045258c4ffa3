"""Lab 4: tests and points.

Part A is about the log: what must be durable before anything is said, a disk
that tears, flips, fills up and fails, and clusters that lose their power. Part
B is about snapshots: taken, sent frame by frame, started from. Nothing here
knows the format of a submission's files.
"""

from __future__ import annotations

from conclave import Lab

from . import (log, damage, batches, power, crash,
               faults, install, send, snapshot,
               growth, lagging, steps, overlap,
               files, states, terms, explore,
               _log_checks, _disk_fault_checks, _snapshot_checks,
               _transfer_checks)
from . import _large_checks, _segment_checks, _sender_checks, _taking_checks

LAB = Lab(
    title="Lab 4: Persistence",
    hours="14-18",
    parts={"A": "the log: syncing, torn and damaged files, a full disk",
           "B": "snapshots: taking, loading, sending and receiving them"})

# In the order of the parts.
FILES = (log, damage, batches, power, install, crash,
         send, lagging, snapshot, growth, faults,
         steps, overlap, files, states, terms, explore,
         _log_checks, _disk_fault_checks, _snapshot_checks, _transfer_checks,
         _large_checks, _segment_checks, _taking_checks, _sender_checks)

"""Says what became of the entries that a restart lost.

    entry 4 was written, but recovery did not return it: it was in
        wal.00000004 at offset 57
"""

from __future__ import annotations

from typing import Callable, Sequence

from .lost_entries import Fate, LostEntries, LostEntry
from .disk_events import Change, Crash
from . import disk_text


def lines(lost: LostEntries, has_several_nodes: bool,
          stack_text: Callable[[Change], str]) -> list[str]:
    """At most two sentences. `stack_text` is as in disk_text.summary."""
    node = f"node {lost.recovery.node}: " if has_several_nodes else ""
    found: list[str] = []
    for run in lost.telling_runs():
        cause = run[0].copy and run[0].copy.destroyed_by
        site = stack_text(cause) if isinstance(cause, Change) else ""
        found.append(node + _sentence(run, lost))
        if site and len(found) == 1:
            found.append(f"  destroyed at {site}")
    return found


def _sentence(run: Sequence[LostEntry], lost: LostEntries) -> str:
    """Of several entries, only the first one's place is given."""
    first, copy = run[0], run[0].copy
    if len(run) == 1:
        entries, was, them, their = f"entry {first.index}", "was", "it", "its"
        first_name = "it"
    else:
        joint = "and" if len(run) == 2 else "to"
        entries = f"entries {first.index} {joint} {run[-1].index}"
        was, them, their = "were", "them", "their"
        first_name = f"entry {first.index}"
    if copy is None:
        return (f"{entries} {was} never written: no successful write "
                f"contains {their} bytes")
    place = f"in {copy.name} at offset {copy.offset}"
    cause = copy.destroyed_by
    if first.fate is Fate.NOT_RECOVERED:
        return (f"{entries} {was} written, but recovery did not return "
                f"{them}: {first_name} was {place}")
    if cause is None:
        return f"{entries} reached the disk: {first_name} was {place}"
    if isinstance(cause, Change):
        is_later = any(copy.write.time_us <= time_us <= cause.time_us
                       for time_us in lost.crashes_us)
        return (f"{entries} {was} written and then destroyed"
                f"{' after a restart' if is_later else ''}: {first_name} was "
                f"{place} until the {disk_text.describe(cause)} "
                f"({cause.time_us / 1e6:.3f} s)")
    if cause is lost.power_failure:
        ending = f"a power failure would remove {first_name} from {copy.name}"
    else:
        fault = "crash" if isinstance(cause, Crash) else "failed sync"
        ending = f"{first_name} was {place} until the {fault}"
    return f"{entries} {was} written but not made durable: {ending}"

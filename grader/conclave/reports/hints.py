"""Corrects a test's hint with what the simulated disks have recorded."""

from __future__ import annotations

import re

from ..course.verdicts import Evidence

_ABOUT_SYNCS = re.compile(r"sync|durabl", re.IGNORECASE)
_NOTHING_LOST = "Check that the node wrote this data before the crash."
BUFFERED = "A change may stay in memory until await_store_sync returns."


def consistent(hint: str, evidence: Evidence) -> str:
    """Replaces a hint's advice about syncs if no crash undid a write. The
    data was then either never written, or not read back."""
    if not (evidence.lost_nothing and _ABOUT_SYNCS.search(hint)):
        return hint
    others = [one for one in re.split(r"(?<=[.?]) +", hint)
              if not _ABOUT_SYNCS.search(one)]
    return " ".join([_NOTHING_LOST, *[BUFFERED] * (not evidence.has_own_files),
                     *(others or ["Check that it is read back at startup."])])

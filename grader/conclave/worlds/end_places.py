"""The lines of code to name when a node of the simulator has ended.

`lines` are sim_end.lines_of() the simulator's report.
"""

from __future__ import annotations

import re
from typing import Sequence

_DID = ("at ", "freed at ", "allocated at ")  # what was done at a place
# A file in a lab's folder.
_STUDENTS = re.compile(r"\b\d+-\w+/[^/ ]+:\d+ \(")
_FRAME = re.compile(r"at (\S+:\d+) \((\w+)\)")


def places(lines: Sequence[str]) -> list[str]:
    """The student's frame of each backtrace, or else the kit's."""
    chosen = []
    for did in _DID:
        found = [line for line in lines[1:] if line.startswith(did)
                 and not line.endswith("(node_fatal)")]
        if found:
            chosen.append(next(filter(_STUDENTS.search, found), found[0]))
    if not any(map(_STUDENTS.search, chosen)):
        chosen += [line for line in lines[1:]
                   if line.startswith("spawned at ")][:1]
    return chosen


def only_place(lines: Sequence[str]) -> tuple[str, ...]:
    """The frame, its FILE:LINE and its function, if there is just one."""
    frame = _FRAME.fullmatch("; ".join(places(lines)))
    return frame.group(0, 1, 2) if frame else ()

"""How a node of the simulator ended, in one sentence. The simulator tells it in
lines (grader/sim/world/report.h): what happened, and then where, innermost
first."""

from __future__ import annotations

import enum
import re
from typing import List

from ..common.defects import Defect
from ..common.failure import CRASHED, FAILED
from ..language.node import GAVE_UP
from . import end_places

_LINE_END = re.compile(r" /(?= +(?:\w+ )?at )")  # between the lines
_DEFECT = re.compile(r" /defect=(%s)(?::(\w+))?(?= /|<<|$)" % "|".join(Defect))
_POINT = re.compile(r" /point=(\w+)$")
# Addresses remain if the simulator could not look up their lines, for example
# because the node has damaged the heap (grader/sim/world/places.h).
_ADDRESSES = re.compile(r"<<[a-z]+:[0-9a-f,]+>>")


class NodeEnd(enum.Enum):
    """Why a node ended: enum world_end in grader/sim/world/world.h."""

    KILLED = "killed"
    STOPPED = "stopped"
    FATAL = "fatal"
    WRONG = "wrong"
    ABORTED = "aborted"
    BUSY = "busy"
    CRASHED = "crashed"
    LOOPED = "looped"
    FORBIDDEN = "forbidden"

    @property
    def is_loop(self) -> bool:
        return self in (NodeEnd.BUSY, NodeEnd.LOOPED)

    @property
    def status(self) -> str:
        """The status of a test that did not expect this end."""
        is_crash = self.is_loop or self in (NodeEnd.ABORTED, NodeEnd.CRASHED)
        return CRASHED if is_crash else FAILED

    def defect(self, how: str) -> Defect:
        """The kind of bug, if the simulator knows it."""
        found = _DEFECT.search(how)
        if found:
            return Defect(found[1])
        return Defect.LOOP if self.is_loop else Defect.NONE

    def is_at_barrier(self, how: str) -> bool:
        """Whether the node exited, or the sandbox or a limit stopped it."""
        if self.defect(how) is Defect.NONE:  # WRONG: for example, as it was loaded
            return self in (NodeEnd.FORBIDDEN, NodeEnd.WRONG)
        return self.defect(how) in (Defect.EXIT, Defect.MEMORY_LIMIT,
                                    Defect.HUGE_ALLOCATION, Defect.ALLOCATING_LOOP)

    def describe(self, how: str) -> str:
        """The simulator's text, made to follow "node 1 "."""
        if self is NodeEnd.FATAL:
            return f"{GAVE_UP}: {how}"
        if self.defect(how) is Defect.ENDLESS_SNAPSHOT:
            # The call stack has only the innocent code that asked for a chunk.
            how = f"{lines_of(how)[0]} /defect={self.defect(how).value}"
        return "is in an " * self.is_loop + how


def called(how: str) -> str:
    """The forbidden or undefined function that ended the node, or ""."""
    found = _DEFECT.search(how)
    return found and found[2] or ""


def crash_point(how: str) -> str:
    """The armed point at which the node was killed, such as "sync", or ""."""
    found = _POINT.search(how)
    return found[1] if found else ""


def lines_of(how: str) -> List[str]:
    """What happened, followed by the frames of its backtraces."""
    text = _ADDRESSES.sub("", _DEFECT.sub("", _POINT.sub("", how)))
    return [line.strip() for line in _LINE_END.split(text)]


def in_words(how: str) -> str:
    """What happened, with the student's line that each part of it leads to, or
    the kit's where there is none."""
    lines = lines_of(how)
    places = end_places.places(lines)
    return lines[0] + (f" ({'; '.join(places)})" if places else "")


def backtrace_of(how: str) -> List[str]:
    """The frames, as indented log lines."""
    return [f"    {line}" for line in lines_of(how)[1:]]

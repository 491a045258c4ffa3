"""How a node of the simulator ended, in one sentence. The simulator tells it in
lines (grader/sim/world/report.h): what happened, and then where, innermost
first."""

from __future__ import annotations

import enum
import re
from typing import List

from ..common.failure import CRASHED, FAILED
from ..language.node import GAVE_UP

_LINE_END = re.compile(r" /(?= +(?:\w+ )?at )")  # between the lines
_DID = ("at ", "freed at ", "allocated at ")  # what was done at a place
# A file in a lab's folder, unless the grader has generated it.
_STUDENTS = re.compile(r"\b\d+-\w+/(?!kits_)[^/ ]+:\d+ \(")

# The first pattern that matches a node's end, or a kind of bug, selects the hint.
_HINTS = (
    ("called outside of any coroutine",
     "Callbacks such as timers and stream handlers do not run in a "
     "coroutine. Start a coroutine with co_spawn, and wait in that "
     "coroutine."),
    (r"\w+\(\) was called: ",
     "Replace this call. docs/runtime.md lists the libc functions that a node may "
     "call."),
    ("failed (an )?assertion",
     "An assertion in the kit states the rule that your code broke, in this "
     "call or an earlier one. In your own code, check where the values in "
     "the condition of the assertion come from."),
    ("endless loop",
     "Every loop must reach an await_ call that really waits; nothing else runs "
     "until then. An await_ call returns without waiting if it fails at once, "
     "as a call to a peer that is down does, or if its token is cancelled."),
    ("asked for more than",
     "Look for a leak, a queue without a limit, or a size that is negative or "
     "uninitialized."),
    ("after.free",
     "Check who still points to this block when it is freed: another coroutine, "
     "a list, a timer or a cancel token. Other code runs during every await_."),
    ("double.free|freed a block twice|malloc did not return|bad-free",
     "Free each block exactly once, using the pointer that malloc returned. "
     "Check whether two pointers refer to the same block."),
    ("stack overflow",
     "A coroutine has 256 KiB of stack. Allocate large arrays with malloc, and "
     "check for unbounded recursion."),
    ("heap.buffer.overflow|bounds of a heap block",
     "Compare the allocated size with the offset and size of the access. "
     "Check for sizeof p instead of sizeof *p, and for a string without a "
     "terminating zero."),
    ("buffer.(over|under)flow|out of bounds",
     "Check the index and the length against the size of the array. NO_NODE is "
     "-1, and a node's id can be as large as MAX_NODES - 1."),
    ("local variable after|stack-use-after|stack of a coroutine",
     "A local variable disappears when its block ends. Use malloc for the "
     "argument of co_spawn. Stop timers and release cancel tokens before the "
     "function returns."),
    ("memory leak",
     "Free the block on every path, including errors and cancellation. Every "
     "struct buf needs buf_free."),
    ("uninitialized",
     "Memory from malloc and local variables are not initialized to zero. "
     "Use calloc or = {0}, and set every field before reading it."),
    ("NULL pointer",
     "Check lookups that can return NULL, and call the _init function of every "
     "event, condition, list and token before using it."),
    ("division by zero", "Check the divisor of every / and % on this line."),
    ("crashed|invalid pointer",
     "Look for a pointer that is uninitialized, was freed, or was kept "
     "across an await_ call during which the object moved in memory."),
    (r"called abort\(", "Check the condition that leads to this call of abort()."),
    (r"called \w*[eE]xit\(",
     "Lab code must not end the process. Return an error, or call node_fatal if "
     "the node cannot continue."),
)
_FATAL_HINTS = 2  # the first so many are about the kit's calls of node_fatal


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

    def describe(self, how: str) -> str:
        """The simulator's text, made to follow "node 1 "."""
        if self is NodeEnd.FATAL:
            return f"{GAVE_UP}: {how}"
        return "is in an " * self.is_loop + how


def lines_of(how: str) -> List[str]:
    """What happened, followed by the frames of its backtraces."""
    return [line.strip() for line in _LINE_END.split(how)]


def in_words(how: str) -> str:
    """What happened, with the student's line that each part of it leads to, or
    the kit's where there is none."""
    text, *lines = lines_of(how)
    places = []
    for did in _DID:
        found = [line for line in lines if line.startswith(did)]
        if found:
            places.append(next(filter(_STUDENTS.search, found), found[0]))
    return text + (f" ({'; '.join(places)})" if places else "")


def hint_for(how: str) -> str:
    """What to check after such an end; "" if there is no general advice."""
    text = lines_of(how)[0]
    # The student chooses the text of node_fatal, so it may contain any word.
    hints = _HINTS[:_FATAL_HINTS] if text.startswith(GAVE_UP) else _HINTS
    return next((hint for pattern, hint in hints if re.search(pattern, text)), "")


def backtrace_of(how: str) -> List[str]:
    """The frames, as indented log lines."""
    return [f"    {line}" for line in lines_of(how)[1:]]

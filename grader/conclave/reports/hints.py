"""Chooses the hint that the terminal shows for a failure.

A test's own hint depends only on the kind of failure, and is part of the JSON
results. The quoted lines of the student's code often allow a better one.
"""

from __future__ import annotations

import re

from ..course.results import TestResult
from ..course.verdicts import Evidence

# A pattern for what was observed, followed by the lines of the cause.
_HINTS = (
    (r"was called, but no file that compiles defines it",
     "Check the spelling of the function's name. If it is correct, check that "
     "the function is defined, and that it is not static in another file."),
    (r"(?m)^use after free$(?s:.*)^freed at .*\n .*\brealloc\(",
     "realloc may move the block, which invalidates every pointer into it. "
     "Keep an index instead, or compute the pointer again after realloc."),
    (r"buffer overflow.*\nat .*\n .*\b(strcpy|strcat|sprintf)\(",
     "The destination must be large enough for the whole string and its "
     "terminating zero. Use snprintf with the size of the destination."),
    (r"SIGSEGV.*\n(access through .*\n)?at .*\n .*\b(LOG|\w*printf)\(.*%s",
     "Check that each argument matches its conversion in the format, and that "
     "every pointer on this line is valid. %s needs a pointer to a string."),
)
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


def hint_of(test: TestResult) -> str:
    """The most specific hint for a failure."""
    text = "\n".join([test.observed, *test.diagnosis])
    return next((hint for pattern, hint in _HINTS if re.search(pattern, text)),
                test.hint)

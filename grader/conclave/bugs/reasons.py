"""Reads solution/unreached.md, which explains what no test reaches."""

from __future__ import annotations

import pathlib
import re
from typing import NamedTuple

from ..common.failure import GraderError

REASONS = "solution/unreached.md"
_REASON = re.compile(r"- `(\S+) (\w+): ([^`]+)`: \S")


class Reason(NamedTuple):
    """An entry of REASONS. It explains one statement, or one fault."""

    file: str  # or the test that arms the fault
    function: str
    text: str  # how the statement begins, or the fault's setting

    def __str__(self) -> str:
        return f"{self.file} {self.function}: {self.text}"


def read_reasons(root: pathlib.Path) -> list[Reason]:
    """Raises GraderError if an entry is malformed."""
    reasons = []
    text = (root / REASONS).read_text(encoding="utf-8")
    for number, line in enumerate(text.splitlines(), 1):
        found = _REASON.match(line)
        if found:
            reasons.append(Reason(*found.groups()))
        elif line.startswith("- "):
            raise GraderError(f"{REASONS}:{number}: write an entry as "
                              "- `LAB/FILE FUNCTION: STATEMENT`: REASON")
    return reasons

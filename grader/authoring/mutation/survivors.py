"""Reads solution/bugs/N-name/survivors.md, which explains why a lab's public
tests may pass a mutant. An entry is one line:

    - NAME `FILE FUNCTION: CHANGE` CLASS: REASON

Only NAME identifies the mutant. Lines that are not list items are comments.
"""

from __future__ import annotations

import pathlib
import re
from typing import Dict, NamedTuple

from conclave.common.failure import GraderError

from .population import Mutant

ELSEWHERE = "elsewhere"
CLASSES = {
    "equivalent": "no legal input makes it behave differently",
    "redundant": "other code does the same job",
    "harmless": "it behaves differently, but breaks no stated requirement",
    "memory": "it only leaks or misuses memory, or needs malloc to fail",
    ELSEWHERE: "the reason names a test of another kind or lab that fails",
}
_ENTRY = re.compile(r"- ([0-9a-f]{8}) `(.+?)` (\w+): +\S")


class Explanation(NamedTuple):
    place: str  # "FILE:LINE"
    summary: str
    kind: str   # one of CLASSES


def path_of(folder: str) -> str:
    return f"solution/bugs/{folder}/survivors.md"


def entry_for(mutant: Mutant) -> str:
    """The beginning of an entry, which an author completes."""
    return f"- {mutant.name} `{mutant.summary}`"


def read(root: pathlib.Path, folder: str) -> Dict[str, Explanation]:
    """The entries by name. Raises GraderError."""
    path = root / path_of(folder)
    if not path.exists():
        return {}
    found: Dict[str, Explanation] = {}
    text = path.read_text(encoding="utf-8-sig", errors="replace")
    for number, line in enumerate(text.split("\n"), 1):
        if not line.lstrip().startswith("- "):
            continue
        place = f"{path_of(folder)}:{number}"
        entry = _ENTRY.match(line.lstrip())
        if not entry:
            raise GraderError(f"{place}: write an entry as "
                              "- NAME `FILE FUNCTION: CHANGE` CLASS: REASON")
        name, summary, kind = entry.groups()
        if kind not in CLASSES:
            raise GraderError(f"{place}: unknown class '{kind}'; the classes "
                              f"are {', '.join(CLASSES)}")
        if name in found:
            raise GraderError(f"{place}: {name} is already explained at "
                              f"{found[name].place}")
        found[name] = Explanation(place, summary, kind)
    return found

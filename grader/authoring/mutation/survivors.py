"""Reads solution/bugs/N-name/survivors.md, which explains why a lab's public
tests may pass a mutant. An entry is one line:

    - NAME `FILE FUNCTION: CHANGE` CLASS: REASON

Only NAME identifies the mutant. Lines that are not list items are comments.

A deadline that ends at step 2c has further entries in survivors-2c.md.
"""

from __future__ import annotations

import pathlib
import re
from typing import NamedTuple

from conclave.common.failure import GraderError

from .population import Mutant, Population

ELSEWHERE = "elsewhere"
CLASSES = {
    "equivalent": "no legal input makes it behave differently",
    "redundant": "other code does the same job",
    "harmless": "it behaves differently, but breaks no stated requirement",
    "memory": "it only leaks or misuses memory, or needs malloc to fail",
    "later": "at a deadline: it breaks only a requirement of a later step",
    ELSEWHERE: "the reason names a test of another kind or lab that fails",
}
_ENTRY = re.compile(r"- ([0-9a-f]{8}) `(.+?)` (\w+): +\S")


class Explanation(NamedTuple):
    place: str  # "FILE:LINE"
    summary: str
    kind: str   # one of CLASSES
    is_inherited: bool = False  # by a deadline, from the whole lab


def path_of(folder: str, through: str = "") -> str:
    name = f"survivors-{through}" if through else "survivors"
    return f"solution/bugs/{folder}/{name}.md"


def entry_for(mutant: Mutant) -> str:
    """The beginning of an entry, which an author completes."""
    return f"- {mutant.name} `{mutant.summary}`"


def of(root: pathlib.Path, population: Population) -> dict[str, Explanation]:
    """A deadline inherits the entries of the whole lab, except those that rely
    on another test, which it may not grade. Raises GraderError."""
    whole = read(root, population.folder)
    if not population.through:
        return whole
    found = {name: entry._replace(is_inherited=True)
             for name, entry in whole.items()
             if name in population.mutants and entry.kind != ELSEWHERE}
    own = read(root, population.folder, population.through)
    for name, entry in own.items():
        if name not in population.earlier:
            found[name] = entry
    return found


def read(root: pathlib.Path, folder: str, through: str = ""
         ) -> dict[str, Explanation]:
    """One file's entries by name. Raises GraderError."""
    path = root / path_of(folder, through)
    if not path.exists():
        return {}
    found: dict[str, Explanation] = {}
    text = path.read_text(encoding="utf-8-sig", errors="replace")
    for number, line in enumerate(text.split("\n"), 1):
        if not line.lstrip().startswith("- "):
            continue
        place = f"{path_of(folder, through)}:{number}"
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

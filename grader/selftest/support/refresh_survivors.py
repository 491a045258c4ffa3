"""Keeps the explanations of surviving mutants with their statements.

A mutant's name depends on its function and its identifiers, so it changes when
a function is split or a variable is renamed.
"""

from __future__ import annotations

import pathlib
import re
from typing import Iterator, Mapping

import c_merge
from authoring.mutation import survivors
from authoring.mutation.population import Population, names_at


def _change(summary: str) -> str:
    """A mutant's summary without its function and its number."""
    return re.sub(r"^(\S+) \w+:| #\d+$", r"\1", summary)


def refresh(root: pathlib.Path, population: Population, base: str,
            renames: Mapping[str, str]) -> Iterator[str]:
    """Moves each outdated entry to the one new mutant with the same change.
    Yields the place of an entry that has no such successor."""
    folder, through = population.folder, population.through
    entries = survivors.read(root, folder, through)
    outdated = [name for name in entries if name not in population.mutants]
    if not outdated:
        return
    taken = names_at(root, population, base) | entries.keys()
    path = root / survivors.path_of(folder, through)
    text = path.read_text(encoding="utf-8")
    for name in outdated:
        entry = entries[name]
        change = c_merge.renamed(_change(entry.summary), renames)
        successors = [mutant for mutant in population.mutants.values()
                      if mutant.name not in taken
                      and _change(mutant.summary) == change]
        if len(successors) == 1:
            taken.add(successors[0].name)
            text = text.replace(f"- {name} `{entry.summary}`",
                                survivors.entry_for(successors[0]))
        else:
            yield entry.place
    path.write_text(text, encoding="utf-8")

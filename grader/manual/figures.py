"""Writes the README's headline figures from docs/benchmarks.md."""

from __future__ import annotations

import pathlib
import re

_PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "benchmarks.md"
# Each sentence takes its figures from the groups of a pattern.
_HEADLINES = (
    ("A fresh clone builds and grades the five core labs in {}.",
     r"`make grade` in a fresh clone[^|]*\|[^|]*\| ([^|]*) \|"),
    ("After a save, `make learn` confirms a typical step in {}, including "
     "the build.",
     r"if the step passes \|[^|]*\| ([^|]*) \|"),
    ("The simulator runs five nodes {1} to {0} times faster than real time.",
     r"Elections \(lab 2\) \| ([\d,]+) .*?\(lab 4\) \| ([\d,]+) "))


def headlines(_: str, __: str) -> str:
    """A list in Markdown. Raises ValueError if a figure is missing."""
    text = _PAGE.read_text(encoding="utf-8")
    items = []
    for sentence, pattern in _HEADLINES:
        found = re.search(pattern, text, re.DOTALL)
        if not found:
            raise ValueError(f"{_PAGE} has no figure for: {sentence}")
        items.append(f"- {sentence.format(*found.groups())}\n")
    return "".join(items)

"""The two spellings of a partition, in the demo and in scenarios."""

from __future__ import annotations

import re
from typing import Sequence


def split_sides(words: Sequence[str]) -> list[list[str]]:
    """The nodes of each side in "1 2 | 3" or "1,2 3". The list is empty if
    there is neither a bar nor a comma."""
    text = re.sub(r" ?, ?", ",", " ".join(words))
    sides = (text.split("|") if "|" in text
             else (text.split() if "," in text else []))
    return [side.replace(",", " ").split() for side in sides]

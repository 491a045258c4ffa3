"""Marks in a platform's own file: empty cells are filled, others never
touched.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass, field
from typing import List, Optional, Sequence

from ..roster.people import Person

MAX_NAMED = 8


@dataclass
class Filled:
    """The new file, and what there is to say."""

    data: bytes
    count: int = 0
    notes: List[str] = field(default_factory=list)
    kept: List[str] = field(default_factory=list)  # marks that are not ours


def fill_one(filled: Filled, person: Person, column: int, text: str) -> bool:
    """Sets somebody's mark, unless there is one; whether ours is there now."""
    there = person.row.value(column)
    if not there:
        person.row.set(column, text)
        filled.count += 1
    elif _number(there) != _number(text):
        filled.kept.append(f"{person.name} ('{there}', here {text})")
        return False
    return True


def tell_kept(filled: Filled) -> None:
    """Whose marks were there already, and are others."""
    if filled.kept:
        filled.notes.append(
            f"{len(filled.kept)} had another mark there, which was left as it "
            f"is: {listed(filled.kept)}; empty the cell to have it filled")


def listed(names: Sequence[str]) -> str:
    """So many names as anybody reads."""
    return "; ".join(names[:MAX_NAMED]) + "; ..." * (len(names) > MAX_NAMED)


def _number(text: str) -> "float | str":
    """7, 7.00 and 7,0 are one mark; EX is none."""
    try:
        return float(text.replace(",", "."))
    except ValueError:
        return text


def fill_absent(filled: Filled, absent: Sequence[Person], column: int,
                missing: Optional[str], platform: str) -> None:
    """Who handed in nothing gets what was asked for, or nothing."""
    empty = [one for one in absent if not one.row.value(column)]
    if missing is not None:
        for one in empty:
            one.row.set(column, missing)
    if absent:
        what = "left as they were" if missing is None else \
            f"set to {missing} where nothing stood"
        filled.notes.append(
            f"{len(absent)} of {platform}'s students handed in nothing and "
            f"were {what}: {listed([one.name for one in absent])}")


def put(path: pathlib.Path, filled: Filled, what: str) -> List[str]:
    path.write_bytes(filled.data)
    return [f"note: {one}" for one in filled.notes] + [
        f"{filled.count} marks are in {path}: {what}"]

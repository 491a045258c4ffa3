"""One student's cell in a gradebook.

An empty cell is filled. A cell that holds a grade which we wrote earlier is
updated. Any other cell was entered by hand and stays. The export may be older
than our last file, so the platform may also hold any value written since.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Sequence

from ..roster.people import Person


def meaning(text: str) -> float | str:
    """7, 7.00 and 7,0 are one grade; EX is no number."""
    try:
        return float(text.replace(",", "."))
    except ValueError:
        return text.upper()


@dataclass(frozen=True)
class Cell:
    person: Person
    student: str          # "" if only the gradebook has this person
    exported: str
    ours: Sequence[str]   # the values that we have written, the newest last
    new: str | None = None  # None leaves the cell alone, and "" clears it

    @property
    def is_by_hand(self) -> bool:
        return bool(self.exported) and \
            meaning(self.exported) not in map(meaning, self.ours)

    @property
    def possible(self) -> Sequence[str]:
        """Our values that the platform may hold. Those before the exported
        one cannot come back, except by hand."""
        if self.is_by_hand:
            return ()
        if not self.exported:
            return self.ours
        start = list(map(meaning, self.ours)).index(meaning(self.exported))
        return self.ours[start:]

    @property
    def current(self) -> str:
        """The platform's value, if our last file was imported."""
        last = self.possible[-1] if self.possible else self.exported
        return self.exported if meaning(last) == meaning(self.exported) \
            else last

    @property
    def is_outdated(self) -> bool:
        """Whether one of our files may have changed it since the export."""
        return any(meaning(value) != meaning(self.exported)
                   for value in self.possible)

    @property
    def has_our_grade(self) -> bool:
        """Whether the platform has the new value after the import."""
        return self.new is not None and (
            not self.is_by_hand or meaning(self.new) == meaning(self.exported))

    @property
    def is_written(self) -> bool:
        """Whether the file needs its row."""
        return self.new is not None and not self.is_by_hand and (
            self.is_outdated or meaning(self.new) != meaning(self.exported))

    @property
    def result(self) -> str:
        """Its text in the file, or else in the export."""
        if self.new is not None and self.is_written:
            return self.new
        return self.exported

    def values_after(self) -> list[str]:
        """What `ours` becomes once the file is written."""
        values = list(self.possible)
        if self.new and (not values or values[-1] != self.new):
            values.append(self.new)
        return values

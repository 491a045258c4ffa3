"""A small table of text, for reports, the demo's terminal and its page."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import zip_longest
from typing import Sequence


@dataclass(frozen=True)
class Table:
    header: Sequence[str]
    rows: Sequence[Sequence[str]]
    note: str = ""  # a line below it

    def lines(self) -> list[str]:
        """The table as text, with aligned columns."""
        table = [list(map(str, row)) for row in (self.header, *self.rows)]
        widths = [max(map(len, column))
                  for column in zip_longest(*table, fillvalue="")]
        return ["  ".join(map(str.ljust, row, widths)).rstrip()
                for row in table] + ([self.note] if self.note else [])

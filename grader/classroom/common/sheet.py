"""Tables: CSV files and .xlsx workbooks.

    sheet = Sheet(path)
    at = sheet.header(("Student",), ("ID",))   the row that names its columns
    sheet.rows[at + 1].set(3, "7.5")
    sheet.data()

Spreadsheets save commas, semicolons or tabs, and people put a title above the
header. Empty rows are dropped.
"""

from __future__ import annotations

import csv
import functools
import io
import pathlib
import re
from dataclasses import dataclass
from typing import Dict, Iterator, List, Optional, Sequence

from basics import denied

from . import workbook
from .decoded import decode
from .trouble import Trouble
from .workbook import MAX_BYTES, MAX_CELLS, MAX_COLUMNS, MAX_ROWS

BOM = "\ufeff"
MAX_LINES = 2_000_000  # A spreadsheet may save a million empty rows.
_SIGNS = ",;\t|"
_LOOKED_AT = 40   # rows in which a header may be
_SAID = re.compile(r'"?sep=(.)"?\r?\n', re.IGNORECASE)
_NUMBER = re.compile(r"-?\d+(?P<sign>[.,])\d{1,2}")


@dataclass
class Row:
    cells: List[str]
    line: int = 0  # where it starts, as an editor shows it

    def value(self, column: int) -> str:
        """What a cell says; "" beyond the end."""
        if column >= len(self.cells) or column < 0:
            return ""
        raw = self.cells[column]
        if "_x000" in raw:  # Excel's line break, which converters pass on
            raw = re.sub("_x000[9AD]_", " ", raw)
        return raw.strip()

    @property
    def values(self) -> List[str]:
        return [self.value(at) for at in range(len(self.cells))]

    def set(self, column: int, text: str) -> None:
        """Sets a cell."""
        self.cells += [""] * (column + 1 - len(self.cells))
        self.cells[column] = text


class Sheet:
    """A whole file."""

    def __init__(self, path: pathlib.Path, encoding: Optional[str] = None):
        self.path = path
        try:
            with open(path, "rb") as file:
                data = file.read(MAX_BYTES + 1)
        except FileNotFoundError:
            raise Trouble(f"{path} does not exist") from None
        except OSError as error:
            raise Trouble(denied.unreadable(path) or
                          f"{path} cannot be read: {error.strerror}") from None
        if len(data) > MAX_BYTES:
            raise workbook.too_large(str(path), MAX_BYTES >> 20, "MiB")
        if data.startswith(b"\xd0\xcf\x11\xe0"):
            raise Trouble(f"{path} is an old or password-protected Excel "
                          "workbook; save it as .xlsx or as 'CSV UTF-8'")
        self.sheet_names: List[str] = []  # of a workbook
        self.text, self.comma = "", ","
        rows: Iterator[Row]
        if data.startswith(b"PK\x03\x04"):
            numbered, self.sheet_names = workbook.read(data, str(path))
            rows = (Row(cells, number) for number, cells in numbered)
        else:
            self.text = decode(data, path, encoding)
            said = _SAID.match(self.text)
            self.comma = said[1] if said else _comma(self.text)
            rows = self._parse()
        # Without the mark, Excel would take UTF-8 for the former encoding.
        self.mark = "" if self.text.encode() == data else BOM
        self.rows = self._within_limits(rows)
        if not self.rows:
            raise Trouble(f"{path} is empty")

    def _parse(self) -> Iterator[Row]:
        csv.field_size_limit(MAX_BYTES)
        file = io.StringIO(self.text + "\n", newline="")
        reader = csv.reader(file, delimiter=self.comma)
        line, start = 1, 0
        for cells in reader:
            if reader.line_num > MAX_LINES:
                raise workbook.too_large(str(self.path), MAX_LINES, "lines")
            content = "".join(cells)
            if "\n" in content or "\r" in content:
                self._check_quotes(self.text[start:file.tell()], line)
            if content.strip():
                yield Row(cells, line)
            line, start = reader.line_num + 1, file.tell()

    def _check_quotes(self, row: str, line: int) -> None:
        """A stray quote would make one cell of the rows that follow it."""
        try:
            next(csv.reader([row], delimiter=self.comma, strict=True))
        except csv.Error:
            raise Trouble(f"{self.path}: the quote in line {line} is never "
                          "closed") from None

    def _within_limits(self, rows: Iterator[Row]) -> List[Row]:
        found: List[Row] = []
        cells = 0
        for row in rows:
            found.append(row)
            cells += len(row.cells)
            for count, most, unit in ((len(row.cells), MAX_COLUMNS, "columns"),
                                      (len(found), MAX_ROWS, "rows"),
                                      (cells, MAX_CELLS, "cells")):
                if count > most:
                    raise workbook.too_large(str(self.path), most, unit)
        return found

    def header(self, *wanted: Sequence[str]) -> Optional[int]:
        """The first row that has, for each of these, one of its names. Titles and
        empty rows may be above it."""
        for at, row in enumerate(self.rows[:_LOOKED_AT]):
            names = set(row.values)
            if all(names & set(one) for one in wanted):
                return at
        return None

    def records(self) -> List[Dict[str, str]]:
        """The rows by the headings in the first."""
        header = self.rows[0].values
        return [dict(zip(header, row.values)) for row in self.rows[1:]]

    def number(self, value: float) -> str:
        """With the decimal sign that the file has."""
        return f"{round(value, 2):.10g}".replace(".", self._decimal_sign)

    @functools.cached_property
    def _decimal_sign(self) -> str:
        signs = {found["sign"] for row in self.rows for one in row.values
                 for found in [_NUMBER.fullmatch(one)] if found}
        return "," if signs == {","} else "."

    def data(self) -> bytes:
        """The file with its changes, in UTF-8."""
        file = io.StringIO()
        csv.writer(file, delimiter=self.comma,
                   lineterminator="\r\n" if "\r" in self.text else "\n"
                   ).writerows(row.cells for row in self.rows)
        return (self.mark + file.getvalue()).encode()


def _comma(text: str) -> str:
    """What separates cells: what stands in most lines equally often."""
    lines = [re.sub(r'"[^"]*"', "x", one)
             for one in text[:1 << 16].splitlines()]
    lines = [one for one in lines if one.strip()][:_LOOKED_AT]

    def fits(sign: str) -> "tuple[int, int]":
        counts = [one.count(sign) for one in lines]
        usual = max(set(counts) - {0}, key=counts.count, default=0)
        return counts.count(usual) * bool(usual), usual

    return max(_SIGNS, key=fits) if lines else ","


def line(cells: Sequence[object], comma: str = ",") -> str:
    """A row of ours, with commas in numbers where semicolons stand between
    cells. Text that a spreadsheet would take for a formula gets an apostrophe."""
    return comma.join(_quoted(cell, comma) for cell in cells) + "\n"


def _quoted(cell: object, comma: str) -> str:
    text = "" if cell is None else str(cell)
    if isinstance(cell, float):
        text = f"{cell:.10g}".replace(".", "," if comma == ";" else ".")
    elif isinstance(cell, str):
        text = as_text(text)
    return in_quotes(text, comma)


def as_text(text: str) -> str:
    """A cell that no spreadsheet takes for a formula."""
    return f"'{text}" if text.startswith(tuple("=+-@\t")) else text


def in_quotes(text: str, comma: str) -> str:
    """A spreadsheet may split a line at any separator, so each needs quotes."""
    if re.search(r'[",;\t\r\n]', text) or comma in text:
        return '"' + text.replace('"', '""') + '"'
    return text


def table(rows: Sequence[Sequence[object]], comma: str = ",") -> str:
    """A whole file of ours, with the mark by which Excel knows UTF-8."""
    return BOM + "".join(line(row, comma) for row in rows)

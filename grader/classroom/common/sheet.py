"""CSV that comes back as it was: only the cells that are set change.

    sheet = Sheet(path)
    at = sheet.header(("Student",), ("ID",))   the row that names its columns
    sheet.rows[at + 1].set(3, "7.5")
    sheet.data()

The raw text of every cell is kept, quotes and line ends included, so that what
another program wrote is what it reads again. Spreadsheets save commas, semicolons
or tabs, in the encoding of the country, and people put a title above the header.
"""

from __future__ import annotations

import functools
import itertools
import pathlib
import re
from dataclasses import dataclass
from typing import List, Optional, Sequence

from basics import denied

from . import workbook
from .decoded import ERRORS, decode
from .trouble import Trouble
from .workbook import MAX_BYTES, MAX_CELLS, MAX_COLUMNS, MAX_ROWS

BOM = "\ufeff"
_SIGNS = ",;\t|"
_LOOKED_AT = 40   # rows in which a header may be
_SAID = re.compile(r'\ufeff?"?sep=(.)"?\r?\n', re.IGNORECASE)
_NUMBER = re.compile(r"-?\d+(?P<sign>[.,])\d{1,2}")


@dataclass
class Row:
    """Cells as they were written, and the line end behind them."""

    cells: List[str]
    end: str
    comma: str = ","

    def value(self, column: int) -> str:
        """What a cell says; "" beyond the end."""
        if column >= len(self.cells) or column < 0:
            return ""
        raw = self.cells[column].lstrip(BOM)
        if len(raw) >= 2 and raw[0] == raw[-1] == '"':
            raw = raw[1:-1].replace('""', '"')
        if "_x000" in raw:  # Excel's line break, which converters pass on
            raw = re.sub("_x000[9AD]_", " ", raw)
        return raw.strip()

    @property
    def values(self) -> List[str]:
        return [self.value(at) for at in range(len(self.cells))]

    def set(self, column: int, text: str) -> None:
        """Sets a cell."""
        self.cells += [""] * (column + 1 - len(self.cells))
        self.cells[column] = quoted(text, self.comma)


class Sheet:
    """A whole file."""

    def __init__(self, path: pathlib.Path, encoding: str = ""):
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
        if data.startswith(b"PK\x03\x04"):
            rows, self.sheet_names = workbook.read(data, str(path))
            encoding, data = "utf-8", "".join(
                ",".join(map(quoted, row)) + "\n" * (after - number)
                for (number, row), (after, _) in zip(rows, rows[1:])
            ).encode("utf-8", "replace")
        try:
            self.decoded = decode(data, encoding)
        except (LookupError, UnicodeDecodeError):
            raise Trouble(f"{path} cannot be decoded as {encoding}; check "
                          "--encoding") from None
        text = self.decoded.text
        said = _SAID.match(text)
        self.comma = "," if self.sheet_names else \
            said[1] if said else _comma(text)
        self.rows = self._parse(text)
        if not any(any(row.values) for row in self.rows):
            raise Trouble(f"{path} is empty")

    def _parse(self, text: str) -> List[Row]:
        sign = re.escape(self.comma)
        cell = re.compile(
            rf'\ufeff?"[^"]*(?:""[^"]*)*"[^{sign}\r\n]*|[^{sign}\r\n]*')
        # Sheets save up to a million empty rows. They become one line end.
        ends = re.compile(rf"[\r\n](?:[{sign} \r\n]*[\r\n])?|")
        rows: List[Row] = []
        cells: List[str] = []
        at = count = 0
        while at < len(text):
            count += 1
            if count > MAX_CELLS or len(rows) >= MAX_ROWS or \
                    len(cells) >= MAX_COLUMNS:
                raise workbook.too_large(str(self.path), *(
                    (MAX_CELLS, "cells") if count > MAX_CELLS else
                    (MAX_COLUMNS, "columns") if cells else (MAX_ROWS, "rows")))
            found = cell.match(text, at)
            assert found is not None
            if found.group().lstrip(BOM).startswith('"') and \
                    found.group().count('"') % 2:
                raise Trouble(f"{self.path}: the quote in line "
                              f"{text.count(chr(10), 0, at) + 1} is never "
                              "closed")
            cells.append(found.group())
            at = found.end()
            if text[at:at + 1] == self.comma:
                at += 1
                if at == len(text):
                    cells.append("")
                continue
            found = ends.match(text, at)
            assert found is not None
            end = found.group()
            at += len(end)
            rows.append(Row(cells, end, self.comma))
            cells = []
        if cells:
            rows.append(Row(cells, "", self.comma))
        return rows

    def header(self, *wanted: Sequence[str]) -> Optional[int]:
        """The first row that has, for each of these, one of its names. Titles and
        empty rows may be above it."""
        for at, row in enumerate(self.rows[:_LOOKED_AT]):
            names = set(row.values)
            if all(names & set(one) for one in wanted):
                return at
        return None

    def number(self, value: float) -> str:
        """With the decimal sign that the file has."""
        return f"{round(value, 2):.10g}".replace(".", self._decimal_sign)

    @functools.cached_property
    def _decimal_sign(self) -> str:
        signs = {found["sign"] for row in self.rows for one in row.values
                 for found in [_NUMBER.fullmatch(one)] if found}
        return "," if signs == {","} else "."

    def line(self, at: int) -> int:
        """The number of a row's first line, as an editor shows it."""
        return self._lines[at]

    @functools.cached_property
    def _lines(self) -> List[int]:
        return list(itertools.accumulate(
            ((row.end.count("\n") or row.end.count("\r"))
             + sum(cell.count("\n") for cell in row.cells)
             for row in self.rows), initial=1))

    def data(self) -> bytes:
        """The file again."""
        text = "".join(row.comma.join(row.cells) + row.end for row in self.rows)
        return text.encode(self.decoded.name, "surrogatepass" if
                           self.decoded.name.startswith("utf-16") else ERRORS)


def _comma(text: str) -> str:
    """What separates cells: what stands in most lines equally often."""
    lines = [re.sub(r'"[^"]*"', "", one) for one in text[:1 << 16].splitlines()]
    lines = [one for one in lines if one.strip()][:_LOOKED_AT]

    def fits(sign: str) -> "tuple[int, int]":
        counts = [one.count(sign) for one in lines]
        usual = max(set(counts) - {0}, key=counts.count, default=0)
        return counts.count(usual) * bool(usual), usual

    return max(_SIGNS, key=fits) if lines else ","


def line(cells: List[object], comma: str = ",") -> str:
    """A row of ours. Spreadsheets take what begins with = + - @ for a formula:
    such text gets an apostrophe."""
    return comma.join(_quoted(cell) for cell in cells) + "\n"


def table(rows: Sequence[Sequence[object]], comma: str = ",") -> str:
    """A whole file of ours, which Excel opens by a click: with a mark, and with
    commas in numbers where semicolons stand between cells."""
    return BOM + "".join(line([
        f"{cell:.10g}".replace(".", ",") if comma == ";"
        and isinstance(cell, float) else cell for cell in row], comma)
        for row in rows)


def quoted(text: str, comma: str = ",") -> str:
    """A cell as it is written."""
    if re.search(rf'["\r\n{re.escape(comma)}]', text):
        return '"' + text.replace('"', '""') + '"'
    return text


def _quoted(cell: object) -> str:
    if cell is None:
        return ""
    if isinstance(cell, float):
        return f"{cell:.10g}"
    text = str(cell)
    if isinstance(cell, str) and text[:1] in ("=", "+", "-", "@", "\t"):
        text = "'" + text
    if re.search(r'[",;\r\n]', text):
        text = '"' + text.replace('"', '""') + '"'
    return text

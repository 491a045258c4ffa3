"""Reads the first visible sheet of an Excel workbook (.xlsx) as text.

Cells that are formatted as dates become ISO dates, so that the order of day
and month is never in doubt.
"""

from __future__ import annotations

import datetime
import io
import posixpath
import re
import zipfile
from typing import Iterator, List, Tuple
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from .trouble import Trouble

MAX_PART_BYTES = 64 << 20  # of one XML file in the workbook
MAX_ROWS, MAX_COLUMNS = 100_000, 1000
_BUILT_IN = {**dict.fromkeys((14, 15, 16, 17), "d"), 22: "dh",
             **dict.fromkeys((18, 19, 20, 21), "h")}
_LITERAL = re.compile(r'"[^"]*"|\[[^\]]*\]|\\.')


def read(data: bytes, name: str) -> Tuple[List[List[str]], List[str]]:
    """The rows of the first sheet, and the names of all sheets. Trouble."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return _Workbook(archive).read()
    except Exception as error:  # zipfile and expat raise a dozen kinds
        raise Trouble(f"{name} is not a readable .xlsx workbook ({error}); "
                      "save it as CSV (in Excel, 'CSV UTF-8')") from None


def _all(element: Element, tag: str) -> Iterator[Element]:
    """The descendants with a tag, in any namespace."""
    return element.iterfind(f".//{{*}}{tag}")


def _text(element: Element) -> str:
    """A string's runs, without the phonetic guides of Japanese names."""
    return "".join(one.text or "" for path in ("{*}t", "{*}r/{*}t")
                   for one in element.iterfind(path))


class _Workbook:
    def __init__(self, archive: zipfile.ZipFile):
        self._archive = archive
        self._book = self._part("xl/workbook.xml", required=True)
        self._strings = [_text(one) for one in
                         _all(self._part("xl/sharedStrings.xml"), "si")]
        styles = self._part("xl/styles.xml")
        codes = {**_BUILT_IN, **{
            int(one.attrib["numFmtId"]):
            _LITERAL.sub("", one.attrib["formatCode"]).lower()
            for one in _all(styles, "numFmt")}}
        self._formats = [codes.get(int(one.get("numFmtId", "0")), "")
                         for one in _all(styles, "cellXfs/{*}xf")] or [""]
        from_1904 = any(one.get("date1904") in ("1", "true")
                        for one in _all(self._book, "workbookPr"))
        self._epoch = datetime.datetime(1904, 1, 1) if from_1904 else \
            datetime.datetime(1899, 12, 30)

    def _part(self, name: str, required: bool = False) -> Element:
        if not required and name not in self._archive.namelist():
            return Element("none")
        with self._archive.open(name) as file:
            data = file.read(MAX_PART_BYTES + 1)
        if len(data) > MAX_PART_BYTES or b"<!DOCTYPE" in data:
            raise ValueError(f"{name} is too large or has a DOCTYPE")
        return ElementTree.fromstring(data)

    def read(self) -> Tuple[List[List[str]], List[str]]:
        sheets = [one for one in _all(self._book, "sheet")
                  if one.get("state", "visible") == "visible"]
        link = next(value for key, value in sheets[0].attrib.items()
                    if key.endswith("}id"))
        targets = {one.attrib["Id"]: one.attrib["Target"] for one in
                   self._part("xl/_rels/workbook.xml.rels", required=True)}
        path = posixpath.normpath(posixpath.join("xl", targets[link]))
        rows: List[List[str]] = []
        for row in _all(self._part(path.lstrip("/"), required=True), "row"):
            cells = self._row(row)
            number = int(row.get("r", len(rows) + 1))
            if cells and number > MAX_ROWS:
                raise ValueError(f"it has more than {MAX_ROWS} rows")
            if cells or "r" not in row.attrib:
                rows.extend([] for _ in range(number - 1 - len(rows)))
                rows.append(cells)
        width = max(map(len, rows), default=0)
        return ([row + [""] * (width - len(row)) for row in rows],
                [one.get("name", "") for one in sheets])

    def _row(self, row: Element) -> List[str]:
        cells: List[str] = []
        column = 0
        for cell in row.iterfind("{*}c"):
            number = 0
            for letter in re.sub(r"\d", "", cell.get("r", "")):
                number = number * 26 + ord(letter) - ord("A") + 1
            column = number or column + 1
            value = self._value(cell)
            if value and column > MAX_COLUMNS:
                raise ValueError(f"it has more than {MAX_COLUMNS} columns")
            if value:
                cells += [""] * (column - 1 - len(cells)) + [value]
        return cells

    def _value(self, cell: Element) -> str:
        kind, value = cell.get("t", "n"), cell.findtext("{*}v") or ""
        if kind == "inlineStr":
            return "".join(map(_text, cell.iterfind("{*}is")))
        if kind == "s":
            return self._strings[int(value)]
        if kind != "n" or not value:
            return value
        code, number = self._formats[int(cell.get("s", "0"))], float(value)
        if re.search("[dyh]", code):
            when = self._epoch + datetime.timedelta(
                seconds=round(number * 86_400))
            if number < 1:
                return when.time().isoformat()
            return when.isoformat(" ") if "h" in code or number % 1 else \
                when.date().isoformat()
        return f"{number:.15g}".zfill(len(code) * (set(code) == {"0"}))

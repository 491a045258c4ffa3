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
from typing import Iterator
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from .trouble import Trouble

# The limits of every table. Empty rows do not count.
MAX_BYTES, MAX_ROWS, MAX_COLUMNS, MAX_CELLS = 16 << 20, 10_000, 1000, 1_000_000
# The limits of one XML file in a workbook. A cell has about seven nodes.
MAX_PART_BYTES, MAX_NODES = 64 << 20, 1_000_000
_LAST_ROW = 1 << 20  # of Excel
_EMPTY = (re.compile(rb"<c r=[^<>]*/>"),
          re.compile(rb"<row r=[^<>]*(?:/|></row)>"))
_UNNUMBERED = re.compile(rb"<(?:c|row)(?:[>/]| (?!r=))")
_ESCAPE = re.compile(r"_x([0-9A-Fa-f]{4})_")
Rows = list[tuple[int, list[str]]]  # each row that has text, with its number
_BUILT_IN = {**dict.fromkeys((14, 15, 16, 17), "d"), 22: "dh",
             **dict.fromkeys((18, 19, 20, 21), "h")}
_LITERAL = re.compile(r'"[^"]*"|\[[^\]]*\]|\\.')


def too_large(name: str, limit: int, what: str) -> Trouble:
    return Trouble(f"{name} has more than {limit:,} {what}; copy the "
                   "students' rows, with only the columns that matter, to a "
                   "new file")


def read(data: bytes, name: str) -> tuple[Rows, list[str]]:
    """The first sheet's numbered rows, and all sheets' names. Trouble."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return _Workbook(archive, name).read()
    except Trouble:
        raise
    except Exception as error:  # zipfile and expat raise a dozen kinds
        raise Trouble(f"{name} is not a readable .xlsx workbook "
                      f"({error!s:.200}); save it as CSV (in Excel, 'CSV "
                      "UTF-8')") from None


def _all(element: Element, tag: str) -> Iterator[Element]:
    """The descendants with a tag, in any namespace."""
    return element.iterfind(f".//{{*}}{tag}")


def _text(element: Element) -> str:
    """A string's runs, without the phonetic guides of Japanese names."""
    return _unescaped("".join(one.text or "" for path in ("{*}t", "{*}r/{*}t")
                              for one in element.iterfind(path)))


def _unescaped(text: str) -> str:
    """Excel writes a carriage return as _x000D_."""
    return _ESCAPE.sub(lambda found: chr(int(found[1], 16)), text)


class _Workbook:
    def __init__(self, archive: zipfile.ZipFile, name: str):
        self._archive, self._name = archive, name
        self._book = self._part("xl/workbook.xml", required=True)
        self._strings = [_text(one) for one in
                         _all(self._part("xl/sharedStrings.xml"), "si")]
        styles = self._part("xl/styles.xml")
        codes = {**_BUILT_IN, **{
            int(one.attrib["numFmtId"]):
            _LITERAL.sub("", one.attrib["formatCode"][:255]).lower()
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
        if self._archive.getinfo(name).file_size > MAX_PART_BYTES:
            raise too_large(self._name, MAX_PART_BYTES >> 20,
                            f"MiB in its part {name}")
        with self._archive.open(name) as file:
            data = file.read(MAX_PART_BYTES)
        if b"<!DOCTYPE" in data.replace(b"\0", b""):
            raise ValueError(f"{name} has a DOCTYPE")
        if not _UNNUMBERED.search(data):  # skip cells that only have a format
            for pattern in _EMPTY:
                data = pattern.sub(b"", data)
        if data.count(b"<") + data.count(b"=") > MAX_NODES:
            raise too_large(self._name, MAX_NODES,
                            f"XML tags and attributes in its part {name}")
        return ElementTree.fromstring(data)

    def read(self) -> tuple[Rows, list[str]]:
        sheets = [one for one in _all(self._book, "sheet")
                  if one.get("state", "visible") == "visible"]
        link = next(value for key, value in sheets[0].attrib.items()
                    if key.endswith("}id"))
        targets = {one.attrib["Id"]: one.attrib["Target"] for one in
                   self._part("xl/_rels/workbook.xml.rels", required=True)}
        path = posixpath.normpath(posixpath.join("xl", targets[link]))
        rows: Rows = []
        number = count = size = 0
        for row in _all(self._part(path.lstrip("/"), required=True), "row"):
            cells = self._row(row)
            number = max(number + 1, min(_LAST_ROW, int(row.get("r", 0))))
            count, size = count + len(cells), size + sum(map(len, cells))
            if count > MAX_CELLS:
                raise too_large(self._name, MAX_CELLS, "cells")
            if size > MAX_BYTES:
                raise too_large(self._name, MAX_BYTES >> 20, "MiB of text")
            if "".join(cells).strip():
                rows.append((number, cells))
        return rows, [one.get("name", "") for one in sheets]

    def _row(self, row: Element) -> list[str]:
        cells: list[str] = []
        column = 0
        for cell in row.iterfind("{*}c"):
            number = 0
            for letter in re.sub(r"\d", "", cell.get("r", "")[:12]):
                number = number * 26 + ord(letter) - ord("A") + 1
            column = number or column + 1
            value = self._value(cell)
            if value and column > MAX_COLUMNS:
                raise too_large(self._name, MAX_COLUMNS, "columns (cell "
                                f"{cell.get('r', column)!s:.12} has a value)")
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
            return _unescaped(value)
        code, number = self._formats[int(cell.get("s", "0"))], float(value)
        if re.search("[dyh]", code):
            when = self._epoch + datetime.timedelta(
                seconds=round(number * 86_400))
            if number < 1:
                return when.time().isoformat()
            return when.isoformat(" ") if "h" in code or number % 1 else \
                when.date().isoformat()
        return f"{number:.15g}".zfill(len(code) if set(code) == {"0"} else 0)

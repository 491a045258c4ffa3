"""Points that people graded, such as those for the written questions.

    name,id,Questions (20),comment
    Ada Alder,41001,17.5,Question 3 misses the crash case

Each column of points adds to the grade, and its maximum adds to the maximum.
The files are kept as RESULTS/manual.json. An empty cell is not a zero: the
student stays pending until it is filled.
"""

from __future__ import annotations

import dataclasses
import pathlib
import re
from dataclasses import dataclass, field
from typing import Any, Dict, List, Optional, Sequence, Tuple

from ..common.sheet import Sheet
from ..common.trouble import Trouble
from ..results import store
from ..roster import columns, people
from ..roster.identity import Directory
from ..roster.people import Person

TEMPLATE = "points.csv"  # in RESULTS/answers/, for the instructor to fill in
_NUMBER = r"\d{1,6}(?:[.,]\d+)?"
_WITH_MAXIMUM = re.compile(
    rf"(?P<name>.+?)[\s,]*(?:[(\[]\s*(?:max\.?|out of|of|/)?|/|\bout of|"
    rf"\bmax\.?)\s*(?P<most>{_NUMBER})\s*(?:points|pts)?\s*[)\]]?",
    re.IGNORECASE)
_MAXIMUM = ("max", "maximum", "maxpoints", "outof", "pointspossible")
_COMMENT = ("comment", "comments", "feedback", "reason", "note", "notes")
_NOT_POINTS = ("total", "sum", "section", "group", "team", "year", "grader")


@dataclass
class Column:
    """One column of points in one file."""

    name: str
    most: float
    source: str
    # line, name, ids, points (None: an empty cell) and comment
    rows: List[Dict[str, Any]]


@dataclass
class Manual:
    """All manual points under one name, by student."""

    most: float
    points: Dict[str, Tuple[float, str]] = field(default_factory=dict)


def read(path: pathlib.Path, encoding: str = ""
         ) -> Tuple[List[Column], List[str]]:
    """A file's columns of points, and lines that describe it. Trouble."""
    roster = people.plain_roster(Sheet(path, encoding), {})
    headings = roster.headings()
    known = [columns.letters(one) for one in headings]
    rows = [one for one in roster.people
            if columns.letters(one.name) not in _MAXIMUM]
    comments = [at for at, one in enumerate(known) if one in _COMMENT]
    roster.uses = {at: use for at, use in roster.uses.items()
                   if "name" in use or use == "id"}
    found: List[Column] = []
    for at, heading in enumerate(headings):
        if at in roster.uses or known[at] in _MAXIMUM or at in comments:
            continue
        name, most = _maximum(roster, at, path)
        if columns.letters(name) in _NOT_POINTS or most is None and not any(
                _number(one.row.value(at)) is not None for one in rows):
            continue
        if not most or name in [one.name for one in found]:
            raise Trouble(f"{path}: column '{heading}' needs a unique name "
                          "and a maximum; write its heading like "
                          f"'{name or 'Questions'} (20)', or delete the "
                          "column")
        if at + 1 in comments and roster.sheet and \
                roster.sheet.comma == "," and path.suffix.lower() != ".xlsx":
            _check_decimal_commas(rows, at, path)
        roster.uses[at] = f"points out of {most:g}"
        found.append(Column(name, most, path.name, [
            {"line": one.line, "name": one.name, "ids": one.ids,
             "points": _points(one, at, most, path),
             "comment": " ".join(filter(None, map(one.row.value, comments)))
             * (not found)} for one in rows]))
    if not found:
        raise Trouble(f"{path} has no column of points; add one with its "
                      "maximum in the heading, such as 'Questions (20)'")
    roster.uses.update(dict.fromkeys(comments, "comment"))
    roster.uses.update({at: "maximum" for at, one in enumerate(known)
                        if one in _MAXIMUM})
    roster.people = [Person(one.name) for one in rows]
    return found, roster.description()


def _check_decimal_commas(rows: Sequence[Person], at: int, path: pathlib.Path
                          ) -> None:
    """Between commas, 17,5 would be 17 points with the comment "5"."""
    for one in rows:
        whole, comment = one.row.value(at), one.row.value(at + 1)
        if whole.isdigit() and re.fullmatch(r"\d\d?", comment):
            raise Trouble(f"{path}, line {one.line}: '{whole},{comment}' may "
                          "be one number, or points and a comment; write "
                          f"{whole}.{comment}, or add a word to the comment")


def _number(text: str) -> Optional[float]:
    return float(text.replace(",", ".")) if re.fullmatch(_NUMBER, text) \
        else None


def _maximum(roster: people.Roster, at: int, path: pathlib.Path
             ) -> Tuple[str, Optional[float]]:
    """A column's name and maximum: from a row, its heading, or the next
    column."""
    heading, after = [*roster.headings(), ""][at:at + 2]
    for one in roster.people:
        if columns.letters(one.name) in _MAXIMUM and one.row.value(at):
            return heading, _number(one.row.value(at))
    found = _WITH_MAXIMUM.fullmatch(heading)
    if found is not None:
        return found["name"], _number(found["most"])
    if columns.letters(after) not in _MAXIMUM:
        return heading, None
    values = {_number(one.row.value(at + 1)) for one in roster.people
              if one.row.value(at + 1)}
    if len(values) != 1:
        raise Trouble(f"{path}: column '{after}' must have the same number in "
                      "every row")
    return heading, values.pop()


def _points(person: Person, at: int, most: float, path: pathlib.Path
            ) -> Optional[float]:
    text = person.row.value(at)
    points = _number(text)
    if text and (points is None or points > most):
        raise Trouble(f"{path}, line {person.line}: '{text}' must be a number "
                      f"from 0 to {most:g}")
    return points


def load(results: pathlib.Path) -> List[Column]:
    try:
        return [Column(**one)
                for one in store.read_json(results / store.MANUAL) or ()]
    except TypeError:
        raise Trouble(f"{results / store.MANUAL} is damaged; delete it and "
                      "give --manual again") from None


def added(kept: Sequence[Column], new: Sequence[Column]) -> List[Column]:
    """A file replaces the earlier file of the same name."""
    return [*(one for one in kept if one.source != new[0].source), *new]


def save(results: pathlib.Path, kept: Sequence[Column]) -> None:
    store.write_json(results / store.MANUAL,
                     [dataclasses.asdict(one) for one in kept])


def not_imported(results: pathlib.Path, kept: Sequence[Column]) -> List[str]:
    """A warning if the results' own table has points that do not count."""

    def points(some: Sequence[Column]) -> List[Tuple[str, float, Any, float]]:
        return [(one.name, one.most, row["ids"], row["points"]) for one in some
                for row in one.rows if row["points"] is not None]

    path = results / store.ANSWERS / TEMPLATE
    imported = [one for one in kept if one.source == TEMPLATE]
    if not path.is_file() or kept and not imported:
        return []
    try:
        entered = points(read(path)[0])
    except Trouble as error:
        return [f"{error} (the file was not imported)"]
    if not entered or sorted(entered) == sorted(points(imported)):
        return []
    return [f"{path} has points that were not imported; run --report "
            f"{results} --manual {path}"]


def resolved(kept: Sequence[Column], directory: Directory
             ) -> Tuple[Dict[str, Manual], List[str]]:
    """The points by name and student, and warnings. Columns of one name from
    several files combine, as when graders split a class. Trouble."""
    found: Dict[str, Manual] = {}
    names: Dict[str, str] = {}
    warnings = []
    for column in kept:
        name = names.setdefault(column.name.lower(), column.name)
        manual = found.setdefault(name, Manual(column.most))
        if manual.most != column.most:
            raise Trouble(
                f"{column.source}: '{name}' is out of {column.most:g} here, "
                f"but out of {manual.most:g} in an earlier file; correct the "
                f"maximum, or delete {store.MANUAL} in the results to start "
                "again")
        lines: Dict[str, int] = {}
        for row in (one for one in column.rows if one["points"] is not None):
            where = f"{column.source}, line {row['line']}"
            student = directory.find_row(row["name"], row["ids"], where)
            if lines.setdefault(student, row["line"]) != row["line"]:
                raise Trouble(f"{where}: {row['name']} already has points in "
                              f"line {lines[student]}")
            before, _ = manual.points.get(student, (row["points"], ""))
            if before != row["points"]:
                warnings.append(
                    f"{where}: {row['name']} gets {row['points']:g} for "
                    f"'{name}' instead of {before:g} from an earlier file")
            manual.points[student] = (row["points"], row["comment"])
    if len({one.source for one in kept}) > 1 and len(found) > 1 and any(
            {one.name.lower() for one in kept if one.source == source}
            != set(names) for source in {one.source for one in kept}):
        warnings.append(
            "manual points from several files are added up: " + ", ".join(
                f"'{one.name}' from {one.source}" for one in kept)
            + f". If one file replaces another, delete {store.MANUAL} in the "
            "results and give --manual again")
    return found, warnings

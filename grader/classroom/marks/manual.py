"""Points that people graded, such as those for the written questions.

Each column of points adds to the grade, and its maximum adds to the maximum.
The files are kept as RESULTS/manual.json. An empty cell is not a zero: the
student stays pending until it is filled.
"""

from __future__ import annotations

import dataclasses
import pathlib
from dataclasses import dataclass, field
from typing import Any, Dict, List, Sequence, Tuple

from ..common import sheet
from ..common.trouble import Trouble
from ..results import store
from ..results.store import Graded
from ..roster.identity import Directory, Unknown, label, real_name
from .points_table import Column, is_total, read

TEMPLATE = "points.csv"  # in RESULTS/answers/, for the instructor to fill in
INTERVIEW_TEMPLATE = "interview-points.csv"  # in RESULTS/interviews/


@dataclass
class Manual:
    """All manual points under one name, by student."""

    most: float
    points: Dict[str, Tuple[float, str]] = field(default_factory=dict)


def load(results: pathlib.Path) -> List[Column]:
    """Without the totals that kit 1.3 kept next to their columns."""
    try:
        kept = [Column(**one)
                for one in store.read_json(results / store.MANUAL) or ()]
    except TypeError:
        raise Trouble(f"{results / store.MANUAL} is damaged; delete it and "
                      "give --manual again") from None
    detailed = {one.source for one in kept if not is_total(one.name)}
    return [one for one in kept
            if not is_total(one.name) or one.source not in detailed]


def added(kept: Sequence[Column], new: Sequence[Column]) -> List[Column]:
    """A file replaces the earlier file of the same name."""
    return [*(one for one in kept if one.source != new[0].source), *new]


def save(results: pathlib.Path, kept: Sequence[Column]) -> None:
    store.write_json(results / store.MANUAL,
                     [dataclasses.asdict(one) for one in kept])


def write_template(path: pathlib.Path, heading: str, rows: Sequence[Graded],
                   comma: str) -> None:
    """A table for the staff to fill in. It is written only once."""
    if not path.exists():
        store.write_text(path, sheet.table([
            ["name", "id", heading, "comment"],
            *([real_name(one), one.student, "", ""]
              for one in rows if not one.meta.get("absent"))], comma))


def not_imported(results: pathlib.Path, kept: Sequence[Column]) -> List[str]:
    """A warning for each of the results' own tables that has points which do
    not count."""

    def points(some: Sequence[Column]) -> List[Tuple[str, float, Any, float]]:
        return sorted((one.name, one.most, row["ids"], row["points"])
                      for one in some for row in one.rows
                      if row["points"] is not None)

    warnings = []
    for path in (results / store.ANSWERS / TEMPLATE,
                 results / store.INTERVIEWS / INTERVIEW_TEMPLATE):
        imported = [one for one in kept if one.source == path.name]
        is_replaced = not imported and any(
            _is_interview(one) == (path.name == INTERVIEW_TEMPLATE)
            for one in kept)
        if not path.is_file() or is_replaced:
            continue
        try:
            entered = points(read(path)[0])
        except Trouble as error:
            warnings.append(f"{error} (the file was not imported)")
            continue
        if entered and entered != points(imported):
            warnings.append(f"{path} has points that were not imported; run "
                            f"--report {results} --manual {path}")
    return warnings


def _is_interview(column: Column) -> bool:
    return "interview" in f"{column.name} {column.source}".lower()


def resolved(kept: Sequence[Column], directory: Directory
             ) -> Tuple[Dict[str, Manual], List[str]]:
    """The points by name and student, and warnings. Columns of one name from
    several files combine, as when graders split a class. Trouble."""
    found: Dict[str, Manual] = {}
    names: Dict[str, str] = {}
    warnings = []
    missing: Dict[str, str] = {}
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
            try:
                student = directory.find_row(row["name"], row["ids"], where)
            except Unknown:
                if row.get("missing"):
                    continue
                raise
            if row.get("missing"):
                whose = directory.row(student)
                if whose.meta.get("absent") or whose.meta.get("with") or \
                        student in manual.points:
                    continue
                missing[student] = label(whose)
            if lines.setdefault(student, row["line"]) != row["line"]:
                raise Trouble(f"{where}: {row['name']} already has points in "
                              f"line {lines[student]}")
            before, _ = manual.points.get(student, (row["points"], ""))
            if before != row["points"]:
                warnings.append(
                    f"{where}: {row['name']} gets {row['points']:g} for "
                    f"'{name}' instead of {before:g} from an earlier file")
            manual.points[student] = (row["points"], row["comment"])
    if missing:
        warnings.append(f"Gradescope has no submission from "
                        f"{'; '.join(missing.values())}, who got 0 manual "
                        "points")
    kept = [one for one in kept if not _is_interview(one)]
    if len({frozenset(one.name.lower() for one in kept if one.source == source)
            for source in {one.source for one in kept}}) > 1:
        warnings.append(
            "manual points from several files are added up: " + ", ".join(
                f"'{one.name}' from {one.source}" for one in kept)
            + f". If one file replaces another, delete {store.MANUAL} in the "
            "results and give --manual again")
    return found, warnings

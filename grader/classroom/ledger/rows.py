"""A ledger row: one student's grade and the facts that it follows from.

A row is stored as text, in a format that released kits share. Compare its
columns through value(), points(), moment() and subjects(), never as text. The
cause of a change is the columns that differ. A stored row may lack columns.
"""

from __future__ import annotations

import collections
import datetime
import pathlib
import re
from typing import (Any, Counter, Dict, Iterable, List, Mapping, NamedTuple,
                    Optional, Sequence, Tuple)

from conclave.common import times

from ..common import sheet
from ..marks import lateness
from ..marks.overrides import EVERYBODY, HELD, SAFETY, WAIVED, Override
from ..reports.standing import Class
from ..results import store
from ..results.store import Graded
from ..roster import across_labs, identity

Row = Dict[str, str]
# A difference in one of these columns is a change, even with an equal grade.
FACTS = ("work", "partner", "tests", "points", "lateness", "decisions",
         "gradebook")
CONTEXT = ("options", "submitted", "deadline")  # These only explain a change.
COLUMNS = ("student", "name", "ids", "grade", *FACTS, *CONTEXT, "posted")
PENDING, EXCUSED, DROPPED, REMOVED = "pending", "excused", "dropped", "removed"
SEPARATOR = " | "  # between the entries of a column, each "what: value"


class Points(NamedTuple):
    score: float = 0.0
    maximum: float = 0.0


def points(row: Row, name: str = "grade") -> Optional[Points]:
    """None if the column has no points, as for a pending student."""
    found = re.fullmatch(r"(\d+\.?\d*) of (\d+\.?\d*)", row[name])
    return Points(float(found[1]), float(found[2])) if found else None


def moment(row: Row, name: str) -> Optional[datetime.datetime]:
    """A time without a zone is in the zone of the row's deadline."""
    try:
        due = times.latest(times.read(row.get("deadline", "")),
                           datetime.timezone.utc)
        return times.earliest(times.read(row[name]), due.tzinfo)
    except times.BadTime:  # The column is empty.
        return None


def subjects(row: Row, name: str) -> Counter[str]:
    """What the points or the decisions are about. The heading of a column of
    points may contain a colon, and so may the reason for a decision."""
    split = str.rpartition if name == "points" else str.partition
    return collections.Counter(
        split(entry, ": ")[0] for entry in row[name].split(SEPARATOR) if entry)


def value(row: Row, name: str) -> object:
    """A column's meaning: equal points and equal moments are equal."""
    if name in ("submitted", "deadline"):
        return moment(row, name) or row[name]
    return points(row, name) or row[name]


def cell(text: object) -> str:
    """Text in the form in which it comes back from a CSV file."""
    stored = sheet.Row([str(text or "")]).value(0)
    return " ".join(stored.split()).lstrip("' ")


def of_class(grades: Class) -> List[Row]:
    """The rows of all students, including those who dropped the course."""
    decisions: Dict[str, List[Override]] = {}
    for over in grades.policy.overrides:
        decisions.setdefault(over.student, []).append(over)
    late = grades.policy.late
    found = [{**_row(one, {}, is_test_student=one.upload.is_test_student),
              "grade": DROPPED} for one in grades.dropped]
    for one in grades.rows:
        mark = grades.mark_of(one.student)
        penalty = mark.penalty
        found.append(_row(
            one, mark.as_json(), partner=one.standing.shared_by,
            teams="platform" if one.standing.is_platforms_team else "",
            selected=one.standing.selected,
            tests=one.labs and f"{one.score:g} of {one.max_score:g}",
            points=_entries(
                (name, f"{column.score:g} of {column.max_score:g}")
                for name, column in mark.labs.items()
                if name in grades.policy.manual
                and (column.score or column.max_score)),
            lateness=penalty.days and
            f"{penalty.days} day{'s' if penalty.days != 1 else ''}, "
            + (f"{penalty.free_days} free, " if penalty.free_days else "")
            + f"{penalty.percent:g} % off",
            decisions=_entries(map(_decision, (
                *decisions.get(EVERYBODY, ()),
                *decisions.get(one.student, ())))),
            gradebook=mark.excused if mark.is_excused_by_gradebook else "",
            options=one.labs and f"{one.grading.options}, grader "
                                 f"{one.grading.grader}",
            submitted=late and lateness.submitted(one, late),
            deadline=penalty.due and f"{penalty.due:%Y-%m-%d %H:%M %z}"))
    return sorted(found, key=lambda row: row["student"])


def of_last_report(results: pathlib.Path) -> List[Row]:
    """For a directory without a ledger."""
    found = []
    for path in store.of_students(results, store.GRADE):
        grade = store.read_json(path)
        source = path.parent.with_name(grade.get("with") or path.parent.name)
        work = (store.read_json(source / store.META) or {}).get("sha256")
        found.append(_row(Graded.of(path.parent.name, path.parent, {
            **grade.get("identity", {}), "sha256": work}), grade))
        if "with" not in grade:  # The work may have been a partner's.
            del found[-1]["work"]
    return found


def _row(one: Graded, grade: Mapping[str, Any], **columns: object) -> Row:
    """`grade` has the form of grade.json, which every kit has written."""
    return {name: cell(value) for name, value in dict(
        columns, student=one.student, name=identity.real_name(one),
        label=identity.label(one),
        ids=SEPARATOR.join(across_labs.lasting_ids(one)),
        work=one.grading.sha256[:8],
        grade=f"{grade['final']:g} of {grade['max_score']:g}"
        if "final" in grade else EXCUSED if "excused" in grade else PENDING,
        calculation=SEPARATOR.join([
            *(f"{name}: {lab['score']:g}"
              for name, lab in grade.get("labs", {}).items()),
            *grade.get("steps", ())])).items()}


def _entries(pairs: Iterable[Tuple[str, str]]) -> str:
    return SEPARATOR.join(sorted(f"{what}: {value}".replace("|", "/")
                                 for what, value in pairs))


def _decision(over: Override) -> Tuple[str, str]:
    score = over.score
    if over.what == SAFETY:
        return f"{over.name} {SAFETY}", f"{WAIVED} ({over.reason})"
    if over.worth is not None:
        value = f"worth {over.worth:g}"
        if over.total_stays:
            value += ", total stays"
    elif score.is_held:
        value = HELD
    elif score.is_relative:
        value = f"{score.points:+g}"
        if score.is_share:
            value += " %"
    else:
        value = EXCUSED if score.is_excused else "full" if score.is_full \
            else f"{score.points:g}"
    return over.name or "total", f"{value} ({over.reason})"


def differing(before: Row, after: Row, columns: Sequence[str]) -> List[str]:
    """Those of the columns that both rows have, with different values."""
    return [name for name in columns if name in before and name in after
            and value(before, name) != value(after, name)]


def is_changed(before: Row, after: Row) -> bool:
    return not before or bool(differing(before, after, ("grade", *FACTS)))


def is_recalculated(before: Row, after: Row) -> bool:
    """Whether the score alone differs, as after a correction of the kit."""
    old, new = points(before), points(after)
    return bool(old and new and old.maximum == new.maximum) and \
        "decisions" in before and not differing(before, after, FACTS)


def causes(before: Row, after: Row) -> List[str]:
    """The columns that explain a change."""
    found = differing(before, after, FACTS)
    if "tests" in found and before["tests"] and after["tests"]:
        found += differing(before, after, ("options",))
    if "lateness" in found:
        found += differing(before, after, ("submitted", "deadline"))
    if not found or "decisions" not in before:
        found += differing(before, after, ("calculation",))
    return found


def describe(name: str, before: Row, after: Row) -> str:
    """How a column changed, without the entries that stayed."""
    if name == "work":  # These two columns have digests.
        return "other files were graded" if before[name] and after[name] else \
            "a new submission" if after[name] else "no files were graded"
    if name == "options":
        return "graded with another kit, course file or options"
    old, new = (collections.Counter(row[name].split(SEPARATOR))
                for row in (before, after))
    return f"{name}: " + " -> ".join(
        ", ".join(one.replace(": ", " ", 1) for one in entries.elements())
        or "none" for entries in (old - new, new - old))


def pair(rows: Sequence[Row], earlier: Sequence[Row]) -> Dict[str, str]:
    """The directory name that each student had in the earlier rows. It changes
    when a student's work arrives by another route."""
    same = {name: name for name in {row["student"] for row in rows}
            & {row["student"] for row in earlier}}
    these, those = ([Graded.of(row["student"], pathlib.Path(), {
        "name": row["name"], "ids": row["ids"].split(SEPARATOR)})
        for row in some if row["student"] not in same]
        for some in (rows, earlier))
    renamed, _ = across_labs.pair(these, those, "the ledger")
    return {**same, **{name: one.student for name, one in renamed.items()}}

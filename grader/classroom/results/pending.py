"""Records which results are expected, so that "not graded" is never zero.

Before it grades anything, every run (and every part of a run) writes the whole
class into class.json, with a "request" per student: a digest of the submitted
bytes, the kit and the options. A result that does not carry that digest is out
of date. The student is pending until a result does.
"""

from __future__ import annotations

import pathlib
import re
from typing import Any, Sequence

from ..common.notice import Reason
from . import store
from .store import Graded


def listed(results: pathlib.Path) -> dict[str, Any]:
    """class.json; empty if students were only graded one by one."""
    return dict(store.read_json(results / store.CLASS) or {})


def expect(results: pathlib.Path, rows: Sequence[Graded], parts: int = 1,
           **more: Any) -> None:
    """Replaces the list of the class, which is graded in so many parts."""
    expected = {row.student: {**row.facts(), "part": (
        f"{at % parts or parts}/{parts}" if parts > 1 else "")}
        for at, row in enumerate(rows)}
    with store.locked(results, "class"):
        store.write_json(results / store.CLASS, {
            "submissions": {row.student: row.person.submission
                            for row in rows},
            **more, "expected": expected})


def expect_one(results: pathlib.Path, row: Graded) -> None:
    """Adds or replaces one student, if the class has a list."""
    with store.locked(results, "class"):
        data = listed(results)
        if "submissions" in data:
            data["submissions"][row.student] = row.person.submission
            data.setdefault("expected", {})[row.student] = row.facts()
            store.write_json(results / store.CLASS, data)


def with_pending(results: pathlib.Path, graded: Sequence[Graded]
                 ) -> list[Graded]:
    """Adds a row for each missing result, and gives the reason in every row
    that has no usable result."""
    data = listed(results)
    rows = {one.student: one.copy() for one in graded}
    for student, row in rows.items():
        trouble = row.grading.trouble
        row.standing.pending = Reason(trouble) if trouble else None
        row.standing.is_gone = student not in data.get("submissions", rows)
    for student, shown in data.get("submissions", {}).items():
        facts = data.get("expected", {}).get(student) or {
            "submission": shown,
            "id": "".join(re.findall(r"-(\d+)\Z", student))}
        old = rows.get(student)
        if old is None:
            why = "no results yet"
        elif facts.get("request") not in (None, old.upload.request):
            why = "the results are for an earlier submission, kit or options"
        else:
            continue
        if facts.get("part"):
            why += f" (--part {facts['part']})"
        rows[student] = Graded.of(student, results / store.STUDENTS / student,
                                  facts)
        rows[student].standing.pending = Reason(why)
    return [rows[name] for name in sorted(rows)]

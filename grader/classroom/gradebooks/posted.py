"""RESULTS/posted.json: the values that our gradebook files have had.

It also has a digest of the grades that each file was made from, so that a file
is deleted as soon as it is out of date.
"""

from __future__ import annotations

import hashlib
import pathlib
from typing import Any, Mapping, Sequence

from basics import on_disk

from ..reports.decision import IN_DOUBT, Decision
from ..results import store
from ..roster.people import BRIGHTSPACE, CANVAS, MOODLE

PLATFORMS = (CANVAS, MOODLE, BRIGHTSPACE)


class Posted:
    def __init__(self, results: pathlib.Path):
        self._results = results
        self._data: dict[str, Any] = \
            store.read_json(results / store.POSTED) or {}

    def path(self, platform: str) -> pathlib.Path:
        return self._results / f"{platform}.csv"

    def values(self, column: str) -> Mapping[str, Sequence[str]]:
        """By a person's number: our values that the platform may hold now,
        the newest last."""
        found: dict[str, list[str]] = \
            self._data.get("values", {}).get(column, {})
        return found

    def missing(self, column: str) -> str:
        """The grade that was last posted for no submission."""
        return str(self._data.get("missing", {}).get(column, "0"))

    def old_grade(self, student: str) -> float | None:
        """From a kit that recorded no values."""
        found: float | None = self._data.get("old_grades", {}).get(student)
        return found

    def write(self, platform: str, decision: Decision) -> None:
        upload, data = decision.uploads[platform], self._data
        for column, values in upload.values.items():
            data.setdefault("values", {}).setdefault(column, {}).update(values)
        data.setdefault("missing", {}).update(upload.missing)
        for student in upload.students:
            data.get("old_grades", {}).pop(student, None)
        data[platform] = _digest(decision)
        data[f"{platform}: dropped"] = _dropped(decision)
        data[f"{platform}: doubted"] = _doubted(decision)
        store.write_json(self._results / store.POSTED, data)
        store.write_bytes(self.path(platform), upload.data)

    def remove_stale(self, decision: Decision | None,
                     spared: Sequence[pathlib.Path | None] = ()
                     ) -> list[str]:
        """Deletes the files that do not have exactly a decision's final
        grades, except inputs of this command. Returns their platforms."""
        inputs = [path.resolve() for path in spared if path]
        stale = [name for name in PLATFORMS if on_disk.exists(self.path(name))
                 and self.path(name).resolve() not in inputs
                 and not (decision and self._is_current(name, decision))]
        for platform in stale:
            self.path(platform).unlink()
        return stale

    def _is_current(self, platform: str, decision: Decision) -> bool:
        """A file may have a grade for missing work, which the digest omits."""
        data, dropped = self._data, _dropped(decision)
        return decision.may_upload \
            and data.get(platform) == _digest(decision) \
            and data.get(f"{platform}: dropped", dropped) == dropped \
            and data.get(f"{platform}: doubted", []) == _doubted(decision)


def _dropped(decision: Decision) -> list[str]:
    return sorted(row.student for row in decision.facts.dropped)


def _doubted(decision: Decision) -> list[str]:
    return sorted(row.student for row in decision.rows(IN_DOUBT))


def _digest(decision: Decision) -> str:
    return hashlib.sha256(repr([
        (mark.student, mark.final, mark.max_score, str(mark.pending or ""),
         mark.steps)
        for mark in decision.facts.all_marks.values()
        if mark.pending or not mark.is_missing
    ]).encode()).hexdigest()

"""Ties each personal override that sets a score to the upload that it was made
for: RESULTS/override-uploads.json.

An override belongs to the upload that counts when a report first applies it.
It follows every change but one: other files that give another score.
"""

from __future__ import annotations

import collections
import pathlib
from typing import Any, Mapping, Sequence

from basics import on_disk

from ..common.notice import Notice, notice
from ..common.trouble import Trouble
from ..results import store
from ..results.store import Graded
from ..roster.identity import named
from .marks import Mark
from .override_rule import ROUNDING
from .overrides import Override

_NAME = "override-uploads.json"
# By override: the "work" of its upload, and the "score" that it replaced.
Uploads = Mapping[str, Mapping[str, Any]]


def are_recorded(results: pathlib.Path) -> bool:
    return on_disk.exists(results / _NAME)


def write(results: pathlib.Path, uploads: Uploads) -> None:
    store.write_json(results / _NAME, uploads)


def _read(results: pathlib.Path) -> Uploads:
    try:
        return {key: {"work": entry["work"], "score": float(entry["score"])}
                for key, entry
                in (store.read_json(results / _NAME) or {}).items()}
    except (AttributeError, LookupError, TypeError, ValueError):
        raise Trouble(f"{results / _NAME} is damaged; restore or delete it"
                      ) from None


def check(results: pathlib.Path, rows: Sequence[Graded],
          marks: Mapping[str, Mark], overrides: Sequence[Override]
          ) -> tuple[Uploads, list[Notice]]:
    """Returns what to record, and warnings. Raises Trouble."""
    stored = _read(results)
    students = collections.Counter(override.where for override in overrides)

    def key_of(override: Override) -> str:
        """A student's directory may get another name with a new upload."""
        who = override.written_for
        if students[override.where] > 1:  # a team
            who += f"/{override.student}"
        score = "full" if override.score.is_full else override.score.points
        return f"{who}: {override.what} {override.name} = {score}"

    found = {key: stored[key] for key in map(key_of, overrides)
             if key in stored}
    warnings = []
    for row in rows:
        mark = marks[row.student]
        if row.standing.pending or mark.excused:
            continue
        for override, what, before, after in mark.replaced:
            key = key_of(override)
            now: Mapping[str, Any] = {"work": row.grading.sha256,
                                      "score": round(before, 2)}
            first = stored.get(key, now)
            # An entry with "was" has its own warning.
            if first["work"] == now["work"] or override.was is not None \
                    or abs(first["score"] - before) <= ROUNDING:
                found[key] = now
            elif abs(after - before) > ROUNDING:
                warnings.append(notice(
                    "override-outlived", "{}: an override sets {} to {:g}. It "
                    "was made for an upload with {:g} points there, but the "
                    "one that counts now has {:g}; change or remove it",
                    named(row), what, after, first["score"], now["score"]))
    return found, warnings

"""Guards RESULTS/marks.csv, which each report replaces.

People edit that table in the belief that it sets the grades. An edited version
is saved as marks-edited-HASH.csv, and is a warning for as long as it exists.
"""

from __future__ import annotations

import contextlib
import pathlib

from basics import on_disk
from conclave.common import times

from ..common.notice import Notice, notice
from ..common.sheet import Sheet
from ..common.trouble import Trouble
from ..results import store

_NAME, _DIGEST = store.MARKS, store.MARKS_DIGEST


def write(results: pathlib.Path, text: str) -> None:
    store.write_text(results / _NAME, text)
    store.write_text(results / _DIGEST, _digest(text.encode()))


def _digest(data: bytes) -> str:
    return store.digest(data)[:8]


def reported_times(results: pathlib.Path) -> dict[str, str]:
    """Each student's submission time in the last report, as ISO."""
    found = {}
    with contextlib.suppress(Trouble):  # It is missing or no table.
        for row in Sheet(results / _NAME).records():
            with contextlib.suppress(times.BadTime, KeyError):
                when = times.read(row["handed in"])
                found[row["student"]] = when.isoformat()
    return found


def save_edits(results: pathlib.Path) -> list[Notice]:
    """Call this before grades change. Returns a warning per saved version."""
    if on_disk.is_file(results / _NAME):
        data = (results / _NAME).read_bytes()
        if (results / _DIGEST).read_text() != _digest(data):
            store.write_bytes(results / f"marks-edited-{_digest(data)}.csv",
                              data)
        store.write_text(results / _DIGEST, _digest(data))
    return [notice(
        "edited-marks", "marks.csv was edited by hand, which changes no "
        "grade. Your version is {}; enter its changes with --overrides, and "
        "delete it", path)
        for path in sorted(results.resolve().glob("marks-edited-*.csv"))]

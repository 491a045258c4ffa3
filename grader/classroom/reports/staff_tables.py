"""Prepares the tables that the staff fills in: late students' times, and the
points for written questions. A table only gains rows, so no typed cell is
lost."""

from __future__ import annotations

import contextlib
import pathlib

from basics import on_disk
from basics.atomic import replace_file

from ..common import sheet
from ..common.trouble import Trouble
from ..marks import lateness, partners
from ..results import store
from ..results.store import Graded
from ..roster import columns, identity, people
from . import questions
from .standing import Class


def prepare(told: Class) -> dict[str, pathlib.Path]:
    """Returns the tables that still need entries, by their options."""
    tables = {}
    times = told.inputs.results / store._LATE_TIMES
    _add_late_students(times, told)
    if told.is_open("late-without-time"):
        tables["--roster"] = times
    points = questions.table_path(told)
    with store.locked(told.inputs.results, "points"):
        _add_rows(points, told, {row.student: row
                                 for row in questions.without_points(told)})
    if told.is_open(questions.UNGRADED) or questions.is_incomplete(told):
        questions.write_table(told)  # The answers may be kept elsewhere.
        tables["--manual"] = points
    return tables


def _add_late_students(path: pathlib.Path, told: Class) -> None:
    late = told.policy.late
    uploaders = {partners.submitter(row) for row in told.rows
                 if late and row.upload.late
                 and not lateness.submitted(row, late)}
    if uploaders and not on_disk.exists(path):
        store.write_text(
            path, sheet.table([["name", "id", "submitted"]], told.comma))
    _add_rows(path, told, {
        identity.main_id(row): row for row in (*told.rows, *told.dropped)
        if row.student in uploaders})


def _add_rows(path: pathlib.Path, told: Class, rows: dict[str, Graded]
              ) -> None:
    """Appends the students whom a table lacks. `rows` has them by their id."""
    try:
        table = sheet.Sheet(path, told.sources.encoding_at(path))
        roster = people.plain_roster(table, {})
    except Trouble:  # The table is absent, or its import reports the error.
        return
    directory = identity.Directory([*told.rows, *told.dropped])
    listed = set()
    for person in roster.people:
        listed.update([person.name, *person.ids])
        with contextlib.suppress(Trouble):
            listed.add(directory.find_row(person.name, person.ids, ""))
    added = ""
    for key, row in rows.items():
        name = identity.real_name(row)
        values = {columns.NAME: name, columns.ID: key}
        cells: list[object] = [values.pop(role, None) for role in roster.roles]
        written = key if columns.ID in roster.roles else name
        if any(cells) and not listed & {row.student, written}:
            added += sheet.line(cells, table.comma)
    if added and not table.sheet_names:  # Text would damage a workbook.
        added = added if table.text.endswith(("\n", "\r")) else f"\n{added}"
        replace_file(path, (table.mark + table.text + added).encode())

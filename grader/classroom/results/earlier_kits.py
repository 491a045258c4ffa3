"""Converts what earlier kits stored in a results directory to today's form.

Opening a directory calls convert(). It changes no result.json, and writes only
files that kit 1.22 reads too. Stored sentences are converted as they are read
(earlier_wording.py). Renamed students (joining.py) and teams
(marks/attempts.py) need the next download.
"""

from __future__ import annotations

import contextlib
import csv
import io
import pathlib
from typing import Any, Iterator, NamedTuple, Sequence

from basics import on_disk
from conclave.course import released, scoring
from conclave.submissions import kit_files

from ..common import cells
from ..common.notice import Notice, notice
from ..common.sheet import Sheet
from ..common.trouble import Trouble
from . import store

Json = dict[str, Any]
Rows = list[list[object]]
_PEOPLE, _MANUAL = "people.json", "manual.json"
_COPYING_KITS = ("1.0", "1.1", "1.2", "1.3", "1.4")
_CANVAS_IDS = ("SIS Login ID", "SIS User ID", "Integration ID")
_MAX_NAMES = 5
# The kit that introduced each of these rules, oldest first.
_LATER_SAFETY_RULES = {"call_numbers": "1.22", "executes_once": "1.24",
                       "true_replies": "1.24"}


class _Table(NamedTuple):
    kind: str  # of the input
    name: str
    rows: Rows
    options: Json
    comma: str = ","


def convert(results: pathlib.Path) -> None:
    """Changes nothing in a directory that is up to date. Trouble."""
    if on_disk.exists(results / _PEOPLE) or on_disk.exists(results / _MANUAL):
        try:
            with store.locked(results, "convert"):
                _convert_tables(results)
        except OSError as error:
            raise Trouble(
                f"{results} has the tables of an earlier kit, which cannot be "
                f"converted ({error.strerror}); run --inputs {results} once "
                "as its owner") from None
    # A directory that cannot be written gets no report, so it needs none.
    with contextlib.suppress(OSError):
        if on_disk.is_file(results / store.MARKS):
            _add_records(results)


def _convert_tables(results: pathlib.Path) -> None:
    """Kits up to 1.4 stored the rows of rosters and of manual points. Each
    table becomes an input file of which only the copy is left."""
    tables: list[_Table] = []
    for name, read, option in ((_PEOPLE, _rosters, "--roster"),
                               (_MANUAL, _points, "--manual")):
        try:
            tables += read(store.read_json(results / name))
        except (LookupError, TypeError, ValueError, AttributeError):
            raise Trouble(f"{results / name} is damaged; delete it and give "
                          f"{option} again") from None
    index = store.read_json(results / store.INDEX) or {}
    files = []
    for table in tables:
        text = io.StringIO()
        csv.writer(text, delimiter=table.comma).writerows(table.rows)
        files.append({
            "kind": table.kind, "name": table.name, "path": "",
            "digest": store.keep_copy(results, table.name,
                                      text.getvalue().encode()),
            "options": table.options})
    files += [file for file in index.get("files", ()) if file not in files]
    store.write_json(results / store.INDEX, {**index, "files": files})
    for path in (results / _PEOPLE, results / _MANUAL):
        if on_disk.exists(path):
            store.keep_copy(results, path.name, path.read_bytes())
            path.unlink()


def _is_same(person: Json, other: Json) -> bool:
    ours, theirs = ({row.get("number"), *row.get("ids", ())} - {None, ""}
                    for row in (person, other))
    return bool(ours & theirs) or \
        not (ours and theirs) and person["name"] == other["name"]


def _rosters(data: Any) -> Iterator[_Table]:
    """Where two lists have a time for a student, the later one counted."""
    lists = [*data.get("earlier", ()), data] if data else []
    for at, roster in enumerate(lists):
        later = [row for other in lists[at + 1:] for row in other["people"]]
        for person in roster["people"]:
            for key in ("when", "until"):
                if any(row.get(key) and _is_same(person, row)
                       for row in later):
                    person[key] = ""
        write = {"canvas": _canvas, "moodle": _moodle}.get(roster["kind"])
        rows = write(roster["people"]) if write else _plain(roster)
        yield _Table("roster", roster["from"], rows,
                     {} if write else {"roles": _roles(roster)},
                     roster.get("comma", ","))


def _ids(person: Json) -> Json:
    """By heading. Kits up to 1.2 kept none."""
    return person.get("id_columns") or dict(
        zip(("id", "login", "email", "account"), person.get("ids", ())))


def _id_headings(people: Sequence[Json]) -> list[str]:
    return list(dict.fromkeys(key for row in people for key in _ids(row)))


def _roles(roster: Json) -> Json:
    return {**dict.fromkeys(_id_headings(roster["people"]), "id"),
            **roster.get("chosen", {})}


def _plain(roster: Json) -> Rows:
    """A column that the instructor chose keeps its heading, for the file's
    next version."""
    roles = _roles(roster)
    named = {role: heading for heading, role in roles.items()}
    columns = {named.get(role, role): key for role, key in (
        ("name", "name"), ("submitted", "when"), ("extension", "until"))}
    headings = list(dict.fromkeys([*columns, *roles]))
    rows: Rows = [[*headings]]
    for person in roster["people"]:
        row = {heading: person.get(key) for heading, key in columns.items()}
        rows.append([{**_ids(person), **row}.get(name) for name in headings])
    return rows


def _canvas(people: Sequence[Json]) -> Rows:
    rows: Rows = [["Student", "ID", *_CANVAS_IDS, "Section"]]
    for person in people:
        ids = person.get("id_columns") or \
            dict(zip(_CANVAS_IDS, person.get("ids", ())))
        rows.append([person["name"], person["number"],
                     *map(ids.get, _CANVAS_IDS), ""])
    return rows


def _moodle(people: Sequence[Json]) -> Rows:
    ids = _id_headings(people)
    rows: Rows = [["Identifier", "Full name", *ids, "Status", "Group", "Grade",
                   "Maximum grade", "Last modified (submission)",
                   "Last modified (grade)"]]
    for person in people:
        until = person.get("until")
        rows.append([
            person.get("label") or f"Participant {person['number']}",
            person["name"], *map(_ids(person).get, ids),
            f"Extension: {until}" if until else "", person.get("group"), "",
            100, person.get("when"), ""])
    return rows


def _points(columns: Any) -> Iterator[_Table]:
    """Where two files have a student's points, the later one counted."""
    columns = columns or []
    files: dict[str, list[Json]] = {}
    for at, column in enumerate(columns):
        later = [row for other in columns[at + 1:] for row in other["rows"]
                 if other["name"].lower() == column["name"].lower()
                 and row["points"] is not None]
        rows = [row for row in column["rows"]
                if not any(_is_same(row, other) for other in later)]
        files.setdefault(column["source"], []).append({**column, "rows": rows})
    for name, own in files.items():
        yield _Table("manual", name, _points_rows(own), {})


def _points_rows(columns: Sequence[Json]) -> Rows:
    lines: dict[tuple[int, str], Json] = {}
    for column in columns:
        heading = f"{column['name']} ({column['most']:g})"
        for row in column["rows"]:
            line = lines.setdefault((row["line"], row["name"]),
                                    {"name": row["name"]})
            line.update({**_ids(row), heading: row["points"]})
            line["comment"] = line.get("comment") or row["comment"]
    headings = list(dict.fromkeys([
        "name", "comment", *(key for line in lines.values() for key in line),
        *(f"{column['name']} ({column['most']:g})" for column in columns)]))
    return [[*headings], *([line.get(heading) for heading in headings]
                           for _, line in sorted(lines.items()))]


def _add_records(results: pathlib.Path) -> None:
    """Derives the records about the last report from its files."""
    if not on_disk.exists(results / store.MARKS_DIGEST):  # up to kit 1.6
        data = (results / store.MARKS).read_bytes()
        store.write_text(results / store.MARKS_DIGEST,
                         "" if _is_edited(results) else store.digest(data)[:8])
    if not on_disk.exists(results / store.COPIED):  # up to kit 1.15
        top = results / store.ANSWERS
        store.write_json(results / store.COPIED, [
            path.relative_to(top).as_posix()
            for path in top.glob("[0-9]*-*/*.md")
            if on_disk.is_dir(results / store.STUDENTS / path.stem)])
    has_upload = any(on_disk.exists(results / name)
                     for name in ("canvas.csv", "moodle.csv"))
    # up to kit 1.2
    if has_upload and not on_disk.exists(results / store.POSTED):
        store.write_json(results / store.POSTED, {"old_grades": {
            path.parent.name: store.read_json(path).get("final")
            for path in store.of_students(results, store.GRADE)}})


def _is_edited(results: pathlib.Path) -> bool:
    """Whether marks.csv contradicts a student's grade.json."""
    with contextlib.suppress(Trouble):  # It is no table.
        for row in Sheet(results / store.MARKS).records():
            grade = store.read_json(results.joinpath(
                store.STUDENTS, row.get("student", ""), store.GRADE))
            final = row.get("final", "")
            if grade and cells.number(final) != grade.get("final"):
                return True
    return False


def has_copied_inputs(results: pathlib.Path) -> bool:
    """Kits up to 1.4 copied --overrides and --late into the results."""
    return on_disk.exists(results / store.CLASS) and any(
        graded.grading.kit.partition("+")[0] in _COPYING_KITS
        for graded in store.each(results))


def about_packages(graded: Sequence[store.Graded]) -> list[Notice]:
    """Names the students who are graded by a rule that their package lacks."""
    names = [student.student for student in graded if _was_not_told(student)]
    listed = ", ".join(names[:_MAX_NAMES])
    if len(names) > _MAX_NAMES:
        listed += f" and {len(names) - _MAX_NAMES} more"
    return [notice(
        "package-before-safety", "these grades use the safety deduction, but "
        "{} submitted from a package that predates it. Announce the rule, or "
        "set safety_percent = off in the course file and grade again",
        listed, students=names)] if names else []


def _was_not_told(student: store.Graded) -> bool:
    top = student.code
    for lab in student.labs:
        deduction = scoring.deduction_of(lab)
        # Lab 1 has no safety test, so its deduction affects few students.
        matters = deduction.withheld if lab["name"] == "rpc" \
            else deduction.percent
        since = next((kit for rule, kit in _LATER_SAFETY_RULES.items()
                      if rule in deduction.violated), "1.9")
        if matters and released.is_before(kit_files.package_kit(top) or "",
                                          since):
            return True
    return False

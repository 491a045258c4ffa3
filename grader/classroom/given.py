"""Files that the staff grades for a student: --one FILE --student NAME.

They take the place of the student's last upload, with its name and its time,
until a download has another upload of that student.

    RESULTS/given/STUDENT/files/UPLOAD/    the files
    RESULTS/given/STUDENT/given.json       the upload that they replace
    RESULTS/given/.STUDENT.json            the same, and a digest of all files
                                           that were given, to undo them
"""

from __future__ import annotations

import contextlib
import datetime
import os
import pathlib
import tempfile
from typing import Sequence

from basics import on_disk, privacy

from .common.trouble import Trouble
from .intake import entries, unpack
from .intake.entries import Entry
from .intake.platforms import Said
from .marks import partners
from .reports.inputs import Inputs, everyone
from .results import history, pending, staff_files, store, summary
from .results.records import Person, from_json
from .results.store import Graded
from .roster import identity, matching

GIVEN, _RECORD, _FILES = "given", "given.json", "files"


def check_new(entry: Entry, inputs: Inputs, labs: Sequence[str]) -> None:
    """Raises Trouble if a file's name would give a student a second row."""
    if entry.people or store.meta_of(inputs.results, entry.student):
        return
    with contextlib.suppress(identity.Unknown):
        row = _row_of(entry.student, inputs, labs)
        if row.student != entry.student and not row.upload.absent:
            raise Trouble(
                f"{entry.shown} seems to belong to {identity.label(row)}, who "
                f"has an upload; to replace it, add --student {entry.student}")


def add(paths: Sequence[pathlib.Path], name: str, inputs: Inputs,
        labs: Sequence[str]) -> Entry:
    """Keeps the files for the student of that name. Raises Trouble."""
    try:
        row = _row_of(name, inputs, labs)
    except identity.Unknown as error:
        if inputs.rosters or error.similar:
            raise
        row = Graded(entries.plain(name), inputs.results)
    place = inputs.results / GIVEN / row.student
    entry = _entry(place, row)
    log_path = place.with_name(f".{place.name}.json")
    log = store.read_json(log_path) or {}
    replaced = _replaced(place) if row.upload.is_given else None
    if row.upload.is_given and log and not replaced:  # They were deleted.
        replaced = Graded.of(place.name, place, log["for"])
    if not replaced:
        replaced = entry.row(inputs.results)
        replaced.upload.digest = row.upload.digest or ""
    privacy.mkdir(place.parent)
    with tempfile.TemporaryDirectory(dir=place.parent, prefix=".") as scratch:
        made = pathlib.Path(scratch, GIVEN)
        files = made / _FILES / entry.paths[0].name
        for line in unpack.unpack(Entry("", tuple(paths)), files):
            print(f"note: {line}")
        when = datetime.datetime.fromisoformat(
            row.upload.handed_in or entries.newest_time(paths))
        for path in files.rglob("*"):
            os.utime(path, (when.timestamp(), when.timestamp()))
        store.write_json(made / _RECORD, replaced.facts())
        privacy.grant(made, place)
        store.settle(made, place, None)
    store.write_json(log_path, {"for": replaced.facts(), "digests": sorted({
        *log.get("digests", ()), unpack.fingerprint(entry.paths)})})
    _forget_undone(inputs.results)
    print(f"These files count for {identity.label(row)}"
          + (", with the time of the upload that they replace"
             if replaced.upload.digest else "")
          + f"; to undo that, delete {place} and grade again")
    return entry


def applied(found: Sequence[Entry], inputs: Inputs) -> list[Entry]:
    """A download's entries, with the given files that still count."""
    _forget_undone(inputs.results)
    by_student = {entry.student: entry for entry in found}
    for place in on_disk.children(inputs.results / GIVEN):
        if place.name.startswith(".") or not (replaced := _replaced(place)):
            continue
        entry = _entry(place, replaced)
        upload = by_student.get(entry.student)
        if upload is None and (upload := _first_upload(entry, found, inputs)):
            del by_student[upload.student]
            by_student[entry.student] = upload.as_of(entry.student)
        elif not upload or \
                unpack.fingerprint(upload.paths) == replaced.upload.digest:
            by_student[entry.student] = entry
    return list(by_student.values())


def _forget_undone(results: pathlib.Path) -> None:
    """Given files that were deleted or replaced are no attempt of a student,
    so their results and records go."""
    with store.locked(results, "attempts"):
        rows = [row for row in store.read_all_meta(results)
                if row.upload.is_given]
        undone = {row.upload.digest for row in rows}
        for path in (results / GIVEN).glob(".*.json"):
            undone.update(store.read_json(path)["digests"])
        for place in on_disk.children(results / GIVEN):
            if not place.name.startswith(".") and (old := _replaced(place)):
                undone.discard(unpack.fingerprint(_entry(place, old).paths))
        if not undone:
            return
        history.write(results, {
            student: [record for record in records
                      if record.upload not in undone]
            for student, records in history.read(results).items()})
        for row in rows:
            if row.upload.digest in undone:
                empty = tempfile.mkdtemp(dir=results, prefix=".")
                staff_files.replace_results(
                    pathlib.Path(empty), row.folder,
                    results / store.EARLIER / row.student)


def _row_of(name: str, inputs: Inputs, labs: Sequence[str]) -> Graded:
    """The upload of the student or the team, or else the student's row."""
    results = inputs.results
    own = pending.with_pending(results, summary.read_all(results))
    teams, _ = everyone(inputs, own, labs)
    directory = identity.Directory(partners.members(teams))
    row = directory.row(directory.find_all(name, "--student")[0])
    team = next(team for team in teams if row in team.members)
    uploads = [partners.submitter(upload) for upload in team.uploads]
    if not uploads:
        return row
    home = partners.submitter(row)
    home = home if home in uploads else uploads[-1]
    return next(upload for upload in own if upload.student == home)


def _replaced(place: pathlib.Path) -> Graded | None:
    facts = store.read_json(place / _RECORD)
    return Graded.of(place.name, place, facts) if facts else None


def _entry(place: pathlib.Path, row: Graded) -> Entry:
    """The entry for a row's upload, without its other attempts."""
    upload = row.upload
    people = {row.student: row.person, **{
        name: from_json(Person, known)
        for name, known in row.person.partner_ids.items()}}
    said = tuple(Said(name, own.id, name=own.name, ids=tuple(own.ids),
                      labels=tuple(own.labels))
                 for name, own in people.items())
    name = next(iter(row.person.paths), row.student)
    return Entry(row.student, (place.absolute() / _FILES / name,),
                 row.person.id, upload.late,
                 "" if upload.absent else upload.when, tuple(people)[1:], said,
                 version=upload.version, serial=upload.serial, is_given=True)


def _first_upload(entry: Entry, found: Sequence[Entry], inputs: Inputs
                  ) -> Entry | None:
    """A student who had no upload may have one now, under another name."""
    own = entry.people[0]
    rows = [upload.row(inputs.results) for upload in found]
    for roster in inputs.rosters:
        people = matching.match(roster, rows).people
        for upload in found:
            person = people.get(upload.student)
            if person and person.name == own.name and \
                    {person.number, *person.ids} <= {"", own.id, *own.ids}:
                return upload
    return None

"""Finds out which attempts have no code, before one of them is selected."""

from __future__ import annotations

import dataclasses
import pathlib
import tempfile
from typing import Dict, Mapping, Sequence

from basics import on_disk
from basics.lab_names import name_of

from ..intake import written_work, download, written
from ..intake.written_work import Wanted
from ..intake.attempt import FILES, SAVED, TAG
from ..intake.content import untouched
from ..intake.digests import MAX_ATTEMPTS
from ..intake.entries import Entry
from ..intake.unpack import Refused, fingerprint
from ..results import inspections, history


def inspect(results: pathlib.Path, entries: Sequence[Entry],
            uploads: Mapping[str, str], wanted: Wanted) -> None:
    """Records each attempt that is new. `uploads` has each entry's digest."""
    settings = [list(wanted.labs), {
        lab: list(patterns) for lab, patterns in wanted.documents.items()}]
    has_code = inspections.read(results, settings)
    records = history.read(results)
    for entry in entries:
        attempts = _attempts(results, entry, uploads[entry.student],
                             records.get(entry.student, ()))
        for key, attempt in attempts.items():
            version = _version(attempt, key)
            if version not in has_code and not download.damage(entry):
                has_code[version] = _has_code(attempt, wanted, results, key)
            if version in has_code:
                has_code[key] = has_code[version]
    inspections.write(results, settings, has_code)


def _version(entry: Entry, key: str) -> str:
    """A key that follows from the content. That of an earlier upload has only
    its files' names, and the staff may replace those files."""
    if not entry.attempt or entry.attempt.kind != FILES:
        return key
    paths = map(entry.paths[0].with_name, entry.attempt.id.split("/"))
    return key + "/" + fingerprint(Entry("", tuple(paths)))


def _attempts(results: pathlib.Path, entry: Entry, upload: str,
              records: Sequence[history.Record]) -> Dict[str, Entry]:
    """By the keys of known_attempts.py. A clone's commits are no uploads."""
    is_clone = any(said.clone for said in entry.people)
    found = {} if is_clone else {upload: entry}
    offered = [attempt for attempt in entry.offered
               if attempt.kind in (FILES, TAG) and attempt.id]
    for attempt in offered[:MAX_ATTEMPTS]:
        found[f"{attempt.kind}/{attempt.id}"] = dataclasses.replace(
            entry, attempt=attempt)
    for record in records:
        saved = history.files_of(results, entry.student, record.work)
        if record.work and on_disk.is_dir(saved):
            found[f"{SAVED}/{record.work}"] = Entry(entry.student, (saved,))
    return found


def _has_code(entry: Entry, wanted: Wanted, results: pathlib.Path, key: str
              ) -> bool:
    """False if it is refused, or has only starter code. Its written work is
    then saved."""
    with tempfile.TemporaryDirectory(prefix="cv-class-") as name:
        files = pathlib.Path(name, "files")
        try:
            work = written_work.unpack(entry, files, wanted)
        except Refused:
            return False
        try:
            top, notes = written.gather(files, wanted.stages, wanted.labs,
                                        wanted.kit)
            if any(on_disk.is_dir(top / stage)
                   and untouched(stage) not in notes
                   for stage in wanted.stages
                   if name_of(stage) in wanted.labs):
                return True
        except Refused:
            pass
    if work.files:
        work.save(inspections.written_work(results, entry.student, key))
    return False

"""Looks into a student's attempts without grading them."""

from __future__ import annotations

import pathlib
from dataclasses import replace
from typing import Mapping, Sequence

from basics import on_disk

from ..intake import download
from ..intake.entries import Entry
from ..intake.unpack import fingerprint
from ..intake.written_work import Wanted, taken
from ..results import inspections, history
from ..results.attempt import FILES, SAVED, TAG

MAX_ATTEMPTS = 20  # of one student in one download, the newest


def inspect(results: pathlib.Path, entries: Sequence[Entry],
            uploads: Mapping[str, str], wanted: Wanted) -> None:
    """Records whether each new attempt has code, and saves the written work of
    those without. `uploads` has each entry's digest."""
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
                with taken(attempt, wanted) as work:
                    has_code[version] = work.has_code
                if not work.has_code:
                    work.save(inspections.written_work(results, entry.student,
                                                       key))
            if version in has_code:
                has_code[key] = has_code[version]
    inspections.write(results, settings, has_code)


def _version(entry: Entry, key: str) -> str:
    """A key that follows from the content. That of an earlier upload has only
    its files' names, and the staff may replace those files."""
    if not entry.attempt or entry.attempt.kind != FILES:
        return key
    return key + "/" + fingerprint(entry.paths_of(entry.attempt))


def _attempts(results: pathlib.Path, entry: Entry, upload: str,
              records: Sequence[history.Record]) -> dict[str, Entry]:
    """By the keys of known_attempts.py. A clone's commits are no uploads."""
    is_clone = any(said.clone for said in entry.people)
    found = {} if is_clone else {upload: entry}
    offered = [attempt for attempt in entry.offered
               if attempt.kind in (FILES, TAG) and attempt.id]
    for attempt in offered[:MAX_ATTEMPTS]:
        found[f"{attempt.kind}/{attempt.id}"] = replace(entry, attempt=attempt)
    for record in records:
        saved = history.files_of(results, entry.student, record.work)
        if record.work and on_disk.is_dir(saved):
            found[f"{SAVED}/{record.work}"] = Entry(entry.student, (saved,))
    return found


def earlier_contents(entry: Entry, wanted: Wanted) -> dict[str, str]:
    """The digests of the earlier attempts in the download, by their times,
    or else by their ids."""
    earlier = [attempt for at, attempt in enumerate(entry.offered)
               if attempt.kind == FILES
               or attempt.kind == TAG and attempt.id and at > 0]
    found = {}
    for attempt in earlier[:MAX_ATTEMPTS]:
        with taken(replace(entry, attempt=attempt), wanted) as work:
            if work.top:
                found[attempt.when or attempt.id] = work.digest()
    return found

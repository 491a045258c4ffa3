"""RESULTS/attempts.json: a record of each download of a student's work.

A record ties content to its time, so that a later download or table cannot
separate them. When other work replaces it, its files move to
RESULTS/replaced/, from where they can be graded again.
"""

from __future__ import annotations

import pathlib
import shutil
from dataclasses import dataclass, field

from basics import on_disk, privacy

from ..common.trouble import Trouble
from . import store
from .store import Graded

_NAME = "attempts.json"


@dataclass
class Record:
    work: str        # the hash of the graded content; "" if not graded
    upload: str      # a digest of the download's file names and bytes
    submission: str  # those file names, which have the platform's ids
    is_late: bool    # Canvas's flag
    # Each time that was given for it, the newest last. "" stands for none.
    times: list[str] = field(default_factory=list)
    is_timed_by_moodle: bool = False
    # For marks/repeats.py:
    content: str = ""             # a digest of only the code and the answers
    source: str | None = None  # of the last time
    # The times of earlier uploads of these files, each with its source.
    repeats: dict[str, str] = field(default_factory=dict)
    # As in attempt.py:
    authors: list[str] = field(default_factory=list)  # of a platform's group
    version: int = 0
    serial: int = 0


History = dict[str, list[Record]]  # by student, the last graded one last


def read(results: pathlib.Path) -> History:
    """Raises Trouble."""
    try:
        return {student: [Record(**one) for one in records] for student,
                records in (store.read_json(results / _NAME) or {}).items()}
    except (TypeError, AttributeError):
        raise Trouble(f"{results / _NAME} is damaged; restore or delete it"
                      ) from None


def write(results: pathlib.Path, history: History) -> None:
    store.write_json(results / _NAME, {
        student: list(map(vars, records))
        for student, records in history.items()})


def record_of(history: History, one: Graded) -> Record:
    """The record of a result. It becomes the student's newest."""
    records = history.setdefault(one.student, [])
    key = one.grading.sha256, one.person.submission
    found = next((old for old in records if (old.work, old.submission) == key),
                 Record(key[0], "", key[1], one.upload.late))
    found.upload = one.upload.digest or ""
    found.content = one.grading.content or ""
    found.version = one.upload.version
    found.serial = one.upload.serial
    if one.person.partners or one.upload.has_history is not None:
        found.authors = list(dict.fromkeys(
            [*found.authors, one.student, *one.person.partners]))
    records[:] = [*(old for old in records if old is not found), found]
    return found


def note_ungraded(history: History, upload: Graded, when: str) -> None:
    """Keeps the time of a numbered upload in whose place an earlier attempt
    was graded. A later download may have its files without the time."""
    records = history.setdefault(upload.student, [])
    sent, name = upload.upload, upload.person.submission
    records[:] = [
        Record("", sent.digest or "", name, False, [when],
               version=sent.version, serial=sent.serial),
        *(old for old in records if old.work or old.submission != name)]


def files_of(results: pathlib.Path, student: str, work: str) -> pathlib.Path:
    return results / store.REPLACED / student / work[:8]


def save_files(results: pathlib.Path, one: Graded) -> None:
    """Call this before other work replaces a result."""
    place = files_of(results, one.student, one.grading.sha256)
    if on_disk.is_dir(one.folder / store.SUBMISSION) \
            and not on_disk.exists(place):
        privacy.mkdir(place.parent)
        partial = place.with_suffix(".part")
        shutil.copytree(one.folder / store.SUBMISSION, partial,
                        dirs_exist_ok=True)
        privacy.grant(partial, place)
        partial.replace(place)

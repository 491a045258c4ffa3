"""What lies in a folder of submissions: one entry for each student.

A student may have handed in a folder, an archive, several of them, or files
without anything around them. Names are taken as they are ("alice.tar.gz" is
alice's), but for those that platforms give to what they let instructors
download (platforms.py): these name the student, and put together what is one's.

Whoever handed in anything has an entry, whatever it is: that it cannot be
graded is for unpack.py to say, in a sentence that the student reads.
"""

from __future__ import annotations

import datetime
import pathlib
import re
import unicodedata
from dataclasses import dataclass, replace
from typing import Any, Dict, List, Optional, Sequence, Set, Tuple

from ..common.trouble import Trouble
from . import classroom50
from .attempt import Attempt
from .platforms import METADATA, ROSTER, Said, is_scores, numbered_by, said_by_name

ENDS = (".tar.gz", ".tar.xz", ".tar.bz2", ".tgz", ".txz", ".tbz2", ".tbz",
        ".tar", ".zip")
MAX_NAME = 80
# Of people who grade, and of their systems: these are nobody's hand-in.
_NOT_OURS = re.compile(r"\..*|Thumbs\.db|desktop\.ini|__MACOSX|"
                       r".*\.(csv|yml|yaml|json|txt|md|log|ini)", re.DOTALL)
_STREAM = re.compile(r"[:\uf03a]Zone\.Identifier(:\$DATA)?\Z", re.IGNORECASE)
_NOT_PORTABLE = re.compile(r'[\x00-\x1f\x7f":<>|*?]')


@dataclass(frozen=True)
class Entry:
    """One student's submission, as it was handed in."""

    student: str                     # as results call them: fit for a file
    paths: Tuple[pathlib.Path, ...]  # folders, archives, files
    id: str = ""                     # that the platform gave the student
    late: bool = False               # the platform marks it as late
    when: str = ""                   # handed in at, if the platform says so
    partners: Tuple[str, ...] = ()   # who share it, named like student
    people: Tuple[Said, ...] = ()    # the student and partners, as named there
    offered: Tuple[Attempt, ...] = ()  # that the download has, newest first
    attempt: Optional[Attempt] = None  # to grade in place of the paths

    @property
    def shown(self) -> str:
        """What was handed in, for people."""
        return ", ".join(printable(path.name) for path in self.paths)

    def facts(self) -> Dict[str, Any]:
        """What meta.json records of the submission apart from its content."""
        own, *others = self.people or (Said(""),)
        return {
            "student": self.student, "submission": self.shown,
            "paths": [printable(path.name) for path in self.paths],
            "id": self.id, "name": own.name, "ids": list(own.ids),
            "platform": numbered_by(self.shown) * bool(self.people),
            "late": self.attempt.is_late if self.attempt else self.late, "when": self.when,
            "offered": [list(one) for one in self.offered],
            **({"clone": own.clone} if own.clone else {}),
            "attempt": self.attempt and list(self.attempt),
            "partners": list(self.partners), "partner_ids": {
                plain(one.student): {"name": one.name, "id": one.id,
                                     "ids": list(one.ids)} for one in others}}


def entry_of(*paths: pathlib.Path) -> Entry:
    """The entry that paths are, all of one student's."""
    said = [said_by_name(path) for path in paths]
    first = said[0]
    name = first.student if first is not None else _stem(paths[0])
    told = [one for one in said if one is not None]
    others = first.partners if first else ()
    return Entry(plain(name), tuple(paths), first.id if first else "",
                 late=any(one.late for one in told),
                 when=max((one.when for one in told), default=""),
                 partners=tuple(plain(one.student) for one in others),
                 people=(first, *others) if first else (),
                 offered=first.offered if first else ())


def with_others(path: pathlib.Path) -> Entry:
    """The entry that a thing is of, with all that its student handed in beside it,
    where a platform's names say whose it is."""
    entry = entry_of(path)
    if said_by_name(path) is None:
        return entry
    found, _ = find(path.parent)
    return next((one for one in found if one.student == entry.student), entry)


def own_name(path: pathlib.Path) -> str:
    """What a file was called before a platform named it anew."""
    said = said_by_name(path)
    return said.file if said is not None and said.file else path.name


def printable(name: str) -> str:
    """A name as any terminal and any file of text takes it."""
    return "".join(one if one.isprintable() else "?" for one in name)


def plain(name: str) -> str:
    """A name that is safe as a file's, and in every list."""
    name = unicodedata.normalize("NFC", name.strip())
    name = re.sub(r"[^\w.@+-]+", "_", name)[:MAX_NAME].lstrip(".-")
    return name or "_"


def _stem(path: pathlib.Path) -> str:
    """A name without what says which kind of file it is."""
    if path.is_dir():
        return path.name
    for end in ENDS:
        if path.name.lower().endswith(end) and len(path.name) > len(end):
            return path.name[:-len(end)]
    return path.stem


def is_clutter(name: str) -> bool:
    """Whether a file next to the submissions is no submission."""
    return bool(_NOT_OURS.match(name)) or is_stream(name)


def is_stream(name: str) -> bool:
    """Whether WSL made this file from a Windows download's metadata."""
    return bool(_STREAM.search(name))


def portable(name: str) -> str:
    """A file name that Windows and GitHub's artifact upload accept."""
    return _NOT_PORTABLE.sub("_", name)


def find(folder: pathlib.Path) -> Tuple[List[Entry], List[str]]:
    """All entries in order, and a sentence for each thing that is none."""
    if not folder.is_dir():
        raise Trouble(f"{folder} does not exist; name a directory with one "
                      "directory or archive per student")
    groups: Dict[str, List[pathlib.Path]] = {}
    refused: List[str] = []
    for path in sorted(folder.iterdir(), key=lambda one: one.name):
        if is_stream(path.name):
            continue
        shown = printable(path.name)
        said = said_by_name(path)
        if said is None and _NOT_OURS.match(path.name):
            if not path.name.startswith(".") and \
                    path.name not in (METADATA, ROSTER) and not is_scores(path):
                refused.append(f"{shown} was ignored: it is not a submission")
        elif path.is_symlink():
            refused.append(f"{shown} was ignored: it is a symbolic link; "
                           "replace it with the file or directory itself")
        elif not (path.is_dir() or path.is_file()):
            refused.append(f"{shown} was ignored: it is not a file or "
                           "directory")
        else:
            groups.setdefault(_whose(path, said), []).append(path)
    taken: Set[str] = set()
    found = [_apart(_latest(paths), taken) for paths in groups.values()]
    logins = {one.id for entry in found for one in entry.people}
    return found, refused + [
        f"{classroom50.SCORES} has a submission of {printable(login)}, but no "
        "clone belongs to it; download the assignment again"
        for login, one in classroom50.students(folder).items()
        if one.pushes and login not in logins]


def _whose(path: pathlib.Path, said: Optional[Said]) -> str:
    """By what the things of one student are known."""
    if said is not None:
        return f"said/{said.id or said.student}"
    # A Mac writes "é" as two characters.
    return f"own/{unicodedata.normalize('NFC', _stem(path)).lower()}"


def _latest(paths: Sequence[pathlib.Path]) -> Entry:
    """The last of the attempts that a platform tells apart by their times or
    numbers."""
    said = {path: said_by_name(path) or Said("")
            for path in _submitted_at(paths, max(map(_when, paths)))}
    last = {one.question: one.number
            for one in sorted(said.values(), key=lambda one: one.number)}
    return entry_of(*(path for path, one in said.items() if one.number == last[one.question]))


def paths_at(entry: Entry, when: Optional[str]) -> List[pathlib.Path]:
    """The files of an earlier attempt in the same download."""
    return _submitted_at([path for path in sorted(entry.paths[0].parent.iterdir())
                          if (said_by_name(path) or Said("")).id == entry.id], when)


def _when(path: pathlib.Path) -> str:
    return (said_by_name(path) or Said("")).when


def _submitted_at(paths: Sequence[pathlib.Path], when: Optional[str]) -> List[pathlib.Path]:
    found = [path for path in paths if _when(path) == when]
    return [path for path in found if not _is_receipt(path)] or found


def _is_receipt(path: pathlib.Path) -> bool:
    """Whether a platform wrote a file itself, about what was handed in."""
    said = said_by_name(path)
    return said is not None and not said.file and path.is_file()


def _apart(entry: Entry, taken: Set[str]) -> Entry:
    """With a name that nobody else has: "a b" and "a_b" are two."""
    name, number = entry.student, 1
    while name.lower() in taken:
        number += 1
        name = f"{entry.student}-{number}"
    taken.add(name.lower())
    return replace(entry, student=name)


def newest_time(paths: Sequence[pathlib.Path]) -> str:
    """The newest of a submission's times, as a hint when it was handed in."""
    newest = 0.0
    for path in paths:
        newest = max(newest, path.lstat().st_mtime) if path.is_file() else \
            max([newest] + [one.lstat().st_mtime for one in path.rglob("*")
                            if one.is_file() and not one.is_symlink()])
    return datetime.datetime.fromtimestamp(
        newest, datetime.timezone.utc).isoformat(timespec="seconds")

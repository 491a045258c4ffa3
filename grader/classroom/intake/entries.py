"""What lies in a folder of submissions: one entry for each student.

A student may have handed in a folder, an archive, several of them, or files
without anything around them. Names are taken as they are ("alice.tar.gz" is
alice's), but for those that platforms give to what they let instructors
download (platforms.py): these name the student, and put together what is one's.

Whoever handed in anything has an entry, whatever it is: that it cannot be
graded is for unpack.py to say, in a sentence that the student reads.
"""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import time
import unicodedata
import zipfile
from dataclasses import dataclass, replace
from typing import Dict, List, Optional, Sequence, Set, Tuple

from ..common.trouble import Trouble
from .platforms import METADATA, ROSTER, Said, said_by_name

ENDS = (".tar.gz", ".tar.xz", ".tar.bz2", ".tgz", ".txz", ".tbz2", ".tbz",
        ".tar", ".zip")
MAX_NAME = 80
# Of people who grade, and of their systems: these are nobody's hand-in.
_NOT_OURS = re.compile(r"\..*|Thumbs\.db|desktop\.ini|__MACOSX|"
                       r".*\.(csv|yml|yaml|json|txt|md|log|ini)", re.DOTALL)


@dataclass(frozen=True)
class Entry:
    """One student's submission, as it was handed in."""

    student: str                     # as results call them: fit for a file
    paths: Tuple[pathlib.Path, ...]  # folders, archives, files
    id: str = ""                     # that the platform gave the student
    late: bool = False               # the platform marks it as late
    when: str = ""                   # handed in at, if the platform says so
    partners: Tuple[str, ...] = ()   # who share it, named like student

    @property
    def shown(self) -> str:
        """What was handed in, for people."""
        return ", ".join(printable(path.name) for path in self.paths)


def entry_of(*paths: pathlib.Path) -> Entry:
    """The entry that paths are, all of one student's."""
    said = [said_by_name(path) for path in paths]
    first = said[0]
    name = first.student if first is not None else _stem(paths[0])
    told = [one for one in said if one is not None]
    return Entry(plain(name), tuple(paths), first.id if first else "",
                 late=any(one.late for one in told),
                 when=max((one.when for one in told), default=""),
                 partners=tuple(map(plain, first.partners)) if first else ())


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


def opened(folder: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    """The folder of submissions, where a platform's download is one zip file
    or has a folder of its own around them. Trouble."""
    if folder.is_file():
        if not zipfile.is_zipfile(folder):
            raise Trouble(f"{folder} is neither a folder nor a zip file: name "
                          "the download of a platform, or a folder with what "
                          "each student handed in")
        shutil.rmtree(into, ignore_errors=True)
        with zipfile.ZipFile(folder) as archive:
            for member in archive.infolist():
                path = archive.extract(member, into)
                when = time.mktime((*member.date_time, 0, 0, -1))
                os.utime(path, (when, when))
        folder = into
    if not folder.is_dir():
        raise Trouble(f"there is no folder {folder}: name the one that holds "
                      "a folder or an archive of each student")
    inside = [one for one in folder.iterdir() if not _NOT_OURS.match(one.name)]
    if len(inside) == 1 and (inside[0] / METADATA).is_file():
        return inside[0]
    return folder


def find(folder: pathlib.Path) -> Tuple[List[Entry], List[str]]:
    """All entries in order, and a sentence for each thing that is none."""
    if not folder.is_dir():
        raise Trouble(f"there is no folder {folder}: name the one that holds "
                      "a folder or an archive of each student")
    groups: Dict[str, List[pathlib.Path]] = {}
    refused: List[str] = []
    for path in sorted(folder.iterdir(), key=lambda one: one.name):
        shown = printable(path.name)
        said = said_by_name(path)
        if said is None and _NOT_OURS.match(path.name):
            if not path.name.startswith(".") and \
                    path.name not in (METADATA, ROSTER):
                refused.append(f"{shown} was left out: it is no submission")
        elif path.is_symlink():
            refused.append(f"{shown} is a link and was left out: put what it "
                           "points to there")
        elif not (path.is_dir() or path.is_file()):
            refused.append(f"{shown} is neither a folder nor a file")
        else:
            groups.setdefault(_whose(path, said), []).append(path)
    taken: Set[str] = set()
    return [_apart(entry_of(*_latest(paths, refused)), taken)
            for paths in groups.values()], refused


def _whose(path: pathlib.Path, said: Optional[Said]) -> str:
    """By what the things of one student are known."""
    if said is not None:
        return f"said/{said.id or said.student}"
    # A Mac writes "é" as two characters.
    return f"own/{unicodedata.normalize('NFC', _stem(path)).lower()}"


def _latest(paths: Sequence[pathlib.Path], refused: List[str]
            ) -> List[pathlib.Path]:
    """Of several attempts, which a platform tells apart by their times, the
    last."""
    whens = {path: (said_by_name(path) or Said("")).when for path in paths}
    last = max(whens.values())
    for path in paths:
        if whens[path] != last:
            refused.append(f"{printable(path.name)} was left out: the same "
                           "student handed in again later")
    found = [path for path in paths if whens[path] == last]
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

"""Recognizes a student whose name or other fields changed between downloads.

A directory of results keeps the name that its student had first. The ids that
a platform gives decide whom a later download's entry belongs to.

    known = KnownStudents(results)
    entries = known.as_stored(entries)
    known.split        the directories that belong to former names
"""

from __future__ import annotations

import dataclasses
import pathlib
from typing import Iterator, NamedTuple, Sequence

from ..intake import brightspace_names
from ..intake.entries import Entry, plain
from ..intake.platforms import Said
from ..results import pending, store
from ..results.records import Person, from_json
from ..results.store import Graded
from .identity import id_key, platform_of
from .people import BRIGHTSPACE, CANVAS

Key = tuple[str, str]  # a kind of id, and the id
_ANONYMOUS = "anon_"   # starts Canvas's ids until the names are revealed


class _Student(NamedTuple):
    name: str                # of the directory
    labels: tuple[str, ...]  # as in a Said
    keys: tuple[Key, ...]    # the most reliable first


def _students_of(row: Graded) -> Iterator[_Student]:
    """The submitter and the partners of an upload."""
    platform, files = platform_of(row), row.person.submission
    partners = {name: from_json(Person, known)
                for name, known in row.person.partner_ids.items()}
    for student, own in ((row.student, row.person), *partners.items()):
        number = own.id
        keys = [("email", text.lower()) for text in own.ids if "@" in text]
        if number:
            keys.append((f"{platform} id", id_key(number)))
        if platform == CANVAS and row.upload.serial:
            keys.append(("anonymous file" if number.startswith(_ANONYMOUS)
                         else "file", str(row.upload.serial)))
        if platform and number:  # The stored id may be misread.
            keys.append(("file names", files))
        elif number:
            keys.append(("upload", f"{number} {files}"))
        elif user := brightspace_names.user_of(files):  # stored by that name
            keys.append((f"{BRIGHTSPACE} id", id_key(user)))
        if own.name and not platform:
            keys.append(("name" if number else "only name", own.name))
        yield _Student(student, tuple(own.labels or [student]), tuple(keys))


# A file's id or a name identifies a student only if one side has no real id.
_COUNTERPARTS = {"file": "anonymous file", "anonymous file": "file",
                 "name": "only name", "only name": "name"}


def _counterpart(key: Key) -> Key:
    kind, value = key
    return _COUNTERPARTS.get(kind, kind), value


def _is_another(new: _Student, old: _Student) -> bool:
    """Another name, address and upload outweigh a number that was typed."""
    ours, theirs = dict(new.keys), dict(old.keys)
    return all(kind in ours and kind in theirs and ours[kind] != theirs[kind]
               for kind in ("name", "email", "upload"))


def _match(new: Sequence[_Student], old: Sequence[_Student],
           is_exclusive: bool) -> dict[str, str]:
    """For each of `new`, the only one of `old` who has one of its ids. An
    email address decides first, because students mistype their numbers."""
    holders: dict[Key, set[str]] = {}
    for student in old:
        for key in student.keys:
            holders.setdefault(key, set()).add(student.name)
    by_name = {student.name: student for student in old}
    found: dict[str, str] = {}
    taken: set[str] = set()
    for is_email in (True, False):
        for student in new:
            for key in student.keys:
                names = {name for name in holders.get(_counterpart(key), ())
                         if not _is_another(student, by_name[name])} - taken
                if student.name not in found and len(names) == 1 and \
                        (key[0] == "email") == is_email:
                    found[student.name] = min(names)
                    if is_exclusive:
                        taken |= names
    return found


class KnownStudents:
    """The students of a results directory. This changes no file."""

    def __init__(self, results: pathlib.Path):
        listed = pending.listed(results)
        stored = {row.student: row for row in store.read_all_meta(results)}
        self._students: dict[str, _Student] = {}
        for name in listed.get("submissions", ()):
            facts = listed.get("expected", {}).get(name)
            row = stored.pop(name, None)
            if facts or not row:
                row = Graded.of(name, results, facts or {})
            for student in _students_of(row):
                self._students.setdefault(student.name, student)
        # Each former name, and the directory that the student has now.
        self.split: dict[str, str] = {}
        for row in sorted(stored.values(), reverse=True,
                          key=lambda row: row.grading.graded_at):
            self._add_earlier(list(_students_of(row)))

    def _add_earlier(self, students: Sequence[_Student]) -> None:
        new = [student for student in students
               if student.name not in self._students
               and student.name not in self.split]
        keys = {_counterpart(key) for student in new for key in student.keys}
        same = _match(new, [known for known in self._students.values()
                            if not keys.isdisjoint(known.keys)], False)
        for student in new:
            if student.name not in same:
                self._students[student.name] = student
                continue
            known = self._students[same[student.name]]
            self.split[student.name] = known.name
            self._students[known.name] = known._replace(
                labels=_joined(student.labels, known.labels))

    def labels_of(self, name: str) -> list[str]:
        labels = self._students[name].labels
        return [] if labels == (name,) else list(labels)

    def as_stored(self, entries: Sequence[Entry]) -> list[Entry]:
        """The entries, with each student under the name of the directory."""
        listed = {student.name: student for entry in entries
                  for student in _students_of(entry.row(pathlib.Path()))}
        names = _match(
            [student for name, student in listed.items()
             if name not in self._students],
            [student for name, student in self._students.items()
             if name not in listed], True)
        return [self._renamed(entry, names) for entry in entries]

    def _renamed(self, entry: Entry, names: dict[str, str]) -> Entry:
        def stored(name: str) -> str:
            return names.get(name, name)

        def labelled(said: Said, label: str) -> Said:
            known = self._students.get(stored(label))
            if known is None or known.labels == (label,):
                return said
            return dataclasses.replace(said, student=known.name,
                                       labels=_joined(known.labels, [label]))

        labels = [entry.student,
                  *(plain(said.student) for said in entry.people[1:])]
        return dataclasses.replace(
            entry, student=stored(entry.student),
            partners=tuple(map(stored, entry.partners)),
            people=tuple(map(labelled, entry.people, labels)),
            offered=tuple(
                attempt._replace(authors=tuple(map(stored, attempt.authors)))
                for attempt in entry.offered))


def _joined(earlier: Sequence[str], later: Sequence[str]) -> tuple[str, ...]:
    return (*(label for label in earlier if label not in later), *later)

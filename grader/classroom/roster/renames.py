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
from typing import (Any, Callable, Dict, Iterator, List, Mapping, NamedTuple,
                    Sequence, Set, Tuple)

from ..intake import brightspace_names
from ..intake.entries import Entry, plain
from ..intake.platforms import Said
from ..results import pending, store
from .identity import id_key, platform_of
from .people import BRIGHTSPACE, CANVAS

Facts = Mapping[str, Any]
Key = Tuple[str, str]  # a kind of id, and the id
_ANONYMOUS = "anon_"   # starts Canvas's ids until the names are revealed


class _Student(NamedTuple):
    name: str                # of the directory
    labels: Tuple[str, ...]  # as in a Said
    keys: Tuple[Key, ...]    # the most reliable first


def _students_of(name: str, facts: Facts) -> Iterator[_Student]:
    """The submitter and the partners that a meta.json names."""
    platform = platform_of(store.Graded.of(name, pathlib.Path(), dict(facts)))
    for student, own in ((name, facts), *facts.get("partner_ids", {}).items()):
        number = str(own.get("id") or "")
        keys = [("email", text.lower()) for text in own.get("ids", ())
                if "@" in text]
        if number:
            keys.append((f"{platform} id", id_key(number)))
        if platform == CANVAS and facts.get("serial"):
            keys.append(("anonymous file" if number.startswith(_ANONYMOUS)
                         else "file", str(facts["serial"])))
        if platform and number:  # The stored id may be misread.
            keys.append(("file names", str(facts.get("submission"))))
        elif number:
            keys.append(("upload", f"{number} {facts.get('submission')}"))
        if not number:
            keys += _in_brightspace(str(facts.get("submission")))
        if own.get("name") and not platform:
            keys.append(("name" if number else "only name", own["name"]))
        yield _Student(student, tuple(own.get("labels") or [student]),
                       tuple(keys))


def _in_brightspace(file_name: str) -> List[Key]:
    """The id of a result that was stored under Brightspace's whole name."""
    user = brightspace_names.user_of(file_name)
    return [(f"{BRIGHTSPACE} id", id_key(user))] if user else []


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
           is_exclusive: bool) -> Dict[str, str]:
    """For each of `new`, the only one of `old` who has one of its ids. An
    email address decides first, because students mistype their numbers."""
    holders: Dict[Key, Set[str]] = {}
    for student in old:
        for key in student.keys:
            holders.setdefault(key, set()).add(student.name)
    by_name = {student.name: student for student in old}
    found: Dict[str, str] = {}
    taken: Set[str] = set()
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
        metas = {path.parent.name: store.read_json(path) or {} for path
                 in store.of_students(results, store.META)}
        current = {name: listed.get("expected", {}).get(name)
                   or metas.get(name, {})
                   for name in listed.get("submissions", ())}
        self._students: Dict[str, _Student] = {}
        for name, facts in current.items():
            for student in _students_of(name, facts):
                self._students.setdefault(student.name, student)
        # Each former name, and the directory that the student has now.
        self.split: Dict[str, str] = {}
        for name in sorted(set(metas) - set(current), reverse=True,
                           key=lambda name: metas[name].get("graded_at", "")):
            self._add_earlier(list(_students_of(name, metas[name])))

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

    def labels_of(self, name: str) -> List[str]:
        labels = self._students[name].labels
        return [] if labels == (name,) else list(labels)

    def as_stored(self, entries: Sequence[Entry]) -> List[Entry]:
        """The entries, with each student under the name of the directory."""
        listed = {student.name: student for entry in entries
                  for student in _students_of(entry.student, entry.facts())}
        names = _match(
            [student for name, student in listed.items()
             if name not in self._students],
            [student for name, student in self._students.items()
             if name not in listed], True)

        def stored(name: str) -> str:
            return names.get(name, name)

        return [self._renamed(entry, stored) for entry in entries]

    def _renamed(self, entry: Entry, stored: Callable[[str], str]) -> Entry:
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


def _joined(earlier: Sequence[str], later: Sequence[str]) -> Tuple[str, ...]:
    return (*(label for label in earlier if label not in later), *later)

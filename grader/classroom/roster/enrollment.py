"""Combines the lists of students with the submissions.

    graded, warnings = with_people(results, graded, rosters)

Lists add to each other. Each contributes names, ids and times, so a gradebook
without times does not erase those of a roster. Every student on a list gets a
row, with or without a submission.
"""

from __future__ import annotations

import collections
import dataclasses
import pathlib
from typing import Container, Sequence

from ..common.notice import Notice, notice
from ..common.trouble import CONFLICT, Trouble
from ..intake import entries
from ..results import records, store
from ..results.store import Graded
from .across_labs import canvas_ids
from .drops import FORMER
from .identity import (Index, bare_name, id_key, label, name_keys, named,
                       names_of, number_of, platform_of, real_name, words_of)
from .matching import match
from .people import TEST_STUDENT, CANVAS, MOODLE, PLAIN, Person, Roster


def is_student(person: Person) -> bool:
    return person.name != TEST_STUDENT and not person.is_test_student


def _flag_test_students(rows: Sequence[Graded], numbers: Container[str]
                        ) -> None:
    """`numbers` are the test students in the gradebooks. Reports leave their
    uploads out, as they do those of students who have dropped the course."""
    for row in rows:
        if platform_of(row) == CANVAS and (
                number_of(row) in numbers
                or bare_name(row) == "studenttest"
                and not row.person.names):
            row.person.dropped = row.upload.is_test_student = True


def without_test_student(roster: Roster) -> Roster:
    return dataclasses.replace(
        roster, people=list(filter(is_student, roster.people)),
        test_students=[person.number for person in roster.people
                       if not is_student(person)])


def names(rosters: Sequence[Roster]) -> str:
    return " or ".join(dict.fromkeys(roster.name for roster in rosters
                                     if roster.name != FORMER))


def with_people(results: pathlib.Path, graded: Sequence[Graded],
                rosters: Sequence[Roster]
                ) -> tuple[list[Graded], list[Notice]]:
    """Everyone who submitted or is on a list, and warnings."""
    rows = [one.copy() for one in graded]
    warnings = _flag_shared_numbers(rows)
    for roster in reversed(rosters):
        rows = _with_members(results, rows, roster)
    best = min(map(_rank, rosters), default=0)
    # One list may supply the id by which another list finds the student.
    for roster in rosters if len(rosters) > 1 else []:
        people = match(roster, rows).people
        for one in rows:
            if one.student in people:
                _identify(one, people[one.student], roster, False)
    listed: set[str] = set()
    matched: list[tuple[Graded, Person, Roster]] = []
    taken = {one.student.lower() for one in rows}
    # Lists with the most ids come first, so that the others find their rows.
    for roster in sorted(rosters, key=lambda one: one.kind == PLAIN):
        found = match(roster, rows)
        rows += [_new_row(results, person, roster, taken)
                 for person in found.absent]
    for roster in rosters:
        found, is_first = match(roster, rows), _rank(roster) == best
        warnings += found.doubts
        (usual, count), = collections.Counter(
            [one.until for one in roster.people] or [""]).most_common(1)
        # Moodle may list the assignment's own deadline for most students.
        usual *= roster.kind == MOODLE and \
            count > max(1, len(roster.people) / 2)
        strangers = {one.student for one in found.strangers}
        for one in rows:
            if one.student not in strangers:
                listed.add(one.student)
            if one.student in found.people:
                _identify(one, found.people[one.student], roster, is_first)
                _take_times(one, found.people[one.student], roster, usual)
                matched.append((one, found.people[one.student], roster))
    warnings += _mixed_up(rows, matched)
    _flag_test_students(rows, {number for each in rosters
                               for number in each.test_students})
    listed.update(row.student for row in rows if row.upload.is_test_student)
    # A table of times for Canvas needs only the work that Canvas flags.
    has_only_times = all(person.when or person.until
                         for roster in rosters for person in roster.people)
    unlisted = [one for one in rows if one.student not in listed
                and not (has_only_times and platform_of(one) == CANVAS)]
    if rosters and unlisted:
        warnings.append(notice("not-listed", "not listed in {}: {}",
                               names(rosters), named(*unlisted)))
    return sorted(rows, key=lambda one: one.student), warnings


def _flag_shared_numbers(rows: Sequence[Graded]) -> list[Notice]:
    """A student may type another's number. It then identifies neither."""
    holders: dict[str, list[Graded]] = {}
    for row in rows:
        if number_of(row) and not platform_of(row):
            holders.setdefault(id_key(number_of(row)), []).append(row)
    warnings = []
    for sharers in holders.values():
        if len(sharers) > 1:
            for row in sharers:
                row.person.shared_number = number_of(row)
            warnings.append(notice(
                "shared-number", "{} have the same student number, {}, and "
                "each keeps a separate upload; correct the number on the "
                "platform, and download again",
                " and ".join(map(real_name, sharers)), number_of(sharers[0]),
                students=[row.student for row in sharers]))
    return warnings


def _mixed_up(rows: Sequence[Graded], matched:
              Sequence[tuple[Graded, Person, Roster]]) -> list[Notice]:
    """A warning for each row with one student's id and another's name."""
    index = Index()
    for at, one in enumerate(rows):
        index.add(at, names_of(one), ())
    listed_as = {(roster.name, row.student): name_keys(person.name)
                 for row, person, roster in matched}
    warnings = []
    for one, person, roster in matched:
        # A namesake who has a separate row, with another id, explains a name.
        others = [rows[at] for at in index.by_name(person.name)
                  if rows[at] is not one]
        if roster.kind != PLAIN or person.name in person.ids or all(
                listed_as.get((roster.name, row.student))
                == name_keys(person.name) and not row.upload.absent
                for row in others):
            continue
        # Without a platform, the directory's name may be a login.
        known = [*sorted(one.person.names),
                 *([bare_name(one)] if platform_of(one) else [])]
        other = [name for name in known
                 if not name_keys(name) & name_keys(person.name)
                 and not all(word in "".join(words_of(name))
                             for word in words_of(person.name))]
        if other:
            warnings.append(notice(
                "mixed-up", "{}: a row has the name {} but the id of {}, "
                "and was used for {}; correct the name or the id", roster.name,
                person.name, other[0], one.student,
                students=[row.student for row in (one, *others)]))
    return warnings


def _with_members(results: pathlib.Path, rows: list[Graded], roster: Roster
                  ) -> list[Graded]:
    """Replaces the row of each Moodle group with rows for its members."""
    if not any(person.group for person in roster.people):
        return rows
    groups = match(roster, rows).groups
    taken = {one.student.lower() for one in rows}
    found = [one for one in rows if one.student not in groups]
    for group in rows:
        for person in groups.get(group.student, ()):
            own = _new_row(results, person, roster, taken)
            found.append(store.shared(group, own.student,
                                      dataclasses.replace(own.person, ids=())))
            found[-1].person.team_names = [person.group]
            found[-1].person.group_paths = group.person.paths or \
                [group.person.submission]
    return found


def _rank(roster: Roster) -> int:
    """The lists with the lowest rank supply the column "id" of each table."""
    has_ids = any(person.id_columns for person in roster.people)
    if roster.kind != PLAIN or not has_ids:
        return 3
    if roster.is_of_course:
        return 0
    return 2 if any(one.when or one.until for one in roster.people) else 1


def _identify(one: Graded, person: Person, roster: Roster, is_first: bool
              ) -> None:
    if person.name not in (*person.ids, person.label):
        if roster.kind == PLAIN or not one.person.names:
            one.person.name = person.name  # the instructor's spelling wins
        one.person.names = list({*one.person.names, person.name})
    one.person.ids = list(dict.fromkeys([*one.person.ids, *person.ids]))
    known, own = one.person.id_columns, person.id_columns
    if roster.kind != PLAIN:
        one.person.id_columns = {**known, **own}
    elif is_first and own:
        if not one.person.has_roster_id:
            known = {**known, **own}
        one.person.id_columns = {**own, **known}
        one.person.has_roster_id = True
    else:  # Canvas's ids have a column of their own.
        one.person.id_columns = {**known, **{
            heading: text for heading, text in own.items()
            if heading not in known and text not in canvas_ids(one)}}
    if person.is_unassigned:
        one.person.unassigned = True
    if person.is_excused:
        one.person.excused = roster.name
    if roster.kind == CANVAS and person.number != number_of(one):
        one.person.numbers = [person.number]


def _take_times(one: Graded, person: Person, roster: Roster, deadline: str
                ) -> None:
    """Trouble if lists disagree."""
    if person.status and person.when:
        one.upload.moodle_status = person.status
    if person.attempt_times and one.upload.version:
        one.upload.attempt_times = {**one.upload.attempt_times,
                                    **person.attempt_times}
        earlier = {str(attempt.version) for attempt in one.upload.offered}
        usual = "" if earlier >= set(person.attempt_times) else person.when
        person = dataclasses.replace(person, when=person.attempt_times.get(
            str(one.upload.version), usual))
    upload, own = one.upload, one.person
    if person.when:
        _check_time(one, "submission time", upload.when, upload.when_from,
                    person.when, roster)
        upload.when, upload.when_from = person.when, roster.name
        upload.when_kind = roster.kind
    if person.until == deadline:
        own.until = own.until or person.until
    elif person.until:
        _check_time(one, "extension", own.until, own.until_from, person.until,
                    roster)
        own.until, own.until_from = person.until, roster.name


def _check_time(one: Graded, what: str, known: str, source: str, time: str,
                roster: Roster) -> None:
    if source and time[:16] != known[:16]:  # to the minute
        raise Trouble(f"{label(one)}: the {what} is {known} in {source} but "
                      f"{time} in {roster.name}; {CONFLICT}")


def _new_row(results: pathlib.Path, person: Person, roster: Roster,
             taken: set[str]) -> Graded:
    """A row for a person without a submission."""
    name = entries.unique(entries.plain(
        "-".join(filter(None, (person.name, person.number)))), taken)
    return absent(results / store.STUDENTS / name, records.Person(
        person.name, id=person.number, ids=person.ids,
        platform=roster.kind if roster.kind != PLAIN else ""))


def absent(folder: pathlib.Path, person: records.Person) -> Graded:
    return Graded(folder.name, folder, person, records.Upload(absent=True),
                  records.Grading(refused="nothing was submitted"),
                  result={"labs": [], "score": 0, "max_score": 0})

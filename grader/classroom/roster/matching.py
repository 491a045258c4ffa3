"""Which person of a roster each result is of.

    found = match(roster, graded)
    found.people["jane-4711"]     the person
    found.absent                  those of whom there is no result

The platform's number tells first, where both are of that platform; then logins
and addresses; last names, in any order and with or without accents. Who could
be two is left alone and named: no mark goes to a namesake.

The people of a class, kept with its results: RESULTS/people.json.

    take_over(results, roster)            from a roster, worksheet or gradebook
    graded, notices = with_people(results, graded)

Each result then knows its person's name, and when the work was handed in. Who
handed in nothing has a row, too.
"""

from __future__ import annotations

import dataclasses
import pathlib
import re
from dataclasses import dataclass, field
from typing import (Any, Callable, Dict, Iterable, List, Optional, Sequence,
                    Set, Tuple)

from ..common.times import plain
from ..common.trouble import Trouble
from ..intake import entries
from ..intake.platforms import is_moodles, lasting, numbers_itself
from ..results import store
from ..results.store import Graded
from .people import MOODLE, PLAIN, Person, Roster

Keys = Callable[[Person], Iterable[str]]


@dataclass
class Matched:
    """Who is who."""

    people: Dict[str, Person] = field(default_factory=dict)  # by student
    absent: List[Person] = field(default_factory=list)
    notes: List[str] = field(default_factory=list)


def match(roster: Roster, graded: Sequence[Graded]) -> Matched:
    """Everybody who can be told for sure."""
    found = Matched()
    taken: Dict[int, str] = {}
    unsure: Set[int] = set()
    strangers: List[str] = []
    tables = [_table(roster.people, keys) for keys in
              (_number, _ids, _locals, _names, _plain_names)]
    for one in graded:
        for table, keys in zip(tables, _keys(one, roster)):
            people = {id(person): person for key in keys
                      for person in table.get(key, ())}
            if people:
                break
        else:
            strangers.append(one.student)
            continue
        if len(people) > 1:
            unsure |= set(people)
            names = " or ".join(f"{person.name} in line {person.line}"
                                for person in people.values())
            found.notes.append(f"{one.student} may be {names}: enter that "
                               "mark by hand")
        elif set(people) & set(taken):
            (person,) = people.values()
            found.notes.append(f"{one.student} and {taken[id(person)]} are "
                               f"one person in {roster.name}, {person.name}: "
                               "enter that mark by hand")
        else:
            (person,) = people.values()
            taken[id(person)] = one.student
            found.people[one.student] = person
    if strangers:
        found.notes.append(f"{'; '.join(strangers)} "
                           f"{'is' if len(strangers) == 1 else 'are'} not in "
                           f"{roster.name}")
    found.absent = [one for one in roster.people
                    if id(one) not in taken and id(one) not in unsure]
    return found


def _keys(one: Graded, roster: Roster) -> List[List[str]]:
    """By what a result may be known, as _table() has it."""
    handed_in = str(one.meta.get("submission", ""))
    number = str(one.meta.get("id") or "")
    name = lasting(one.student, handed_in)
    if number and name.endswith(f"-{number}"):
        name = name[:-len(number) - 1]
    # Numbers of one platform say nothing in a list of another's.
    is_same = roster.kind != PLAIN and \
        is_moodles(handed_in) == (roster.kind == MOODLE)
    ids = [name, one.student, *one.meta.get("ids", ())]
    if not numbers_itself(handed_in):
        ids.append(number)
    ids = [key.lower() for key in ids if key]
    names = [_letters(each) for each in (str(one.meta.get("name", "")), name)
             if each]
    return [[number] * (is_same and bool(number)), ids,
            [key.split("@")[0] for key in ids], names, list(map(plain, names))]


def _table(people: Sequence[Person], keys: Keys) -> Dict[str, List[Person]]:
    table: Dict[str, List[Person]] = {}
    for person in people:
        for key in set(keys(person)) - {""}:
            table.setdefault(key, []).append(person)
    return table


def _number(person: Person) -> List[str]:
    return [person.number]


def _ids(person: Person) -> List[str]:
    return [one.lower() for one in person.ids]


def _locals(person: Person) -> List[str]:
    """Logins without the host's name."""
    return [one.lower().split("@")[0] for one in person.ids]


def _names(person: Person) -> List[str]:
    """A name's words in each order that lists and platforms have: "Doe, Jane"
    is janedoe and doejane."""
    words = re.split(r"[\s,]+", person.name)
    return [_letters("".join(words[at:] + words[:at]))
            for at in range(len(words))]


def _plain_names(person: Person) -> List[str]:
    return [plain(one) for one in _names(person)]


def _letters(text: str) -> str:
    return re.sub(r"[\W\d_]+", "", text.lower())


ABSENT = "nothing was handed in"
_KEPT = ("name", "number", "ids", "when", "until")
_TEST_STUDENT = "Student, Test"  # Canvas's own, in each of its gradebooks


def take_over(results: pathlib.Path, roster: Roster) -> None:
    """Keeps what a file says of people."""
    results.mkdir(parents=True, exist_ok=True)
    store.write_json(results / store.PEOPLE, {
        "from": roster.name, "kind": roster.kind,
        "comma": roster.sheet.comma if roster.sheet else ",", "people": [
            {name: getattr(one, name) for name in _KEPT if getattr(one, name)}
            for one in roster.people if is_somebody(one)]})


def is_somebody(person: Person) -> bool:
    """Not what a platform made up to try things on."""
    return person.name != _TEST_STUDENT


def load(results: pathlib.Path) -> Optional[Roster]:
    """None: nobody has named the people."""
    data: Any = store.read_json(results / store.PEOPLE)
    if data is None:
        return None
    try:
        return Roster(str(data["from"]), str(data["kind"]),
                      [Person(**one) for one in data["people"]])
    except (KeyError, TypeError, ValueError):
        raise Trouble(f"{results / store.PEOPLE} is not as it was written: "
                      "give --roster again") from None


def comma(results: pathlib.Path) -> str:
    """What the course's spreadsheet puts between cells."""
    data: Any = store.read_json(results / store.PEOPLE)
    return ";" if isinstance(data, dict) and data.get("comma") == ";" else ","


def with_people(results: pathlib.Path, graded: Sequence[Graded]
                ) -> Tuple[List[Graded], List[str]]:
    """All who have results or are on the list, by name; and what there is to
    say."""
    roster = load(results)
    if roster is None:
        return list(graded), []
    found = match(roster, [*graded, *pending(results, graded)])
    told = [_known(one, found.people.get(one.student)) for one in graded]
    taken = {one.student.lower() for one in graded}
    told += [_absent(results, person, taken) for person in found.absent]
    return sorted(told, key=lambda one: one.student), found.notes


def pending(results: pathlib.Path, graded: Sequence[Graded]) -> List[Graded]:
    """Who has handed in and has no result yet, as after a grade that was
    stopped: nobody may take them for absent."""
    listed: Any = store.read_json(results / store.CLASS) or {}
    done = {one.student for one in graded if not one.meta.get("absent")}
    return [Graded(student, results / store.STUDENTS / student, {
        "id": "".join(re.findall(r"-(\d+)\Z", student)), "submission": shown})
        for student, shown in dict(listed.get("submissions", {})).items()
        if student not in done]


def _known(one: Graded, person: Optional[Person]) -> Graded:
    if person is None:
        return one
    meta: Dict[str, Any] = {**one.meta, "name": person.name,
                            "ids": person.ids, "until": person.until}
    if person.when:
        meta["when"] = person.when
    return dataclasses.replace(one, meta=meta)


def _absent(results: pathlib.Path, person: Person, taken: Set[str]) -> Graded:
    """Somebody without any result."""
    name = base = entries.plain("-".join(filter(None, (person.name, person.number))))
    number = 1
    while name.lower() in taken:
        number += 1
        name = f"{base}-{number}"
    taken.add(name.lower())
    return Graded(name, results / store.STUDENTS / name, {
        "student": name, "name": person.name, "ids": person.ids,
        "id": person.number, "sha256": "", "findings": [], "absent": True,
        "refused": ABSENT, "trouble": "", "submission": ""},
        {"labs": [], "score": 0, "max_score": 0})

"""Who is in a course: a roster, Moodle's grading worksheet, or Canvas's
gradebook.

    roster = read(path)          Trouble
    roster.people               everybody, with times of hand-in if it has them

A plain roster is a table whose header says which column is what, in words that
people use; only a name or an id is needed. What Moodle and Canvas export is
known by its form, in whatever language the site speaks.
"""

from __future__ import annotations

import datetime
import pathlib
import re
from dataclasses import dataclass, field
from typing import Dict, List, Optional, Sequence, Tuple

from ..common import times
from ..common.sheet import Row, Sheet
from ..common.trouble import Trouble

PLAIN, MOODLE, CANVAS = "roster", "moodle", "canvas"
# What columns of a plain roster are called, in small letters alone.
_WORDS: Dict[str, str] = {
    "first": "first firstname givenname given forename vorname prenom nombre "
             "nombres nome primeironome voornaam fornavn fornamn imie jmeno "
             "krestnijmeno ad имя",
    "last": "last lastname surname familyname nachname zuname familienname "
            "apellido apellidos cognome sobrenome apelido achternaam "
            "etternavn efternavn efternamn nazwisko prijmeni soyad фамилия",
    "name": "name fullname student studentname names students "
            "vollstandigername studierende nomcomplet nometprenom "
            "nombrecompleto nomecompleto naam "
            "navn namn imieinazwisko nazwiskoiimie jmenoaprijmeni adsoyad фио "
            "姓名 氏名 名前 이름",
    "id": "id ids studentid studentnumber number sid uid userid username "
          "login user loginid account matriculationnumber matriculation "
          "matrikelnummer matrikelnr matrnr matrikel kennung benutzername "
          "numero numeroetudiant matricula dni usuario matricola "
          "studentnummer nralbumu email emailaddress "
          "mail emailadresse courriel correo correoelectronico "
          "direcciondecorreo github githubusername sisloginid sisuserid 学号 "
          "学籍番号",
    "when": "submitted submittedat submissiontime submissiondate handedin "
            "handedinat timeofhandin time date timestamp turnedin abgegeben "
            "abgegebenam abgabe abgabezeit abgabezeitpunkt remis remisle "
            "entregado entrega consegnato consegna ingeleverd",
    "until": "extension extendeduntil extended extendedto deadline due "
             "dueuntil verlangertbis verlangerung fristverlangerung "
             "prolongation prorroga proroga",
}
_KIND = {word: kind for kind, words in _WORDS.items()
         for word in words.split()}
_PARTICIPANT = re.compile(r"\D+?\s?(\d+)")  # Moodle's "Participant 4711"

_DASH = re.compile(" [-–—] ")


@dataclass
class Person:
    """Somebody in the course."""

    name: str
    row: Row = field(default_factory=lambda: Row([], ""))
    line: int = 0
    number: str = ""          # that the platform gave; files have it, too
    ids: List[str] = field(default_factory=list)  # logins, addresses, ...
    when: str = ""            # handed in at: ISO
    until: str = ""           # has an extension until: ISO


@dataclass
class Roster:
    """A file of people, and where things stand in it."""

    name: str                                 # of the file
    kind: str
    people: List[Person]
    sheet: Optional[Sheet] = None
    header: int = 0                           # its row
    columns: Dict[str, int] = field(default_factory=dict)
    notes: List[str] = field(default_factory=list)

    def most(self) -> float:
        """The most points that Moodle takes."""
        return float(_usual([one.row.value(self.columns["most"])
                             for one in self.people]).replace(",", "."))


def read(path: pathlib.Path, encoding: str = "", order: str = "") -> Roster:
    """Any of them. order: of days and months, where the file does not tell."""
    sheet = Sheet(path, encoding)
    roster = _moodle(sheet) or _canvas(sheet) or _plain(sheet)
    return _checked(roster, path, order)


def read_as(kind: str, path: pathlib.Path, encoding: str = "", order: str = ""
            ) -> Roster:
    """A file of Moodle's or of Canvas's. Trouble if it is none."""
    sheet = Sheet(path, encoding)
    roster = (_moodle if kind == MOODLE else _canvas)(sheet)
    if roster is None:
        raise Trouble(
            f"{path} is no export of Canvas's gradebook: no line of it names "
            "the columns Student, ID and Section" if kind == CANVAS else
            f"{path} is no grading worksheet of Moodle's: download it where "
            "all submissions are listed ('Download grading worksheet')")
    return _checked(roster, path, order)


def _checked(roster: Roster, path: pathlib.Path, order: str) -> Roster:
    """With its times read, if it names anybody."""
    sheet = roster.sheet
    assert sheet is not None
    if not roster.people:
        raise Trouble(f"{path} names nobody below its header")
    for one in roster.people:
        one.name = " ".join(one.name.split())  # also at no-break spaces
    _read_times(roster, path, order)
    odd = next((one.name for one in roster.people
                if not one.name.isascii()), "")
    if sheet.decoded.is_guess and odd:
        roster.notes.append(
            f"{path.name} does not say how it is encoded, and was read as "
            f"{sheet.decoded.name} ('{odd}'): if that is wrong, name it with "
            "--encoding, or save the file as 'CSV UTF-8'")
    return roster


def letters(text: str) -> str:
    """A heading as the table of words has it."""
    return re.sub(r"[\W_]+", "", times.plain(text))


# ---- a plain roster ---------------------------------------------------------

def _plain(sheet: Sheet) -> Roster:
    for at, row in enumerate(sheet.rows[:40]):
        kinds = [_KIND.get(letters(cell), "") for cell in row.values]
        known = len(list(filter(None, kinds)))
        if {"name", "id", "last"} & set(kinds) and (
                known > 1 or known == len(list(filter(None, row.values)))):
            columns = {kind: kinds.index(kind) for kind in ("when", "until")
                       if kind in kinds}
            return Roster(sheet.path.name, PLAIN, _people(sheet, at, kinds),
                          sheet, at, columns)
    raise Trouble(f"{sheet.path} has no line that says what its columns are: "
                  "put one above the people, such as name, id, submitted")


def _people(sheet: Sheet, header: int, kinds: Sequence[str]) -> List[Person]:
    people = []
    for at, row in enumerate(sheet.rows[header + 1:], header + 1):
        cells: Dict[str, List[str]] = {}
        values = row.values
        if any(values[len(kinds):]) and len(kinds) == 1:
            values = [", ".join(filter(None, values))]  # "Doe, Jane"
        elif any(values[len(kinds):]):
            raise Trouble(f"{sheet.path}, line {sheet.line(at)}: it has more "
                          "cells than the header; a name with a comma needs "
                          "quotes")
        for kind, cell in zip(kinds, values):
            if kind and cell:
                cells.setdefault(kind, []).append(cell)
        ids = cells.get("id", [])
        last, first = (" ".join(cells.get(one, [])) for one in
                       ("last", "first"))
        name = " ".join(cells.get("name", [])) or ", ".join(
            filter(None, (last, first))) or "".join(ids[:1])
        if re.search(r"\w", name):
            people.append(Person(name, row, sheet.line(at), ids=ids))
    return people


# ---- Moodle's ---------------------------------------------------------------

def _moodle(sheet: Sheet) -> Optional[Roster]:
    """Its columns stand in one order in every language: Identifier, Full name,
    ..., Status, ..., Grade, Maximum grade, ..., Last modified (submission),
    ..., Last modified (grade), Feedback comments. The two times begin alike.
    """
    for at, row in enumerate(sheet.rows[:40]):
        names = row.values
        starts = [re.sub(r"\s*[(（].*", "", one)
                  if one.endswith((")", "）")) else "" for one in names]
        pairs = [(one, two) for two in range(len(names)) for one in range(two)
                 if starts[one] and starts[one] == starts[two]]
        if not pairs or len(names) < 5:
            continue
        rows = [one for one in enumerate(sheet.rows) if one[0] > at
                and _PARTICIPANT.fullmatch(one[1].value(0))]
        if rows:
            return _worksheet(sheet, at, rows, *pairs[-1])
        if any(_PARTICIPANT.fullmatch(cell) for one in sheet.rows[at + 1:]
               for cell in one.values):
            raise Trouble(f"{sheet.path} has its columns in another order "
                          "than Moodle, which would refuse it: download it "
                          "again")
    return None


def _worksheet(sheet: Sheet, header: int, rows: Sequence[Tuple[int, Row]],
               submitted: int, graded: int) -> Roster:
    most = [at for at in range(2, submitted)
            if _usual([row.value(at) for _, row in rows])]
    if not most:
        raise Trouble(f"{sheet.path} has no column with the most points: an "
                      "assignment with a scale takes no points")
    columns = {"when": submitted, "most": most[-1], "grade": most[-1] - 1}
    if graded + 1 < len(sheet.rows[header].cells):
        columns["feedback"] = graded + 1
    people = []
    for at, row in rows:
        found = _PARTICIPANT.fullmatch(row.value(0))
        assert found is not None
        ids = [cell for cell in row.values[2:most[-1] - 1]
               if "@" in cell or re.fullmatch(r"[\w.-]*\d[\w.-]*", cell)]
        status = next((cell for cell in reversed(row.values[2:most[-1] - 1])
                       if times.read(cell) and _DASH.search(cell)), "")
        people.append(Person(
            row.value(1), row, sheet.line(at), found[1], ids,
            # The only time in a status is that of an extension.
            until=_DASH.split(status)[-1]))
    return Roster(sheet.path.name, MOODLE, people, sheet, header, columns)


def _usual(cells: Sequence[str]) -> str:
    """The number that more than half of them have; "" if there is none."""
    usual = max(set(cells), key=cells.count)
    return usual if cells.count(usual) * 2 > len(cells) and re.fullmatch(
        r"\d+([.,]\d+)?", usual) else ""


# ---- Canvas's ---------------------------------------------------------------

def _canvas(sheet: Sheet) -> Optional[Roster]:
    at = sheet.header(("Student", "LastName"), ("ID",), ("Section",))
    if at is None:
        return None
    names = sheet.rows[at].values
    people = []
    for number, row in enumerate(sheet.rows[at + 1:], at + 1):
        if not row.value(names.index("ID")):
            continue  # "Points Possible", "Manual Posting"
        name = row.value(names.index("Student")) if "Student" in names else \
            ", ".join(row.value(names.index(one)) for one in
                      ("LastName", "FirstName") if one in names)
        people.append(Person(
            name, row, sheet.line(number), row.value(names.index("ID")),
            [row.value(names.index(one)) for one in
             ("SIS Login ID", "SIS User ID", "Integration ID")
             if one in names and row.value(names.index(one))]))
    return Roster(sheet.path.name, CANVAS, people, sheet, at)


# ---- times ------------------------------------------------------------------

def _read_times(roster: Roster, path: pathlib.Path, order: str) -> None:
    """Makes ISO of the times. Trouble names one that may be two."""
    if "when" in roster.columns:
        for one in roster.people:
            one.when = one.row.value(roster.columns["when"])
    if roster.kind == PLAIN and "until" in roster.columns:
        for one in roster.people:
            one.until = one.row.value(roster.columns["until"])
    for name in ("when", "until"):
        texts = [getattr(one, name) for one in roster.people]
        known = times.order_of(texts) or order
        for one, text in zip(roster.people, texts):
            setattr(one, name, _iso(path, one.line, text, known))


def _iso(path: pathlib.Path, line: int, text: str, order: str) -> str:
    if not text.strip("-–— "):
        return ""
    when = times.read(text, order)
    if when is None:
        raise Trouble(f"{path}, line {line}: '{text}' is no time that is "
                      "known here: write it as 2026-10-01 23:59")
    if times.is_open(text, order):
        raise Trouble(f"{path}, line {line}: '{text}' may be {when:%d %B} or "
                      f"{_turned(when):%d %B}: say which comes first, with "
                      "--dates day or --dates month")
    return when.isoformat()


def _turned(when: datetime.datetime) -> datetime.datetime:
    """With day and month the other way round."""
    return when.replace(month=when.day, day=when.month)

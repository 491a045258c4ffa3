"""Decides what each column of a plain roster means.

A heading decides only if it is unambiguous. "Date" is not a submission time:
in a registrar's export it is the date of enrollment. The instructor can decide
any column with --roster-column.
"""

from __future__ import annotations

import re
from typing import Mapping, Sequence

from conclave.common import times
from conclave.common.calendars import plain

from ..common.notice import Notice, notice
from ..common.sheet import Sheet
from ..common.trouble import Trouble

NAME, FIRST, LAST, ID = "name", "first", "last", "id"
SUBMITTED, EXTENSION, IGNORE = "submitted", "extension", "ignore"
ROLES = {NAME: "name", FIRST: "first name", LAST: "last name", ID: "id",
         SUBMITTED: "submission time", EXTENSION: "extension", IGNORE: ""}
_HEADING_CHARACTERS = 1000  # that are compared
_HEADER_ROWS = 40  # in which the header may be
_WORDS = {
    FIRST: "first firstname givenname given forename vorname prenom nombre "
           "nombres nome primeironome voornaam fornavn fornamn imie jmeno "
           "krestnijmeno ad имя studentfirstname",
    LAST: "last lastname surname familyname nachname zuname familienname "
          "apellido apellidos cognome sobrenome apelido achternaam nom "
          "etternavn efternavn efternamn nazwisko prijmeni soyad фамилия "
          "studentlastname",
    NAME: "name fullname student studentname names students "
          "vollstandigername studierende nomcomplet nometprenom "
          "nombrecompleto nomecompleto naam navn namn imieinazwisko "
          "nazwiskoiimie jmenoaprijmeni adsoyad фио 姓名 氏名 名前 이름",
    ID: "id ids studentid studentnumber studentno number sid uid userid "
        "username login user loginid account matriculationnumber idnumber "
        "matriculation matrikelnummer matrikelnr matrnr matrikel kennung "
        "benutzername numero numeroetudiant matricula dni usuario matricola "
        "studentnummer nralbumu email emailaddress mail emailadresse courriel "
        "correo correoelectronico direcciondecorreo github githubusername "
        "sisloginid sisuserid netid uni uin pid sunetid utorid uniqname "
        "rosteridentifier kerberos emplid 学号 学籍番号",
    SUBMITTED: "submitted submittedat submittedon submissiontime submission "
               "submissiondate datesubmitted timesubmitted handedin "
               "handedinat timeofhandin time timestamp turnedin abgegeben "
               "abgegebenam abgabe abgabezeit abgabedatum abgabezeitpunkt "
               "remis remisle entregado entrega consegnato consegna "
               "ingeleverd submissiontimestamp",
    EXTENSION: "extension extensiondate extensionuntil extendeduntil extended "
               "extendedto extendeddeadline deadline due duedate dueuntil "
               "verlangertbis verlangerung fristverlangerung prolongation "
               "prorroga proroga",
}
_ROLE = {word: role for role, words in _WORDS.items()
         for word in words.split()}
_VAGUE = ("time", "timestamp")  # used, with a warning
# The headings of a column that says which attempt a row is about.
VERSIONS = ("submissionid", "version")
_ID_LIKE = re.compile(r".*(?:[\W_][Ii]d|ID|(?i:e-?mail|login|user ?name))")
_NOT_A_STUDENT = re.compile(
    r"advis|instructor|tutor|partner|parent|course|class|section|group|team|"
    r"term|major|\bta\b", re.IGNORECASE)


def letters(text: str) -> str:
    """A heading without case, accents, spaces and punctuation."""
    return re.sub(r"[\W_]+", "", plain(text[:_HEADING_CHARACTERS]))


def role_of(heading: str) -> str:
    """What a heading alone says of its column; "" if nothing."""
    if letters(heading) in _ROLE:
        return _ROLE[letters(heading)]
    return ID if _ID_LIKE.fullmatch(heading) and \
        not _NOT_A_STUDENT.search(heading) else ""


def find(sheet: Sheet, chosen: Mapping[str, str]
         ) -> tuple[int, list[str], list[Notice]]:
    """The header's row, each column's role, and warnings. chosen maps headings
    to the roles that the instructor gave them. Trouble."""
    chosen = {letters(heading): role for heading, role in chosen.items()}
    header = _header(sheet, chosen)
    if header is None and len(sheet.sheet_names) > 1:
        raise Trouble(f"{sheet.path}: only the first sheet is read, and "
                      f"'{sheet.sheet_names[0]}' has no name or id column; "
                      "move the students' sheet to the front")
    if header is None:
        raise Trouble(f"{sheet.path} has no header with a name or id column; "
                      "add a first line such as name,id,submitted, or use "
                      "--roster-column HEADING=name")
    headings = sheet.rows[header].values
    known = [letters(one) for one in headings]
    for heading in chosen:
        if heading not in known:
            raise Trouble(f"--roster-column: {sheet.path} has no column "
                          f"'{heading}'; its columns are "
                          f"{', '.join(filter(None, headings))}")
    rows = [row.values for row in sheet.rows[header + 1:]]
    cells = [[row[at] for row in rows if at < len(row) and row[at]]
             for at in range(len(headings))]
    roles = [role_of(one) for one in headings]
    if FIRST in roles and LAST not in roles and NAME in roles and \
            known[roles.index(NAME)] in ("name", "naam", "navn", "namn"):
        roles[roles.index(NAME)] = LAST  # German "Name" next to "Vorname"
    is_by_attempt = any(len(set(cells[at])) < len(cells[at])
                        for at, heading in enumerate(known)
                        if _ROLE.get(heading) == ID)
    for at, heading in enumerate(known):
        is_version = heading in VERSIONS and is_by_attempt
        is_second_name = roles[at] == NAME and NAME in roles[:at]
        is_shared = roles[at] == ID and heading not in _ROLE and \
            len(set(cells[at])) < len(cells[at])
        is_of_date = heading == "time" and "date" in known and \
            chosen.get("date") != SUBMITTED
        if is_second_name or is_shared or is_of_date or is_version:
            roles[at] = ""
    roles = [chosen.get(heading, role) for heading, role in zip(known, roles)]
    _check_times(sheet, headings, roles, cells)
    warnings = [_warning(sheet, headings[at], roles, roles[at], cells[at])
                for at in range(len(roles)) if known[at] not in chosen]
    return header, [role if role != IGNORE else "" for role in roles], \
        list(filter(None, warnings))


def _header(sheet: Sheet, chosen: Mapping[str, str]) -> int | None:
    """The row that looks most like a header. Titles may be above it."""
    scores: dict[int, tuple[bool, int]] = {}
    rows = [row.values for row in sheet.rows[:_HEADER_ROWS]]
    width = max(sum(map(bool, row)) for row in rows)
    for at, row in enumerate(rows):
        roles = [chosen.get(letters(cell)) or role_of(cell)
                 for cell in row if cell]
        if {NAME, ID, LAST} & set(roles):
            scores[at] = (len(roles) == width or sum(map(bool, roles)) > 1,
                          -at)
    return max(scores, key=lambda at: scores[at]) if scores else None


def _check_times(sheet: Sheet, headings: Sequence[str], roles: Sequence[str],
                 cells: Sequence[list[str]]) -> None:
    """A time is one column, or a date column and a time-of-day column."""
    for role in (SUBMITTED, EXTENSION):
        dates = [headings[at] for at, one in enumerate(roles) if one == role
                 and not all(map(times.is_clock, cells[at]))]
        if len(dates) > 1:
            raise Trouble(f"{sheet.path}: both '{dates[0]}' and '{dates[1]}' "
                          f"could be the {ROLES[role]}; exclude one, for "
                          f"example with --roster-column '{dates[1]}=ignore'")


def _warning(sheet: Sheet, heading: str, roles: Sequence[str], role: str,
             cells: Sequence[str]) -> Notice | None:
    """For a column that could change a grade if it was misunderstood."""
    start = notice("column", "{}: column '{}'", sheet.path.name, heading)
    if role == SUBMITTED and letters(heading) in _VAGUE and cells and \
            roles.count(SUBMITTED) == 1:
        return notice(
            "vague-time", "{} was used as the submission time. Confirm that "
            "with --roster-column '{}=submitted', or use '{}=ignore'", start,
            heading, heading)
    if not role and cells and re.search(r"exten|deadline|\bdue", heading,
                                        re.IGNORECASE):
        return notice(
            "ignored-extensions", "{} was ignored. If it has the dates of "
            "extensions, add --roster-column '{}=extension'; if not, use "
            "'{}=ignore'", start, heading, heading)
    if not role and SUBMITTED not in roles and any(
            re.search(r"\d[-/.]\d+[-/.]\d|\d:\d\d", one) for one in cells):
        return notice(
            "ignored-dates", "{} has dates and was ignored. If they are "
            "submission times, add --roster-column '{}=submitted'; if not, "
            "use '{}=ignore'", start, heading, heading)
    return None

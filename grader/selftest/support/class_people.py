"""Writes who is in a made-up class, as its platform exports it.

    write(path, "moodle", ["ada", "boris"])

A worksheet of Moodle's, a gradebook of Canvas's, or a roster as Excel saves it
in Germany, as CSV UTF-8. Each student handed in some hours after the one
before; two more handed in nothing. Numbers are those of downloads.py.
"""

from __future__ import annotations

import datetime
import pathlib
from typing import Sequence

ABSENT = ("Nobody, Nora", "Nemo, Ned")
FIRST = datetime.datetime(2026, 10, 23, 20, 0)  # clocks change in that week
STEP = datetime.timedelta(hours=2)
Person = tuple[int, str, str]  # number, name, and when, if at all


def _moodle(people: Sequence[Person]) -> str:
    text = ('Identifier,"Full name","Email address",Status,Grade,'
            '"Maximum grade","Grade can be changed",'
            '"Last modified (submission)","Last modified (grade)",'
            '"Feedback comments"\n')
    for number, name, when in people:
        told = "-" if not when else (
            f"{datetime.datetime.fromisoformat(when):%A, %d %B %Y, %I:%M %p}")
        text += (f'"Participant {number}","{name}",{number}@example.org,'
                 f'"{"Submitted for grading" if when else "No submission"}",,'
                 f'100.00,Yes,"{told}",-,\n')
    return text


def _canvas(people: Sequence[Person]) -> str:
    text = ("Student,ID,SIS User ID,SIS Login ID,Section,Lab 1 (71)\n"
            "    Points Possible,,,,,100.00\n")
    for number, name, when in people:
        text += (f'"{name}",{number},u{number},l{number},A,'
                 f'{"" if when else "EX"}\n')
    return text


def _roster(people: Sequence[Person]) -> str:
    text = "Kurs 2026;;\r\n;;\r\nName;Matrikelnummer;Abgegeben am\r\n"
    for number, name, when in people:
        told = f"{datetime.datetime.fromisoformat(when):%d.%m.%Y %H:%M}" \
            if when else ""
        text += f"{name};{number};{told}\r\n"
    return text


def write(path: pathlib.Path, platform: str, students: Sequence[str]) -> None:
    """The file, in the form that the platform has."""
    people: list[Person] = [
        (number, name, (FIRST + STEP * at).isoformat()) for at, (number, name)
        in enumerate(enumerate(students, 4711))]
    people += [(9000 + at, name, "") for at, name in enumerate(ABSENT)]
    form = _moodle if platform.startswith("moodle") else \
        _canvas if platform == "canvas" else _roster
    path.write_bytes(form(people).encode("utf-8-sig" if form is _roster
                                         else "utf-8"))

"""Reads the names in Brightspace's download, which has one for each attempt.

    USER-FOLDER - First Last - Oct 1, 2025 1130 PM/               a directory
    USER-FOLDER - First Last - Oct 1, 2025 1130 PM - lab3.zip     or each file

A group's name or a student number may come before the name. The time is in the
language and time zone of the account that downloaded it.
"""

from __future__ import annotations

import datetime
import functools
import os
import pathlib
import re
from typing import NamedTuple

from basics import on_disk
from conclave.common import times

INDEX = "index.html"  # lists the submissions, and is none
_NAME = re.compile(
    r"(?P<user>\d+)-\d+ - (?P<who>.+?) ?- "
    r"(?P<day>(?:(?!- ).)*(?<!\d)20\d\d(?:(?! - ).)*?)\s"
    r"(?P<hour>\d\d?)(?:[_.:h]| h )?(?P<minute>\d\d)"
    r"(?P<half>\s?[AaPp]\.?\s?[Mm]\.?)?"
    r"(?: - (?P<file>.+))?")


class Reading(NamedTuple):
    user: str
    name: str
    others: tuple[str, ...]  # the fields before the name
    when: str                # ISO; "" if it cannot be read
    file: str
    problem: str             # why it cannot be read


def user_of(name: str) -> str:
    """The user's id; "" if the name is not one of Brightspace's."""
    match = _NAME.fullmatch(name)
    return match["user"] if match else ""


def read(path: pathlib.Path) -> Reading | None:
    match = _NAME.fullmatch(path.name)
    if match is None:
        return None
    *others, name = match["who"].split(" - ")
    when = problem = ""
    try:
        time = times.read(_time_text(match), _hints(path.parent))
        assert isinstance(time, datetime.datetime)
        when = time.isoformat()
    except times.BadTime as error:
        problem = error.args[0]
    return Reading(match["user"], name.strip(), tuple(others), when,
                   match["file"] or "", problem)


def _time_text(match: re.Match[str]) -> str:
    """A file name cannot have the colon of a time or the slashes of a date."""
    return (f"{match['day'].replace('_', '/')} "
            f"{match['hour']}:{match['minute']}{match['half'] or ''}")


@functools.lru_cache(maxsize=None)
def _hints(folder: pathlib.Path) -> times.Hints:
    names = os.listdir(folder) if on_disk.is_dir(folder) else ()
    return times.hints_of(
        map(_time_text, filter(None, map(_NAME.fullmatch, names))))

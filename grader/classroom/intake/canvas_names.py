"""Reads the names of the files in Canvas's download.

    NAME_[LATE_]USER_FILE_lab3.zip

In the name of a text entry's page, `text` follows USER.

NAME is a student's or a group's, and is missing with anonymous grading. It may
end with a number, and the student's name for the file may start with one, so
some names have several readings.
"""

from __future__ import annotations

import functools
import math
import os
import pathlib
import re
import statistics
from typing import Container, NamedTuple

from basics import on_disk

_IDS = re.compile(
    r"(?P<late>LATE_)?(?P<user>\d{1,40}|anon_[^_]+)"
    r"(?:_(?P<upload>\d{1,40})_(?P<file>.+)|_(?P<typed>text|link)\.html)")
_MOST_GROUPS = 99  # A higher number at the end of a name is rarely a group's.
# The files of one assignment have similar ids.
_USUAL_DISTANCE = math.log(2)


class Reading(NamedTuple):
    name: str
    is_late: bool
    user: str
    upload: int  # the file's id; 0 for a text or link that was typed in
    file: str


def readings(file_name: str) -> list[Reading]:
    """From the shortest NAME to the longest. Canvas removes numbers between
    underscores from NAME, so the ids are in the first run of numbers."""
    found: list[Reading] = []
    starts = [0, *(match.end() for match in re.finditer("_", file_name))]
    for start in starts:
        match = _IDS.fullmatch(file_name, start)
        if match is None:
            if found and not re.match(r"\d+_LATE_", file_name[start:]):
                break
            continue
        found.append(Reading(
            file_name[:max(0, start - 1)], bool(match["late"]), match["user"],
            int(match["upload"] or 0),
            match["file"] or f"{match['typed']}.html"))
        if match["late"] or not match["user"].isdigit():
            return found[-1:]
    return found


def read(path: pathlib.Path, users: Container[str] = ()) -> Reading | None:
    """The likeliest reading. `users` are ids that are known to exist."""
    found = readings(path.name)
    found = [each for each in found if each.user in users] or found
    if len(found) < 2:
        return found[0] if found else None
    usual = _usual_upload(path.parent)
    if usual:
        return min(found, key=lambda each: abs(math.log(each.upload / usual))
                   if each.upload else _USUAL_DISTANCE)
    first, *others = [each for each in found if each.name]
    if not found[0].name and 0 < first.upload < found[0].upload:
        return found[0]  # A file's id is rarely lower than its user's.
    if not others:
        return first
    second = others[0]
    is_group = int(first.user) <= _MOST_GROUPS and \
        not 0 < second.upload < first.upload
    return second if is_group else first


@functools.lru_cache(maxsize=None)
def _usual_upload(folder: pathlib.Path) -> int:
    """The median file id among the names with one reading; 0 if none."""
    ids = []
    for name in os.listdir(folder) if on_disk.is_dir(folder) else ():
        found = readings(name)
        if len(found) == 1 and found[0].upload:
            ids.append(found[0].upload)
    return statistics.median_low(ids) if ids else 0

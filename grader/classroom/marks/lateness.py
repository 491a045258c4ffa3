"""The late policy, kept in the results directory so that no regrade loses it.

late.json:

    {
     "due": "2026-10-01T23:59:00+02:00",
     "zone": "Europe/Berlin",         of the course: days go by its calendar, also
                                      where clocks change, and times need no +02:00
     "grace_minutes": 15,             late by no more counts as in time
     "percent_a_day": 10,             of what was earned, each day begun
     "most_percent": 50,              never more than that
     "closed_after_days": 7,          later still: nothing
     "free_days": 5,                  of a term, that cost nobody anything
     "earlier": ["../lab1-results"],  where some of them may have been used
     "extensions": {"bob": "2026-10-08T23:59:00+02:00"},
     "submitted": {"alice": "2026-10-02T08:00:00+02:00"},
     "times": "listed"                or "files": where neither this file nor the
    }                                 platform says when, the newest time of what
                                      was handed in
"""

from __future__ import annotations

import datetime
import pathlib
import zoneinfo
from dataclasses import dataclass, field
from typing import Any, Dict, Mapping, Optional

from ..common.trouble import Trouble
from ..intake.platforms import lasting
from ..results import store
from .overrides import _known, _number

LISTED, FILES = "listed", "files"
_LATE_NUMBERS = {"grace_minutes": 0.0, "percent_a_day": 0.0,
                 "most_percent": 100.0, "closed_after_days": float("inf"),
                 "free_days": 0.0}
_LATE_NAMES = ("due", "zone", "extensions", "submitted", "times", "earlier",
               *_LATE_NUMBERS)


@dataclass(frozen=True)
class Late:
    """late.json."""

    due: datetime.datetime
    grace_minutes: float
    percent_a_day: float
    most_percent: float
    closed_after_days: float
    free_days: float = 0.0
    times: str = LISTED
    extensions: Mapping[str, datetime.datetime] = field(default_factory=dict)
    submitted: Mapping[str, datetime.datetime] = field(default_factory=dict)
    used: Mapping[str, int] = field(default_factory=dict)  # free days, before
    has_zone: bool = False  # else days are of 24 hours

    @property
    def zone(self) -> datetime.tzinfo:
        """In which the course's days begin."""
        assert self.due.tzinfo is not None
        return self.due.tzinfo


def read_late(path: pathlib.Path) -> Optional[Late]:
    """None if there is no such file. Trouble."""
    data = store.read_json(path)
    if data is None:
        return None
    where = path.name
    if not isinstance(data, dict):
        raise Trouble(f"{where}: it must be an object, {{\"due\": ...}}")
    _known(data, _LATE_NAMES, where)
    if "due" not in data:
        raise Trouble(f"{where}: it must say when work is \"due\"")
    numbers = {name: _number(data.get(name, usual), f"{where}: {name}")
               for name, usual in _LATE_NUMBERS.items()}
    zone = _zone(data.get("zone"), where)
    if data.get("times", LISTED) not in (LISTED, FILES):
        raise Trouble(f'{where}: "times" is "{LISTED}" or "{FILES}"')
    due = _time(data["due"], f"{where}: due", zone)
    return Late(due=due.astimezone(zone) if zone else due, **numbers,
                has_zone=zone is not None, times=data.get("times", LISTED),
                extensions=_times(data, "extensions", where, zone),
                submitted=_times(data, "submitted", where, zone),
                used=_used(data.get("earlier", []), path.parent, where))


def _used(folders: Any, here: pathlib.Path, where: str) -> Dict[str, int]:
    """Free days that students have used in earlier results."""
    if not isinstance(folders, list):
        raise Trouble(f'{where}: "earlier" must be a list of folders')
    used: Dict[str, int] = {}
    for name in folders:
        students = here / str(name) / store.STUDENTS
        if not students.is_dir():
            raise Trouble(f"{where}: earlier: {name} holds no results (it is "
                          f"looked for from {here})")
        found: Dict[str, int] = {}
        for grade in sorted(students.glob(f"*/{store.GRADE}")):
            meta = store.read_json(grade.with_name(store.META)) or {}
            who = lasting(grade.parent.name, str(meta.get("submission", "")))
            days = int((store.read_json(grade) or {}).get("free_days", 0))
            # Two of one name: neither pays for the other.
            found[who] = min(days, found.get(who, days))
        for who, days in found.items():
            used[who] = used.get(who, 0) + days
    return used


def _zone(name: Any, where: str) -> Optional[datetime.tzinfo]:
    """The course's time zone, if it is named."""
    if name is None:
        return None
    try:
        return zoneinfo.ZoneInfo(str(name))
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise Trouble(f"{where}: zone: there is no time zone '{name}' here: names "
                      "are like Europe/Berlin, and the package tzdata has "
                      "them") from None


def _times(data: Mapping[str, Any], name: str, where: str,
           zone: Optional[datetime.tzinfo]) -> Dict[str, datetime.datetime]:
    """A table of student -> time."""
    table = data.get(name, {})
    if not isinstance(table, dict):
        raise Trouble(f'{where}: "{name}" must be an object: student and time')
    return {str(student): _time(when, f"{where}: {name}: {student}", zone)
            for student, when in table.items()}


def _time(text: Any, where: str, zone: Optional[datetime.tzinfo]
          ) -> datetime.datetime:
    """An ISO time with its zone, or in the course's."""
    try:
        when = datetime.datetime.fromisoformat(
            str(text).strip().replace("Z", "+00:00"))
    except ValueError:
        raise Trouble(f"{where}: '{text}' is no time such as "
                      "2026-10-01T23:59:00+02:00") from None
    if when.tzinfo is None and zone is not None:
        return when.replace(tzinfo=zone)
    if when.tzinfo is None:
        raise Trouble(f"{where}: '{text}' has no time zone: add one, such as "
                      'a "zone" for all, Europe/Berlin, or +02:00')
    return when

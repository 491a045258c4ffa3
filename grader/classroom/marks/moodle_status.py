"""Compares the times in Moodle's worksheet with the status next to them.

The worksheet has its times in the zone of whoever downloads it, and does not
name that zone. Its status, such as "Submitted - 20 hours late", needs none.
"""

from __future__ import annotations

import datetime
import math
import re
from typing import Sequence

from conclave.common import times
from conclave.common.calendars import plain

from ..common.notice import Names, Notice, notice
from ..results.store import Graded
from ..roster import identity, people
from . import repeats
from .lateness import DAY, HOUR, MINUTE, Late

_NO_TIME = datetime.timedelta()
# The worksheet omits the seconds, and so may the deadline in Moodle.
_TOLERANCE = 2 * MINUTE
_UNITS = (("day|tag|jour|dia|giorn|dag", DAY),
          ("hour|stund|std|heure|hora|or[ae]|uur|uren|tim", HOUR),
          ("min", MINUTE), ("se[ckg]", MINUTE / 60))
Span = tuple[datetime.timedelta, datetime.timedelta]  # the least and the most


def warnings(rows: Sequence[Graded], late: Late | None) -> list[Notice]:
    """One warning, if any status contradicts the days that a time is late."""
    names = [identity.label(row) for row in rows
             if late and _is_contradicted(row, late)]
    if not names or late is None:
        return []
    return [notice(
        "moodle-status", "Moodle's status contradicts the lateness of {}. The "
        "likely cause is the time zone: the worksheet has its times in the "
        "zone of your Moodle profile, and they were read as {}. Set your "
        "profile to that zone, and download the worksheet again; or check "
        "that Moodle has the same deadline", Names(names, ()), late.zone,
        students=[row.student for row in rows])]


def _is_contradicted(row: Graded, late: Late) -> bool:
    """Versions of Moodle count from the deadline, or from its extension."""
    status = row.upload.moodle_status
    if not status or row.person.dropped or \
            repeats.source_of(row, late) != people.MOODLE:
        return False
    dues = [late.due]
    if row.person.until:
        dues.append(times.latest(times.from_iso(row.person.until), late.zone))
    when = times.earliest(times.from_iso(row.upload.when), late.zone)
    delays = [when.astimezone(datetime.timezone.utc) - due for due in dues]

    def days(delay: datetime.timedelta) -> int:
        is_late = delay > late.grace_minutes * MINUTE
        return math.ceil(delay / DAY) if is_late else 0

    least, most = _stated(status)
    return all(days(delay + _TOLERANCE) < days(least)
               or days(delay - _TOLERANCE) > days(most) for delay in delays)


def _stated(status: str) -> Span:
    """How late a status says that the work is. In every language, only that
    part and an extension have a number. Moodle gives the two largest units."""
    for part in people.DASH.split(status):
        if people.YEAR.search(part):
            break
        amounts = re.findall(r"(\d{1,6})\s*([^\W\d]*)", plain(part))
        if not amounts:
            continue
        least = _NO_TIME
        for number, word in amounts:
            unit = next((length for start, length in _UNITS
                         if re.match(start, word)), None)
            if unit is None:
                return MINUTE / 60, 10_000 * DAY
            least += int(number) * unit
        return least, least + (HOUR if least >= DAY else MINUTE)
    return _NO_TIME, _NO_TIME

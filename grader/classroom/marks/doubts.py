"""Warnings about settings that are valid, but probably not what was meant."""

from __future__ import annotations

import contextlib
import datetime
import itertools
import re
from typing import Dict, Iterable, Iterator, List, Tuple

from conclave.common import times
from conclave.course.course_file import CourseFile

from ..common.trouble import Trouble
from ..results.store import Graded
from ..roster import identity, people
from . import lateness
from .lateness import Late

# Zones that never change their clocks, but are named like places that do.
# Etc/GMT+12 is "anywhere on Earth", which people choose on purpose.
_FIXED_ZONE = re.compile(r"EST|MST|GMT|Greenwich|Etc/GMT[+-](?!12\b)[1-9]\d?")


def about_policy(late: Late) -> List[str]:
    where = late.where.partition(": [lab ")[0]  # all labs share most settings
    return [f"{where}: {text}"
            for text in (*_about_times(late), *_about_numbers(late))]


def _about_times(late: Late) -> Iterator[str]:
    name = getattr(late.zone, "key", "") * late.has_zone
    if _FIXED_ZONE.fullmatch(name):
        yield (f"the zone {name} is UTC{late.due:%z} all year, without summer "
               "time; name a place instead, such as America/New_York")
    if late.due.time() == datetime.time():
        yield (f"a deadline is 00:00, the start of {late.due:%d %B}; for the "
               "end of that day, write the date without a time")
    year = late.due.year
    offsets = {datetime.datetime(year, month, 15, tzinfo=late.zone).utcoffset()
               for month in (1, 7)} - {datetime.timedelta()}
    for when in (late.written_due, *late.extensions.values()):
        if isinstance(when, datetime.datetime) \
                and when.utcoffset() in offsets \
                and when.utcoffset() != when.astimezone(late.zone).utcoffset():
            yield (f"{when:%Y-%m-%d %H:%M %z} is "
                   f"{when.astimezone(late.zone):%H:%M} in {name}, whose "
                   "clocks have changed by then; remove the offset")


def _about_numbers(late: Late) -> Iterator[str]:
    for key in ("percent_a_day", "most_percent"):
        value = getattr(late, key)
        if 0 < value < 1:
            yield (f"{key} is {value:g} percent; for {100 * value:g} percent, "
                   f"write {100 * value:g}")
    if late.most_percent < late.percent_a_day:
        yield ("most_percent limits the whole penalty to "
               f"{late.most_percent:g} percent, which is less than "
               "percent_a_day")
    if not late.percent_a_day and (late.free_days or late.most_percent < 100):
        yield "late days cost nothing, because percent_a_day is not set"
    if late.closed_after_days < late.free_days:
        yield (f"submissions score 0 after {late.closed_after_days:g} days, "
               f"even with {late.free_days:g} free_days left")
    if late.grace_minutes >= 24 * 60:
        yield f"grace_minutes is {late.grace_minutes / 60:g} hours"
    if late.earlier and not late.free_days:
        yield '"earlier" has no effect, because free_days is not set'


def _policies(plan: CourseFile) -> Dict[str, Late]:
    """The valid policies. A lab's own report gives the error of any other."""
    found = {}
    for name in plan.labs:
        with contextlib.suppress(Trouble):
            found[name] = lateness.parse_late(plan.late_policy(name),
                                              _where(plan, name))
    return found


def about_labs(plan: CourseFile) -> List[str]:
    """How the labs of a course file fit together."""
    found = [f"{_where(plan, name)}: the late policy does not apply, because "
             "the lab has no due date" for name, lab in plan.labs.items()
             if plan.late and not lab.due]
    policies = list(_policies(plan).values())
    found += [f"{late.where} is due before the lab above it, but slip days "
              "are used in the order of the sections"
              for before, late in zip(policies, policies[1:])
              if late.free_days and late.due < before.due]
    directories = [lab.results.resolve() for lab in plan.labs.values()]
    return found + [
        f"{_where(plan, name)}: another lab has the same results directory, "
        "so grading one replaces the other" for name, lab in plan.labs.items()
        if directories.count(lab.results.resolve()) > 1]


def about_course(plan: CourseFile, table_format: Tuple[str, str] = ("", ""),
                 former: Iterable[people.Person] = ()) -> List[str]:
    """Everything that can be checked before there are results. table_format
    is --encoding and --dates, and former are the students who dropped."""
    found = about_labs(plan)
    directory = None
    if plan.roster and plan.roster.is_file():
        try:
            roster = people.read(plan.roster, *table_format)
        except Trouble as error:  # --dates or --encoding may resolve it
            found.append(str(error))
        else:
            found += roster.warnings
            directory = identity.Directory([Graded(
                f"line {one.line}", plan.roster,
                {"name": one.name, "ids": [*one.ids, one.number]})
                for one in (*roster.people, *former)])
    for late in _policies(plan).values():
        found += about_policy(late)
        found += [f"{late.where}: {student}: {text}"
                  for student, when in late.extensions.items() for text in
                  lateness.odd_extension(times.latest(when, late.zone), late)]
    for name, lab in plan.labs.items():
        if directory is not None:
            found += _unknown(directory, lab.extensions,
                              f"{_where(plan, name)}: extensions")
            found += _unknown(directory, itertools.chain(*plan.teams(name)),
                              f"{_where(plan, '')}: partners")
    return list(dict.fromkeys(found))


def _unknown(directory: identity.Directory, names: Iterable[str], where: str
             ) -> Iterator[str]:
    for name in names:
        try:
            directory.find(name, where)
        except Trouble as error:
            yield str(error)


def _where(plan: CourseFile, lab: str) -> str:
    return (plan.path.name if plan.path else "") + f": [lab {lab}]" * bool(lab)

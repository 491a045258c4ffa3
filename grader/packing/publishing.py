"""Decides when a lab's seeds and its solution may be published.

A lab is closed when no student can earn points for new work, whatever
extensions and slip days the student has.
"""

from __future__ import annotations

import datetime
import math
from typing import Sequence

from basics import on_disk
from classroom.common import trouble
from classroom.marks import lateness
from classroom.results import store
from conclave.common import times
from conclave.course.course_file import Assignment, CourseFile

from .tracked import Trouble

_NEVER_DAYS = 3650  # A policy that allows more late days never closes a lab.
_CATCH_UP_DAYS = 4  # for a student who needs an earlier lab's solution


def _last_deadline(plan: CourseFile, section: Assignment
                   ) -> tuple[datetime.datetime, lateness.Late] | None:
    """A deadline for its last student, and its late policy. Raises
    trouble.Trouble for an invalid input file."""
    policy = plan.policy_of(section)
    if policy is None:
        return None
    late = lateness.parse_late(policy, f"{plan.path}: [lab {section.title}]")
    deadlines = [late.due, *late.extensions.values()]
    results = section.results
    # Its input files add extensions.
    if on_disk.is_dir(results / store.STUDENTS):
        from classroom.reports import standing  # These are slow to load.
        from classroom.reports.inputs import Inputs
        grades = standing.read(results, Inputs(results, plan).read())
        late = grades.policy.late or late
        deadlines += [late.due, *late.extensions.values(), *(
            times.from_iso(one.person.until) for one in grades.rows
            if one.person.until)]
    deadlines += [late.due + days * lateness.DAY
                  for days in late.extra_days.values()]
    last = max(times.latest(one, late.zone) for one in deadlines)
    return last.astimezone(late.zone), late


def closes(plan: CourseFile, lab: str) -> datetime.datetime | None:
    """When the lab closes for its last student; None if it never does.
    Raises trouble.Trouble for an invalid input file."""
    ends = [_closes(plan, section) for section in plan.sections_of(lab)]
    return max(filter(None, ends), default=None) if all(ends) else None


def _closes(plan: CourseFile, section: Assignment
            ) -> datetime.datetime | None:
    found = _last_deadline(plan, section)
    if found is None:
        return None
    last, late = found
    days = late.closed_after_days
    if late.percent_a_day and late.most_percent == 100:
        days = min(days, math.ceil(100 / late.percent_a_day) - 1
                   + late.usable_free_days)
    if days > _NEVER_DAYS:
        return None
    return last + max(
        int(days) * lateness.DAY, late.grace_minutes * lateness.MINUTE)


def why_open(plan: CourseFile, lab: str) -> str:
    """A sentence if the course still accepts work for the lab, or else ""."""
    if lab not in plan.labs:
        return ""
    try:
        when = closes(plan, lab)
    except trouble.Trouble as error:
        return f"lab {lab} may still accept work ({error})"
    if when is None:
        return f"lab {lab} never closes, because " + (
            "closed_after_days is not set" if plan.labs[lab].due else
            "it has no due date")
    if when < datetime.datetime.now(when.tzinfo):
        return ""
    return f"lab {lab} accepts work until {when:%Y-%m-%d %H:%M %Z}"


def catch_up_notes(plan: CourseFile, section: Assignment,
                   below: Sequence[str]) -> list[str]:
    """A note for each lab in `below` whose solution can be handed out only
    shortly before a deadline that builds on it, or even after it."""
    due, notes = plan.deadline(section), []
    for lab in below:
        try:
            closed = None if lab in plan.handed_out else closes(plan, lab)
        except trouble.Trouble:  # why_open() reports it.
            continue
        if due is None or closed is None:
            continue
        days = (due - closed) // lateness.DAY
        if days < _CATCH_UP_DAYS:
            when = "less than a day before" if days == 0 else \
                "after" if days < 0 else \
                f"only {days} day{'' if days == 1 else 's'} before"
            notes.append(
                f"lab {lab} closes {when} this deadline; a student who needs "
                f"its solution should have {_CATCH_UP_DAYS} days to catch up")
    return notes


def warnings(plan: CourseFile, labs: Sequence[str], what: str) -> list[str]:
    """A warning for each of `labs` whose `what` would be published early."""
    texts = []
    for lab in labs:
        why = why_open(plan, lab)
        if why:
            texts.append(f"warning: {why}; do not publish its {what} while "
                         "students can submit")
    return texts


def require_closed(plan: CourseFile, labs: Sequence[str], what: str) -> None:
    """Raises Trouble before any closing date that the course sets for them."""
    for lab in labs:
        sections = plan.sections_of(lab) if lab in plan.labs else ()
        try:
            ends = [_closes(plan, section) for section in sections]
        except trouble.Trouble:
            is_open = True
        else:
            now = datetime.datetime.now(datetime.UTC)
            is_open = any(end >= now for end in ends if end)
        if is_open:
            raise Trouble(
                f"{why_open(plan, lab)}, and its {what} would earn points. "
                "Nothing was written. Wait until it has closed, or add "
                "ARGS=--before-closing")


def closed_labs(plan: CourseFile) -> list[str]:
    """Raises Trouble if there is none."""
    reasons = {lab: why_open(plan, lab) for lab in plan.labs}
    labs = [lab for lab in plan.labs if not reasons[lab]]
    if not labs:
        raise Trouble("\n  ".join([
            "no lab is closed by the course's deadlines, so no seeds were "
            "written. Name a lab that has no closing date, such as LAB=1.",
            *reasons.values()]))
    return labs

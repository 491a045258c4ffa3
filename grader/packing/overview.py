"""The table that opens an assignment: what is due, when, and for how many
points. A lab with several deadlines gets one table for each."""

from __future__ import annotations

import datetime
import math
from typing import Sequence

from basics import step_names
from conclave.common import times
from conclave.course import scoring
from conclave.course.course_file import Assignment, CourseFile
from conclave.course.course_keys import LateKeys
from conclave.course.discover import Course
from conclave.course.itinerary import Deadline, Itinerary
from conclave.course.maximum import Maximum

from .assignments import literal

Row = tuple[str, str]


def date(plan: CourseFile, section: Assignment) -> str:
    """A deadline with its weekday, time and zone, or "" if there is none."""
    moment = plan.deadline(section)
    if moment is None:
        return ""
    written = times.read(section.due)
    zone = plan.zone
    if isinstance(written, datetime.datetime) and written.tzinfo:
        zone = str(written.tzinfo)
    text = f"{moment:%A, %B} {moment.day}, {moment.year}, at {moment:%H:%M}"
    return f"{text} ({zone})" if zone else text


def subject(section: Assignment) -> str:
    """What is due, such as "Parts A, B"."""
    label = section.through.rpartition("/")[2].lower()
    step = step_names.shown(f"{section.name}/{label}")
    end = f" up to {step}" if label else ""
    if section.parts:
        noun = "Part" if len(section.parts) == 1 else "Parts"
        return f"{noun} {', '.join(section.parts)}{end}"
    if end:
        return f"The steps{end}"
    return f"`{section.title}`" if section.drop else "All parts"


def weight(plan: CourseFile, sections: Sequence[Assignment]) -> str:
    """The sections' share of the term's grade, such as "25%". It is empty
    unless all of the course's sections have a weight."""
    weights = [section.weight for section in plan.sections.values()]
    total = sum(filter(None, weights))
    if None in weights or not (total and sections):
        return ""
    own = sum(section.weight or 0 for section in sections)
    return f"{round(100 * own / total, 1):g}%"


def question_points(itinerary: Itinerary, lab: str) -> int:
    """The points for the written questions of all of a lab's deadlines."""
    return sum(map(itinerary.question_points, itinerary.deadlines(lab)))


def tables(itinerary: Itinerary, lab: str) -> str:
    plan = itinerary.plan
    if plan.labs and lab not in plan.labs:
        return "> Your course does not assign this lab.\n"
    deadlines = itinerary.deadlines(lab)
    if len(deadlines) == 1:
        return _table([("Summary", literal(plan.name or "This course")),
                       *_rows(itinerary, deadlines[0], itinerary.graded[lab])])
    blocks = ["> Each deadline has its own submission and grade.\n"]
    for number, deadline in enumerate(deadlines, 1):
        section = deadline.section
        course = itinerary.courses[section.title]
        rules = [f"Check it with `grader/grade --deadline {section.title}`."]
        if any(test.new_work for test in course.tests):
            rules.append(scoring.NEW_WORK_RULE)
        if section.safety_percent != plan.safety_percent_of(lab):
            rules.append("For this deadline, the share withheld for safety is "
                         f"{course.lab.safety_percent}%.")
        blocks.append(_table([
            (f"Deadline {number} of {len(deadlines)}", subject(section)),
            *_rows(itinerary, deadline, course),
            ("Grading", " ".join(rules))]))
    return "\n".join(blocks)


def _table(rows: Sequence[Row]) -> str:
    """The first row is the head. A row without a value is left out."""
    head, *body = [f"| {name} | {value} |\n" for name, value in rows if value]
    return "".join([head, "|---|---|\n", *body])


def _rows(itinerary: Itinerary, deadline: Deadline, course: Course
          ) -> list[Row]:
    plan, section = itinerary.plan, deadline.section
    share = weight(plan, [section])
    return [("Due", date(plan, section)),
            ("Points", _points(itinerary, deadline, course)),
            ("Weight", share and f"{share} of the grade for all labs"),
            ("Documents", literal(", ".join(section.documents))),
            ("Steps", _steps(itinerary, deadline)),
            ("Hours", _hours(itinerary, deadline, course)),
            ("Late work", section.due and _late_policy(plan, section))]


def _count(number: float, noun: str) -> str:
    return f"{number:g} {noun}" if number == 1 else f"{number:g} {noun}s"


def _points(itinerary: Itinerary, deadline: Deadline, course: Course) -> str:
    tests = Maximum.of(course)
    written = itinerary.question_points(deadline)
    shares = [f"{tests.total - tests.hidden} for "
              + ("public tests" if tests.hidden else "tests")]
    if tests.hidden:
        shares.append(f"{tests.hidden} for hidden tests")
    if written:
        noun = "question" if len(deadline.questions) == 1 else "questions"
        shares.append(f"{written} for written {noun} "
                      + _numbers(deadline.questions))
    if len(shares) == 1:
        return shares[0]
    return f"{tests.total + written} in all: {', '.join(shares)}"


def _numbers(numbers: Sequence[int]) -> str:
    """For example, "4", "1, 4 and 7" or "1 to 5"."""
    *others, last = numbers
    if not others:
        return str(last)
    if len(others) > 1 and last - others[0] == len(others):
        return f"{others[0]} to {last}"
    return f"{', '.join(map(str, others))} and {last}"


def _steps(itinerary: Itinerary, deadline: Deadline) -> str:
    assigned = itinerary.assigned(deadline.section.name)
    if not deadline.steps:
        return "No new step" if assigned else ""
    first, last = deadline.steps[0], deadline.steps[-1]
    if first is last:
        return f'1: "{literal(first.subject)}"'
    count = f"{len(deadline.steps)}{'' if deadline.is_first else ' more'}"
    return (f'{count}, from "{literal(first.subject)}" to '
            f'"{literal(last.subject)}"')


def _hours(itinerary: Itinerary, deadline: Deadline, course: Course) -> str:
    if not itinerary.assigned(course.lab.name):
        estimate = course.lab.hours if deadline.is_first else ""
        return estimate and f"About {literal(estimate.replace('-', ' to '))}"
    hours = deadline.steps and itinerary.hours(deadline)
    if not hours:
        return ""
    return "About " + " to ".join(map(str, sorted(set(hours))))


def _late_policy(plan: CourseFile, section: Assignment) -> str:
    late = LateKeys(**plan.late_of(section))
    rate, most = late.percent_a_day, late.most_percent
    if late.closed_after_days < 1:
        sentences = ["Late work gets no points."]
    elif rate and most:
        sentences = [f"Each late day, or part of one, costs {rate:g}% of your "
                     "points" + (f", up to {most:g}%." if most < 100 else ".")]
    else:
        sentences = ["There is no penalty per late day."]
    if 1 <= late.closed_after_days < math.inf:
        sentences.append(
            f"Work that is more than {_count(late.closed_after_days, 'day')} "
            "late gets no points.")
    if late.grace_minutes:
        sentences.append(
            f"The grace period is {_count(late.grace_minutes, 'minute')}.")
    if rate and most and late.free_days and late.most_free_days:
        days = _count(late.free_days, "free late day")
        limit = f", and may use {late.most_free_days:g} here" \
            if late.most_free_days < late.free_days else ""
        sentences.append(f"You have {days} for the whole course{limit}.")
    elif late.free_days or plan.late.get("free_days"):
        sentences.append("Free late days do not apply to this deadline.")
    return " ".join(sentences)

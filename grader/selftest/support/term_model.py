"""The instructor guide's rules for grades, written without the grader's code.

A term is a set of facts. It has no order of commands and no files, except that
points, overrides and late entries remember which file holds them.
"""

import math
from dataclasses import dataclass, field

PENDING, EXCUSED, HELD = "pending", "excused", "held"
TESTS, MANUAL = 10, {"Questions": 20, "Interview": 10}  # their maxima


@dataclass
class Lab:
    work: dict = field(default_factory=dict)  # student: (score, hours late)
    graded: dict = field(default_factory=dict)  # student: work, newest first
    extensions: dict = field(default_factory=dict)  # student: (days, file)
    points: dict = field(default_factory=dict)  # file: {student: points}
    overrides: dict = field(default_factory=dict)  # (student, kind): (x, file)
    canvas_ex: set = field(default_factory=set)
    now: float = math.inf  # hours after the deadline


@dataclass
class Facts:
    students: list
    labs: dict
    percent_a_day: int
    most_percent: int
    free_days: int
    closed_after_days: int
    team: tuple = ()


def column_of(file):
    return "Interview" if "interview" in file else "Questions"


def grades(facts):
    """(lab, student): (points, maximum), PENDING or EXCUSED."""
    found = {}
    for student in facts.students:
        left = facts.free_days
        for name, lab in facts.labs.items():
            found[name, student], used = _grade(facts, lab, student, left)
            left -= used
            if (student, HELD) in lab.overrides:
                found[name, student] = PENDING
    return found


def author_of(facts, lab, student):
    team = facts.team if student in facts.team else (student,)
    return next((one for one in team if one in lab.work), None)


def attempt_of(facts, lab, author):
    """The work that counts. Work after closing erases no graded work."""
    def is_open(work):
        days = math.ceil(work[1] / 24) - lab.extensions.get(author, (0,))[0]
        return days <= facts.closed_after_days and 100 > min(
            facts.most_percent, facts.percent_a_day * (days - facts.free_days))

    last = lab.work.get(author, (0, 0))
    return last if is_open(last) else max(
        filter(is_open, lab.graded.get(author, ())),
        key=lambda work: work[1], default=last)


def _grade(facts, lab, student, left):
    """The grade, and the slip days that it uses."""
    author = author_of(facts, lab, student)
    score, hours = attempt_of(facts, lab, author)
    own = {kind: value for (who, kind), (value, _) in lab.overrides.items()
           if who == student}
    if own.get("total") == EXCUSED or student in lab.canvas_ex:
        return EXCUSED, 0
    earned, most, is_pending = score, TESTS, False
    for column in set(map(column_of, lab.points)):
        entered = {who: points for file, rows in lab.points.items()
                   if column_of(file) == column
                   for who, points in rows.items()}
        points = entered.get(student, entered.get(author)
                             if column == "Questions" else None)
        is_pending |= points is None and author is not None
        earned, most = earned + (points or 0), most + MANUAL[column]
    earned += max(0, own.get("lab", score) + own.get("bonus", 0)) - score
    extension, _ = lab.extensions.get(student, (0, ""))
    is_pending |= not score and lab.now <= 24 * extension
    days = max(0, math.ceil(hours / 24) - extension)
    free = min(days, left)
    percent = 100 if days > facts.closed_after_days else \
        min(facts.most_percent, facts.percent_a_day * (days - free))
    if not (score or earned) or hours > 24 * facts.closed_after_days:
        free = 0
    if "total" in own:
        return (own["total"], most), free
    final = round(earned * (100 - percent) / 100, 2)
    return PENDING if is_pending else (final, most), free


def term_percent(facts, found, student):
    shares = []
    for name in facts.labs:
        grade = found[name, student]
        if grade != EXCUSED:
            shares.append(100 * grade[0] / grade[1])
    return sum(shares) / len(shares) if shares else EXCUSED

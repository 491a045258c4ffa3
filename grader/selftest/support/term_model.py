"""The instructor guide's rules for grades, written without the grader's code.

A term is a set of facts. It has no order of commands and no files, except that
points, overrides and late entries remember which file holds them.
"""

import math
from dataclasses import dataclass, field
from itertools import takewhile
from types import SimpleNamespace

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
    late: dict = field(default_factory=dict)  # the section's own late keys


@dataclass
class Facts:
    students: list
    labs: dict
    late: dict  # the keys of [late]
    team: tuple = ()
    dropped: set = field(default_factory=set)


def column_of(file):
    return "Interview" if "interview" in file else "Questions"


def policy_of(facts, lab):
    return SimpleNamespace(**{"grace_minutes": 0, "most_free_days": math.inf,
                              **facts.late, **lab.late})


def days_late(policy, hours, extension=0):
    hours -= 24 * extension
    return math.ceil(hours / 24) if 60 * hours > policy.grace_minutes else 0


def penalty(facts, lab, student, hours, is_extended=True, spent=None):
    """The percentage lost, and the slip days that lower it. At 100, the work
    is too late to earn points."""
    if spent is None:
        before = takewhile(lambda other: other is not lab, facts.labs.values())
        spent = sum(_grade(facts, other, student)[1] for other in before)
    policy = policy_of(facts, lab)
    extension, _ = lab.extensions.get(student, (0, ""))
    days = days_late(policy, hours, extension if is_extended else 0)
    free = min(days, max(0, policy.free_days - spent), policy.most_free_days)
    return 100 if days > policy.closed_after_days else min(
        policy.most_percent, policy.percent_a_day * (days - free)), free


def grades(facts):
    """(lab, student): (points, maximum), PENDING or EXCUSED."""
    found = {}
    for student in facts.students:
        for name, lab in facts.labs.items():
            found[name, student], _ = _grade(facts, lab, student)
            if (student, HELD) in lab.overrides:
                found[name, student] = PENDING
    return found


def author_of(facts, lab, student):
    team = facts.team if student in facts.team else (student,)
    return next((one for one in team if one in lab.work), None)


def attempt_of(facts, lab, author):
    """The work that counts. Work that is too late for a member of the team
    erases no graded work."""
    team = set(facts.team if author in facts.team else [author])

    def earners(work):
        return sum(penalty(facts, lab, member, work[1])[0] < 100
                   for member in team & set(facts.students) - facts.dropped)

    last = lab.work.get(author, (0, 0))
    return max((work for work in lab.graded.get(author, ())
                if work != last and earners(work) > earners(last)),
               key=lambda work: (earners(work), work[1]), default=last)


def _grade(facts, lab, student):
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
    policy = policy_of(facts, lab)
    is_pending |= not score and lab.now <= 24 * extension
    percent, free = penalty(facts, lab, student, hours)
    if not (score or earned) or not policy.percent_a_day \
            or penalty(facts, lab, student, hours, False)[0] == 100:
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

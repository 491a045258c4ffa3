"""The instructor guide's rules for grades, written without the grader's code.

A term is a set of facts. It has no order of commands and no files, except that
points, overrides and late entries remember which file holds them.
"""

import math
from dataclasses import dataclass, field
from itertools import takewhile
from types import SimpleNamespace
from typing import NamedTuple

import term_tests

PENDING, EXCUSED, HELD = "pending", "excused", "held"
NAMES = ("ann", "bob", "cem", "dee")
TESTS, MISSING, CLASS = 10, "Missing", "*"
PERSONAL, TEAM, UNDECLARED = "personal", "team", "undeclared"
# The columns of manual points with their maxima, and the tables that have them
MANUAL = {"Questions": (20, UNDECLARED), "Interview": (10, PERSONAL),
          "Design": (10, TEAM), "Oral": (10, PERSONAL), "Style": (10, TEAM),
          "1: Quiz": (10, UNDECLARED), "Extra": (0, PERSONAL)}
TABLES = {"a/q.csv": ["Questions"], "b/q.csv": ["Questions"],
          "interview.csv": ["Interview"], "mixed.csv": ["Design", "Oral"],
          "style.csv": ["Style"], "gradescope.csv": ["1: Quiz"],
          "extra.csv": ["Extra"]}


class Work(NamedTuple):
    """One upload."""

    score: int = 0    # its quality; see term_tests.py
    hours: float = 0  # after the deadline
    files: int = 0    # equal for identical files


@dataclass
class Lab:
    work: dict = field(default_factory=dict)  # student: the last Work
    graded: dict = field(default_factory=dict)  # student: work, newest first
    extensions: dict = field(default_factory=dict)  # student: (days, file)
    points: dict = field(default_factory=dict)  # file, student, column: points
    overrides: dict = field(default_factory=dict)  # (student, kind): (x, file)
    canvas_ex: set = field(default_factory=set)
    now: float = math.inf  # hours after the deadline
    late: dict = field(default_factory=dict)  # the section's own late keys
    team: tuple = None  # in place of the course's
    is_team_by_override: bool = False  # and not by the course file
    selected: dict = field(
        default_factory=dict)  # student: Work, by an override
    is_later: bool = False  # It is the second deadline of the lab before it.


@dataclass
class Facts:
    students: list
    labs: dict
    late: dict  # the keys of [late]
    team: tuple = ()
    dropped: set = field(default_factory=set)


def policy_of(facts, lab):
    return SimpleNamespace(
        **{
            "grace_minutes": 0, "most_free_days": math.inf, "percent_a_day": 0,
            **facts.late, **lab.late})


def days_late(policy, hours, extension=0):
    hours -= 24 * extension
    return math.ceil(hours / 24) if 60 * hours > policy.grace_minutes else 0


def penalty(facts, lab, student, hours, is_extended=True, spent=None):
    """The percentage lost, and the slip days that lower it. At 100, the work
    is too late to earn points."""
    policy = policy_of(facts, lab)
    extension, _ = lab.extensions.get(student, (0, ""))
    days = days_late(policy, hours, extension if is_extended else 0)
    if not days or days > policy.closed_after_days:
        return 100 if days else 0, 0
    if spent is None:
        before = takewhile(lambda other: other is not lab, facts.labs.values())
        spent = sum(_grade(facts, other, student)[1] for other in before)
    free = min(days, max(0, policy.free_days - spent), policy.most_free_days)
    return min(policy.most_percent, policy.percent_a_day * (days - free)), free


def grades(facts):
    """(lab, student): (points, maximum), PENDING or EXCUSED."""
    found = {}
    for student in facts.students:
        for name, lab in facts.labs.items():
            found[name, student], _ = _grade(facts, lab, student)
            if (student, HELD) in lab.overrides:
                found[name, student] = PENDING
    return found


def team_of(facts, lab, student):
    team = facts.team if lab.team is None else lab.team
    return team if student in team else (student,)


def _earners(facts, lab, student, work):
    def earns(member, spent):
        return penalty(facts, lab, member, work.hours, spent=spent)[0] < 100

    # Counting earlier slip days is slow, so the extremes are tried first.
    return sum(earns(member, math.inf)
               or earns(member, 0) and earns(member, None)
               for member in set(team_of(facts, lab, student)) - facts.dropped)


def own_attempt(facts, lab, student):
    """Work that is too late for a member of the team erases no graded work."""
    def earners(work):
        return _earners(facts, lab, student, work)

    if student in lab.selected:
        return lab.selected[student]
    last = lab.work[student]
    return max((work for work in lab.graded.get(student, ())
                if earners(work) > earners(last)),
               key=lambda work: (earners(work), work.hours), default=last)


def attempt_of(facts, lab, student):
    """The member whose upload counts, and the work with its first time."""
    own = {member: own_attempt(facts, lab, member)
           for member in team_of(facts, lab, student) if member in lab.work}
    if not own:
        return None, Work()
    best = max(own.values(), key=lambda work: (
        _earners(facts, lab, student, work), work.hours))
    first = min(work.hours for member in own
                for work in (own[member], *lab.graded.get(member, ()))
                if work.files == best.files)
    return (next(member for member in own if own[member].files == best.files),
            best._replace(hours=first))


def _cells(lab, column):
    """student: the points, and the table that has them."""
    return {who: (row[column], file) for file, rows in lab.points.items()
            for who, row in rows.items() if column in row}


def points_of(facts, lab, student, column):
    """The points, and whose cell they are in. None if there are none yet."""
    cells, scope = _cells(lab, column), MANUAL[column][1]
    if student in cells:
        points, _ = cells[student]
        return 0 if points == MISSING else points, student
    author, _ = attempt_of(facts, lab, student)
    givers = {who: cells[who][0]
              for who in sorted(team_of(facts, lab, student))
              if who in cells and cells[who][0] != MISSING
              and (scope == TEAM or who in lab.work)}
    if scope == PERSONAL:
        return None, None
    if author in givers:
        return givers[author], author
    return next(((points, who) for who, points in givers.items()
                 if len(set(givers.values())) == 1), (None, None))


def columns_of(lab):
    return {column for file in lab.points for column in TABLES[file]}


def comments_of(facts, lab, student):
    """The comments that a student may read, each as its table and its row."""
    found = set()
    for column in columns_of(lab) - {"1: Quiz"}:
        _, whose = points_of(facts, lab, student, column)
        if whose:
            _, file = _cells(lab, column)[whose]
            if whose == student or file != "mixed.csv":
                found.add((file, whose))
    return found


def decisions(lab, student):
    return {
        kind: value for (who, kind), (value, _) in lab.overrides.items()
        if who == student}


def _has_points(facts, lab, student):
    """Whether the staff gave points for work, and not only a bonus."""
    own = decisions(lab, student)
    return bool(own.keys() & {"lab", "regrade", "part B"}) or any(
        points_of(facts, lab, student, column)[0]
        for column in columns_of(lab) if MANUAL[column][0])


def is_missing(facts, lab, student):
    author, _ = attempt_of(facts, lab, student)
    grade, _ = _grade(facts, lab, student)
    return author is None and not _has_points(facts, lab,
                                              student) and grade[0] == 0


def _grade(facts, lab, student):
    """The grade, and the slip days that it uses."""
    author, work = attempt_of(facts, lab, student)
    own, for_all = decisions(lab, student), decisions(lab, CLASS)
    if own.get("total") == EXCUSED or student in lab.canvas_ex:
        return EXCUSED, 0
    maxima = term_tests.maxima(for_all.get("worth", {}))
    graded, priced, score = (term_tests.points(author and work, lab.is_later,
                                               most, decided)
                             for most, decided in ((term_tests.POINTS, {}),
                                                   (maxima, {}), (maxima,
                                                                  own)))
    earned = max(0, own.get("lab", score) + own.get("bonus", 0))
    most, is_pending, personal = sum(maxima.values()), False, 0
    for column in columns_of(lab):
        points, _ = points_of(facts, lab, student, column)
        is_pending |= points is None and author is not None and MANUAL[column][
            0] > 0
        earned, most = earned + (points or 0), most + MANUAL[column][0]
        personal += (points or 0) if MANUAL[column][1] == PERSONAL else 0
    earned = max(0, earned)
    extension, _ = lab.extensions.get(student, (0, ""))
    policy = policy_of(facts, lab)
    is_pending |= not graded and lab.now <= 24 * extension
    percent, free = penalty(facts, lab, student, work.hours)
    has_points = _has_points(facts, lab, student)
    if not (priced or has_points) or not policy.percent_a_day \
            or penalty(facts, lab, student, work.hours, False)[0] == 100:
        free = 0
    curve = for_all.get("curve",
                        0) if author or has_points else 0
    if "total" in own:
        return (own["total"], most), free
    final = max(earned - round(earned * percent / 100 + 1e-9, 2),
                min(earned, personal))
    return PENDING if is_pending else (max(0, round(final + curve, 2)),
                                       most), free


def term_percent(facts, found, student):
    shares = []
    for name in facts.labs:
        grade = found[name, student]
        if grade != EXCUSED:
            shares.append(100 * grade[0] / grade[1])
    return sum(shares) / len(shares) if shares else EXCUSED

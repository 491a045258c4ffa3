"""Everything that is known about a class, read from its results directory.

    inputs = Inputs.kept(results, plan)      the instructor's files, as kept
    told = read(results, inputs)             Trouble if they name the unknown
    inputs.keep(results)                     only now replace the kept files

Warnings are about things that may have changed a grade. Notes are the rest.
"""

from __future__ import annotations

import json
import os
import pathlib
import re
from dataclasses import dataclass, field
from typing import Any, Dict, List, Mapping, Optional, Sequence

from conclave.course import syllabus
from conclave.course.course_file import CourseFile

from ..common.decoded import decode
from ..common.trouble import Trouble
from ..marks import lateness, manual, marks, partners
from ..marks.marks import Mark, Policy
from ..marks.overrides import priced, read_overrides, resolved
from ..results import pending, store, summary
from ..results.store import Graded
from ..roster import enrollment, identity, people
from ..roster.identity import label


@dataclass
class Inputs:
    """What the instructor adds to results: kept files, or new ones."""

    late: pathlib.Path
    overrides: pathlib.Path
    plan: CourseFile = CourseFile()
    rosters: List[enrollment.Kept] = field(default_factory=list)
    columns: List[manual.Column] = field(default_factory=list)
    warnings: List[str] = field(default_factory=list)
    lines: List[str] = field(default_factory=list)  # how files were read
    course_late: Optional[Dict[str, Any]] = None    # set by read()

    @staticmethod
    def kept(results: pathlib.Path, plan: CourseFile = CourseFile()
             ) -> "Inputs":
        """A course file applies only to its own course's results."""
        found = Inputs(results / store.LATE, results / store.OVERRIDES, plan,
                       enrollment.load(results), manual.load(results))
        if plan.path and (results / store.CLASS).exists() and \
                pending.listed(results).get("course") != plan.name and \
                results.resolve() not in [one.results.resolve()
                                          for one in plan.labs.values()]:
            found.plan = CourseFile()
            found.warnings.append(
                f"{results} was not graded for the course in {plan.path.name},"
                " so that file's roster and deadlines were not applied; grade "
                "the class again to apply them")
        return found

    def add_policies(self, late: Optional[pathlib.Path],
                     overrides: Optional[pathlib.Path]) -> None:
        """Checks the form of --late and --overrides. Trouble."""
        for path in filter(None, (late, overrides)):
            if not path.is_file():
                raise Trouble(f"{path} does not exist")
        self.late, self.overrides = late or self.late, \
            overrides or self.overrides
        lateness.read_late(self.late, self.plan.zone)
        read_overrides(self.overrides)

    def read_rosters(self, paths: Sequence[pathlib.Path], encoding: str,
                     order: str, roles: Mapping[str, str]) -> None:
        """The course file's, and then those of --roster. Trouble."""
        course = [self.plan.roster] if self.plan.roster and not any(
            path.name == self.plan.roster.name for path in paths) else []
        if roles and len(paths or course) != 1:
            raise Trouble("--roster-column needs exactly one --roster")
        for path in (*course, *paths):
            # A file that is read again keeps the columns chosen for it.
            chosen = {heading: role for one in self.rosters
                      if one.roster.name == path.name
                      for heading, role in one.roster.chosen.items()}
            given = roles if path in (paths or course) else {}
            self.add_roster(people.read(path, encoding, order, given or chosen,
                                        bool(given)))

    def add_roster(self, roster: people.Roster) -> None:
        self.rosters = enrollment.added(self.rosters, roster)
        self.warnings += roster.warnings
        self.lines += roster.description()

    def add_manual(self, path: pathlib.Path, encoding: str = "") -> None:
        columns, lines = manual.read(path, encoding)
        self.columns = manual.added(self.columns, columns)
        self.lines += lines

    def late_data(self, results: pathlib.Path) -> Any:
        """late.json. A path in "earlier" starts at the results, or else at the
        file's own directory."""
        data = store.read_json(self.late, strict=True)
        if isinstance(data, dict) and isinstance(data.get("earlier"), list):
            data["earlier"] = [
                name if (results / str(name)).is_dir()
                or not (self.late.parent / str(name)).is_dir()
                else os.path.relpath(self.late.parent / str(name), results)
                for name in data["earlier"]]
        return data

    def keep(self, results: pathlib.Path) -> None:
        """Saves everything with the results, for later reports."""
        store.create(results)
        data = self.late_data(results)
        for path, name in ((self.late, store.LATE),
                           (self.overrides, store.OVERRIDES)):
            if path != results / name:
                text = decode(path.read_bytes()).text.lstrip("\ufeff")
                if name == store.LATE and data != json.loads(text):
                    text = json.dumps(data, indent=1, ensure_ascii=False)
                store.write_text(results / name, text)
        if self.rosters:
            enrollment.save(results, self.rosters)
        if self.columns:
            manual.save(results, self.columns)
        if self.course_late is not None:
            store.write_json(results / store.COURSE_LATE, self.course_late)


@dataclass
class Class:
    """Every student, with or without a grade."""

    rows: List[Graded]
    policy: Policy
    all_marks: Dict[str, Mark]   # also those that are pending
    comma: str = ","             # of the instructor's spreadsheets
    course: str = ""
    warnings: List[str] = field(default_factory=list)
    notes: List[str] = field(default_factory=list)

    def mark_of(self, student: str) -> Mark:
        return self.all_marks[student]

    @property
    def graded(self) -> List[Graded]:
        """Everyone who has a grade, even a 0 for no submission."""
        return [one for one in self.rows
                if not self.mark_of(one.student).pending]

    @property
    def pending(self) -> List[Graded]:
        return [one for one in self.rows if self.mark_of(one.student).pending]

    @property
    def marks(self) -> List[Mark]:
        return [self.mark_of(one.student) for one in self.graded]

    def present(self) -> List[Mark]:
        """The grades that averages and charts are made of."""
        return [mark for mark in self.marks if not mark.is_missing]

    def tested(self) -> List[Graded]:
        """The results that test statistics are made of."""
        return priced([one for one in self.graded if one.labs],
                      self.policy.overrides)

    def columns(self) -> List[str]:
        """The labs, then the columns of manual points."""
        return list(next(iter(self.all_marks.values())).labs) \
            if self.rows else []

    def pending_lines(self) -> List[str]:
        """Who is pending, with a line per reason."""
        names: Dict[str, List[str]] = {}
        for one in self.pending:
            names.setdefault(self.mark_of(one.student).pending,
                             []).append(label(one))
        return [f"{'; '.join(some)}: {why}" for why, some in names.items()]


def everyone(results: pathlib.Path, graded: Sequence[Graded], inputs: Inputs
             ) -> "tuple[List[Graded], List[str]]":
    """The rows of submitters, partners and listed students, and warnings."""
    rows, warnings = partners.from_platform(graded)
    rows, unmatched = enrollment.with_people(results, rows, inputs.rosters)
    rows, shared = partners.from_overrides(
        rows, read_overrides(inputs.overrides), bool(inputs.rosters))
    return rows, warnings + unmatched + shared


def read(results: pathlib.Path, inputs: Optional[Inputs] = None) -> Class:
    """Computes all grades, and writes nothing. Trouble."""
    inputs = inputs or Inputs.kept(results)
    own = pending.with_pending(results, summary.read_all(results))
    rows, warnings = everyone(results, own, inputs)
    directory = identity.Directory(rows)
    late = _late(results, inputs, list(marks.full_marks(rows)), warnings)
    if late is not None:
        late, more = lateness.resolved(late, rows, bool(inputs.rosters),
                                       results)
        warnings += more
    points, more = manual.resolved(inputs.columns, directory)
    # Until a result exists, there is nothing to check test names against.
    overrides = [over for over in read_overrides(inputs.overrides)
                 if over.what == "total" or any(one.labs for one in rows)
                 or not any(one.meta.get("pending") for one in rows)]
    policy = Policy(late, resolved(overrides, rows, directory, list(points)),
                    points)
    told = Class(rows, policy,
                 {mark.student: mark for mark in marks.mark_all(rows, policy)},
                 enrollment.comma(inputs.rosters), inputs.plan.name or
                 pending.listed(results).get("course") or "")
    told.warnings = [
        *(f"not graded yet: {line}" for line in told.pending_lines()),
        *inputs.warnings, *warnings, *more, *_about_results(results, own),
        *_about_course(own, inputs.plan), *_about_marks(told),
        *manual.not_imported(results, inputs.columns)]
    return told


def _late(results: pathlib.Path, inputs: Inputs, labs: Sequence[str],
          warnings: List[str]) -> Optional[lateness.Late]:
    """late.json if there is one, or else the course file's policy."""
    plan = inputs.plan
    course = store.read_json(results / store.COURSE_LATE)
    where = store.COURSE_LATE
    if plan.path is not None and labs:
        policies = list(filter(None, map(plan.late_policy, labs)))
        course = inputs.course_late = policies[0] \
            if policies and len(labs) == 1 else {}
        where = f"{plan.path.name}: [lab {labs[0]}]"
        if policies and not course and not inputs.late.exists():
            warnings.append(
                "no late penalty was applied, because these results have "
                f"several labs and {plan.path.name} has a deadline per lab; "
                "grade one --lab at a time")
    data = inputs.late_data(results)
    if data is None:
        return lateness.parse_late(course, where) if course else None
    if course and plan.path is not None:
        warnings.append(f"the deadline and extensions in {plan.path.name} "
                        f"were ignored, because {inputs.late} takes "
                        "precedence; to use them, delete the second file "
                        "from the results")
    return lateness.parse_late(data, inputs.late.name, plan.zone)


def _about_results(results: pathlib.Path, own: Sequence[Graded]) -> List[str]:
    done = [one for one in own if not one.meta.get("pending")]
    found = []
    for name, what in (("grader", "kits"), ("options", "options"),
                       ("sandbox", "sandboxes")):
        seen = sorted({str(one.meta.get(name)) for one in done})
        if len(seen) > 1:
            found.append(f"students were graded with different {what} "
                         f"({'; '.join(seen)}); grade the class again")
    listed = pending.listed(results)
    gone = [one.student for one in own if "submissions" in listed
            and one.student not in listed["submissions"]]
    if gone:
        found.append(f"{', '.join(gone)}: these results still count, but the "
                     "latest run had no such submission; to remove them, "
                     f"delete the directories in {results / store.STUDENTS}")
    return found + [str(one) for one in listed.get("refused", [])]


def _about_course(own: Sequence[Graded], plan: CourseFile) -> List[str]:
    """A report applies new deadlines, but new tests or points need a run."""
    if plan.path is None:
        return []
    for options in {str(one.meta.get("options")) for one in own
                    if not one.meta.get("pending")}:
        # As Options.told() writes them.
        found = re.fullmatch(r"(?:all labs|([^,]+)), .*course file (\w+)",
                             options)
        if found and not syllabus.digest(
                plan, (found[1] or "").split()).startswith(found[2]):
            return [f"the tests or points of {plan.path.name} have changed "
                    "since grading, and these grades still use the old ones; "
                    "grade the class again"]
    return []


def _about_marks(told: Class) -> List[str]:
    found = [f"{label(one)}: {notice}" for one in told.graded
             for notice in told.mark_of(one.student).notices]
    teams: Dict[pathlib.Path, List[Graded]] = {}
    for one in told.graded:
        if told.mark_of(one.student).is_missing and one.meta.get("when"):
            found.append(
                f"{label(one)} gets 0 for submitting nothing, but "
                f"{one.meta['when_from']} has a submission time; check that "
                "the download is complete")
        teams.setdefault(one.source or one.folder, []).append(one)
    for team in teams.values():
        days = [told.mark_of(one.student).days_late for one in team]
        if len(set(days)) > 1:
            found.append("partners have different deadlines or times: "
                         + "; ".join(f"{label(one)}, days late: {count}"
                                     for one, count in zip(team, days)))
    untimed = [label(one) for one in told.graded
               if not told.mark_of(one.student).is_timed]
    return found + [
        f"no submission time is known for {'; '.join(untimed)}, so they count "
        'as on time. Give times with --roster, --moodle, or "submitted" in '
        "late.json"] * bool(untimed)

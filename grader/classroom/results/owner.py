"""The labs, course, kit and secret that a results directory belongs to.

They are read from the results themselves, so the directories of every kit have
them, wherever they are moved.
"""

from __future__ import annotations

import pathlib
from typing import Iterator, Sequence

from basics import on_disk, privacy
from conclave.course import kit
from conclave.course.course_file import Assignment, CourseFile

from ..common.trouble import Trouble
from . import pending, store
from .records import RunOptions


def latest(results: pathlib.Path) -> store.Graded | None:
    """The newest result in which tests ran."""
    paths = sorted(store.of_students(results, store.RESULT),
                   key=_written, reverse=True)
    for path in paths:
        graded = store.read(path.parent)
        if graded and graded.labs:
            return graded
    return None


def _written(path: pathlib.Path) -> float:
    try:
        return path.stat().st_mtime
    except FileNotFoundError:  # Another part is replacing this result.
        return 0.0


def labs_of(results: pathlib.Path) -> list[str]:
    one = latest(results)
    return [lab["name"] for lab in one.labs] if one else []


def is_of_course(results: pathlib.Path, plan: CourseFile) -> bool:
    """Whether a course file applies to the results."""
    course = pending.listed(results).get("course")
    return not on_disk.exists(results / store.CLASS) or course == plan.name \
        or not course and bool(labs_planned(results, plan))


def planned(results: pathlib.Path, plan: CourseFile) -> list[Assignment]:
    """The sections of the course file that name this directory."""
    home = results.resolve()
    return [section for section in plan.sections.values()
            if section.results.resolve() == home]


def labs_planned(results: pathlib.Path, plan: CourseFile) -> list[str]:
    return [section.name for section in planned(results, plan)]


def set_course(results: pathlib.Path, plan: CourseFile) -> None:
    with store.locked(results, "class"):
        store.write_json(results / store.CLASS, {
            **pending.listed(results),
            "course": plan.name if plan.path else None})


def check_report(results: pathlib.Path, labs: Sequence[str]) -> None:
    """Trouble if --lab names only labs that the results do not have."""
    own = labs_of(results) if labs else []
    if own and not set(own) & set(labs):
        raise Trouble(f"{results} belongs to {', '.join(own)}, not to "
                      f"{', '.join(labs)}. Nothing was changed")


def check_grading(results: pathlib.Path, plan: CourseFile, labs: Sequence[str],
                  options: RunOptions) -> None:
    """Trouble if grading would contradict the directory. A command may add a
    lab, a course or a secret."""
    found = list(_contradictions(results, plan, labs, options))
    if found:
        raise Trouble(f"{results} {'. It '.join(found)}. Nothing was "
                      "changed. Correct the command, or add --reassign to "
                      "grade into this directory anyway")


def _contradictions(results: pathlib.Path, plan: CourseFile,
                    labs: Sequence[str], options: RunOptions
                    ) -> Iterator[str]:
    one = latest(results)
    if one is None:
        planned = labs_planned(results, plan)
        if planned and labs and not set(planned) & set(labs):
            yield (f"is the course's directory for {', '.join(planned)}, but "
                   f"this command grades {', '.join(labs)}")
        return
    used = one.grading.run
    own = [lab["name"] for lab in one.labs]
    if list(used.labs) != list(options.labs) and not set(own) <= set(labs):
        yield (f"belongs to {', '.join(own)}, but this command grades "
               f"{', '.join(labs) or 'all labs'}")
    if options.only and not used.only:
        yield ("has whole grades, which --only would replace with those of a "
               "few tests (--report with --rerun STUDENT TEST keeps the rest)")
    course = pending.listed(results).get("course")
    if plan.path is None and used.course:
        yield "was graded with a course file, but this command found none"
    elif course and plan.path and course != plan.name:
        yield (f"belongs to the course '{course}', but {plan.path} is for "
               f"'{plan.name}'")
    today = kit.number(privacy.ROOT)
    if one.kit != today and not plan.kit:  # A course's key must be `today`.
        yield (f"was graded by kit {one.kit}, but this is kit {today}, whose "
               "tests may give other grades (see docs/upgrading.md)")
    if used.secret not in ("", options.secret) and not options.published:
        yield ("was graded with a secret, but this command has "
               + ("a different one" if options.secret else "none"))

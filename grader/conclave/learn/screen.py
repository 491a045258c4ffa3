"""What `make learn` shows, as lines of text."""

from __future__ import annotations

import functools
import pathlib
import shlex
import textwrap
from typing import Iterable, List, NamedTuple, Optional, Tuple

from ..course import kit, tasks
from ..playground import tours
from ..reports.explanation import printable, short_path
from . import markdown
from .progress import Progress
from .route import Step
from .session import Session

PLAIN, BOLD, DIM, REVERSE, RED, GREEN, YELLOW = \
    "0", "1", "2", "7", "1;31", "1;32", "33"
_MAX_PLACES = 4
_MAX_NAMES = 4


class Line(NamedTuple):
    text: str = ""
    style: str = PLAIN


def fold(lines: Iterable[Line], width: int) -> List[Line]:
    """Wraps the lines that are too long, and removes control characters."""
    return [Line(part, style) for raw, style in lines
            for text in [printable(raw)]
            for part in ([text] if len(text) <= width else textwrap.wrap(
                text, width, subsequent_indent="  ", break_on_hyphens=False))]


def lab_title(progress: Progress, step: Step) -> str:
    try:
        with open(progress.root / _readme(step), errors="replace") as file:
            return file.readline().strip("# \n")
    except OSError:
        return step.folder


def _readme(step: Step) -> str:
    return f"labs/{step.folder}/README.md"


@functools.lru_cache(maxsize=None)
def tour(progress: Progress, step: Step
         ) -> Optional[Tuple[str, pathlib.Path]]:
    """The title and the page of the task's guided tour, if it has one."""
    return tours.tour_for(progress.root, step.id)


def places(progress: Progress, step: Step) -> List[Tuple[str, int, str]]:
    """The path, line and name of each function that the task asks for."""
    directory = progress.submission / step.folder
    found = tasks.locations(step.task, directory) or \
        [(file, 1, f"({name} was not found)")
         for file, name in step.task.code[:1]]
    return [(short_path(directory / file), line, name)
            for file, line, name in found]


def _state(progress: Progress, step: Step) -> str:
    verdict = progress.verdict(step)
    if verdict.passed:
        return "done" if progress.is_checked(step) else "changed"
    if step.id in progress.skipped:
        return "skipped"
    if not (step.task.code and progress.is_started(step)
            or verdict.has_ever_passed):
        return ""
    return "edited" if verdict.passed is None else "failing"


def header(session: Session) -> List[Line]:
    """The progress, the task, and where to edit."""
    progress, step = session.progress, session.step
    bar = "".join("#" if progress.verdict(one).passed else
                  ">" if one is step else "." for one in progress.of_lab(step))
    # The bar keeps its last state while the lab is checked again.
    done = bar.count("#") + sum(_state(progress, one) == "done" for one
                                in progress.steps if one.lab != step.lab)
    found = [f"{path}:{line}  {name}"
             for path, line, name in places(progress, step)]
    if len(found) > _MAX_PLACES:
        found[_MAX_PLACES - 1:] = ["and " + ", ".join(
            one.split()[-1] for one in found[_MAX_PLACES - 1:])]
    return [
        Line(f"{lab_title(progress, step)}  [{bar}]  {bar.count('#')}/"
             f"{len(bar)} tasks done ({done}/{len(progress.steps)} in all "
             "labs)"), Line(),
        Line(f"{step.task.title} ({step.id})", BOLD),
        *(Line(f"{'' if at else 'Edit':<6}{place}", YELLOW)
          for at, place in enumerate(found)), Line()]


def task_text(session: Session, width: int) -> List[Line]:
    progress, step = session.progress, session.step
    lines = [*map(Line, markdown.render(step.task.text, _readme(step), width)),
             Line()]
    if step.task.label == "1":  # A warm-up needs no background.
        lines[:0] = [Line(f"First read {_readme(step)} up to this task (line "
                          f"{step.task.line}).", BOLD), Line()]
    else:
        lines.append(Line(f"Assignment: {_readme(step)}:{step.task.line}",
                          DIM))
    found = tour(progress, step)
    if found:
        lines.append(Line(f"Tour: {found[0]} ({short_path(found[1])})", DIM))
    return lines if lines[-1].text else lines[:-1]


def hints(session: Session, width: int) -> List[Line]:
    step = session.step
    texts = session.progress.hints(step)
    return [line for number, text in enumerate(
        texts[:session.hints_shown.get(step.id, 0)], 1) for line in (
            Line(), Line(f"Hint {number} of {len(texts)}", BOLD),
            *map(Line, markdown.render(text, _readme(step), width)))]


def no_hint(progress: Progress) -> str:
    return "This task has no hints." if progress.plan.hints else \
        "Your course has turned hints off."


def result(session: Session) -> List[Line]:
    """Missing files, the compiler's errors or the failure, and warnings."""
    lines, outcome = _missing_code(session), session.outcome
    if outcome and (session.shows_failure or not outcome.passed):
        problem = "\n".join(outcome.problem).strip("\n").splitlines()
        for texts, first, rest in ((problem, RED, PLAIN),
                                   (outcome.warnings, YELLOW, YELLOW)):
            lines += [Line()] * bool(texts) + [
                Line(text, DIM if session.is_outdated else
                     rest if at else first) for at, text in enumerate(texts)]
    return lines


def _missing_code(session: Session) -> List[Line]:
    progress = session.progress
    labs = shlex.quote(short_path(progress.submission))
    own = {one.folder for one in progress.steps}
    lines = []
    for name in (f"{folder}/{file}" for folder in session.step.stack
                 if folder in own for file in progress.code(folder).missing):
        lines += [Line(), Line(f"{labs}/{name} is missing. Restore it from "
                               "your editor or from git.", RED)]
        if (progress.root / kit.ORIGINALS).is_file():
            lines.append(Line(
                f"To start over: tar xf {kit.ORIGINALS} -C {labs} {name}"))
    for folder in session.step.stack[:-1]:
        if folder in own and not progress.code(folder).is_started and \
                not (progress.root / "solution").is_dir():
            lines += [Line(), Line(
                f"This lab runs on your code for {folder}, which is not "
                "written yet. Write it first, or get its solution "
                "(docs/student.md).", YELLOW)]
            break
    return [] if session.is_done else lines


def verdict(session: Session) -> Line:
    """One sentence about the current task."""
    outcome = session.outcome
    if outcome and not session.is_outdated:
        if session.is_done:
            return Line(f"Done: {outcome.tally}.", GREEN)
        if not outcome.builds:
            return Line("Fix the first error above, and save.", RED)
        if not outcome.passed:
            return Line("The check could not run; see above.", RED)
        if session.shows_failure:
            return Line(f"Not yet: {outcome.tally}.", RED)
    if session.shows_failure:
        return Line("Checking your code...", BOLD)
    if not session.step.task.code:
        return Line("Do the earlier tasks of this lab first.", BOLD)
    return Line("Your turn: edit the code and save it.", BOLD)


def names(steps: List[Step]) -> str:
    more = len(steps) - _MAX_NAMES
    return ", ".join(one.id for one in steps[:_MAX_NAMES]) + \
        f" and {more} more" * (more > 0)


def milestone(session: Session) -> List[Line]:
    """What to say when the last task of a lab, or of the course, is done."""
    progress, step = session.progress, session.step
    if not session.is_done or session.job():
        return []
    lines = []
    if all(progress.verdict(one).passed for one in progress.of_lab(step)):
        lines.append(Line(
            f"This lab's code is done. Fill in labs/{step.folder}/answers.md, "
            "then run: make submission", GREEN))
    if session.following() is None:
        left = [one for one in progress.steps
                if not progress.verdict(one).passed]
        lines.append(Line(f"Only skipped tasks are left: {names(left)}."
                          if left else "You have done every task.", GREEN))
    return lines


def task_list(progress: Progress, marked: Step
              ) -> List[Tuple[Optional[Step], Line]]:
    """A line for each lab and each task."""
    lines: List[Tuple[Optional[Step], Line]] = []
    for step in progress.steps:
        if step is progress.of_lab(step)[0]:
            lines.append((None, Line(lab_title(progress, step), BOLD)))
        state = _state(progress, step)
        lines.append((step, Line(
            f"{'>' if step is marked else ' '} {state:<8} "
            f"{step.id:<16} {step.subject}",
            {"done": GREEN, "failing": RED}.get(state, PLAIN))))
    return lines


def score(session: Session) -> List[Line]:
    outcome = session.score
    if outcome is None:
        return [Line("Running all tests of this lab...")]
    if not outcome.passed:
        return list(map(Line, outcome.problem))
    return [*map(Line, outcome.table), Line(),
            Line(f"For the full report, run: grader/grade {session.step.lab}")]

"""The text of the current step, with all that a student needs to do it."""

from __future__ import annotations

import collections
import shlex
from typing import Iterator

from ..common import c_source
from ..course import contracts, guidance, kit, tasks
from ..reports.explanation import short_path
from . import hint_page, markdown, milestones, screen
from .code import skeletons
from .progress import Progress
from .route import Step
from .screen import BOLD, DIM, Line
from .session import Session

_OLDER = ("Your files are from an earlier kit, which left this code to you. "
          "Write it yourself, or copy it from the end of this page.")


def lines(session: Session, width: int) -> list[Line]:
    progress, step = session.progress, session.step
    task, readme = step.task, screen.readme(step)

    def prose(text: str) -> list[Line]:
        return [*map(Line, markdown.render(text, readme, width))] if text \
            else []

    skipped_lab_1 = not progress.code(step.stack[0]).is_started
    provided = list(_provided(progress, step))
    is_first = step in progress.steps and progress.position(step) == 1
    purpose = tasks.purpose(progress.root / readme) if is_first else ""
    lesson = prose(task.lesson if skipped_lab_1 else "")
    prefaces = [prose(purpose), prose(_chapters(progress, step)),
                prose(_opening(progress, step)), lesson,
                prose(f"{task.provided_text}\n\n{_OLDER}" if provided else "")]
    if lesson:
        prefaces.insert(0, [Line("Your task follows this lesson.", BOLD)])
    heading = [Line("Your task", BOLD)] if any(prefaces) else []
    recipe = prose(progress.recipe(step)) \
        if progress.level(step) == guidance.GUIDED else []
    blocks = [*prefaces, heading + prose(task.text),
              [Line(hint_page.RECIPE_TITLE, BOLD), *recipe] if recipe else [],
              list(_contracts(progress, step, width)),
              list(_links(progress, step)), provided]
    return [line for block in blocks if block for line in (Line(), *block)][1:]


def _chapters(progress: Progress, step: Step) -> str:
    """On the second round's first screen, its chapters with their faults."""
    in_chapters = [other for other in progress.steps
                   if other.chapter and not other.is_extra]
    if in_chapters[:1] != [step] or progress.is_staged:
        return ""
    counts = collections.Counter(
        other.chapter for other in in_chapters if other.chapter)
    return "Round 2 repairs these faults of your store:\n\n" + "\n".join(
        f"{chapter.number}. {chapter.title} ({count} steps): {chapter.fault}"
        for chapter, count in counts.items())


def _opening(progress: Progress, step: Step) -> str:
    """On a chapter's first screen, what is wrong and how to see it."""
    demo, chapter = milestones.opening(progress, step), step.chapter
    if demo is None or chapter is None:
        return ""
    return "\n".join([
        f"Chapter {chapter.number}: {chapter.title}. {chapter.fault} "
        f"{chapter.explanation}", "",
        f"To see it, press x or run `make {shlex.join(demo.args)}`, and type:",
        *(f"- {text}" for text in demo.things_to_try)])


def _provided(progress: Progress, step: Step) -> Iterator[Line]:
    """Today's code of the functions that an older file lacks."""
    for file, name in screen.outdated(progress, step):
        source = skeletons(progress.root, step.folder)[file].decode()
        function = c_source.functions_in(source)[name]
        yield Line(f"Provided code for {file}:", BOLD)
        for text in source[function.start:function.end].splitlines():
            yield Line(f"    {text}".rstrip())


def _applies(progress: Progress, step: Step, name: str,
             contract: contracts.Contract) -> bool:
    """A helper of the skeleton is no fact about another design, even if a
    header of the student's own declares the same name."""
    own = progress.root / "labs" / step.folder / contract.header
    is_own = own.is_file() and \
        contract.header not in kit.headers(progress.root, step.folder)
    return not (is_own or progress.code(step.folder).has_dropped(name))


def _contracts(progress: Progress, step: Step, width: int) -> Iterator[Line]:
    """A contract that several functions share is shown once, with them all."""
    def find(name: str) -> list[contracts.Contract]:
        found = contracts.find(progress.root, step.folder, name)
        return [found] if found and _applies(progress, step, name, found) \
            else []

    groups: dict[tuple[str, ...], contracts.Contract] = {
        one.names: one for name in step.task.uses for one in find(name)}
    if groups:
        yield Line(f"You can use ({contracts.PAGE} has more):", BOLD)
    for names, contract in groups.items():
        used = [name for name in names if name in step.task.uses]
        for one in (one for name in used for one in find(name)):
            for text in contracts.wrapped(one.declaration,
                                          width - 2).splitlines():
                yield Line(f"  {text}", screen.CYAN)
        if len(names) > 1 and all(" " in name for name in used):
            continue  # The text is about the functions that take this type.
        # The text may describe its functions in order.
        subject = f"{', '.join(names)}: " if len(used) < len(names) else ""
        for text in markdown.render(
                f"{subject}{contract.text} ({contract.header})",
                contract.page, width - 6) if contract.text else ():
            yield Line(f"      {text}")


def _links(progress: Progress, step: Step) -> Iterator[Line]:
    # A warm-up has the number 0, and needs no background.
    is_first = [one for one in progress.of_lab(step)
                if one.task.number][:1] == [step]
    page, line = tasks.place_of(progress.root / screen.readme(step), step.task)
    yield Line(
        f"Assignment: {page.relative_to(progress.root)}:{line}"
        + (" (it begins with this lab's background)" if is_first else ""),
        BOLD if is_first else DIM)
    tour = screen.tour(progress, step)
    if tour:
        yield Line(f"Tour: {tour[0]} ({short_path(tour[1])})", DIM)

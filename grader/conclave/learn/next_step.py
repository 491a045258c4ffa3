"""Chooses the next step from the itinerary and the student's progress.

A new session of `make learn`, its key n and the last line of a grade all take
their step from candidates().
"""

from __future__ import annotations

from typing import Dict, List, Optional, Sequence, Set

from . import route
from .progress import Progress
from .route import Step


def candidates(progress: Progress, current: Optional[Step] = None,
               chosen_lab: str = "") -> List[Step]:
    """The steps that may come next, in order; the first open one does. Without
    a `current` step, the student continues the work that is in progress.

    None of them runs on a lab that is not started, or is an extra that the
    student has not chosen."""
    ordered = _after(progress, current, chosen_lab) if current else \
        _resumed(progress)
    missing = _missing_labs(progress, current)
    steps = [step for step in ordered if missing.isdisjoint(step.stack[:-1])]
    if not has_extras(progress):
        return steps
    chosen = {chosen_lab, *_extras_in_progress(progress)}
    if current and current.is_extra:
        chosen.add(current.lab)
    return [step for step in steps if not step.is_extra or step.lab in chosen]


def has_extras(progress: Progress) -> bool:
    """Whether the learner chooses what follows the store (choices.py)."""
    return progress.itinerary.has_rounds and not progress.is_staged


def _missing_labs(progress: Progress, current: Optional[Step]) -> Set[str]:
    """The directories of the labs that the student has yet to start. With the
    whole solution at hand, the current step does not wait for those."""
    missing = {step.folder for step in progress.steps
               if step.id not in progress.skipped
               and not progress.code(step.folder).is_started}
    if current and (progress.root / "solution").is_dir():
        missing.difference_update(current.stack)
    return missing


def _after(progress: Progress, current: Step, chosen_lab: str) -> List[Step]:
    steps = progress.steps
    at = steps.index(current)
    later = steps[at + 1:]
    chosen = [step for step in later if step.lab == chosen_lab]
    # A stretch may have been done before the steps that later ones need.
    behind = []
    if current.round == route.SECOND_ROUND:
        stretch = progress.stretch(current)
        behind = [step for step in later if step in stretch]
        behind += steps[:steps.index(stretch[0])]
    ordered = [*chosen, *behind, *later, *steps[:at]]
    if current.is_assigned:
        ordered.sort(key=lambda step: not step.is_assigned)
    return ordered


def _resumed(progress: Progress) -> List[Step]:
    """In each round, the work that is in progress comes first."""
    last = _last_worked_on(progress)
    if last is None:
        return list(progress.steps)
    in_lab = progress.of_lab(last)
    if last.round == route.NO_ROUND:
        return sorted(progress.steps, key=lambda step: step not in in_lab)
    first = [step for step in in_lab if step.round == route.FIRST_ROUND]
    first += _begun_stretch(progress, last)
    return sorted(progress.steps, key=lambda step: (
        not step.is_assigned, step.round, step not in first))


def _extras_in_progress(progress: Progress) -> Set[str]:
    """The labs whose extra steps the student has last opened or edited."""
    last = _last_worked_on(progress)
    return {step.lab for step in progress.steps if step.is_extra and (
        step.id == progress.last_opened
        or last and step.lab == last.lab and progress.shows_work(step))}


def is_past_the_course(progress: Progress) -> bool:
    """Whether the student has opened or begun a step without points."""
    return any(step.id == progress.last_opened or
               progress.code(step.folder).has_edited(step.new_code)
               for step in progress.steps if not step.is_assigned)


def _begun_stretch(progress: Progress, of_lab: Step) -> List[Step]:
    """The stretch of a lab's next step, if the student has begun it, or has
    come to it lab by lab, as in kit 1.10."""
    step = progress.first_open(progress.of_lab(of_lab))
    if step is None:
        return []
    stretch = progress.stretch(step)
    so_far = stretch[:stretch.index(step) + 1]
    is_begun = step.id == progress.last_opened or \
        any(map(progress.shows_work, so_far))
    others = [other for other in progress.steps
              if other.chapter and other.new_code and other.lab != step.lab
              and other.id not in progress.skipped]
    below = [other for other in others if other.folder in step.stack]
    written = [other for other in others
               if progress.code(other.folder).has_edited(other.new_code)]
    return stretch if is_begun or below and below == written else []


def _last_worked_on(progress: Progress) -> Optional[Step]:
    """A step of the lab with the newest C file. But an edit below the lab that
    was last shown is a repair, unless it begins an open step."""
    first_steps: Dict[str, Step] = {}
    for step in progress.steps:
        first_steps.setdefault(step.folder, step)
    labs = [step for step in first_steps.values()
            if _is_in_progress(progress, step, list(first_steps))]
    newest = max(reversed(labs), default=None,
                 key=lambda step: progress.code(step.folder).saved_ns)
    if newest is None:
        return None
    for shown in labs:
        if progress.last_opened.startswith(f"{shown.lab}/") and \
                newest.folder in shown.stack[:-1]:
            opened = progress.first_open(progress.of_lab(newest))
            if opened is None or not progress.shows_work(opened):
                return shown
    return newest


def _is_in_progress(progress: Progress, of_lab: Step, on_route: Sequence[str]
                    ) -> bool:
    """Whether a lab shows signs of work, and has code to run on."""
    if not all(progress.code(folder).is_started for folder in of_lab.stack
               if folder in on_route):
        return False
    return progress.code(of_lab.folder).has_own_design or \
        any(map(progress.shows_work, progress.of_lab(of_lab)))

"""What the history and the route show about a student's latest edits."""

from __future__ import annotations

import contextlib
from typing import Collection, Dict, List, NamedTuple, Optional, Sequence, Set

from basics import step_names

from ..course.tasks import Task
from ..reports.explanation import FEW_SUSPECTS, short_list, short_path
from . import next_step
from .code import definitions
from .history import History
from .progress import Progress
from .route import Step

_MAX_CHANGED = 8


class Edits(NamedTuple):
    """The changes since the last "Done"."""

    functions: Sequence[str] = ()
    text: str = ""
    done: str = ""  # that step's id


def since_done(progress: Progress, history: History, step: Step) -> Edits:
    """In a step's lab, and in the labs below it."""
    with contextlib.suppress(OSError):
        last = history.last_done(step)
        changes = history.changes(last, step) if last else []
        if last and changes:
            labs = short_path(progress.submission)
            names = [name for change in changes
                     for name in change.functions or [f"{labs}/{change.name}"]]
            return Edits(
                [name for change in changes for name in change.functions],
                f"since {step_names.shown(last.step)} was done: "
                + short_list(names, _MAX_CHANGED), last.step)
    return Edits()


def latest(progress: Progress, folder: str) -> Edits:
    """Those that can affect a lab, seen from the student's place."""
    steps = [step for step in progress.steps if step.folder == folder]
    if not steps:
        return Edits()
    place = next_step.place(progress)
    return since_done(progress, History(progress),
                      place if folder in place.stack else steps[0])


def has_passed(progress: Progress, step: Step) -> bool:
    return progress.verdict(step).has_ever_passed or \
        History(progress).has_reached(step)


def purpose(progress: Progress, edits: Edits, lead: Task,
            suspects: Sequence[str]) -> Optional[Step]:
    """The step whose edits probably broke a check that has passed. That is the
    step after the last "Done", unless an edit that does not belong to it is in
    a function of `lead`, or in a suspect."""
    ids = [step.id for step in progress.steps]
    if edits.done not in ids:
        return None
    end = ids.index(edits.done) + 1
    last = max(end, ids.index(next_step.place(progress).id))
    new, others = None, set(edits.functions)
    for step in progress.steps[end:last + 1]:
        own = _functions(progress, step).intersection(edits.functions)
        if own:
            new, others = step, others - own
    likely = [name for name in suspects[:FEW_SUSPECTS] if name in others]
    earlier = sorted(reversed(progress.steps[:end]),
                     key=lambda step: step.id != lead.id)
    if earlier[0].id == lead.id and others & _functions(progress, earlier[0]):
        return earlier[0]
    for name in likely if new else [*likely, *sorted(others)]:
        for step in earlier:
            if name in _functions(progress, step):
                return step
    return new


def _functions(progress: Progress, step: Step) -> Set[str]:
    """Those that a step lists, and their helpers that no step lists."""
    bodies: Dict[str, str] = {}
    for content in progress.code(step.folder).files.values():
        bodies.update(definitions(content))
    listed = {name for other in progress.of_lab(step)
              for _, name in other.task.code}
    found = [name for _, name in step.task.code]
    for name in found:
        found += bodies.keys() & set(bodies.get(name, "").split()) \
            - listed - set(found)
    return set(found)


def untouched(progress: Progress, steps: Sequence[Step], begun: Collection[str]
              ) -> List[str]:
    """The step of a lab that follows those that are `begun`, if the history or
    the route shows that the student has not come to it."""
    later: List[Step] = []
    for step in steps:
        later = [] if step.id in begun else [*later, step]
    history = History(progress)
    written = steps[:len(steps) - len(later)]
    with contextlib.suppress(OSError):
        return [step.id for step in later if step.task.code and (
            _is_just_reached(progress, history, step)
            or _is_far_ahead(progress, history, step, written))]
    return []


def _is_just_reached(progress: Progress, history: History, step: Step) -> bool:
    """Whether the last edit was made for the previous step, which is done. A
    single checkpoint proves nothing, because it may hold later steps' code."""
    earlier = progress.steps[:progress.steps.index(step)]
    with_code = [at for at, other in enumerate(earlier) if other.task.code]
    if len(with_code) < 2:
        return False
    start, previous = with_code[-2:]
    saved = history.store.intact()
    after = {other.id for other in earlier[previous:]}
    done = [point for point in saved if point.is_done and point.step in after]
    if not done or history.edited(done[-1], step.folder):
        return False
    before = {other.id for other in earlier[start:previous + 1]}
    return any(history.edited(point, earlier[previous].folder)
               for point in saved if point.step in before)


def _is_far_ahead(progress: Progress, history: History, step: Step,
                  written: Sequence[Step]) -> bool:
    """Whether the route leaves the lab before this step, for steps that are
    not written, and its functions are as they were at the last "Done"."""
    stretch = progress.stretch(step)
    if not written or step is not stretch[0]:
        return False
    unwritten = next((
        at for at, other in enumerate(progress.steps)
        if other.lab != step.lab and other.id not in progress.skipped
        and not progress.verdict(other).passed
        and (progress.is_unwritten(other)
             or not progress.code(other.folder).is_started)), -1)
    index = progress.steps.index
    if not index(written[-1]) < unwritten < index(step):
        return False
    done = [point for point in history.store.intact() if point.is_done][-1:]
    own = _functions(progress, step)
    return any(own.isdisjoint(history.edited(point, step.folder))
               for point in done)

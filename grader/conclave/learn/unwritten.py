"""Finds the steps of a lab that a student has not begun.

Steps are written in order, so they are those after the last step that shows
work: an edited new function, or a check that has passed. One of them must
also give evidence that the lab is unfinished, such as a stub. A step that only
extends a function gives none. If it fails first, its failure is shown.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Collection, Dict, List, Optional, Sequence

from ..course import tasks
from ..course.results import LabResult, Run
from ..course.tasks import Task
from ..explain import telling
from ..locate import failure_lead


def assess(lab: LabResult, begun: Collection[str], untouched: Collection[str],
           is_final: bool) -> LabResult:
    """The ids in `begun` show work, and those in `untouched` show none. Until
    `is_final`, no verdict counts, and only skipped steps' tests are marked."""
    steps = telling.required_steps(lab)
    failed = _first_failed(lab, steps) if is_final else None
    passed = _passed_before(lab, steps, failed) if failed else []
    later: List[Task] = []
    for step in steps:
        later = [] if step in passed or step.id in begun else [*later, step]
    if not lab.is_begun:
        later = steps
    evidence = next((at for at, step in enumerate(later)
                     if not lab.is_begun or step.id in untouched), None)
    doubtful = ""
    if failed and failed in later[:evidence]:
        later = later[later.index(failed) + 1:]
        if evidence is not None and failed.code:  # Some steps only test.
            doubtful = failed.label
    if evidence is None:
        later = []
    else:  # A course may grade optional steps, which come last.
        every = tasks.of_lab(telling.assignment(lab).parent)
        later = later + [step for step in every
                         if step.optional and step.id not in begun]
    labels = [*lab.skipped_steps, *(step.label for step in later)]
    waiting = labels if is_final else lab.skipped_steps
    return replace(lab, unwritten_steps=labels, doubtful_step=doubtful,
                   runs=[_marked(lab, run, waiting) for run in lab.runs])


def _first_failed(lab: LabResult, steps: Sequence[Task]) -> Optional[Task]:
    failed = {failure_lead.check_of(lab, test)
              for test in telling.public_failures(lab)}
    return next((step for step in steps if step in failed), None)


def _passed_before(lab: LabResult, steps: Sequence[Task], failed: Task
                   ) -> List[Task]:
    """Also `failed` if most of its tests pass, because a design need not use
    every function of the skeleton."""
    verdicts: Dict[Optional[Task], List[bool]] = {}
    for test in lab.counted.tests:
        if not test.hidden:
            check = failure_lead.check_of(lab, test)
            verdicts.setdefault(check, []).append(test.passed)
    found = [step for step in steps[:steps.index(failed)]
             if lab.is_checked or all(verdicts.get(step, [False]))]
    own = verdicts.get(failed, [])
    if failed.new_code and own.count(True) > max(own.count(False), 1):
        found.append(failed)
    return found


def _marked(lab: LabResult, run: Run, labels: Collection[str]) -> Run:
    waiting = set()
    for test in run.with_check:
        step = failure_lead.check_of(lab, test)
        if step and step.label in labels and test.counts:
            waiting.add(test.name)
    return run.map(lambda test: test.but(unwritten=not test.passed and (
        test.name in waiting or test.needs in waiting)))

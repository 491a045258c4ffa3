"""Finds the functions that a student need not have written for some tests."""

from __future__ import annotations

import pathlib
from typing import Sequence, Set

from . import tasks
from .spec import Test


def functions(labs: Sequence[pathlib.Path], tests: Sequence[Test]) -> Set[str]:
    """Those of the steps after the tests' steps, and of the earlier labs'
    second rounds. `labs` are a node's directories, with the tests' lab last.
    """
    *earlier_labs, own = labs
    checked = [tasks.step_of(own, test) for test in tests]
    later = of_second_rounds(earlier_labs)
    for task in reversed(tasks.of_lab(own)):
        if task in checked:
            break
        later.update(function for _, function in task.new_code)
    return later


def of_second_rounds(labs: Sequence[pathlib.Path]) -> Set[str]:
    """The functions that a first working cluster does not need."""
    found: Set[str] = set()
    for lab in labs:
        for task in tasks.of_lab(lab):
            if task.is_deferred or task.optional:
                found.update(function for _, function in task.new_code)
    return found

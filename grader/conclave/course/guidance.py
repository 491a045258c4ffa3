"""How much help a lab gives. Tests and points are the same at each level.

    guided   a step shows its goal and its recipe at once
    goals    a step shows its goal; hints and the recipe come on request
    open     only goals: there are no hints, in steps or in reports

The course file sets the level with the key `guidance`, in [course] or in a
lab's section. Packages, workspaces and autograders carry it in their own
course file.
"""

from __future__ import annotations

import pathlib

from basics.lab_names import name_of

from . import course_file
from .course_file import CourseFile
from .key_types import GUIDANCE_LEVELS

GUIDED, GOALS, OPEN = LEVELS = GUIDANCE_LEVELS


def level(root: pathlib.Path, plan: CourseFile | None, folder: str) -> str:
    """Returns the level of the lab in labs/FOLDER, such as "2-election".
    Without a plan, reads the course file of the kit at `root`."""
    return (plan or course_file.find(root)).guidance_of(
        name_of(folder))

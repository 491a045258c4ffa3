"""The reference's nodes, where they meet those of a submission in one cluster.

Each author has a Builder, and so a folder, of its own: a Builder keeps one
program for each name.
"""

from __future__ import annotations

import pathlib
from typing import Mapping, Sequence

from ..common.failure import GraderError
from ..course.results import OWN
from ..course.spec import Lab, Test
from .build import Builder, NotBuilt
from .submission import Submission


def build(beside: Builder, lab: Lab, labs: Mapping[str, Lab],
          tests: Sequence[Test], worlds: Sequence[str]
          ) -> dict[str, pathlib.Path]:
    """The reference's node for each world, if some test has guests. beside:
    who builds the submission. GraderError."""
    if not any(test.guests for test in tests):
        return {}
    solution = beside.root / "solution"
    if not solution.is_dir():
        raise GraderError(f"hidden tests of {lab.title} need the reference "
                          "solution, but solution/ is missing")
    folder = beside.run / "reference"
    folder.mkdir(exist_ok=True)
    try:
        return Builder(beside.root, folder).node(
            lab, labs, Submission(solution, beside.root, list(labs.values()),
                                  [lab.name]), OWN, worlds)
    except NotBuilt as error:
        raise GraderError("the reference solution does not build: "
                          f"{error.messages}") \
            from error

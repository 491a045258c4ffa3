"""Builds what a lab's later checks need, while the student reads a task.

A failure is not reported here: the check that needs the file will report it.
"""

from __future__ import annotations

import contextlib
import os
import pathlib
import signal
import tempfile
from typing import Callable

from ..common import switches
from ..course import discover, trust
from ..course.results import ON_REFERENCE, OWN
from ..course.spec import SIM
from ..diagnosis import valgrind
from ..submissions import reference
from ..submissions.build import Builder
from ..submissions.memcheck import ASAN, VALGRIND, MemcheckBuild, Unavailable
from ..submissions.submission import Submission

_NICENESS = 10  # The student's editor comes first.


def build(root: pathlib.Path, directory: pathlib.Path, name: str,
          on_step: Callable[[str], None]) -> None:
    """The simulator, the lab's node, and their memory-checking builds."""
    if trust.is_untrusted(directory):
        return  # Its checks compile it in the sandbox.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.nice(_NICENESS)
    labs = {one.lab.name: one.lab
            for one in discover.load_all(root / "labs", [name])}
    stack = ON_REFERENCE if any(reference.is_supplied(root, labs[one].folder)
                                for one in labs[name].stages[:-1]) else OWN
    with tempfile.TemporaryDirectory(prefix="cv-run-") as run:
        builder = Builder(root, pathlib.Path(run),
                          lambda step: on_step(f"building: {step}"))
        simulator = builder.tools([SIM])[SIM]
        builder.node(labs[name], labs, Submission(
            directory, root, list(labs.values()), [name]), stack, [SIM])
        if not switches.is_on(switches.MEMORY_CHECKS):
            return
        node = MemcheckBuild(builder, builder.recipes[name, stack], simulator)
        for tool in [ASAN] + ([VALGRIND] if valgrind.is_installed() else []):
            with contextlib.suppress(Unavailable):
                node.make(tool)

"""Decides whose code may run with the user's own permissions.

Every command that takes a submission asks here, and then either uses a strong
sandbox or refuses. `TRUST=1` on make's command line sets VARIABLE, which also
reaches the commands that this one starts.
"""

from __future__ import annotations

import os
from pathlib import Path

from basics import privacy

from ..common import archive
from ..common.failure import GraderError
from . import course_file

VARIABLE = "CONCLAVE_TRUST"


def is_untrusted(path: Path) -> bool:
    """Whether a directory or a file counts as a student's upload."""
    if os.environ.get(VARIABLE) == "1":
        return False
    real = path.resolve()
    if archive.is_untrusted(real) or _is_in_results(real):
        return True
    has_solutions = (
        privacy.IS_STAFF_KIT and (privacy.ROOT / "solution").is_dir()
    )
    if not has_solutions or _is_the_kits(real):
        return False
    return course_file.location(privacy.ROOT) is not None


def require(path: Path) -> None:
    """For a command that has no sandbox. Raises GraderError."""
    if is_untrusted(path):
        raise refusal(
            path, "this command has none; make grade and make learn do"
        )


def refusal(path: Path, why_no_sandbox: str) -> GraderError:
    return GraderError(
        f"{path} may be a student's code, which runs only in a sandbox "
        f"({why_no_sandbox}). If you trust the code, add TRUST=1 to the make "
        f"command, or set {VARIABLE}=1. See docs/sandbox.md"
    )


def _is_in_results(path: Path) -> bool:
    """`grade-class --one` writes a result, but no record of a class."""
    for directory in path, *path.parents:
        if directory.parent.name == "students" and os.path.isfile(
            directory / "result.json"
        ):
            return True
    return privacy.record_of(path) is not None


def _is_the_kits(path: Path) -> bool:
    """Whether it is labs/ or solution/, a lab there, or a file of that lab."""
    if path.is_file():
        path = path.parent
    if (privacy.ROOT / "labs" / path.name / "README.md").is_file():
        path = path.parent
    return path in (
        (privacy.ROOT / "labs").resolve(),
        (privacy.ROOT / "solution").resolve(),
    )

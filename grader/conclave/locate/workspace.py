"""Where a student's files are, and which labs are not started."""

from __future__ import annotations

import pathlib
import shlex
from dataclasses import dataclass, field
from typing import Mapping, Sequence

from ..common import archive
from ..course.kit_account import shown as short_path
from ..course.results import LabResult
from ..course.spec import Lab
from ..explain.telling import ROOT, did_fail


@dataclass(frozen=True)
class Workspace:
    """What a report knows about the student's files."""

    submission: pathlib.Path | None = None
    pages: pathlib.Path | None = None  # where timeline pages were written
    # Lab name -> the earlier labs that it needs and that are not started.
    unwritten: Mapping[str, Sequence[Lab]] = field(default_factory=dict)

    @property
    def learn_command(self) -> str:
        """Empty for an archive, and for a node in another language."""
        if self.submission is None or archive.is_untrusted(self.submission):
            return ""
        if self.submission == ROOT / "labs":
            return "make learn"
        path = shlex.quote(short_path(self.submission))
        return f"make learn SUBMISSION={path}"

    def blocks(self, lab: LabResult) -> bool:
        """Whether a lab cannot pass because an earlier lab is not started."""
        return bool(self.unwritten.get(lab.name)) and not lab.score and \
            any(map(did_fail, lab.counted.tests))

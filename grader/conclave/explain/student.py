"""What a grade may know about a student besides the verdicts."""

from __future__ import annotations

from typing import Collection

from ..course.results import LabResult
from ..course.spec import Lab


class Student:
    """This one knows nothing. learn/guide.py reads the code and the
    history."""

    is_local = False  # The student runs the grade, and sees all of its tests.
    whole_labs: Collection[str] = ()  # A named test is always explained.

    def is_unfinished(self, lab: Lab) -> bool:
        """Whether the failures of a lab's later steps may be left out."""
        return False

    def assess(self, lab: LabResult, is_final: bool = True) -> LabResult:
        """Finds the steps that are not begun, and if `is_final`, marks their
        failed tests."""
        return lab

    def changed(self, lab: LabResult) -> Collection[str]:
        """The functions that were edited since the last "Done"."""
        return ()

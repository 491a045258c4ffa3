"""Loads every test that a local grade knows."""

from __future__ import annotations

import pathlib
from dataclasses import replace
from typing import List, Optional

from ..course import course_file, discover
from ..course.itinerary import Itinerary
from .mine import with_own_tests


def load(root: pathlib.Path,
         kit: Optional[str] = None) -> List[discover.Course]:
    """The labs' tests, the course's and the student's own. `kit` overrides the
    course file's. Raises BadOwnTest, BadOfficial and GraderError."""
    plan = course_file.find(root)
    plan = replace(plan, kit=kit or plan.kit)
    return with_own_tests(root, Itinerary(root, plan).runnable)

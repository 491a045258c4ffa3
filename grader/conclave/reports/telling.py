"""Of the tests that did not pass, the one that explains most.

A crash names its line. A test that checks the cause of other failures comes
before its symptoms (symptom_of).

A test of a file that nobody has begun says that alone.
One that names what went wrong says more than one that waited in vain; and an
earlier test says it with less around it, for a lab's tests stand in the order
of its assignment. Where that is not so, a test names those that say more
(behind).

If no test of some task passes, the student is probably working on that task,
so the tests of later tasks come last.
"""

from __future__ import annotations

import pathlib
import re
from typing import Dict, Optional, Sequence, Tuple

from ..common.failure import CRASHED, NOT_RUN, TIMEOUT
from ..course import tasks
from ..course.results import LabResult, TestResult

ROOT = pathlib.Path(__file__).resolve().parents[3]
_IN_VAIN = ("progress", "calm", "served", "commits", "member")
# rules of explorations that only say what has not come
# The header that says what a test demands.
_HEADER = re.compile(r"\blabs/[\w-]+/(\w+)\.h\b")


def most_telling(lab: LabResult) -> Optional[TestResult]:
    """The one to be explained at length, of those that ran and failed."""
    tests = [one for one in lab.counted.tests if one.was_run and did_fail(one)]
    if not tests:
        return None
    failed = {one.name for one in tests}
    causes = {one.symptom_of for one in tests}
    ranks = _task_ranks(lab)
    passed = {ranks[one.name] for one in lab.counted.tests if one.passed}
    current = min({ranks[one.name] for one in tests} - passed,
                  default=max(ranks.values()))
    # These may fail only because a later task is not done.
    later = {name for task in tasks.sections(assignment(lab))
             for name in task.later}
    return min(tests, key=lambda one: (
        not one.counts, one.status != CRASHED, ranks[one.name] > current,
        one.name not in causes, one.name in later,
        *_says_little(one, lab.untouched), not failed.isdisjoint(one.behind)))


def did_fail(test: TestResult) -> bool:
    return not (test.passed or test.status == NOT_RUN or test.lacked)


def assignment(lab: LabResult) -> pathlib.Path:
    return ROOT / "labs" / lab.folder / "README.md"


def _task_ranks(lab: LabResult) -> Dict[str, int]:
    """Maps each test to the position of its task in the assignment."""
    sections = tasks.sections(assignment(lab))
    return {test.name: next((rank for rank, one in enumerate(sections)
                             if one.selects(test.name, test.part)),
                            len(sections))
            for test in lab.counted.tests}


def _says_little(test: TestResult, untouched: Sequence[str]
                 ) -> Tuple[bool, ...]:
    """What sorts a test behind others; of equals the first stays first."""
    about = _HEADER.search(test.rule)
    to_do = about is not None and f"{about[1]}.c" in untouched
    waited = (test.status == TIMEOUT or test.broken in _IN_VAIN
              or test.observed.startswith("no progress"))
    return to_do, waited

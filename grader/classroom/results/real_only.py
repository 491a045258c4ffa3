"""Finds the points that were lost only with real processes.

The simulator repeats a run exactly. Real processes do not, so faulty code may
pass such a test the next time.
"""

from __future__ import annotations


from adapters.shown import NOT_BUILT, PASSED, Result, Test
from conclave.course import scoring
from conclave.course.spec import REAL, SIM

REMARK = "failed only with real processes, so a rerun may differ"


def applies(test: Test) -> bool:
    """Whether real processes gave a worse verdict than the simulator."""
    if test.get("world") != REAL or \
            test["status"] in (PASSED, NOT_BUILT, *scoring.UNCOUNTED):
        return False
    return SIM in test.get("worlds", {}) or bool(test.get("was_run", True))


def _as_simulated(test: Test) -> Test:
    """A test uses real processes only after its checks pass in the simulator,
    where it may still have violated a rule."""
    if not applies(test):
        return test
    status = test.get("worlds", {}).get(SIM, {}).get("status", PASSED)
    return {**test, "status": status, "held": status != PASSED}


def sentence(result: Result) -> str | None:
    """What the grader's score lacks because of such tests, if anything."""
    points = 0.0
    names = []
    for lab in result.get("labs", ()):
        tests = [*lab["tests"], *lab.get("other_tests", ())]
        if not any(map(applies, tests)):
            continue
        better = scoring.scored(lab, map(_as_simulated, tests))
        points += better["score"] - scoring.scored(lab, tests)["score"]
        names += [test["name"] for test in tests if applies(test)
                  and test.get("stack", scoring.OWN) == better["counted"]]
    if points <= 0:
        return None
    return (f"lost {points:g} point{'' if points == 1 else 's'} only with "
            f"real processes, so a rerun may differ: {', '.join(names)}")

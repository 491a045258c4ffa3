"""Compares the CPU time of self-test files with the time that they state.

    SLOW = 90    takes about 90 CPU seconds, and `make test` leaves it out
    QUICK = 30   takes about 30, but `make test` must run it

A file with neither line takes less than QUICK_LIMIT_S. The seconds are those
of a machine on which slowness() is 1. A run records the time of each file that
passes, and `make test-costs` runs this module to write them into the files.
"""

import json
import os
import pathlib
import re
import statistics
import sys
import time
from typing import NamedTuple, Sequence

SELFTEST = pathlib.Path(__file__).resolve().parents[1]
RECORD = SELFTEST.parents[1] / (os.environ.get("BUILD") or "build") \
    / "test-costs.json"
STATEMENT = re.compile(r"^(SLOW|QUICK) = ([1-9]\d*)", re.M)
# It takes 0.023 s on two busy cores of a 2.0 GHz Xeon, with Python 3.11.
YARDSTICK_S = 0.020

QUICK_LIMIT_S = 3
FAR_MORE = 2  # a factor
MIN_COMPARED = 5  # Fewer files say too little about the machine's speed.


class Cost(NamedTuple):
    name: str
    stated_s: int
    measured_s: float

    @property
    def ratio(self) -> float:
        return self.measured_s / self.stated_s


def stated_s(path: pathlib.Path) -> int:
    found = STATEMENT.search(path.read_text(encoding="utf-8"))
    return int(found[2]) if found else QUICK_LIMIT_S


def slowness() -> float:
    """Times a fixed piece of work that uses none of the kit's code, so that a
    slower kit is not taken for a slower machine."""
    started_s = time.process_time()
    words = {f"word {number * 7919 % 10007}": number for number in range(8000)}
    json.loads(json.dumps(sorted(words.items())))
    return (time.process_time() - started_s) / YARDSTICK_S


def recorded() -> dict[str, float]:
    return json.loads(RECORD.read_text()) if RECORD.exists() else {}


def record(measured_s: dict[str, float], slownesses: Sequence[float]) -> None:
    """Adds a run's CPU times, by file name, to those of earlier runs."""
    if measured_s:
        factor = statistics.median(slownesses)
        scaled = {name: cpu_s / factor for name, cpu_s in measured_s.items()}
        RECORD.parent.mkdir(parents=True, exist_ok=True)
        RECORD.write_text(json.dumps({**recorded(), **scaled}, indent=0))


def notes(costs: Sequence[Cost]) -> list[str]:
    """A sentence for each file that exceeds its stated time by far more than
    the others do. A slow machine makes all files slow, and causes no note."""
    if len(costs) < MIN_COMPARED:
        return []
    worst_first = sorted(costs, key=lambda cost: cost.ratio, reverse=True)
    # Most quick files stay far below their limit, so the median is too low.
    usual_ratio = worst_first[len(costs) // 4].ratio
    limit = FAR_MORE * max(usual_ratio, 1)
    return [f"{cost.name} took {cost.measured_s:.0f} s of CPU time instead of "
            f"{cost.stated_s} s; make it faster, or state its time in SLOW"
            for cost in worst_first if cost.ratio > limit]


def rewrite() -> None:
    """Corrects the stated times, and names files that need to state one."""
    costs = recorded()
    if not costs:
        sys.exit("No run has been recorded. First run .ci/run, or "
                 "`make test` and `make test ARGS=--slow`.")
    for path in sorted(SELFTEST.glob("*/test_*.py")):
        if path.name not in costs:
            continue
        seconds = max(1, round(costs[path.name]))
        text = path.read_text(encoding="utf-8")
        if STATEMENT.search(text):
            path.write_text(STATEMENT.sub(rf"\1 = {seconds}", text, count=1),
                            encoding="utf-8")
        elif seconds > FAR_MORE * QUICK_LIMIT_S:
            print(f"{path.name} takes {seconds} s; make it faster, or add "
                  f"the line SLOW = {seconds}")
    print(f"The {len(costs)} recorded files take {sum(costs.values()):.0f} s.")


if __name__ == "__main__":
    rewrite()

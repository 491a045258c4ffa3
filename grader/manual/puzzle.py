"""The README's puzzle, as `make learn` offers it."""

from __future__ import annotations

import pathlib
import tempfile

from conclave.learn import puzzles
from conclave.playground.runner import Runner
from conclave.puzzles import catalog

ROOT = pathlib.Path(__file__).resolve().parents[2]
_NAME = "lost-write"  # Its line gives no solution away.


def screen(_: str, __: str) -> str:
    """The reference solution plays the part of the student's code."""
    with tempfile.TemporaryDirectory() as scratch:
        change = Runner(ROOT, ROOT / "solution",
                        pathlib.Path(scratch)).change(_NAME)
    place = "labs/" + change.place.rpartition("solution/")[2]
    lines = [*puzzles.offer(catalog.puzzles()[_NAME],
                            change._replace(place=place)._asdict()),
             puzzles.INVITATION]
    return "```text\n" + "".join(f"{one.text}\n" for one in lines) + "```\n"

"""RESULTS/posting-options.json: the options of the last posting.

Each is stored with the course file's value at that time. It holds until a
command gives another value, or the course file's changes.
"""

from __future__ import annotations

import argparse
import shlex
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Mapping

from ..marks.scaling import Request
from ..options import NO_GRADE
from ..results import store

_NAME = "posting-options.json"


@dataclass(frozen=True)
class PostingOptions:
    course: Request
    given: Mapping[str, Any]
    earlier: Mapping[str, Any]  # those that this command omits

    def request(self) -> Request:
        return replace(self.course, **self.earlier, **self.given)

    def notes(self) -> list[str]:
        if not self.earlier:
            return []
        return [f"Posting with {shlex.join(as_words(self.earlier))}, as the "
                "last time"]

    def save(self, results: Path) -> None:
        stored = {}
        for name, value in {**self.earlier, **self.given}.items():
            course = getattr(self.course, name)
            if value != course:
                stored[name] = {"value": value, "course": course}
        if stored:
            store.write_json(results / _NAME, stored)
        else:
            (results / _NAME).unlink(missing_ok=True)


def read(options: argparse.Namespace, results: Path, course: Request
         ) -> PostingOptions:
    """Raises Trouble."""
    stored = store.read_json(results / _NAME) or {}
    given, earlier = {}, {}
    for name, of_course in asdict(course).items():
        value = getattr(options, name, None)
        if value is not None:
            is_none = name == "missing" and value == NO_GRADE
            given[name] = None if is_none else value
        elif name in stored and stored[name]["course"] == of_course:
            earlier[name] = stored[name]["value"]
    return PostingOptions(course, given, earlier)


def as_words(values: Mapping[str, Any]) -> list[str]:
    """The command line that gives these values."""
    words = []
    for name, value in values.items():
        if isinstance(value, bool):
            words.append(f"--{name}" if value else f"--no-{name}")
        else:
            words += [f"--{name}", NO_GRADE if value is None else str(value)]
    return words

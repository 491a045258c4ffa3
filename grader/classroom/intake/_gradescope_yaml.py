"""Reads the submission_metadata.yml of Gradescope's export.

    submission_12:              the directory with the files
      :submitters:
      - :name: Ann Alder
        :sid: '41001'
        :email: ann@example.edu
      :created_at: 2026-10-09 10:00:00.000000000 Z
      :history:                 the other attempts, without their files
      - :id: 11
        :created_at: 2026-10-01 10:00:00.000000000 Z
        :submitters: ...        optional

This small part of YAML is enough. All other keys are skipped.
"""

from __future__ import annotations

import datetime
import pathlib
import re
from dataclasses import dataclass, field
from typing import Dict, Iterator, List, Optional

from conclave.common import times

from ..common.trouble import Trouble

METADATA = "submission_metadata.yml"
MAX_METADATA_BYTES = 256 << 20  # It has every autograder's output.
_LINE = re.compile(r"(?P<indent> *)(?P<item>- )?:?(?P<key>[^\s:]+):"
                   r"(?: +(?P<value>.*))?")


@dataclass
class Submission:
    name: str = ""  # "" for an entry of a history that has no id
    when: str = ""  # ISO
    submitters: List[Dict[str, str]] = field(default_factory=list)
    history: Optional[List[Submission]] = None  # None if the export has none


def read(path: pathlib.Path) -> List[Submission]:
    """The submissions that have submitters. Raises Trouble."""
    found: List[Submission] = []
    keys: List[str] = []  # from the outermost mapping to the current one
    for line in _lines(path):
        match = _LINE.fullmatch(line.rstrip())
        if match is None:
            continue
        depth = len(match["indent"]) // 2 + bool(match["item"])
        if depth > len(keys):  # inside text, or below a key that was skipped
            continue
        keys[depth:] = [match["key"]]
        value = (match["value"] or "").strip().strip("'\"")
        if depth == 0:
            found.append(Submission(match["key"]))
        else:
            _store(found[-1], keys[1:], value, bool(match["item"]), path)
    return [submission for submission in found if submission.submitters]


def _store(submission: Submission, keys: List[str], value: str,
           starts_item: bool, path: pathlib.Path) -> None:
    """Stores one value. `keys` lead from the submission to it."""
    if keys == ["created_at"]:
        is_known = value and not value.startswith("*")  # an alias
        submission.when = _iso(value, path) if is_known else ""
    elif keys == ["id"] and not submission.name:
        submission.name = f"submission_{value}"
    elif keys == ["history"]:
        submission.history = []
    elif keys[0] == "submitters" and len(keys) == 2:
        if starts_item:
            submission.submitters.append({})
        if submission.submitters:
            submission.submitters[-1][keys[1]] = value
    elif keys[0] == "history" and submission.history is not None:
        if starts_item and len(keys) == 2:
            submission.history.append(Submission())
        if submission.history:
            _store(submission.history[-1], keys[1:], value, starts_item, path)


def _lines(path: pathlib.Path) -> Iterator[str]:
    """The lines that can name a submission, its students or its time."""
    if path.stat().st_size > MAX_METADATA_BYTES:
        raise Trouble(f"{path} is larger than {MAX_METADATA_BYTES >> 20} MiB; "
                      "export the class in several parts")
    with open(path, encoding="utf-8-sig", errors="replace") as file:
        yield from (line[:1000] for line in file
                    if ":" in line and not line.startswith(" " * 8))


def _iso(text: str, path: pathlib.Path) -> str:
    """Converts "2026-10-01 21:59:12.123456789 Z". Raises Trouble."""
    try:
        return times.earliest(times.read(re.sub(r"^&\w+ ", "", text)),
                              datetime.timezone.utc).isoformat()
    except times.BadTime as error:
        raise Trouble(f"{path}: {error}") from None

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

This small part of YAML is enough. Any indentation is read, and all other keys
are skipped.
"""

from __future__ import annotations

import datetime
import pathlib
import re
from dataclasses import dataclass, field
from typing import Dict, Iterator, List, Optional, Tuple

from conclave.common import times

from ..common.trouble import Trouble

METADATA = "submission_metadata.yml"
MAX_METADATA_BYTES = 256 << 20  # It has every autograder's output.
_LINE = re.compile(r"(?P<indent> *(?P<item>- +)?)['\"]?:?(?P<key>[^\s:#'\"]+)"
                   r"['\"]?:(?: +(?P<value>.*))?")
_CONTAINERS = "submitters", "history"  # Only these keys have keys below them.


@dataclass
class Submission:
    name: str = ""  # "" for an entry of a history that has no id
    when: str = ""  # ISO
    submitters: List[Dict[str, str]] = field(default_factory=list)
    history: Optional[List[Submission]] = None  # None if the export has none


def read(path: pathlib.Path) -> List[Submission]:
    """The submissions that have submitters. Raises Trouble."""
    found: List[Submission] = []
    for keys, value, starts_item in _values(path):
        if len(keys) == 1:
            found.append(Submission(keys[0]))
            continue
        try:
            _store(found[-1], keys[1:], value, starts_item)
        except times.BadTime as error:
            if keys[1] != "history":  # There, the time remains unknown.
                raise Trouble(f"{path}: {error}") from None
    return [submission for submission in found if submission.submitters]


def _values(path: pathlib.Path) -> Iterator[Tuple[List[str], str, bool]]:
    """For each key: the keys that lead to it, from the outermost; its value;
    and whether it starts an item of a list."""
    keys: List[str] = []
    columns: List[int] = []  # where each of these keys starts
    skipped_below = ""  # the indentation of the lines that can be skipped
    follows_dash = False
    for line in _lines(path):
        if skipped_below and line.startswith(skipped_below):
            follows_dash = False
            continue
        match = _LINE.fullmatch(line[:1000].rstrip())
        if match is None:
            follows_dash = line.strip() == "-"
            continue
        column = len(match["indent"])
        # A list need not be indented, so its dash counts as a blank.
        start = match.start("item") + 1 if match["item"] else column
        if skipped_below and start > columns[-1]:
            continue
        while columns and columns[-1] >= start:
            del columns[-1], keys[-1]
        keys.append(match["key"])
        columns.append(column)
        has_keys = len(keys) == 1 or keys[-1] in _CONTAINERS
        skipped_below = "" if has_keys else " " * (column + 1)
        yield (keys, (match["value"] or "").strip().strip("'\""),
               follows_dash or bool(match["item"]))
        follows_dash = False


def _store(submission: Submission, keys: List[str], value: str,
           starts_item: bool) -> None:
    """Stores one value. `keys` lead from the submission to it. Raises
    BadTime."""
    if keys == ["created_at"]:
        is_known = value and not value.startswith("*")  # an alias
        submission.when = _iso(value) if is_known else ""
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
            _store(submission.history[-1], keys[1:], value, starts_item)


def _lines(path: pathlib.Path) -> Iterator[str]:
    if path.stat().st_size > MAX_METADATA_BYTES:
        raise Trouble(f"{path} is larger than {MAX_METADATA_BYTES >> 20} MiB; "
                      "export the class in several parts")
    with open(path, encoding="utf-8-sig", errors="replace") as file:
        yield from file


def _iso(text: str) -> str:
    """Converts "2026-10-01 21:59:12.123456789 Z". Raises BadTime."""
    return times.earliest(times.read(re.sub(r"^&\w+ ", "", text)),
                          datetime.timezone.utc).isoformat()

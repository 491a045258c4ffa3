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

Most of the file is the autograders' output. yaml.load() would keep all of that
in memory, so this module takes what it needs from the parser's events.
"""

from __future__ import annotations

import datetime
import pathlib
from dataclasses import dataclass
from typing import Any, Iterator

from basics import text
from conclave.common import times

from ..common.trouble import Trouble

METADATA = "submission_metadata.yml"
MAX_METADATA_BYTES = 256 << 20
NEEDS_PYYAML = ("needs the Python package PyYAML; install python3-yaml, or "
                "run: python3 -m pip install PyYAML")


@dataclass
class Submission:
    name: str  # "" for an entry of a history that has no id
    when: str  # ISO
    submitters: list[dict[str, str]]
    history: list[Submission] | None = None  # None if the export has none


def read(path: pathlib.Path) -> list[Submission]:
    """The submissions that have submitters. Raises Trouble."""
    try:
        import yaml  # type: ignore[import]
    except ImportError:
        raise Trouble(f"Gradescope's export {NEEDS_PYYAML}") from None
    if path.stat().st_size > MAX_METADATA_BYTES:
        raise Trouble(f"{path} is larger than {MAX_METADATA_BYTES >> 20} MiB; "
                      "export the class in several parts")
    try:
        events = yaml.parse(text.decode(path.read_bytes(), "the file"),
                            getattr(yaml, "CBaseLoader", yaml.BaseLoader))
        found = []
        for event in events:
            if isinstance(event, yaml.MappingStartEvent):
                members = _members(events, {})
                found += [_submission(name, fields) for name, fields
                          in zip(members, members) if fields.get("submitters")]
            elif isinstance(event, yaml.NodeEvent):
                raise yaml.YAMLError("it does not list submissions")
        return found
    except (text.NotText, times.BadTime) as error:
        raise Trouble(f"{path}: {error}") from None
    except (yaml.YAMLError, RecursionError, AttributeError, KeyError) as error:
        raise Trouble(f"{path} is damaged ({' '.join(str(error).split())}); "
                      "export the submissions again") from None


def _value(event: Any, events: Iterator[Any], anchors: dict[str, Any]) -> Any:
    """The text, list or mapping that starts with `event`, without results."""
    kind = type(event).__name__
    if kind == "AliasEvent":
        return anchors[event.anchor]
    if kind == "ScalarEvent":
        value = event.value
    elif kind == "SequenceStartEvent":
        value = list(_members(events, anchors))
    elif kind == "MappingStartEvent":
        members = _members(events, anchors)
        value = {key.lstrip(":"): item for key, item in zip(members, members)}
        value.pop("results", None)
    else:
        return None
    if event.anchor:
        anchors[event.anchor] = value
    return value


def _members(events: Iterator[Any], anchors: dict[str, Any]) -> Iterator[Any]:
    while (value := _value(next(events), events, anchors)) is not None:
        yield value


def _submission(name: str, fields: dict[str, Any]) -> Submission:
    found = Submission(name, _time(fields), _people(fields))
    if "history" in fields:
        found.history = []
        for entry in fields["history"]:
            try:
                when = _time(entry)
            except times.BadTime:
                when = ""
            old_name = f"submission_{entry['id']}" if "id" in entry else ""
            found.history.append(Submission(old_name, when, _people(entry)))
    return found


def _people(fields: dict[str, Any]) -> list[dict[str, str]]:
    return [{key: person.get(key, "").strip()
             for key in ("name", "sid", "email")}
            for person in fields.get("submitters", ())]


def _time(fields: dict[str, Any]) -> str:
    """Converts "2026-10-01 21:59:12.123456789 Z". Raises BadTime."""
    written = fields.get("created_at", "").strip()
    return written and times.earliest(times.read(written),
                                      datetime.timezone.utc).isoformat()

"""Hands an entry to the process that grades it, which then need not read the
download's metadata again."""

from __future__ import annotations

import dataclasses
import json
import pathlib
from typing import Any, Dict

from .attempt import from_json
from .entries import Entry
from .platforms import Said


def dumps(entry: Entry) -> str:
    paths = [str(path.absolute()) for path in entry.paths]
    return json.dumps({**dataclasses.asdict(entry), "paths": paths})


def loads(text: str) -> Entry:
    data = json.loads(text)
    data.update(
        paths=tuple(map(pathlib.Path, data["paths"])),
        partners=tuple(data["partners"]),
        people=tuple(map(_said, data["people"])),
        offered=tuple(map(from_json, data["offered"])),
        attempt=data["attempt"] and from_json(data["attempt"]))
    return Entry(**data)


def _said(data: Dict[str, Any]) -> Said:
    data.update(
        partners=tuple(map(_said, data["partners"])), ids=tuple(data["ids"]),
        labels=tuple(data["labels"]),
        offered=tuple(map(from_json, data["offered"])))
    return Said(**data)

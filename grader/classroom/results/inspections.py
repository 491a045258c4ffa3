"""RESULTS/inspected.json: which uploads have code, as grading has found out.

The choice of an attempt needs this before any test runs. The written work of
an upload without code is kept in RESULTS/replaced/NAME/written-DIGEST/.
"""

from __future__ import annotations

import hashlib
import pathlib
from typing import Any

from basics import on_disk

from . import store

_NAME = "inspected.json"
_WRITTEN = "written-"


def read(results: pathlib.Path, settings: Any) -> dict[str, bool]:
    """Whether each upload has code. Other settings need a new inspection."""
    data = store.read_json(results / _NAME) or {}
    return dict(data["has_code"]) if data.get("settings") == settings else {}


def write(results: pathlib.Path, settings: Any, has_code: dict[str, bool]
          ) -> None:
    store.write_json(results / _NAME,
                     {"settings": settings, "has_code": has_code})


def without_code(results: pathlib.Path) -> set[str]:
    data = store.read_json(results / _NAME) or {}
    return {key for key, has_code in data.get("has_code", {}).items()
            if not has_code}


def written_work(results: pathlib.Path, student: str, key: str
                 ) -> pathlib.Path:
    digest = hashlib.sha256(ascii(key).encode()).hexdigest()
    return results / store.REPLACED / student / f"{_WRITTEN}{digest[:8]}"


def all_written_work(results: pathlib.Path, student: str
                     ) -> list[pathlib.Path]:
    """The oldest first."""
    saved = on_disk.children(results / store.REPLACED / student)
    return sorted((path for path in saved if path.name.startswith(_WRITTEN)),
                  key=lambda path: path.stat().st_mtime)

"""Explains why the user cannot read or write a file."""

from __future__ import annotations

import os
import shlex
from pathlib import Path
from typing import Any


def owner_of(path: Path) -> str:
    try:
        return path.owner()
    except KeyError:
        return f"user {path.stat().st_uid}"


def unreadable(path: Any) -> str:
    """Says who keeps the user from reading a path; "" if nobody does."""
    real = Path(os.path.realpath(path or "/"))
    for part in (*reversed(real.parents), real):
        access = os.R_OK if part == real else 0
        access |= os.X_OK if os.path.isdir(part) else 0
        if os.path.exists(part) and not os.access(part, access):
            return (f"{path} is unreadable: {'it' if part == real else part} "
                    f"belongs to {_owner_and_remedy(part, 'u+rX')}")
    return ""


def denied(error: OSError) -> str:
    """The same for an error, which may also come from writing."""
    reason = unreadable(error.filename)
    if not reason and isinstance(error, PermissionError) and error.filename:
        path = Path(os.path.realpath(error.filename))
        for part in list(filter(os.path.exists, (path, *path.parents)))[:2]:
            if not os.access(part, os.W_OK):
                return (f"{part} is read-only: it belongs to "
                        f"{_owner_and_remedy(part, 'u+w')}")
    return reason


def _owner_and_remedy(path: Path, mode: str) -> str:
    owner = owner_of(path)
    if path.stat().st_uid == os.getuid():
        return f"{owner}; run: chmod {mode} {shlex.quote(str(path))}"
    return (f"{owner}; ask {owner} to name you in the course file's key "
            "`staff` (see docs/instructor.md#shared-servers)")

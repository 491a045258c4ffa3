"""Asks for libuv when a build needs it. Simulated nodes do not."""

from __future__ import annotations

import functools
import os
import re
import subprocess
from pathlib import Path
from typing import Iterable, Mapping

from basics.sources import text_or_empty, glob

from ..common import c_source, contents, surroundings

_NEEDS = "sh", str(surroundings.ROOT / "grader" / "needs")
_SETTINGS = "CC CFLAGS LDFLAGS CPATH LIBRARY_PATH PKG_CONFIG_PATH PATH".split()


@functools.lru_cache(maxsize=None)
def is_installed(build: Path) -> bool:
    """A success is remembered for as long as the settings stay the same."""
    stamp = build / "needs-libuv"
    settings = ascii([os.environ.get(name, "") for name in _SETTINGS])
    if text_or_empty(stamp) != settings:
        check = subprocess.run([*_NEEDS, "--check"], capture_output=True)
        if b"libuv" in check.stdout:
            return False
        stamp.write_text(settings)
    return True


def require(build: Path, reason: str) -> None:
    """Tries the installer only once, because sudo may report each refusal to
    the administrator. Raises Unfit."""
    tried = build / "tried-libuv"
    if not is_installed(build) and not tried.exists():
        tried.touch()
        subprocess.run(_NEEDS, stdout=2)
        is_installed.cache_clear()
    if not is_installed(build):
        raise surroundings.Unfit(
            f"libuv was not found, and {reason}. Install it with `sh grader/"
            'needs`, or without root: see "A shared server" in '
            "docs/install.md")


def host_names_in(labs: Iterable[Mapping[str, bytes]], root: Path,
                  built: Path) -> set[str]:
    """The names of the libuv host that occur in the files of these labs.
    `sim check` needs the host's objects to refuse their use."""
    used: set[str] = set()
    for files in labs:
        for source in files.values():
            code = c_source.without_comments(source.decode(errors="replace"))
            used.update(re.findall(r"\w+", code))
    return used & _host_names(root, built)


def _host_names(root: Path, built: Path) -> set[str]:
    """Cached by content: reading the host's source takes longer than a
    test."""
    cache = str(built / "host-names.json")
    known, table = contents.load(cache) or {}, {}
    for path in glob(root, "handout/uv/*.c"):
        digest = contents.digest(str(path))
        table[digest] = known.get(digest) or [path.name, " ".join(
            c_source.exported_names(path.read_text(errors="replace")))]
    if table != known:
        contents.save(cache, table)
    return {name for _, names in table.values() for name in names.split()}

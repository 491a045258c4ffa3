"""Asks for files without taking an unreadable one for a missing one.

Path.glob(), and since Python 3.14 also Path.exists(), is_dir() and is_file(),
ignore a PermissionError. These functions raise it.
"""

from __future__ import annotations

import errno
import os
import stat
from pathlib import Path


def _mode(path: Path) -> int:
    """0 if nothing is there."""
    try:
        return os.stat(path).st_mode
    except ValueError:  # No file has such a name.
        return 0
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
            raise
        return 0


def exists(path: Path) -> bool:
    return bool(_mode(path))


def is_dir(path: Path) -> bool:
    return stat.S_ISDIR(_mode(path))


def is_file(path: Path) -> bool:
    return stat.S_ISREG(_mode(path))


def children(directory: Path) -> list[Path]:
    """Sorted; none if there is no such directory."""
    return sorted(directory.iterdir()) if is_dir(directory) else []


def files_below(directory: Path) -> list[Path]:
    """Sorted. Links to directories are not followed."""
    found = []
    for path in children(directory):
        if is_file(path):
            found.append(path)
        elif not path.is_symlink():
            found += files_below(path)
    return found

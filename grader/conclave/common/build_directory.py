"""The build directory's name, and values that commands keep there."""

from __future__ import annotations

import contextlib
import hashlib
import marshal
import os
import time
from typing import Any, Callable, Iterable

from basics.atomic import replace_file

from . import contents
from .surroundings import ROOT

# A newer file may differ from what this process has already read.
_SETTLED_NS = time.time_ns() - contents.SETTLED_NS


def build_word() -> str:
    """The build folder as make, which runs in the root, is told of it."""
    return os.environ.get("BUILD") or "build"


def cached(name: str, files: Iterable[str], compute: Callable[[], Any]) -> Any:
    """Returns compute(), which may depend only on `files`, or what it returned
    in an earlier command. The value must consist of built-in types."""
    stamps = []
    for file in files:
        with contextlib.suppress(OSError):
            info = os.stat(file)
            stamps.append((info.st_ctime_ns, info.st_ino, info.st_size, file))
    key, path = ascii(stamps).encode(), ROOT / build_word() / "cache" / name
    with contextlib.suppress(OSError, ValueError):
        checksum, _, data = path.read_bytes().partition(b"\n")
        if checksum == hashlib.sha256(key + data).hexdigest().encode():
            return marshal.loads(data)
    value = compute()
    if all(changed_ns < _SETTLED_NS for changed_ns, *_ in stamps):
        data = marshal.dumps(value, 4)  # Every supported Python reads this.
        checksum = hashlib.sha256(key + data).hexdigest().encode()
        with contextlib.suppress(OSError):
            path.parent.mkdir(exist_ok=True)
            replace_file(path, checksum + b"\n" + data)
    return value

"""Defines the inputs of a run, by content, for every cache of results.

Apart from the submission and the options, a result depends on:

    of_kit()   the kit's files, the compiler's version and flags, and Python
    used()     every file in the directories of added tests, and every other
               file outside the kit that a test imported or read

The first is known before a run. The second is known only afterwards, because a
test may import a module while it runs. A cache therefore puts the first into
its key, stores the second with the result, and asks is_current() before
reusing it.
"""

from __future__ import annotations

import hashlib
import os
import pathlib
import re
import sys
import time
from types import FrameType
from typing import Any, Mapping, NamedTuple

from ..common import contents

STARTED_NS = time.time_ns()  # before any test file is read
_ROOT = str(pathlib.Path(__file__).resolve().parents[3])
_VARIABLES = ("CC", "CFLAGS", "LDFLAGS", "FLAVOUR", "NODE_WRAPPER",
              "LD_LIBRARY_PATH")
# The student's part of labs/: sources, notes, an editor's files, lab 12.
_NOT_TESTS = re.compile(r"labs/(?!(?!12-)[^/]+/(tests/|[^/]+\.py$))")
_IN_KIT = tuple(f"{_ROOT}/{top}/"
                for top in (*contents.KIT, "solution/hidden"))
_GRADER = f"{_ROOT}/grader/", f"{pathlib.Path(__file__).parents[2]}/"
_PYTHON = os.path.dirname(os.__file__) + "/"
_SYSTEM = "/proc/", "/sys/", "/dev/"

# a path -> its digest; a directory ends with a slash
_used: dict[str, str] = {}
_fresh: set[str] = set()    # those that were written after the grade began
_is_watching = False


class Kit(NamedTuple):
    digest: str
    # No file has changed since this process began to import them.
    is_stable: bool
    files: str  # a digest of the files alone, equal on every machine


def of_kit(root: pathlib.Path, memo: pathlib.Path | None = None,
           with_sources: bool = True) -> Kit:
    """Identifies the kit and its tools. A caller whose key includes the built
    programs does not need their sources. The file `memo` saves time."""
    top = str(root)
    tops = (*contents.KIT, "solution", "reference") if with_sources \
        else contents.KIT
    names = [name for one in tops for name in contents.files(one, top)
             if not name.endswith(".md") and (with_sources or not (
                 name.endswith(contents.COMPILED) or _NOT_TESTS.match(name)))]
    table = contents.scan_with_memo(top, names, memo)
    flags = {name: os.environ.get(name, "") for name in _VARIABLES}
    # make sets these two to their defaults.
    flags.update(CC=flags["CC"] or "cc", FLAVOUR=flags["FLAVOUR"] or "release")
    files = [(name, table[name][1]) for name in sorted(table)]
    text = ascii((files, flags, contents.compiler(), sys.version))
    return Kit(hashlib.sha256(text.encode()).hexdigest(),
               contents.last_change_ns(table) < STARTED_NS,
               hashlib.sha256(ascii(files).encode()).hexdigest())


def test_files(directory: pathlib.Path) -> list[str]:
    """The files in a directory of added tests, relative to it. Of a directory
    that also holds a course file, and so perhaps submissions and results, only
    the labs' subdirectories count."""
    top = str(directory)
    if not any(directory.glob("*.ini")):
        return sorted(name[2:] for name in contents.files(".", top))
    labs = {path.parent.name for pattern in ("tests.py", "tests")
            for path in directory.glob(f"[0-9]*-*/{pattern}")}
    return sorted(name for lab in labs for name in contents.files(lab, top))


def digest(path: str) -> str:
    """The digest of an entry of used()."""
    if not path.endswith("/"):
        return contents.digest(path)
    return hashlib.sha256(ascii([
        (name, contents.digest(path + name))
        for name in test_files(pathlib.Path(path))]).encode()).hexdigest()


def name_of(directory: pathlib.Path) -> str:
    """How used() names a directory."""
    return os.path.abspath(directory) + "/"


def is_current(found: Mapping[str, str]) -> bool:
    """Whether the files that used() once returned are unchanged."""
    return all(digest(path) == value for path, value in found.items())


def used() -> dict[str, str]:
    """The inputs outside the kit so far, with their digests at their first
    use. A file that a test created and removed again is no input."""
    for path in [path for path in _fresh if not os.path.exists(path)]:
        _fresh.remove(path)
        del _used[path]
    return dict(_used)


def add(found: Mapping[str, str]) -> None:
    """Adds what used() returned in a worker, or in a reused run."""
    for path, value in found.items():
        if _used.setdefault(path, value) != value:
            _used[path] = "changed during the grade"


def watch(directory: pathlib.Path | None = None) -> None:
    """Records from now on what tests import and read, and a directory of
    tests."""
    global _is_watching
    if not _is_watching:
        _is_watching = True
        sys.addaudithook(_audit)
    if directory is not None and not name_of(directory).startswith(_IN_KIT):
        _used[name_of(directory)] = digest(name_of(directory))


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event == "exec":  # Every way to import a module ends here.
        path = getattr(args[0], "co_filename", "<")
    elif event == "open" and not isinstance(args[0], int) and \
            not args[2] & (os.O_WRONLY | os.O_CREAT | os.O_DIRECTORY):
        path = os.fsdecode(args[0])
    else:
        return
    if not (_is_pythons(path) or "__pycache__" in path) and \
            _is_called_by_test(sys._getframe().f_back):
        _record(path)


def _is_pythons(path: str) -> bool:
    """Whether a file is generated code or belongs to the standard library."""
    return path.startswith("<") or \
        path.startswith(_PYTHON) and "-packages/" not in path


def _is_called_by_test(frame: FrameType | None) -> bool:
    """Whether the nearest caller outside the standard library is a test."""
    while frame is not None and _is_pythons(frame.f_code.co_filename):
        frame = frame.f_back
    return frame is not None and \
        not frame.f_code.co_filename.startswith(_GRADER)


def _record(name: str) -> None:
    path = os.path.abspath(name)
    is_covered = path.startswith(_IN_KIT) and \
        not _NOT_TESTS.match(path, len(_ROOT) + 1)
    if not (path in _used or is_covered or path.startswith(_SYSTEM)):
        _used[path] = contents.digest(path)
        if _is_fresh(path):
            _fresh.add(path)


def _is_fresh(path: str) -> bool:
    try:
        return os.stat(path).st_ctime_ns >= STARTED_NS
    except (OSError, ValueError):
        return False

"""What a spare worker does while it waits: work that no save can change."""

from __future__ import annotations

import contextlib
import gc
import io
import os
import pathlib
import sys
from typing import Iterator

from basics import lab_names, strays

from ..command import watch
from ..course import discover, inputs, kit, tasks

_PACKAGES = ("conclave.", "conclave_lab_")
_LAB_FILES = (".py", ".mk", ".ini", "README.md")  # outside tests/


class Preloaded:
    """The grader's modules, and after load() a lab and those below it."""

    def __init__(self, root: pathlib.Path):
        self._root = root
        self._directories: list[pathlib.Path] = []
        self._has_failed = False
        self._states = self._read_states()

    def load(self, folder: str) -> None:
        """Leaves it to a new process to report a lab that does not load."""
        try:
            with _without_pipes():
                self._load(folder)
        except Exception:  # An update may be replacing the files.
            self._has_failed = True
        gc.freeze()

    def _load(self, folder: str) -> None:
        labs = self._root / "labs"
        stages = discover.stages_of(labs, folder)
        self._directories = [
            labs / other for other in lab_names.folders_in(labs)
            if lab_names.name_of(other) in stages]
        self._states = self._read_states()
        discover._preload(labs, lab_names.name_of(folder))
        for directory in self._directories:
            tasks.of_lab(directory)
        # Without this archive, a save would change the originals.
        if (self._root / kit.ORIGINALS).is_file():
            kit.originals(self._root)
        strays.find(self._root)  # only for its cache of names

    def is_outdated(self) -> bool:
        """Whether a file has changed since this process read it, or may
        have been read only in part."""
        if self._has_failed:
            return True
        try:
            for name, module in sys.modules.items():
                file = name.startswith(_PACKAGES) and module.__file__
                if file and os.stat(file).st_ctime_ns >= inputs.STARTED_NS:
                    return True
        except OSError:
            return True
        return self._read_states() != self._states or \
            not inputs.is_current(inputs.used())

    def _read_states(self) -> dict[pathlib.Path, object]:
        """Of the files that define the loaded labs. A new file also counts."""
        paths = [self._root / kit.ORIGINALS]
        for directory in self._directories:
            for parent, subdirectories, names in os.walk(directory):
                if "__pycache__" in subdirectories:
                    subdirectories.remove("__pycache__")
                is_top = parent == str(directory)
                paths += [pathlib.Path(parent, name) for name in names
                          if not is_top or name.endswith(_LAB_FILES)]
        return {path: watch.state_of(path) for path in paths}


@contextlib.contextmanager
def _without_pipes() -> Iterator[None]:
    """What a test file prints must not get among the worker's messages, and
    a call of input() or breakpoint() must not read the worker's order."""
    orders, sys.stdin = sys.stdin, io.StringIO()
    messages = os.dup(1)
    os.dup2(2, 1)
    try:
        yield
    finally:
        os.dup2(messages, 1)
        os.close(messages)
        sys.stdin = orders

"""What a spare worker does while it waits: work that no save can change."""

from __future__ import annotations

import contextlib
import gc
import os
import pathlib
import sys
from typing import Dict, List

from basics import lab_names, strays

from ..command import watch
from ..common.failure import GraderError
from ..course import discover, inputs, kit, tasks

_PACKAGES = ("conclave.", "conclave_lab_")
_LAB_FILES = (".py", ".mk", ".ini", "README.md")  # outside tests/


class Preloaded:
    """The grader's modules, and after load() a lab and those below it."""

    def __init__(self, root: pathlib.Path):
        self._root = root
        self._directories: List[pathlib.Path] = []
        self._states = self._read_states()

    def load(self, folder: str) -> None:
        """Leaves it to the grade to report a lab that does not load."""
        labs = self._root / "labs"
        with contextlib.suppress(GraderError, OSError):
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
        gc.freeze()

    def is_outdated(self) -> bool:
        """Whether a file has changed since this process read it."""
        try:
            for name, module in sys.modules.items():
                file = name.startswith(_PACKAGES) and module.__file__
                if file and os.stat(file).st_ctime_ns >= inputs.STARTED_NS:
                    return True
        except OSError:
            return True
        return self._read_states() != self._states or \
            not inputs.is_current(inputs.used())

    def _read_states(self) -> Dict[pathlib.Path, object]:
        """Of the files that define the loaded labs. A new file also counts."""
        paths = [self._root / kit.ORIGINALS]
        for directory in self._directories:
            for parent, subdirectories, names in os.walk(directory):
                if "__pycache__" in subdirectories:
                    subdirectories.remove("__pycache__")
                is_top = parent == str(directory)
                paths += [pathlib.Path(parent, name) for name in names
                          if not is_top or name.endswith(_LAB_FILES)]
        return {path: watch._state_of(path) for path in paths}

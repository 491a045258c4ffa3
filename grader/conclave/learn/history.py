"""A way back: the code at each "Done", and the code before each restore.

The history is in .history/, which `make clean` keeps and git ignores. Each
version of a file is stored once, and index.json lists the checkpoints, oldest
first.
"""

from __future__ import annotations

import contextlib
import difflib
import functools
import itertools
import json
import os
import pathlib
import time
from typing import (Dict, Iterator, List, Mapping, NamedTuple, Optional,
                    Sequence, Set)

from ..course import kit
from ..course.results import replace_file
from ..submissions.stage_files import is_source
from .code import definitions, digest
from .progress import Progress
from .route import Step

DIRECTORY = ".history"


class Checkpoint(NamedTuple):
    step: str       # "election/3"
    is_done: bool   # False for code that a restore has replaced
    time: float
    labs: Mapping[str, Mapping[str, str]]  # directory -> file -> stored name

    @property
    def title(self) -> str:
        when = time.strftime("%b %d, %H:%M", time.localtime(self.time))
        return (f"{self.step} was done" if self.is_done else
                f"your code for {self.step} was saved by a restore") + \
            f" ({when})"


class Change(NamedTuple):
    name: str             # "2-election/election.c"
    old: Optional[bytes]  # None if the file did not exist
    new: Optional[bytes]

    @property
    def functions(self) -> List[str]:
        """Those that were added, removed or edited."""
        old, new = definitions(self.old or b""), definitions(self.new or b"")
        return [name for name in {**new, **old}
                if name and old.get(name) != new.get(name)]

    def diff(self) -> Iterator[str]:
        old, new = ((one or b"").decode(errors="replace").splitlines()
                    for one in (self.old, self.new))
        lines = difflib.unified_diff(old, new, lineterm="")
        return (line for at, line in enumerate(lines) if at >= 2)


class History:
    """Every method that touches a stored file may raise OSError."""

    def __init__(self, progress: Progress):
        self._progress = progress
        is_default = progress.submission == progress.root / "labs"
        self.directory = (progress.root if is_default
                          else progress.submission) / DIRECTORY
        self._index = self.directory / "index.json"

    def _load(self) -> Sequence[Checkpoint]:
        """Another `make learn` may have added to the index."""
        try:
            return _parse(self._index.read_bytes())
        except OSError:
            return ()

    def _files(self, folder: str) -> Dict[str, bytes]:
        """The student's files. An update may change the kit's headers."""
        progress = self._progress
        headers = kit.headers(progress.root, folder)
        return {name: content
                for name, content in progress.code(folder).files.items()
                if name not in headers
                for path in [progress.submission / folder / name]
                if path.is_file() and not path.is_symlink()}

    def has_reached(self, step: Step) -> bool:
        """Whether this step or a later one of its lab has a checkpoint."""
        done = {one.step for one in self._load() if one.is_done}
        steps = self._progress.of_lab(step)
        return step in steps and any(one.id in done
                                     for one in steps[steps.index(step):])

    def checkpoints(self, step: Step) -> List[Checkpoint]:
        """Those of a step's lab and of the labs below it: the last "Done",
        and then the others from the newest to the oldest."""
        labs = {folder.partition("-")[2] for folder in step.stack}
        found = [one for one in reversed(self._load())
                 if one.step.partition("/")[0] in labs]
        last = [one for one in found if one.is_done][:1]
        return last + [one for one in found if one not in last]

    def remember(self, step: Step, is_done: bool = True) -> None:
        """Stores all labs. A step keeps only its last "Done"."""
        labs: Dict[str, Dict[str, str]] = {}
        self.directory.mkdir(exist_ok=True)
        (self.directory / ".gitignore").write_text("*\n")
        for folder in {folder for one in self._progress.steps
                       for folder in one.stack}:
            labs[folder] = {}
            for name, content in self._files(folder).items():
                labs[folder][name] = stored = f"{name}.{digest(content)}"
                if not (self.directory / stored).is_file():
                    _write(self.directory / stored, content)
        before = self._load()
        replaced = [one for one in before
                    if is_done and one.is_done and one.step == step.id]
        if replaced and replaced[0] is before[-1] and replaced[0].labs == labs:
            return
        kept = [*(one for one in before if one not in replaced),
                Checkpoint(step.id, is_done, time.time(), labs)]
        replace_file(self._index, json.dumps(kept))
        for stored in _stored(replaced) - _stored(kept):
            (self.directory / stored).unlink(missing_ok=True)

    def changes(self, checkpoint: Checkpoint, step: Step) -> List[Change]:
        """What differs today in a step's lab and in the labs below it."""
        found = []
        for folder in step.stack:
            if folder not in checkpoint.labs:
                continue
            old, new = checkpoint.labs[folder], self._files(folder)
            for name in sorted({*old, *new}):
                if name not in new or \
                        old.get(name) != f"{name}.{digest(new[name])}":
                    found.append(Change(
                        f"{folder}/{name}",
                        (self.directory / old[name]).read_bytes()
                        if name in old else None, new.get(name)))
        return found

    def restore(self, checkpoint: Checkpoint, step: Step) -> List[Change]:
        """Undoes the changes, after it has stored the current files."""
        self._progress.reread()
        changes = self.changes(checkpoint, step)
        paths = [self._progress.submission / one.name for one in changes]
        for path, change in zip(paths, changes):
            if change.new is None and os.path.lexists(path):
                raise OSError(0, "it cannot be saved first", str(path))
        if changes:
            self.remember(step, is_done=False)
        for path, change in zip(paths, changes):
            if change.old is None:
                path.unlink()
            else:
                path.parent.mkdir(exist_ok=True)
                _write(path, change.old)
        self._progress.reread()
        return changes


@functools.lru_cache(maxsize=1)
def _parse(index: bytes) -> Sequence[Checkpoint]:
    """A damaged index has no checkpoints."""
    try:
        return [one for one in itertools.starmap(Checkpoint, json.loads(index))
                if one.step.partition("/")[2] and one.title and all(
                    is_source(name) and "/" not in name + stored
                    for files in one.labs.values()
                    for name, stored in files.items())]
    except (ValueError, TypeError, AttributeError, OverflowError):
        return ()


def _stored(checkpoints: List[Checkpoint]) -> Set[str]:
    return {stored for one in checkpoints for files in one.labs.values()
            for stored in files.values()}


def _write(path: pathlib.Path, content: bytes) -> None:
    """A full disk must not leave half of a file."""
    partial = path.with_name(f".{path.name}.{os.getpid()}")
    try:
        partial.write_bytes(content)
        partial.replace(path)
    finally:
        with contextlib.suppress(OSError):
            partial.unlink()

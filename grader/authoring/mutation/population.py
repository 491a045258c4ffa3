"""The mutants of the code that a lab's required steps ask for."""

from __future__ import annotations

import collections
import dataclasses
import difflib
import hashlib
import pathlib
import subprocess
import tempfile
from typing import Counter, NamedTuple

from conclave.common.c_source import without_comments
from conclave.common.failure import GraderError
from skeleton import make_skeleton

from ..partial import Partial
from .deadlines import Deadline
from .operators import Change, Source


class Mutant(NamedTuple):
    name: str
    folder: str  # "2-election"
    file: str
    change: Change

    @property
    def summary(self) -> str:
        return f"{self.file} {self.change.function}: {self.change.summary}"


def mutants_in(folder: str, file: str, text: str) -> dict[str, Mutant]:
    """A name depends on the function and the statement, but not on its line or
    its layout. Identical statements of one function are numbered in order."""
    seen: Counter[tuple[str, ...]] = collections.Counter()
    mutants = {}
    for change in Source(text).changes():
        key = (change.function, change.operator, change.context,
               "".join(without_comments(change.old).split()))
        seen[key] += 1
        identity = repr((folder, file, (*key, str(seen[key]))))
        name = hashlib.sha256(identity.encode()).hexdigest()[:8]
        if seen[key] > 1:
            change = dataclasses.replace(
                change, summary=f"{change.summary} #{seen[key]}")
        mutants[name] = Mutant(name, folder, file, change)
    return mutants


class Population:
    """One lab, solved up to its last required step or up to a deadline. A
    deadline does not grade the mutants that its predecessor already had.
    Raises BadEdit."""

    def __init__(self, root: pathlib.Path, folder: str,
                 deadline: Deadline | None = None):
        self.folder, self.deadline = folder, deadline
        self.through = deadline.through if deadline else ""
        partial = Partial(root / "solution" / folder)
        self.tasks = list(partial.tasks)
        if deadline:
            del self.tasks[partial.labels.index(deadline.through) + 1:]
        while self.tasks and self.tasks[-1].optional:
            self.tasks.pop()
        self.files = partial.after(self.tasks[-1].label) if self.tasks \
            else partial.sources
        self.earlier: set[str] = set()
        if deadline and deadline.previous:
            for file, text in partial.after(deadline.previous).items():
                self.earlier.update(mutants_in(folder, file, text))
        self.mutants: dict[str, Mutant] = {}
        for file, text in self.files.items():
            given = mutants_in(folder, file,
                               make_skeleton(partial.sources[file], file))
            for name, mutant in mutants_in(folder, file, text).items():
                if name not in given and name not in self.earlier:
                    self.mutants[name] = mutant

    def diff(self, mutant: Mutant) -> str:
        text = self.files[mutant.file]
        path = f"solution/{self.folder}/{mutant.file}"
        return "".join(difflib.unified_diff(
            text.splitlines(True), mutant.change.apply(text).splitlines(True),
            f"a/{path}", f"b/{path}"))


def names_at(root: pathlib.Path, population: Population, commit: str
             ) -> set[str]:
    """The names of a lab's mutants in a git commit. Raises GraderError."""
    folder = population.folder
    archive = subprocess.run(
        ["git", "archive", "--", commit,
         f"labs/{folder}", f"solution/{folder}"],
        cwd=root, capture_output=True)
    if archive.returncode:
        raise GraderError(f"cannot read {folder} from the commit '{commit}': "
                          + archive.stderr.decode(errors="replace").strip())
    with tempfile.TemporaryDirectory(prefix="cv-mutants-") as copy:
        subprocess.run(["tar", "-xf", "-", "-C", copy], input=archive.stdout,
                       check=True)
        try:
            return set(Population(pathlib.Path(copy), folder,
                                  population.deadline).mutants)
        except ValueError:
            raise GraderError(f"in the commit '{commit}', {folder} lacks a "
                              "step at which a deadline ends") from None

"""Lets a long run over seeded bugs or variants resume after an interruption.

The journal is a file of JSON lines. The first line holds the run's seed, and
each further line holds the results of one bug or variant. The file's name is a
digest of the kit and of the command, so a run never resumes with the results
of other code. A run that finishes deletes its journal.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import pathlib
import random
from typing import Any, Mapping

from ..course import inputs
from ..submissions.build import build_word
from .planted import Catch, Planted


class Journal:
    """The finished part of one run."""

    def __init__(self, root: pathlib.Path, options: Mapping[str, Any]):
        """If the option `seed` is None, a new run draws its seed."""
        command = {**options, "jobs": None}  # It does not affect results.
        key = json.dumps([inputs.of_kit(root).digest, inputs.used(), command],
                         sort_keys=True, default=str)
        self.path = root / build_word() / "unfinished" / \
            f"{hashlib.sha256(key.encode()).hexdigest()[:16]}.jsonl"
        self._entries: dict[str, Any] = {}
        with contextlib.suppress(FileNotFoundError):
            for line in self.path.read_bytes().splitlines():
                # An interruption can leave an incomplete line.
                with contextlib.suppress(ValueError, TypeError):
                    self._entries.update(json.loads(line))
        if "seed" not in self._entries:
            self._entries.clear()
            self.remove()
            self._append("seed", random.randrange(10**6)
                         if options["seed"] is None else options["seed"])
        self.seed: int = self._entries["seed"]

    def find(self, bug: Planted) -> Catch | None:
        found = self._entries.get(f"{bug.stage}/{bug.name}")
        return Catch(bug, **found) if found else None

    def add(self, catch: Catch) -> None:
        """A grade without a verdict is not recorded, so it is repeated."""
        if not catch.troubles:
            self._append(f"{catch.bug.stage}/{catch.bug.name}",
                         {"results": catch.results, "cost": catch.cost})

    def remove(self) -> None:
        self.path.unlink(missing_ok=True)

    def _append(self, name: str, value: Any) -> None:
        self._entries[name] = value
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write("\n" + json.dumps({name: value}))

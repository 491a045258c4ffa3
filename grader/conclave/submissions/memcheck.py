"""Builds a node again for the memory checks or for coverage
(grader/sim/memcheck.mk)."""

from __future__ import annotations

import os
import pathlib
import re
from dataclasses import dataclass
from typing import Sequence

from . import c_definitions, refusals
from .build import Builder, Recipe
from .make_output import ERROR

ASAN, VALGRIND = "asan", "valgrind"

_NO_SANITIZER = re.compile(r"fsanitize|sanitizer/|[au]b?san[\w.-]*\.(a|o|so)\b"
                           r"|-l(a|ub)san")


class Unavailable(Exception):
    """The check cannot run here. The text says why."""


@dataclass(frozen=True)
class MemcheckBuild:
    """For one node that has been graded."""

    builder: Builder
    recipe: Recipe
    simulator: pathlib.Path  # the plain one

    def make(self, tool: str) -> tuple[pathlib.Path, pathlib.Path]:
        """The simulator and the node for ASAN or VALGRIND. Unavailable."""
        target = f"memcheck-{self.recipe.lab}"
        out = self.recipe.out.with_name(f"{self.recipe.out.name}.{tool}")
        files = [out / f"{target}.so",
                 *([self.builder.folder / "sim-asan"] if tool == ASAN else [])]
        text, made = self.builder.rebuild(
            self.recipe, [target, f"MEMCHECK={tool}"], out, files)
        if made:
            return made[1] if tool == ASAN else self.simulator, made[0]
        if _NO_SANITIZER.search(text):
            raise Unavailable(
                "this compiler has no AddressSanitizer. Install its runtime "
                "library, libasan.")
        raise Unavailable(
            f"the unoptimized build failed: {self._first_error(text)}")

    def make_covered(self, stages: Sequence[str], kind: str = "coverage"
                     ) -> pathlib.Path:
        """The node for `sim cover`, or with "steps" for the recorder, with
        probes in the code of these labs ("2-election"). Unavailable."""
        plain = self.recipe.out
        out = plain.with_name(f"{plain.name}.{kind}")
        target = f"memcheck-{self.recipe.lab}"
        text, made = self.builder.rebuild(
            self.recipe,
            [target, f"MEMCHECK={kind}", f"MEMCHECK_LABS={' '.join(stages)}",
             f"MEMCHECK_BASE={os.path.relpath(plain, self.builder.root)}"],
            out, [out / f"{target}.so"])
        if not made:
            raise Unavailable(self._first_error(text))
        return made[0]

    def _first_error(self, text: str) -> str:
        """With its place in the user's own files."""
        labs = self.builder._taken
        for copy in self.recipe.copies:
            text = labs[copy.name].with_paths(
                text, pathlib.Path(self.builder._shown(copy)))
        error = ERROR.search(text)
        if error:
            return error[0]
        # Only an optimizing compiler uses a plain `inline` definition.
        undefined = [one.name for one in refusals.all_of(text)
                     if one.kind is refusals.Kind.UNDEFINED]
        for name in undefined:
            for place in c_definitions.places(labs.values(), name):
                return (f"{place}: {name}() does not link; if it is inline, "
                        "make it static")
        return text.strip().partition("\n")[0] or "make printed nothing"

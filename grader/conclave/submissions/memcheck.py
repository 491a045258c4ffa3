"""Builds a node again for the memory checks or for coverage
(grader/sim/memcheck.mk)."""

from __future__ import annotations

import os
import pathlib
import re
from dataclasses import dataclass
from typing import Sequence, Tuple

from .build import Builder, Recipe

ASAN, VALGRIND = "asan", "valgrind"

_NO_SANITIZER = re.compile(r"fsanitize|sanitizer/|[au]b?san[\w.-]*\.(a|o|so)\b"
                           r"|-l(a|ub)san|clang_rt")


class Unavailable(Exception):
    """The check cannot run here. The text says why."""


@dataclass(frozen=True)
class MemcheckBuild:
    """For one node that has been graded."""

    builder: Builder
    recipe: Recipe
    simulator: pathlib.Path  # the plain one

    def make(self, tool: str) -> Tuple[pathlib.Path, pathlib.Path]:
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
                "library (libasan for gcc, libclang-rt-dev for clang).")
        raise Unavailable("the unoptimized build failed: " + (
            text.strip().partition("\n")[0] or "make printed nothing"))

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
            raise Unavailable(text.strip().partition("\n")[0])
        return made[0]

"""Builds simulated nodes in which one lab's files are changed.

A run of make costs more than most mutants' tests. The Makefile is therefore
asked once for its commands, and a mutant takes one compilation and one link.
"""

from __future__ import annotations

import os
import pathlib
import shlex
import subprocess
from typing import Mapping, Sequence

from conclave.common.failure import GraderError
from conclave.course.spec import Lab
from conclave.submissions.build import Builder

from ..c_edits import Files
from .operators import Source


class BuildError(GraderError):
    """make, the compiler or the linker refused its input."""


class Nodes:
    """For a builder that has built the lab's node. Raises GraderError."""

    def __init__(self, builder: Builder, lab: Lab, files: Files):
        self._root = builder.root
        self._ask_make(builder, lab, f"solution/{lab.folder}/{min(files)}")
        self.objects: dict[str, pathlib.Path] = {}
        self.first_probe: dict[str, int] = {}
        self.probe_count = 0
        probed = {}
        for file, text in files.items():
            source = Source(text)
            self.objects[file] = self.compile(text, builder.run / f"{file}.o")
            probed[file] = self.compile(source.with_probes(self.probe_count),
                                        builder.run / f"{file}.probed.o")
            self.first_probe[file] = self.probe_count
            self.probe_count += len(source.statements)
        self.probed = self.link(probed, builder.run / "probed.so")

    def compile(self, text: str, path: pathlib.Path) -> pathlib.Path:
        self._run([*self._compiler, "-xc", "-c", "-", "-o", str(path)], text)
        return path

    def link(self, changed: Mapping[str, pathlib.Path], path: pathlib.Path
             ) -> pathlib.Path:
        objects = {**self.objects, **changed}.values()
        self._run([*self._linker, *map(str, objects), "-lm", "-o", str(path)])
        return path

    def _ask_make(self, builder: Builder, lab: Lab, source: str) -> None:
        recipe = next(iter(builder.recipes.values()))
        commands = self._run([
            "make", "--dry-run", "--what-if", source, f"{lab.binary}.so",
            f"OUT={os.path.relpath(recipe.out, self._root)}", *recipe.words,
            f"STAGE_{lab.name}=solution/{lab.folder}", "CONCLAVE_CACHE="])
        self._compiler = [
            *_arguments(commands, f" -c {source} ", "-MMD"), "-g0",
            "-Werror=return-type", "-iquote", f"solution/{lab.folder}"]
        link = _arguments(commands, " -shared ", "-o")
        # All other objects become one, without debug information.
        others = [word for word in link
                  if word.endswith(".o") and f"/obj/{lab.folder}/" not in word]
        combined = str(builder.run / "others.o")
        self._run(["ld", "-r", "-S", *others, "-o", combined])
        self._linker = [word for word in link if not word.endswith(".o")]
        self._linker.append(combined)

    def _run(self, command: Sequence[str], text: str = "") -> str:
        done = subprocess.run(command, cwd=self._root, input=text,
                              encoding="utf-8", errors="replace",
                              capture_output=True)
        if done.returncode:
            raise BuildError(f"{command[0]} failed:\n{done.stderr.strip()}")
        return done.stdout


def _arguments(commands: str, mark: str, end: str) -> list[str]:
    """The command that contains `mark`, up to the argument `end`."""
    for line in commands.replace("\\\n", " ").splitlines():
        if mark in line:
            arguments = shlex.split(line)
            return arguments[:arguments.index(end)]
    raise BuildError(f"the Makefile has no command with '{mark.strip()}'")

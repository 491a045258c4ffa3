"""Builds a node with one changed file from the objects of an ordinary build.
The student's files and objects stay as they are."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import tempfile
from typing import Iterator

from basics.sources import glob

from ..course.spec import Lab
from ..submissions.build import Builder
from .search import Build

# The kit's objects exist, and a change adds no call that `sim check` refuses.
_WORDS = "SEALED=compile", "CONCLAVE_CROSS=1", "LAB_CODE_FLAGS=-O0 -g0 -w", \
    f"LDFLAGS={os.environ.get('LDFLAGS', '')} -Wl,--strip-debug"


@contextlib.contextmanager
def relinker(builder: Builder, lab: Lab, changed: Lab) -> Iterator[Build]:
    """For a builder that has built the node of `lab`, with the student's own
    code for the lab `changed`."""
    recipe, = builder.recipes.values()
    files, = (content for folder, content in recipe.copies.items()
              if folder.name == changed.folder)
    with tempfile.TemporaryDirectory(prefix="puzzle-",
                                     dir=builder.folder) as scratch:
        top = pathlib.Path(scratch)
        shown = top.relative_to(builder.root) if builder.root in top.parents \
            else top
        words = []
        for word in recipe.words:
            variable, _, value = word.partition("=")
            if variable.startswith("STAGE_"):
                sources = builder.root / value
                (top / sources.name).mkdir()
                for path in glob(sources, "*.c"):
                    shutil.copy(recipe.out / "obj" / sources.name
                                / f"{path.name}.o", top / sources.name)
                if glob(sources, "*.c"):  # Otherwise it has only objects.
                    word = f"{variable}={shown / sources.name}"
            words.append(word)
        folder, node = top / changed.folder, f"{lab.binary}.so"
        objects = shutil.copytree(folder, top / "unchanged")

        def build(name: str, text: str) -> pathlib.Path | None:
            shutil.rmtree(top / "out", ignore_errors=True)
            shutil.rmtree(folder)
            folder.mkdir()
            for file, content in {**files, name: text.encode()}.items():
                # A changed header can affect every C file.
                if file != name and file.endswith(".c") \
                        and name.endswith(".c"):
                    shutil.copy(objects / f"{file}.o", folder)
                else:
                    (folder / file).write_bytes(content)
            builder.rebuild(recipe._replace(words=words, copies={}),
                            [node, *_WORDS], top / "out", [])
            return next(top.glob(f"out/{node}"), None)

        yield build

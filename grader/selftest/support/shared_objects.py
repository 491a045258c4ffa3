"""Gives a copy of the kit this tree's objects, which saves compiling them."""

import pathlib
import shutil

from conclave.common import contents
from paths import ROOT
from sim_world import make


def share_objects(kit: pathlib.Path) -> None:
    """The copy still links everything. It recompiles each object whose
    sources differ from this tree's or are missing (common/contents.py)."""
    built, into = make("kit", "tools", "confine"), kit / "build" / "release"
    into.mkdir(parents=True, exist_ok=True)
    shutil.copy(built / "commands", into)
    for name in "handout", "grader":
        shutil.copytree(built / name, into / name, dirs_exist_ok=True,
                        copy_function=shutil.copy,
                        ignore=shutil.ignore_patterns("selftest"))
    sources = contents.load(str(built / "sources.json")) or {}
    contents.save(str(into / "sources.json"), {
        name: entry for name, entry in sources.items()
        if (kit / name).exists() == (ROOT / name).exists()})

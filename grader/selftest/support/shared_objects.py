"""Gives a copy of the kit this tree's objects, which saves compiling them."""

import functools
import pathlib
import re
import shutil
import subprocess
from typing import List, Tuple

from conclave.common import contents
from paths import ROOT
from sim_world import BUILD, make

TARGETS = "kit", "tools", "confine"


@functools.lru_cache(maxsize=None)
def _built() -> Tuple[pathlib.Path, List[str]]:
    """The build directory, and the sources of TARGETS. Any other object there
    may be stale, or another test may be writing it."""
    commands = subprocess.check_output(
        ["make", "-nB", f"BUILD={BUILD}", *TARGETS], cwd=ROOT, text=True)
    return make(*TARGETS), re.findall(r" -c (\S+) -o ", commands)


def share_objects(kit: pathlib.Path) -> None:
    """The copy still links everything. It recompiles each object whose
    sources differ from this tree's or are missing (common/contents.py)."""
    (built, names), into = _built(), kit / "build" / "release"
    into.mkdir(parents=True, exist_ok=True)
    shutil.copy(built / "commands", into)
    for name in names:
        (into / name).parent.mkdir(parents=True, exist_ok=True)
        for file in f"{name}.d", f"{name}.o":
            shutil.copy(built / file, into / file)
    sources = contents.load(str(built / "sources.json")) or {}
    contents.save(str(into / "sources.json"), {
        name: entry for name, entry in sources.items()
        if (kit / name).exists() == (ROOT / name).exists()})

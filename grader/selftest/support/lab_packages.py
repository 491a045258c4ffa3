"""Gives each lab's tests their importable name, for tools that only read."""

import contextlib
import os
import pathlib

from conclave.course.discover import package_of
from paths import ROOT


def link_lab_packages() -> pathlib.Path:
    """Returns a directory with a link per lab, such as conclave_lab_1_rpc."""
    top = ROOT / "build" / "lab-packages"
    top.mkdir(parents=True, exist_ok=True)
    for tests in ROOT.glob("labs/*/tests"):
        with contextlib.suppress(FileExistsError):
            (top / package_of(tests.parent.name)).symlink_to(
                os.path.relpath(tests, top.resolve()))
    return top

"""Lets a test ask for more than the Python that runs the self-tests may offer.

A Python from pyenv, conda or a virtual environment lacks the distribution's
packages, and other accounts may be unable to read it. These functions then
skip the test, and run.py runs it again with the system's Python.
"""

import functools
import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

UNSUITABLE = "unsuitable Python: "  # begins the reason for skipping
_NOBODY = 65534
_IS_SUPPORTED = "import sys; sys.exit(sys.version_info < (3, 11))"


def find() -> str | None:
    """The system's Python, if it is supported and is not the running one."""
    python = shutil.which("python3", path=os.defpath)
    if python is None:
        return None
    if pathlib.Path(python).parent.samefile(os.path.dirname(sys.executable)):
        return None
    is_too_old = subprocess.call([python, "-ISc", _IS_SUPPORTED])
    return None if is_too_old else python


def require_package(name: str) -> None:
    """Skips the calling test unless it can import the package."""
    try:
        importlib.import_module(name)
    except ModuleNotFoundError:
        raise unittest.SkipTest(f"{UNSUITABLE}it has no package {name}")


def require_open_to_others() -> None:
    """Skips root's test unless this Python works after a change of account."""
    if not _is_open_to_others():
        raise unittest.SkipTest(f"{UNSUITABLE}other accounts cannot read it")


@functools.cache
def _is_open_to_others() -> bool:
    return not subprocess.call(
        ["sh", "-c", 'test -x "$0" && test -r "$1"', sys.executable,
         os.__file__],
        env={"PATH": os.defpath}, user=_NOBODY, group=_NOBODY, extra_groups=[])

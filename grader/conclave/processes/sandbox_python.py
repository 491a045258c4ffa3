"""Finds a Python that runs in the sandbox, by trying it there.

The grader's own may not: the sandbox's user may be unable to read it, as with
pyenv in /root, and the sandbox hides a library that is in a home directory.
"""

import functools
import os
import shutil
import subprocess
import sys

from ..common.failure import GraderError
from . import process, reaper
from .sandbox import TOOL, Sandbox

_CHECK = "import socket, sys; sys.exit(sys.version_info < (3, 11))"


@functools.cache
def find(sandbox: Sandbox) -> str:
    """The grader's own Python, or else the system's. Raises GraderError."""
    own = os.path.realpath(sys.executable)
    if not sandbox:
        return own
    for python in own, shutil.which("python3", path=os.defpath):
        if python and _works(python, sandbox):
            return python
    raise GraderError(
        f"{own} does not run inside the sandbox, and /usr/bin has no python3 "
        "of version 3.11 or newer. Install Python under /usr or in a separate "
        "prefix that all users can read (see docs/install.md)"
    )


def _works(python: str, sandbox: Sandbox) -> bool:
    with reaper.limits(False):
        done = subprocess.run(
            sandbox.wrap([python, "-BPSc", _CHECK], TOOL),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            env=process.environment({}),
        )
    return done.returncode == 0

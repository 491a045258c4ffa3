"""GCC 16 with glibc 2.28, and the newest Python, which .ci/run installs."""

import os
import pathlib

from paths import ROOT

PREFIX = pathlib.Path(
    os.environ.get("CONCLAVE_TOOLCHAIN") or ROOT / "build/toolchain"
).absolute()
BIN = PREFIX / "bin"
MISSING = "needs the toolchain that .ci/run installs"


def has(program):
    return (BIN / program).exists()


def environment():
    """The variables for a command that uses only this toolchain."""
    return {
        "PATH": f"{BIN}:{os.environ['PATH']}",
        "CC": "gcc",
        "BUILD": f"{os.environ.get('BUILD', 'build')}/current-gcc",
        "CONCLAVE_CACHE": "",  # Reports read the compiler's own paths.
    }

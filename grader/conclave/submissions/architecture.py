"""The processor architectures for which compiled code is handed out.

Students use x86-64 and, in a container on Apple Silicon, ARM64. The
instructor's compiler builds for one of them, and a cross compiler, if
installed, for the other. Few systems have GCC 16 as a cross compiler, so clang
may take its place, with the linker and the C library of an older GCC.
"""

from __future__ import annotations

import functools
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass

ARCHITECTURES = ("x86_64", "aarch64")
_CLANG = "clang-22"
_GCC_MAJOR = 16


@dataclass(frozen=True)
class Target:
    """An architecture, and the compiler that builds for it."""

    name: str  # such as "aarch64"
    compiler: str
    is_cross: bool = False

    def make_variables(self, build: str) -> list[str]:
        """The native compiler's flags need not suit a cross compiler."""
        if not self.is_cross:
            return []
        command = self.compiler
        if command == _CLANG:
            command += f" --target={self.name}-linux-gnu"
        return ["CONCLAVE_CROSS=1", f"CC={command}", "FLAVOUR=release",
                f"BUILD={self.below(build)}", "CFLAGS=", "LDFLAGS="]

    def is_installed(self) -> bool:
        """Whether the compiler and the matching binutils are on PATH."""
        return all(map(shutil.which, (self.compiler, self.strip())))

    def below(self, directory: str) -> str:
        """A cross compiler's files go into a subdirectory."""
        return f"{directory}/{self.name}" if self.is_cross else directory

    def strip(self) -> str:
        """The program that removes symbols from this architecture's files."""
        return f"{self.name}-linux-gnu-strip" if self.is_cross else "strip"


def of_triple(triple: str) -> str:
    """Returns "x86_64" for "x86_64-linux-gnu" or "x86_64-redhat-linux"."""
    return triple.strip().partition("-")[0]


@functools.lru_cache(maxsize=None)
def native() -> Target:
    """The architecture that this machine's compiler builds for."""
    compiler = os.environ.get("CC") or "cc"
    try:
        triple = subprocess.run([*compiler.split(), "-dumpmachine"], text=True,
                                check=True, capture_output=True).stdout
    except (OSError, subprocess.CalledProcessError):
        triple = os.uname().machine
    return Target(of_triple(triple), compiler)


def cross(name: str) -> Target:
    """The cross compiler of an architecture, whether installed or not."""
    triple = f"{name}-linux-gnu"
    for compiler in f"{triple}-gcc", f"{triple}-gcc-{_GCC_MAJOR}":
        if _major_version(compiler) >= _GCC_MAJOR:
            return Target(name, compiler, is_cross=True)
    return Target(name, _CLANG, is_cross=True)


def _major_version(compiler: str) -> int:
    """0 if this GCC is not installed."""
    try:
        version = subprocess.check_output([compiler, "-dumpversion"])
        return int(version.partition(b".")[0])
    except (OSError, ValueError, subprocess.CalledProcessError):
        return 0


@functools.lru_cache(maxsize=None)
def targets(what: str, is_local: bool = False) -> list[Target]:
    """Returns the native target, then each installed cross compiler.

    Warns, once, about each architecture for which `what` cannot be built.
    What stays on this machine needs only the native target.
    """
    found = [native()]
    if is_local:
        return found
    for name in ARCHITECTURES:
        if name == native().name:
            continue
        target = cross(name)
        if target.is_installed():
            found.append(target)
            continue
        users = "Apple Silicon" if name == "aarch64" else "Intel or AMD"
        package = f"gcc-{name.replace('_', '-')}-linux-gnu"
        print(f"Warning: students with {users} processors cannot use {what}, "
              f"because no C23 cross compiler for {name} is installed. "
              f"Install one (on Debian and Ubuntu: {package}, and {_CLANG} "
              f"if that is older than GCC {_GCC_MAJOR}), and run this "
              "command again.", file=sys.stderr)
    return found

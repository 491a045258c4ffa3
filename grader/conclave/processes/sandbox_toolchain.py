"""Finds the parts of the toolchain that are outside the system's directories.

The sandbox shows /usr, /bin and /lib. With conda, environment modules or Nix,
make, the compiler, Python and libuv are elsewhere. For each of them, the
sandbox also shows the directories of its prefix that hold programs, libraries
and headers. It never shows a whole prefix, because a prefix such as /opt or a
project directory may also hold solutions and grades.
"""

from __future__ import annotations

import functools
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterable, Iterator, NamedTuple

SYSTEM = ("/usr", "/bin", "/sbin", "/lib", "/lib64", "/lib32", "/libx32")
NIX_STORE = Path("/nix/store")
_PREFIX_PARTS = ("bin", "lib", "lib64", "libexec", "include")
_MAKE_TOOLS = (
    "make",
    "pkg-config",
    "uname",
    "mkdir",
    "cat",
    "cmp",
    "mv",
    "rm",
)
_COMPILER_TOOLS = ("cc1", "as", "ld")
# The variables by which a toolchain finds its parts.
_VARIABLES = re.compile(
    r"CC|CFLAGS|LDFLAGS|WERROR|PATH|CPATH|C_INCLUDE_PATH|(LD_)?LIBRARY_PATH"
    r"|COMPILER_PATH|GCC_EXEC_PREFIX|PKG_CONFIG_(PATH|LIBDIR)\w*"
    r"|CONDA_BUILD_SYSROOT|NIX_(CC|CFLAGS|LDFLAGS|BINTOOLS|PKG_CONFIG)\w*"
)
_LIMIT_S = 60

# Builds and runs a program the way that a node is built.
PROBE_MAKEFILE = """\
UV := $(shell pkg-config --libs libuv 2>/dev/null || echo -luv)
UV += $(patsubst -L%,-Xlinker -rpath=%,$(filter -L%,$(UV)))
all:
\techo '#include <stdio.h>' >probe.c
\techo 'int uv_version(void); int main(void) { return !uv_version(); }' \\
\t    >>probe.c
\t$(CC) $(CFLAGS) -w probe.c $(LDFLAGS) $(UV) -o probe
\t./probe
"""


class Toolchain(NamedTuple):
    """What the sandbox must show in addition to the system's directories."""

    paths: tuple[Path, ...] = ()  # read-only files and directories
    links: tuple[tuple[Path, Path], ...] = ()  # symbolic links and targets
    builds_elsewhere: bool = False  # more than Python is among them


def environment(temp: Path) -> dict[str, str]:
    """The environment of a build in the sandbox."""
    kept = {
        name: value
        for name, value in os.environ.items()
        if _VARIABLES.fullmatch(name)
    }
    # ccache's directory is not visible, and the leak checker needs ptrace.
    return {
        **kept,
        "LC_ALL": "C",
        "TMPDIR": str(temp),
        "HOME": str(temp),
        "CCACHE_DISABLE": "1",
        "ASAN_OPTIONS": "detect_leaks=0",
    }


@functools.lru_cache(maxsize=None)
def find(root: Path) -> Toolchain:
    """The toolchain of this environment. `root` is the kit, which holds the
    reference solution and must stay hidden."""
    compiler = shlex.split(os.environ.get("CC") or "cc") or ["cc"]
    names = [
        *_MAKE_TOOLS,
        *(word for word in compiler if word[:1] != "-"),
        *(
            _output(*compiler, f"-print-prog-name={name}")
            for name in _COMPILER_TOOLS
        ),
    ]
    build = [Path(path) for path in map(shutil.which, names) if path]
    build = _outside([*build, *_libuv(compiler)])
    files = [*build, *_outside([Path(sys.executable)])]
    files += _outside(_shared_libraries(files))
    private = [
        root.resolve() / "solution",
        Path.home(),
        Path(tempfile.gettempdir()),
    ]
    wanted = {path for file in files for path in _paths_for(file.resolve())}
    wanted |= _nix_closure(wanted)
    paths = _outermost(
        path
        for path in wanted
        if not _is_system(path)
        and not any(one.is_relative_to(path) for one in private)
    )
    links = {
        file: file.resolve()
        for file in files
        if file != file.resolve()
        and not _is_system(file)
        and not any(map(file.is_relative_to, paths))
    }
    return Toolchain(paths, tuple(sorted(links.items())), bool(build))


def _output(*command: str) -> str:
    """What a command prints; "" if it cannot be run."""
    try:
        return os.fsdecode(
            subprocess.run(
                command,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=_LIMIT_S,
            ).stdout
        ).strip()
    except (OSError, subprocess.TimeoutExpired):
        return ""


def _is_system(path: Path) -> bool:
    return any(map(path.is_relative_to, SYSTEM))


def _outside(files: Iterable[Path]) -> list[Path]:
    """The files that are, or link to something, outside the system."""
    plain = (Path(os.path.abspath(file)) for file in files if file.exists())
    return [
        file
        for file in plain
        if not (_is_system(file) and _is_system(file.resolve()))
    ]


def _libuv(compiler: list[str]) -> Iterator[Path]:
    """The places where the linker may find libuv."""
    flags = " ".join(
        [
            os.environ.get("LDFLAGS", ""),
            _output("pkg-config", "--libs", "libuv"),
        ]
    )
    for directory in re.findall(r"(?:^| )-L *(\S+)", flags):
        yield from Path(directory).glob("libuv.*")
    found = Path(_output(*compiler, "-print-file-name=libuv.so"))
    if found.is_absolute():
        yield found.resolve()


def _shared_libraries(files: list[Path]) -> Iterator[Path]:
    if files:
        for path in re.findall(
            r"(?m)(/.*) \(0x[0-9a-f]+\)$",
            _output("ldd", *map(str, set(files))),
        ):
            yield Path(path)


def _paths_for(file: Path) -> Iterator[Path]:
    """The file, and the toolchain directories of the prefix that it is in."""
    yield file
    shared = {Path.home().resolve(), Path.home().resolve() / ".local"}
    for parent in file.parents:
        prefix = parent.parent
        if parent.name in _PREFIX_PARTS and prefix not in shared:
            candidates = [
                *(prefix / part for part in _PREFIX_PARTS),
                *prefix.glob("*-linux-gnu"),  # a compiler's sysroot
                prefix / "share" / "pkgconfig",
                prefix / "pyvenv.cfg",
            ]
            yield from (path for path in candidates if path.exists())
            return


def _nix_closure(paths: Iterable[Path]) -> set[Path]:
    """Nix packages refer to each other by path, and only Nix knows how."""
    packages = {
        str(NIX_STORE / path.relative_to(NIX_STORE).parts[0])
        for path in paths
        if NIX_STORE in path.parents
    }
    if not packages:
        return set()
    listed = _output("nix-store", "--query", "--requisites", *packages)
    return {Path(line) for line in listed.splitlines()}


def _outermost(paths: Iterable[Path]) -> tuple[Path, ...]:
    kept: list[Path] = []
    for path in sorted(paths):
        if not any(map(path.is_relative_to, kept)):
            kept.append(path)
    return tuple(kept)

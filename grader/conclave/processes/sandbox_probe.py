"""Which barrier this machine offers, found by trying it.

A level counts only if a program that is run behind it can do what it must, and
cannot do what it must not.
"""

from __future__ import annotations

import os
import pathlib
import random
import shutil
import socket
import subprocess
import tempfile
from dataclasses import dataclass, replace
from typing import List, Mapping, Optional, Sequence, Tuple, Union

from . import reaper, sandbox_toolchain, sandbox_why
from .sandbox import (AUTO, BUBBLEWRAP, LEVELS, LIMITS, NODE, NONE, OFFICIAL,
                      OPEN, TOOL, USER, Sandbox)

_LIMIT_S = 30.0
# Users whom no account has: systemd keeps these for the same use.
_USERS = range(61_184, 65_520)
_NET_ABI = 4        # of Landlock, from which on it fences ports
_claims: List[socket.socket] = []  # hold our users until we end

# Tries everything in turn; the status says at which it stopped.
_TRY = """
echo in > "$1/writable/file" || exit 11
cat "$1/readable/file" > /dev/null || exit 12
cat "$2" > /dev/null || exit 13
test "$4" = unguarded && exit 0
{ echo out > "$1/readable/file"; } 2> /dev/null && exit 14
cat "$1/hidden/file" > /dev/null 2>&1 && exit 15
test -n "$3" && cat "$3" > /dev/null 2>&1 && exit 16
exit 0
"""
_MEANS = {
    11: "a test program could not write to its own directory",
    12: "a test program could not read a file that it was given",
    13: "the sandbox's user cannot read the kit in {root}; there, run "
        "chmod -R o+rX Makefile grader handout labs",
    14: "a test program could write to a read-only directory",
    15: "a test program could read a hidden file",
    16: "the reference solution is readable inside the sandbox; run chmod "
        "go-rwx {root}/solution",
}


class Unavailable(Exception):
    """One sentence on a level that this machine does not offer."""


@dataclass(frozen=True)
class Kernel:
    """What grader/confine finds."""

    landlock: int  # its version; 0: none
    filters: bool  # it filters system calls


def choose(wanted: str, confine: pathlib.Path, root: pathlib.Path) -> Sandbox:
    """The level asked for (Unavailable), or with AUTO the strongest, be it
    none. One that official grading would not take says why there is no other."""
    if wanted == NONE:
        return OPEN
    reasons = []
    for name in LEVELS if wanted == AUTO else (wanted,):
        found = probe(name, confine, root)
        if isinstance(found, Sandbox):
            return found if name in OFFICIAL else _for_want(found, reasons)
        reasons.append(f"{name}: {found}")
    if wanted == AUTO:
        return _for_want(OPEN, reasons)
    raise Unavailable("the requested sandbox is not available on this machine "
                      f"({'; '.join(reasons)})")


def _for_want(found: Sandbox, reasons: Sequence[str]) -> Sandbox:
    """A level that says why there is none above it."""
    lacks = "; ".join(reasons)
    return replace(found, lacks=lacks, sentence=found.sentence + (
        f"; stronger levels are not available: {lacks}" if lacks else ""))


def too_weak(found: Sandbox) -> str:
    """The sentence with which official grading refuses a level."""
    return (f"official grading needs a stronger sandbox than '{found.name}'. The "
            "stronger levels are not available: "
            f"{found.lacks or 'they were not requested'}. "
            "To grade anyway, read docs/sandbox.md and add --allow-weak-sandbox")


def probe(name: str, confine: pathlib.Path, root: pathlib.Path
          ) -> Union[Sandbox, str]:
    """A level, or why there is none of it here."""
    kernel = _kernel(confine)
    if isinstance(kernel, str):
        return kernel
    tried = "it is not available"
    for one in _candidates(name, confine, kernel):
        if isinstance(one, str):
            tried = one
            continue
        one = replace(one, toolchain=sandbox_toolchain.find(root))
        trouble = _try(one, root, kernel) or _try_toolchain(one)
        if not trouble:
            return one
        tried = trouble
    return tried


def _kernel(confine: pathlib.Path) -> Union[Kernel, str]:
    try:
        said = subprocess.run([str(confine), "--probe"], check=True,
                              stdout=subprocess.PIPE, text=True,
                              timeout=_LIMIT_S).stdout.split()
        return Kernel(int(said[1]), said[3] == "1")
    except (OSError, ValueError, IndexError, subprocess.SubprocessError) \
            as error:
        return f"grader/confine does not run here ({error})"


def _candidates(name: str, confine: pathlib.Path, kernel: Kernel
                ) -> Sequence[Union[Sandbox, str]]:
    """Ways to have a level, the better first."""
    base = Sandbox(name, "", confine, has_fence=kernel.landlock > 0)
    common = _words(kernel)
    if name == LIMITS:
        files = "file access restricted by Landlock" if kernel.landlock \
            else "files not protected"
        return [replace(base, sentence="resource limits only, running as the "
                                       f"grader's user; {files}; {common}")]
    if name == USER:
        if os.geteuid() != 0:
            return ["this level runs processes as another user, so it requires "
                    "root"]
        user = claim_user()
        if user is None:
            return ["no unused user ID was found"]
        files = "file access restricted by Landlock" if kernel.landlock \
            else "files protected only by their permissions"
        return [replace(base, user=user, sentence=f"running as user {user}, "
                                                  "which owns no files; "
                                                  f"{files}; {common}")]
    program = shutil.which("bwrap")
    if program is None:
        return ["bubblewrap is not installed (apt-get install bubblewrap)"]
    base = replace(base, program=program)
    sentence = "files, processes and network isolated by bubblewrap"
    ways: List[Union[Sandbox, str]] = []
    if os.geteuid() == 0:
        user = claim_user()
        if user is not None:
            ways.append(replace(base, user=user, sentence=f"{sentence}, running as "
                                                          f"user {user}; {common}"))
    ways.append(replace(base, own_users=True,
                        sentence=f"{sentence}; {common}"))
    return ways


def _words(kernel: Kernel) -> str:
    """What all levels share, as far as the kernel has it."""
    calls = "system calls filtered" if kernel.filters else \
        "system calls not filtered (no seccomp)"
    ports = "ports restricted" if kernel.landlock >= _NET_ABI else \
        "ports not restricted (no Landlock for ports)"
    return f"{calls}, {ports}"


def _try(sandbox: Sandbox, root: pathlib.Path, kernel: Kernel) -> str:
    """What is wrong with a level; "" if nothing is."""
    with tempfile.TemporaryDirectory(prefix="cv-probe-") as name:
        folder = pathlib.Path(name)
        for one in ("readable", "writable", "hidden"):
            (folder / one).mkdir()
            (folder / one / "file").write_text("x\n")
        os.chmod(folder / "hidden", 0o700)
        sandbox.hand_over(folder / "writable")
        hidden = next((root / "solution").glob("*/*.c"), None)
        guarded = sandbox.name != LIMITS or bool(kernel.landlock)
        status, said = _run(sandbox.wrap(
            ["/bin/sh", "-c", _TRY, "sh", name, str(root / "Makefile"),
             str(hidden or ""), "guarded" if guarded else "unguarded"],
            TOOL, readable=[folder / "readable", root / "Makefile"],
            writable=[folder / "writable"]))
        closed = status == 13 and sandbox_why.closed_to_others(root / "Makefile")
        if closed:
            return (f"the kit is inside {closed}, which other users cannot "
                    "enter; install bubblewrap, or move the kit to /opt "
                    "and close its solutions (see docs/sandbox.md)")
        if status in _MEANS:
            return _MEANS[status].format(root=root)
        if not said:
            _, said = _run(sandbox.wrap(["/bin/true"], NODE))
        return sandbox_why.namespaces(said) \
            if said and sandbox.name == BUBBLEWRAP else said


def _try_toolchain(sandbox: Sandbox) -> str:
    """Why a toolchain outside the system's directories does not work in this
    sandbox; "" if it works. Otherwise every submission would fail to build."""
    if not sandbox.toolchain.builds_elsewhere:
        return ""
    with tempfile.TemporaryDirectory(prefix="cv-probe-") as name:
        folder = pathlib.Path(name)
        (folder / "Makefile").write_text(sandbox_toolchain.PROBE_MAKEFILE)
        sandbox.hand_over(folder)
        _, said = _run(sandbox.wrap([shutil.which("make") or "make", "-sC", name],
                                    TOOL, writable=[folder], folder=folder),
                       sandbox_toolchain.environment(folder), line=0)
    if not said:
        return ""
    return (f"make, the C compiler or libuv does not work inside the sandbox "
            f"({said}). Install them under /usr or in a separate prefix that all "
            "users can read, such as a conda environment (see docs/install.md)")


def _run(words: Sequence[str], env: Optional[Mapping[str, str]] = None,
         line: int = -1) -> Tuple[Optional[int], str]:
    """Its exit status, if any, and "" or what was wrong, with one line of its
    output."""
    try:
        with reaper.limits(False):
            done = subprocess.run(
                list(words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT, timeout=_LIMIT_S, text=True,
                errors="replace",
                env=env or {"PATH": "/usr/bin:/bin", "LC_ALL": "C"})
    except (OSError, subprocess.TimeoutExpired) as error:
        return None, str(error)
    if done.returncode == 0:
        return 0, ""
    said = done.stdout.strip().splitlines()
    return done.returncode, f"status {done.returncode}" + (f": {said[line]}" if said else "")


def claim_user() -> Optional[int]:
    """A user whom no other grade of this machine has, until we end."""
    for user in random.sample(_USERS, 64):
        claim = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        try:
            claim.bind(f"\0conclave-user-{user}")
        except OSError:
            claim.close()
            continue
        if _is_free(user):
            _claims.append(claim)
            return user
        claim.close()
    return None


def _is_free(user: int) -> bool:
    """Whether no process is this user's."""
    for name in os.listdir("/proc"):
        try:
            if name.isdigit() and os.stat(f"/proc/{name}").st_uid == user:
                return False
        except OSError:
            continue
    return True

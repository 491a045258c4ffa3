"""Keeps the staff's files private on a shared machine.

Inside private(), a new file belongs to its owner alone, whatever the umask,
the directory or the replaced file allow. If the course file has the key
`staff`, outputs and results go to exactly those accounts too. A file of root's
belongs to the owner of its directory.

Every file starts out private, and grant() then applies the rule. The writers
in atomic.py call it, and so do mkdir() and open_file(). existing_access.py
applies the rule to files that are already there.
"""

from __future__ import annotations

import contextlib
import os
import stat
import sys
from pathlib import Path
from typing import IO, Any, Iterator, NamedTuple, Sequence

from . import posix_acl
from .posix_acl import OTHERS, OWN_GROUP, OWNER, USER
from .staff_accounts import Staff, owning_group

ROOT = Path(__file__).resolve().parents[2]
IS_STAFF_KIT = (ROOT / "grader" / "grade-class").exists()
SANDBOX_GROUP = 65520  # of all sandbox users (confine/main.c), and no account


class _Command(NamedTuple):
    staff: Staff
    outputs: Sequence[Path]  # without links


_command: _Command | None = None


def build_directory() -> Path:
    return ROOT / (os.environ.get("BUILD") or "build")


@contextlib.contextmanager
def private(*outputs: Path | None, staff: Staff | None = None
            ) -> Iterator[None]:
    """Puts the rule in place of the user's umask."""
    global _command
    before, outer = _command, _command or _Command(Staff(), ())
    added = [Path(os.path.realpath(path)) for path in outputs if path]
    _command = _Command(staff or outer.staff, [*outer.outputs, *added])
    umask = os.umask(0o077)
    try:
        yield
    finally:
        os.umask(umask)
        _command = before


def first_mode(mode: int) -> int:
    """The mode to create a file with. A default ACL overrides the umask."""
    return mode & 0o700 if _command else mode


def mkdir(path: Path) -> None:
    """Creates a directory and its parents, if they are missing."""
    if not path.is_dir():
        mkdir(path.parent)
        path.mkdir(first_mode(0o777), exist_ok=True)
        grant(path, path)


def open_file(path: Path, mode: str) -> IO[Any]:
    """Opens a file that cannot be replaced by renaming, such as a lock."""
    owner = path.parent.stat().st_uid
    no_link = os.O_NOFOLLOW if os.geteuid() == 0 and owner != 0 else 0
    if no_link and path.is_symlink():
        # A user's link must not make root write to another account's file.
        target = Path(os.path.realpath(path))
        existing = next(filter(os.path.lexists, (target, *target.parents)))
        if existing.lstat().st_uid == owner:
            path = target
        else:
            path.unlink()
            print(f"note: {path} was a link to another account's file, and "
                  "is now a file of its own", file=sys.stderr)
    file = open(path, mode, encoding="utf-8", opener=lambda name, flags:
                os.open(name, flags | no_link, first_mode(0o666)))
    if path.is_file():  # It may be a pipe or a terminal.
        grant(path.resolve(), path)
    return file


def grant(new: Path, place: Path) -> None:
    """Applies the rule to a new file or tree that is to be at `place`."""
    if not _command or new.is_symlink():
        return
    if new != place and new.is_dir():
        for child in new.iterdir():
            grant(child, place / child.name)
    directory = existing_parent(place)
    is_shared = _command.staff.names and (
        _is_among(place, _command.outputs) or record_of(directory))
    staff = _command.staff if is_shared else Staff()
    # If the file system has no owners or modes, the file stays as it is.
    with contextlib.suppress(OSError), opened(new) as handle:
        give_to(handle, staff, directory)
        owner = directory.stat().st_uid
        if os.geteuid() == 0 and (
                not is_shared or staff.includes((USER, owner))):
            os.chown(handle, owner, -1)


@contextlib.contextmanager
def opened(path: Path) -> Iterator[int]:
    """Raises OSError for a link, which may lead to another account's file."""
    handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        if not os.path.isdir(handle) and os.fstat(handle).st_nlink != 1:
            raise OSError(f"{path} has several links")
        yield handle
    finally:
        os.close(handle)


def give_to(handle: int, staff: Staff, directory: Path, most: int = 7) -> None:
    """The staff get the owner's permissions, up to `most`. Others get none."""
    own = os.fstat(handle).st_mode >> 6 & 7
    acl = {OWNER: own, OWN_GROUP: 0, OTHERS: 0}
    acl.update(dict.fromkeys(staff.members, own & most))
    group = owning_group(staff, directory) if staff.members else None
    if group:
        # Only a member can change the group. Others need the ACL's entry.
        with contextlib.suppress(OSError):
            os.chown(handle, -1, group[1])
            acl.pop(group, None)
            acl[OWN_GROUP] = own & most
    is_setgid = acl[OWN_GROUP] and os.path.isdir(handle)
    posix_acl.write(handle, acl, stat.S_ISGID if is_setgid else 0)


def existing_parent(place: Path) -> Path:
    return next(filter(os.path.isdir, place.absolute().parents)).resolve()


def record_of(directory: Path) -> Path | None:
    """The record of the class whose results are around a directory, if any."""
    for results in directory, *directory.parents:
        for record in results / "class.json", results / "reported.json":
            # Anyone can create these names in a sticky directory such as /tmp.
            if os.path.isfile(record) and (results / "students").is_dir() and \
                    not results.stat().st_mode & stat.S_ISVTX:
                return record
    return None


def _is_among(place: Path, outputs: Sequence[Path]) -> bool:
    """Whether it is an output, a part of one, or a directory that has one."""
    real = Path(os.path.realpath(place))
    return any(real.is_relative_to(output) or output.is_relative_to(real)
               for output in outputs)

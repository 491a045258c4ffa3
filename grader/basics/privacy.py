"""Grants access to the staff's files on a shared machine.

Inside private(), outputs and results go to exactly the staff, if the course
file names them. Otherwise, a file gets its access from where it is written:

    in place of a file            the access of that file
    in existing results           the access of those results
    in a staff group's directory  access for that group
    anywhere else                 none for other accounts

Those whom the directory's default ACL lets write get access too. A new file of
root's belongs to the owner of its directory. Every file starts out private,
and grant() then applies the rule. The writers in atomic.py call it, and so do
mkdir() and open_file(). access_notes.py reports the outcome.
"""

from __future__ import annotations

import contextlib
import os
import stat
import sys
from itertools import takewhile
from pathlib import Path
from typing import IO, Any, Iterator, NamedTuple, Optional, Sequence, Set

from . import posix_acl
from .posix_acl import GROUP, OTHERS, OWN_GROUP, OWNER, USER
from .staff_accounts import Member, Staff

ROOT = Path(__file__).resolve().parents[2]
IS_STAFF_KIT = (ROOT / "grader" / "grade-class").exists()
SANDBOX_GROUP = 65520  # of all sandbox users (confine/main.c), and no account


class Command(NamedTuple):
    staff: Staff
    outputs: Sequence[Path]  # without links
    offered: Set[Member]     # those whom a note has offered to list as staff


_command: Optional[Command] = None


def build_directory() -> Path:
    return ROOT / (os.environ.get("BUILD") or "build")


def command() -> Command:
    return _command or Command(Staff(), (), set())


@contextlib.contextmanager
def private(*outputs: Optional[Path], staff: Optional[Staff] = None
            ) -> Iterator[None]:
    """Puts the rule in place of the user's umask."""
    global _command
    before, outer = _command, command()
    added = [Path(os.path.realpath(path)) for path in outputs if path]
    _command = Command(staff or outer.staff, [*outer.outputs, *added],
                       outer.offered)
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
    is_new = not os.path.lexists(path)
    file = open(path, mode, encoding="utf-8", opener=lambda name, flags:
                os.open(name, flags | no_link, first_mode(0o666)))
    if is_new:
        grant(path, path)
    return file


def grant(new: Path, place: Path) -> None:
    """Applies the rule to a new file or tree that is to be at `place`."""
    if not _command or new.is_symlink():
        return
    if new != place and new.is_dir():
        for child in new.iterdir():
            grant(child, place / child.name)
    # If the file system has no owners or modes, the file stays as it is.
    with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
        handle = os.open(new, os.O_RDONLY | os.O_NOFOLLOW)
        stack.callback(os.close, handle)
        if os.path.isdir(handle) or os.fstat(handle).st_nlink == 1:
            _set_access(handle, new, place)


def existing_parent(place: Path) -> Path:
    return next(filter(os.path.isdir, place.absolute().parents)).resolve()


def record_of(directory: Path) -> Optional[Path]:
    """A file that has the access of the results around a directory, if any."""
    for results in directory, *directory.parents:
        for record in results / "class.json", results / "reported.json":
            # Anyone can create these names in a sticky directory such as /tmp.
            if os.path.isfile(record) and (results / "students").is_dir() and \
                    not results.stat().st_mode & stat.S_ISVTX:
                return record
    return None


def _model(new: Path, place: Path, record: Optional[Path]) -> Optional[Path]:
    """The replaced file or the part of the results whose access to copy."""
    is_same_kind = stat.S_ISDIR if new.is_dir() else stat.S_ISREG
    if new != place and os.access(place, os.R_OK) and \
            is_same_kind(place.lstat().st_mode) and not _is_foreign(place):
        return place
    if record and new.is_dir():
        students = record.with_name("students")
        return None if students.samefile(new) else students
    return record


def _is_foreign(path: Path) -> bool:
    """Whether another account left the file in a directory such as /tmp."""
    directory = path.parent.stat()
    return directory.st_mode & 0o1002 == 0o1002 and \
        path.lstat().st_uid not in (os.geteuid(), directory.st_uid)


def _is_output(place: Path) -> bool:
    """Whether it is an output, a part of one, or a directory that has one."""
    real = Path(os.path.realpath(place))
    return any(real.is_relative_to(output) or output.is_relative_to(real)
               for output in command().outputs)


def _set_access(handle: int, new: Path, place: Path) -> None:
    staff, directory = command().staff, existing_parent(place)
    record = record_of(directory)
    model = _model(new, place, record)
    owner = (place if model == place else directory).stat().st_uid
    bits = 7 if new.stat().st_mode & stat.S_IXUSR else 6
    # A misspelled name must not lock a colleague out of existing results.
    is_declared = staff.names and not (model and staff.unknown)
    if is_declared and (record or _is_output(place)):
        _give_to_staff(handle, bits, staff, directory)
        if os.geteuid() == 0 and staff.includes((USER, owner)):
            os.chown(handle, owner, -1)
        return
    acl = access_by_place(directory, model, bits)
    source = (model or directory).stat()
    try:
        os.chown(handle, owner if os.geteuid() == 0 else -1, source.st_gid)
    except OSError:  # The file keeps our group, which counts as "others".
        if posix_acl.has_names(acl) and acl[OWN_GROUP]:
            acl[GROUP, source.st_gid] = acl[OWN_GROUP]
        acl[OWN_GROUP] = acl[OTHERS]
    acl.pop((USER, os.fstat(handle).st_uid), None)  # The owner needs no entry.
    if model or posix_acl.default(directory) or acl[OWN_GROUP]:
        setgid = source.st_mode & stat.S_ISGID if new.is_dir() else 0
        posix_acl.write(handle, acl, setgid)


def _give_to_staff(handle: int, bits: int, staff: Staff,
                   directory: Path) -> None:
    acl = {OWNER: bits, OWN_GROUP: 0, OTHERS: 0}
    acl.update(dict.fromkeys(staff.members, bits))
    group = owning_group(staff, directory)
    if group:
        # Only a member can change the group. Others need the ACL's entry.
        with contextlib.suppress(OSError):
            os.chown(handle, -1, group[1])
            acl.pop(group, None)
            acl[OWN_GROUP] = bits
    is_setgid = acl[OWN_GROUP] and os.path.isdir(handle)
    posix_acl.write(handle, acl, stat.S_ISGID if is_setgid else 0)


def owning_group(staff: Staff, directory: Path) -> Optional[Member]:
    """The group of the staff's files, which needs no ACL."""
    for member in staff.members:
        if member[0] == GROUP:
            return member
    own = GROUP, directory.stat().st_gid
    if not posix_acl.is_supported(directory) and staff.includes(own):
        return own
    return None


def access_by_place(directory: Path, model: Optional[Path], bits: int
                    ) -> posix_acl.Acl:
    """The access of a new file, if the staff are not declared."""
    if model:
        acl = posix_acl.read(model)
    else:
        acl = {OWNER: bits, OWN_GROUP: 0, OTHERS: 0}
        for path in group_directories(directory):
            if not path.stat().st_mode & 0o007 and \
                    posix_acl.read(directory)[OWN_GROUP]:
                acl[OWN_GROUP] = bits
    for key, inherited in posix_acl.default(directory).items():
        # Those who only read may be the class.
        may_write = inherited & os.W_OK
        acl.setdefault(key, inherited & acl[OWNER] if may_write else 0)
    if posix_acl.has_names(acl):  # An ACL's author is seldom listed in it.
        above = takewhile(posix_acl.default, (directory, *directory.parents))
        for path in [model] if model else above:
            if path.stat().st_uid != 0:
                acl[USER, path.stat().st_uid] = acl[OWNER]
    return acl


def group_directories(directory: Path) -> Iterator[Path]:
    """The setgid directories, at or above this one, that have passed on their
    group to it, and to which that group may write."""
    for path in directory, *directory.parents:
        info = path.stat()
        if not info.st_mode & stat.S_ISGID or \
                info.st_gid != directory.stat().st_gid:
            break
        if posix_acl.read(path)[OWN_GROUP] & os.W_OK:
            yield path

"""Applies the rule of privacy.py to files that are already there: the
solutions, the secret and earlier results. Each function returns notes.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from . import denied, git, posix_acl, privacy
from .posix_acl import GROUP, OTHERS, OWN_GROUP, OWNER, USER
from .staff_accounts import Member, Staff

# The directories that the kit creates in a class's results.
_OF_RESULTS = {"students", "again", "earlier", "replaced", "inputs", "answers",
               "interviews", "bake-off", ".equal", ".handed-in", ".work"}


def close_solutions(root: Path, staff: Staff,
                    hidden: Path | None = None) -> list[str]:
    """The repository's history and the build hold the solutions too."""
    built = root / (os.environ.get("BUILD") or "build") / "release"
    paths = root / "solution", git.history_of(root, "solution"), built, hidden
    return [note for path in paths if path for note in _close(path, staff)]


def protect_secret(path: Path | None, staff: Staff) -> list[str]:
    if not (path and os.path.isfile(path)):
        return []
    notes = _close(path, staff)
    if staff.names:
        _share(path.resolve(), staff)
    return [f"{note}. If students may have read it, replace the secret"
            for note in notes]


def protect_results(results: Path | None, staff: Staff) -> list[str]:
    """A directory that has other uses, such as a home directory, is never
    shared, and is closed only if grades in it are open."""
    if not (results and os.path.isdir(results / "students")):
        return []
    results = results.resolve()
    record = privacy.record_of(results)
    if not record or record.parent != results:
        return _close(results / "students", staff)
    entries = list(results.iterdir())
    grades = record, results / "students", results / "marks.csv"
    is_dedicated = all(
        entry.name in _OF_RESULTS for entry in entries if entry.is_dir())
    notes = []
    if any(_is_open(path, staff) for path in (
            entries if is_dedicated else grades)):
        notes = _close(results, staff)
    if is_dedicated and staff.names:
        _share_tree(results, staff)
    return notes


def _share_tree(path: Path, staff: Staff) -> None:
    _share(path, staff)
    # A running grade may have admitted the sandbox's users to .work.
    if path.name != ".work" and not os.path.islink(path):
        with contextlib.suppress(OSError):  # a file, or a colleague's
            for child in path.iterdir():
                _share_tree(child, staff)


def _share(path: Path, staff: Staff) -> None:
    """A colleague's file waits for that colleague's next command."""
    with contextlib.suppress(OSError):
        if _is_open(path, staff) or not _admitted(path) >= set(staff.members):
            with privacy.opened(path) as handle:
                privacy.give_to(handle, staff, path.parent)


def _close(path: Path, staff: Staff) -> list[str]:
    """The staff keep the most that anyone but the owner had."""
    path = Path(os.path.realpath(path))
    if not _is_open(path, staff):
        return []
    mode = path.stat().st_mode
    try:
        handle = os.open(path, os.O_RDONLY)
        try:
            privacy.give_to(handle, staff, path.parent, (mode >> 3 | mode) & 7)
        finally:
            os.close(handle)
        outcome = "is now closed; the course file's key `staff` shares it"
    except OSError:
        outcome = f"only {denied.owner_of(path)} can close it"
    if not all(parent.stat().st_mode & 0o011 for parent in path.parents):
        return []  # No other account could reach it.
    return [f"note: {path} was open to other accounts, and {outcome}"]


def _is_open(path: Path, staff: Staff) -> bool:
    """Whether its own permissions admit an account outside the staff."""
    if os.path.islink(path) or not os.path.exists(path):
        return False
    others = _admitted(path) - {(USER, path.stat().st_uid)}
    return OTHERS in others or not all(map(staff.includes, others))


def _admitted(path: Path) -> set[Member]:
    """The accounts and groups that have any permission, and OTHERS."""
    info = path.stat()
    names = {OWNER: (USER, info.st_uid), OWN_GROUP: (GROUP, info.st_gid)}
    found = {names.get(key, key)
             for key, bits in posix_acl.read(path).items() if bits}
    return found - {(GROUP, privacy.SANDBOX_GROUP)}

"""Applies the rule of privacy.py to files that are already there: the
solutions, the secret, earlier results and a student's work. Each function
returns notes.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path
from typing import Sequence

from . import bookmarks, denied, git, posix_acl, privacy
from .posix_acl import GROUP, OTHERS, OWN_GROUP, OWNER, USER
from .staff_accounts import Member, Staff

# The directories that the kit creates in a class's results.
_OF_RESULTS = {"students", "again", "earlier", "replaced", "inputs", "answers",
               "given", "interviews", "bake-off", ".equal", ".handed-in",
               ".work"}


def close_solutions(root: Path, staff: Staff,
                    *hidden: Path | None) -> list[str]:
    """The repository's history and the build hold the solutions too."""
    history = git.history_of(root, "solution")
    paths = root / "solution", history, _build_to_close(root), *hidden
    return [note for path in paths if path for note in _close(path, staff)]


def close_work(root: Path) -> list[str]:
    """Closes each place in a student's package that holds their code."""
    paths = [root / "labs", root / bookmarks.DIRECTORY, _build_to_close(root),
             root / ".git"]
    closed = []
    for path in paths:
        if _close(path, Staff()) and not _is_open(path.resolve(), Staff()):
            closed.append(f"{path.name}/")
    if not closed:
        return []
    return [f"Other accounts can no longer read your {', '.join(closed)}."]


def _build_to_close(root: Path) -> Path:
    """A build directory outside the kit may have other uses."""
    build = root / (os.environ.get("BUILD") or "build")
    if build != root / "build" or build.is_symlink():
        build /= "release"
    with contextlib.suppress(OSError):  # The command may build there later.
        build.mkdir(0o700)
    return build


def protect_secret(path: Path | None, staff: Staff) -> list[str]:
    if not (path and os.path.isfile(path)):
        return []
    notes = _close(path, staff)
    if staff.names:
        _share(path.resolve(), staff)
    return [f"{note}. If students may have read it, replace the secret"
            for note in notes]


def protect_results(results: Path | None, staff: Staff,
                    planned: Sequence[Path] = ()) -> list[str]:
    """A directory that has other uses, such as a home directory, is never
    shared, and is closed only if grades in it are open. `planned` has the
    course file's results directories, in which every file counts as a result.
    """
    if not (results and os.path.isdir(results / "students")):
        return []
    results = results.resolve()
    home = Path(os.path.realpath(os.path.expanduser("~")))
    is_planned = results in [path.resolve() for path in planned] and not any(
        path.is_relative_to(results) for path in (privacy.ROOT, home))
    record = privacy.record_of(results)
    if not is_planned and (not record or record.parent != results):
        return _close(results / "students", staff)
    entries = sorted(results.iterdir())
    others = [entry.name for entry in entries
              if entry.is_dir() and entry.name not in _OF_RESULTS]
    is_dedicated = is_planned or not others
    grades = [record or results, results / "students", results / "marks.csv"]
    notes = []
    if any(_is_open(path, staff) for path in (
            entries if is_dedicated else grades)):
        notes = _close(results, staff)
    if staff.names and is_dedicated:
        _share_tree(results, staff)
    elif staff.names and not _admitted(results) >= set(staff.members):
        notes.append(f"note: staff: {results} is not shared, because it also "
                     f"has the directory {others[0]}; move that elsewhere")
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

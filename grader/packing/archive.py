"""Writes a package as a directory, or as an archive of reproducible bytes."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import time

from basics import privacy, staff_accounts
from basics.atomic import replace_files
from classroom.common.archive_bytes import (Entry, Files, tar_bytes,  # noqa: F401
                                            tar_gz_bytes, zip_bytes)


def write_folder(files: Files, folder: pathlib.Path, mode: int = 0o777) -> None:
    """Makes the folder anew."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(privacy.first_mode(mode), parents=True, exist_ok=True)
    privacy.grant(folder, folder)
    # With one date, a grade need not read the files to find edits (kit.edited).
    now = int(time.time()) - 2
    for name in sorted(files):
        path = folder / name
        privacy.mkdir(path.parent)
        path.touch(0o777 if files[name].program else 0o666)
        path.write_bytes(files[name].content)
        privacy.grant(path, path)
        os.utime(path, (now, now))


def replace(path: pathlib.Path, content: bytes) -> None:
    """All of it or nothing."""
    replace_files({path: content})


def _write_autograder(files: Files, path: pathlib.Path, is_zipped: bool,
                      is_public: bool, staff: staff_accounts.Staff) -> None:
    is_new = not path.parent.exists()
    # Students' packages may go here too.
    path.parent.mkdir(parents=True, exist_ok=True)
    with contextlib.nullcontext() if is_public else privacy.private(path, staff=staff):
        if is_new and staff.members:
            privacy.grant(path.parent, path.parent)
        if is_zipped:
            replace(path, zip_bytes(files))
            return
        write_folder(files, path)
    if not is_public:
        # The directory keeps others out. A platform runs as another user.
        for file in path.rglob("*"):
            mode = file.stat().st_mode
            file.chmod(mode | (0o055 if mode & 0o100 else 0o044))

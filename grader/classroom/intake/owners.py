"""Checks who owns a file in a directory that students write to."""

from __future__ import annotations

import os
import pathlib
import pwd
import stat
from typing import Container


def other_student(path: pathlib.Path, name: str, names: Container[str]) -> str:
    """The login of a file's owner, if that is a student, and `name` is the
    login of someone else; otherwise "". `names` are those of all files."""
    uid, directory = path.lstat().st_uid, path.parent.stat()
    if uid in (0, os.getuid(), directory.st_uid):
        return ""
    try:
        owner = pwd.getpwuid(uid)
        if pwd.getpwnam(name.lower()).pw_uid == uid:
            return ""
    except KeyError:
        return ""
    # A directory for collecting work is sticky, and has the staff's group.
    is_student = owner.pw_name.lower() in names or (
        directory.st_mode & stat.S_ISVTX and directory.st_gid
        not in os.getgrouplist(owner.pw_name, owner.pw_gid))
    return owner.pw_name if is_student else ""

"""Reads and writes a file's permissions, with its POSIX ACL if it has one.

Linux keeps an ACL in an extended attribute: the version, 2, in four bytes, and
then the entries in sorted order, each as tag (2), permissions (2) and id (4).
"""

from __future__ import annotations

import contextlib
import errno
import os
import struct
from pathlib import Path

USER, GROUP = 2, 8  # the tags of the entries that have an id
OWNER, OWN_GROUP, _MASK, OTHERS = ((tag, 2**32 - 1) for tag in (1, 4, 16, 32))
_ACCESS = "system.posix_acl_access"
Acl = dict[tuple[int, int], int]  # effective permissions, by tag and id


def read(path: Path) -> Acl:
    try:
        entries = struct.iter_unpack("<HHI", os.getxattr(path, _ACCESS)[4:])
    except OSError:
        mode = path.stat().st_mode
        return {OWNER: mode >> 6 & 7, OWN_GROUP: mode >> 3 & 7,
                OTHERS: mode & 7}
    acl = {(tag, number): bits for tag, bits, number in entries}
    mask = acl.pop(_MASK, 7)
    return {key: bits if key in (OWNER, OTHERS) else bits & mask
            for key, bits in acl.items()}


def has_names(acl: Acl) -> bool:
    return any(tag in (USER, GROUP) for tag, _ in acl)


def is_supported(file: Path | int) -> bool:
    try:
        os.getxattr(file, _ACCESS)
    except OSError as error:
        return error.errno != errno.ENOTSUP
    return True


def write(handle: int, acl: Acl, setgid: int) -> None:
    with contextlib.suppress(OSError):  # chmod keeps inherited entries.
        _write(handle, {key: acl[key] for key in (OWNER, OWN_GROUP, OTHERS)})
    os.chmod(handle,
             setgid | acl[OWNER] << 6 | acl[OWN_GROUP] << 3 | acl[OTHERS])
    if has_names(acl) and is_supported(handle):
        mask = 0
        for key in acl.keys() - {OWNER, OTHERS}:
            mask |= acl[key]
        _write(handle, {**acl, _MASK: mask})


def _write(handle: int, acl: Acl) -> None:
    os.setxattr(handle, _ACCESS, struct.pack("<I", 2) + b"".join(
        struct.pack("<HHI", tag, bits, number)
        for (tag, number), bits in sorted(acl.items())))

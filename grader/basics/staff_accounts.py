"""The accounts and groups that the course file's key `staff` names.

The same file is used on machines with other accounts, so an unknown name is no
error.
"""

from __future__ import annotations

import contextlib
import functools
import grp
import os
import pwd
from pathlib import Path
from typing import Iterable, NamedTuple, Sequence

from . import posix_acl
from .posix_acl import GROUP, USER

Member = tuple[int, int]  # USER or GROUP, and its id


class Staff(NamedTuple):
    names: Sequence[str] = ()  # as in the course file; none without the key
    members: Sequence[Member] = ()
    unknown: Sequence[str] = ()

    def includes(self, member: Member) -> bool:
        """A group is included if it is listed, or all of its accounts are."""
        tag, number = member
        if member in self.members:
            return True
        if tag == USER:
            return any(
                (GROUP, group) in self.members for group in _groups_of(number))
        accounts = _accounts_in(number)
        return bool(accounts) and all(
            self.includes((USER, account)) for account in accounts)


def resolve(names: Sequence[str], course: Path | None) -> Staff:
    """The course file's owner is staff too, who could edit the list anyway."""
    if not (names and course):
        return Staff()
    found = {name: find(name) for name in names}
    members = list(dict.fromkeys(filter(None, found.values())))
    owner = course.stat().st_uid
    if owner and not Staff(members=members).includes((USER, owner)):
        members.append((USER, owner))
    return Staff(names, members, [name for name in found if not found[name]])


def find(name: str) -> Member | None:
    """The account of this name or id, or else the group. @NAME is a group."""
    bare = name.removeprefix("@")
    if bare.isdecimal() and int(bare) < 2**32 - 1:
        return USER if bare == name else GROUP, int(bare)
    with contextlib.suppress(KeyError, ValueError):
        return USER, pwd.getpwnam(name).pw_uid
    with contextlib.suppress(KeyError, ValueError):
        return GROUP, grp.getgrnam(bare).gr_gid
    return None


def name_of(member: Member) -> str:
    tag, number = member
    try:
        if tag == USER:
            return pwd.getpwuid(number)[0]
        return grp.getgrgid(number)[0]
    except KeyError:
        return str(number)


def described(members: Iterable[Member]) -> str:
    return " and ".join(
        f"the {'account' if member[0] == USER else 'group'} {name_of(member)}"
        for member in sorted(members))


def owning_group(staff: Staff, directory: Path) -> Member | None:
    """The group of the staff's files, which needs no ACL."""
    for member in staff.members:
        if member[0] == GROUP:
            return member
    own = GROUP, directory.stat().st_gid
    if not posix_acl.is_supported(directory) and staff.includes(own):
        return own
    return None


def notes(staff: Staff, directory: Path) -> list[str]:
    """Why someone whom the key names may get no access in this directory."""
    lines = [f"note: staff: this machine has no account or group '{name}', "
             "so it gets no access" for name in staff.unknown]
    if len(staff.names) == 1 and not staff.names[0].isdecimal():
        name = staff.names[0]
        namesake = find(f"@{name}")
        if namesake and not staff.includes(namesake):
            lines.append(f"note: staff: '{name}' means the account; for the "
                         f"group, write: staff = @{name}")
    if not posix_acl.is_supported(directory):
        group = owning_group(staff, directory)
        served = Staff(members=[(USER, os.geteuid()), *filter(None, [group])])
        lacking = [one for one in staff.members if not served.includes(one)]
        if lacking:
            lines.append(f"note: staff: {directory} has no POSIX ACLs, so "
                         f"{described(lacking)} cannot get access to new "
                         "files; name one group that has all of the staff")
    return lines


def _groups_of(account: int) -> Sequence[int]:
    try:
        entry = pwd.getpwuid(account)
    except KeyError:
        return ()
    return os.getgrouplist(entry.pw_name, entry.pw_gid)


@functools.lru_cache(maxsize=None)
def _accounts_in(group: int) -> set[int]:
    """The members that the system lists, which may be none."""
    if group == 0:  # Some systems add accounts such as `halt` to root's group.
        return {0}
    entries = pwd.getpwall()
    logins = []
    with contextlib.suppress(KeyError):
        logins = grp.getgrgid(group).gr_mem
    # A directory service may not list its accounts, but finds them by name.
    for login in name_of((GROUP, group)), *logins:
        with contextlib.suppress(KeyError):
            entries.append(pwd.getpwnam(login))
    return {entry.pw_uid for entry in entries
            if entry.pw_gid == group or entry.pw_name in logins}

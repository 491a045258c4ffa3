"""Says who can read the staff's files, apart from the staff and the owners.

Call notes() inside privacy.private(), before the outputs are written.
"""

from __future__ import annotations

import os
import shlex
import stat
from pathlib import Path
from typing import Dict, FrozenSet, Iterable, List, Optional, Set

from . import posix_acl, privacy, staff_accounts
from .posix_acl import GROUP, OTHERS, OWN_GROUP, USER
from .staff_accounts import Member, Staff

_EVERYONE = OTHERS


def notes(*paths: Optional[Path], secret: Optional[Path] = None) -> List[str]:
    """Alarms, and one line about writers, who are probably the staff."""
    staff, outputs, offered = privacy.command()
    alarms: Dict[FrozenSet[Member], List[Path]] = {}
    writers: Set[Member] = set()
    shared, lines = [], []
    for path in filter(None, (*paths, secret)):
        real = Path(os.path.realpath(path))
        if real in outputs and not os.path.exists(path):
            directory = privacy.existing_parent(real)
            if record := privacy.record_of(directory):
                path = real = record.parent  # It is a part of these results.
            else:
                lines += _left_out(path, directory, staff)
        readers = _readers(real)
        if readers and not staff.names:
            probable = readers & _writers(real)
            if probable - offered:
                writers |= probable
                shared.append(path)
            readers -= probable
            if _EVERYONE in readers:
                readers = {_EVERYONE}
        if readers:
            alarms.setdefault(frozenset(readers), []).append(path)
    for others, files in alarms.items():
        advice = "Replace the secret, and run" if secret in files else "Run"
        if others != {_EVERYONE}:
            advice = f"List colleagues in `staff`. Otherwise, {advice.lower()}"
        lines += _unknown_names(staff)
        commands: Dict[str, List[Path]] = {}
        for file in files:
            for command in _remedy(file, others, staff):
                commands.setdefault(command, []).append(file)
        script = "; ".join(f"{command} {_quoted(commands[command])}"
                           for command in sorted(commands))
        lines.append(f"note: {described(others)} can read {_quoted(files)}. "
                     f"{advice}: {script}")
    if writers:
        offered.update(writers)
        lines.append(
            f"note: {described(writers)} can read {_quoted(shared)}. Name the "
            f"staff in {staff.course or 'a course file'}. If these readers "
            f"include no student, write: {_key(writers)}")
    return list(dict.fromkeys(lines))


def output_notes(*outputs: Optional[Path]) -> List[str]:
    """notes(), except for files that keep the access which the user chose."""
    is_declared = privacy.command().staff.names
    return notes(*(path for path in outputs
                   if path and (is_declared or not os.path.isfile(path))))


def described(members: Iterable[Member]) -> str:
    names = []
    for member in sorted(members):
        if member == _EVERYONE:
            names.append("other accounts on this machine")
        else:
            kind = "account" if member[0] == USER else "group"
            names.append(f"the {kind} {staff_accounts.name_of(member)}")
    return " and ".join(names)


def _unknown_names(staff: Staff) -> List[str]:
    return [f"note: staff: this machine has no account or group '{name}', so "
            "it gets no access to new files" for name in staff.unknown]


def about_staff(staff: Staff, directory: Path) -> List[str]:
    """Why someone whom the key names may get no access in this directory."""
    lines = _unknown_names(staff)
    if len(staff.names) == 1 and not staff.names[0].isdecimal():
        name = staff.names[0]
        namesake = staff_accounts.find(f"@{name}")
        if namesake and not staff.includes(namesake):
            lines.append(f"note: staff: '{name}' means the account; for the "
                         f"group, write: staff = @{name}")
    if not posix_acl.is_supported(directory):
        group = privacy.owning_group(staff, directory)
        served = Staff(members=[group] if group else [])
        lacking = [member for member in staff.members
                   if not served.includes(member, os.geteuid())]
        if lacking:
            lines.append(f"note: staff: {directory} has no POSIX ACLs, so "
                         f"{described(lacking)} cannot get access to new "
                         "files; name one group that has all of the staff")
    return lines


def _left_out(path: Path, directory: Path, staff: Staff) -> List[str]:
    """Names those who might expect access to a new output, and get none."""
    if staff.names:
        return about_staff(staff, directory)
    expected, info = posix_acl.default(directory), directory.stat()
    # Anyone may write to a sticky directory, so that one is no group's.
    is_groups = any(not above.stat().st_mode & stat.S_ISVTX
                    for above in privacy.group_directories(directory))
    expected[OWN_GROUP] = 0
    if is_groups or info.st_mode & 0o2007 == stat.S_ISGID:
        expected[OWN_GROUP] = posix_acl.read(directory)[OWN_GROUP]
    lacking = _named(expected, info, os.R_OK) - _planned(directory, os.R_OK)
    if not lacking:
        return []
    return [f"note: {described(lacking)} will get no access to {path}. List "
            "colleagues in the course file's key `staff` "
            "(docs/instructor.md#shared-servers)"]


def _key(members: Set[Member]) -> str:
    if os.geteuid() != 0 and all(tag == USER for tag, _ in members):
        members = members | {(USER, os.geteuid())}
    return "staff = " + ", ".join(map(staff_accounts.spelling,
                                      sorted(members)))


def _quoted(paths: List[Path]) -> str:
    return shlex.join(map(str, paths))


def _remedy(path: Path, readers: FrozenSet[Member], staff: Staff) -> List[str]:
    """Commands, without the path, that shut out the readers. Colleagues may
    have had access as some of those, so the declared staff get their own."""
    info = path.stat()
    own, access = (GROUP, info.st_gid), "rwX" if info.st_mode & 0o022 else "rX"
    is_plain = not posix_acl.has_names(posix_acl.read(path))
    group = privacy.owning_group(staff, path)
    if readers == {_EVERYONE} and not staff.names:
        return ["chmod o-rwx"]
    has_acls = posix_acl.is_supported(path)
    if group and is_plain and (staff.members == [group] or not has_acls):
        return [f"chgrp {shlex.quote(staff_accounts.name_of(group))}",
                f"chmod g={access},o="]
    if not has_acls or is_plain and readers == {own} and not staff.names:
        return ["chmod go-rwx"]
    if staff.names:
        readers |= _named(posix_acl.read(path), info, os.R_OK | os.X_OK)
    entries = ["o::-", "g::-"] if own in readers else ["o::-"]
    for member in *sorted(readers - {_EVERYONE}), *staff.members:
        tag = "u" if member[0] == USER else "g"
        entries.append(f"{tag}:{staff_accounts.name_of(member)}:"
                       f"{'-' if member in readers else access}")
    return [f"setfacl -m {shlex.quote(','.join(entries))}"]


def _readers(path: Path) -> Set[Member]:
    """Those who can read a file at this path, or will once it is written."""
    outside = {_EVERYONE}
    for parent in filter(os.path.isdir, reversed(path.parents)):
        outside = _admitted(outside, parent, os.X_OK)
    found = _readers_in_tree(outside, path)
    staff, outputs, _ = privacy.command()
    if path in outputs and not staff.names:
        if os.path.isdir(path) and _admitted(outside, path, os.X_OK):
            found |= _planned(path, os.R_OK) - _denied(path)
        elif outside and not os.path.lexists(path):
            found |= _planned(privacy.existing_parent(path), os.R_OK)
    return found


def _readers_in_tree(outside: Set[Member], path: Path) -> Set[Member]:
    if os.path.islink(path):
        return set()
    if os.path.isfile(path):
        return _admitted(outside, path, os.R_OK)
    inside = _admitted(outside, path, os.X_OK)
    found: Set[Member] = set()
    if inside:
        for child in path.glob("*"):
            found |= _readers_in_tree(inside, child)
            if found >= inside:
                break
    # The members of a denied group can enter only as one of those admitted.
    if found and found & _denied(path):
        return (found - _denied(path)) | inside
    return found


def _denied(directory: Path) -> Set[Member]:
    return {key for key, bits in posix_acl.read(directory).items()
            if key[0] in (USER, GROUP) and not bits}


def _writers(path: Path) -> Set[Member]:
    found = _planned(privacy.existing_parent(path), os.W_OK)
    for part in filter(os.path.exists, (path, *path.parents)):
        found.add((USER, part.stat().st_uid))
        admitted = _admitted({_EVERYONE}, part, os.W_OK)
        if _EVERYONE not in admitted:  # The group of /tmp is not the staff.
            found |= admitted
    return found


def _planned(directory: Path, access: int) -> Set[Member]:
    """Those who get this access to a new file, if no staff are declared."""
    record = privacy.record_of(directory)
    acl = privacy.access_by_place(directory, record, 6)
    return _named(acl, (record or directory).stat(), access)


def _admitted(outside: Set[Member], path: Path, access: int) -> Set[Member]:
    """Those with this access, if `outside` can reach the path. A group's
    members may be unknown, so any two names may stand for the same account."""
    if not outside:
        return set()
    try:
        acl, info = posix_acl.read(path), path.stat()
    except OSError:
        return set()
    names = _named(acl, info, access)
    return names | outside if acl[OTHERS] & access else names


def _named(acl: posix_acl.Acl, info: os.stat_result,
           access: int) -> Set[Member]:
    members = {key for key, bits in acl.items()
               if key[0] in (USER, GROUP) and bits & access}
    if acl[OWN_GROUP] & access and info.st_gid != privacy.SANDBOX_GROUP:
        members.add((GROUP, info.st_gid))
    staff = privacy.command().staff
    return {member for member in members
            if not staff.includes(member, 0, os.geteuid(), info.st_uid)}

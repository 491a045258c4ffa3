"""Why a machine does not offer a level of the sandbox, and what would change
that: the true cause, in a sentence.

    namespaces("bwrap: setting up uid map: Permission denied")
    closed_to_others(root)   the folder at which other users stop
"""

from __future__ import annotations

import pathlib
import re

from basics.sources import text_or_empty

SYSTEM = pathlib.Path("/")  # tests have another
_REFUSED = re.compile(r"namespace|uid map|RTM_NEW|Operation not permitted"
                      r"|Permission denied|No space left")
# Settings that forbid namespaces to users, and how each is changed.
_SETTINGS = (
    ("kernel/apparmor_restrict_unprivileged_userns", "1",
     "AppArmor does not let ordinary users create namespaces",
     "kernel.apparmor_restrict_unprivileged_userns=0"),
    ("kernel/unprivileged_userns_clone", "0",
     "the kernel does not let ordinary users create namespaces",
     "kernel.unprivileged_userns_clone=1"),
    ("user/max_user_namespaces", "0", "user namespaces are disabled",
     "user.max_user_namespaces=10000"),
)
_OF_CONTAINERS = (".dockerenv", "run/.containerenv")


def namespaces(said: str) -> str:
    """Why bubblewrap, which is there, has ended with some words."""
    if not _REFUSED.search(said):
        return f"bubblewrap is installed, but does not work ({said})"
    for name, value, cause, cure in _SETTINGS:
        if text_or_empty(SYSTEM / "proc/sys" / name).strip() == value:
            return (f"bubblewrap is installed, but {cause}: run sudo sysctl "
                    f"-w {cure}, or grade as root")
    if any((SYSTEM / name).exists() for name in _OF_CONTAINERS):
        return ("bubblewrap is installed, but this container does not allow "
                "namespaces: start it with --security-opt seccomp=unconfined, "
                "and the same for systempaths and apparmor, or grade outside "
                "it")
    return (f"bubblewrap is installed, but cannot create namespaces ({said}): "
            "grade as root, or on another machine")


def closed_to_others(path: pathlib.Path) -> pathlib.Path | None:
    """The topmost folder on the way to a file that others cannot enter."""
    for folder in reversed(path.resolve().parents):
        if not folder.stat().st_mode & 0o001:
            return folder
    return None

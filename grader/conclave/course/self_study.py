"""What only a self-study workspace has: two rounds, and a link to its kit.

The link is how `make learn` finds model answers. It is in no manifest and git
ignores it, so neither a package nor a clone carries it. Its lines are the
kit's path, the kit's version and the workspace's version.
"""

from __future__ import annotations

import os
import pathlib
import re
import shlex

from basics.atomic import replace_file
from basics.manifest import MANIFEST

from . import kit, tasks

ROUNDS = ".rounds"  # in labs/, while `make learn` takes two rounds
LINK = ".model/kit"  # grader/container reads it too
_CLASS_NOTICE = re.compile(rb".*\n\s*> \*\*")


class NotConnected(Exception):
    """The message says how to connect the workspace."""


def is_workspace(root: pathlib.Path) -> bool:
    """In a class's package, and with a course file, each assignment has a
    notice below its title (packing/course.py)."""
    return (root / MANIFEST).is_file() and not any(
        _CLASS_NOTICE.match(tasks.newest(page).read_bytes())
        for page in root.glob("labs/*/README.md"))


def connect(workspace: pathlib.Path, root: pathlib.Path) -> None:
    """Links a workspace to the kit at `root`, or unlinks it if it belongs to a
    class. Raises OSError."""
    link, place = workspace / LINK, workspace.resolve()
    if not is_workspace(workspace):
        link.unlink(missing_ok=True)
        return
    # A dev container shows the kit, with the workspace in it, at another path.
    path = os.path.relpath(root, place) if root in place.parents else root
    link.parent.mkdir(exist_ok=True)
    replace_file(link.with_name(".gitignore"), "*\n")
    replace_file(link, os.fsencode(
        f"{path}\n{kit.version(root)}\n{kit.version(workspace)}\n"))


def connected_kit(workspace: pathlib.Path) -> pathlib.Path:
    """Raises NotConnected."""
    try:
        path, *versions = os.fsdecode(
            (workspace / LINK).read_bytes()).splitlines()
        root = (workspace / path).resolve()
        if not (root / "solution").is_dir():
            problem = f"which is no longer at {root}"
        elif versions != [kit.version(root), kit.version(workspace)]:
            problem = f"but the one at {root} no longer matches this workspace"
        else:
            return root
    except (OSError, ValueError, KeyError):
        problem = "and this workspace is not connected to one"
    make = os.environ.get("CONCLAVE_MAKE", "make")
    raise NotConnected(
        f"Model answers come from your copy of Conclave, {problem}. To update "
        "and connect this workspace, which keeps your work, run this in that "
        f"copy: {make} workspace CONNECT=1 DIR={shlex.quote(str(workspace))}")

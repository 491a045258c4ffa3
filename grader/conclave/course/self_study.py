"""What only a self-study workspace has: two rounds, and a link to its kit.

The link is how `make learn` finds model answers. It is in no manifest and git
ignores it, so neither a package nor a clone carries it. Its first line is the
kit's path.
"""

from __future__ import annotations

import os
import pathlib
import re
import shlex

from basics.atomic import replace_file
from basics.manifest import SELF_STUDY, Trouble, digest, read_manifest

ROUNDS = ".rounds"  # in labs/, while `make learn` takes two rounds
START = ".start"  # in labs/; names the lab of `make workspace FROM=`
LINK = ".model/kit"  # grader/container reads it too
# The files that a model answer must fit, and the code that shows it.
_SHARED = re.compile(r"(handout/.*\.h|labs/[^/]+/([^/]+\.h|tasks\.ini)"
                     r"|grader/conclave/learn/model\.py)")


class NotConnected(Exception):
    """The message says how to connect the workspace."""


def is_workspace(root: pathlib.Path) -> bool:
    return (root / SELF_STUDY).is_file()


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
    replace_file(link, os.fsencode(f"{path}\n"))


def _matches(workspace: pathlib.Path, root: pathlib.Path) -> bool:
    for name, value in read_manifest(workspace).items():
        path = root / name
        if _SHARED.fullmatch(name) and not (
                path.is_file() and digest(path.read_bytes()) == value):
            return False
    return True


def connected_kit(workspace: pathlib.Path) -> pathlib.Path:
    """Raises NotConnected."""
    try:
        path, *_ = os.fsdecode(
            (workspace / LINK).read_bytes()).splitlines()
        root = (workspace / path).resolve()
        if not (root / "solution").is_dir():
            problem = f"which is no longer at {root}"
        elif not _matches(workspace, root):
            problem = f"but the one at {root} no longer matches this workspace"
        else:
            return root
    except (OSError, ValueError, Trouble):
        problem = "and this workspace is not connected to one"
    make = os.environ.get("CONCLAVE_MAKE", "make")
    raise NotConnected(
        f"Model answers come from your copy of Conclave, {problem}. To update "
        "and connect this workspace, which keeps your work, run this in that "
        f"copy: {make} workspace CONNECT=1 DIR={shlex.quote(str(workspace))}")

"""Reads commits from a student's git clone, without changing it.

Only plumbing commands run, and they may not fetch, so nothing in the clone's
configuration or attributes can start a program.
"""

from __future__ import annotations

import contextlib
import datetime
import os
import pathlib
import re
import subprocess
from typing import Iterator, NamedTuple, Sequence

from basics import denied, on_disk

from ..results import memo
from .archives import Broken
from ..results.attempt import COMMIT, TAG, Attempt

MAX_COMMITS = 1000
MAX_BRANCHES = 20
CHECKED_OUT, MERGED = "", "*"  # No branch can have these names.
_CODE = ("*.c", "*.h", "*12-hunt/*.py")
_LIMIT_S = 600
_TAGGED_COMMIT = re.compile(r"submit/\d{4}.*-([0-9a-f]{7,40})")


class File(NamedTuple):
    name: str
    blob: str  # "" for a link or a submodule
    size: int


def _git(clone: pathlib.Path, *args: str, lines: Sequence[str] = ()) -> bytes:
    """Raises Broken."""
    try:
        return subprocess.run(
            ["git", f"--git-dir={clone / '.git'}", "--no-replace-objects",
             "-c", "core.fsmonitor=", *args],
            input="".join(f"{line}\n" for line in lines).encode(),
            env={"PATH": os.environ.get("PATH", os.defpath),
                 "GIT_ALLOW_PROTOCOL": "", "GIT_NO_LAZY_FETCH": "1"},
            capture_output=True, check=True, timeout=_LIMIT_S).stdout
    except (OSError, subprocess.SubprocessError) as error:
        raise Broken(f"git {args[0]} failed in {clone.name}", "clone it again"
                     ) from error


_remember: memo.Remember = memo.always_compute


@contextlib.contextmanager
def remembering(path: pathlib.Path) -> Iterator[None]:
    """Keeps git's replies in a file, so an unchanged clone runs no git."""
    global _remember
    try:
        with memo.kept_in(path) as _remember:
            yield
    finally:
        _remember = memo.always_compute


def _state(clone: pathlib.Path) -> str:
    """Every ref, which determines all commits; "" if they are unknown."""
    top = clone / ".git"
    if not os.path.isdir(top / "refs") or on_disk.exists(top / "reftable"):
        return ""
    paths = [top / "HEAD", top / "packed-refs", top / "shallow",
             *sorted(top.glob("refs/**/*"))]
    return ascii([(path.relative_to(top).as_posix(), path.read_bytes())
                  for path in paths
                  if on_disk.is_file(path) and not path.is_symlink()])


def _ask(clone: pathlib.Path, *args: str, lines: Sequence[str] = ()) -> bytes:
    """_git() for a question about commits. Raises Broken."""
    def reply() -> str:
        return _git(clone, *args, lines=lines).decode("latin-1")

    state = _state(clone)
    text: str = _remember((state, args, lines), reply) if state else reply()
    if " missing\n" in text:  # A fetch may have added the commit.
        text = reply()
    return text.encode("latin-1")


def commits(clone: pathlib.Path) -> tuple[Attempt, ...]:
    """The history of the checked-out branch, newest first."""
    objects = clone / ".git/objects"
    is_empty = on_disk.is_dir(clone / ".git") and not (
        denied.unreadable(objects) or any(objects.glob("*/*")))
    if is_empty:
        return ()
    try:
        listed = _ask(clone, "rev-list", "--first-parent", "--timestamp",
                      f"--max-count={MAX_COMMITS}", "HEAD", "--").decode()
        return tuple(
            Attempt(COMMIT, commit, _iso(seconds))
            for seconds, commit in map(str.split, listed.splitlines()))
    except (Broken, ValueError, OverflowError, OSError):
        return (Attempt(COMMIT, "", ""),)


def _iso(seconds: str) -> str:
    return datetime.datetime.fromtimestamp(
        int(seconds), datetime.timezone.utc).isoformat()


def changes(clone: pathlib.Path, submitted: Sequence[str] = ()
            ) -> dict[str, list[str]]:
    """The dates of the commits that change code, by branch. Other branches
    list only what the checked-out branch and the submitted commits lack."""
    def dates(*revisions: str) -> dict[str, str]:
        listed = _ask(clone, "rev-list", "--timestamp", "--full-history",
                      f"--max-count={MAX_COMMITS}", *revisions, "--", *_CODE)
        return {commit: _iso(seconds) for seconds, commit
                in map(str.split, listed.decode().splitlines())}

    try:
        own = dates("--first-parent", "HEAD")
        found = {
            CHECKED_OUT: own, MERGED: {
                commit: when
                for commit, when in dates("--no-merges", "HEAD").items()
                if commit not in own}}
        for ref in _refs(clone, "--no-merged=HEAD", "--sort=-committerdate",
                         f"--count={MAX_BRANCHES}", "refs/heads",
                         "refs/remotes"):
            name = re.sub(r"^refs/(heads|remotes/[^/]+)/", "", ref)
            if name != "HEAD":
                found.setdefault(ascii(name)[1:-1], {}).update(
                    dates("--no-merges", ref, "--not", "HEAD", *submitted))
    except (Broken, ValueError, OverflowError, OSError):
        return {}  # commits() reports a damaged clone.
    return {name: list(some.values()) for name, some in found.items() if some}


def _refs(clone: pathlib.Path, *args: str) -> list[str]:
    """Raises Broken."""
    return os.fsdecode(
        _ask(clone, "for-each-ref", "--format=%(refname)",
             *args)).split("\n")[:-1]


def submit_tags(clone: pathlib.Path) -> list[str]:
    """The names of Classroom 50's tags."""
    try:
        return [ascii(ref)[1:-1].removeprefix("refs/tags/")
                for ref in _refs(clone, "refs/tags/submit")]
    except Broken:
        return []


def tagged(clone: pathlib.Path, tags: Sequence[tuple[str, str]]
           ) -> tuple[Attempt, ...]:
    """The attempts for pairs of a time and a tag. A student can move a tag, so
    a commit id in the tag's name comes first."""
    names = []
    for _, tag_name in tags:
        named = _TAGGED_COMMIT.fullmatch(tag_name)
        names.append(named[1] if named
                     else f"refs/tags/{''.join(tag_name.split())}")
    try:
        found = _ask(clone, "cat-file", "--batch-check=%(objectname)", lines=[
            f"{name}^{{commit}}" for name in names]).decode().splitlines()
    except Broken:
        found = [""] * len(tags)
    return tuple(Attempt(TAG, commit if commit.isalnum() else "", when)
                 for (when, _), commit in zip(tags, found))


def files(clone: pathlib.Path, commit: str) -> Iterator[File]:
    """Raises Broken."""
    listed = _git(clone, "ls-tree", "-rlz", "--full-tree", commit)
    for line in os.fsdecode(listed).split("\0")[:-1]:
        head, _, name = line.partition("\t")
        mode, _, blob, size = head.split()
        if not mode.startswith("100"):
            yield File(name, "", 0)
        elif size.isdigit():
            yield File(name, blob, int(size))
        else:
            raise Broken(f"{clone.name} lacks some objects", "clone it again")


def contents(clone: pathlib.Path, wanted: list[File]) -> Iterator[bytes]:
    """Raises Broken."""
    data = _git(clone, "cat-file", "--batch",
                lines=[one.blob for one in wanted])
    end = -1
    for one in wanted:
        start = data.index(b"\n", end + 1) + 1
        end = start + one.size
        yield data[start:end]

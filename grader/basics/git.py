"""What the kit notices in a workspace that partners share through git."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
from typing import Iterator

from . import lab_names
from .manifest import MANIFEST, Trouble, read_manifest

COMMIT = 'git add -A . && git commit -m "Update the kit"'
_REMOTE_S = 5  # A deadline may be near.
_MARKER = re.compile(rb"^(?:<{7}|>{7})(?:[ \r]|$)", re.MULTILINE)


def is_repository(root: pathlib.Path) -> bool:
    """An enclosing repository may be for other files, such as dotfiles."""
    return (root / ".git").exists() or _was_committed(root, MANIFEST)


def output(directory: pathlib.Path, *args: str) -> bytes:
    """What git prints there; nothing if it is not installed."""
    with contextlib.suppress(OSError):
        return subprocess.run(["git", *args], cwd=directory,
                              capture_output=True).stdout
    return b""


def history_of(root: pathlib.Path, name: str) -> pathlib.Path | None:
    """The .git directory that holds a path of the kit, which may be above the
    kit or in another worktree."""
    if (root / ".git").is_dir():
        return root / ".git"
    if not output(root, "ls-files", "--", name):
        return None
    found = output(root, "rev-parse", "--git-common-dir").rstrip(b"\n")
    return root / os.fsdecode(found) if found else None


def _was_committed(root: pathlib.Path, pattern: str) -> bool:
    return bool(output(root, "rev-list", "-1", "HEAD", "--", pattern))


def is_partners_work(lab: pathlib.Path) -> bool:
    """Whether a lab's C files are as an author with another name and address
    committed them. In a container, only the last local commit has the user."""
    author = output(lab, "log", "-1", "--format=%an%n%ae", "--", "*.c")
    if not author or output(lab, "diff", "--name-only", "HEAD", "--", "*.c"):
        return False
    user = output(lab, "var", "GIT_AUTHOR_IDENT") + output(
        lab, "log", "-g", "-1", "--grep-reflog=^commit", "--format=%cn%n%ce")
    return set(author.splitlines()).isdisjoint(re.split(rb" <|> |\n", user))


def behind_upstream(root: pathlib.Path) -> list[str]:
    """A warning if the branch's upstream has commits that this clone lacks.
    If the remote does not answer, the last fetch decides."""
    branch = output(root, "symbolic-ref", "-q", "HEAD").strip()
    if not branch or not is_repository(root):
        return []
    fields = os.fsdecode(output(
        root, "for-each-ref", "--format=%(upstream:short)%0a"
        "%(upstream:remotename)%0a%(upstream:remoteref)", os.fsdecode(branch)
    )).split()
    if len(fields) != 3:
        return []
    upstream, remote, ref = fields
    newest = _remote_commit(root, remote, ref)
    missing = output(root, "rev-list", "-1", f"HEAD..{newest or upstream}")
    is_unfetched = newest and not output(root, "cat-file", "-t", newest)
    if not (missing or is_unfetched):
        return []
    return [f"This clone is behind {upstream}, so a partner's work may be "
            "missing. Run git pull."]


def _remote_commit(root: pathlib.Path, remote: str, ref: str) -> str:
    """Without a terminal, neither git nor ssh can ask for a password."""
    quiet = {"GIT_TERMINAL_PROMPT": "0", "GIT_ASKPASS": "",
             "SSH_ASKPASS_REQUIRE": "never"}
    with subprocess.Popen(
            ["git", "ls-remote", "--", remote, ref], cwd=root, text=True,
            env={**os.environ, **quiet}, start_new_session=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL) as process:
        try:
            return process.communicate(timeout=_REMOTE_S)[0].partition("\t")[0]
        except subprocess.TimeoutExpired:
            return ""
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def conflict_line(content: bytes) -> int:
    """The line of a text file's first conflict marker, or 0."""
    if b"\0" in content or b"<" * 7 not in content and b">" * 7 not in content:
        return 0
    found = _MARKER.search(content)
    return content.count(b"\n", 0, found.start()) + 1 if found else 0


def partial_labs(root: pathlib.Path) -> Iterator[str]:
    """A note on each lab that disagrees with the manifest. A package has only
    the headers of a later lab, and students may delete C files and pages."""
    with contextlib.suppress(Trouble, OSError, ValueError):
        given = [name for name in read_manifest(root) if name[:5] == "labs/"]
        for lab in lab_names.folders_in(root / "labs"):
            names = [name for name in given if name.startswith(f"labs/{lab}/")]
            gaps = [f"{name} is missing" for name in names if not (
                name.endswith((".c", ".h", ".md"))
                or os.path.exists(f"{root}/{name}")
                or _was_committed(root, name))]
            if names and f"labs/{lab}/README.md" not in names and \
                    any(root.glob(f"labs/{lab}/*.c")) and \
                    _was_committed(root, f"labs/{lab}/*.c"):
                gaps.append(f"{MANIFEST} does not list its files")
            if gaps and _was_committed(root, MANIFEST):
                yield (f"Lab {lab} was probably only partly committed: "
                       f"{gaps[0]}. In the clone that ran make update, run "
                       f"`{COMMIT}` and push; then pull here. Or run make "
                       "update here.")

"""The command line of `make update`. update.py says what an update keeps."""

from __future__ import annotations

import argparse
import contextlib
import fcntl
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
from typing import Iterator, Sequence

from basics import git, atomic
from basics.manifest import MANIFEST, Trouble, digest, read_manifest

from .news import News
from .overlay import Update, is_older

ROOT = pathlib.Path(__file__).resolve().parents[2]


def unpack(archive: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    """A kit's tar file, unpacked; its top folder. Trouble."""
    try:
        with tarfile.open(archive) as tar:
            members = tar.getmembers()
            for one in members:
                path = pathlib.PurePosixPath(one.name)
                if not (one.isreg() or one.isdir()) or path.is_absolute() or \
                        ".." in path.parts:
                    raise Trouble(f"{archive} is not a kit: it contains the "
                                  f"link, device or unsafe path {one.name}")
            for one in members:
                _extract(tar, one, into)
    except (OSError, EOFError, tarfile.TarError) as error:
        raise Trouble(f"cannot unpack {archive}: {error}") from error
    tops = list(into.iterdir())
    if len(tops) != 1 or not (tops[0] / MANIFEST).is_file():
        raise Trouble(f"{archive} is not a kit: it must contain one directory "
                      f"with a {MANIFEST} file")
    return tops[0]


def _extract(tar: tarfile.TarFile, member: tarfile.TarInfo,
             into: pathlib.Path) -> None:
    """Writes one file. (TarFile.extract warns on Python 3.12 and 3.13 unless
    it is given an argument that 3.11.3 lacks.)"""
    content = tar.extractfile(member)
    if content is not None:
        path = into / member.name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.read())
        path.chmod(member.mode & 0o755 | 0o600)


def lay_over(kit: pathlib.Path, into: pathlib.Path, may_check: bool = True
             ) -> None:
    """Does it, and says what it did."""
    if kit.resolve() == into.resolve():
        raise Trouble("the new kit and the directory to update are the same")
    warnings = News(Update(kit, into)).warnings()
    for warning in warnings:
        print(f"Warning: {warning}.", flush=True)
    if warnings and not _agrees():
        raise Trouble("nothing was changed")
    # The student may have started a lab while the question was open.
    with atomic.locked(into):
        update = Update(kit, into)
        news = News(update)
        try:
            update.run()
        except (OSError, KeyboardInterrupt):
            for sentence in update.told:
                print(f"- {sentence}", flush=True)
            raise
    _refresh_editor(into)
    for line in itertools.chain(news.lines(), news.setbacks(may_check)):
        print(line, flush=True)
    if git.is_repository(into.resolve()):
        print(f"Commit the whole update, with its new files:\n  {git.COMMIT}"
              "\nIf you have a partner, push. They run git pull, and not make "
              "update.")


def _refresh_editor(into: pathlib.Path) -> None:
    """Lets the new kit replace the files that the old one wrote for clangd."""
    with contextlib.suppress(OSError):
        (into / "compile_commands.json").unlink()
        code = ("from conclave.command import clangd; import pathlib; "
                "clangd.refresh(pathlib.Path.cwd().parent)")
        subprocess.run([sys.executable, "-EBc", code], cwd=into / "grader",
                       stderr=subprocess.DEVNULL)


@contextlib.contextmanager
def _scratch(into: pathlib.Path) -> Iterator[pathlib.Path]:
    """A temporary directory. It is locked while it is in use, so that the next
    update of `into` can remove it if this one is killed."""
    prefix = f"cv-update-{digest(bytes(into.resolve()))[:12]}-"
    for old in pathlib.Path(tempfile.gettempdir()).glob(f"{prefix}*"):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            handle = os.open(old, os.O_RDONLY | os.O_DIRECTORY)
            stack.callback(os.close, handle)
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(old)
    with tempfile.TemporaryDirectory(prefix=prefix) as folder, \
            atomic.locked(pathlib.Path(folder)):
        yield pathlib.Path(folder)


def _agrees() -> bool:
    """Asks on a terminal. A script gets only the warning."""
    try:
        return not (sys.stdin.isatty() and sys.stdout.isatty()) or \
            input("Update anyway? [y/N] ").strip().lower() in ("y", "yes")
    except (EOFError, KeyboardInterrupt):
        return False


def main(words: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(
        description="Updates the kit and keeps your work.")
    parser.add_argument("kit", type=pathlib.Path,
                        help="the new kit: a tar file or a directory")
    parser.add_argument("--into", type=pathlib.Path, default=ROOT,
                        help="the directory with your work (default: this "
                             "one)")
    parser.add_argument("--no-check", action="store_true",
                        help="do not run the new checks of your labs")
    args = parser.parse_args(words)
    try:
        read_manifest(args.into)
        if not args.kit.exists():
            raise Trouble(f"{args.kit} does not exist")
        with _scratch(args.into) as folder:
            kit = args.kit if args.kit.is_dir() else \
                unpack(args.kit, folder)
            theirs = kit / "grader" / "update.py"
            if theirs.is_file() and kit.resolve() != ROOT and \
                    not is_older(kit, args.into):
                return subprocess.call(
                    [sys.executable, "-B", str(theirs), str(kit), "--into",
                     str(args.into),
                     *(["--no-check"] if args.no_check else [])])
            lay_over(kit, args.into, not args.no_check)
            return 0
    except KeyboardInterrupt:
        print("update: interrupted. Your work is safe; if the update did not "
              "finish, run it again", file=sys.stderr)
        return 130
    except Trouble as error:
        print(f"update: {error}", file=sys.stderr)
        return 2
    except OSError as error:
        print(f"update: {error}. Your work is safe; fix this and run the "
              "update again", file=sys.stderr)
        return 2

"""Writes files so that a full disk or Ctrl-C never leaves half of one.

New content goes to a hidden file in the same directory, which is then renamed.
Every function may raise OSError.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import pathlib
import re
import signal
from typing import Iterator, Mapping

from . import privacy

_MODE = 0o666  # The umask or the rule of privacy.py applies to every mode.
_PARTIAL = re.compile(r"\.[0-9a-f]{16}\.part")
_INTERRUPTS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


@contextlib.contextmanager
def replacing(path: pathlib.Path) -> Iterator[pathlib.Path]:
    """Yields a path to write to. It replaces `path` if the block succeeds."""
    with _partial(path) as partial:
        yield partial
        privacy.grant(partial, path)
        os.replace(partial, path)


def replace_file(path: pathlib.Path, text: str | bytes,
                 sync: bool = False) -> None:
    """Readers see all of the old content or all of the new. Use `sync` for
    a copy whose original is about to be replaced."""
    with replacing(path) as partial:
        _write(partial, text.encode() if isinstance(text, str) else text,
               _MODE, sync)


def replace_files(contents: Mapping[pathlib.Path, bytes | None],
                  modes: Mapping[pathlib.Path, int] | None = None) -> None:
    """Replaces several files, and removes those whose content is None.

    No file changes until all content is written, and from then on Ctrl-C has
    to wait. Only a crash or a failed rename leaves the job half done; the
    files change in the order of `contents`.
    """
    with contextlib.ExitStack() as stack:
        partials = {}
        for path, content in contents.items():
            if content is not None:
                privacy.mkdir(path.parent)
                partials[path] = stack.enter_context(_partial(path))
                _write(partials[path], content, (modes or {}).get(path, _MODE))
                privacy.grant(partials[path], path)
        stack.enter_context(uninterrupted())
        for path in contents:
            if path in partials:
                os.replace(partials[path], path)
            else:
                path.unlink(missing_ok=True)


@contextlib.contextmanager
def uninterrupted() -> Iterator[None]:
    """Ctrl-C and polite kills wait until the block has ended."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, _INTERRUPTS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def keep_copy(path: pathlib.Path, suffix: str = ".mine") -> pathlib.Path:
    """Copies a file to NAME.mine, NAME.mine.2 or the next free name, unless
    one of them has its content already. Returns the copy."""
    content = path.read_bytes()
    copy, count = path.with_name(path.name + suffix), 1
    while os.path.lexists(copy):
        if copy.is_file() and not copy.is_symlink() and \
                copy.read_bytes() == content:
            return copy
        count += 1
        copy = path.with_name(f"{path.name}{suffix}.{count}")
    replace_file(copy, content, sync=True)
    return copy


def is_partial(path: pathlib.Path) -> bool:
    """Whether this is a temporary file, as a killed process leaves it."""
    return bool(_PARTIAL.fullmatch(path.name))


@contextlib.contextmanager
def locked(directory: pathlib.Path) -> Iterator[None]:
    """Waits until no other process holds this directory's lock."""
    handle = os.open(directory, os.O_RDONLY)
    try:
        with contextlib.suppress(OSError):  # Some file systems have no locks.
            fcntl.flock(handle, fcntl.LOCK_EX)
        yield
    finally:
        os.close(handle)


@contextlib.contextmanager
def _partial(path: pathlib.Path) -> Iterator[pathlib.Path]:
    """A temporary name next to `path`. Errors name `path` instead."""
    partial = path.parent / f".{os.urandom(8).hex()}.part"
    try:
        yield partial
    except OSError as error:
        if error.errno and error.filename in (None, partial, str(partial)):
            raise OSError(error.errno, error.strerror, str(path)) from None
        raise
    finally:
        with contextlib.suppress(OSError):
            partial.unlink()


def _write(path: pathlib.Path, content: bytes, mode: int,
           sync: bool = False) -> None:
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL,
                      privacy.first_mode(mode)), "wb") as file:
        file.write(content)
        if sync:
            file.flush()
            os.fsync(file.fileno())

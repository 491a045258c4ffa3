"""Reads tar and zip files that strangers made, member by member.

    with opened(path) as file, reading(path.name):
        for name, source in members(file, gauge): ...

Kinds are known by a file's first bytes, whatever its name says. A member that is
no regular file has no source, only the words for what it is. What is read is
gauged: a header may ask for gigabytes, and a stream of zeros never ends.
"""

from __future__ import annotations

import bz2
import errno
import gzip
import lzma
import os
import pathlib
import re
import resource
import stat
import tarfile
import zipfile
from contextlib import contextmanager
from typing import IO, Callable, Iterator, Optional, Tuple

from basics import denied

from ..common.trouble import Trouble

MAX_MEMORY_BYTES = 4 << 30  # of addresses, while unpacking
CHUNK = 1 << 16
HEAD_BYTES = 512            # by which kinds are known
LINK = "a link or a device"
_COMPRESSED = {b"\x1f\x8b": gzip, b"BZh": bz2, b"\xfd7zXZ\0": lzma}
_TAR = b"ustar", 257        # and where it is
_ZIP = (b"PK\x03\x04", b"PK\x05\x06", b"PK\x07\x08", b"PK00PK")
_ENCRYPTED = 1              # of a zip member's flags
# What cannot be read here, and what it is.
_CLOSED = ((b"Rar!", "a RAR archive"), (b"7z\xbc\xaf", "a 7z archive"),
           (b"\x28\xb5\x2f\xfd", "a zstd archive"), (b"%PDF", "a PDF"),
           (b"\x7fELF", "a compiled program"))
# A zip by its content, and nothing to unpack by what it is for.
_DOCUMENT = re.compile(r".*\.(docx|odt|pptx|odp|xlsx|ods|pages|key|numbers|jar|"
                       r"epub|apk|whl)\Z", re.IGNORECASE | re.DOTALL)
_OTHER_C = re.compile(r".*\.(cpp|cc|cxx|c\+\+|hpp)\Z",
                      re.IGNORECASE | re.DOTALL)
_OUR_DISK = (errno.ENOSPC, errno.EDQUOT)  # not the student's fault
Gauge = Callable[[int], None]  # is told of all bytes that are read
Member = Tuple[str, Optional[IO[bytes]]]


class Broken(Trouble):
    """One sentence on an archive that cannot be unpacked."""

    detail = ""  # what its reader said


def opened(path: pathlib.Path) -> IO[bytes]:
    """A file that was regular a moment ago, and must still be. Broken."""
    try:
        handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except OSError as error:
        raise Broken(denied.unreadable(path) or f"{ascii(path.name)} cannot be read: "
                     f"{error.strerror}") from None
    if not stat.S_ISREG(os.fstat(handle).st_mode):
        os.close(handle)
        raise Broken(f"{ascii(path.name)} is no longer a regular file")
    return os.fdopen(handle, "rb")


def is_archive(head: bytes, name: str) -> bool:
    """Whether a file that begins like that can be unpacked here."""
    return head.startswith(_ZIP) and not _DOCUMENT.match(name) or \
        head.startswith(tuple(_COMPRESSED)) or head.startswith(*_TAR)


def is_closed(head: bytes) -> bool:
    """Whether it is of a known kind that cannot be read here."""
    return any(head.startswith(mark) for mark, _ in _CLOSED)


def what_else(head: bytes, name: str) -> str:
    """What a file is that is neither an archive nor C, for people."""
    if not head:
        return "an empty file"
    if _DOCUMENT.match(name):
        return "a document"
    if name.lower().endswith((".html", ".txt", ".md")):
        return "a text file"
    if _OTHER_C.match(name):
        return ("a C++ file; the labs are in C, and file names must end in "
                ".c")
    return next((words for mark, words in _CLOSED if head.startswith(mark)),
                "neither a C file nor a supported archive")


def members(file: IO[bytes], gauge: Gauge) -> Iterator[Member]:
    """All of an archive's members but folders. Use it within reading()."""
    head = file.read(HEAD_BYTES)
    if head.startswith(_ZIP) and not zipfile.is_zipfile(file):
        raise zipfile.BadZipFile("the end is missing; the upload may have "
                                 "been cut off")
    file.seek(0)
    for mark, module in _COMPRESSED.items():
        # A plain tar starts with any name, even "BZh".
        if head.startswith(mark) and not head.startswith(*_TAR):
            file = module.open(file)
    return _of_zip(file) if head.startswith(_ZIP) else _of_tar(file, gauge)


@contextmanager
def reading(name: str) -> Iterator[None]:
    """Makes one sentence of whatever an archive does to its reader. Broken."""
    try:
        with _little_memory():
            yield
    except Trouble:
        raise
    except Exception as error:  # every decompressor has its own exceptions
        if isinstance(error, OSError) and error.errno in _OUR_DISK:
            raise
        detail = (str(error).split("\n")[0] or type(error).__name__)[:120]
        broken = Broken(f"{name} cannot be unpacked ({detail})", "pack it again as a tar.gz or "
                        "zip file, and check that it opens before you submit it")
        broken.detail = detail
        raise broken from None


@contextmanager
def _little_memory() -> Iterator[None]:
    """A header may ask for gigabytes: here it gets an error instead."""
    soft, hard = resource.getrlimit(resource.RLIMIT_AS)
    wanted = MAX_MEMORY_BYTES if hard == resource.RLIM_INFINITY \
        else min(MAX_MEMORY_BYTES, hard)
    try:
        resource.setrlimit(resource.RLIMIT_AS, (wanted, hard))
    except (OSError, ValueError):  # not on every system
        wanted = soft
    try:
        yield
    finally:
        if wanted != soft:
            resource.setrlimit(resource.RLIMIT_AS, (soft, hard))


class _Gauged:
    """A decompressed stream. A tar's own headers can be huge, so what tarfile
    reads is counted as well as what is kept."""

    def __init__(self, file: IO[bytes], gauge: Gauge):
        self._file = file
        self._gauge = gauge

    def read(self, size: int = -1) -> bytes:
        chunk = self._file.read(CHUNK if size < 0 else size)
        self._gauge(len(chunk))
        return chunk


def _of_tar(file: IO[bytes], gauge: Gauge) -> Iterator[Member]:
    stream = _Gauged(file, gauge)
    with tarfile.open(fileobj=stream,  # type: ignore[arg-type]
                      mode="r|") as archive:
        for member in archive:
            if not member.isdir():
                yield member.name, archive.extractfile(member) \
                    if member.isreg() else None


def _of_zip(file: IO[bytes]) -> Iterator[Member]:
    with zipfile.ZipFile(file) as archive:
        for member in archive.infolist():
            if member.is_dir():
                continue
            if stat.S_IFMT(member.external_attr >> 16) not in (0, stat.S_IFREG):
                yield member.filename, None
                continue
            if member.flag_bits & _ENCRYPTED:
                raise NotImplementedError("it is password-protected")
            with archive.open(member) as source:
                yield member.filename, source

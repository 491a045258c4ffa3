"""Which files of a lab are its sources, and whether the lab is started.

A lab is started if a C file that would be compiled is not as it was handed
out. Editors' hidden files, line ends and byte order marks make no difference.
"""

from __future__ import annotations

import codecs
import functools
import hashlib
import os
import pathlib
import re
import stat
import unicodedata
from typing import Callable, Mapping

SKELETONS = "labs/.skeletons"  # lines "DIGEST  1-rpc/frame.c"
MAX_FILE_BYTES = 1 << 20
_SOURCE = re.compile(r"(?P<stem>.*)\.(?P<kind>[ch])(\.txt)?\Z",
                     re.IGNORECASE | re.DOTALL)
_PLAIN = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]*\Z")
# Browsers and file managers put this behind the name of a second copy.
_COPY = re.compile(r"(?P<stem>.+?)(?: ?\((?P<number>\d+)\)| - Copy| copy)+\Z")
# Headers are found by the name that #include says, with blanks or without.
_HEADER = re.compile(r"[\w][\w .()+-]*\Z")


class BadFile(Exception):
    """One sentence on a file with which nothing can be graded."""


def is_stray(name: str) -> bool:
    """Whether a file is hidden, as an editor's lock or a ._ file is."""
    return name.startswith((".", "#"))


def is_source(name: str) -> bool:
    """Whether a file is C by its name, and nobody's backup."""
    return not is_stray(name) and bool(_SOURCE.match(name))


def is_c_file(name: str) -> bool:
    """Whether a file is a source, and not a header."""
    return is_source(name) and plain(name).endswith(".c")


def glob(directory: pathlib.Path, pattern: str) -> list[pathlib.Path]:
    """A sorted glob without stray files, which make does not see either."""
    return sorted(path for path in directory.glob(pattern)
                  if not is_stray(path.name))


def read(directory: pathlib.Path, is_wanted: Callable[[str], bool] = is_source
         ) -> dict[str, bytes | None]:
    """A lab's sources by name. The content is None for a link, and for a file
    that is unreadable or too large."""
    try:
        names = sorted(entry.name for entry in os.scandir(directory)
                       if is_wanted(entry.name) and not os.path.isdir(entry))
    except OSError:
        return {}
    found: dict[str, bytes | None] = {}
    for name in names:
        try:
            found[name] = read_regular(directory / name)
        except (BadFile, OSError):
            found[name] = None
    return found


def is_started(folder: str, files: Mapping[str, bytes | None],
               is_skeleton: Callable[[str, bytes], bool]) -> bool:
    """`files` comes from read(). `is_skeleton` gets a name such as
    "1-rpc/frame.c" and its content. An unreadable file may hold work."""
    compiled: dict[str, bytes | None] = {}
    for name in sorted(filter(is_c_file, files), key=newest_first):
        compiled.setdefault(plain(name), files[name])
    return any(content is None or not is_skeleton(f"{folder}/{name}", content)
               for name, content in compiled.items())


def skeleton_record(root: pathlib.Path) -> frozenset[str]:
    """The record_line() of each C file that this kit handed out."""
    path = root / SKELETONS
    return frozenset(path.read_text().splitlines() if path.is_file() else ())


def record_line(name: str, content: bytes) -> str:
    return f"{hashlib.sha256(normalized(content)).hexdigest()}  {name}"


def normalized(content: bytes) -> bytes:
    """A file with Unix line ends and without a byte order mark."""
    text = as_text(content)[0].replace(b"\r\n", b"\n")
    return text.removeprefix(codecs.BOM_UTF8)


def as_text(content: bytes) -> tuple[bytes, str]:
    """A source as compilers read it, and how it was saved if that differs."""
    if b"\r" in content and b"\n" not in content:
        return (content.replace(b"\r", b"\n"),
                "with CR line endings, which were converted")
    if b"\0" in content:
        line = content[:content.index(0)].count(b"\n") + 1
        return content, f"with NUL bytes from line {line} on: it is damaged"
    return content, ""


def is_wide(content: bytes) -> bool:
    """Whether a source starts like UTF-16, which no compiler reads."""
    return b"\0" in content[:4]


def decoded(name: str) -> str:
    """A file's name, with U+FFFD for each byte that is not UTF-8."""
    return name.encode("utf-8", "surrogateescape").decode("utf-8", "replace")


@functools.lru_cache(maxsize=4096)
def plain(name: str) -> str:
    """A C file's name as make and the compiler take it."""
    found = _SOURCE.match(decoded(name))
    assert found is not None
    stem, kind = found["stem"], found["kind"].lower()
    copy = _COPY.match(stem)
    if copy is not None:
        stem = copy["stem"]
    if _PLAIN.match(stem) or kind == "h" and _HEADER.match(stem):
        return f"{stem}.{kind}"
    letters = unicodedata.normalize("NFKD", stem)
    letters = "".join(one for one in letters if not unicodedata.combining(one))
    # What has no such letters is told apart by numbers.
    made = re.sub(r"[^A-Za-z0-9_.-]", lambda one: "_" if one[0].isascii()
                  else f"u{ord(one[0]):x}", letters)
    return f"{made if _PLAIN.match(made) else f'_{made}'}.{kind}"


def newest_first(name: str) -> tuple[bool, int, str]:
    """By what names are sorted of which the first counts: "rpc.c", then
    "rpc (2).c", then "rpc (1).c"."""
    copy = _COPY.match(name.rpartition(".")[0])
    return (plain(name) != name,
            -int(copy["number"] or 0) if copy is not None else 0, name)


def read_regular(path: pathlib.Path) -> bytes | None:
    """A regular file's content; None for links, folders, pipes. BadFile."""
    try:
        handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    except OSError:
        return None
    content = b""
    try:
        if not stat.S_ISREG(os.fstat(handle).st_mode):
            return None
        for part in iter(lambda: os.read(handle, 1 << 16), b""):
            content += part
            if len(content) > MAX_FILE_BYTES:
                raise BadFile(f"{path} is longer than {MAX_FILE_BYTES} bytes")
    finally:
        os.close(handle)
    return content


def text_or_empty(path: pathlib.Path) -> str:
    """Returns "" for a file that is missing or unreadable."""
    try:
        return path.read_text(encoding="utf-8-sig", errors="replace")
    except OSError:
        return ""

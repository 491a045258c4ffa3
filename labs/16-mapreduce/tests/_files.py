"""Reads the files of `make mapreduce`, and cuts them into splits."""

from __future__ import annotations

import glob
import os
import re
import shlex
from typing import Sequence

from ._protocol import Pair

MAX_BYTES = 32 << 20
MAX_FILES = 10_000
SPLITS = 32
# How a file starts, what that shows, and the remedy.
_FORMATS = (
    (
        rb"\x1f\x8b|BZh\d1AY&SY|\xfd7zXZ|\x28\xb5\x2f\xfd|PK\x03\x04",
        "compressed",
        "unpack it",
    ),
    (
        rb"\xff\xfe|\xfe\xff|\0?(?:[^\0]\0){4}",
        "UTF-16",
        "convert it to UTF-8 with iconv",
    ),
)


class BadInput(Exception):
    """Says what is wrong with the command's arguments or files."""


def _names_in_line(line: str) -> list[str]:
    """Applies a shell's quotes, ~ and wildcards. A name that exists is taken
    as it is."""
    if os.path.lexists(line):
        return [line]
    try:
        words = shlex.split(line)
    except ValueError as error:
        raise BadInput(f"cannot read FILES: {str(error).lower()}") from None
    names = []
    for word in words:
        path = os.path.expanduser(word)
        matches = [] if os.path.exists(path) else sorted(glob.glob(path))
        names += matches or [path]
    return names


def _files_below(directory: str) -> list[str]:
    """Its regular files, at any depth."""

    def refuse(error: OSError) -> None:
        raise BadInput(f"cannot read {error.filename}: {error.strerror}")

    found: list[str] = []
    for parent, _, names in os.walk(directory, onerror=refuse):
        paths = (os.path.join(parent, name) for name in names)
        found += filter(os.path.isfile, paths)
        if len(found) > MAX_FILES:
            raise BadInput(
                f"{directory} exceeds the limit of {MAX_FILES:,} files"
            )
    return sorted(found)


def names_in(text: str) -> list[str]:
    """A directory adds those of its files that are not named already, because
    `find` lists both."""
    named = []
    for line in text.split("\n"):
        named += _names_in_line(line)
    if not named:
        raise BadInput(
            'name the input, as in: make mapreduce FILES="README.md docs/*.md"'
        )
    names = [name for name in named if not os.path.isdir(name)]
    known = {os.path.abspath(name) for name in names}
    for directory in filter(os.path.isdir, named):
        for name in _files_below(directory):
            if os.path.abspath(name) not in known:
                known.add(os.path.abspath(name))
                names.append(name)
    if not names:
        raise BadInput(f"there is no file in {named[0]}")
    if len(names) > MAX_FILES:
        raise BadInput(
            f"FILES names {len(names):,} files, but the limit is {MAX_FILES:,}"
        )
    return names


def read(names: Sequence[str]) -> list[Pair]:
    """Each file's name and content. It reads no more than the limit, even from
    a pipe."""
    files, left = [], MAX_BYTES
    for name in names:
        try:
            with open(name, "rb") as file:
                text = file.read(left + 1)
        except OSError as error:
            raise BadInput(f"cannot read {name}: {error.strerror}") from None
        left -= len(text)
        if left < 0:
            raise BadInput(
                f"with {name}, the input exceeds the limit of"
                f" {MAX_BYTES >> 20} MiB"
            )
        files.append((os.fsencode(name), text))
    return files


def notices(files: Sequence[Pair]) -> list[str]:
    """A line for each format whose raw bytes are not the text."""
    lines = []
    for start, kind, remedy in _FORMATS:
        names = [name for name, text in files if re.match(start, text)]
        if names:
            more = f" (and {len(names) - 1:,} more)" if names[1:] else ""
            lines.append(
                f"Note: {os.fsdecode(names[0])}{more} seems to be {kind}, and"
                f" the job got its raw bytes. To use its text, {remedy}."
            )
    return lines


def cut(files: Sequence[Pair]) -> list[list[Pair]]:
    """Always SPLITS splits of whole lines. Small files share a split."""
    share = sum(len(text) for _, text in files) // SPLITS + 1
    splits: list[list[Pair]] = [[] for _ in range(SPLITS)]
    position = 0  # in all files together
    for name, text in files:
        start = 0
        while start < len(text):
            room = share - position % share
            end = text.find(b"\n", start + room - 1) + 1 or len(text)
            splits[position // share].append((name, text[start:end]))
            position += end - start
            start = end
    return splits

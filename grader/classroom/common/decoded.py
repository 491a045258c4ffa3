"""How the staff's input files are read: --encoding and --dates."""

from __future__ import annotations

import pathlib
import shlex
from typing import Mapping, NamedTuple

from basics import text

from .trouble import Trouble

ANY_FILE = ""


class Formats(NamedTuple):
    encodings: Mapping[str, str] = {}  # by a file's name, or ANY_FILE
    dates: str = ""

    def encoding_of(self, name: str) -> str:
        return self.encodings.get(name, self.encodings.get(ANY_FILE, ""))


def is_utf8(data: bytes) -> bool:
    try:
        text.decode(data, "")
    except text.NotText:
        return False
    return True


def decode(data: bytes, path: pathlib.Path, encoding: str | None) -> str:
    """Raises Trouble. `encoding` applies only if the file is not UTF-8, which
    it is after the usual remedy. It is None if no option can name it."""
    try:
        if encoding and not is_utf8(data):
            return text.decode(data, path, encoding)
        return text.decode(data, path)
    except text.NotText as error:
        message = str(error)
    if path.suffix.lower() == ".csv":
        message += " (in Excel, as 'CSV UTF-8')"
    if encoding is not None:
        message += (f", or give --encoding {shlex.quote(path.name)}=NAME once,"
                    " with a name such as cp1252 or utf-16")
    raise Trouble(message)

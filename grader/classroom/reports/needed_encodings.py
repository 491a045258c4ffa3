"""Names all input files that need --encoding in one message."""

from __future__ import annotations

import os
import pathlib
import shlex
from typing import Iterator, Sequence

from basics import text

from ..common.decoded import ANY_FILE, Formats, is_utf8
from ..common.trouble import Trouble
from ..common.workbook import MAX_BYTES
from ..results.sources import LATE, MANUAL, OVERRIDES, ROSTER, Sources

_WORKBOOKS = b"PK\x03\x04", b"\xd0\xcf\x11\xe0"


def unreadable(sources: Sources, tables: Sequence[object]
               ) -> Iterator[pathlib.Path]:
    """The files that are not UTF-8 and have no encoding. `tables` are the
    course's values of `partners`."""
    paths = [path for path in tables if isinstance(path, pathlib.Path)]
    files = [(path, sources.encoding_at(path)) for path in paths]
    for kind in ROSTER, MANUAL, OVERRIDES, LATE:
        for source in sources.of(kind):
            if _is_readable(sources.file(source)):
                files.append((sources.file(source),
                              sources.encoding_of(source)))
    for path, encoding in files:
        if not encoding and _is_readable(path):
            data = path.read_bytes()
            if not (data.startswith(_WORKBOOKS) or is_utf8(data)):
                yield path


def _is_readable(path: pathlib.Path) -> bool:
    """The reader of any other file gives its own error."""
    return os.path.isfile(path) and os.access(path, os.R_OK) \
        and os.path.getsize(path) <= MAX_BYTES


def check(paths: Sequence[pathlib.Path], formats: Formats) -> None:
    """Raises Trouble if there are any. A command that fails stores no option,
    so the advice repeats those that it was given."""
    paths = list(dict.fromkeys(path.resolve() for path in paths))
    if not paths:
        return
    named = {**formats.encodings, **{path.name: "NAME" for path in paths}}
    options = " ".join(f"--encoding {shlex.quote(name)}={encoding}"
                       for name, encoding in named.items() if name != ANY_FILE)
    problem = f"{paths[0]} {text.NOT_UTF8}; {text.SAVE_AS_UTF8}"
    if len(paths) > 1:
        problem = (f"{', '.join(map(str, paths))} are not UTF-8 text; save "
                   "them as UTF-8")
    if any(path.suffix.lower() == ".csv" for path in paths):
        problem += " (in Excel, as 'CSV UTF-8')"
    raise Trouble(f"{problem}, or give {options} once, with a name such as "
                  "cp1252 or utf-16")

"""Reads a store: one zip file with a directory as several kits released it.

Every member is JSON. `.index` lists the kits, oldest first, and the files. A
file's member has all its versions, so that they compress together, with one
character for each byte, and null where a kit removed the file:

    {"1.10": "the first text", "1.12": "another text", "1.13": null}

solution/released/keep.py writes stores.
"""

from __future__ import annotations

import json
import pathlib
import zipfile
import zlib

from basics import on_disk
from conclave.common.failure import GraderError

INDEX = ".index"


def read(store: pathlib.Path, prefix: str = "") -> dict[str, dict[str, bytes]]:
    """Each kit's files whose names start with `prefix`, oldest kit first.
    Raises GraderError."""
    if not on_disk.exists(store):
        return {}
    try:
        with zipfile.ZipFile(store) as archive:
            index = json.loads(archive.read(INDEX))
            numbers = index["kits"]
            members = {name: json.loads(archive.read(name))
                       for name in index["files"] if name.startswith(prefix)}
    except (zipfile.BadZipFile, zlib.error, EOFError, KeyError, OSError,
            RuntimeError, ValueError) as error:
        raise GraderError(
            f"{store} is damaged ({error}); install the kit again") from None
    found = {}
    files: dict[str, bytes] = {}
    for kit in numbers:
        for name, versions in members.items():
            if versions.get(kit) is not None:
                files[name] = versions[kit].encode("latin-1")
            elif kit in versions:
                del files[name]
        found[kit] = dict(sorted(files.items()))
    return found

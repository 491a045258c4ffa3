"""Opens a platform's download, which may be one zip file.

The parts of a distributed run share a results directory. The first to arrive
extracts the zip, under a lock, into a directory named after the zip's content.
No part changes that directory afterwards, so no part can disturb another.
"""

from __future__ import annotations

import hashlib
import json
import os
import pathlib
import shutil
import time
import zipfile
from typing import Callable, Container

from basics import denied, on_disk, privacy

from ..common.notice import Notice
from ..common.trouble import Trouble
from ..results import store
from . import archives, entries
from .gradescope_yaml import MAX_METADATA_BYTES, METADATA
from .platforms import _flat_names, by_address
from .unpack import MAX_ARCHIVE_BYTES, unreadable

MAX_BYTES, MAX_MEMBERS = 8 << 30, 1_000_000  # of a download, unpacked
_DAMAGED = ".damaged.json"  # in the extracted directory: member -> error


def find(path: pathlib.Path, into: pathlib.Path, known_ids: Container[str] = ()
         ) -> tuple[list[entries.Entry], list[Notice]]:
    """Who has submitted, and what was ignored. Trouble if no one has."""
    found, ignored = entries.find(opened(path, into), known_ids)
    if not found:
        raise Trouble(f"{path} has no submissions; it needs one directory or "
                      "archive per student", *ignored)
    return found, ignored


def check_outside(out: pathlib.Path | None, path: pathlib.Path | None
                  ) -> None:
    if out and path and out.resolve().is_relative_to(path.resolve()):
        raise Trouble(f"{out} is inside the submissions directory; choose "
                      "another --out")


def opened(path: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    """The directory with the submissions; a zip goes below into. Trouble."""
    if reason := denied.unreadable(path):
        raise Trouble(reason)
    if on_disk.is_file(path):
        path = _extracted(path, into)
    if not on_disk.is_dir(path):
        raise Trouble(f"{path} does not exist; name a platform's download, or "
                      "a directory with one directory or archive per student")
    inside = [one for one in path.iterdir()
              if not entries.is_clutter(one.name)]
    if len(inside) == 1 and (os.path.isfile(inside[0] / METADATA)
                             or any(map(by_address, inside[0].glob("*@*")))):
        path = inside[0]
    return _flattened(path, into)


def _flattened(path: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    """A copy of an unpacked download in which PrairieLearn's question ids make
    no directories, or the download itself if they make none."""
    if not any(by_address(inner) and on_disk.is_dir(inner)
               for inner in path.glob("*@*")):
        return path
    names: list[str] = []
    digest = hashlib.sha256()
    for file in sorted(path.rglob("*")):
        if on_disk.is_file(file) and not file.is_symlink():
            names.append(file.relative_to(path).as_posix())
            status = file.stat()
            digest.update(ascii(
                (names[-1], status.st_size, status.st_ctime_ns)).encode())
    flat = _flat_names(names)
    if not flat:
        return path

    def fill(top: pathlib.Path) -> None:
        for name in names:
            copy = top / flat.get(name, name)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(path / name, copy)

    return _made_once(into / digest.hexdigest()[:16], fill)


def _made_once(done: pathlib.Path, fill: Callable[[pathlib.Path], None]
               ) -> pathlib.Path:
    with store.locked(done.parent, "extract"):
        if not on_disk.is_dir(done):
            partial = done.with_suffix(".partial")
            shutil.rmtree(partial, ignore_errors=True)
            partial.mkdir()
            fill(partial)
            privacy.grant(partial, done)
            os.replace(partial, done)
    return done


def remove_others(into: pathlib.Path, used: pathlib.Path) -> None:
    """Deletes older extractions. No other run may be in progress."""
    for path in on_disk.children(into):
        if path not in (used, *used.parents) and \
                not path.name.startswith(".lock"):
            if on_disk.is_dir(path):
                shutil.rmtree(path, ignore_errors=True)
            else:
                path.unlink()


def damage(entry: entries.Entry) -> str:
    """Why part of a submission cannot be read; "" if all of it can."""
    for path in entry.paths:
        for top in list(path.parents)[:2]:
            for name, error in (store.read_json(top / _DAMAGED) or {}).items():
                if path in (top / name, *(top / name).parents):
                    return (f"the download is damaged at "
                            f"{entries.printable(name)} ({error}); download "
                            "it again")
    return unreadable(entry)


def _extracted(path: pathlib.Path, into: pathlib.Path) -> pathlib.Path:
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        for chunk in iter(lambda: file.read(1 << 20), b""):
            digest.update(chunk)
    try:
        archive = zipfile.ZipFile(path)
    except Exception as error:  # zipfile raises a dozen kinds
        raise Trouble(f"{path} is neither a directory nor a readable zip file "
                      f"({error}); download it again, or unpack it and name "
                      "the directory") from None
    with archive:
        sizes = [min(one.file_size, _most(one)) for one in archive.infolist()]
        if sum(sizes) > MAX_BYTES or len(sizes) > MAX_MEMBERS:
            raise Trouble(f"{path} holds more than {MAX_BYTES >> 30} GiB or "
                          f"{MAX_MEMBERS:,} files; unpack it yourself, and "
                          "name the directory")
        return _made_once(into / digest.hexdigest()[:16],
                          lambda top: _extract(archive, top))


def _extract(archive: zipfile.ZipFile, top: pathlib.Path) -> None:
    damaged: dict[str, str] = {}
    members = [(member, _safe_name(member)) for member in archive.infolist()
               if not entries.is_stream(member.filename)]
    flat = _flat_names([name for member, name in members
                        if not member.is_dir()])
    for member, name in members:
        if not name or flat and member.is_dir():
            continue
        parts = flat.get(name, name).split("/")
        path = top.joinpath(*parts)
        try:
            with archives.reading(parts[-1]):
                _write(archive, member, path)
        except archives.Broken as error:
            damaged["/".join(parts)] = error.detail
    (top / _DAMAGED).write_text(json.dumps(damaged), encoding="utf-8")


def _safe_name(member: zipfile.ZipInfo) -> str:
    parts = member.filename.replace("\\", "/").split("/")
    return "/".join(entries.portable(part) for part in parts
                    if part not in ("", ".", ".."))


def _most(member: zipfile.ZipInfo) -> int:
    """The bytes to extract: enough to show that a file is over its limit."""
    is_metadata = member.filename.endswith(METADATA)
    return (MAX_METADATA_BYTES if is_metadata else MAX_ARCHIVE_BYTES) + 1


def _write(archive: zipfile.ZipFile, member: zipfile.ZipInfo,
           path: pathlib.Path) -> None:
    if member.filename.endswith(("/", "\\")):
        path.mkdir(parents=True, exist_ok=True)
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    # The file is created first, so that its student appears in any case.
    with open(path, "wb") as file, archive.open(member) as source:
        for chunk in iter(lambda: source.read(archives.CHUNK), b""):
            if file.write(chunk) and file.tell() >= _most(member):
                break
    when = time.mktime((*member.date_time, 0, 0, -1))
    os.utime(path, (when, when))

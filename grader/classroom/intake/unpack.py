"""Copies a submission into a folder of ours, trusting nothing that it says.

Only regular files arrive, inside the folder; archives in archives become
folders. What is a link, a device, or leads elsewhere is left out and told; what
is beyond a limit is refused as a whole, and so is what is left without any C
file. Nothing is ever written through a link, for none is ever made.
"""

from __future__ import annotations

import hashlib
import io
import os
import pathlib
import re
import shutil
import stat
from typing import IO, List, Optional, Sequence, Set

from basics import denied, on_disk
from conclave.submissions.stage_files import decoded, is_source

from ..common.trouble import Trouble
from ..results.attempt import COMMIT, TAG
from ..results.records import Note
from . import archives, clones
from .archives import LINK, Broken
from .entries import ENDS, Entry, is_stream, portable
from .platforms import own_name

MAX_ARCHIVE_BYTES = 64 << 20   # as it was handed in
MAX_BYTES = 64 << 20           # of all files kept
MAX_FILE_BYTES = 8 << 20       # of one
MAX_FILES = 10_000
MAX_MEMBERS = 100_000          # looked at, those left out included
MAX_READ_BYTES = 1 << 30       # decompressed, to find what is kept
MAX_DEPTH = 16
MAX_NESTED = 4                 # archives in archives
MAX_NAME_BYTES = 200           # of one part of a path
MAX_TOLD = 20                  # findings of one submission
# Of no use here, and at times huge. Nobody is told of these.
_DROPPED = (".git", ".svn", ".hg", "build", "node_modules", "__MACOSX",
            "__pycache__", ".vscode", ".idea", ".cache")
_BUILD = "build"  # `make submission` writes its archive there.
_OF_FINDER = "._", ".DS_Store"  # macOS adds these files.
_READ_AS_TEXT = (".md", ".txt", ".py")  # answers, and the tests of lab 12
_ROOT = re.compile(r"\A([A-Za-z]:)?[\\/]+")


def _is_dropped(parts: Sequence[str]) -> bool:
    return any(one in _DROPPED or one.startswith(_OF_FINDER) for one in parts)


def _has_archive_name(name: str) -> bool:
    return name.lower().endswith(ENDS)


def _archives_in_build(where: str, folders: Sequence[str]) -> List[pathlib.Path]:
    """For a step of os.walk(), which does not enter build/."""
    build = pathlib.Path(where, _BUILD)
    if _BUILD not in folders or build.is_symlink() or not os.access(build, os.R_OK | os.X_OK):
        return []
    return [path for path in on_disk.children(build) if _has_archive_name(path.name)]


class Refused(Trouble):
    """The whole submission cannot be taken; one sentence."""


class Unpacked:
    """The folder that is filled, and what was left out on the way."""

    def __init__(self, folder: pathlib.Path, opens_build: bool = False):
        self.folder = folder
        self.opens_build = opens_build  # whether the archives in build/ are kept
        self.has_build = False
        self.findings: List[Note] = []
        self.broken: List[Broken] = []  # archives that gave nothing
        self.truncated: Set[pathlib.Path] = set()  # Only their first bytes were kept.
        self._files = self._bytes = self._members = self._read = 0

    def tell(self, sentence: str, costs_points: bool = False) -> None:
        if len(self.findings) < MAX_TOLD:
            self.findings.append(Note("upload", sentence, costs_points))

    def look_at(self) -> None:
        """Counts everything, so that an archive of empty names ends too."""
        self._members += 1
        if self._members > MAX_MEMBERS:
            raise Refused(f"the submission has more than {MAX_MEMBERS} "
                          "entries", "submit only the lab directories")

    def gauge(self, count: int) -> None:
        """Counts what is decompressed."""
        self._read += count
        if self._read > MAX_READ_BYTES:
            raise Refused("the submission unpacks to more than "
                          f"{MAX_READ_BYTES >> 30} GiB", "submit only source files")

    def place(self, name: str) -> List[str]:
        """The parts of a file's path; [] if it is left out, and told so. Names
        from the root lose what is before it, as tar does it."""
        if is_stream(name):
            return []
        name = portable(_ROOT.sub("", decoded(name)))
        parts = [one for one in name.replace("\\", "/").split("/")
                 if one not in ("", ".")]
        shown = ascii(name[:80])
        if ".." in parts:
            self.tell(f"{shown} was ignored: its path leads out of the "
                      "archive")
        elif len(parts) > MAX_DEPTH or any(
                len(os.fsencode(one)) > MAX_NAME_BYTES for one in parts):
            self.tell(f"{shown} was ignored: its path is too long or too "
                      "deep")
        elif parts[-2:-1] == [_BUILD] and _has_archive_name(parts[-1]):
            self.has_build = True
            if self.opens_build and not _is_dropped(parts[:-2] + parts[-1:]):
                return parts[:-2] + parts[-1:]
        elif not _is_dropped(parts):
            return parts
        return []

    def put(self, parts: Sequence[str], source: IO[bytes], depth: int = 0
            ) -> None:
        """Writes one file, counting what really comes; of an archive, its
        files."""
        self._files += 1
        if self._files > MAX_FILES:
            raise Refused(f"the submission has more than {MAX_FILES} files",
                          "submit only the lab directories")
        path = self.folder.joinpath(*parts)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            if on_disk.exists(path):
                path.unlink()  # named twice: the last one counts
            file = open(path, "xb")
        except OSError:
            self.tell(f"{ascii('/'.join(parts))} was ignored: it is both a "
                      "file and a directory")
            return
        with file:
            head = self._copy(parts, source, file)
        if head is None:
            path.unlink()
        elif not is_source(path.name) and archives.is_archive(head, path.name):
            self._open(parts, path, depth + 1)

    def _copy(self, parts: Sequence[str], source: IO[bytes], file: IO[bytes]
              ) -> Optional[bytes]:
        """Returns how it begins; None if no part of it may stay."""
        head, size = b"", 0
        for chunk in iter(lambda: source.read(archives.CHUNK), b""):
            head = head or chunk[:archives.HEAD_BYTES]
            size += len(chunk)
            self._bytes += len(chunk)
            if size > MAX_FILE_BYTES and not archives.is_archive(
                    head, parts[-1]):
                long = (f"{ascii('/'.join(parts))} is larger than "
                        f"{MAX_FILE_BYTES >> 20} MiB")
                if is_source(parts[-1]):
                    raise Refused(long, "submit only source files")
                self.tell(f"{long} and is not a C file, so it was ignored")
                self._bytes -= size
                self.gauge(size)
                if parts[-1].lower().endswith(_READ_AS_TEXT):
                    return None
                file.truncate(len(head))  # it shows what it was
                self.truncated.add(self.folder.joinpath(*parts))
                break
            if self._bytes > MAX_BYTES:
                raise Refused("the submission is larger than "
                              f"{MAX_BYTES >> 20} MiB", "submit only source files")
            file.write(chunk)
        return head

    def _open(self, parts: Sequence[str], path: pathlib.Path, depth: int
              ) -> None:
        """Puts an archive's files where it lay, into a folder of its name."""
        shown = ascii("/".join(parts))
        if depth > MAX_NESTED:
            self.give_up(Broken(f"{shown} is nested in more than {MAX_NESTED} archives",
                                "submit the lab directories in one archive"))
            return
        name = parts[-1]
        end = next((one for one in ENDS if name.lower().endswith(one)), "")
        folder = [*parts[:-1], name[:-len(end)] if end else name]
        if on_disk.exists(self.folder.joinpath(*folder)):
            folder[-1] = f"{name} unpacked"
        try:
            with archives.opened(path) as file:
                self.take(file, name, folder, depth)
        except Broken as error:  # nothing of it, rather than its first half
            shutil.rmtree(self.folder.joinpath(*folder), ignore_errors=True)
            self.give_up(error)
            return
        path.unlink()

    def give_up(self, error: Broken) -> None:
        """An archive is left out."""
        self.broken.append(error)
        self.tell(f"{error}; it was ignored", costs_points=True)

    def take(self, file: IO[bytes], name: str, folder: Sequence[str],
             depth: int = 0) -> None:
        """Puts an archive's files into a folder. Broken."""
        with archives.reading(ascii(name)[1:-1]):
            for inner, source in archives.members(file, self.gauge):
                self.look_at()
                parts = self.place(inner)
                if parts and source is None:
                    self.tell(f"{ascii(inner[:80])} was ignored: it is "
                              f"{LINK}")
                elif parts:
                    assert source is not None
                    self.put([*folder, *parts], source, depth)


def unpack(entry: Entry, folder: pathlib.Path) -> List[str]:
    """Fills a new folder; returns a sentence for each thing left out.
    Refused."""
    return [note.text for note in unpacked(entry, folder).findings]


def unpacked(entry: Entry, folder: pathlib.Path) -> Unpacked:
    """An archive in build/ counts only if nothing else has code."""
    into = _filled(entry, Unpacked(folder))
    if into.has_build and not _has_code(folder):
        shutil.rmtree(folder)
        into = _filled(entry, Unpacked(folder, opens_build=True))
    if into.broken and not _has_code(folder):
        raise Refused(*into.broken[0].args)
    return into


def _has_code(folder: pathlib.Path) -> bool:
    return any(is_source(path.name) for path in on_disk.files_below(folder))


def _filled(entry: Entry, into: Unpacked) -> Unpacked:
    into.folder.mkdir(parents=True)
    attempt, paths = entry.attempt, entry.paths_of(entry.attempt)
    for path in paths:
        try:
            if attempt and attempt.kind in (COMMIT, TAG) and attempt.id:
                _copy_commit(path, attempt.id, into)
            elif on_disk.is_dir(path):
                _copy_folder(path, into, len(paths) > 1)
            else:
                _take_file(path, own_name(path, entry.id), into, len(paths) > 1)
        except Broken as error:
            if len(paths) == 1:
                raise Refused(*error.args) from None
            into.give_up(error)
    return into


def fingerprint(paths: Sequence[pathlib.Path]) -> str:
    """A digest of the submitted bytes, equal on every machine."""
    digest = hashlib.sha256()
    for top in paths:
        files = [top] * on_disk.is_file(top)
        built = []
        for where, folders, names in os.walk(top):
            built += _archives_in_build(where, folders)
            folders[:] = sorted(set(folders) - set(_DROPPED))
            files += [pathlib.Path(where, name) for name in sorted(names)]
        if built and not any(is_source(path.name) for path in files):
            files += built
        for path in files[:MAX_MEMBERS]:
            digest.update(os.fsencode(path.relative_to(top.parent)) + b"\0")
            try:
                with archives.opened(path) as file:
                    digest.update(hashlib.sha256(
                        file.read(MAX_ARCHIVE_BYTES + 1)).digest())
            except Broken:  # a link or a device, which unpack() reports
                continue
    return digest.hexdigest()


def unreadable(entry: Entry) -> str:
    """Names the first file of a submission that the user cannot read."""
    is_clone = any(said.clone for said in entry.people)
    skipped = set(_DROPPED) - ({".git"} if is_clone else set())
    paths = list(map(str, entry.paths))
    for top in entry.paths:
        for where, folders, names in os.walk(top):
            folders[:] = sorted(set(folders) - skipped)
            paths += [os.path.join(where, name) for name in (*folders, *names)
                      if not name.startswith(_OF_FINDER)]
    for path in paths:
        access = os.R_OK | os.X_OK if os.path.isdir(path) else os.R_OK
        if not (os.access(path, access) or os.path.islink(path)):
            return denied.unreadable(path)
    return ""


def _copy_commit(clone: pathlib.Path, commit: str, into: Unpacked) -> None:
    wanted = []
    for one in clones.files(clone, commit):
        into.look_at()
        if not into.place(one.name):
            continue
        if one.blob:
            into.gauge(one.size)
            wanted.append(one)
        else:
            into.tell(f"{ascii(one.name[:80])} was ignored: it is {LINK}")
    for one, content in zip(wanted, clones.contents(clone, wanted)):
        into.put(into.place(one.name), io.BytesIO(content))


def _copy_folder(top: pathlib.Path, into: Unpacked, apart: bool) -> None:
    for where, folders, names in os.walk(top, onerror=lambda error: into.give_up(
            Broken(denied.unreadable(error.filename) or error))):
        here = pathlib.Path(where)
        names += [f"{_BUILD}/{path.name}" for path in _archives_in_build(where, folders)]
        folders[:] = sorted(set(folders) - set(_DROPPED))
        for name in sorted(names) + [one for one in folders
                                     if (here / one).is_symlink()]:
            into.look_at()
            path = here / name
            parts = into.place(str(path.relative_to(top)))
            if not parts:
                continue
            if not stat.S_ISREG(os.lstat(path).st_mode):
                into.tell(f"{ascii('/'.join(parts))} was ignored: it is "
                          f"{LINK}")
                continue
            with archives.opened(path) as source:
                into.put([top.name] * apart + parts, source)


def _take_file(path: pathlib.Path, name: str, into: Unpacked, apart: bool) -> None:
    """One file: an archive, or something without anything around it."""
    if path.stat().st_size > MAX_ARCHIVE_BYTES:
        raise Refused(f"{ascii(path.name)} is larger than "
                      f"{MAX_ARCHIVE_BYTES >> 20} MiB", "submit only source files")
    with archives.opened(path) as file:
        head = file.read(archives.HEAD_BYTES)
        file.seek(0)
        if not is_source(name) and not apart and (
                archives.is_archive(head, name)
                or name.lower().endswith(ENDS)
                and not archives.is_closed(head)):
            into.take(file, name, [])
            return
        parts = into.place(name)
        if parts:
            into.put(parts, file)

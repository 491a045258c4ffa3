"""Takes from an upload its labs, and what people read: answers and documents.

    1-rpc.md           answers.md, unless it is blank
    1-rpc.hours        what the student wrote about the hours spent
    1-rpc/DESIGN.md    the documents that the course file names
    1-rpc/answers.pdf  PDF and Word files that may have the answers
"""

from __future__ import annotations

import contextlib
import hashlib
import pathlib
import tempfile
from dataclasses import dataclass, field
from typing import Container, Iterator, Mapping, NamedTuple, Sequence

from basics import on_disk
from basics.atomic import replace_files
from basics.lab_names import name_of
from conclave.course import documents, hours_spent
from conclave.submissions import findings

from ..results.records import UNTOUCHED, Note
from . import answers, content, written
from .entries import Entry, printable
from .lab_of_file import Kit, is_backup
from .unpack import Refused, unpacked

HOURS = ".hours"
# A browser runs nothing in these. Any other document gets the ending .txt.
_INERT = (".md", ".txt", ".pdf", ".png", ".jpg", ".jpeg", ".gif", ".docx",
          ".odt", ".pptx", ".odp", ".xlsx", ".ods", ".doc", ".rtf")
Documents = Mapping[str, Sequence[str]]  # the patterns, by lab


class Wanted(NamedTuple):
    """What a class is graded for."""

    stages: Sequence[str]  # the directories of all labs
    labs: Sequence[str]
    kit: pathlib.Path
    documents: Documents = {}


@dataclass
class Work:
    """What an upload has. Its written work is kept even if it is refused."""

    files: dict[str, bytes] = field(default_factory=dict)  # by the names above
    unasked: list[str] = field(default_factory=list)  # They make nothing late.
    findings: list[str] = field(default_factory=list)  # of unpacking
    notes: list[str] = field(default_factory=list)
    file_notes: list[Note] = field(default_factory=list)  # of both lists
    refused: Refused | None = None
    top: pathlib.Path | None = None  # has the labs, unless it is refused
    stages: Sequence[str] = ()          # their directories
    has_code: bool = False              # other than starter code, to grade

    def digest(self) -> str:
        """Equal for the same code and written work, however it was packed."""
        assert self.top
        texts = {}
        for name, data in self.files.items():
            if "/" in name and name not in self.unasked:
                texts[name] = data
            elif "/" not in name and not name.endswith(HOURS):
                text, _ = hours_spent.split(
                    data.decode("utf-8", "surrogateescape"))
                texts[name.removesuffix(".md")] = text.encode(
                    "utf-8", "surrogateescape")
        code = content.content_hash(self.top, findings.is_read)
        return hashlib.sha256(
            repr((code, sorted(texts.items()))).encode()).hexdigest()

    def save(self, directory: pathlib.Path) -> None:
        for name, data in self.files.items():
            replace_files({directory / name: data})


def take(entry: Entry, folder: pathlib.Path, wanted: Wanted) -> Work:
    """Fills a new directory."""
    work = Work()
    try:
        files = unpacked(entry, folder)
        work.findings = [note.text for note in files.findings]
        _add_answers(work, folder, wanted)
        _add_documents(work, folder, wanted, files.truncated)
        top, notes, untouched = written.gather(folder, wanted.stages,
                                               wanted.labs, wanted.kit)
    except Refused as error:
        work.refused, work.notes = error, []
        return work
    work.top, work.notes = top, notes + work.notes
    work.file_notes = files.findings + [Note(UNTOUCHED, text, True)
                                        for text in untouched.values()]
    work.stages = [stage for stage in wanted.stages
                   if on_disk.is_dir(top / stage)]
    work.has_code = any(name_of(stage) in wanted.labs
                        and stage not in untouched for stage in work.stages)
    return work


@contextlib.contextmanager
def taken(entry: Entry, wanted: Wanted) -> Iterator[Work]:
    """take() into a temporary directory."""
    with tempfile.TemporaryDirectory(prefix="cv-class-") as name:
        yield take(entry, pathlib.Path(name, "submission"), wanted)


def _add_answers(work: Work, folder: pathlib.Path, wanted: Wanted) -> None:
    texts, work.notes = answers.find(folder, wanted.stages, wanted.labs,
                                     wanted.kit)
    for stage, text in texts.items():
        if not answers.is_blank(text, stage, wanted.kit):
            work.files[f"{stage}.md"] = text
        _, hours = hours_spent.split(text.decode("utf-8", "replace"))
        if hours:
            work.files[stage + HOURS] = hours.encode()


def _add_documents(work: Work, folder: pathlib.Path, wanted: Wanted,
                   truncated: Container[pathlib.Path]) -> None:
    kit = Kit(wanted.kit, wanted.stages)
    asked = [stage for stage in wanted.stages if name_of(stage) in wanted.labs]
    paths = [path.relative_to(folder) for path in on_disk.files_below(folder)]
    has_code = any(path.suffix == ".c" for path in paths)
    counts = dict.fromkeys(asked, 0)
    for path in sorted(paths, key=lambda path: (
            is_backup(path.parts), len(path.parts), path)):
        stage = next(filter(None, map(kit.meant, path.parts[-2::-1])), "")
        if not stage and len(asked) == 1 and not _is_of_kit(path, wanted.kit):
            stage = asked[0]
        name = stage in asked and documents.name_of(
            path, wanted.documents.get(name_of(stage), ()))
        needs_answers = has_code and f"{stage}.md" not in work.files and \
            stage in asked and not _is_of_kit(path, wanted.kit)
        if not name and stage in ("", *asked) and \
                documents.may_have_answers(path, not needs_answers):
            copy, fate = f"{stage}/{printable(path.name)}", "was ignored"
            if stage and folder / path not in truncated and copy not in \
                    work.files and len(work.unasked) < documents.MAX_COUNT:
                work.files[copy] = (folder / path).read_bytes()
                work.unasked.append(copy)
                fate = "was kept for the staff"
            work.notes.append(f"{printable(path.as_posix())} {fate}; written "
                              f"answers belong in the lab's {answers.NAME}")
        if not name or folder / path in truncated:
            continue
        name = f"{stage}/{printable(name)}"
        if not name.lower().endswith(_INERT):
            name += ".txt"
        data = (folder / path).read_bytes()
        if name not in work.files:
            counts[stage] += 1
            if counts[stage] <= documents.MAX_COUNT:
                work.files[name] = data
        elif work.files[name] != data:
            work.notes.append(f"{printable(path.as_posix())} was ignored: "
                              "another document has its name")
    work.notes.extend(
        f"only {documents.MAX_COUNT} of the {count} documents of {stage}/ "
        "were kept" for stage, count in counts.items()
        if count > documents.MAX_COUNT)


def _is_of_kit(path: pathlib.Path, kit: pathlib.Path) -> bool:
    """A student may upload the whole workspace, with its manual."""
    return any(on_disk.is_file(kit.joinpath(*path.parts[start:]))
               for start in range(len(path.parts) - 1))

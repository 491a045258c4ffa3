"""Takes from an unpacked upload what people read: answers and documents.

    1-rpc.md           answers.md, unless it is blank
    1-rpc.hours        what the student wrote about the hours spent
    1-rpc/DESIGN.md    the documents that the course file names
    1-rpc/answers.pdf  PDF and Word files that may have the answers
"""

from __future__ import annotations

import pathlib
from typing import Container, Dict, List, Mapping, NamedTuple, Sequence

from basics.atomic import replace_files
from basics.lab_names import name_of
from conclave.course import documents, hours_spent

from . import answers
from .entries import Entry, printable
from .lab_of_file import Kit, is_backup
from .unpack import _unpacked

HOURS = ".hours"
# A browser runs nothing in these. Any other document gets the ending .txt.
_INERT = (".md", ".txt", ".pdf", ".png", ".jpg", ".jpeg", ".gif", ".docx",
          ".odt", ".pptx", ".odp", ".xlsx", ".ods", ".doc", ".rtf")


class Wanted(NamedTuple):
    """What a class is graded for."""

    stages: Sequence[str]  # the directories of all labs
    labs: Sequence[str]
    kit: pathlib.Path
    documents: Mapping[str, Sequence[str]] = {}  # the patterns, by lab


class WrittenWork(NamedTuple):
    files: Dict[str, bytes]  # by the names above
    notes: List[str]
    findings: List[str]      # of unpacking
    unasked: List[str]       # the files that never make an upload late
    broken: Sequence[str] = ()  # how the findings about damaged archives start

    def graded_texts(self) -> Dict[str, bytes]:
        """What decides whether two uploads have the same written work."""
        texts = {}
        for name, content in self.files.items():
            if name in self.unasked:
                continue
            if "/" in name:
                texts[name] = content
            elif not name.endswith(HOURS):
                text, _ = hours_spent.split(
                    content.decode("utf-8", "surrogateescape"))
                texts[name.removesuffix(".md")] = text.encode(
                    "utf-8", "surrogateescape")
        return texts

    def save(self, directory: pathlib.Path) -> None:
        for name, content in self.files.items():
            replace_files({directory / name: content})


def unpack(entry: Entry, folder: pathlib.Path, wanted: Wanted) -> WrittenWork:
    """Fills a new directory, as unpack.unpack() does. Raises Refused."""
    unpacked = _unpacked(entry, folder)
    texts, notes = answers.find(folder, wanted.stages, wanted.labs, wanted.kit)
    work = WrittenWork({}, notes, unpacked.findings, [], unpacked.broken)
    for stage, text in texts.items():
        if not answers.is_blank(text, stage, wanted.kit):
            work.files[f"{stage}.md"] = text
        _, hours = hours_spent.split(text.decode("utf-8", "replace"))
        if hours:
            work.files[stage + HOURS] = hours.encode()
    _add_documents(work, folder, wanted, unpacked.truncated)
    return work


def _add_documents(work: WrittenWork, folder: pathlib.Path, wanted: Wanted,
                   truncated: Container[pathlib.Path]) -> None:
    kit = Kit(wanted.kit, wanted.stages)
    asked = [stage for stage in wanted.stages if name_of(stage) in wanted.labs]
    paths = [path.relative_to(folder) for path in folder.rglob("*")
             if path.is_file()]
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
        content = (folder / path).read_bytes()
        if name not in work.files:
            counts[stage] += 1
            if counts[stage] <= documents.MAX_COUNT:
                work.files[name] = content
        elif work.files[name] != content:
            work.notes.append(f"{printable(path.as_posix())} was ignored: "
                              "another document has its name")
    work.notes.extend(
        f"only {documents.MAX_COUNT} of the {count} documents of {stage}/ "
        "were kept" for stage, count in counts.items()
        if count > documents.MAX_COUNT)


def _is_of_kit(path: pathlib.Path, kit: pathlib.Path) -> bool:
    """A student may upload the whole workspace, with its manual."""
    return any(kit.joinpath(*path.parts[start:]).is_file()
               for start in range(len(path.parts) - 1))

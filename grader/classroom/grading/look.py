"""What a class has handed in, told before anything is graded.

    grader/grade-class SUBMISSIONS --look [--lab rpc]

Each submission goes through the same intake as in a grade: what would be
refused then is refused here, with the same sentence.
"""

from __future__ import annotations

import pathlib
import tempfile
from typing import List, Mapping, Sequence, Tuple

from ..intake import written_work, download, written
from ..intake.entries import Entry
from ..intake.unpack import Refused
from . import grading

_INDENT = "    "


def look(found: Sequence[Entry], labs: Sequence[str],
         documents: Mapping[str, Sequence[str]] = {}
         ) -> Tuple[List[str], List[str]]:
    """Lines for the terminal, and who cannot be graded."""
    names, graded = grading.stages(), grading.check_labs(labs)
    lines: List[str] = []
    refused: List[str] = []
    for entry in found:
        with tempfile.TemporaryDirectory(prefix="cv-class-") as folder:
            files = pathlib.Path(folder) / "files"
            try:
                damage = download.damage(entry)
                if damage:
                    raise Refused(damage)
                work = written_work.unpack(
                    entry, files, written_work.Wanted(
                        names, graded, grading.ROOT, documents))
                top, more = written.gather(files, names, graded, grading.ROOT)
                held = ", ".join(
                    name + _with_written_work(name, work)
                    for name in names if (top / name).is_dir())
                lines += _told(f"{entry.student}: {held}",
                               work.findings + more + work.notes)
            except Refused as error:
                refused.append(entry.student)
                lines += _told(f"{entry.student}: refused", [str(error)])
    return lines, refused


def _with_written_work(stage: str, work: written_work.WrittenWork) -> str:
    names = ["answers"] if f"{stage}.md" in work.files else []
    names += [name.partition("/")[2] for name in work.files
              if name.startswith(f"{stage}/")]
    return f" (with {', '.join(names)})" if names else ""


def _told(head: str, sentences: Sequence[str]) -> List[str]:
    return [head, *(_INDENT + one for one in sentences)]

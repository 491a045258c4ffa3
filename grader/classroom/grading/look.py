"""What a class has handed in, told before anything is graded.

    grader/grade-class SUBMISSIONS --look [--lab rpc]

Each submission goes through the same intake as in a grade: what would be
refused then is refused here, with the same sentence.
"""

from __future__ import annotations

from typing import Sequence

from ..intake import download
from ..intake.entries import Entry
from ..intake.written_work import Wanted, Work, taken


def look(found: Sequence[Entry], wanted: Wanted
         ) -> tuple[list[str], list[str]]:
    """Lines for the terminal, and who cannot be graded."""
    lines: list[str] = []
    refused: list[str] = []
    for entry in found:
        problem: object = download.damage(entry)
        if not problem:
            with taken(entry, wanted) as work:
                problem = work.refused
        if problem:
            refused.append(entry.student)
            lines += [f"{entry.student}: refused", f"    {problem}"]
        else:
            lines.append(f"{entry.student}: " + ", ".join(
                stage + _with_written_work(stage, work)
                for stage in work.stages))
            lines += [f"    {text}" for text in work.findings + work.notes]
    return lines, refused


def _with_written_work(stage: str, work: Work) -> str:
    names = ["answers"] if f"{stage}.md" in work.files else []
    names += [name.partition("/")[2] for name in work.files
              if name.startswith(f"{stage}/")]
    return f" (with {', '.join(names)})" if names else ""

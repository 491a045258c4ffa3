"""Copies the signatures in docs/reference.md and in the labs' provided.md
from the headers.

A header's section starts with a code block that declares the functions which
the section's list describes.
"""

from __future__ import annotations

import pathlib
import re

from conclave.course import contracts

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = contracts.pages(ROOT)


def added_to(page: str) -> str:
    def section(found: re.Match[str]) -> str:
        declared = contracts.signatures(ROOT, found[1])
        block = "".join(contracts.wrapped(declared[name], 96) + "\n"
                        for names, _ in contracts.items(found[2])
                        for name in names if name in declared)
        return f"### {found[1]}\n\n```c\n{block}```\n\n{found[2]}"

    return contracts.SECTION.sub(section, page)

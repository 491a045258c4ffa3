"""Copies the signatures in docs/reference.md from the headers.

A header's section starts with a code block that declares the functions which
the section's list describes.
"""

from __future__ import annotations

import pathlib
import re
import textwrap
from typing import Dict, List

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs" / "reference.md"
_SECTION = re.compile(
    r"^### (\S+)\n\n(?:```c\n.*?```\n\n)?(.*?)(?=^##|\Z)", re.S | re.M)
_FUNCTION = re.compile(
    r"^(?:static inline )?(?!typedef)"
    r"((?:#define |\w[\w *]*[ *])(\w+)\((?:[^()]|\([^()]*\))*\))", re.M)
_WIDTH = 96


def headers(name: str) -> List[pathlib.Path]:
    """The headers of that name that lab code can include."""
    return [path for top in ("handout", "labs")
            for path in sorted((ROOT / top).rglob(name))
            if not {"older", "uv"} & set(path.relative_to(ROOT).parts)]


def _declarations(header: str) -> Dict[str, str]:
    found = {}
    for path in headers(header):
        for text, name in _FUNCTION.findall(path.read_text(encoding="utf-8")):
            line = " ".join(text.split()).replace("( ", "(")
            line += "" if line.startswith("#") else ";"
            # Break lines only between parameters.
            found[name] = textwrap.fill(
                re.sub(r"(?<!,) ", "\0", line), _WIDTH,
                subsequent_indent="    ").replace("\0", " ")
    return found


def added_to(page: str) -> str:
    def section(found: re.Match[str]) -> str:
        declared = _declarations(found[1])
        items = " ".join(re.findall(r"^- (.*?`): ", found[2], re.M))
        block = "".join(declared[name] + "\n"
                        for name in re.findall(r"`(\w+)`", items)
                        if name in declared)
        return f"### {found[1]}\n\n```c\n{block}```\n\n{found[2]}"

    return _SECTION.sub(section, page)

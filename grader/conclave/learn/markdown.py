"""Lays out the Markdown of a task or a hint for a terminal."""

from __future__ import annotations

import itertools
import posixpath
import re

from ..course.file_account import wrapped

_BLOCK = re.compile(
    r"^ *```.*\n(?P<code>(?:.*\n)*?) *```.*\n"
    r"|(?P<table>(?:^ *\|.*\n)+)"
    r"|^(?P<marker> *(?:[-*] |\d+\. )?)"
    r"(?P<text>\S.*\n(?:(?! *(?:[-*] |\d+\. |\||```)) *\S.*\n)*)"
    r"|^\s*\n", re.MULTILINE)
_INLINE = re.compile(
    r"\[(?P<label>[^\]]+)\]\((?P<target>[^)\s]+)\)|`[^`]*`"
    r"|(?<![\w*])(?P<stars>\*\*?)(?P<stressed>[^*\s][^*]*)(?P=stars)")


def render(text: str, page: str, width: int) -> list[str]:
    """`page` is the path of the text's file; links become paths like it."""
    text = re.sub(r"<!--.*?-->", "", text, flags=re.DOTALL).strip()
    lines: list[str] = []
    for block in _BLOCK.finditer(text + "\n"):
        if block["code"]:
            code = block["code"].splitlines()
            indent = " " * min(4, width - max(map(len, code)))
            lines += [indent + line for line in code]
        elif block["table"]:
            lines += _table(_inline(block["table"], page), width)
        elif block["text"]:
            paragraph = _inline(" ".join(block["text"].split()), page)
            lines += wrapped(block["marker"], paragraph, width)
        else:
            lines.append("")
    return lines


def _inline(text: str, page: str) -> str:
    def plain(found: re.Match[str]) -> str:
        label, target = found["label"], found["target"]
        if not target:
            return found["stressed"] or found[0]
        if target.startswith("#"):
            target = page + target
        elif "://" not in target:
            target = posixpath.normpath(f"{page}/../{target}")
        is_file_name = f"/{target}".endswith("/" + label.strip("`"))
        return target if is_file_name else f"{label} ({target})"

    return _INLINE.sub(plain, text)


def _table(text: str, width: int) -> list[str]:
    """Aligns the columns, and wraps the cells of the widest ones."""
    rows = [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            for line in text.splitlines() if line.strip("|-: ")]
    widths = [max(map(len, column)) for column in zip(*rows)]
    while sum(widths) + 2 * len(widths) > width and max(widths) > 1:
        widths[widths.index(max(widths))] -= 1
    rows.insert(1, ["-" * one for one in widths])
    return ["".join(f"  {cell:<{one}}" for cell, one in zip(cells, widths))
            .rstrip() for row in rows for cells in itertools.zip_longest(
                *(wrapped("", cell, one or 1)
                  for cell, one in zip(row, widths)),
                fillvalue="")]

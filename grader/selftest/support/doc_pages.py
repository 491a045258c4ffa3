"""What our pages tell people to type, and what pages and comments name.

    for one in commands(root, path): ...    Text("README.md", 12, "make demo")
    for text in prose(root): ...            a page, or one comment of a source

A command stands in a block of its own, or between backquotes. In a block, a
line that ends with a backslash goes on, and what stands behind `#` or behind
three blanks explains it.
"""

from __future__ import annotations

import ast
import os
import pathlib
import re
from typing import Iterator, NamedTuple

# What begins a command: a program of ours, or one that people have.
PROGRAMS = ("make", "redis-cli", "git", "head", "printf", "mkdir", "unzip",
            "cp", "tar", "ls", "ssh", "kill", "valgrind", "xargs", "$EDITOR",
            "mapfile", "sbatch", "sh", "./run_autograder")
MADE = ("build", ".git", "__pycache__")  # folders that hold no page

_BLOCK = re.compile(r"^ *```(?P<kind>\w*)\n(?P<text>.*?)^ *```",
                    re.MULTILINE | re.DOTALL)
_SPAN = re.compile(r"`([^`]+)`")
_SET = re.compile(r"(?:[A-Z][A-Z_]*=\S* )*")
_OURS = re.compile(r"(?:grader|build/\w+)/[\w/.-]*\w")
_EXPLAINED = re.compile(r"\s+# .*| {3,}\S.*")
_C_COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)
# Strings are matched only to skip them. tokenize is much slower.
_PYTHON_COMMENT = re.compile(
    r"""(?P<comment>#[^\n]*)|(?P<quote>'{3}|"{3}|['"])(?:\\.|.)*?(?P=quote)""",
    re.DOTALL)


class Text(NamedTuple):
    """A piece of a file."""

    file: str  # from the root
    line: int  # where it begins
    text: str

    def at(self, offset: int) -> str:
        """A place in it, as editors take it."""
        return f"{self.file}:{self.line + self.text.count(chr(10), 0, offset)}"


def files(root: pathlib.Path) -> list[str]:
    """All there is, but for what is made and what git does not know."""
    found = []
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(one for one in folders if one not in MADE)
        found += [(pathlib.Path(folder) / name).relative_to(root).as_posix()
                  for name in sorted(names)]
    return found


def pages(root: pathlib.Path) -> list[pathlib.Path]:
    """What people read."""
    return [root / name for name in files(root) if name.endswith(".md")]


def anchors(page: pathlib.Path) -> set[str]:
    """A page's headings as GitHub links to them, and its own anchors."""
    text = page.read_text(encoding="utf-8")
    headings = re.findall(r"^#+ (.*)$", re.sub(
        r"(?ms)^```.*?^```", "", text), re.MULTILINE)
    explicit = set(re.findall(r'<a id="(.*?)">', text))
    return {re.sub(r"[^\w -]", "", line.lower()).strip().replace(" ", "-")
            for line in headings} | explicit


def commands(root: pathlib.Path, page: pathlib.Path) -> list[Text]:
    """Each command of a page, in its order."""
    text = page.read_text(encoding="utf-8")
    name = page.relative_to(root).as_posix()
    found = []
    for block in _BLOCK.finditer(text):
        line = text.count("\n", 0, block.start("text")) + 1
        if block["kind"] in ("", "sh"):
            found += [Text(name, line + number, one)
                      for number, one in _lines(block["text"])
                      if is_command(one)]
    plain = _BLOCK.sub(lambda one: "\n" * one[0].count("\n"), text)
    for span in _SPAN.finditer(plain):
        one = " ".join(span[1].split())
        if is_command(one) and " " in one:
            found.append(Text(name, plain.count("\n", 0, span.start()) + 1,
                              one))
    return sorted(found, key=lambda one: one.line)


def _lines(block: str) -> Iterator["tuple[int, str]"]:
    """A block's lines with their numbers, those that go on put together."""
    begun, whole = 0, ""
    for number, line in enumerate(block.splitlines()):
        if not whole:
            begun = number
        if line.endswith("\\"):
            whole += line[:-1].strip() + " "
            continue
        yield begun, _EXPLAINED.sub("", whole + line.strip())
        whole = ""


def is_command(text: str) -> bool:
    """Whether somebody could type it."""
    rest = text[_SET.match(text).end():]  # type: ignore[union-attr]
    first = rest.split(" ")[0]
    return (first in PROGRAMS or bool(_OURS.fullmatch(first))) \
        and "->" not in rest


def prose(root: pathlib.Path) -> Iterator[Text]:
    """Pages, and the comments of all sources."""
    for name in files(root):
        path = root / name
        if path.is_symlink():
            continue
        if name.endswith(".md"):
            yield Text(name, 1, path.read_text(encoding="utf-8"))
        elif name.endswith((".c", ".h", ".S", ".js", ".css")):
            text = path.read_text(encoding="utf-8", errors="replace")
            for found in _C_COMMENT.finditer(text):
                yield Text(name, text.count("\n", 0, found.start()) + 1,
                           found[0])
        elif name.endswith(".py"):
            yield from _of_python(name, path.read_text(encoding="utf-8"))
        elif name.endswith((".mk", "Makefile")):
            for number, line in enumerate(path.read_text().splitlines(), 1):
                if line.startswith("#"):
                    yield Text(name, number, line)


def _of_python(name: str, text: str) -> Iterator[Text]:
    """Comments and docstrings."""
    for found in _PYTHON_COMMENT.finditer(text):
        if found["comment"]:
            yield Text(name, text.count("\n", 0, found.start()) + 1, found[0])
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, (ast.Module, ast.FunctionDef, ast.ClassDef,
                             ast.AsyncFunctionDef)) \
                and ast.get_docstring(node, clean=False):
            yield Text(name, node.body[0].lineno,
                       str(ast.get_docstring(node, clean=False)))

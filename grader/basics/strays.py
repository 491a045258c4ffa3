"""Recognizes stray copies, such as `1-rpc-backup` or `co 2.c`, to ignore them.

A name only says of which file another may be a copy. The two must also define
the same lab, test or symbol, and share most of their lines.

The Makefile runs this file as a script, so it imports nothing from the kit.
"""

from __future__ import annotations

import fnmatch
import functools
import os
import pathlib
import re
from typing import Iterator, List, Sequence, Set, Tuple

OWN_TESTS = "my-tests"
_SEARCHED = ("handout", "labs", OWN_TESTS, *(f"grader/{name}" for name in (
    "confine", "linear", "net", "proxy", "rules", "sim")))
_MARK = re.compile(r"(?i)[ (.-]|_?\d|_(copy|old|orig|bak|ba[cs]|local|remote)")
_SAYS_COPY = re.compile(r"(?i)copy|old|orig|bak|backup|conflict|[ (]\d")
_NEVER = ".h", ".md", "__pycache__"  # These collide with nothing.
_LAB = re.compile(r"(\d+)-([a-z]+)")
_DEFINES = {  # by a file's suffix: a test, a symbol, or nothing
    ".py": r"(?ms)^@[\w.]*(?:(?:test|exploration)\(|\(\s*f?[\"']).*?"
           r"^(?:async )?def (\w+)",
    ".c": r"(?m)^(?!static|extern|typedef|struct \w+;|.*\bweak\b)"
          r"\w[\w *]*?[ *](\w+)(?:\([^;{]*\{|(?:\[.*\])? *[=;])",
    ".S": r"\.globa?l\s+(\w+)"}


def glob(directory: pathlib.Path, pattern: str) -> List[pathlib.Path]:
    """A sorted glob without the copies, and without what they contain."""
    @functools.lru_cache(maxsize=None)
    def is_kept(path: pathlib.Path) -> bool:
        return path == directory or \
            is_kept(path.parent) and not original_of(str(path.absolute()))

    return sorted(filter(is_kept, directory.glob(pattern)))


def find(root: pathlib.Path) -> List[str]:
    """Every copy that could be taken for a part of the kit."""
    found = [path for top in _SEARCHED for path in below(f"{root}/{top}")]
    top = f"{root}/grader/conclave"
    found += filter(original_of, (f"{top}/{name}" for name in _listing(top)))
    return sorted(os.path.relpath(path, root) for path in found)


def below(directory: str) -> Iterator[str]:
    """The copies below a directory. A build accounts for a lab's C files."""
    names = _listing(directory)
    skipped = _NEVER + (".c",) if "lab.mk" in names else _NEVER
    for name in (name for name in names if not name.endswith(skipped)):
        path = f"{directory}/{name}"
        if original_of(path):
            yield path
        elif "." not in name and not os.path.islink(path):
            yield from below(path)


def notes(copies: Sequence[str]) -> List[str]:
    """Kept for scripts, like new_notes(). Commands report from an account."""
    return [f"Ignoring copies: {', '.join(copies)}."] if copies else []


def new_notes(root: pathlib.Path, build: str) -> List[str]:
    return notes(find(root))


def for_make(copies: Sequence[str]) -> str:
    """Patterns for filter-out. The Makefile rejects names with spaces."""
    return " ".join(f"{name} {name}/%" for name in copies if " " not in name)


def original_of(path: str) -> str:
    """The file or directory of which `path` is a copy, or ""."""
    parent, _, name = path.rpartition("/")
    if parent.endswith("/labs") and os.path.exists(f"{path}/lab.mk"):
        return _original_lab(parent, name)
    suffix = name[name.rfind("."):] if name.endswith((*_DEFINES,)) else ""
    stem = name.removesuffix(suffix)
    if not _MARK.search(stem):
        return ""
    names = [stem[:mark.start()] + suffix for mark in _MARK.finditer(stem, 1)]
    names += [name[mark.end():] for mark in re.finditer("[ -](?=.)", stem)]
    for original in (f"{parent}/{other}" for other in names):
        if os.path.exists(original) and _is_copy(path, original):
            return original
    return ""


def _original_lab(labs: str, name: str) -> str:
    """A copy declares another lab. With a new number, it is a new lab."""
    declared = re.findall(r"(?m)^(\w+)\.(?:app|below) *:?=",
                          _text(f"{labs}/{name}/lab.mk"))
    own = _LAB.fullmatch(name)
    if own and own[2] in declared:
        return ""
    for other in filter(None, map(_LAB.fullmatch, _listing(labs))):
        if other[2] in declared and (not own or own[1] == other[1]):
            return f"{labs}/{other[0]}"
    return ""


def _is_copy(path: str, original: str) -> bool:
    (names, lines), (old_names, old_lines) = map(_contents, (path, original))
    if names - old_names and not _SAYS_COPY.search(os.path.basename(path)):
        return False  # It may be new work that began as a copy.
    if path.endswith((".c", ".S")) and any(
            line.startswith("#if") for line in lines ^ old_lines):
        return False  # The compiler may see only one of the two definitions.
    return bool(names & old_names) and not _is_chosen(path, original) and \
        2 * len(lines & old_lines) > min(len(lines), len(old_lines))


def _is_chosen(path: str, original: str) -> bool:
    """Whether a lab.mk asks for this part of handout/ without the original."""
    root, _, name = os.path.abspath(path).rpartition("/handout/")
    names = name, original.rpartition("handout/")[2]
    for lab in _listing(f"{root}/labs") if root else ():
        for word in _text(f"{root}/labs/{lab}/lab.mk").split():
            pattern = "/".join(word.split("/")[:name.count("/") + 1])
            if fnmatch.filter(names, pattern) == [name]:
                return True
    return False


def _contents(path: str) -> Tuple[Set[str], Set[str]]:
    """What a file or directory defines, and its lines."""
    names: Set[str] = set()
    lines: Set[str] = set()
    for file in [*pathlib.Path(path).glob("**/*"), pathlib.Path(path)]:
        if file.suffix in (*_DEFINES, ".h", ".mk", ".scenario"):
            text, pattern = _text(str(file)), _DEFINES.get(file.suffix)
            lines.update(line for line in text.splitlines() if len(line) > 4)
            # Headers, makefiles and scenarios collide by their names.
            names.update(re.findall(pattern, text) if pattern else [file.name])
    return names, lines


def _listing(directory: str) -> List[str]:
    is_readable = os.access(f"{directory}/", os.R_OK)
    return sorted(os.listdir(directory)) if is_readable else []


def _text(path: str) -> str:
    try:
        with open(path, errors="surrogateescape") as file:
            return file.read()
    except OSError:
        return ""


if __name__ == "__main__":
    print(for_make(find(pathlib.Path())))

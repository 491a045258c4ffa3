"""Recognizes stray copies of the kit's labs, tests and sources.

People and sync programs leave copies such as `1-rpc-backup` or `co 2.c`. A copy
is ignored, and never removed. Its name only says of which file it may be a
copy: the two must also define the same lab, test or symbol, and share most of
their lines. A student's lab code is in the grader's account of files instead.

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
_MARK = re.compile(r"[ (.-]|_?\d|_(copy|old|orig|bak|backup|base|local|remote)", re.I)
_SAYS_COPY = re.compile(r"copy|old|orig|bak|backup|conflict|[ (]\d", re.I)
_LAB = re.compile(r"^(\w+)\.(?:app|below) *:?=", re.M)
# By a file's suffix: the tests or symbols that it defines.
_DEFINITIONS = {
    ".py": r"(?ms)^@[\w.]*(?:(?:test|exploration)\(|\(\s*f?[\"']).*?^(?:async )?def (\w+)",
    ".c": r"(?m)^(?!static|extern|typedef|(?:struct|union|enum) \w+;|.*\bweak\b)"
          r"\w[\w *]*?[ *](\w+)(?:\([^;{]*\{|(?:\[.*\])? *[=;])",
    ".S": r"\.globa?l\s+(\w+)"}


def glob(directory: pathlib.Path, pattern: str) -> List[pathlib.Path]:
    """A sorted glob without the copies, and without what they contain."""
    @functools.lru_cache(maxsize=None)
    def is_ignored(path: str) -> bool:
        return len(path) > top and (is_ignored(os.path.dirname(path)) or bool(original_of(path)))

    top = len(str(directory)) if directory.parts else 0
    return [path for path in sorted(directory.glob(pattern)) if not is_ignored(str(path))]


def find(root: pathlib.Path) -> List[str]:
    """Every copy that could be taken for a part of the kit."""
    found = [path for top in _SEARCHED for path in below(f"{root}/{top}")]
    packages = f"{root}/grader/conclave"
    found += filter(original_of, (f"{packages}/{name}" for name in _listing(packages)))
    return sorted(os.path.relpath(path, root) for path in found)


def below(directory: str) -> Iterator[str]:
    """The copies in a directory and in its subdirectories."""
    is_lab = os.path.exists(f"{directory}/lab.mk")
    for name in _listing(directory):
        path = f"{directory}/{name}"
        if not (is_lab and name.endswith(".c")) and original_of(path):
            yield path
        elif "." not in name and name != "__pycache__" and not os.path.islink(path):
            yield from below(path)


def for_make(copies: Sequence[str]) -> str:
    """Patterns for filter-out. The Makefile itself rejects a name with a space."""
    return " ".join(f"{name} {name}/%" for name in copies if len(name.split()) == 1)


def original_of(path: str) -> str:
    """The file or directory of which `path` is a copy, or ""."""
    directory, name = os.path.dirname(path) or ".", os.path.basename(path)
    stem, suffix = os.path.splitext(name)
    if suffix not in _DEFINITIONS:
        stem, suffix = name, ""
    if os.path.basename(directory) == "labs" and os.path.exists(f"{path}/lab.mk"):
        return _original_lab(directory, name)
    names = [stem[:mark.start()] + suffix for mark in _MARK.finditer(stem, 1)]
    for other in *names, *(name[mark.end():] for mark in re.finditer("[ -]", stem)):
        original = f"{directory}/{other}"
        if other and os.path.exists(original) and _is_copy(path, original):
            return original
    return ""


def _original_lab(labs: str, name: str) -> str:
    """A copy declares another directory's lab. With a new number, it is a new lab."""
    declared = _LAB.findall(_text(f"{labs}/{name}/lab.mk"))
    valid = re.fullmatch(r"(\d+)-([a-z]+)", name)
    for other in [] if name.partition("-")[2] in declared and valid else _listing(labs):
        found = re.fullmatch(r"(\d+)-([a-z]+)", other)
        if found and found[2] in declared and (not valid or valid[1] == found[1]):
            return f"{labs}/{other}"
    return ""


def _is_copy(path: str, original: str) -> bool:
    (names, lines), (other_names, other_lines) = _contents(path), _contents(original)
    if names.isdisjoint(other_names) or _is_chosen(path, original):
        return False
    if names - other_names and not _SAYS_COPY.search(os.path.basename(path)):
        return False  # It may be new work that began as a copy.
    if path.endswith((".c", ".S")) and any(line[:3] == "#if" for line in lines ^ other_lines):
        return False  # The compiler may see only one of the two definitions.
    return 2 * len(lines & other_lines) > min(len(lines), len(other_lines))


def _is_chosen(path: str, original: str) -> bool:
    """Whether a lab.mk asks for this part of handout/, and not for the original."""
    root, found, name = f"/{path}".rpartition("/handout/")
    labs = os.path.join(root[1:], "labs")
    other = original.rpartition("handout/")[2]
    for lab in _listing(labs) if found else ():
        for word in _text(f"{labs}/{lab}/lab.mk").split():
            pattern = "/".join(word.split("/")[:name.count("/") + 1])
            if fnmatch.fnmatchcase(name, pattern) and not fnmatch.fnmatchcase(other, pattern):
                return True
    return False


def _contents(path: str) -> Tuple[Set[str], Set[str]]:
    """What a file or directory defines, and its lines. Headers and makefiles
    collide by their names."""
    names: Set[str] = set()
    lines: Set[str] = set()
    for file in [f"{top}/{name}" for top, _, files in os.walk(path) for name in files] or [path]:
        suffix = os.path.splitext(file)[1]
        if suffix in (*_DEFINITIONS, ".h", ".mk"):
            text = _text(file)
            lines.update(line for line in text.splitlines() if len(line) > 4)
            names.update(re.findall(_DEFINITIONS[suffix], text) if suffix in _DEFINITIONS
                         else [os.path.basename(file)])
    return names, lines


def _listing(directory: str) -> List[str]:
    return sorted(os.listdir(directory)) if os.access(f"{directory}/", os.R_OK) else []


def _text(path: str) -> str:
    try:
        with open(path, errors="surrogateescape") as file:
            return file.read()
    except OSError:
        return ""


if __name__ == "__main__":
    print(for_make(find(pathlib.Path())))

"""Compares a student's code with the skeleton, function by function.

Comments and layout do not count, so formatting a file or deleting "Your code
here" starts no task.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import pathlib
import re
from typing import Dict, Iterable, List, Mapping, Tuple

from ..course import kit
from ..submissions.stage_files import BadFile, is_source, read_regular

_TOKEN = re.compile(
    r"""/\*.*?(?:\*/|\Z)|//[^\n]*|\#(?:\\\r?\n|[^\n])*"""
    r"""|("(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?|\w+|\S)""", re.DOTALL)

Function = Tuple[str, str]  # its file and its name


@functools.lru_cache(maxsize=256)
def definitions(source: bytes) -> Mapping[str, str]:
    """Maps each function to its tokens. All other code is under ""."""
    found: Dict[str, List[str]] = {"": []}
    pending: List[str] = []
    depth, name = 0, ""
    text = source.decode("utf-8-sig", "replace")
    for token in (one for one in _TOKEN.findall(text) if one):
        if token == "{" and not depth and "(" in pending:
            name = pending[pending.index("(") - 1]
        pending.append(token)
        depth = max(0, depth + (token == "{") - (token == "}"))
        if not depth and token in ";}":
            found.setdefault(name, []).extend(pending)
            pending, name = [], ""
    found.setdefault(name, []).extend(pending)
    return {name: " ".join(tokens) for name, tokens in found.items()}


@functools.lru_cache(maxsize=None)
def skeletons(root: pathlib.Path, folder: str) -> Mapping[str, bytes]:
    """A lab's C files as they were handed out."""
    if (root / "solution").is_dir():  # The repository keeps no second copy.
        from skeleton import make_skeleton
        return {path.name: make_skeleton(path.read_text(), path.name).encode()
                for path in (root / "solution" / folder).glob("*.c")}
    return {name.partition("/")[2]: content
            for name, content in kit.originals(root).items()
            if name.startswith(f"{folder}/") and name.endswith(".c")}


def digest(value: object) -> str:
    return hashlib.sha256(ascii(value).encode()).hexdigest()[:24]


class LabCode:
    """The source files of one lab at one moment."""

    def __init__(self, root: pathlib.Path, directory: pathlib.Path):
        self._skeletons = skeletons(root, directory.name)
        self._files: Dict[str, bytes] = {}
        for path in sorted(directory.glob("*")):
            if is_source(path.name):
                with contextlib.suppress(BadFile, OSError):
                    self._files[path.name] = read_regular(path) or b""
        self.digest = digest(self._files)
        self.missing = sorted(set(self._skeletons) - set(self._files))
        self.is_started = any(content != self._skeletons.get(name)
                              for name, content in self._files.items()
                              if not name.endswith(".h"))

    def has_edited(self, functions: Iterable[Function]) -> bool:
        """Whether one of these functions differs from the skeleton's."""
        return self.is_started and any(
            definitions(self._files[file]).get(name)
            != definitions(self._skeletons.get(file, b"")).get(name)
            for file, name in functions if file in self._files)

    def digest_without(self, functions: Iterable[Function]) -> str:
        """Changes with all code outside these functions."""
        ignored = set(functions)
        return digest([tokens for file, content in self._files.items()
                       for name, tokens in definitions(content).items()
                       if (file, name) not in ignored])

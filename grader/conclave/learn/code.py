"""Compares a student's code with the skeleton, function by function.

Comments and layout do not count, so formatting a file or deleting "Your code
here" starts no task.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import pathlib
from typing import Dict, Iterable, List, Mapping, Set, Tuple

from ..common import c_source
from ..course import kit, releases
from ..submissions import begun
from ..submissions.stage_files import BadFile, is_source, read_regular

Function = Tuple[str, str]  # its file and its name


@functools.lru_cache(maxsize=256)
def definitions(source: bytes) -> Mapping[str, str]:
    """Maps each function to its tokens. All other code is under ""."""
    def tokens(text: str) -> str:
        return " ".join(one[0] for one in c_source.tokens_in(text))

    text = source.decode("utf-8-sig", "replace")
    found, rest, at = {}, [], 0
    for name, one in c_source.functions_in(text).items():
        found[name] = tokens(text[one.start:one.end])
        rest.append(text[at:one.start])
        at = one.end
    return {**found, "": tokens("".join([*rest, text[at:]]))}


@functools.lru_cache(maxsize=None)
def _released_stubs(root: pathlib.Path) -> Mapping[Function, Set[str]]:
    """An update keeps a started lab's C files, and so their older stubs."""
    found: Dict[Function, Set[str]] = {}
    older = root / "handout" / "older"
    for number in releases.kits(older, "stubs"):
        for line in releases.read(older, number, "stubs"):
            file, name, code = line.split()
            found.setdefault((file, name), set()).add(code)
    return found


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


def stub_lines(root: pathlib.Path) -> List[str]:
    """A release's list of stubs, as "1-rpc/frame.c FUNCTION DIGEST"."""
    return [f"{file} {name} {digest(code)}"
            for path in root.glob("solution/[0-9]*/*.c")
            for file in [f"{path.parent.name}/{path.name}"] for name, code
            in definitions((root / "labs" / file).read_bytes()).items()
            if name and code != definitions(path.read_bytes()).get(name)]


def digest(value: object) -> str:
    return hashlib.sha256(ascii(value).encode()).hexdigest()[:24]


class LabCode:
    """The source files of one lab at one moment."""

    def __init__(self, root: pathlib.Path, directory: pathlib.Path):
        self._root, self._folder = root, directory.name
        self._files: Dict[str, bytes] = {}
        for path in sorted(directory.glob("*")):
            if is_source(path.name):
                with contextlib.suppress(BadFile, OSError):
                    self._files[path.name] = read_regular(path) or b""
        self.digest = digest(self._files)
        self.is_started = not all(
            begun.is_skeleton(root, f"{self._folder}/{name}", content)
            for name, content in self._files.items() if name.endswith(".c"))

    @property
    def missing(self) -> List[str]:
        return sorted(skeletons(self._root, self._folder).keys()
                      - self._files.keys())

    def _differs(self, file: str, name: str) -> bool:
        if not self.is_started or file not in self._files:
            return False
        given = skeletons(self._root, self._folder).get(file, b"")
        return definitions(self._files[file]).get(name) != \
            definitions(given).get(name)

    def is_outdated(self, file: str, name: str) -> bool:
        """Whether a function is not today's skeleton's, but an earlier kit's
        stub, or is absent as it was in those kits."""
        if not self._differs(file, name):
            return False
        code = definitions(self._files[file]).get(name)
        stubs = _released_stubs(self._root).get(
            (f"{self._folder}/{file}", name))
        return digest(code) in stubs if stubs else code is None

    def has_edited(self, functions: Iterable[Function]) -> bool:
        """Whether one of these functions differs from every skeleton's."""
        return any(self._differs(*one) and not self.is_outdated(*one)
                   for one in functions)

    def digest_without(self, functions: Iterable[Function]) -> str:
        """Changes with all code outside these functions."""
        ignored = set(functions)
        return digest([tokens for file, content in self._files.items()
                       for name, tokens in definitions(content).items()
                       if (file, name) not in ignored])

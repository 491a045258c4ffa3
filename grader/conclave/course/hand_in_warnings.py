"""What `make submission` warns about, apart from code that does not build."""

from __future__ import annotations

import hashlib
import pathlib
import re
from typing import Dict, List, Mapping, Set

from basics.manifest import MANIFEST, read_manifest

PLACEHOLDER = "(Write your answer here.)"
_INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include[ \t]*["<]([^">]+)', re.M)
_QUESTION = re.compile(r"^## Question (\w+)[^\n]*$(.*?)(?=^## Question|\Z)",
                       re.MULTILINE | re.DOTALL)


def unanswered(name: str, content: bytes) -> List[str]:
    """A warning if the answers file `name` has questions without an answer."""
    text = content.decode(errors="replace")
    numbers = [number for number, answer in _QUESTION.findall(text)
               if PLACEHOLDER in answer or not answer.strip()]
    if not numbers:
        return []
    which = "question {} is" if len(numbers) == 1 else "questions {} are"
    return [f"labs/{name}: {which.format(', '.join(numbers))} not answered. "
            f'Replace the line "{PLACEHOLDER}" with your answer.']


def edited_kit(root: pathlib.Path, sources: Mapping[str, bytes]) -> List[str]:
    """A warning for each edited file in handout/. `sources` are the student's.

    Local grading uses the edited file, but official grading never does.
    """
    if not (root / MANIFEST).is_file():
        return []
    warnings = []
    for name, digest in read_manifest(root).items():
        path = root / name
        if not name.startswith("handout/") or not path.is_file() or \
                path.suffix not in (".c", ".h", ".S") or \
                hashlib.sha256(path.read_bytes()).hexdigest() == digest:
            continue
        users = _includers(root, sources, path.name)
        if users:
            warnings.append(
                f"You edited the kit header {name}, and your code depends on "
                f"it ({', '.join(users[:4])}"
                f"{', ...' if len(users) > 4 else ''}). Official grading uses "
                "the original header, so a file that needs your edit will not "
                "compile, and the tests that use that file will score 0. Move "
                "your declarations to a file in your lab's directory, restore "
                "the header, and grade again.")
        else:
            warnings.append(
                f"You edited {name}, but official grading uses the original. "
                "Restore the original and grade again to see your real "
                "score.")
    return warnings


def _includers(root: pathlib.Path, sources: Mapping[str, bytes],
               header: str) -> List[str]:
    """The C files that include a header, directly or through other headers."""
    headers = {path.name: path.read_bytes()
               for top in ("handout", "labs")
               for path in (root / top).rglob("*.h")
               if "older" not in path.parts and path.is_file()}
    includes: Dict[str, Set[str]] = {
        name: _included(content) for name, content in headers.items()}
    reaching = {header}
    while True:
        more = {name for name in includes if includes[name] & reaching}
        if more <= reaching:
            return [name for name, content in sources.items()
                    if name.endswith(".c") and _included(content) & reaching]
        reaching |= more


def _included(source: bytes) -> Set[str]:
    return {name.decode(errors="replace").rpartition("/")[2]
            for name in _INCLUDE.findall(source)}

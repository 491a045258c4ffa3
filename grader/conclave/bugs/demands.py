"""Which sentence that demands something is guarded by which test.

    python3 -m conclave.bugs.demands        # or make demands

writes demands.md in the build folder. Sentences are looked for in the
assignments, the labs' headers and docs/protocol.md. What guards one, a seeded bug says that
breaks it: its header quotes a few words of the sentence behind `Against`
(several sentences: with ` / ` between them), and the test that must catch the
bug is the guard. A sentence that asks nothing of a submission, or nothing that
can be seen, is quoted in solution/bugs/N-name/unguarded.md with the reason.
"""

from __future__ import annotations

import pathlib
import re
import sys
from dataclasses import dataclass, field
from typing import Dict, Iterator, List, Sequence, Tuple

from ..common.failure import GraderError
from ..course import discover
from ..course.results import replace_file
from ..submissions.build import build_word
from .planted import Bug, load_all

TABLE = "demands.md"         # in build/
UNGUARDED = "unguarded.md"   # in solution/bugs/: "words: reason"
_DEMANDS = re.compile(
    r"\b(must|at most|no more than|no sooner|may not|has to|have to|"
    r"never (more|longer|another)|(is|are|and|but) never)\b", re.I)
_NO_DEMANDS = re.compile(r"\n## (The idea|Read|Questions|How it is graded|"
                         r"Background|Reading|Grading|"
                         r"Before you begin)\n.*?(?=\n## |\Z)", re.S)


@dataclass
class Demand:
    """A sentence, and who looks after it."""

    path: str                 # of the text, from the root
    text: str                 # in one line
    bugs: List[Bug] = field(default_factory=list)
    why_not: str = ""         # nobody does


def _prose(path: pathlib.Path) -> str:
    """What a text says: a header's comments, an assignment without its
    pictures."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".h":
        return "\n\n".join(re.sub(r"\n\s*\* ?", "\n", one) for one in
                           re.findall(r"/\*(.*?)\*/", text, re.S))
    return _NO_DEMANDS.sub("\n", re.sub(r"```.*?```", "", text, flags=re.S))


def _sentences(text: str) -> Iterator[str]:
    for part in re.split(r"\n\s*\n|\n\s*- |\n\|", text):
        yield from re.split(r"(?<=[.!?])\s+", " ".join(part.split()))


def find(root: pathlib.Path) -> List[Demand]:
    """All sentences of those texts. Lab 12 has no nodes to hold to any."""
    paths = [root / "docs" / "protocol.md"]
    for lab in sorted((root / "labs").iterdir()):
        if not (lab / "parts.py").exists():
            paths += [lab / "README.md", *sorted(lab.glob("*.h"))]
    return [Demand(str(path.relative_to(root)), one)
            for path in paths if path.exists()
            for one in _sentences(_prose(path)) if not one.endswith("?")]


def _reasons(bugs: pathlib.Path) -> Dict[str, str]:
    """The lines of every UNGUARDED file: - `words`: reason."""
    text = "\n".join(path.read_text() for path in sorted(bugs.rglob(UNGUARDED)))
    return dict(re.findall(r"^- `([^`]+)`: (.+)$", text, re.M))


def guarded(root: pathlib.Path, bugs: Sequence[Bug]
            ) -> Tuple[List[Demand], List[str]]:
    """The sentences that demand something, in their own words or since a bug
    says so, with those who guard them; and what is quoted and stands nowhere.
    """
    demands = find(root)
    strays = []
    for bug in bugs:
        for words in filter(None, bug.against.split(" / ")):
            meant = [one for one in demands if words in one.text]
            for one in meant:
                one.bugs.append(bug)
            strays += [] if meant else [f"{bug.name}: {words}"]
    demands = [one for one in demands
               if one.bugs or _DEMANDS.search(one.text)]
    reasons = _reasons(root / "solution" / "bugs")
    for words, why in reasons.items():
        meant = [one for one in demands if words in one.text]
        for one in meant:
            one.why_not = why
        strays += [] if meant else [f"{UNGUARDED}: {words}"]
    return demands, strays


def table(demands: Sequence[Demand]) -> str:
    """What stands in demands.md."""
    lines = [
        "# Requirements and their tests",
        "",
        "Each requirement in an assignment, a header or `docs/protocol.md`,",
        "the test that checks it, and the seeded bug in `solution/bugs/` "
        "that violates it."]
    path = ""
    for one in demands:
        if one.path != path:
            path = one.path
            lines += ["", f"## {path}", "", "| sentence | guarded by | proved "
                      "by |", "|---|---|---|"]
        tests = sorted({f"`{bug.caught_by[0]}`" for bug in one.bugs})
        names = [bug.name for bug in one.bugs]
        lines.append(f"| {one.text.strip('| ').replace('|', chr(92) + '|')} | "
                     f"{', '.join(tests) or '-'} | "
                     f"{', '.join(names) or one.why_not} |")
    return "\n".join(lines) + "\n"


def main(root: pathlib.Path) -> int:
    """Writes the table; the exit status."""
    if not (root / "solution" / "bugs").is_dir():
        raise GraderError("this command needs solution/bugs, which only the "
                          "course staff has")
    courses = discover.load_all(root / "labs")
    bugs = [one for one in load_all(root / "solution", courses)
            if isinstance(one, Bug)]
    demands, strays = guarded(root, bugs)
    path = root / build_word() / TABLE
    path.parent.mkdir(exist_ok=True)
    replace_file(path, table(demands))
    print(f"{path} has {len(demands)} sentences")
    for words in strays:
        print(f"quotation not found: {words}")
    for one in demands:
        if not one.bugs and not one.why_not:
            print(f"no seeded bug for: {one.path}: {one.text}")
    return int(bool(strays) or any(not one.bugs and not one.why_not
                                   for one in demands))


if __name__ == "__main__":
    try:
        sys.exit(main(pathlib.Path(__file__).resolve().parents[3]))
    except GraderError as failure:
        sys.exit(str(failure))

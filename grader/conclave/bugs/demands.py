"""Lists each requirement and each promised limit, and the test that guards it.

    python3 -m conclave.bugs.demands        # or make demands

writes demands.md in the build directory. A requirement is a sentence with a word
such as "must" in an assignment, a lab's header or formats.md, or docs/protocol.md.
A limit is a sentence of an assignment or header with a bound, a range, a width or
a topology, or a header's constant whose name has MAX, LIMIT or CAP.

A guard is a mutation that quotes a few words of the sentence after `Against:`,
with ` / ` between several quotations. It is a seeded bug, or a rule in
solution/N-name/mistakes directly below a comment `# Against: words`. A limit's
guard must go wrong only near that limit. A sentence that asks nothing observable
of a submission is quoted in solution/bugs/N-name/unguarded.md, with the reason.
"""

from __future__ import annotations

import pathlib
import re
import sys
from dataclasses import dataclass, field
from typing import Iterator, List, NamedTuple, Sequence, Tuple

from basics.lab_names import name_of

from ..common.failure import GraderError
from ..course import markdown, discover
from ..course.results import replace_file
from ..submissions.build import build_word
from .planted import Bug, load_all

TABLE = "demands.md"         # in build/
UNGUARDED = "unguarded.md"   # in solution/bugs/: "words: reason"
_DEMANDS = re.compile(
    r"\b(must|at most|no more than|no sooner|may not|has to|have to|"
    r"never (more|longer|another)|(is|are|and|but) never)\b", re.I)
_AMOUNT = (r"(\d|half|two|three|four|five|six|seven|eight|nine|ten|sixteen|"
           r"twenty|`?[A-Z_]*MAX|`?\w+_(max|bytes)\b)")
_LIMITS = re.compile(
    r"\b([Uu]p to|less than|fewer than|more than|at least|exceeds?|beyond|"
    rf"below|over) {_AMOUNT}|(from|has|have|takes?) \d[\d,]* to {_AMOUNT}|"
    r"\b\d+ bits\b|\bchain of\b|\bany (value|size|length)\b|^#define ")
_CONSTANT = re.compile(r"^#define \w*(?:MAX|LIMIT|CAP).*", re.M)
_NO_LIMITS = re.compile(r"\A.*?(?=\n## )|\n## Common mistakes\n.*?(?=\n## |\Z)",
                        re.S)
_MISTAKE = re.compile(r"^# Against: (.*(?:\n#.*)*)\n(\S+) (\S+)", re.M)
_NO_DEMANDS = re.compile(r"\n## (The idea|Read|Questions|How it is graded|"
                         r"Background|Reading|Grading|"
                         r"Before you begin)\n.*?(?=\n## |\Z)", re.S)


class Guard(NamedTuple):
    """A mutation that violates the sentences that it quotes."""

    name: str
    check: str    # the test or step that must catch it
    against: str


@dataclass
class Demand:
    """A sentence, and who looks after it."""

    path: str                 # of the text, from the root
    text: str                 # in one line
    is_limit: bool = False
    bugs: List[Guard] = field(default_factory=list)
    why_not: str = ""         # nobody does


def _prose(path: pathlib.Path) -> str:
    """What a text says: a header's comments, an assignment without its
    pictures."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".h":
        comments = [re.sub(r"\n\s*\* ?", "\n", one)
                    for one in re.findall(r"/\*(.*?)\*/", text, re.S)]
        return "\n\n".join(comments + [one.partition("/*")[0] for one
                                       in _CONSTANT.findall(text)])
    return re.sub(r"(?s)```.*?```", "", _NO_DEMANDS.sub("\n", markdown.masked(text)))


def _sentences(text: str) -> Iterator[str]:
    for part in re.split(r"\n\s*\n|\n\s*- |\n\|", text):
        yield from re.split(r"(?<=[.!?])\s+", " ".join(part.split()))


def find(root: pathlib.Path) -> List[Demand]:
    """All sentences of those texts. Lab 12 has no nodes to hold to any."""
    paths = [root / "docs" / "protocol.md"]
    for lab in sorted((root / "labs").iterdir()):
        if not (lab / "parts.py").exists():
            paths += [lab / "README.md", lab / "formats.md",
                      *sorted(lab.glob("*.h"))]
    found = []
    for path in filter(pathlib.Path.exists, paths):
        prose, limits = _prose(path), _limits(path)
        found += [Demand(str(path.relative_to(root)), one, one in limits)
                  for one in _sentences(prose) if not one.endswith("?")]
    return found


def _limits(path: pathlib.Path) -> List[str]:
    """An assignment's introduction and its common mistakes promise nothing."""
    if path.name in ("protocol.md", "formats.md"):
        return []
    prose = _prose(path)
    return list(filter(_LIMITS.search, _sentences(
        prose if path.suffix == ".h" else _NO_LIMITS.sub("", prose))))


def _guards(root: pathlib.Path, bugs: Sequence[Bug]) -> List[Guard]:
    found = [Guard(bug.name, bug.caught_by[0], bug.against)
             for bug in bugs if bug.against]
    for path in sorted(root.glob("solution/*/mistakes")):
        lab = name_of(path.parent.name)
        found += [Guard(name, f"{lab}/{label}",
                        " ".join(words.replace("\n#", " ").split()))
                  for words, label, name in _MISTAKE.findall(path.read_text())]
    return found


def _reasons(bugs: pathlib.Path) -> Iterator[Tuple[str, str, str]]:
    """The lab, words and reason of each line "- `words`: reason" in the
    UNGUARDED files."""
    for path in sorted(bugs.rglob(UNGUARDED)):
        for words, why in re.findall(r"^- `([^`]+)`: (.+)$", path.read_text(),
                                     re.M):
            yield name_of(path.parent.name), words, why


def _quoted(demands: Sequence[Demand], words: str, lab: str) -> List[Demand]:
    """The demands that contain `words`. If `lab` has one, those of other labs
    are left out."""
    found = [one for one in demands if words in one.text]
    own = [one for one in found if f"-{lab}/" in one.path]
    outside_labs = [one for one in found if not one.path.startswith("labs/")]
    return own + outside_labs if own else found


def guarded(root: pathlib.Path, bugs: Sequence[Bug]
            ) -> Tuple[List[Demand], List[Tuple[str, str]]]:
    """The sentences that demand something, in their own words or since a bug
    says so, with those who guard them; and who quotes which words that stand
    nowhere."""
    demands = find(root)
    strays = []
    for bug in _guards(root, bugs):
        for words in filter(None, bug.against.split(" / ")):
            meant = _quoted(demands, words, bug.check.partition("/")[0])
            for one in meant:
                one.bugs.append(bug)
            strays += [] if meant else [(bug.name, words)]
    demands = [one for one in demands
               if one.bugs or one.is_limit or _DEMANDS.search(one.text)]
    for lab, words, why in _reasons(root / "solution" / "bugs"):
        meant = _quoted(demands, words, lab)
        for one in meant:
            one.why_not = why
        strays += [] if meant else [(UNGUARDED, words)]
    return demands, strays


def table(demands: Sequence[Demand]) -> str:
    """What stands in demands.md."""
    lines = [
        "# Requirements, limits and their tests",
        "",
        "Each requirement and each promised limit, the test or step that checks",
        "it, and the seeded bug or mistake that violates it."]
    heading = ""
    for one in sorted(demands, key=lambda one: one.is_limit):
        title = f"## {'Limits in ' * one.is_limit}{one.path}"
        if title != heading:
            heading = title
            lines += ["", heading, "", "| sentence | guarded by | proved by |",
                      "|---|---|---|"]
        tests = sorted({f"`{bug.check}`" for bug in one.bugs})
        names = [bug.name for bug in one.bugs]
        lines.append(f"| {one.text.strip('| ').replace('|', chr(92) + '|')} | "
                     f"{', '.join(tests) or '-'} | "
                     f"{', '.join(names) or one.why_not} |")
    return "\n".join(lines) + "\n"


def _file_of(root: pathlib.Path, name: str, words: str) -> str:
    """The files that have a quotation which guarded() did not find."""
    paths = [*root.glob(f"solution/bugs/**/{name}.patch"),
             *root.glob(f"solution/bugs/**/{name}"), *root.glob("solution/*/mistakes")]
    return ", ".join(str(path.relative_to(root)) for path in paths
                     if words in " ".join(path.read_text().replace("\n#", " ").split()))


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
    print(f"{path} has {len(demands)} sentences, of which "
          f"{sum(one.is_limit for one in demands)} are limits")
    for name, words in strays:
        print(f"{_file_of(root, name, words)}: quotation not found: {name}: {words}")
    for one in demands:
        if not one.bugs and not one.why_not:
            lab = pathlib.Path(one.path).parts[1:-1]
            print(f"no seeded bug for: {one.path}: {one.text}\n  Quote it in a bug's line "
                  f"'Against', or in {pathlib.Path('solution/bugs', *lab, UNGUARDED)}.")
    return int(bool(strays) or any(not one.bugs and not one.why_not
                                   for one in demands))


if __name__ == "__main__":
    try:
        sys.exit(main(pathlib.Path(__file__).resolve().parents[3]))
    except GraderError as failure:
        sys.exit(str(failure))

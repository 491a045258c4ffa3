"""The puzzles. Each is a file in scripts/, with a header and a scenario.

    # changes: election      the lab in which a line is changed
    # after: election/5a     the step from which it is offered
    # look: voted_for        a regular expression for that line
    # near: vote_reply       one for its function, or for a caller
    # unlike: own-disk       puzzles that the same change must not solve
    # failures: vote-once    the failures that this harm explains
    # harm: A node that ...  what goes wrong without the line

A failure is a violated rule, a violation in one test (RULE@TEST), or the name
of a test, which stands for its checks inside failure.shows_harm().

The patterns should use the kit's names, which all solutions share. They only
select and order the changes that are tried.

The scenario's moves up to its `say` line are the opening, and the others are
the witness, which reaches the goal. Its `expect` lines describe the run
without the rule. They reject changes that reach the goal for another reason,
and do not apply to a student's moves.
"""

from __future__ import annotations

import functools
import pathlib
import re

from basics.sources import glob

from ..common.failure import FAILED
from ..course import own_tests
from ..course.results import TestResult

SCRIPTS = pathlib.Path(__file__).resolve().with_name("scripts")
_FIELD = re.compile(r"^# (\w+): (.*(?:\n#  .*)*)", re.MULTILINE)


class Puzzle:
    """It reads no more than `make learn` needs; the parser loads labs."""

    def __init__(self, path: pathlib.Path):
        self.name = path.stem
        self.story = path.read_text(encoding="utf-8")
        fields = {key: re.sub(r"\n# +", " ", value)
                  for key, value in _FIELD.findall(self.story)}
        self.changes = fields["changes"]
        self.after = fields.get("after", "")
        self.look, self.near = fields["look"], fields["near"]
        self.unlike = [path.with_name(name + path.suffix)
                       for name in fields.get("unlike", "").split()]
        self.failures = fields.get("failures", "").split()
        self.harm = fields["harm"]
        self.title, self.lab = self._line("title"), self._line("lab")
        self.rule, _, self.goal = self._line("goal").partition(" ")
        self.opening = self._line("say")

    def _line(self, verb: str) -> str:
        return str(re.findall(rf"(?m)^{verb} (.*)", self.story)[0])

    def _without(self, verbs: str) -> str:
        return re.sub(rf"(?m)^(#|({verbs}) ).*\n", "", self.story)

    @property
    def solved_text(self) -> str:
        """The scenario with its witness, as the playground runs it."""
        return f"puzzle {self.name}\n" + self._without("expect|hint")

    @property
    def text(self) -> str:
        """The scenario that a student starts with."""
        return "".join(self.solved_text.partition(f"say {self.opening}\n")[:2])

    @property
    def harm_text(self) -> str:
        """The witness, as a scenario for code that lacks the rule."""
        return f"harm {self.rule} {self.harm}\n" + \
            self._without("expect|hint|goal")

    @property
    def hints(self) -> list[str]:
        return re.findall(r"(?m)^hint (.*)", self.story)

    @property
    def test_name(self) -> str:
        """Of the winning moves in my-tests/."""
        return "puzzle_" + self.name.replace("-", "_")

    def is_solved(self, root: pathlib.Path) -> bool:
        """After a failed write, kit 1.8 left an empty file."""
        path = self.solution_path(root)
        return path.is_file() and path.stat().st_size > 0

    def solution_path(self, root: pathlib.Path) -> pathlib.Path:
        """Where the winning moves are saved."""
        folder = next(root.glob(f"labs/*-{self.lab}"), root / self.lab).name
        return own_tests.directory(root, folder) / f"{self.test_name}.scenario"


def load(directory: pathlib.Path) -> list[Puzzle]:
    return [Puzzle(path) for path in glob(directory, "*.scenario")]


# In the order of the course, and within a step from easy to hard.
_ORDER = """double-vote half-the-votes forgotten-vote stubborn-leader late-vote
    careless-voter small-quorum lost-write own-disk long-log old-leader
    unchecked-log late-request late-acknowledgement deposed-leader old-term
    unsynced-log stale-read new-leader-read double-write""".split()


@functools.lru_cache(maxsize=None)
def puzzles() -> dict[str, Puzzle]:
    """The public puzzles, by name."""
    return {name: Puzzle(SCRIPTS / f"{name}.scenario") for name in _ORDER}


def harm_of(reported: TestResult) -> str:
    """The puzzle that shows the harm of the reported rule or check, or ""."""
    headline = reported.headline
    if headline.broken:
        words = [f"{headline.broken}@{reported.name}", headline.broken]
    elif reported.evidence.saw_harm and headline.status == FAILED \
            and not headline.waited:
        words = [reported.name]
    else:
        return ""
    lab = reported.name.partition("/")[0]
    nearest = sorted(puzzles().values(), key=lambda one: one.changes != lab)
    return next((one.name for word in words for one in nearest
                 if word in one.failures), "")

"""A parsed scenario."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple, Sequence

from ..picture.messages import Message, compact
from . import labs
from .questions import KEY, Question

IN_FLIGHT, DELIVERED, LOST = "flying", "delivered", "lost"
PASSIVE = "say", "expect", "show", "config"  # lines that are not actions


class Pattern(NamedTuple):
    """Selects one message on each link. Without links, it selects every
    match, including the late ones."""

    links: Sequence[tuple[int, int]] = ()
    kinds: Sequence[str] = ()  # none: any
    term: int | None = None
    is_late: bool = False
    skip: int = 0
    label: str = ""  # the start of its label
    entry: int = 0   # an index that it carries
    fate: str = ""   # for `show`: DELIVERED or LOST

    def matches(self, message: Message) -> bool:
        """Compares the contents; links, deadlines and fates are ignored."""
        return (not self.kinds
                or message.kind.lower() in map(str.lower, self.kinds)) \
            and self.term in (None, message.term) \
            and (not self.entry or self.entry in message.indexes) \
            and (not self.label
                 or compact(message.label).startswith(self.label))


class Move(NamedTuple):
    line: int
    text: str
    verb: str
    args: Sequence[Any]
    ending: int  # the line that starts its ending; 0 before the first one


@dataclass
class Scenario:
    lab: str
    lines: list[str]
    title: str = ""
    nodes: int = 3
    seed: int = 1
    bug: str = ""
    puzzle: str = ""
    is_unchanged: bool = False  # it runs without its bug or puzzle
    goal: Sequence[str] = ()  # a rule's name, and the task in words
    harm: Sequence[str] = ()  # a rule's name, and what its violation means
    hints: list[str] = field(default_factory=list)
    config: dict[str, int] = field(default_factory=dict)
    logs: dict[int, Sequence[int]] = field(default_factory=dict)
    terms: dict[int, tuple[int, int]] = field(default_factory=dict)  # and vote
    groups: Sequence[Sequence[int]] = ()
    moves: list[Move] = field(default_factory=list)
    # Each is also among the moves, as a caption.
    questions: list[Question] = field(default_factory=list)

    @property
    def ids(self) -> tuple[int, ...]:
        return tuple(range(1, self.nodes + 1))

    @property
    def is_changed(self) -> bool:
        """Whether it runs code that was broken on purpose."""
        return bool(self.bug or self.puzzle) and not self.is_unchanged

    @property
    def watched_rule(self) -> str:
        """The rule of its goal or its harm, if it has one."""
        return "".join((self.goal or self.harm)[:1])

    @property
    def profile(self) -> labs.Profile:
        return labs.profile(self.lab)

    def path(self, line: int) -> list[Move]:
        """The moves up to a line, without those of other endings."""
        moves = [move for move in self.moves if move.line <= line]
        return [move for move in moves if move.verb != "ending"
                and move.ending in (0, moves[-1].ending)]

    def paths(self) -> list[list[Move]]:
        """One complete path for each ending."""
        starts = [move.line for move in self.moves if move.verb == "ending"]
        return [self.path(line - 1)
                for line in (*starts[1:], len(self.lines) + 1)]

    def captions(self) -> dict[int, str]:
        """The narration, by line."""
        return {move.line: move.args[0] for move in self.moves
                if move.verb == "say"}

    def positions(self) -> list[int]:
        """The lines after which the user can stop; 0 is the start."""
        return [0, *(move.line for move in self.moves
                     if move.verb != "ending")]

    def stops(self) -> list[int]:
        """Where Next leads: each caption, and each move after the last."""
        said = list(self.captions())
        last = max(said, default=-1)
        return said + [line for line in self.positions() if line > last]

    def text_until(self, line: int) -> str:
        """A scenario with this setup and the path to a line. It has no
        questions, because the path may end before their outcomes."""
        kept = {move.line for move in self.path(line)}
        others = {move.line for move in self.moves} - kept
        lines = dict(enumerate(self.lines, 1))
        for question in self.questions:
            others.update([question.line, *question.answer_lines])
            for number in question.key_lines:
                lines[number] = KEY.sub("", lines[number])
        return "\n".join(text for number, text in lines.items()
                         if number not in others).rstrip() + "\n"

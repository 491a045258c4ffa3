"""A scenario's questions, which ask for a prediction before the outcome plays.

    question Can node 5 win?
    answer No
    answer Yes
    elect 5 2,3
    expect 5 leader answer=2
    say Node 5 wins.

Only an `expect` line can name the right answer, so every run verifies the key.
The first caption after that line is the outcome.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Sequence, TypedDict

MAX_ANSWERS = 4
KEY = re.compile(r"\s+answer\s*=\s*([^\s#]*)", re.I)  # in an `expect` line


class QuestionView(TypedDict):
    """What a stop shows, from the question to its outcome."""

    text: str
    answers: Sequence[str]
    is_asked: bool  # at this stop
    key: int        # the right answer, from 1; 0 before the outcome


@dataclass
class Question:
    """Its methods raise ValueError for a line that is out of place."""

    line: int
    text: str
    answers: list[str] = field(default_factory=list)
    answer_lines: list[int] = field(default_factory=list)
    key: int = 0
    key_lines: list[int] = field(default_factory=list)
    outcome_line: int = 0

    def add_answer(self, line: int, text: str, last_move: int) -> None:
        if last_move != self.line:
            raise ValueError("'answer' must come directly after its question")
        if len(self.answers) == MAX_ANSWERS:
            raise ValueError(f"a question has at most {MAX_ANSWERS} answers")
        self.answers.append(text)
        self.answer_lines.append(line)

    def set_key(self, line: int, word: str) -> None:
        count = len(self.answers)
        if count < 2:
            raise ValueError(f"the question in line {self.line} needs at "
                             "least two 'answer' lines")
        if word not in map(str, range(1, count + 1)):
            raise ValueError(f"expected an answer from 1 to {count}, not "
                             f"{word[:40]!r}")
        if self.key not in (0, int(word)):
            raise ValueError(f"an earlier line expects answer {self.key}")
        self.key = int(word)
        self.key_lines.append(line)

    @property
    def missing(self) -> str:
        """What it lacks, until its outcome has been read."""
        return f"the question in line {self.line} still needs " + (
            "a 'say' line with its outcome" if self.key else
            "an 'expect' line with answer=N (example: expect 5 leader "
            "answer=2)")


def view_at(questions: Sequence[Question],
            line: int) -> QuestionView | None:
    return next((QuestionView(
        text=one.text, answers=one.answers, is_asked=line == one.line,
        key=one.key if line == one.outcome_line else 0)
        for one in questions if one.line <= line <= one.outcome_line), None)

"""A warning as a record. It becomes a sentence only where it is shown."""

from __future__ import annotations

import functools
from dataclasses import dataclass, replace
from typing import Any, Callable, Iterable, NamedTuple, Sequence

ABOUT = "about"  # Its facts are a subject and another Notice.
TEXT = ""        # Its code follows from its text.


@dataclass(frozen=True)
class Names:
    """A fact that names students."""

    labels: Sequence[object]
    students: Sequence[str]  # their directories
    joint: str = "; "

    def __str__(self) -> str:
        return self.joint.join(map(str, self.labels))


class Lines(NamedTuple):
    """The rows of a table that a warning is about."""

    numbers: Sequence[int]
    table: Sequence[Any]  # its rows, each with a line, a name and ids


@dataclass(frozen=True, eq=False)
class Notice:
    """Its --reviewed code follows from its kind and its facts, so the template
    may be reworded, but the kind must never change."""

    kind: str
    template: str
    facts: tuple[Any, ...]
    advice: str = ""  # A summary of several warnings has its own.
    code_facts: tuple[object, ...] = ()  # If any, the code follows from these.
    students: Sequence[str] | None = None  # if no fact names them
    lines: Lines | None = None     # if only a table names them
    is_settled: bool = False          # It has its code, or needs none.
    parts: tuple[Notice, ...] = ()    # the warnings that it stands for

    @functools.cached_property
    def _text(self) -> str:
        return self.template.format(*self.facts) + self.advice

    def __str__(self) -> str:
        return self._text

    def __format__(self, spec: str) -> str:
        return format(self._text, spec)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Notice) and self._text == other._text

    def __hash__(self) -> int:
        return hash(self._text)

    def settled(self) -> Notice:
        return replace(self, is_settled=True)

    def identified_by(self, *facts: object) -> Notice:
        """With a code that depends on facts which the text does not show."""
        return replace(self, code_facts=facts)

    def as_json(self) -> dict[str, Any]:
        """Only for facts that are JSON values."""
        return {"kind": self.kind, "template": self.template,
                "facts": self.facts, "students": self.students}


@dataclass(frozen=True)
class Reason:
    """Why a student is pending. Students with an equal `summary` share a
    warning, which lists the `detail` of each."""

    text: str
    summary: str = ""
    detail: str = ""

    def __str__(self) -> str:
        return self.text

    def with_ending(self, ending: str) -> Reason:
        return Reason(self.text + ending, self.summary, self.detail + ending)


def notice(kind: str, template: str, *facts: object, advice: str = "",
           students: Sequence[str] | None = None,
           lines: Lines | None = None) -> Notice:
    return Notice(kind, template, facts, advice, (), students, lines)


def from_text(text: object) -> Notice:
    return notice(TEXT, "{}", str(text))


def about(subject: object, notices: Iterable[Notice]) -> list[Notice]:
    """Starts each warning with the student or the file that it concerns."""
    return [notice(ABOUT, "{}: {}", subject, inner) for inner in notices]


def identity_of(fact: object, text_of: Callable[[object], str] = str) -> str:
    if isinstance(fact, Exception) and fact.args:
        fact = fact.args[0]
    if isinstance(fact, Notice) and fact.kind != TEXT:
        inner = "|".join(identity_of(each, text_of) for each in fact.facts)
        return f"{fact.kind}({inner})"
    return text_of(fact)


def causes(warnings: Iterable[Notice]) -> list[Notice]:
    """The single warnings behind those that a review has joined."""
    return [cause for warning in warnings
            for cause in causes(warning.parts) or [warning]]


def kind_of(warning: Notice) -> str:
    """Whatever it is about."""
    return kind_of(warning.facts[1]) if warning.kind == ABOUT else warning.kind


def students_of(warning: Notice) -> list[str] | None:
    """None if the warning does not say whom it concerns."""
    if warning.students is not None:
        return list(warning.students)
    lists = [fact.students if isinstance(fact, Names) else students_of(fact)
             for fact in warning.facts if isinstance(fact, (Names, Notice))]
    known = [students for students in lists if students is not None]
    return [name for names in known for name in names] if known else None

"""A warning whose identity does not depend on its wording."""

from __future__ import annotations

from typing import Iterable, List, Tuple


class Notice(str):
    """The text of a warning. Its --reviewed code follows from its kind and its
    facts, so the template may be reworded, but the kind must never change."""

    kind: str
    facts: Tuple[object, ...]
    code_facts: Tuple[object, ...] = ()  # If any, the code follows from these.
    advice = ""  # Its ending, if the summary of several warnings has its own.


def notice(kind: str, template: str, *facts: object, advice: str = "") -> str:
    text = Notice(template.format(*facts) + advice)
    text.kind, text.facts, text.advice = kind, facts, advice
    return text


def identified_by(text: str, *facts: object) -> str:
    """A notice whose code depends on facts that its text does not show."""
    assert isinstance(text, Notice)
    text.code_facts = facts
    return text


def about(subject: object, texts: Iterable[str]) -> List[str]:
    """Starts each warning with the student or the file that it concerns."""
    return [notice("about", "{}: {}", subject, text) for text in texts]


def identity_of(fact: object) -> str:
    """Text that is no Notice, such as a stored refusal, identifies itself."""
    if isinstance(fact, Exception) and fact.args:
        fact = fact.args[0]
    if isinstance(fact, Notice):
        return f"{fact.kind}({'|'.join(map(identity_of, fact.facts))})"
    return str(fact)

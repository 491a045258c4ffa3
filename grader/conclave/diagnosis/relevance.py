"""Weighs functions by what the failing tests are about, whatever they ran.

Coverage cannot tell apart the functions that always run together. Three other
facts can: the tasks of the failing tests, the terms that a function's
identifiers share with the test's name and title (as in Zhou et al., "Where
should the bugs be fixed?", 2012), and the function's length. The weights only
order a guess. Comments and the text of the failure play no part.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from typing import Mapping, NamedTuple, Sequence

from ..common.c_source import code_of, functions_in

MAX_FACTOR = 10.0  # for the tasks, and again for the terms
_STEM_LETTERS = 5

Name = tuple[str, str]  # of a file and a function


class Topic(NamedTuple):
    """What a lab's failures are about."""

    title: str = ""  # of the reported test, with its name
    # The functions of each failing test's task; the reported test's first.
    tasks: Sequence[frozenset[str]] = ()
    assigned: frozenset[str] = frozenset()  # the functions of all tasks


def weights(topic: Topic, sources: Mapping[str, str]) -> dict[Name, float]:
    """A positive factor for each function in the sources."""
    bodies = {}
    for file, text in sources.items():
        lines = code_of(text).split("\n")
        for name, function in functions_in(text).items():
            bodies[file, name] = [
                line for line in lines[function.first - 1:function.last]
                if line.strip()]
    identifiers = {name: set(re.findall(r"\w+", " ".join(lines)))
                   for name, lines in bodies.items()}
    shares = _task_shares(topic, identifiers)
    similar = _similarities(topic.title, identifiers)
    return {name: MAX_FACTOR ** (shares[name[1]] + similar[name])
            * math.sqrt(len(lines)) for name, lines in bodies.items()}


def _task_shares(topic: Topic, identifiers: Mapping[Name, set[str]]
                 ) -> dict[str, float]:
    """The share of the failing tests whose task has each function. A task
    includes the helpers that it uses, unless another task assigns them."""
    shares = {function: 0.0 for _, function in identifiers}
    helpers: dict[str, set[str]] = {function: set() for function in shares}
    for (_, function), used in identifiers.items():
        helpers[function] |= {one for one in used - topic.assigned
                              if one in shares}
    for task, count in Counter(topic.tasks).items():
        seen = shares.keys() & task
        queue = list(seen)
        for function in queue:
            shares[function] += count / len(topic.tasks)
            queue += helpers[function] - seen
            seen |= helpers[function]
    return shares


def _stems(text: str) -> set[str]:
    return {word.lower().rstrip("s")[:_STEM_LETTERS]
            for word in re.findall("[A-Z]?[a-z]{3,}|[A-Z]{3,}", text)}


def _similarities(title: str, identifiers: Mapping[Name, set[str]]
                  ) -> dict[Name, float]:
    """Cosine similarity with inverse document frequencies; the best is 1."""
    stems = {name: _stems(" ".join(used))
             for name, used in identifiers.items()}
    counts = Counter(stem for own in stems.values() for stem in own)

    def squares(some: set[str]) -> float:
        return math.fsum(math.log(len(stems) / counts[one]) ** 2
                         for one in some)

    asked = _stems(title)
    found = {name: squares(own & asked) / math.sqrt(1 + squares(own))
             for name, own in stems.items()}
    best = max(found.values(), default=0) or 1
    return {name: value / best for name, value in found.items()}

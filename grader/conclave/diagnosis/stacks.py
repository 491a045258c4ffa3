"""Quotes the student's lines in call stacks that the run recorded: unanswered
requests, endless loops, floods, and disk changes that were lost."""

from __future__ import annotations

import re
from typing import Sequence

from ..common.clues import Stuck
from ..course.results import TestResult
from ..course.spec import PEER
from .bug import show
from .sources import Place, Sources

MAX_REQUESTS = 2
MAX_LOOPS = 2
MIN_WAIT_MS = 500  # a younger request is probably just in flight

_LOOP = re.compile(r"\s*(while|for|do|list_each\w*)\b")


def unanswered(test: TestResult, sources: Sources) -> list[str]:
    """Where requests wait in lab code, if the failure is that wait."""
    if not test.headline.waited:
        return []
    # Scripted peers may hold back a client's request while they await a frame.
    only_handlers = test.kind == PEER and test.evidence.awaited_node
    found: list[tuple[Stuck, list[Place]]] = []
    for wait in test.evidence.stuck:
        stack = _calls(sources.places(wait.stack))
        if stack and wait.ms >= MIN_WAIT_MS and \
                (wait.is_handler or not only_handlers) and \
                all(stack[0] != other[0] for _, other in found):
            found.append((wait, stack))
    found.sort(key=lambda one: -one[0].ms)
    lines: list[str] = []
    for wait, stack in found[:MAX_REQUESTS]:
        lines += [f"after {wait.ms / 1000:.1f} s, '{wait.name}' on node "
                  f"{wait.node} is still waiting for {wait.what}",
                  *show("at", stack[0])]
        if len(found) == 1:
            lines += [line for caller in stack[1:2]
                      for line in show("called from", caller, quotes=False)]
    return lines


def senders(test: TestResult, sources: Sources) -> list[str]:
    """Where the node that floods its peers made its latest call."""
    for text in test.evidence.senders:
        stack = _calls(sources.places(text))
        # Every call passes through lab 1, which only forwards it.
        stack = [one for one in stack
                 if _directory(one) == _directory(stack[-1])]
        if stack:
            return [*show("the latest call is at", stack[0]),
                    *loops(stack, sources)]
    return []


def _directory(place: Place) -> str:
    return place.path.rpartition("/")[0]


def loop_heads(stack: Sequence[Place], sources: Sources) -> list[Place]:
    """The loops that were running: the outermost one of each function. A loop
    of an earlier lab that only called the looping code is left out."""
    loops: list[Place] = []
    for place in stack:
        loop = _loop_around(place, sources)
        if loop and all(_lab_number(loop) >= _lab_number(inner)
                        for inner in loops):
            loops.append(loop)
    return loops[:MAX_LOOPS]


def _lab_number(place: Place) -> int:
    number = _directory(place).rpartition("/")[2].partition("-")[0]
    return int(number) if number.isdigit() else 0


def loops(stack: Sequence[Place], sources: Sources) -> list[str]:
    return [line for loop in loop_heads(stack, sources)
            for line in show("in the loop at", loop)]


def _loop_around(place: Place, sources: Sources) -> Place | None:
    """Goes by indentation, from a line up to the head of its function."""
    lines = sources.text(place.path).expandtabs().split("\n")[:place.line]
    loop, depth = None, None
    for number, line in reversed(list(enumerate(lines, 1))):
        indent = len(line) - len(line.lstrip())
        if not line.strip() or line.startswith("#") or re.fullmatch(r"\w+:\s*",
                                                                    line):
            continue
        if depth is None or indent < depth:
            if line.strip() != "{" or not indent:
                depth = indent
            if _LOOP.match(line):
                loop = place._replace(line=number, code=" ".join(line.split()))
        if depth == 0:
            break
    return loop


def disk_sites(lines: Sequence[str], sources: Sources) -> list[str]:
    """The disk summary, with call stacks reduced to the student's lines."""
    result = []
    for line in lines:
        if not line.startswith(" "):
            result.append(line)
            continue
        label, _, stack = line.partition(" at ")
        for prefix, place in zip((f"{label} at", "  called from"),
                                 _calls(sources.places(stack))):
            result += show(prefix, place, quotes=False)
    return result


def _calls(stack: Sequence[Place]) -> list[Place]:
    """One place for each function; the optimizer may split a function."""
    return [place for at, place in enumerate(stack)
            if not at or place.function != stack[at - 1].function]

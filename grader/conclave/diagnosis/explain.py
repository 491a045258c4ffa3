"""Fills in what a report shows about C bugs: the line and the cause of each
failure, and the warnings that end a run."""

from __future__ import annotations

import re
import textwrap
from typing import Sequence

from ..common.defects import Defect
from ..common.failure import CRASHED
from ..course.results import TestResult
from . import compiler, stacks
from .bug import LEAK, RECURSION, UNINITIALIZED, WIDTH, Bug
from .sources import Place, Sources

MAX_DIAGNOSIS_ROWS = 9
WARNING_ROWS = 14            # if the warnings end the report
WARNING_ROWS_BEFORE_FAILURE = 8

_IS_FRAME = re.compile(r"\s+(\w+ )?at ")
# Any run stops at the faulty line of these, so a sanitizer adds nothing. It
# does add to a damaged block, which other runs notice only when it is freed.
_STOP_AT_ONCE = (Defect.ASSERTION, Defect.BAD_CALL, Defect.DIVISION_BY_ZERO,
                 Defect.NULL_POINTER, Defect.STACK_OVERFLOW)


def explained(test: TestResult, sources: Sources) -> TestResult:
    """From what the graded run itself showed."""
    test = test.with_diagnosis(
        disk=stacks.disk_sites(test.evidence.disk.lines, sources))
    observed = sources.places(test.observed)
    if not observed:
        senders = stacks.senders(test, sources)
        if senders:  # Correct code waits too, if a peer is silent.
            return test.with_diagnosis(lines=senders)
        return test.with_diagnosis(lines=stacks.unanswered(test, sources),
                                   label="waiting")
    # The log of a node that crashed ends with its backtrace.
    frames = [line for lines in test.evidence.logs.values() for line in lines
              if _IS_FRAME.match(line)]
    bug = Bug.parse(" /".join([test.observed, *frames]), sources,
                    test.verdict.defect)
    recurses = bug.detail == RECURSION  # then any line may be the innermost
    first = bug.stack[0] if bug.stack else bug.spawner
    if first is None or not recurses and observed[0][:2] != first[:2]:
        bug.stack = observed[:1]
    looping = bug.stack if test.verdict.ran_away else []
    loops = stacks.loops(looping, sources)
    lines = bug.lines(MAX_DIAGNOSIS_ROWS - len(loops),
                      stacks.loop_heads(looping, sources))
    test = _located(test, bug).with_diagnosis(
        lines=[*([bug.title] if recurses else []), *loops, *lines])
    if test.headline.status != CRASHED and not test.headline.defect:
        # A call of node_fatal, also in the kit, has only noticed a problem.
        return test.with_diagnosis(label="exited")
    if test.headline.defect is Defect.ASSERTION:  # So has an assertion.
        test = test.with_diagnosis(label="noticed")
    if test.headline.status != CRASHED:  # The student words other ends.
        return test
    return test.with_diagnosis(
        hint=test.verdict.defect.hint or bug.hint or test.hint,
        line_hint=bug.line_hint)


def _located(test: TestResult, bug: Bug) -> TestResult:
    return test.with_diagnosis(location=str(bug.place), functions=[
        (place.path.rpartition("/")[2], place.function)
        for place in bug.stack])


def blamed(test: TestResult, bug: Bug) -> TestResult:
    """Explains a failure by a memory bug that its rerun showed."""
    if (test.diagnosis.location and bug.defect is test.verdict.defect
            and bug.defect in _STOP_AT_ONCE):
        return test  # the graded run has shown the same crash
    title = textwrap.wrap(bug.title, WIDTH)
    return _located(test, bug).with_diagnosis(
        lines=title + bug.lines(MAX_DIAGNOSIS_ROWS - len(title)),
        label="cause", event=bug.event, hint=bug.hint or test.hint,
        line_hint=bug.line_hint)


def distinct(bugs: Sequence[Bug], explained: Sequence[Bug]) -> list[Bug]:
    """Each bug that is not explained yet, once. Leaks come last, and not at
    all if the block's uninitialized contents already have a warning."""
    seen = {(bug.kind, bug.place) for bug in explained} | {
        (LEAK, bug.history.get("allocated")) for bug in bugs
        if bug.kind == UNINITIALIZED}
    found: dict[tuple[str, Place | None], Bug] = {}
    for bug in bugs:
        if (bug.kind, bug.place) not in seen:
            found.setdefault((bug.kind, bug.place), bug)
    return sorted(found.values(), key=lambda bug: bug.kind == LEAK)


def warnings(bugs: Sequence[Bug], compiled: Sequence[compiler.Message],
             notices: Sequence[str], most: int, has_hint: bool = True
             ) -> list[str]:
    """The warnings of a grade, in about so many rows."""
    last = [line for text in notices for line in _wrap(text)]
    memory = _memory_warnings(bugs, most - (4 if compiled else 0) - len(last),
                              has_hint)
    if not compiled:
        return memory + last
    room = max(3, most - len(memory) - len(last) - 1)
    return [*memory, compiler.heading(compiled),
            *compiler.first_that_fit(compiled, room, "warning"), *last]


def _memory_warnings(bugs: Sequence[Bug], most: int, has_hint: bool
                     ) -> list[str]:
    """The first bug in full, and one line for each of the next three."""
    if not bugs:
        return []
    first, *others = bugs
    test = f", in {first.test}" if first.test else ""
    cost = "it costs no points" if first.kind == LEAK else \
        "points can differ on the staff's machine"
    head = _wrap(f"Memory warning ({cost}): {first.title}{test}")
    more = [f"  also: {bug.kind} at {bug.place}" for bug in others[:3]]
    if len(others) > 3:
        more.append(f"  ... and {len(others) - 3} more")
    room = max(3, most - len(head + more))
    lines = [f"  {line}" for line in first.lines(room)]
    hint = _wrap(first.hint, "  ") if has_hint else []
    fits = len(head + lines + hint + more) <= most
    return head + lines + (hint if fits else []) + more


def _wrap(text: str, indent: str = "") -> list[str]:
    return textwrap.wrap(text, compiler.COLUMNS - 2, initial_indent=indent,
                         subsequent_indent="  ", break_on_hyphens=False,
                         break_long_words=False)

"""Whether a test failed before it injected the fault that it is about.

A test is about a fault if its code injects that fault unconditionally, and in
its first half. A later fault usually repeats the test's checks after a
restart, unless it damages a file or the test's title names it. This is read
from the test's source, so that it also works for the frozen tests of released
kits.
"""

from __future__ import annotations

import ast
import inspect
import re
import textwrap
from typing import Any, Callable, Iterator, Set, Tuple

from ..language.disk_settings import is_fault
from ..observed.record import Moment, Record

_DISK, _OTHER = "disk", "other"
_DAMAGE = "flip", "restore"
# The methods of Cluster and Disks that inject a fault, and the keyword
# arguments that make a fault of a link's or a disk's settings.
_CALLS = {
    **dict.fromkeys((*_DAMAGE, "fail", "fail_at", "fail_shared", "error_at",
                     "full", "room"), _DISK),
    **dict.fromkeys(("kill", "power_cut", "crash_at", "restart", "cut",
                     "cut_one_way", "partition", "isolate", "loss"), _OTHER)}
_IN_TITLE = {
    _DISK: re.compile(r"full disk|failed sync|damage", re.IGNORECASE),
    _OTHER: re.compile(r"crash|restart|power|partition", re.IGNORECASE)}
_COMMANDS = ("kill", "crash", "link", "partition")  # in a record
_MAX_DEPTH = 3  # of nested helpers


def is_pending(test: Callable[..., Any], title: str, record: Record,
               until: Moment) -> bool:
    """Whether `test` is about a kind of fault that has not occurred yet."""
    commands = [text for time_us, text in record.orders
                if time_us <= until.time_us]
    commands += [text for _, _, text in record.notes[:until.notes]]
    pending = _planned(test)
    for kind in _planned(test, anywhere=True):
        if _IN_TITLE[kind].search(title):
            pending.add(kind)
    for name, *words in (text.split(" ") for text in commands):
        if name == "spoil" or name == "disk" and any(map(is_fault, words)):
            return False
        if name in _COMMANDS:
            pending.discard(_OTHER)
    return bool(pending)


def _planned(function: Callable[..., Any], depth: int = 0,
             anywhere: bool = False) -> Set[str]:
    """The kinds of fault that a test is about, or that a helper injects.
    `anywhere` includes late and conditional faults."""
    try:
        definition = ast.parse(
            textwrap.dedent(inspect.getsource(function))).body[0]
    except (OSError, SyntaxError, TypeError):
        return set()
    if not isinstance(definition, ast.AsyncFunctionDef):
        return set()
    first, *others = definition.body
    start = others[0] if others and ast.get_docstring(definition) else first
    middle = (start.lineno + (definition.end_lineno or 0)) / 2
    kinds: Set[str] = set()
    for statement in definition.body:
        for call in _calls(statement, anywhere):
            owner, name = _callee(call)
            is_late = not depth and call.lineno > middle
            if is_late and name not in _DAMAGE and not anywhere:
                continue
            if owner in ("c", "disk"):
                words = [name, *(keyword.arg for keyword in call.keywords)]
                kinds.update(_CALLS[word] for word in words if word in _CALLS)
            helper = function.__globals__.get(name)
            if not owner and inspect.iscoroutinefunction(helper) \
                    and depth < _MAX_DEPTH:
                kinds |= _planned(helper, depth + 1, anywhere)
    return kinds


def _calls(node: ast.AST, with_conditional: bool) -> Iterator[ast.Call]:
    if isinstance(node, ast.Call):
        yield node
    if with_conditional or not isinstance(
            node, (ast.If, ast.IfExp, ast.Lambda, ast.AsyncFunctionDef)):
        for child in ast.iter_child_nodes(node):
            yield from _calls(child, with_conditional)


def _callee(call: ast.Call) -> Tuple[str, str]:
    """("disk", "flip") for c.disk.flip(), and ("", "lead") for lead()."""
    *owners, name = ast.unparse(call.func).split(".")
    return "".join(owners[-1:]), name

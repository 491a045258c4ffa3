"""Describes what each line of the student's code did in a recorded run, for
the changes that `make learn` shows (learn/_values.py).

A function is shown in one call: its last one on the node that decided the
test, up to the deciding step. If the recording lacks such a call, it is the
nearest other one. A line that this call skipped gets the values of another
call, and says which.
"""

from __future__ import annotations

import hashlib
import pathlib
from collections import defaultdict
from typing import Any, Dict, List, Sequence, Set, Tuple

from ..common import c_source
from . import layout
from ._outcomes import Outcomes
from ._visits import Call, Host, Value, Visit, Visits, host_of
from .trail import (ARGUMENT, LOCAL_READ, LOCAL_WRITE, READ, RESULT, RESUME,
                    RETURN, WAIT, WRITE)

_MAX_VALUE_CHARS = 160
_POINTER = f"{layout.NON_NULL} → "
_VERBS = {WRITE: "becomes", LOCAL_WRITE: "becomes", RESULT: "returned"}

Pass = List[Visit]  # one execution of a line; a wait splits it


def of_run(root: pathlib.Path, run: Dict[str, Any]) -> Dict[str, Any]:
    """For each file, such as "1-rpc/frame.c": the SHA-256 of its text, its
    functions as [first line, last line, heading], and a note by line."""
    annotator = _Annotator(root, run)
    return {"/".join(pathlib.PurePath(file["path"]).parts[-2:]):
            annotator.file(number) for number, file in enumerate(run["files"])}


class _Annotator:
    def __init__(self, root: pathlib.Path, run: Dict[str, Any]):
        self._run, self._focus = run, run["open"]
        self._host = next(host_of(step) for step in run["steps"]
                          if step["n"] == self._focus)
        self._visits = Visits(run)
        self._outcomes = Outcomes(root, self._visits,
                                  {row[0] for row in run["functions"]})
        self._waiting = _waiting_lines(run)
        # By file and function, and then by call. The latest call comes last.
        self._calls: Dict[Tuple[int, str], Dict[Call, List[Visit]]] = \
            defaultdict(dict)
        for visit in self._visits.at.values():
            call = visit.call
            calls = self._calls[call.file, call.function]
            if call.number and (visit.step <= self._focus or call not in calls
                                or calls[call][0].step > self._focus):
                calls[call] = calls.pop(call, [])
                calls[call].append(visit)

    def file(self, number: int) -> Dict[str, Any]:
        text = self._run["files"][number]["text"]
        functions, notes = [], {}
        # A macro may rename a function. clang drops one that is not used.
        compiled = {line: name for name, file, line, _
                    in self._run["functions"] if file == number}
        for name, function in c_source.functions_in(text).items():
            if name not in compiled.values():
                name = compiled.get(function.first, name)
            counts = self._counts(number, name)
            calls = self._ranked(number, name)
            if calls:
                heading = self._heading(name, calls[0], counts)
                notes.update(self._notes(calls))
            elif counts:
                heading = (f"{name}() had {_calls(sum(counts.values()))}, but "
                           "the recording does not include any")
            elif "always_inline" in text[function.start:function.body]:
                heading = f"{name}() is inlined, so it is not recorded"
            else:
                heading = f"{name}() was NEVER CALLED in this run"
            functions.append([function.first, function.last, heading])
        for (file, line), hosts in self._waiting.items():
            if file == number:
                notes[line] = "; ".join(filter(None, [
                    notes.get(line, "").removesuffix("waits").rstrip(", "),
                    "STILL WAITING on "
                    + " and ".join(map(_host_name, sorted(hosts)))]))
        return {"digest": hashlib.sha256(text.encode()).hexdigest(),
                "functions": functions,
                "lines": {str(line): note for line, note in notes.items()}}

    def _counts(self, file: int, name: str) -> Dict[Host, int]:
        """The calls of the whole run."""
        counts = {}
        for number, node, is_copy, count in self._run["call_counts"]:
            if tuple(self._run["functions"][number][:2]) == (name, file):
                counts[Host(node, bool(is_copy))] = count
        return counts

    def _ranked(self, file: int, function: str) -> List[List[Visit]]:
        """The visits of each recorded call, the most relevant call first."""
        calls = list(self._calls[file, function].values())
        earlier = [call for call in calls if call[0].step <= self._focus]
        later = [call for call in calls if call[0].step > self._focus]
        return sorted(reversed(earlier),
                      key=lambda call: call[0].call.host != self._host) + later

    def _heading(self, name: str, visits: Sequence[Visit],
                 counts: Dict[Host, int]) -> str:
        call = visits[0].call
        text = (f"{name}() on {_host_name(call.host)}, call {call.number} of "
                f"{counts[call.host]}, at {_time(visits[-1])}")
        elsewhere = sum(counts.values()) - counts[call.host]
        if elsewhere:
            text += f" ({_calls(elsewhere)} elsewhere)"
        arguments = [self._phrase(visits[0], value)
                     for value in visits[0].of_kind(ARGUMENT)
                     if value.text != layout.NON_NULL]
        return f"{text}: {', '.join(arguments)}" if arguments else text

    def _notes(self, calls: Sequence[List[Visit]]) -> Dict[int, str]:
        shown = calls[0][-1]
        notes: Dict[int, str] = {}
        seen: Set[int] = set()
        for visits in calls:
            call = visits[0].call
            structs = {value.text for value in visits[0].of_kind(ARGUMENT)}
            for line, parts in _last_passes(visits).items():
                note = "" if line in seen else self._note(parts, structs)
                seen.add(line)
                if not note:
                    continue
                if call.host != shown.call.host:
                    note = (f"on {_host_name(call.host)}, in call "
                            f"{call.number}: {note}")
                elif call != shown.call:
                    note = f"in call {call.number}: {note}"
                elif _time(parts[-1]) != _time(shown):
                    note = f"at {_time(parts[-1])}: {note}"
                notes[line] = note
        return notes

    def _note(self, parts: Pass, structs: Set[str]) -> str:
        """`structs` collects what the call has shown: a line that reads a
        pointer does not repeat the same struct."""
        phrases: List[str] = []
        for index, visit in enumerate(parts):
            structs.update(value.text
                           for value in visit.of_kind(WRITE, LOCAL_WRITE))
            for value in self._worth_showing(visit):
                if value.kind in (READ, LOCAL_READ) \
                        and value.text.startswith(_POINTER + "{"):
                    if value.text not in structs:
                        phrases.append(self._phrase(visit, value))
                    structs.add(value.text)
                elif value.kind != WAIT:
                    phrases.append(self._phrase(visit, value))
                elif visit is parts[-1]:
                    phrases.append("waits")
                elif index == 0:
                    waited_us = parts[-1].time_us - visit.time_us
                    phrases.append(f"waits {waited_us / 1000:.10g} ms")
        if phrases:
            return ", ".join(dict.fromkeys(phrases))
        visit = parts[0]
        code = self._visits.code[visit.call.file][visit.line]
        return "ran" if code.rstrip().endswith(";") else ""

    def _worth_showing(self, visit: Visit) -> List[Value]:
        """Omits a pointer whose target the line shows, and a result that the
        line stores or returns. The arguments are in the function's heading."""
        shown = []
        for value, following in zip(visit.values, [*visit.values[1:], None]):
            is_followed = value.text == layout.NON_NULL and any(
                other.name.startswith((f"{value.name}->", f"*{value.name}"))
                for other in visit.values)
            is_copied = value.kind == RESULT and following is not None \
                and following.kind in (WRITE, LOCAL_WRITE, RETURN) \
                and self._text(visit, following) == self._text(visit, value)
            if not (is_followed or is_copied or _is_half_moved(visit, value)
                    or value.kind in (ARGUMENT, RESUME)):
                shown.append(value)
        return shown

    def _phrase(self, visit: Visit, value: Value) -> str:
        text = self._text(visit, value)
        if value.kind == RETURN:
            return f"returns {text}"
        return f"{value.name} {_VERBS.get(value.kind, 'is')} {text}"

    def _text(self, visit: Visit, value: Value) -> str:
        text = value.text
        if text.startswith(_POINTER):
            text = f"a pointer to {text.removeprefix(_POINTER)}"
        if len(text) > _MAX_VALUE_CHARS:
            text = text[:_MAX_VALUE_CHARS].rpartition(" ")[0] + " …"
        outcome = self._outcomes.name(visit, value)
        return f"{outcome} ({text})" if outcome else text


def _is_half_moved(visit: Visit, value: Value) -> bool:
    """Whether a line advances the pointer of a span, but leaves its length to
    another line. The span's text then includes bytes after its end."""
    return value.kind in (WRITE, LOCAL_WRITE) and value.text.startswith('"') \
        and value.name.endswith((".data", "->data", ".at", "->at")) \
        and value.name in (read.name for read
                           in visit.of_kind(READ, LOCAL_READ))


def _last_passes(visits: Sequence[Visit]) -> Dict[int, Pass]:
    """The last recorded execution of each line in one call."""
    passes: Dict[int, Pass] = {}
    for visit in visits:
        parts = passes.get(visit.line)
        if parts and visit.of_kind(RESUME) and parts[-1].of_kind(WAIT) \
                and parts[-1].step == visit.previous_turn:
            parts.append(visit)
        else:
            passes[visit.line] = [visit]
    return passes


def _waiting_lines(run: Dict[str, Any]) -> Dict[Tuple[int, int], Set[Host]]:
    """Where coroutines wait after the deciding step, by file and line."""
    slots: Dict[Host, Dict[int, Tuple[int, List[int]]]] = defaultdict(dict)
    for step in run["steps"]:
        if step["n"] > run["open"]:
            break
        is_copy = host_of(step).is_copy
        for what, node, *details in [*step.get("before", ()),
                                     *step.get("after", ())]:
            if what == "node" and (not details[0] or details[1]):
                slots[Host(node, is_copy)].clear()
            elif what == "waits":
                slots[Host(node, is_copy)][details[0]] = \
                    details[1], details[4:]
        if step.get("stopped"):
            slots[host_of(step)].clear()
    lines: Dict[Tuple[int, int], Set[Host]] = defaultdict(set)
    for host, waiters in slots.items():
        for _, places in waiters.values() if host.is_copy == is_copy else ():
            for place in filter(None, places):
                function, line = run["places"][place]
                lines[run["functions"][function][1], line].add(host)
    return lines


def _host_name(host: Host) -> str:
    return f"the test's copies of node {host.node}" if host.is_copy \
        else f"node {host.node}"


def _time(visit: Visit) -> str:
    return f"{visit.time_us / 1e6:.3f} s"


def _calls(count: int) -> str:
    return "1 call" if count == 1 else f"{count} calls"

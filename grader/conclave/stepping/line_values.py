"""Describes what each line of the student's code did in a recorded run, for
the changes that `make learn` shows (learn/changed_values.py).

A function is shown on one path: a stretch of one call, recorded without a gap.
A line has the number of its passes on that path, and each of its values is a
series with one item per pass. No value comes from any other path.
"""

from __future__ import annotations

import hashlib
import pathlib
import re
from collections import Counter, defaultdict
from typing import Any, Container, Iterator, NamedTuple, Sequence

from ..common import c_source
from ..common.plural import plural
from .outcomes import Outcomes
from .visits import Call, Host, Value, Visit, Visits, host_of
from .trail import LOCAL_WRITE, RESULT, RESUME, RETURN, WAIT, WRITE

_VERBS = {WRITE: "becomes", LOCAL_WRITE: "becomes", RESULT: "returned",
          RETURN: "returns"}
# Not a struct, an address, or bytes that are long or are no text.
_PLAIN = re.compile(r'(?!non-NULL)[-\w.+]+|\'.+\'|"[^\\‹]{1,24}"|&\w+\[\d+]')
_INDEX = re.compile(r"\[\d+]")
_ABSENT, _OMITTED = "-", "?"  # in a series
_OPEN, _GAP = "(STILL WAITING)", "(the rest of this call is not shown)"
_MAX_PATHS = 8   # of a function
_MAX_ITEMS = 6   # of a series
_MAX_WRITES = 3  # If a line makes more, it does not show those of zeros.

Pass = list[Visit]  # one execution of a line; a wait splits it
Path = list[Pass]
Turn = tuple[Host, int]  # the step in which a coroutine last ran
Notes = dict[str, tuple[int, str]]  # by line: its passes and their values


class Fact(NamedTuple):
    name: str
    verb: str
    items: list[str]  # one for each pass of a line

    def __str__(self) -> str:
        items = self.items[:1] if len(set(self.items)) == 1 else self.items
        if len(items) > _MAX_ITEMS:
            items = [*items[:2], "…", *items[-2:]]
        return f"{self.name} {self.verb} {', '.join(items)}".strip()


def of_run(root: pathlib.Path, run: dict[str, Any]) -> dict[str, Any]:
    """For each file, such as "1-rpc/frame.c": the SHA-256 of its text, its
    functions as [first line, last line, heading], and [passes, note] by
    line. "others" has, by a function's first line, its calls that ran other
    lines: [heading, lines], the most relevant first."""
    annotator = _Annotator(root, run)
    return {"/".join(pathlib.PurePath(file["path"]).parts[-2:]):
            annotator.file(number) for number, file in enumerate(run["files"])}


class _Annotator:
    def __init__(self, root: pathlib.Path, run: dict[str, Any]):
        self._run, self._focus = run, run["open"]
        self._host = next(host_of(step) for step in run["steps"]
                          if step["n"] == self._focus)
        self._visits = Visits(run)
        self._outcomes = Outcomes(root, self._visits,
                                  {row[0] for row in run["functions"]})
        self._waiting = _waiting_lines(run)
        self._restart = max((step["n"] for step in run["steps"]
                             if step["n"] <= self._focus and not step["cause"]
                             and host_of(step) == self._host), default=0)
        self._paths: dict[tuple[int, str], list[Path]] = defaultdict(list)
        for path in _paths(self._visits, self._focus):
            call = path[0][0].call
            self._paths[call.file, call.function].append(path)

    def file(self, number: int) -> dict[str, Any]:
        text = self._run["files"][number]["text"]
        functions = []
        lines: Notes = {}
        others: dict[str, list[tuple[str, Notes]]] = {}
        # A macro may rename a function. clang drops one that is not used.
        compiled = {line: name for name, file, line, _
                    in self._run["functions"] if file == number}
        for name, function in c_source.functions_in(text).items():
            if name not in compiled.values():
                name = compiled.get(function.first, name)
            counts = self._counts(number, name)
            if self._paths[number, name]:
                (heading, notes), *others[str(function.first)] = (
                    (self._heading(name, path, counts, compiled),
                     self._notes(path))
                    for path in self._different(self._paths[number, name]))
                lines.update(notes)
            elif counts:
                total = plural(sum(counts.values()), "call")
                heading = (f"{name}() had {total}, but "
                           "the recording does not include any")
            elif "always_inline" in text[function.start:function.body]:
                heading = f"{name}() is inlined, so it is not recorded"
            else:
                heading = f"{name}() was NEVER CALLED in this run"
            functions.append([function.first, function.last, heading])
        for (file, line), turns in self._waiting.items():
            count, note = lines.get(str(line), (0, ""))
            if file == number and _OPEN not in note:
                hosts = sorted({host for host, _ in turns})
                lines[str(line)] = count, "; ".join(filter(None, [
                    note, "a call is STILL WAITING on "
                    + " and ".join(map(_host_name, hosts))]))
        return {"digest": hashlib.sha256(text.encode()).hexdigest(),
                "functions": functions, "lines": lines, "others": others}

    def _different(self, paths: Sequence[Path]) -> list[Path]:
        """The most relevant path for each set of lines."""
        found: dict[frozenset[int], Path] = {}
        for path in sorted(paths, key=self._relevance, reverse=True):
            found.setdefault(frozenset(_by_line(path)), path)
        return list(found.values())[:_MAX_PATHS]

    def _notes(self, path: Path) -> Notes:
        return {str(line): (len(passes), self._note(passes))
                for line, passes in _by_line(path).items()}

    def _counts(self, file: int, name: str) -> dict[Host, int]:
        """The calls of the whole run."""
        counts = {}
        for number, node, is_copy, count in self._run["call_counts"]:
            if tuple(self._run["functions"][number][:2]) == (name, file):
                counts[Host(node, bool(is_copy))] = count
        return counts

    def _relevance(self, path: Path) -> tuple[int, ...]:
        """Unless a step is known to be wrong, the call that reaches the most
        lines says more than the last, often an idle or restarted node's."""
        last = path[-1][-1]
        if last.step > self._focus:
            return 0, -last.step
        return (1, last.call.host == self._host,
                last.step == self._focus and self._run["why"] == "wrong",
                len(_by_line(path)),
                last.step < self._restart, last.step, last.call.number)

    def _heading(self, name: str, path: Path, counts: dict[Host, int],
                 entries: Container[int]) -> str:
        call = path[0][0].call
        part = "" if path[0][0].line in entries else "part of "
        times = dict.fromkeys(f"{visit.time_us / 1e6:.3f} s"
                              for visit in (path[0][0], path[-1][-1]))
        return (f"{name}() on {_host_name(call.host)}, {part}call "
                f"{call.number} of {counts[call.host]}, "
                f"at {' to '.join(times)}")

    def _note(self, passes: Sequence[Pass]) -> str:
        """Elements of one array share a series, such as `peers[…].next`."""
        # By a name without indexes, a verb, and its occurrence in the pass.
        series: dict[tuple[str, str, int], list[str]] = {}
        names: dict[tuple[str, str, int], str] = {}
        for index, parts in enumerate(passes):
            seen: Counter[tuple[str, str]] = Counter()
            for name, verb, text in dict.fromkeys(self._values(parts)):
                general = _INDEX.sub("[…]", name)
                seen[general, verb] += 1
                key = general, verb, seen[general, verb]
                if key not in series:
                    series[key] = [_ABSENT] * len(passes)
                series[key][index] = text
                names[key] = name if names.get(key, name) == name else general
        facts = [Fact(names[key], key[1], series[key]) for key in series]
        return "; ".join(str(fact) for fact in facts
                         if _is_informative(fact, facts))

    def _values(self, parts: Pass) -> Iterator[tuple[str, str, str]]:
        for visit in parts:
            for value in visit.values:
                if value.kind == WAIT and visit is parts[0]:
                    waited_us = parts[-1].time_us - visit.time_us
                    duration = f"{waited_us / 1000:.10g} ms"
                    if parts[-1].of_kind(WAIT):
                        turns = self._waiting.get(
                            (visit.call.file, visit.line), ())
                        is_open = (visit.call.host, parts[-1].step) in turns
                        duration = _OPEN if is_open else _GAP
                    yield "", "waits", duration
                elif value.kind not in (WAIT, RESUME):
                    yield (value.name, _VERBS.get(value.kind, "is"),
                           self._text(visit, value))

    def _text(self, visit: Visit, value: Value) -> str:
        text = value.text.partition(" → ")[0]
        outcome = self._outcomes.name(visit, value)
        if outcome:
            return f"{outcome} ({text})"
        if not _PLAIN.fullmatch(text) or _is_half_moved(visit, value):
            return _OMITTED
        return text


def _is_half_moved(visit: Visit, value: Value) -> bool:
    """Whether a line advances the pointer of a span, but leaves its length to
    another line. The span's text then includes bytes after its end."""
    return value.text.startswith('"') and value.kind in (WRITE, LOCAL_WRITE) \
        and sum(other.name == value.name for other in visit.values) > 1


def _is_informative(fact: Fact, facts: Sequence[Fact]) -> bool:
    """Omits a result that the line stores or returns, and the old values of
    a loop's variable. A series has all of its passes, or is omitted."""
    items = set(fact.items) - {_ABSENT, _OMITTED}
    writes = [other for other in facts if other.verb in ("becomes", "returns")]
    if fact.verb == "returned" and \
            any(write.items == fact.items for write in writes):
        return False
    if fact.verb == "is" and len(fact.items) > 1 and \
            any(write.name == fact.name for write in writes):
        return False
    elements = [other for other in facts if "[" in other.name]
    length = Fact(fact.name.removesuffix(".data") + ".len", fact.verb,
                  ["0"] * len(fact.items))
    if any(fact in many and len(many) > _MAX_WRITES
           for many in (writes, elements)) or \
            fact.name.endswith(".data") and length in facts:
        items -= {"0", "NULL", "false"}
    return bool(items)


def _by_line(path: Path) -> dict[int, list[Pass]]:
    passes: dict[int, list[Pass]] = defaultdict(list)
    for parts in path:
        passes[parts[0].line].append(parts)
    return passes


def _paths(visits: Visits, focus: int) -> list[Path]:
    """A path ends at a gap in the recording, and with the deciding step."""
    paths: list[Path] = []
    latest: dict[Call, Path] = {}
    for visit in visits.at.values():
        path = latest.get(visit.call)
        end = path[-1][-1] if path else visit
        if path and visit.of_kind(RESUME) and end.of_kind(WAIT) \
                and end.step == visit.previous_turn \
                and not end.step <= focus < visit.step:
            path[-1].append(visit)
        elif path and end.step == visit.step:
            path.append([visit])
        elif visit.call.number:
            latest[visit.call] = [[visit]]
            paths.append(latest[visit.call])
    return paths


def _waiting_lines(run: dict[str, Any]) -> dict[tuple[int, int], set[Turn]]:
    """Where coroutines wait after the deciding step, by file and line."""
    slots: dict[Host, dict[int, tuple[int, list[int]]]] = defaultdict(dict)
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
                    details[3], details[4:]
        if step.get("stopped"):
            slots[host_of(step)].clear()
    lines: dict[tuple[int, int], set[Turn]] = defaultdict(set)
    for host, waiters in slots.items():
        if host.is_copy != is_copy:
            continue
        for turn, places in waiters.values():
            for place in filter(None, places):
                function, line = run["places"][place]
                lines[run["functions"][function][1], line].add((host, turn))
    return lines


def _host_name(host: Host) -> str:
    return f"the test's copies of node {host.node}" if host.is_copy \
        else f"node {host.node}"

"""The tasks of a lab's assignment, and the task that a test belongs to.

In labs/N-name/README.md, a task starts with `**Task N: Title.**` and ends with
a paragraph such as

    Check: `grader/grade election --only grants_a_vote --only election/B`

A test belongs to the first task whose check selects it. The rest of that
paragraph may name, in backticks, tests of this task's code that pass only
after a later task.
"""

from __future__ import annotations

import fnmatch
import functools
import pathlib
import re
from dataclasses import dataclass
from typing import List, Optional, Tuple

_START = re.compile(r"^(?:\*\*Task |## )", re.MULTILINE)
_TASK = re.compile(r"\*\*(Task [^*]+?)\.?\*\*")
_PART = re.compile(r"## (Parts? (\w(?:(?:, | and )\w)*)\b[^\n(]*)")
_COMMAND = re.compile(r"`grader/grade\s([^`]*)`")
_CODE = re.compile(r"`([\w.]+)(?:\(\))?`")
_MAX_PLACES = 4


@dataclass(frozen=True)
class Section:
    """A task or a part of an assignment."""

    title: str                 # "Task 2: Grant votes" or "Part A: the voter"
    line: int                  # in README.md
    text: str
    patterns: Tuple[str, ...]  # select its tests, as --only does
    later: Tuple[str, ...] = ()  # its tests that also need a later task

    def selects(self, name: str, part: str) -> bool:
        """Whether its check runs the test with this full name ("rpc/echo")."""
        lab, _, short = name.partition("/")
        return name in self.later or any(pattern in short or any(
            fnmatch.fnmatchcase(one, pattern)
            for one in (name, short, f"{lab}/{part}"))
            for pattern in self.patterns)


@functools.lru_cache(maxsize=None)
def sections(readme: pathlib.Path) -> Tuple[Section, ...]:
    """Returns the tasks in order, then the parts. The file may be missing."""
    try:
        text = readme.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ()
    starts = [found.start() for found in _START.finditer(text)]
    tasks: List[Section] = []
    parts: List[Section] = []
    lab = readme.parent.name.partition("-")[2]
    current: Tuple[str, ...] = ("*",)  # selects the part that we are in
    for start, end in zip(starts, [*starts[1:], len(text)]):
        body, line = text[start:end], text.count("\n", 0, start) + 1
        task, part = _TASK.match(body), _PART.match(body)
        if task:
            description, _, check = body[task.end():].partition("Check:")
            later = _CODE.findall(check.partition("\n\n")[0])
            tasks.append(Section(" ".join(task[1].split()), line, description,
                                 _patterns(check, lab, current),
                                 tuple(f"{lab}/{name}" for name in later)))
        elif part:
            current = tuple(f"{lab}/{letter}"
                            for letter in re.findall(r"\b\w\b", part[2]))
            parts.append(Section(part[1].strip(), line, "", current))
    return (*tasks, *parts)


def _patterns(check: str, lab: str, part: Tuple[str, ...]) -> Tuple[str, ...]:
    """The tests of a lab that the first command in a check runs.

    A command that runs the whole lab stands for the task's own part.
    """
    command = _COMMAND.search(check)
    args = [arg.strip("'\"") for arg in command[1].split()] if command else []
    if not any(arg.partition("/")[0] == lab for arg in args):
        return ()
    return tuple(arg for before, arg in zip(["", *args], args)
                 if before == "--only" or "/" in arg) or part


def section_of(readme: pathlib.Path, name: str,
               part: str) -> Optional[Section]:
    """Returns the task of a test, or its part if no check selects it."""
    return next((one for one in sections(readme) if one.selects(name, part)),
                None)


def places(task: Section, directory: pathlib.Path) -> List[str]:
    """Where the code of a task is in a student's directory.

    Returns "FILE:LINE  function" for the first functions that the task names,
    or else the files that it names.
    """
    sources = {}
    for path in sorted(directory.glob("*.c")):
        if path.is_file() and not path.is_symlink():
            sources[path.name] = path.read_text(errors="replace")
    first_sentence = re.split(r"(?<=[`\w)])\.\s", task.text.strip())[0]
    first, every = (list(dict.fromkeys(_CODE.findall(text)))
                    for text in (first_sentence, task.text))
    files = [name for name in first if name in sources] or \
        [name for name in every if name in sources]
    for names, candidates in (first, sources), (every, files or sources):
        found = [f"{file}:{line}  {name}" for name in names
                 for file in candidates
                 for line in _definitions(name, sources[file])]
        if found:
            return found[:_MAX_PLACES]
    return files[:_MAX_PLACES] or list(sources) * (len(sources) == 1)


def _definitions(function: str, source: str) -> List[int]:
    pattern = rf"^(?:\w[\w *]*[ *])?{re.escape(function)}\([^;{{}}]*\)\s*{{"
    return [source.count("\n", 0, found.start()) + 1
            for found in re.finditer(pattern, source, re.MULTILINE)]

"""What became of each of the user's files in a build, why, and what to do.

Every command that builds lab code reports from one Account, so all of them use
the same words. submissions/accounting.py makes it.
"""

from __future__ import annotations

import enum
import re
import textwrap
from dataclasses import dataclass, replace
from typing import Collection, Iterable, Sequence

MAX_NOTES = 40
_MAX_LISTED = 12  # paths in one sentence


class Use(enum.Enum):
    USED = enum.auto()
    LEFT_OUT = enum.auto()
    REPLACED_BY_STARTER = enum.auto()   # A C file; its skeleton stood in.
    REPLACED_BY_ORIGINAL = enum.auto()  # A header of the kit.
    ABSENT = enum.auto()                # The submission should have it.


@dataclass(frozen=True)
class Entry:
    """One fact about a file. A file has an entry for each of its problems."""

    path: str  # as the user can open it
    use: Use = Use.USED
    # Why the file was left out or replaced, as a clause. For any other file,
    # it is a whole sentence, or "" if there is nothing to say.
    reason: str = ""
    remedy: str = ""
    lab: str = ""  # such as "1-rpc"; "" for a file in no lab's directory
    # Until it is fixed, the verdict is not about the user's code.
    is_needed: bool = False
    output: str = ""  # the compiler's errors, if they explain the entry
    # For a copy: the functions that it implements and its original does not.
    work: tuple[str, ...] = ()
    is_singular: bool = False   # The reason says "it", so it fits one file.
    is_forbidden: bool = False  # No lab code may do what the reason names.
    ends_calls: bool = False    # A function that the code calls will not work.
    function: str = ""          # the one that the reason is about


@dataclass(frozen=True)
class Note:
    """A remark on a submission, as a result file stores it."""

    kind: str  # a Use in lower case, or one of submissions/findings.py
    text: str
    costs_points: bool = False  # It may explain lost points.
    function: str = ""  # the forbidden or missing one that it is about


@dataclass(frozen=True)
class Account:
    entries: tuple[Entry, ...] = ()
    log: str = ""  # what the tools said about the files that were left out

    def notes(self) -> list[str]:
        return [note.text for note in self.records()]

    def records(self) -> list[Note]:
        """A paragraph on each problem, those of the needed files first."""
        entries = sorted(self.entries, key=lambda entry: not entry.is_needed)
        notes = [_note(group) for group in _groups(entries)]
        more = len(notes) - MAX_NOTES
        if more > 0:
            notes[MAX_NOTES:] = [
                Note("more", f"Further notes on files: {more}.")]
        return notes

    def lines(self) -> list[str]:
        """The whole account, for a command that has no report."""
        return [*self.notes(), *self.log.splitlines()]

    def of_labs(self, labs: Collection[str]) -> Account:
        """If these labs do not build, any lab's header may be the cause."""
        is_broken = any(entry.lab in labs for entry in self.needed)
        entries = [entry for entry in self.entries if entry.lab in labs
                   or is_broken and entry.use is Use.REPLACED_BY_ORIGINAL]
        return Account(tuple(entries), self.log)

    def for_functions(self, functions: Collection[str]) -> Account:
        """A copy that adds none of these functions is a note, not an error."""
        entries = []
        for entry in self.entries:
            if entry.work and set(entry.work).isdisjoint(functions):
                entry = replace(entry, is_needed=False)
            entries.append(entry)
        return Account(tuple(entries), self.log)

    @property
    def needed(self) -> list[Entry]:
        return [entry for entry in self.entries if entry.is_needed]

    @property
    def build_log(self) -> str:
        """For a result file, where any text means that the build failed."""
        if self.log.strip():
            return self.log
        paths = dict.fromkeys(entry.path for entry in self.needed)
        return "".join(f"{path}: error: see the note on this file\n"
                       for path in paths)

    @property
    def compiler_output(self) -> str:
        return "".join(dict.fromkeys(entry.output for entry in self.needed))

    def notes_in_build_errors(self) -> list[str]:
        """Those of notes() that build_errors() repeats."""
        causes = [entry for entry in self.needed if not entry.output]
        others = [entry for entry in self.entries
                  if entry.remedy and entry not in causes and self.needed]
        return [f"{problem} {remedy}".strip() for entries in (causes, others)
                for problem, remedy in _paragraphs(entries)]

    def build_errors(self, compiler_errors: Sequence[str], columns: int = 100
                     ) -> list[str]:
        """Empty unless the code needs a file that was not used as written.
        `compiler_errors` is what to show of compiler_output. They come after
        the files that may have caused them."""
        if not self.needed:
            return []
        lines = []
        causes = [entry for entry in self.needed if not entry.output]
        for problem, remedy in _paragraphs(causes):
            lines += wrapped("error: ", problem, columns)
            lines += wrapped("  fix: ", remedy, columns)
        lines += compiler_errors
        others = [entry for entry in self.entries
                  if entry.remedy and entry not in causes]
        for problem, remedy in _paragraphs(others):
            lines += wrapped(" note: ", f"{problem} {remedy}", columns)
        return lines


def listed(words: Sequence[str]) -> str:
    """Returns "a", "a and b" or "a, b and c"."""
    if len(words) > _MAX_LISTED:
        words = [*words[:_MAX_LISTED], f"{len(words) - _MAX_LISTED} more"]
    return " and ".join(filter(None, (", ".join(words[:-1]), words[-1])))


def _paragraphs(entries: Iterable[Entry]) -> list[tuple[str, str]]:
    """Each problem with its remedy."""
    return [(_problem(group), group[0].remedy) for group in _groups(entries)]


def _note(group: Sequence[Entry]) -> Note:
    first = group[0]
    return Note(first.use.name.lower(),
                f"{_problem(group)} {first.remedy}".strip(),
                any(entry.is_needed or entry.is_forbidden or entry.ends_calls
                    or entry.output for entry in group), first.function)


def _groups(entries: Iterable[Entry]) -> list[list[Entry]]:
    """Files with a common cause share a paragraph."""
    groups: dict[tuple[str, str, str], list[Entry]] = {}
    for entry in entries:
        if entry.reason:
            subject = entry.path if entry.is_singular else ""
            key = subject, entry.reason, entry.remedy
            groups.setdefault(key, []).append(entry)
    return list(groups.values())


def _problem(group: Sequence[Entry]) -> str:
    first = group[0]
    if first.use in (Use.USED, Use.ABSENT):
        return f"{first.reason}."
    paths = list(dict.fromkeys(entry.path for entry in group))
    action = "left out"
    if first.use is Use.REPLACED_BY_ORIGINAL:
        action = "replaced by the kit's own version"
    text = (f"{listed(paths)} {'was' if len(paths) == 1 else 'were'} {action}"
            f"{', since' if first.is_needed else ' because'} {first.reason}.")
    if any(entry.use is Use.REPLACED_BY_STARTER for entry in group):
        text += " The grader filled the gap with the starter code."
    return text


def wrapped(label: str, text: str, columns: int) -> list[str]:
    """What the user must type is in backquotes, and stays on one line."""
    text = re.sub(r"`[^`]*`", lambda code: code[0].replace(" ", "\0"), text)
    lines = textwrap.wrap(
        text, columns, initial_indent=label, break_on_hyphens=False,
        subsequent_indent=" " * len(label), break_long_words=False)
    return [line.replace("\0", " ") for line in lines]

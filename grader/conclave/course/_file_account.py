"""What became of each of the user's files in a build, why, and what to do.

Every command that builds lab code reports from one Account, so all of them use
the same words. submissions/_accounting.py makes it.
"""

from __future__ import annotations

import enum
import re
import textwrap
from dataclasses import dataclass
from typing import Collection, Dict, Iterable, List, Sequence, Tuple

MAX_NOTES = 40
_MAX_LISTED = 12  # paths in one sentence


class Use(enum.Enum):
    USED = enum.auto()
    LEFT_OUT = enum.auto()
    REPLACED_BY_STARTER = enum.auto()   # A C file; the kit's skeleton stood in.
    REPLACED_BY_ORIGINAL = enum.auto()  # A header of the kit.
    ABSENT = enum.auto()                # The submission should have it.


@dataclass(frozen=True)
class Entry:
    """One fact about a file. A file with several problems has several entries."""

    path: str  # as the user can open it
    use: Use = Use.USED
    # Why the file was left out or replaced, as a clause. For any other file,
    # it is a whole sentence, or "" if there is nothing to say.
    reason: str = ""
    remedy: str = ""
    lab: str = ""            # such as "1-rpc"; "" for a file in no lab's directory
    is_needed: bool = False  # Without it, the verdict is not about the user's code.
    output: str = ""         # the compiler's errors, if they explain the entry


@dataclass(frozen=True)
class Account:
    entries: Tuple[Entry, ...] = ()
    log: str = ""  # what the tools said about the files that were left out

    def notes(self) -> List[str]:
        """A paragraph on each problem. The files that the code needs come first."""
        notes = [" ".join(filter(None, paragraph)) for paragraph in _paragraphs(
            sorted(self.entries, key=lambda entry: not entry.is_needed))]
        if len(notes) > MAX_NOTES:
            notes[MAX_NOTES:] = [f"There are {len(notes) - MAX_NOTES} more notes on files."]
        return notes

    def lines(self) -> List[str]:
        """The whole account, for a command that has no report."""
        return [*self.notes(), *self.log.splitlines()]

    def of_labs(self, labs: Collection[str]) -> Account:
        return Account(tuple(entry for entry in self.entries if entry.lab in labs), self.log)

    @property
    def needed(self) -> List[Entry]:
        return [entry for entry in self.entries if entry.is_needed]

    @property
    def build_log(self) -> str:
        """For a result file, whose readers take any text as a sign of a broken build."""
        return self.log if self.log.strip() else "".join(dict.fromkeys(
            f"{entry.path}: error: see the note on this file\n" for entry in self.needed))

    @property
    def compiler_output(self) -> str:
        return "".join(dict.fromkeys(entry.output for entry in self.needed))

    def build_errors(self, compiler_errors: Sequence[str], columns: int = 100) -> List[str]:
        """Empty unless the code needs a file that was not used as written.
        `compiler_errors` is what to show of compiler_output. They come after
        the files that may have caused them."""
        if not self.needed:
            return []
        lines = []
        for problem, remedy in _paragraphs(entry for entry in self.needed if not entry.output):
            lines += [*_wrapped("error: ", problem, columns), *_wrapped("  fix: ", remedy, columns)]
        lines += compiler_errors
        others = [entry for entry in self.entries if entry.remedy and entry.use is not Use.USED
                  and (entry.output or not entry.is_needed)]
        for paragraph in _paragraphs(others):
            lines += _wrapped(" note: ", " ".join(paragraph), columns)
        return lines


def listed(words: Sequence[str]) -> str:
    """Returns "a", "a and b" or "a, b and c"."""
    if len(words) > _MAX_LISTED:
        words = [*words[:_MAX_LISTED], f"{len(words) - _MAX_LISTED} more"]
    return " and ".join(filter(None, (", ".join(words[:-1]), words[-1])))


def _paragraphs(entries: Iterable[Entry]) -> List[Tuple[str, str]]:
    """Each problem with its remedy. Files with a common cause share a paragraph."""
    groups: Dict[Tuple[str, str, str], List[Entry]] = {}
    for entry in entries:
        if entry.reason:
            subject = entry.path if entry.reason.startswith("it ") else ""
            groups.setdefault((subject, entry.reason, entry.remedy), []).append(entry)
    return [(_problem(group), group[0].remedy) for group in groups.values()]


def _problem(group: Sequence[Entry]) -> str:
    first = group[0]
    if first.use in (Use.USED, Use.ABSENT):
        return f"{first.reason}."
    paths = list(dict.fromkeys(entry.path for entry in group))
    action = "replaced by the kit's own version" if first.use is Use.REPLACED_BY_ORIGINAL \
        else "left out"
    # Class grading recognizes a loss of points by the word "since".
    text = (f"{listed(paths)} {'was' if len(paths) == 1 else 'were'} {action}"
            f"{', since' if first.is_needed else ' because'} {first.reason}.")
    if any(entry.use is Use.REPLACED_BY_STARTER for entry in group):
        text += " The grader filled the gap with the starter code."
    return text


def _wrapped(label: str, text: str, columns: int) -> List[str]:
    """What the user must type is in backquotes, and stays on one line."""
    text = re.sub(r"`[^`]*`", lambda code: code[0].replace(" ", "\0"), text)
    return [line.replace("\0", " ") for line in textwrap.wrap(
        text, columns, initial_indent=label, subsequent_indent=" " * len(label),
        break_on_hyphens=False, break_long_words=False)]

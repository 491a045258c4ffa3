"""Parses the text of a scenario. docs/playground.md describes the language."""

from __future__ import annotations

import difflib
import pathlib
import re
from dataclasses import dataclass, field
from typing import (Any, Dict, Iterable, List, NamedTuple, Optional, Sequence,
                    Tuple)

from ..common.failure import GraderError

SUFFIX = ".scenario"
MAX_BYTES = 64 << 10
MAX_MOVES = 500
MAX_NODES = 7
MAX_MS = 1000
MAX_ENTRIES = 30  # of an initial log
MAX_WRITE_BYTES = 10_000
MAX_NUMBER = 1_000_000
LABS = ("election", "replication", "persistence")
KINDS = ("RequestVote", "VoteReply", "AppendEntries", "AppendReply",
         "InstallSnapshot", "SnapshotReply", "Other")
ROLES = ("leader", "candidate", "follower", "down")
_FACTS = ("term", "vote", "commit", "snapshot", "log", "last", "sent",
          "acked")
_CONFIG = {"append_max_bytes": MAX_NUMBER, "append_window": 1024,
           "snapshot_log_bytes": MAX_NUMBER,
           "snapshot_chunk_bytes": MAX_NUMBER}  # with the highest values

# Each verb's parameters, and an example. "?" marks an optional parameter, and
# "*" one that takes the rest of the line.
_SETUP = {
    "title": ("text*", "A split vote"), "lab": ("lab", "election"),
    "nodes": ("count", "5"), "seed": ("number", "2"),
    "config": ("key number", "append_max_bytes 1"),
    "log": ("nodes terms", "1 1,1,2"), "bug": ("word", "votes-twice"),
    "goal": ("word text*", "election-safety Elect two leaders"),
    "hint": ("text*", "Restart a voter."),
}
_MESSAGE = ("message*", "1>2 RequestVote")
MOVES = {
    "timeout": ("node", "1"), "wait": ("node ms?", "1 50"),
    "run": ("ms", "100"), "step": ("", ""),
    "deliver": _MESSAGE, "call": _MESSAGE, "drop": _MESSAGE,
    "duplicate": _MESSAGE,
    "elect": ("node peers", "1 2,3"), "heartbeat": ("node peers", "1 2,3"),
    "replicate": ("node peers number?", "1 2,3"),
    "crash": ("node", "1"), "restart": ("node", "1"),
    "stall": ("node", "1"), "sync": ("node", "1"), "unstall": ("node", "1"),
    "partition": ("sides*", "1,2 3"), "heal": ("", ""),
    "write": ("node word size?", "1 x"), "read": ("node", "1"),
    "snapshot": ("node", "1"),
    "expect": ("nodes facts*", "1 leader term=1 log=1,1"),
    "say": ("text*", "Node 1 is the leader."), "ending": ("text*", "A crash"),
}
_VERBS = {**_SETUP, **MOVES}
_ALIASES = {"kill": "crash", "copy": "duplicate"}
_SYNONYMS = {"send": "deliver", "receive": "deliver", "lose": "drop",
             "stop": "crash", "start": "restart", "reboot": "restart",
             "sleep": "wait", "tick": "wait", "propose": "write",
             "set": "write", "put": "write", "get": "read", "dup": "duplicate",
             "assert": "expect", "check": "expect", "isolate": "partition",
             "cut": "partition", "split": "partition", "campaign": "timeout"}
_ONLY_IN = {"write": LABS[1:], "read": LABS[1:], "replicate": LABS[1:],
            "snapshot": LABS[2:], "log": LABS[:2]}


class BadScenario(GraderError):
    """A mistake in a scenario. `line` is 0 if it concerns the whole text."""

    def __init__(self, problem: str, line: int = 0, file: str = ""):
        place = f"{file}:{line}" if file and line else \
            f"line {line}" if line else file
        super().__init__(f"{place}: {problem}" if place else problem)
        self.line = line


class Pattern(NamedTuple):
    """Selects one message on each link. Without links, it selects every
    match, including the late ones."""

    links: Sequence[Tuple[int, int]] = ()
    kinds: Sequence[str] = KINDS
    term: Optional[int] = None
    is_late: bool = False
    skip: int = 0


class Move(NamedTuple):
    line: int
    text: str
    verb: str
    args: Sequence[Any]
    ending: int  # the line that starts its ending; 0 before the first one


@dataclass
class Scenario:
    lab: str
    lines: List[str]
    title: str = ""
    nodes: int = 3
    seed: int = 1
    bug: str = ""
    goal: Sequence[str] = ()  # a rule's name, and the task in words
    hint: str = ""
    config: Dict[str, int] = field(default_factory=dict)
    logs: Dict[int, Sequence[int]] = field(default_factory=dict)
    moves: List[Move] = field(default_factory=list)

    def path(self, line: int) -> List[Move]:
        """The moves up to a line, without those of other endings."""
        moves = [move for move in self.moves if move.line <= line]
        return [move for move in moves if move.verb != "ending"
                and move.ending in (0, moves[-1].ending)]

    def paths(self) -> List[List[Move]]:
        """One complete path for each ending."""
        starts = [move.line for move in self.moves if move.verb == "ending"]
        return [self.path(line - 1)
                for line in (*starts[1:], len(self.lines) + 1)]

    def text_until(self, line: int) -> str:
        """A scenario with this setup and the path to a line."""
        kept = {move.line for move in self.path(line)}
        others = {move.line for move in self.moves} - kept
        return "\n".join(text for number, text in enumerate(self.lines, 1)
                         if number not in others).rstrip() + "\n"


def read(path: pathlib.Path) -> str:
    """Reads no more of a file than it takes to find it too large."""
    try:
        with path.open("rb") as file:
            data = file.read(4 * MAX_BYTES)
    except OSError as error:
        raise BadScenario(str(error.strerror), file=str(path)) from None
    is_wide = data[:2] in (b"\xff\xfe", b"\xfe\xff")
    return data.decode("utf-16" if is_wide else "utf-8", errors="replace")


def parse(text: str, lab: str = LABS[1], file: str = "") -> Scenario:
    """Raises BadScenario. `lab` applies unless the text names one."""
    if len(text.encode(errors="replace")) > MAX_BYTES:
        raise BadScenario("a scenario may have at most "
                          f"{MAX_BYTES >> 10} KiB", file=file)
    parser = _Parser(Scenario(
        lab, re.split(r"\r\n|\r|\n", text.lstrip("\ufeff"))))
    for number, line in enumerate(parser.scenario.lines, 1):
        try:
            parser.add(number, line.strip())
        except ValueError as error:
            raise BadScenario(str(error), number, file) from None
    return parser.scenario


def choose(word: str, choices: Iterable[str], what: str) -> str:
    """The choice that a word names, in any case. Raises ValueError."""
    known = {one.lower(): one for one in choices}
    word = word.lower()[:60]
    if word in known:
        return known[word]
    close = [_SYNONYMS[word]] if _SYNONYMS.get(word) in known else \
        [one for one in known if sorted(one) == sorted(word)] or \
        difflib.get_close_matches(word, known, 1)
    raise ValueError(f"unknown {what} {word!r}; " + (
        f"did you mean '{known[close[0]]}'?" if close
        else f"use one of: {', '.join(known.values())}"))


def _integer(word: str, what: str, high: int, low: int = 1) -> int:
    if not re.fullmatch(r"[0-9]{1,9}", word) or not low <= int(word) <= high:
        raise ValueError(f"expected {what} from {low} to {high}, "
                         f"not {word[:40]!r}")
    return int(word)


class _Parser:
    """Has one method for each kind of parameter. All raise ValueError."""

    def __init__(self, scenario: Scenario):
        self.scenario = scenario
        self._ending = 0
        self._args: List[Any] = []  # of the current line

    def add(self, number: int, line: str) -> None:
        code = re.sub(r"^#.*|#(?![0-9]).*", "", line).strip()
        if not code:
            return
        first = code.split()[0]
        verb = _ALIASES.get(first.lower()) or choose(first, _VERBS, "move")
        if self.scenario.lab not in _ONLY_IN.get(verb, LABS):
            raise ValueError(f"'{verb}' works only with the lab "
                             f"{' or '.join(_ONLY_IN[verb])}, but this "
                             f"scenario runs the lab {self.scenario.lab}")
        words = line.split() if "text*" in _VERBS[verb][0] else [
            first, *re.sub(r" ?(?:-(?=>))?([,=>]) ?", r"\1",
                           " ".join(code.lower().split()[1:])).split()]
        self._read_arguments(verb, words[1:])
        if verb in _SETUP:
            self._set_up(verb, *self._args)
            return
        if len(self.scenario.moves) == MAX_MOVES:
            raise ValueError(f"a scenario may have at most {MAX_MOVES} moves")
        if verb == "ending":
            self._ending = number
        self.scenario.moves.append(
            Move(number, code, verb, self._args, self._ending))

    def _read_arguments(self, verb: str, words: List[str]) -> None:
        parameters, example = _VERBS[verb]
        self._args = []
        try:
            for name in parameters.split():
                convert = getattr(self, "_" + name.rstrip("*?"))
                if words and name.endswith("*"):
                    self._args.append(convert(words))
                    words = []
                elif words:
                    self._args.append(convert(words.pop(0)))
                elif not name.endswith("?"):
                    raise ValueError(f"'{verb}' needs more arguments")
            if words:
                raise ValueError(f"unexpected {words[0][:40]!r}")
        except ValueError as error:
            example = f"{verb} {example}".strip()
            raise ValueError(f"{error} (example: {example})") from None

    def _set_up(self, verb: str, first: Any, second: Any = None) -> None:
        scenario = self.scenario
        if scenario.moves:
            raise ValueError(f"'{verb}' must come before the first move")
        if verb in ("nodes", "lab") and scenario.logs:
            raise ValueError(f"'{verb}' must come before 'log'")
        if verb == "config":
            scenario.config[first] = _integer(
                str(second), "a number", _CONFIG[first])
        elif verb == "log":
            if len(second) > MAX_ENTRIES or second != sorted(second):
                raise ValueError(f"a log lists up to {MAX_ENTRIES} terms, "
                                 "which must not decrease")
            scenario.logs.update(dict.fromkeys(first, second))
        else:
            setattr(scenario, verb, (first, second) if second else first)

    def _text(self, words: List[str]) -> str:
        return " ".join(words)

    def _word(self, word: str) -> str:
        if not re.fullmatch(r"[A-Za-z0-9_-]{1,48}", word):
            raise ValueError("expected up to 48 letters, digits and hyphens, "
                             f"not {word[:60]!r}")
        return word.lower()

    def _lab(self, word: str) -> str:
        return lab_named(word)

    def _key(self, word: str) -> str:
        return choose(word, _CONFIG, "key")

    def _count(self, word: str) -> int:
        return _integer(word, "a number of nodes", MAX_NODES)

    def _number(self, word: str) -> int:
        return _integer(word, "a number", MAX_NUMBER)

    def _size(self, word: str) -> int:
        return _integer(word, "a size in bytes", MAX_WRITE_BYTES)

    def _ms(self, word: str) -> int:
        return _integer(word, "milliseconds", MAX_MS)

    def _terms(self, word: str) -> List[int]:
        return [_integer(one, "a term", 9999) for one in word.split(",")]

    def _node(self, word: str) -> int:
        return _integer(word, "a node", self.scenario.nodes)

    def _nodes(self, word: str) -> List[int]:
        if word == "*":
            return list(range(1, self.scenario.nodes + 1))
        return list(dict.fromkeys(map(self._node, word.split(","))))

    def _peers(self, word: str) -> List[int]:
        return [node for node in self._nodes(word) if node != self._args[0]]

    def _sides(self, words: List[str]) -> List[List[int]]:
        sides = [self._nodes(word) for word in words]
        named = [node for side in sides for node in side]
        if len(set(named)) < len(named):
            raise ValueError("a node can be on only one side")
        rest = [node for node in self._nodes("*") if node not in named]
        if len(sides) == 1 and not rest:
            raise ValueError("a partition needs at least two sides")
        return sides + [rest] * bool(rest)

    def _links(self, word: str) -> List[Tuple[int, int]]:
        senders, arrow, receivers = word.partition(">")
        if not arrow:
            raise ValueError("expected FROM>TO or 'all'")
        links = [(one, other) for one in self._nodes(senders)
                 for other in self._nodes(receivers) if one != other]
        if not links:
            raise ValueError("a node sends no messages to itself")
        return links

    def _message(self, words: List[str]) -> Pattern:
        pattern = Pattern(() if words[0] == "all" else self._links(words[0]))
        for word in words[1:]:
            if word == "late":
                pattern = pattern._replace(is_late=True)
            elif word.startswith("#") and pattern.links:
                pattern = pattern._replace(skip=self._number(word[1:]) - 1)
            elif re.fullmatch(r"t(erm=)?[0-9]{1,20}", word):
                pattern = pattern._replace(term=int(word.lstrip("term=")))
            else:
                pattern = pattern._replace(
                    kinds=[choose(word, KINDS, "message type")])
        return pattern

    def _facts(self, words: List[str]) -> Dict[str, str]:
        facts: Dict[str, str] = {}
        for word in words:
            name, _, value = word.removeprefix("role=").partition("=")
            name = choose(name, (*ROLES, *_FACTS), "role or variable")
            if (name in ROLES) == bool(value):
                raise ValueError("expected a role, or NAME=VALUE, not "
                                 f"{word[:40]!r}")
            if name in ROLES:
                name, value = "role", name
            elif name in ("term", "commit", "snapshot", "last"):
                value = str(_integer(value, "a number", MAX_NUMBER, 0))
            elif value != "none" and name == "vote":
                value = str(self._node(value))
            elif value != "none" and name == "log":
                value = ",".join(map(str, self._terms(value)))
            if name in facts:
                raise ValueError(f"the {name} is given twice")
            facts[name] = value
        return facts


def lab_named(word: str) -> str:
    """Accepts "election", "2" and "2-election". Raises ValueError."""
    for number, name in enumerate(LABS, 2):
        if word.lower() in (name, str(number), f"{number}-{name}"):
            return name
    raise ValueError(f"scenarios run the lab {', '.join(LABS[:-1])} or "
                     f"{LABS[-1]}, not {word[:40]!r}")

"""A round: each of a student's hunts against each node, and what it comes to.

Node 00, the reference, comes first. A hunt that accuses it, or does what no
hunt may do, has a mistake of its own and goes no further. What counts is in
count().
"""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import Any, Callable, Iterator, Sequence

from .pack import PLAIN, Pack
from .player import Bench, Player, side_by_side

MOST_HUNTS = 20
SEEDS = 3          # first seeds from which a wrong node is tried
CONVICTS = 2       # of these, that convict it
ENOUGH = 14        # wrong nodes, given and hidden, that give all points
Tell = Callable[[int, int], None]  # nodes done, of how many


class NoHunts(Exception):
    """One sentence on a file in which there is nothing to play."""


@dataclass
class Marks:
    """What one hunt did with one node."""

    accused: int = 0    # from how many first seeds
    spared: int = 0     # from how many others
    expected: str = ""  # when it first accused
    seen: str = ""
    line: int = 0       # of the hunts' file, where that was; 0: nobody knows
    foul: str = ""      # what it did that no hunt may do
    was_closed: bool = False  # it first accused for a closed connection


@dataclass
class Hunt:
    """One hunt, and what it did with each node that it met."""

    name: str
    marks: dict[str, Marks] = field(default_factory=dict)

    @property
    def foul(self) -> str:
        """What it did that no hunt may do; "": nothing."""
        return next((one.foul for one in self.marks.values() if one.foul), "")

    def accuses(self, numbers: Sequence[str]) -> list[str]:
        """Those that it has accused at all."""
        return [one for one in numbers
                if one in self.marks and self.marks[one].accused]

    def convicts(self, number: str) -> bool:
        return number in self.marks and \
            self.marks[number].accused >= CONVICTS

    @property
    def goes_on(self) -> bool:
        """Whether it has met the reference, and spared it."""
        return not self.foul and not self.accuses([PLAIN])


@dataclass
class Round:
    """What is played: against which nodes, from which first seeds."""

    pack: Pack
    bench: Bench
    first: int             # seed
    seeds: int             # from which right nodes have to be spared
    has_hidden: bool = False
    jobs: int = 1
    hunts: list[Hunt] = field(default_factory=list)

    def play(self, names: Sequence[str] = (),
             tell: Tell = lambda done, of: None) -> None:
        """Plays the hunts in the file, or those named. NoHunts,
        GraderError."""
        with Player(self.bench) as player:
            found = player.ask()
        trouble = found.get("trouble") or "; ".join(found["fouls"])
        if trouble:
            raise NoHunts(trouble)
        known = [str(name) for name in found["hunts"]][:MOST_HUNTS]
        for name in names:
            if name not in known:
                raise NoHunts(f"there is no hunt named {name}; the hunts are "
                              f"{', '.join(known)}")
        self.hunts = [Hunt(name) for name in names or known]
        nodes = {number: one.is_wrong for number, one in
                 self.pack.known.items() if self.has_hidden
                 or not one.is_hidden}
        wrong = [number for number in nodes if nodes[number]]

        def met() -> None:
            tell(len({one for hunt in self.hunts for one in hunt.marks}),
                 len(nodes) + 1)

        self._visit([(PLAIN, self.hunts[place::self.jobs])
                     for place in range(self.jobs)], met)
        self._visit([(number, self.hunts) for number in wrong], met)
        # Where right nodes are asked from many seeds, a hunt that convicts
        # nobody need not ask them.
        rest = [one for one in self.hunts if not self.has_hidden
                or any(map(one.convicts, wrong))]
        self._visit([(number, rest) for number in nodes
                     if number not in wrong], met)

    def _visit(self, visits: Sequence[tuple[str, list[Hunt]]],
               met: Callable[[], None]) -> None:
        """Has some hunts meet each node, but for those that failed before."""
        by_name = {one.name: one for one in self.hunts}

        def work() -> Iterator[Any]:
            for number, hunts in visits:
                names = [one.name for one in hunts if one.goes_on]
                if names:
                    yield number, names

        for number, found in side_by_side(self.bench, work(), self.jobs,
                                          self._meet):
            for name, marks in found.items():
                by_name[name].marks[number] = Marks(**marks)
            met()

    def _meet(self, player: Player, piece: Any) -> Any:
        """Some hunts against one node, in a process of ours."""
        number, names = piece
        is_wrong = number != PLAIN and self.pack.known[number].is_wrong
        need, seeds = (CONVICTS, SEEDS) if is_wrong else (1, self.seeds)
        found = {}
        for name in names:
            marks = Marks()
            for seed in range(self.first, self.first + seeds):
                if marks.foul or marks.accused == need or \
                        marks.spared > seeds - need:
                    break
                _note(marks, player.ask(self.pack.node(number), hunt=name,
                                        seed=seed))
            found[name] = asdict(marks)
        return number, found


def _note(marks: Marks, found: dict[str, Any]) -> None:
    """What a run has said: a stranger's words."""
    if found["fouls"]:
        marks.foul = str(found["fouls"][0])
    elif not found.get("accuses"):
        marks.spared += 1
    else:
        marks.accused += 1
        if marks.accused == 1:
            marks.expected = str(found.get("expected", ""))
            marks.seen = str(found.get("seen", ""))
            marks.line = int(found.get("line") or 0)
            marks.was_closed = bool(found.get("was_closed"))


@dataclass(frozen=True)
class Count:
    """What a round comes to."""

    sound: list[Hunt]     # spare the reference and every right node given
    convicted: set[str]   # wrong nodes; hidden ones by those of these hunts
    # alone that spare the hidden right ones, too

    def points(self, most: int) -> int:
        """Of so many."""
        return most * min(len(self.convicted), ENOUGH) // ENOUGH


def count(played: Round) -> Count:
    """By the rules of the assignment."""
    pack = played.pack
    sound = [one for one in played.hunts if one.goes_on
             and not one.accuses(pack.having(False))]
    convicted = {number for number in pack.having(True)
                 if any(one.convicts(number) for one in sound)}
    fair = [one for one in sound if not one.accuses(pack.having(False, True))]
    return Count(sound, convicted | {
        number for number in pack.having(True, True)
        if any(one.convicts(number) for one in fair)})

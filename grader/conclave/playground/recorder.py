"""Plays one path of a scenario, and records what the page shows of it."""

from __future__ import annotations

from typing import Collection, NamedTuple, Sequence

from ..language.cluster import Cluster
from ..observed.record import Violation
from ..picture.view import View
from ..scenarios import narration, rules
from ..scenarios.player import Player
from ..scenarios.scenario import PASSIVE, Move, Scenario
from .view import view_of

_MAX_FILM = 40   # pictures
_MAX_NAMED = 6   # messages in one of them

# The exchanges and moves that lead to a step, each with a sentence.
Film = list[tuple[str, View]]


class Outcome(NamedTuple):
    """The cluster after one line. See Player for the fields."""

    line: int
    view: View
    film: Film
    sentence: str
    facts: dict[int, dict[str, str]]
    impossible: dict[int, str]
    unmet: dict[int, str]
    violations: list[Violation]  # those of the watched rule come first
    failure: str = ""  # why the run ended early, such as a crash


def shown(scenario: Scenario, violations: list[Violation]) -> list[Violation]:
    """The violation to show, if any. In a puzzle, a rule other than the
    goal's would give the solution away."""
    return [one for one in violations[:1] if one.rule == scenario.watched_rule
            or not (scenario.goal and scenario.is_changed)]


class Recorder:
    """Fills `found` for the `wanted` lines of the path to the line `last`.
    Unlike a test, it continues past a violation."""

    def __init__(self, scenario: Scenario, last: int, wanted: Collection[int],
                 has_films: bool):
        self.moves = scenario.path(last)
        self.found: dict[int, Outcome] = {}
        self._scenario, self._last, self._wanted = scenario, last, wanted
        self._filmed = self._filmed_lines() if has_films else []
        self._film: Film = []

    def _filmed_lines(self) -> Sequence[int]:
        """Each wanted line, and those since the stop before it."""
        stops = self._scenario.stops()
        lines = [0, *(move.line for move in self.moves)]
        filmed: list[int] = []
        start = len(lines)
        for at, line in enumerate(lines):
            if line in self._wanted:
                filmed += lines[start:at + 1]
            if line in stops:
                start = at + 1
        return filmed

    async def run(self, c: Cluster) -> None:
        player = Player(c, self._scenario)
        line = 0
        try:
            await player.start()
            for at, move in enumerate(self.moves):
                if c.trouble.done():
                    return
                if line in self._wanted:
                    self.found[line] = await self._outcome(player)
                line = move.line
                if line in self._filmed and move.verb not in PASSIVE:
                    await self._play_filmed(player, *self.moves[at:])
                else:
                    await player.play(move)
        finally:
            self.found[self._last] = await self._outcome(player)
        if not self.found[self._last].violations:
            c.log.check_applied()

    async def _play_filmed(self, player: Player, move: Move,
                           *later: Move) -> None:
        before, seen = dict(player.states), len(player.net.past)

        async def add(sentence: str) -> None:
            nonlocal before, seen
            named = player.net.past[seen:]
            before, seen = dict(player.states), len(player.net.past)
            if len(self._film) < _MAX_FILM:
                self._film.append((sentence, await view_of(
                    player, named if 0 < len(named) <= _MAX_NAMED else None)))

        count = len(self._film)
        player.on_exchange = lambda clause: add(
            narration.sentence(clause, before, player.states))
        await player.play(move)
        player.on_exchange = None
        # The step itself shows the result of its last move.
        end = min(line for line in self._wanted if line >= move.line)
        is_idle = move.verb in ("drop", "call", "deliver") \
            and seen == len(player.net.past)
        if count == len(self._film) and not is_idle and any(
                one.line <= end and one.verb not in PASSIVE for one in later):
            await add(player.sentence)

    async def _outcome(self, player: Player) -> Outcome:
        violations = rules.violations(player)
        cited = [number for one in shown(self._scenario, violations)
                 for number in one.frames]
        is_intended = not (player.impossible or player.unmet)
        film, self._film = self._film, []
        return Outcome(
            player.line,
            await view_of(player, player.shown if is_intended else None,
                          cited),
            film, player.sentence,
            {node: await player.inspector.facts(node)
             for node in player.states}, dict(player.impossible),
            {line: one.observed for line, one in player.unmet.items()},
            violations)

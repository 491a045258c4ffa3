"""The playground's side of the puzzles: the panel, the comparison with the
unchanged code, and the runs that show a broken rule's harm."""

from __future__ import annotations

import itertools
import json
import pathlib
from dataclasses import replace
from typing import Any, Sequence

from ..picture.messages import listed
from ..puzzles import catalog, search
from ..puzzles.catalog import Puzzle
from ..scenarios import syntax
from ..scenarios.narration import instruction
from ..scenarios.scenario import PASSIVE, Scenario
from ..submissions.build import NotBuilt
from . import tours
from .recorder import Outcome
from .runner import Runner

_HARMS = pathlib.Path(__file__).resolve().parent / "recordings" / "harms"
_MAX_FACTS = 2  # in the description of a difference
# The first line of a scenario whose moves the user did not find.
SUPPLIED = "# From the supplied solution"


def named(name: str) -> Puzzle:
    """Raises ValueError."""
    return catalog.puzzles()[syntax.choose(name, catalog.puzzles(), "puzzle")]


def started(runner: Runner) -> list[Puzzle]:
    """The puzzles of the labs that the user has started."""
    labs = {one.lab for one in catalog.puzzles().values()} & {*runner.labs}
    unstarted = {lab: runner.unstarted(lab) for lab in labs}
    return [one for one in catalog.puzzles().values() if one.lab in labs
            and not {one.lab, one.changes} & {*unstarted[one.lab]}]


def state(runner: Runner, scenario: Scenario, line: int,
          outcome: Outcome) -> dict[str, Any] | None:
    """A `Puzzle` of page/api.js, if the scenario has a goal. A file with a
    `bug` line is a puzzle whose change is that patch."""
    if not scenario.goal:
        return None
    is_solved = scenario.is_changed and _has_won(scenario, outcome) \
        and not is_edited(scenario)
    parts_at, difference = _parting(runner, scenario, line) \
        if is_solved or scenario.is_unchanged else (0, "")
    shown = {"goal": scenario.goal[1], "hints": scenario.hints, "change": "",
             "diff": [], "start": scenario.text_until(scenario.stops()[0]),
             "solution": "", "next": "", "is_solved": is_solved,
             "can_compare": bool(scenario.bug or scenario.puzzle),
             "is_unchanged": scenario.is_unchanged, "parts_at": parts_at,
             "difference": difference,
             "is_prevented": _is_prevented(runner, scenario)}
    if not scenario.puzzle:
        return shown
    puzzle, change = named(scenario.puzzle), runner.change(scenario.puzzle)
    witness = syntax.parse(puzzle.solved_text).moves[
        len(syntax.parse(puzzle.text).moves):]
    others = started(runner)
    subject = "This line" if runner.is_reference else "This line of yours"
    verb, diff = "is changed", change.diff
    if scenario.is_unchanged:
        verb = "is restored"
        diff = [" " + one[1:] for one in diff if not one.startswith("+")]
    return {**shown, "diff": diff, "start": puzzle.text,
            "change": f"{subject} {verb}: {change.place}, {change.function}",
            "hints": [*puzzle.hints, "One solution: "
                      + "; ".join(map(instruction, witness)) + "."],
            "solution": f"{SUPPLIED}\n{puzzle.solved_text}",
            "next": "".join(one.text for one
                            in others[others.index(puzzle) + 1:][:1])}


def is_edited(scenario: Scenario) -> bool:
    """Whether a puzzle of the kit has another goal or starting state."""
    def terms(one: Scenario) -> tuple[object, ...]:
        return (tuple(one.goal), one.nodes, one.config, one.logs, one.terms,
                one.groups)

    return bool(scenario.puzzle) and \
        terms(scenario) != terms(syntax.parse(named(scenario.puzzle).text))


def _has_won(scenario: Scenario, outcome: Outcome) -> bool:
    return any(one.rule == scenario.watched_rule for one in outcome.violations)


def _is_prevented(runner: Runner, scenario: Scenario) -> bool:
    """Whether the unchanged code runs, and withstands a winning scenario."""
    if not scenario.is_unchanged:
        return False
    last = scenario.positions()[-1]
    changed, = runner.run(replace(scenario, is_unchanged=False), last)
    unchanged, = runner.run(scenario, last)
    return _has_won(scenario, changed) and not (unchanged.violations
                                                or unchanged.failure)


def _parting(runner: Runner, scenario: Scenario, last: int) -> tuple[int, str]:
    """The first move after which a node's state depends on the change."""
    moves = [one for one in scenario.path(last) if one.verb not in PASSIVE]
    runs = [runner.run(replace(scenario, is_unchanged=is_unchanged),
                       *(one.line for one in moves))
            for is_unchanged in (False, True)]
    for move, *outcomes in zip(moves, *runs):
        pairs = [pair for pair in zip(*map(_facts, outcomes))
                 if all(pair) and pair[0] != pair[1]][:_MAX_FACTS]
        if pairs and move.line > scenario.stops()[0]:
            changed, unchanged = map(listed, zip(*pairs))
            return move.line, (f"After you {instruction(move)}, {changed}. On "
                               f"the unchanged code, {unchanged}.")
    return 0, ""


def _facts(outcome: Outcome) -> list[str]:
    """Clauses in a fixed order, the most telling first. Requests are left out,
    because two runs may send them at different times."""
    def about(name: str, usual: str, **special: str) -> list[str]:
        return [f"node {node} " + special.get(facts[name], usual).format(
            facts[name], **facts) if name in facts else ""
            for node, facts in outcome.facts.items()]

    replies = {tuple(one["link"]): one["label"]
               for one in outcome.view["messages"]
               if one["name"] and one["kind"].endswith("Reply")}
    answers = {node: reply for node, _, reply in outcome.view["clients"]}
    return [
        *about("role", "is a {}", down="is down",
               candidate="is a candidate with {votes} of the votes"),
        *about("vote", "has voted for node {}", none="has not voted"),
        *about("log", "has entries of the terms {}", none="has no entry"),
        *(f"node {node}'s client " + (f"has the reply '{answers[node]}'"
                                      if answers.get(node) else "is waiting")
          for node in outcome.facts),
        *("node {}'s reply to node {} is ".format(*link)
          + (f"'{replies[link]}'" if link in replies else "not in flight")
          for link in itertools.permutations(outcome.facts, 2)),
        *about("commit", "has the commit index {}"),
        *about("term", "is in term {}")]


def print_changes(runner: Runner, names: Sequence[str]) -> None:
    """Prints a line of JSON for each puzzle, with its change or a reason."""
    for name in names:
        try:
            change = runner.change(name)
            found = {"place": change.place, "function": change.function,
                     "diff": change.diff}
        except search.Unavailable as error:
            found = {"reason": str(error)}
        except NotBuilt:
            found = {"reason": "the code does not build"}
        print(json.dumps({"name": name, **found}), flush=True)


# A broken rule's harm


def shows_harm(runner: Runner, puzzle: Puzzle) -> bool:
    """Whether the witness does its harm on the user's own code."""
    try:
        return puzzle in started(runner) and search.harms(
            puzzle, runner.build(syntax.parse(puzzle.harm_text)).test.trial)
    except NotBuilt:
        return False


def recorded_harm(puzzle: Puzzle) -> str:
    return tours.page_of(
        _HARMS / f"{puzzle.name}.jsonl",
        "A recording of other code that breaks this rule; your code cannot "
        "play this run")


def generated(runner: Runner) -> dict[pathlib.Path, str]:
    """The recordings: each witness on the changed reference solution."""
    files = {}
    for puzzle in catalog.puzzles().values():
        if not puzzle.failures:
            continue
        scenario = syntax.parse(puzzle.solved_text)
        stops = scenario.stops()
        outcomes = runner.run(scenario, *stops, has_films=True)
        captions = [puzzle.opening, *(one.sentence for one in outcomes[1:])]
        last = outcomes[-1]
        harm = last.violations[0].observed
        files[_HARMS / f"{puzzle.name}.jsonl"] = tours.recorded(puzzle.title, [
            *zip(stops, captions, outcomes),
            (stops[-1] + 1, f"The harm: {harm}. {puzzle.harm}",
             last._replace(film=[]))])
    return files

"""Builds the user's nodes, and runs a scenario on them from its start."""

from __future__ import annotations

import io
import pathlib
import shutil
import tempfile
from dataclasses import replace
from typing import Callable, Dict, List, NamedTuple, Optional, Set, Tuple

from ..bugs import planted
from ..command import watch
from ..common.failure import GraderError
from ..course import discover, raft_rules
from ..course.results import OWN, Grade, LabResult, Run
from ..course.spec import SIM, Test
from ..diagnosis.sources import short_path
from ..engine.order import Order
from ..engine.trial import Trial, run_sim
from ..language.cluster import Cluster
from ..observed.record import Violation
from ..reports import timeline
from ..reports.report import Report
from ..scenarios import as_test
from ..scenarios.player import Player
from ..scenarios.syntax import LABS, BadScenario, Scenario
from ..stepping import page as stepping
from ..submissions import begun, lean, reference
from ..submissions.build import Builder, NotBuilt
from ..submissions.submission import Submission
from .view import View, view_of


class _Build(NamedTuple):
    builder: Builder
    folder: pathlib.Path  # of the sources
    simulator: pathlib.Path
    node: pathlib.Path


class Outcome(NamedTuple):
    """The cluster after one line. See Player for the fields."""

    line: int
    view: View
    sentence: str
    facts: Dict[int, Dict[str, str]]
    impossible: Dict[int, str]
    unmet: Dict[int, str]
    violations: List[Violation]
    failure: str = ""  # why the run ended early, such as a crash


def _outcome(player: Player) -> Outcome:
    return Outcome(player.line, view_of(player), player.sentence,
                   {node: player.facts(node) for node in player.states},
                   dict(player.impossible),
                   {line: one.observed for line, one in player.unmet.items()},
                   list(player.net.world.record.violations))


class Runner:
    """Its methods raise GraderError, NotBuilt and BadSubmission."""

    def __init__(self, root: pathlib.Path, folder: pathlib.Path,
                 scratch: pathlib.Path,
                 on_step: Callable[[str], None] = lambda _: None):
        self.root = root
        self.folder = folder
        present = [name for name in LABS
                   if any(root.glob(f"labs/*-{name}/lab.mk"))]
        if not present:
            raise GraderError("the playground needs lab 2, which this kit "
                              "does not include")
        self.courses = {one.lab.name: one
                        for one in discover.load_all(root / "labs", present)}
        self.labs = {name: one.lab for name, one in self.courses.items()}
        self._scratch = scratch
        self._on_step = on_step
        self._builds: Dict[Tuple[str, str], _Build] = {}  # by lab and bug
        self._sources = self._snapshot()

    def _snapshot(self) -> watch.Snapshot:
        """Only the C files: saving a test does not change the nodes."""
        return {path: state for path, state
                in watch.snapshot(self.folder).items()
                if path.suffix in (".c", ".h")}

    def _submission(self, folder: pathlib.Path, lab: str) -> Submission:
        return Submission(folder, self.root, list(self.labs.values()), [lab])

    def unstarted(self, lab: str,
                  folder: Optional[pathlib.Path] = None) -> List[str]:
        """Those of a node's labs in which the user has written nothing."""
        submission = self._submission(folder or self.folder, lab)
        return [name for name in self.labs[lab].stages
                if submission.stage(self.labs[name]) is None
                or not begun.is_begun(self.root, submission, self.labs[name])]

    def skeletons(self, scenario: Scenario) -> List[str]:
        """The directories of the node that are still as handed out."""
        build = self.build(scenario)
        return [short_path(build.folder / self.labs[name].folder)
                for name in self.unstarted(scenario.lab, build.folder)
                if name not in build.builder.given]

    def forget_edited(self) -> bool:
        """Drops the builds if a source file has changed, and says so."""
        before, self._sources = self._sources, self._snapshot()
        while before != self._sources and self._builds:
            shutil.rmtree(self._builds.popitem()[1].builder.run)
        return before != self._sources

    def build(self, scenario: Scenario) -> _Build:
        key = scenario.lab, scenario.bug
        if key not in self._builds:
            self._builds[key] = self._make(*key)
        salvage = self._builds[key].builder.salvage
        errors = salvage.errors(lab.folder for lab in self.labs.values())
        if errors:
            raise NotBuilt("a file does not compile", errors)
        return self._builds[key]

    def _make(self, lab: str, bug: str) -> _Build:
        if lab not in self.labs:
            raise BadScenario(f"this kit does not include the lab {lab}")
        run = pathlib.Path(tempfile.mkdtemp(dir=self._scratch))
        builder, folder = Builder(self.root, run, self._on_step), self.folder
        if bug:
            path = planted.path_of(self.root / "solution", bug)
            is_variant = path.parents[1].name == planted.RIGHT
            folder = builder.folder / "playground"
            planted.plant(planted.load_design(path) if is_variant
                          else planted.load(path), self.root, folder)
        builder.given = [
            name for name in self.unstarted(lab, folder)
            if (bug or name != lab)
            and reference.folder(self.root, self.labs[name])]
        if len(builder.given) == len(self.labs[lab].stages):
            raise BadScenario(f"the lab {lab} does not run the code of {bug}")
        submission = self._submission(folder, lab)
        builder.is_lean = lean.is_enough(
            builder, [discover.Course(self.labs[lab], ())], submission,
            self.labs)
        simulator = builder.tools([SIM])[SIM]
        node = builder.node(self.labs[lab], self.labs, submission, OWN,
                            [SIM])[SIM]
        return _Build(builder, folder, simulator, node)

    def _trial(self, scenario: Scenario, spec: Test) -> Trial:
        build = self.build(scenario)
        return Trial(spec=spec, name=f"{scenario.lab}/{spec.name}", stack=OWN,
                     binary=build.node, proxy=build.simulator, seed=1,
                     replay="", raft=True, trace=False, world=SIM,
                     sanitized=build.builder.sanitized)

    def run(self, scenario: Scenario, *lines: int) -> List[Outcome]:
        """The outcome after each of these lines, with one run per ending.
        Unlike a test, a run continues past a violation."""
        found: Dict[int, Outcome] = {}
        for line in sorted(lines, reverse=True):
            if line not in found:
                found.update(self._run(scenario, line, set(lines)))
        return [found[line] for line in lines]

    def _run(self, scenario: Scenario, last: int,
             wanted: Set[int]) -> Dict[int, Outcome]:
        rules = raft_rules.known_to(self.build(scenario).simulator)
        if scenario.goal and scenario.goal[0] not in rules:
            raise BadScenario(f"the goal's rule '{scenario.goal[0]}' does not "
                              "exist; see docs/rules.md")
        moves = scenario.path(last)
        lines = [0, *(move.line for move in moves)]
        found: Dict[int, Outcome] = {}

        async def play(c: Cluster) -> None:
            player = Player(c)
            try:
                await player.start()
                for line, move in zip(lines, moves):
                    if c.trouble.done():
                        return
                    if line in wanted:
                        found[line] = _outcome(player)
                    await player.play(move)
            finally:
                found[last] = _outcome(player)
            if not found[last].violations:
                c.log.check_applied()

        trial = self._trial(scenario, as_test.spec_of(scenario, "play", play))
        result = run_sim(replace(trial, brief=True, judges=False))
        if last not in found:
            raise GraderError(result.observed)
        if not result.passed:
            line = found[last].line
            found[last] = found[last]._replace(
                failure=result.observed, sentence="The nodes did not start."
                if not line else f"The run stopped at line {line}: "
                                 f"{scenario.lines[line - 1]}")
        return {line: found.get(line, found[last])
                for line in wanted & {*lines, last}}

    def debugger(self, scenario: Scenario, line: int) -> str:
        """The debugger's page, at a line or at the first failure before it."""
        build, lab = self.build(scenario), self.labs[scenario.lab]
        run = build.builder.run
        spec = as_test.test_of(scenario, "play", scenario.path(line))
        trial = replace(self._trial(scenario, spec), trace=True, html=run,
                        scripts=run)
        page = run / timeline.file_name(trial.name, SIM, OWN)
        page.unlink(missing_ok=True)
        result = run_sim(trial)
        if not page.exists():
            raise GraderError(result.observed)
        order = Order(
            root=self.root, all_labs=list(self.labs.values()), courses=[],
            asked=[lab.name], folder=build.folder, flag="", reference=False,
            seed=1, jobs=1, replay=True, stack=OWN, json=None, junit=None,
            record_labs=LABS)
        grade = Grade([LabResult(lab.name, lab.title, {}, [Run(OWN, [result])],
                                 folder=lab.folder)], 1, str(build.folder))
        stepping.add(order, grade, build.builder, [trial],
                     Report(io.StringIO()))
        return page.read_text(encoding="utf-8")

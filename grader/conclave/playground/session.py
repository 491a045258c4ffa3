"""Answers the page's requests.

Each request carries the whole scenario and a line, and the scenario runs again
from its start. Undo, reloading and new code therefore need no state here.
"""

from __future__ import annotations

import json
import re
import shlex
from typing import Any, Dict, List

from ..common.failure import GraderError
from ..course import own_tests
from ..diagnosis.sources import short_path
from ..observed.record import Violation
from ..scenarios import syntax
from ..scenarios.syntax import LABS, BadScenario, Scenario
from ..submissions.build import NotBuilt
from ..submissions.submission import BadSubmission
from . import document, tours
from .runner import Outcome, Runner

Json = Dict[str, Any]
ACTIONS = ("step", "save", "export", "debug")


def free_play(lab: str, nodes: int) -> str:
    return f"lab {lab}\nnodes {nodes}\n"


def _explained(violation: Violation) -> str:
    return f"Expected: {violation.expected}. Actual: {violation.observed}."


class Session:
    def __init__(self, runner: Runner):
        self.runner = runner
        self.lab = LABS[1]  # of a scenario that names none
        self.debugger_page = "Click Debugger in the playground."
        self.tours = {name: text for name in tours.TOURS
                      for text in [tours.text_of(name)]
                      if syntax.parse(text).lab in runner.labs}
        self.challenges = {
            path.stem: syntax.read(path) for path in sorted(
                runner.root.glob(f"solution/challenges/*{syntax.SUFFIX}"))}

    def page(self, text: str) -> str:
        """The playground, opened on a scenario."""
        menu = {"Free play": {
            f"{self.runner.labs[lab].title}, {nodes} nodes":
            free_play(lab, nodes)
            for lab in LABS if lab in self.runner.labs for nodes in (3, 5)}}
        for group, texts in ("Tours", self.tours), ("Challenges",
                                                    self.challenges):
            if texts:
                menu[group] = {syntax.parse(one).title: one
                               for one in texts.values()}
        return document.html({"text": text, "menu": menu})

    def answer(self, action: str, body: str) -> str:
        """`action` is one of ACTIONS. Without a line, it is the first stop."""
        request = json.loads(body)
        try:
            scenario = syntax.parse(request.pop("text"), self.lab)
            wanted = request.pop("line", document.stops(scenario)[0])
            line = max(one for one in document.positions(scenario)
                       if one <= wanted)
            reply = getattr(self, action)(scenario, line, **request)
        except NotBuilt as error:
            reply = {"error": "Your code does not build. Fix it and save the "
                              "file; your moves are kept.",
                     "details": error.messages or error.sentence}
        except (GraderError, BadSubmission, OSError) as error:
            reply = {"error": str(error), "line": getattr(error, "line", 0)}
        return json.dumps(reply)

    def _code(self, scenario: Scenario) -> str:
        if scenario.bug:
            return f"the reference solution with the patch {scenario.bug}"
        if self.runner.folder == self.runner.root / "solution":
            return "the reference solution"
        return f"the code in {short_path(self.runner.folder)}/"

    def step(self, scenario: Scenario, line: int) -> Json:
        outcome, = self.runner.run(scenario, line)
        step = self._step(scenario, line, outcome)
        text = "\n".join(scenario.lines)
        return {**step, "live": {
            "lab": scenario.lab, "code": f"Running {self._code(scenario)}",
            "played": scenario.text_until(line),
            "positions": document.positions(scenario),
            "goal": "".join(scenario.goal[1:]), "hint": scenario.hint,
            "stuck": bool(outcome.failure or line in outcome.impossible),
            "recording": next((name for name, tour in self.tours.items()
                               if tour == text and step["alerts"]), "")}}

    def _step(self, scenario: Scenario, line: int, outcome: Outcome) -> Json:
        step = document.step(scenario, line, outcome.view)
        # A caption is true only of the run that its author intended.
        if outcome.impossible or outcome.unmet or outcome.failure \
                or outcome.violations and not scenario.bug \
                or not step["caption"]:
            step["caption"] = outcome.sentence
        return {**step, "alerts": self._alerts(scenario, line, outcome)}

    def _alerts(self, scenario: Scenario, line: int,
                outcome: Outcome) -> List[List[str]]:
        """Each has a style, a heading and a text."""
        alerts = []
        skeletons = self.runner.skeletons(scenario)
        if skeletons:
            alerts.append(["note", "Not written yet",
                           f"You have not started {', '.join(skeletons)}, "
                           "so these nodes cannot do much. This page updates "
                           "when you save a file."])
        if outcome.failure:
            alerts.append(["bad", "Failure", outcome.failure])
        reached = [one for one in outcome.violations
                   if one.rule in scenario.goal[:1]]
        if reached:
            alerts.append(["good", "Goal reached", _explained(reached[0])])
        elif outcome.violations:
            one = outcome.violations[0]
            alerts.append(["note" if scenario.goal else "bad",
                           f"Rule {one.rule} violated", _explained(one)])
        problems = {**outcome.impossible, **outcome.unmet}
        if problems and not outcome.failure:
            first = line if line in problems else min(problems)
            verdict = "does not hold" if first in outcome.unmet \
                else "was not possible"
            alerts.append(["note", f"Line {first} {verdict}",
                           f"{scenario.lines[first - 1]}: {problems[first]}"])
        return alerts

    def save(self, scenario: Scenario, line: int, name: str,
             expect: bool) -> Json:
        """Saves the moves so far. `expect` adds the nodes' present states."""
        course = self.runner.courses[scenario.lab]
        name = re.sub(r"[ -]+", "_", name.strip().lower())
        if not re.fullmatch(r"[a-z][a-z0-9_]{0,39}", name):
            raise BadScenario("A name has up to 40 letters, digits and "
                              "underscores, and starts with a letter.")
        path = own_tests.directory(self.runner.root, course.lab.folder) \
            / (name + syntax.SUFFIX)
        if path.exists() or course.find(name):
            raise BadScenario(f"A test named {name} exists already. Choose "
                              "another name.")
        text = re.sub(r"(?im)^\s*(bug|goal|hint|title|say)\s.*\n", "",
                      scenario.text_until(line))
        if expect:
            outcome, = self.runner.run(scenario, line)
            for node, facts in outcome.facts.items():
                text += " ".join([f"expect {node}", facts["role"], *(
                    f"{key}={facts[key]}" for key in ("term", "log")
                    if key in facts)]) + "\n"
        syntax.parse(text, scenario.lab)  # It may exceed a limit now.
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        flag = f" --submission {shlex.quote(short_path(self.runner.folder))}" \
            * (self.runner.folder != self.runner.root / "labs")
        return {"text": f"{short_path(path)}. Run it with: "
                        f"grader/grade {scenario.lab}/{name}{flag}"}

    def export(self, scenario: Scenario, line: int) -> Json:
        """One HTML file that needs no server and has no source code."""
        stops = document.stops(scenario)
        return {"text": document.html({
            "code": f"A recording of {self._code(scenario)}",
            "steps": [self._step(scenario, line, outcome) for line, outcome
                      in zip(stops, self.runner.run(scenario, *stops))]})}

    def debug(self, scenario: Scenario, line: int) -> Json:
        self.debugger_page = self.runner.debugger(scenario, line)
        return {"text": "debugger"}

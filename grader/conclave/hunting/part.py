"""A part of lab 12, as labs/12-hunt/parts.py lists them: to the engine it is
one test, which plays a round and gives a share of its points.

    @part("Elections: 14 wrong nodes are convicted", part="A", points=14,
          node="election", before=2)
    def election():
        \"\"\"What is hunted.\"\"\"
"""

from __future__ import annotations

import pathlib
import re
import time
from dataclasses import dataclass
from typing import Callable, Container

from ..common.failure import FAILED, PASSED
from ..course.markdown import masked, unmasked
from ..course.results import TestResult
from ..course.rule import tidy
from ..course.spec import HUNTING, SIM, Test
from ..engine.trial import Trial, blank
from . import pack, told
from .player import Bench
from .round import ENOUGH, MOST_HUNTS, SEEDS, NoHunts, Round, count

ROOT = pathlib.Path(__file__).resolve().parents[3]
OFFICIAL_SEEDS = 20   # from which right nodes have to be spared there


@dataclass(frozen=True)
class Part(Test):
    """One part: its hunts are in NAME.py, its nodes in NAME.nodes."""

    node: str = ""     # the lab whose nodes are hunted: "election"
    before: int = 0    # the lab before which it is handed out

    def find_nodes(self) -> pack.Pack:
        """Its nodes, made if need be. GraderError."""
        return pack.find(ROOT, self.name, self.node)


def part(title: str, *, part: str, points: int, node: str, before: int
         ) -> Callable[[Callable], Callable]:
    """Marks a function, whose name and docstring are the part's, unless the
    part has not been handed out yet."""

    def mark(function: Callable) -> Callable:
        if not pack.is_there(ROOT, function.__name__):
            return function
        function.conclave_test = Part(  # type: ignore[attr-defined]
            function=play,  # type: ignore[arg-type]
            name=function.__name__, title=title, part=part,
            points=points, ids=(1,), peers=(), kind=HUNTING, start=True,
            needs=(), doc=tidy(function.__doc__), worlds=(SIM,),
            seeds=MOST_HUNTS * OFFICIAL_SEEDS, node=node, before=before,
            rule="labs/12-hunt/README.md, Grading")
        return function

    return mark


def only_parts(text: str, parts: Container[str]) -> str:
    """Removes the `## Part X` sections of other parts from a Markdown page."""
    kept = unmasked(re.sub(
        r"(?ms)^## Part (\w)\b.*?(?=^## |\Z)",
        lambda found: found[0] if found[1] in parts else "", masked(text)))
    return text if kept == text else re.sub(
        r"Plan \*\*[^.]*\.", "Plan **2 to 3 hours** per part.", kept)


def play(trial: Trial) -> TestResult:
    """The round that gives points. The trial's binary is the folder with the
    student's hunts."""
    spec, result, began = trial.spec, blank(trial), time.monotonic()
    assert isinstance(spec, Part)
    nodes = spec.find_nodes()
    played = Round(
        nodes,
        Bench(trial.binary / f"{spec.name}.py", trial.proxy, trial.sandbox),
        trial.seed, max(1, trial.seeds // MOST_HUNTS) if trial.samples
        else SEEDS,
        # An instructor's copy has the hidden nodes; full points need them.
        has_hidden=trial.samples or bool(nodes.having(True, True)))
    earned = 0
    try:
        given = ROOT / pack.FOLDER / f"{spec.name}.py"
        if trial.samples and \
                given.read_bytes() == played.bench.file.read_bytes():
            raise NoHunts("the file has not been changed")
        played.play()
        counted = count(played)
        mine = counted.convicted.intersection(played.pack.having(True))
        earned = counted.points(spec.points)
        observed = (f"your hunts catch {len(mine)} of the "
                    f"{len(nodes.having(True))} public buggy nodes")
        if played.has_hidden:
            more = len(counted.convicted) - len(mine)
            observed += f" and {more} of the hidden ones"
        else:
            result = result.with_evidence(
                hint="For full points, your hunts must also catch some of the "
                "hidden nodes, which run only in official grading. For "
                f"details, run: grader/hunt {spec.name}")
        result = result.with_evidence(
            story=told.matrix(played) + told.remarks(played))
    except NoHunts as error:
        observed = f"{spec.name}.py: {error}"
    except FileNotFoundError:
        observed = f"{spec.name}.py is missing"
    result = result.with_execution(seconds=time.monotonic() - began)
    return result.with_verdict(
        status=PASSED if earned == spec.points else FAILED,
        expected=f"your hunts catch {ENOUGH} buggy nodes",
        observed=observed, earned=earned)

"""Explains what the matrix shows: each quarrel with the rule that was broken,
its frames, and the words that show it again."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Mapping, Sequence

from conclave.common.failure import GraderError
from conclave.engine import explore, sim_replay
from conclave.engine.trial import blank
from conclave.observed.frames import Frame
from conclave.observed.listing import contents

from .authors import REFERENCE
from .blame import Blame
from .meet import Meeting, Pair

MOST_TOLD = 20     # quarrels that are explained
_MOST_FRAMES = 3   # of one


@dataclass
class Quarrel:
    """One author's mistake, or two authors who are both right."""

    culprit: str          # "": the protocol leaves it open
    others: list[str]     # with whom
    pair: Pair            # that shows it
    seed: int             # in which
    failed: int           # of the pair's seeds
    seeds: int
    rule: str = ""
    expected: str = ""
    observed: str = ""
    frames: list[str] = field(default_factory=list)
    refusal: str = ""     # the first between the two, where it is open
    replay: str = ""


def all_of(met: Mapping[Pair, Meeting], blame: Blame, names: Sequence[str],
           command: str) -> list[Quarrel]:
    """One for each culprit, and one for each pair without. Those that concern
    most people come first."""
    found: list[Quarrel] = []
    for culprit in names:
        pairs = [pair for pair, who in blame.items() if culprit in who]
        if pairs:
            others = sorted({one for pair in pairs for one in pair
                             if one != culprit} or {culprit})
            found.append(_quarrel(culprit, others, _telling(
                [met[pair] for pair in pairs], culprit), command))
    open_ones = [_quarrel("", list(pair), met[pair], command)
                 for pair, who in blame.items() if not who]
    found.sort(key=lambda one: -len(one.others))
    for one in (found + open_ones)[:MOST_TOLD]:
        _explain(one, met[one.pair])
    return found + open_ones


def _telling(meetings: Sequence[Meeting], culprit: str) -> Meeting:
    """The one that shows a mistake best: a rule names the culprit in it, and
    the other nodes are the reference's."""
    return max(meetings, key=lambda one: (
        culprit in one.named(), REFERENCE in one.pair, len(one.failures)))


def _quarrel(culprit: str, others: list[str], meeting: Meeting, command: str
             ) -> Quarrel:
    shown = max(meeting.failures, key=lambda one: (
        meeting.author(one) == culprit, bool(one.frames)))
    pair = "+".join(meeting.pair)
    return Quarrel(culprit, others, meeting.pair, shown.seed,
                   len(meeting.failures), meeting.trial.seeds,
                   replay=f"{command} --replay {pair}:{shown.seed}")


def _explain(quarrel: Quarrel, meeting: Meeting) -> None:
    """Plays the seed once more, up to the first wrong event."""
    found = next(one for one in meeting.failures if one.seed == quarrel.seed)
    trial = replace(meeting.trial, seed=found.seed, seeds=1)
    result = explore.judged(trial, blank(trial), found)
    quarrel.rule = result.rule
    quarrel.expected, quarrel.observed = result.expected, result.observed
    whose = {node: meeting.pair[author]
             for node, author in enumerate(found.authors, 1)}
    try:
        seen = sim_replay.play(trial, found.seed, explore.Explorer(
            trial).schedule(found.seed), found.at_us)
    except GraderError:
        return  # what is known without it is enough
    lines = [line for line in seen.frames(found.frames) if line.number]
    proof = [line for line in lines if line.is_cited] or lines
    frames = {frame.n: frame for frame in seen.world.record.frames}
    quarrel.frames = [in_names(frames[line.number], whose)
                      for line in proof[-_MOST_FRAMES:]]
    if not quarrel.culprit:
        quarrel.refusal = _refusal(seen.world.record.frames, whose)


def in_names(frame: Frame, whose: Mapping[int, str]) -> str:
    """A frame's line with its nodes' authors."""
    ends = (f"{whose[node]}'s node {node}" if node in whose else f"node {node}"
            for node in (frame.frm, frame.to))
    return f"frame {frame.n}  {' -> '.join(ends)}  {contents(frame)}"


def _refusal(frames: Sequence[Frame], whose: Mapping[int, str]) -> str:
    """The first answer between two authors that is an error, or a no."""
    between = [(one, one.msg) for one in frames if one.type == "REPLY"
               and one.msg and whose.get(one.frm) != whose.get(one.to)]
    shown = next((one for one, msg in between if msg["outcome"]), None) or \
        next((one for one, msg in between if msg.get("success") == 0), None)
    return in_names(shown, whose) if shown else ""

"""The main events of a replay, for --outline: the test's steps, the processes,
each election, and the frames that the network dropped between two steps.

Elections are read from the frames, so they do not depend on what nodes log.
"""

from __future__ import annotations

import bisect
from collections import Counter, defaultdict
from typing import Iterable, Iterator, Sequence

from ..language.node import Node
from ..language.scene import Scene
from ..observed.frames import Frame, Method
from ..observed.history import listed
from ..common.plural import plural
from ..worlds.real_node import RealNode

_REASONS = {"cut": " on links that are cut", "loss": " at random",
            "down": " whose connection was closed"}

_Line = tuple[int, str]  # time_us, text
_Campaign = tuple[int, int]  # a node and a term


def lines(scene: Scene, nodes: Iterable[Node] = ()) -> list[str]:
    """In the format of the full trace."""
    frames = [frame for frame in scene.record.frames
              if frame.time_us <= scene.end_us]
    found = [(time_us, f"step    {text}") for time_us, text in scene.steps]
    found += [(violation.time_us,
               f"broken  {violation.rule}: {violation.observed}")
              for violation in scene.record.violations]
    found += [(time_us, f"node {node}  {how}")
              for time_us, node, how in scene.ends]
    found += [*_processes(scene, nodes), *_elections(frames),
              *_drops(frames, sorted(time_us for time_us, _ in scene.steps))]
    found.sort(key=lambda line: line[0])
    return [f"{time_us / 1e6:9.4f}  {text}" for time_us, text in found]


def _processes(scene: Scene, nodes: Iterable[Node]) -> Iterator[_Line]:
    for node in nodes:
        if not isinstance(node, RealNode):
            continue
        starts_us = [time_us for time_us, name, text in scene.record.notes
                     if name == str(node.id) and text.startswith("start ")]
        for time_us, pid in zip(starts_us, node.pids):
            yield time_us, f"node {node.id}  starts as process {pid}"


def _elections(frames: Sequence[Frame]) -> Iterator[_Line]:
    """A line for each leader, and for each other candidate. Unfinished code
    may win an election and send nothing, so no line says that one was lost."""
    began_us: dict[_Campaign, int] = {}
    led_us: dict[_Campaign, int] = {}
    votes: dict[_Campaign, list[Frame]] = defaultdict(list)
    for frame in frames:
        if frame.method not in (Method.REQUEST_VOTE, Method.APPEND_ENTRIES):
            continue
        msg = frame.msg or {}
        if frame.type == "REQUEST" and msg:
            times = began_us if frame.method == Method.REQUEST_VOTE else led_us
            times.setdefault((frame.frm, msg["term"]), frame.time_us)
        elif msg.get("granted") and frame.delivered_us:
            votes[frame.to, msg["term"]].append(frame)
    for (node, term), time_us in led_us.items():
        voters = sorted({vote.frm for vote in votes[node, term]
                         if vote.delivered_us[0] <= time_us})
        text = f", with votes from {listed('node', voters)}" if voters else ""
        yield time_us, f"node {node}  leads term {term}{text}"
    for (node, term), time_us in began_us.items():
        if (node, term) not in led_us:
            yield time_us, (f"node {node}  asks for votes in term {term}, "
                            "and sends no heartbeat in it")


def _drops(frames: Sequence[Frame], steps_us: Sequence[int]
           ) -> Iterator[_Line]:
    """Each line has the time of the last frame that it counts."""
    counts: dict[tuple[int, str], int] = Counter()
    last_us = {}
    for frame in frames:
        if frame.lost:
            key = bisect.bisect(steps_us, frame.time_us), frame.lost
            counts[key] += 1
            last_us[key] = frame.time_us
    for key, count in counts.items():
        yield last_us[key], (f"net     has dropped {plural(count, 'frame')}"
                             + _REASONS.get(key[1], ""))

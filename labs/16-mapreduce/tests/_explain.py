"""Says what became of a split, a key or a lost message, and what the workers
wait for."""

from __future__ import annotations

import math
import re
import zlib
from dataclasses import dataclass
from typing import Mapping, Sequence

from conclave import Frame, listed, method_name
from conclave.observed import waits

from ._chart import CUT_OFF, DOWN, PAUSED, Outage
from ._inputs import Job
from ._oracle import shown
from ._protocol import Work

_MAX_ATTEMPTS = 3  # that one sentence lists
_OWN_FRAME = re.compile(r"16-mapreduce/(\S+:\d+)")
_OUTAGES = {DOWN: "killed", PAUSED: "paused", CUT_OFF: "cut off"}
_VERBS = {"running": "began", "done": "finished", "cancelled": "cancelled"}


@dataclass(frozen=True)
class Fates:
    job: Job
    journal: Sequence[Work]  # of that job
    outages: Sequence[Outage]

    def _loss(self, work: Work) -> Outage | None:
        """The outage that has put this work out of reach."""
        for outage in self.outages:
            lasts = outage.symbol == DOWN or outage.ended_ms == math.inf
            if (
                outage.node == work.node
                and outage.ended_ms > work.began_ms
                and lasts
            ):
                return outage
        return None

    def _attempts(self, kind: str, item: int) -> str:
        texts = []
        for work in self.journal:
            if (work.kind, work.item) != (kind, item):
                continue
            at_ms = work.began_ms if work.state == "running" else work.ended_ms
            events = [(at_ms, f"{_VERBS[work.state]} it")]
            if loss := self._loss(work):
                events.append((loss.began_ms, f"was {_OUTAGES[loss.symbol]}"))
            story = " and ".join(
                f"{what} at {time_ms / 1000:.1f} s"
                for time_ms, what in sorted(events)
            )
            texts.append(f"node {work.node} {story}")
        if len(texts) > _MAX_ATTEMPTS:
            texts[1:-1] = [f"{len(texts) - 2} more attempts followed"]
        return "; ".join(texts) or "no worker began it"

    def of_split(self, split: int | None) -> str:
        return (
            ""
            if split is None
            else f"The map of split {split}: {self._attempts('map', split)}"
        )

    def of_key(self, key: bytes | None) -> str:
        """The journal names only the keys whose reduce takes time."""
        if key is None or not self.job.reduce_ms:
            return ""
        return (
            f"The reduce of {shown(key)}:"
            f" {self._attempts('reduce', zlib.crc32(key))}"
        )

    def of_item(self, kind: str, item: int) -> str:
        if kind == "map":
            return self.of_split(item)
        return self.of_key(
            next(
                (key for key in self.job.keys() if zlib.crc32(key) == item),
                None,
            )
        )

    def obstacle(self) -> str:
        """The earliest stage of the job that is incomplete."""
        done = [work for work in self.journal if work.state == "done"]
        maps = [work for work in done if work.kind == "map"]
        splits = set(range(len(self.job.splits)))
        if unmapped := splits - {work.item for work in maps}:
            return (
                f"Splits that are not mapped: {len(unmapped)}."
                f" {self.of_split(min(unmapped))}"
            )
        reduced = {work.item for work in done if work.kind == "reduce"}
        keys = [
            key for key in self.job.keys() if zlib.crc32(key) not in reduced
        ]
        if not keys:
            return "Every key has been reduced, but await_job has not returned"
        if lost := splits - {
            work.item for work in maps if not self._loss(work)
        }:
            return (
                f"Splits that only failed workers mapped: {len(lost)}."
                f" {self.of_split(min(lost))}"
            )
        if not self.job.reduce_ms:
            return "Every split has been mapped"
        return (
            f"Keys that are not reduced: {len(keys)}. {self.of_key(keys[0])}"
        )


def unrepeated_call(frames: Sequence[Frame], nodes: Sequence[int]) -> str:
    """Names a lost frame between these nodes, after which its caller sent no
    such request."""
    lost: dict[tuple[int, int, int], Frame] = {}
    latest: dict[tuple[int, int, int], int] = {}
    for frame in frames:
        if frame.type == "REQUEST":
            call = frame.frm, frame.to, frame.method
            latest[call] = frame.call_id
            lost.pop(call, None)
        elif frame.type == "REPLY":
            call = frame.to, frame.frm, frame.method
        else:
            continue
        if frame.lost and latest.get(call) == frame.call_id:
            lost[call] = frame
    for (caller, peer, method), frame in lost.items():
        if caller in nodes and peer in nodes:
            name = method_name(method)
            return (
                f"A {name} {frame.type.lower()} was lost (frame {frame.n}),"
                f" and node {caller} has sent node {peer} no {name} request"
                " since"
            )
    return ""


def longest_waits(by_node: Mapping[int, Sequence[str]]) -> str:
    """Takes the result of c.waits for each worker. A handler's wait comes
    last, because it usually waits for another coroutine."""
    nodes_by_text: dict[str, list[int]] = {}
    for node, lines in by_node.items():
        found = []
        for wait in filter(None, map(waits.Wait.parse, lines)):
            if frame := _OWN_FRAME.search(wait.stack):
                text = f"{wait.what}{wait.limit} at {frame[1]}"
                found.append((not wait.is_handler, wait.ms, text))
        if found:
            nodes_by_text.setdefault(max(found)[2], []).append(node)
    return ". ".join(
        f"{listed('Node', nodes)} {'wait' if nodes[1:] else 'waits'} for"
        f" {text}"
        for text, nodes in nodes_by_text.items()
    )

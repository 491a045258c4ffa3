"""Reads the nodes' states, for the picture and for `expect` lines.

It sends the commands that the demo sends, while all clocks are stopped.
"""

from __future__ import annotations

import asyncio
import copy
from typing import Any, Iterable, Sequence

from ..common.failure import Failure
from ..common.patience import SIM_TEST_LIMIT_S
from ..demo.overview import NodeReport, Overview
from ..language.client import pairs_in
from ..language.cluster import Cluster
from ..language.kv_history import kind_of
from ..observed.raft_state import NO_VOTE
from ..picture.messages import compact
from . import details
from .clients import Clients, let_tasks_run, written_value
from .labs import Profile
from .network import Network, last_index
from .scenario import Move
from .syntax import MAX_MOVES

SHOWN_ENTRIES = 12
# `expect` waits longer for a node that has no election timer.
_WAITS_MS = 0, 1, 2, 4, 8, 16, 32
_LONG_WAITS_MS = *_WAITS_MS, 64, 128, 128


class Inspector:
    def __init__(self, c: Cluster, net: Network, clients: Clients,
                 profile: Profile, is_changed: bool):
        self._is_changed = is_changed
        self._c = c
        self._net = net
        self._clients = clients
        self._profile = profile
        self._logs: dict[int, tuple[object, list[str]]] = {}

    async def _ask(self, node: int, *words: str) -> Any:
        """None if the node does not answer at once."""
        if not self._c.alive(node) or self._c.trouble.done():
            return None
        with self._c.story.quiet():
            task = asyncio.create_task(
                self._c.cmd(node, *words, timeout_s=SIM_TEST_LIMIT_S))
            await let_tasks_run()
            self._net.command("settle")
            await let_tasks_run()
        return None if task.cancel() else task.result()

    async def read_log(self, node: int) -> list[str]:
        """The commands of a node's last entries."""
        log = self._net.states[node].log
        if self._profile.has_log and self._logs.get(node, ([],))[0] != log:
            tail = await self._ask(node, "TAIL", str(SHOWN_ENTRIES))
            pairs = zip(tail[2::2], tail[3::2]) if isinstance(tail, list) \
                else ()
            self._logs[node] = log, [self._command(*pair) for pair in pairs]
        return self._logs[node][1] if node in self._logs else []

    def _command(self, term: int, data: bytes) -> str:
        if not data:  # Initial entries are empty too.
            return "no-op" if all(
                term not in log for log in self._c.spec.logs.values()) else ""
        if self._profile.has_ledger:
            return written_value(data)
        return ", ".join(one.text for one in self._profile.demo.effects(data))

    async def status(self, node: int) -> dict[str, str]:
        """A node's role, and the values of the lab's columns."""
        reply = not self._profile.has_raft and await self._ask(node, "STATUS")
        if not isinstance(reply, list):
            return {"role": str(self._net.states[node].role)}
        status = pairs_in(reply, node)
        role = status.get("role")
        values = {"role": "up" if role == "none" else role}
        for one in self._profile.columns:
            values[one.name] = status.get(one.field or one.name) \
                if not one.is_probe \
                else await self._ask(node, *self._profile.demo.probe)
        return {name: "?" if value is None or kind_of(value) else str(value)
                for name, value in values.items()}

    async def overview(self, nodes: Iterable[int]) -> Overview:
        """The lab's tables, according to these nodes."""
        demo = self._profile.demo
        written = dict.fromkeys(
            one.words[1] for one in reversed(self._clients.requests)
            if one.words[1:]
            and demo.writes.get(one.words[0], "").startswith("KEY"))
        keys = sorted(list(written)[:2])
        reports = {}
        running = list(filter(self._c.alive, nodes))
        for node in running:
            replies = [await self._ask(node, *(
                one for word in words
                for one in (keys if word == "{keys}" else [word])))
                for words in demo.overview_commands]
            state = self._net.states[node]
            if all(isinstance(one, list) for one in replies):
                reports[node] = NodeReport(
                    self._c.spec.members[node].group, state.applied or 0,
                    state.role == "leader" or not demo.leader, replies)
        # A lab's function may remember earlier reports, even of other runs.
        overview = copy.deepcopy(demo.overview)(reports)
        await details.extend(overview.panels, self._profile,
                             self._clients.requests, running, self._ask,
                             self._is_changed)
        return overview

    async def facts(self, node: int) -> dict[str, str]:
        """What `expect` can compare."""
        state = self._net.states[node]
        acked = [value for asked, value in self._clients.acked
                 if asked == node]
        facts: dict[str, object] = {
            **await self.status(node), "acked": ",".join(acked) or "none",
            "sent": next((one.label for one in reversed(self._net.held)
                          if one.frame.frm == node), "none"),
            "reply": next((kind_of(one.value) or one.reply
                           for one in reversed(self._clients.requests)
                           if one.node == node), "") or "none"}
        if self._profile.has_raft and state.role != "down":
            terms = [str(run.term) for run in state.log for _
                     in range(min(run.last - run.first + 1, MAX_MOVES))]
            facts.update(
                term=state.term, commit=state.commit, snapshot=state.base,
                vote="none" if state.vote == NO_VOTE else state.vote,
                votes=self._net.progress.votes(state.term, node)
                if state.vote == node else 0,
                log=",".join(terms) or "none", last=last_index(state))
        return {name: compact(str(value)) for name, value in facts.items()}

    async def _wrong(self, node: int, wanted: dict[str, str]) -> list[str]:
        await self._clients.collect()
        facts = await self.facts(node)
        if "shows" in wanted:
            panels = (await self.overview([node])).panels
            cells = [compact(cell) for panel in panels for row in panel.rows
                     for cell in row]
            facts["shows"] = wanted["shows"] if wanted["shows"] in cells \
                else "|".join(cells) or "none"
        return [f"{name}={facts.get(name)}" for name in wanted
                if facts.get(name) != wanted[name]]

    async def expect(self, move: Move, nodes: Sequence[int],
                     wanted: dict[str, str]) -> Failure | None:
        for node in nodes:
            is_patient = self._net.states[node].role in ("leader", "up")
            for ms in _LONG_WAITS_MS if is_patient else _WAITS_MS:
                self._net.tick_until(node, ms)
                wrong = await self._wrong(node, wanted)
                if not wrong:
                    break
            else:
                return Failure(
                    f"line {move.line}: {move.text}",
                    f"node {node} has {' '.join(wrong)}"
                    if self._c.alive(node) else f"node {node} is down",
                    node=node)
        return None

"""The running demo as a story sees it (story.py, Stage)."""

from __future__ import annotations

from typing import List

from .cluster import DemoCluster
from .commands import Commands
from .conditions import Entry, NodeState, State
from .lab import Story
from .loading import LoadProcess
from .looks import Looks
from .watch import Watch
from .words import listed


class LiveStage:
    """Reads the state of the real nodes."""

    def __init__(self, cluster: DemoCluster, watch: Watch, load: LoadProcess,
                 looks: Looks, commands: Commands):
        self._cluster = cluster
        self._watch = watch
        self._load = load
        self._looks = looks
        self._commands = commands

    def now_s(self) -> float:
        return self._cluster.pace.now_s()

    def patience_s(self) -> float:
        return self._commands.leader_limit_s

    async def leader(self) -> int:
        return await self._commands.await_leader(self.patience_s())

    def claimed_leader(self) -> int:
        return self._watch.claims()

    async def state(self) -> State:
        await self._watch.look()
        logs = {one["id"]: [Entry(index, term, text, index <= one["commit"])
                            for index, term, text in one["entries"]]
                for one in await self._looks.logs()}
        nodes = {}
        for node, health in self._watch.health.items():
            role = self._cluster.state(node)
            is_known = role == "up" and health.answers
            if role == "up":
                role = health.role if is_known else "silent"
            nodes[node] = NodeState(role, health.term,
                                    is_known and health.serves, health.told,
                                    logs.get(node, []))
        return State(nodes, self._load.facts(),
                     set(self._cluster.faults.having("cut")))

    def repairs(self, story: Story) -> List[str]:
        cluster = self._cluster
        slow = [node for node in cluster.ids
                if cluster.nodes[node].sync_delay_ms]
        down, paused = ([node for node in cluster.ids if node not in slow
                         and cluster.state(node) == state]
                        for state in ("down", "paused"))
        return [line for line, is_needed in (
            ("speed full", story.needs_full_speed and cluster.pace.slow() > 1),
            ("heal", True), (f"resume {listed(paused)}", paused),
            (f"restart {listed(down)}", down),
            (f"disk {listed(slow)} 0", slow),
            ("load 0", self._load.is_running)) if is_needed]

"""What can be done to nodes and links: the commands that break a cluster, and
those that mend it. Each is a method of Breaker and takes its words."""

from __future__ import annotations

import asyncio
from typing import Awaitable, Callable, Dict, List, Sequence

from ..common.sides import split_sides
from ..language.world import set_words
from ..observed.frames import known_messages
from ..reports.lanes import Link, links_text
from . import faults
from .cluster import DemoCluster
from .lab import LabDemo
from .watch import Watch
from .words import Refused, listed, to_number

MOST_DELAY_MS = 10_000
_MOST_WITHHELD = 8  # LINK_MAX_WITHHELD in grader/net/link.h


class Breaker:
    """Does it, and says what it did."""

    def __init__(self, lab: LabDemo, cluster: DemoCluster, watch: Watch,
                 say: Callable[[str], None]):
        self._lab = lab
        self._cluster = cluster
        self._watch = watch
        self._say = say
        self.commands: Dict[str, Callable[[List[str]], Awaitable[None]]] = {
            "kill": self._kill,
            "crash": self._kill,
            "restart": self._restart,
            "pause": self._pause,
            "resume": self._resume,
            "disk": self._disk,
            "damage": self._damage,
            "partition": self._partition,
            "isolate": self._isolate,
            "cut": self._cut,
            "slow": self._slow,
            "withhold": self._withhold,
            "heal": self._heal,
        }

    def node(self, word: str) -> int:
        """A node's id. Refused if it is none."""
        if word in ("leader", self._lab.leader):
            leader = self._watch.leader()
            if not leader or not self._lab.leader:
                raise Refused("there is no confirmed leader now; name a node"
                              if self._lab.leader else
                              "this lab has no leader; name a node")
            return leader
        if to_number(word) not in self._cluster.ids:
            raise Refused(f"'{word[:40]}' is not a node; the nodes are "
                          f"{listed(self._cluster.ids)}")
        return int(word)

    def nodes(self, words: Sequence[str], usage: str) -> List[int]:
        """Some nodes, or all."""
        if not words:
            raise Refused(usage)
        if list(words) == ["down"]:
            down = [node for node in self._cluster.ids
                    if self._cluster.state(node) == "down"]
            if not down:
                raise Refused("no node is down")
            return down
        if list(words) == ["all"]:
            return list(self._cluster.ids)
        return list(dict.fromkeys(self.node(word) for word in words))

    async def _kill(self, words: List[str]) -> None:
        await asyncio.gather(*map(
            self._kill_one, self.nodes(words, "usage: `kill 2` kills node 2")))

    async def _kill_one(self, node: int) -> None:
        if self._cluster.state(node) == "down":
            self._say(f"node {node} is already down")
            return
        self._say_ended_pause(node)
        await self._cluster.kill(node)
        # A lab's own command of that name replaces the demo's.
        cure = "only `reset`" if "RESTART" in self._lab.commands else f"`restart {node}`"
        self._say(f"node {node} is killed; {cure} starts it again")

    def _say_ended_pause(self, node: int) -> None:
        if self._cluster.state(node) == "paused":
            self._say(f"this ends node {node}'s pause")

    async def _restart(self, words: List[str]) -> None:
        nodes = self.nodes(words, "usage: `restart 2` restarts node 2")
        for node in nodes:
            self._say_ended_pause(node)
            if self._cluster.state(node) == "up":
                self._say(f"node {node} is "
                          + ("the leader" if self._lab.leader
                             and node == self._watch.leader()
                             else "running")
                          + "; the node is killed first and then restarted "
                            "from its disk")
        await asyncio.gather(*map(self._cluster.kill, nodes))
        wrong = await self._cluster.start(nodes)
        for node in nodes:
            self._say(f"node {node} failed to start: {wrong[node]}"
                      if node in wrong else f"node {node} runs again")

    async def _pause(self, words: List[str]) -> None:
        for node in self.nodes(words, "usage: `pause 1` freezes node 1"):
            if self._cluster.state(node) != "up":
                self._say(f"node {node} is already "
                          f"{self._cluster.state(node)}")
                continue
            self._cluster.pause(node)
            self._say(f"node {node} is paused; `resume {node}` resumes it")

    async def _resume(self, words: List[str]) -> None:
        for node in self.nodes(words, "usage: `resume 1` resumes node 1"):
            if self._cluster.state(node) != "paused":
                self._say(f"node {node} is not paused")
                continue
            self._cluster.resume(node)
            self._say(f"node {node} has resumed")

    async def _disk(self, words: List[str]) -> None:
        delay_ms = to_number(words[-1]) if len(words) > 1 else -1
        if not 0 <= delay_ms <= MOST_DELAY_MS:
            raise Refused("usage: `disk 2 300` restarts node 2 with disk syncs "
                          "that take 300 ms longer; 0 removes the delay")
        nodes = self.nodes(words[:-1], "")
        for node in nodes:
            self._say_replaced(node, "disk delay", self._cluster.nodes[node].sync_delay_ms,
                               delay_ms)
            self._cluster.nodes[node].sync_delay_ms = delay_ms
        await self._restart(list(map(str, nodes)))
        whose = "their" if nodes[1:] else "its"
        self._say(f"{whose} disk syncs take {delay_ms} ms longer" if delay_ms
                  else f"{whose} disk syncs have no added delay")

    def _say_replaced(self, node: int, fault: str, old_ms: int, new_ms: int) -> None:
        if old_ms and new_ms not in (0, old_ms):
            self._say(f"this ends node {node}'s {fault} of {old_ms} ms")

    async def _damage(self, words: List[str]) -> None:
        usage = ("usage: `damage 2 blue pink` replaces blue in node 2's files "
                 "by pink, which must have the same length")
        nodes = self.nodes(words[:-2], usage)
        old, new = (word.encode(errors="replace") for word in words[-2:])
        if len(old) != len(new):
            raise Refused(usage)
        for node in nodes:
            self._say_ended_pause(node)
        await asyncio.gather(*map(self._cluster.kill, nodes))
        for node in nodes:
            changed = self._cluster.damage(node, old, new)
            self._say(f"node {node} is killed, and "
                      + (f"{words[-2]} is now {words[-1]} in {', '.join(changed)}"
                         if changed else f"none of its files has {words[-2]}"))
        await self._restart(list(map(str, nodes)))

    # The network

    async def _order(self, mark: str, *orders: Sequence[object]) -> None:
        """The diagram shows `mark`."""
        self._cluster.on_network(mark, True)
        await self._cluster.order(*orders)

    async def _partition(self, words: List[str]) -> None:
        usage = "usage: `partition 1 2 | 3 4 5` separates the two sides"
        sides = [self.nodes(side, usage)
                 for side in split_sides(words) or [words]]
        if "|" not in words:
            sides.append([node for node in self._cluster.ids
                          if not any(node in side for side in sides)])
        named = [node for side in sides for node in side]
        for node in named:
            if named.count(node) > 1:
                raise Refused(f"node {node} cannot be on two sides")
        sides += [[node] for node in self._cluster.ids if node not in named]
        sides = [side for side in sides if side]
        ended = [link for link in self._cluster.faults.having("cut")
                 if any(set(link) <= set(side) for side in sides)]
        text = " | ".join(map(listed, sides))
        await self._order(f"partition {text}", ["partition", *set_words(sides)])
        if ended:
            self._say(f"this ends the cut of {links_text(ended)}")
        self._say(f"the network is partitioned: {text}; `heal` undoes it")

    async def _isolate(self, words: List[str]) -> None:
        nodes = self.nodes(words, "usage: `isolate 2` cuts node 2 off from all others")
        await self._order(f"isolate {listed(nodes)}", *(
            ["link", *link, "cut=1"] for link in self._links_of(nodes)))
        self._say(f"the network is partitioned: {faults.sides_text(self._cluster.faults)}; "
                  "`heal` undoes it")

    def _links_of(self, nodes: Sequence[int]) -> List[Link]:
        return [link for link in self._cluster.faults.links if set(link) & set(nodes)]

    async def _cut(self, words: List[str]) -> None:
        ends = [self.node(word) for word in words if word != ">"]
        if len(ends) != 2 or ends[0] == ends[1] or \
                (">" in words and words[1:2] != [">"]):
            raise Refused("usage: `cut 1 > 3` drops messages from 1 to 3; "
                          "`cut 1 3` drops them in both directions")
        one, other = ends
        if ">" in words:
            await self._order(f"cut {one} > {other}", ["link", one, other, "cut=1"])
            self._say(f"messages from {one} to {other} are dropped; `heal` "
                      "undoes it")
        else:
            await self._order(f"cut {one} {other}", ["link", one, other, "cut=1"],
                              ["link", other, one, "cut=1"])
            self._say(f"nodes {one} and {other} cannot reach each other; "
                      "`heal` undoes it")

    async def _slow(self, words: List[str]) -> None:
        usage = "usage: `slow 2 200` delays node 2's messages by 200 ms"
        if len(words) < 2 or to_number(words[-1]) < 0:
            raise Refused(usage)
        nodes, delay_ms = self.nodes(words[:-1], usage), to_number(words[-1])
        if delay_ms > MOST_DELAY_MS:
            raise Refused(f"the delay can be at most {MOST_DELAY_MS} ms")
        delays_ms = self._cluster.delays_ms
        for node in nodes:
            self._say_replaced(node, "delay", delays_ms.get(node, 0), delay_ms)
            delays_ms[node] = delay_ms
        # A link between two slow nodes has the longer delay.
        await self._order(f"slow {listed(nodes)} by {delay_ms} ms", *(
            ["link", *link, f"delay_ms={max(delays_ms.get(end, 0) for end in link)}"]
            for link in self._links_of(nodes)))
        for node in nodes:
            self._say_delay(node, delay_ms)

    def _say_delay(self, node: int, delay_ms: int) -> None:
        if not delay_ms:
            but = ", except those to slow nodes" if any(self._cluster.delays_ms.values()) else ""
            self._say(f"node {node}'s links are fast again{but}")
            return
        late = "" if not self._cluster.is_too_slow(delay_ms) else \
            (f". A round trip now exceeds the {self._cluster.timeout_ms} ms RPC timeout, "
             "so the node is effectively cut off. If the node is the leader, "
             "clients get no replies until the node steps down or you type "
             "`heal`")
        longer = f"{delay_ms} ms longer"
        if self._cluster.pace.slow() > 1:
            longer = f"longer ({delay_ms} ms at full speed)"
        self._say(f"messages to and from node {node} take {longer}{late}")

    async def _withhold(self, words: List[str]) -> None:
        known = {one.name.lower(): one
                 for one in (*known_messages(), *self._lab._messages)}
        if len(words) < 2 or words[-1].lower() not in known:
            raise Refused("usage: `withhold 2 AppendEntries` drops the messages "
                          "of one type that node 2 sends; the types are "
                          + ", ".join(one.name for one in known.values()))
        message = known[words[-1].lower()]
        nodes = self.nodes(words[:-1], "")
        orders = []
        for link in self._cluster.faults.links:
            if link[0] in nodes:
                methods = sorted({*self._cluster.faults.withheld(link), int(message)})
                if len(methods) > _MOST_WITHHELD:
                    raise Refused(f"at most {_MOST_WITHHELD} types of one node's messages can "
                                  "be dropped; `isolate` drops them all")
                orders.append(["link", *link, f"withheld={','.join(map(str, methods))}"])
        await self._order(f"withhold {listed(nodes)} {message.name}", *orders)
        for node in nodes:
            self._say(f"{message.name} messages from node {node} are dropped; "
                      "`heal` undoes it")

    async def _heal(self, words: List[str]) -> None:
        if words:
            raise Refused("`heal` takes no arguments; it repairs every link")
        if any(self._cluster.faults.now.values()):
            self._cluster.on_network("healed", False)
        self._cluster.delays_ms.clear()
        await self._cluster.order(["heal"])
        stopped = [f"{node} is {self._cluster.state(node)}"
                   for node in self._cluster.ids
                   if self._cluster.state(node) != "up"]
        self._say("all network faults are removed"
                  + (f" (node {', node '.join(stopped)})" if stopped else ""))

"""Executes a scenario's moves.

No move identifies a timer, so that any design of a node works. If a move needs
something that a node has not done yet, that node's clock runs for a while.
"""

from __future__ import annotations

import asyncio
from typing import (Any, Callable, Coroutine, Dict, List, Optional,
                    Sequence, Set, Tuple)

from ..common.failure import Failure
from ..language.cluster import Cluster
from ..observed.raft_state import NO_VOTE
from ..worlds.sim_world import SimWorld
from . import narration
from .clients import Clients, let_tasks_run
from .narration import nodes_text
from .network import (ALL_CLOCKS, NO_CLOCK, Message, Network, last_index,
                      term_at)
from .syntax import MAX_MOVES, Move, Pattern

MAX_SECONDS = 120  # of simulated time
MAX_HELD = 1000    # messages in flight
_GAP_US = 20_000   # separates the moves on the debugger's time axis
_REPLY_MS = 40     # for a node to react
_SEND_MS = 150     # for a node to send, or to retry
_TIMEOUT_MS = 700  # for a node to start an election
# `expect` waits longer for a leader, which has no election timer.
_WAITS_MS = 0, 1, 2, 4, 8, 16, 32
_LEADER_WAITS_MS = *_WAITS_MS, 64, 128, 128
_MAX_ELECTIONS = 3
_MAX_CALLS = 100   # of one goal, to each follower
_FROM_LEADER = ("AppendEntries", "InstallSnapshot")
_FROM_FOLLOWER = ("AppendReply", "SnapshotReply")


class Impossible(Exception):
    """Says why a move cannot be completed. The scenario continues."""


class Player:
    """The method of each move returns what it did, as a clause."""

    def __init__(self, c: Cluster):
        assert isinstance(c.proxy, SimWorld)
        self.c = c
        self.net = Network(c.proxy)
        self.states = self.net.states
        self.line = 0  # of the latest move
        self.stalled: Set[int] = set()
        self.sides: Sequence[Sequence[int]] = ()
        self.clients = Clients(c)
        self.impossible: Dict[int, str] = {}  # the reasons, by line
        self.unmet: Dict[int, Failure] = {}   # the failed `expect` lines
        self.delivered: List[Message] = []    # by the latest move
        self._action = "the nodes have started, and their clocks are stopped"
        self._before = self.states

    @property
    def sentence(self) -> str:
        """What the latest move did."""
        return narration.sentence(self._action, self._before, self.states)

    async def start(self) -> None:
        self.net.command("settle")
        await self._start(None)

    async def play(self, move: Move) -> None:
        if move.verb == "say":
            return
        if move.verb != "expect":
            self.net.command("tick", _GAP_US, NO_CLOCK)
        self.line = move.line
        self.c.note(f"line {move.line}: {move.text}")
        if move.verb == "expect":
            await self._expect(move, *move.args)
            return
        if self.net.world.now_us > MAX_SECONDS * 1e6 \
                or len(self.net.held) > MAX_HELD:
            raise Failure(
                "a scenario stays within its limits",
                f"line {move.line} is past the limit of {MAX_SECONDS} "
                f"simulated seconds or {MAX_HELD} messages in flight")
        self._before, self.delivered = dict(self.states), []
        try:
            with self.c.story.quiet():
                self._action = await getattr(self, "_" + move.verb)(*move.args)
        except Impossible as error:
            self._action = self.impossible[move.line] = str(error)
            self._before = self.states
            self.c.note(f"line {move.line} is not possible: {error}")
        await self.clients.collect()

    def _require_up(self, *nodes: int) -> None:
        for node in nodes:
            if not self.c.alive(node):
                raise Impossible(f"node {node} is down")

    def _leads(self, node: int) -> bool:
        return self.states[node].role == "leader"

    # Clocks

    async def _timeout(self, node: int) -> str:
        self._require_up(node)
        if self._leads(node):
            return await self._wait(node)
        term = self.states[node].term
        if not self.net.tick_until(node, _TIMEOUT_MS,
                                   lambda: self.states[node].term != term):
            raise Impossible(f"node {node} did not start an election within "
                             f"{_TIMEOUT_MS} ms")
        return f"node {node} timed out"

    async def _wait(self, node: int, ms: int = 0) -> str:
        self._require_up(node)
        if ms:
            self.net.tick_until(node, ms)
            return f"node {node}'s clock ran for {ms} ms"
        sent = len(self.net.sent)
        if not self.net.tick_until(node, _TIMEOUT_MS,
                                   lambda: len(self.net.sent) > sent):
            raise Impossible(f"node {node} sent nothing in {_TIMEOUT_MS} ms")
        return f"node {node}'s clock ran until it sent a message"

    async def _run(self, ms: int) -> str:
        self.net.command("run", 1000 * ms)
        return f"the cluster ran for {ms} ms"

    async def _step(self) -> str:
        if self.net.held:
            return await self._deliver(Pattern())
        if not self.net.tick_until(ALL_CLOCKS, _TIMEOUT_MS, lambda: (
                self.net.held or self.states != self._before)):
            raise Impossible(f"all clocks ran for {_TIMEOUT_MS} ms, but no "
                             "node changed its state or reached another")
        senders = sorted({one.frame.frm for one in self.net.held})
        if self.states != self._before:
            return "time passed"
        return f"time passed until {nodes_text(senders)} sent " + \
            " and ".join(sorted({one.kind for one in self.net.held}))

    # Messages

    def _wait_for(self, link: Tuple[int, int],
                  pattern: Pattern) -> Optional[Message]:
        is_cut = any((link[0] in side) != (link[1] in side)
                     for side in self.sides)
        if self.c.alive(link[1]) and not is_cut:
            self.net.tick_until(link[0], _SEND_MS,
                                lambda: self.net.find(link, pattern))
        return self.net.find(link, pattern)

    def _for_each(self, pattern: Pattern,
                  act: Callable[[Message], None]) -> List[Message]:
        """Acts on the selected messages, and returns them."""
        selected, missing = [], []
        if not pattern.links:
            selected = self.net.matching(pattern)
            for one in selected:
                act(one)
        for link in pattern.links:
            message = self._wait_for(link, pattern)
            if message is None:
                missing.append(link)
            else:
                selected.append(message)
                act(message)
        if missing:
            raise Impossible("no such message is in flight from node {} to "
                             "node {}".format(*missing[0]))
        return selected

    def _hand_over(self, message: Message) -> None:
        self.delivered.append(message)
        self.net.command("deliver", message.frame.n)
        if message.is_request and message.frame.to not in self.stalled:
            self.net.tick_until(message.frame.to, _REPLY_MS,
                                lambda: self.net.reply_to(message))

    def _exchange(self, request: Optional[Message]) -> None:
        if request is not None:
            self._hand_over(request)
            reply = self.net.reply_to(request)
            if request.is_request and reply is not None:
                self._hand_over(reply)

    async def _deliver(self, pattern: Pattern) -> str:
        return narration.received(self._for_each(pattern, self._hand_over))

    async def _call(self, pattern: Pattern) -> str:
        requests = self._for_each(pattern, self._exchange)
        return narration.received(
            requests if len(requests) == 1 else self.delivered)

    async def _drop(self, pattern: Pattern) -> str:
        return "the network lost " + narration.messages_text(self._for_each(
            pattern, lambda one: self.net.command("drop", one.frame.n)))

    async def _duplicate(self, pattern: Pattern) -> str:
        copied = self._for_each(
            pattern, lambda one: self.net.command("duplicate", one.frame.n))
        return "the network duplicated " + narration.messages_text(copied)

    async def _partition(self, sides: Sequence[Sequence[int]]) -> str:
        self.sides = sides
        await self.c.partition(*sides)
        self.net.command("settle")
        return "a partition separates " + " from ".join(map(nodes_text, sides))

    async def _heal(self) -> str:
        self.sides = ()
        await self.c.heal()
        self.net.command("settle")
        return "the network is whole again"

    # Goals

    async def _elect(self, node: int, voters: Sequence[int]) -> str:
        if self._leads(node):
            return f"node {node} is already a leader"
        for _ in range(_MAX_ELECTIONS):
            await self._timeout(node)
            request = Pattern((), ["RequestVote"], self.states[node].term)
            for voter in voters:
                if self.states[node].role == "candidate":
                    self._exchange(self._wait_for((node, voter), request))
            self.net.tick_until(node, _REPLY_MS,
                                lambda: self.states[node].role != "candidate")
            if self._leads(node):
                return f"node {node} timed out"
        raise Impossible(f"node {node} won none of {_MAX_ELECTIONS} elections")

    async def _replicate(self, node: int, peers: Sequence[int],
                         index: int = 0) -> str:
        index = index or last_index(self.states[node])
        term = term_at(self.states[node], index)
        if index > last_index(self.states[node]):
            raise Impossible(f"node {node} has no entry {index}")

        def has_entry(peer: int) -> bool:
            state = self.states[peer]
            return index <= max(state.base, state.commit or 0) \
                or term is not None and term_at(state, index) == term

        self._call_until(node, peers, has_entry, f"entry {index}")
        return f"node {node} replicated its log up to entry {index}"

    async def _heartbeat(self, node: int, peers: Sequence[int]) -> str:
        def knows_commit(peer: int) -> bool:
            return any(one.frame.to == peer for one in self.delivered) and (
                self.states[peer].commit or 0) >= (
                self.states[node].commit or 0)

        self._call_until(node, peers, knows_commit, "the commit index")
        return f"{nodes_text(peers)} heard from node {node}"

    def _call_until(self, node: int, peers: Sequence[int],
                    is_done: Callable[[int], bool], what: str) -> None:
        """Serves the followers in turn, so that none of them starves."""
        self._require_up(node, *peers)
        request = Pattern((), _FROM_LEADER, self.states[node].term)
        for _ in range(_MAX_CALLS):
            count = len(self.delivered)
            for one in self.net.held:
                if one.kind in _FROM_FOLLOWER and one.frame.to == node \
                        and one.frame.frm in peers:
                    self._hand_over(one)
            if not self._leads(node):
                raise Impossible(f"node {node} is not a leader")
            behind = [peer for peer in peers if not is_done(peer)]
            if not behind:
                return
            for peer in behind:
                self._exchange(self._wait_for((node, peer), request))
            if len(self.delivered) == count:
                break
        raise Impossible(f"{what} did not reach {nodes_text(behind)}")

    # Nodes and disks

    async def _start(self, node: Optional[int]) -> None:
        task = asyncio.ensure_future(self.c.start(node))
        await let_tasks_run()
        self.net.command("settle")
        for one in self.c.ids if node is None else [node]:
            self.net.tick_until(one, _TIMEOUT_MS,
                                lambda: self.states[one].role != "starting")
        await task

    async def _crash(self, node: int) -> str:
        self._require_up(node)
        await self.c.kill(node)
        await self._unstall(node)
        return f"node {node} crashed"

    async def _restart(self, node: int) -> str:
        if self.c.alive(node):
            await self._crash(node)
        await self._start(node)
        self._before[node] = self.states[node]
        return f"node {node} restarted from its disk"

    async def _stall(self, node: int) -> str:
        self._require_up(node)
        self.stalled.add(node)
        self.net.command("stall", 1, node)
        return f"node {node}'s disk is stalled, so its syncs will wait"

    async def _unstall(self, node: int) -> str:
        self.stalled.discard(node)
        self.net.command("stall", 0, node)
        return f"node {node}'s disk works again"

    async def _sync(self, node: int) -> str:
        if not self.net.held_syncs.get(node):
            raise Impossible(f"node {node} is not waiting for a sync")
        self.net.command("sync", node)
        return f"node {node} finished one sync"

    # Clients

    async def _ask(self, node: int, text: str,
                   command: Callable[..., Coroutine[Any, Any, str]],
                   *args: object) -> str:
        self._require_up(node)
        await self.clients.send(node, text, command(node, *args))
        self.net.command("settle")
        return f"a client asked node {node} to {text}"

    async def _write(self, node: int, value: str, size: int = 0) -> str:
        return await self._ask(node, f"write {value}", self.clients.write,
                               value, size)

    async def _read(self, node: int) -> str:
        return await self._ask(node, "read", self.clients.read)

    async def _snapshot(self, node: int) -> str:
        return await self._ask(node, "take a snapshot", self.clients.snapshot)

    # Expectations

    def facts(self, node: int) -> Dict[str, str]:
        """What `expect` can compare."""
        state = self.states[node]
        acked = [value for asked, value in self.clients.acked if asked == node]
        terms = [str(run.term) for run in state.log
                 for _ in range(min(run.last - run.first + 1, MAX_MOVES))]
        sent = next((narration.label(one) for one in reversed(self.net.held)
                     if one.frame.frm == node), "none")
        facts = {"role": state.role, "acked": ",".join(acked) or "none",
                 "sent": sent.replace(" ", "").replace("–", "-")}
        volatile = {} if state.role == "down" else {
            "term": state.term, "commit": state.commit, "snapshot": state.base,
            "vote": "none" if state.vote == NO_VOTE else state.vote,
            "log": ",".join(terms) or "none", "last": last_index(state)}
        return {name: str(value)
                for name, value in (*facts.items(), *volatile.items())}

    async def _expect(self, move: Move, nodes: Sequence[int],
                      wanted: Dict[str, str]) -> None:
        for node in nodes:
            for ms in _LEADER_WAITS_MS if self._leads(node) else _WAITS_MS:
                self.net.tick_until(node, ms)
                await self.clients.collect()
                facts = self.facts(node)
                wrong = [f"{name}={facts.get(name)}" for name in wanted
                         if facts.get(name) != wanted[name]]
                if not wrong:
                    break
            else:
                self.unmet[move.line] = Failure(
                    f"line {move.line}: {move.text}",
                    f"node {node} has {' '.join(wrong)}"
                    if self.c.alive(node) else f"node {node} is down",
                    node=node)
                return

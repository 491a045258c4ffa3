"""`c.log`: the commands that a test proposes, and where they were applied.

    done = await c.log.propose(1, b"x")     # one node is asked, once
    done = await c.log.commit(b"y")         # the leader is found; retried
    await c.log.all_applied()               # on all nodes what was answered OK

Every command that a test proposes differs from all others in its first bytes,
so that an applied entry tells which proposal it is. What became of each is
kept, and all_applied holds all nodes to all of it: an answer [index, term] is a
promise that the command takes effect there, once, on every node.
"""

from __future__ import annotations

import asyncio
import itertools
from dataclasses import dataclass
from typing import (TYPE_CHECKING, Any, Dict, Iterable, List, Optional,
                    Sequence, Set, Tuple)

from ..common import difference
from ..common.failure import Failure, GraderError
from ..common.patience import (COMMAND_LIMIT_S, POLL_S, PROGRESS_LIMIT_S,
                               Patience)
from ..common.resp import RespError
from ..observed.record import APPLY, HEAD_BYTES, START, Act
from .client import describe_reply

if TYPE_CHECKING:
    from .cluster import Cluster

_ANSWERS = "handout/apps/ledger/ledger_app.c, PROPOSE"
_ONCE = ("State Machine Safety (Raft paper, Figure 3; Figure 2, Rules for "
         "Servers, All Servers 1)")
_PROMISE = "Leader Completeness (Raft paper, Figure 3)"
_NOT_TAKEN = ("MOVED", "CLUSTERDOWN", "BUSY")
_SHOWN_BYTES = 24


@dataclass
class Proposal:
    """A command that was proposed, and what became of it."""

    data: bytes        # the command
    node: int          # who was asked
    outcome: str = ""  # OK, MOVED, CLUSTERDOWN, LOST, BUSY; GONE: the node was
                       # killed first; "": there is no answer yet
    index: int = 0     # of its entry, when OK
    term: int = 0      # of its entry, when OK
    text: str = ""     # the error's words

    @property
    def ok(self) -> bool:
        """Whether the node has said that it is committed."""
        return self.outcome == "OK"

    @property
    def shown(self) -> str:
        """The command, for people."""
        return name_of(self.data)


def name_of(data: bytes) -> str:
    """A command for people."""
    text = data[:_SHOWN_BYTES].decode(errors="replace")
    return f"'{text}'" + ("..." if len(data) > _SHOWN_BYTES else "")


def _limit(within_ms: Optional[int]) -> List[str]:
    """The word that says when a client gives up, if it does."""
    return [] if within_ms is None else [str(within_ms)]


class Log:
    """The replicated log of a cluster, as clients and hosts see it."""

    def __init__(self, c: "Cluster") -> None:
        self._c = c
        self.proposals: List[Proposal] = []  # all of the test, in order
        self._proposed: Set[bytes] = set()   # their commands
        self._found = 0                      # who led when we last knew

    async def propose(self, node: int, data: bytes,
                      timeout_s: Optional[float] = None,
                      within_ms: Optional[int] = None) -> Proposal:
        """One PROPOSE to one node, and what it answers. The client may give up
        after a time: LOST."""
        if data in self._proposed:
            raise GraderError(f"the test proposes {name_of(data)} twice")
        self._proposed.add(data)
        made = Proposal(data, node)
        self.proposals.append(made)
        reply = await self._ask(made, timeout_s, "PROPOSE", data,
                                *_limit(within_ms))
        if isinstance(reply, list) and len(reply) == 2 \
                and all(isinstance(one, int) and one > 0 for one in reply):
            made.outcome = "OK"
            made.index, made.term = reply
        elif not made.outcome:
            raise Failure(
                "PROPOSE returns [index, term], MOVED, CLUSTERDOWN, LOST or BUSY",
                f"node {node} returned {describe_reply(reply)}",
                rule=_ANSWERS, node=node)
        return made

    async def confirm(self, node: int, timeout_s: Optional[float] = None,
                      within_ms: Optional[int] = None) -> str:
        """One CONFIRM to one node: OK, or why it is not known to lead."""
        made = Proposal(b"", node)
        reply = await self._ask(made, timeout_s, "CONFIRM",
                                *_limit(within_ms))
        if reply == b"OK" or reply == "OK":
            return "OK"
        if not made.outcome:
            raise Failure(
                "CONFIRM returns OK, MOVED, CLUSTERDOWN or LOST",
                f"node {node} returned {describe_reply(reply)}",
                rule=_ANSWERS, node=node)
        return made.outcome

    async def _ask(self, made: Proposal,
                   timeout_s: Optional[float], *words: Any) -> Any:
        """A command whose errors are outcomes; so is the node's death."""
        life = self._c.node(made.node).process
        try:
            reply = await self._c.cmd(made.node, *words,
                                      timeout_s=timeout_s or COMMAND_LIMIT_S)
        except Failure:
            if life is None or not life.ending:
                raise
            made.outcome = "GONE"
            return None
        if isinstance(reply, RespError):
            made.text = str(reply)
            word = made.text.split(" ", 1)[0]
            made.outcome = word if word in (*_NOT_TAKEN, "LOST") else ""
        return reply

    async def commit(self, data: bytes,
                     among: Optional[Sequence[int]] = None,
                     limit_s: Optional[float] = None) -> Proposal:
        """Proposes to whoever leads (among these nodes), as often as it takes.
        A second attempt is another command: its name begins with 2/, in
        front, because what was applied is known by its first bytes."""
        members = list(among if among is not None else self._c.nodes)
        patience = Patience(limit_s or PROGRESS_LIMIT_S)
        attempt = data
        tries = 1
        with self._c.story.quiet():
            while True:
                node = self._likely(members, tries)
                if node is not None:
                    made = await self.propose(node, attempt,
                                              patience.limit_s + 5)
                    if made.ok:
                        break
                    tries += 1
                    attempt = b"%d/" % tries + data
                    self._follow(made, members)
                if patience.over():
                    raise self._never_committed(data, tries, patience)
                await asyncio.sleep(POLL_S)
        self._found = made.node
        self._c.note(f"node {made.node} commits {made.shown} at index "
                     f"{made.index}, term {made.term}")
        return made

    def _likely(self, members: List[int], tries: int) -> Optional[int]:
        """Whom to ask: who led last, or else one after the other."""
        up = [node for node in members if self._c.alive(node)
              and self._c.node(node).serves
              and not self._c.node(node).process.paused]
        if self._found in up:
            return self._found
        return up[tries % len(up)] if up else None

    def _follow(self, made: Proposal, members: List[int]) -> None:
        """Learns from a refusal where to ask next."""
        self._found = 0
        if made.outcome == "MOVED":
            address = made.text.split(" ")[-1]
            self._found = next((one for one in members if one != made.node
                                and self._c.address(one) == address), 0)

    def _never_committed(self, data: bytes, tries: int, patience: Patience
                         ) -> Failure:
        last = self.proposals[-1] if self.proposals else None
        said = (f"; the last reply, from node {last.node}, was "
                f"{last.text or last.outcome}") \
            if last else ""
        return Failure(f"command {name_of(data)} is committed",
                       "no node committed the command in "
                       f"{patience.limit_s:g} s and {tries - 1} "
                       f"attempts{said}", rule=_PROMISE)

    # What nodes have applied

    def acts(self, node: int) -> List[Act]:
        """What a node's host has recorded, all lives, each begun by a START."""
        return self._c.proxy.acts_of(node)

    def applied(self, node: int) -> List[Act]:
        """The entries that a node has applied since its latest start."""
        return [act for act in self._since_start(node) if act.kind == APPLY][::-1]

    def _since_start(self, node: int) -> Iterable[Act]:
        """A node's host events since its latest start, the newest first."""
        return itertools.takewhile(lambda act: act.kind != START,
                                   reversed(self.acts(node)))

    def reached(self, node: int) -> int:
        """The last entry that a node has applied or restored since its latest
        start. Its last act does not say so: a snapshot is recorded when it is
        whole, and later entries may have been applied by then."""
        return max((act.index for act in self._since_start(node)), default=0)

    async def all_applied(self, nodes: Optional[Iterable[int]] = None,
                          limit_s: Optional[float] = None) -> None:
        """Waits until these nodes (all that run) have everything that was
        answered OK, and checks all that was ever applied."""
        chosen = list(nodes if nodes is not None else
                      [one for one in self._c.nodes if self._c.alive(one)])
        top = max((one for one in self.proposals if one.ok),
                  key=lambda one: one.index, default=None)
        if top is not None:
            patience = Patience(limit_s or PROGRESS_LIMIT_S)
            while True:
                late = [node for node in chosen
                        if self.reached(node) < top.index]
                if not late or patience.over():
                    break
                await asyncio.sleep(POLL_S)
            if late:
                failure = Failure(
                    f"node {late[0]} applies all entries up to {top.shown}, "
                    f"which node {top.node} reported as committed at index "
                    f"{top.index}",
                    f"after {patience.limit_s:g} s, the node has applied only "
                    f"{self.reached(late[0])} entries",
                    rule=_PROMISE, node=late[0])
                failure.subject = "entry", self.reached(late[0]) + 1
                raise failure
        self.check_applied()
        self._c.note(f"nodes {chosen} have applied every acknowledged command")

    def commands(self) -> List[bytes]:
        """The commands that take effect, in the order of the log: what was
        promised, and what was not, since its leader was deposed or killed
        first, but was seen to be applied all the same."""
        book = {one.index: one.data for one in self.proposals if one.ok}
        unknown = {(one.data[:HEAD_BYTES], len(one.data)): one.data
                   for one in self.proposals
                   if one.outcome in ("", "LOST", "GONE")}
        for node in self._c.nodes:
            for act in self.acts(node):
                data = unknown.get((act.head, act.size))
                if act.kind == APPLY and data is not None:
                    book.setdefault(act.index, data)
        return [book[index] for index in sorted(book)]

    def check_applied(self) -> None:
        """Holds what was applied until now, on all nodes and in all lives, to
        what was promised. (That it is the same everywhere, and in order, is
        judged in every test: grader/rules/machine.c.)"""
        book: Dict[int, Tuple[int, Act]] = {}
        for node in self._c.nodes:
            for act in self.acts(node):
                if act.kind == APPLY:
                    book.setdefault(act.index, (node, act))
        where: Dict[Tuple[bytes, int], List[int]] = {}
        for index, (_, act) in book.items():
            where.setdefault((act.head, act.size), []).append(index)
        for made in self.proposals:
            _check_fate(made, book, where)


def _check_fate(made: Proposal, book: Dict[int, Tuple[int, Act]],
                where: Dict[Tuple[bytes, int], List[int]]) -> None:
    """What became of a proposal is what its proposer was told."""
    found = where.get((made.data[:HEAD_BYTES], len(made.data)), [])
    if len(found) > 1:
        raise Failure(f"command {made.shown} was proposed once, so it is applied "
                      "at most once",
                      f"the command was applied at indexes {found[0]} and "
                      f"{found[1]}",
                      rule=_ONCE, violates="applied-once")
    if found and made.outcome in _NOT_TAKEN:
        raise Failure(
            f"command {made.shown} is never applied, because node "
            f"{made.node} rejected it with {made.outcome}",
            f"the command was applied at index {found[0]}",
            rule=_ANSWERS, violates="refusal-true")
    if made.ok and made.index in book:
        _, act = book[made.index]
        if found != [made.index] or act.term != made.term:
            raise Failure(
                f"command {made.shown} is applied at index {made.index} with "
                f"term {made.term}, where node {made.node} reported it as "
                "committed",
                f"the entry applied at index {made.index} was "
                f"{name_of(act.head) if act.size else 'a no-op'} of "
                f"term {act.term}"
                + (difference.of_bytes(made.data, act.head, act.size) if act.size else ""),
                rule=_PROMISE, node=made.node, violates="seen-commit")

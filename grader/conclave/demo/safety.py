"""Notices the first broken safety rule, for the demo's red line.

The grader's checks see the proxy's frames and the nodes' acts. The prompt and
the load compare their reads with their acknowledged writes. Any other client
may write the same keys, so a key is checked only while the applied entries
show no other write to it.
"""

from __future__ import annotations

import os
import shlex
import time
from dataclasses import dataclass, field
from typing import Any, Callable, Iterable, Sequence

from ..common.resp import RespError
from ..course.spec import Lab
from ..observed import acts
from ..observed.leaders import LeaderChecks
from ..observed.running import ActsFile, RunningChecks
from ..observed.frames import Frame, Method
from ..observed.record import APPLY, Act, Violation
from .client import Request
from .cluster import DemoCluster, group_of
from .lab import Effect, LabDemo
from .load import PREFIX
from .words import shown

_MAX_KEYS = 100  # whose typed writes are remembered
_MAX_UNSEEN = 100  # entries in a row that the shortening of a file may hide
_MAX_TEXT = 40  # characters of a command or a value
# The labs whose code can break a rule. For other rules, it is every lab.
_OF_VOTES = "election", "persistence", "membership"
_SUSPECTS = {
    "election-safety": _OF_VOTES,
    "vote-once": _OF_VOTES,
    "vote-quorum": ("election", "membership"),
    "leader-completeness": (*_OF_VOTES, "replication"),
    "apply-order": ("replication", "persistence"),
    "state-machine-safety": (*_OF_VOTES, "replication"),
}
_READ_RULE = "a read returns the latest acknowledged write"


@dataclass(eq=False)
class Write:
    """A typed one."""

    words: list[str]
    # The writes of each entry that may have written its key while it was in
    # flight. The first `earlier` ones preceded any attempt that took effect.
    entries: list[list[Effect] | None] = field(default_factory=list)
    earlier: int = 0
    value: bytes | None = None  # that it left
    may_expire: bool = False  # it has kept any expiry time of its key


def _may_write(writes: Iterable[Effect] | None, key: str) -> bool:
    return writes is None or any(
        not write.keys or key in write.keys for write in writes
    )


class TypedWrites:
    """What the prompt knows about the keys that it wrote."""

    def __init__(self) -> None:
        self.latest: dict[str, Write] = {}
        self.in_flight: list[Write] = []
        # All writes in the log; None once some are unknown.
        self._known: set[Effect] | None = set()

    def begin(self, words: list[str]) -> Write:
        key = words[1]
        if key in self.latest:
            may_expire = self.latest[key].may_expire
        else:
            may_expire = _may_write(self._known, key)
        self.in_flight.append(Write(words, may_expire=may_expire))
        return self.in_flight[-1]

    def applied(self, writes: list[Effect] | None) -> None:
        """Takes an entry's writing commands; None if they are unknown."""
        for key in list(self.latest):
            if _may_write(writes, key):
                del self.latest[key]
        for write in self.in_flight:
            if _may_write(writes, write.words[1]):
                write.entries.append(writes)
        known = self._known
        if writes is None or known is None or len(known) > _MAX_KEYS:
            self._known = None
        else:
            known.update(writes)

    def end(self, write: Write, reply: Any) -> None:
        self.in_flight.remove(write)
        name, key, *rest = write.words
        if name.upper() == "SET" and len(rest) == 1 and reply == b"OK":
            write.value, write.may_expire = rest[0].encode(), False
        elif name.upper() in ("INCR", "INCRBY") and isinstance(reply, int):
            write.value = b"%d" % reply
            write.may_expire |= any(  # unless it is a copy of this increment
                writes is None or writes != write.entries[-1]
                for writes in write.entries[: write.earlier]
            )
        elif name.upper() == "DEL" and isinstance(reply, int):
            write.may_expire = False
        else:
            return
        # Any second entry may have come after its own.
        if len(write.entries) - write.earlier <= 1:
            self.latest[key] = write
        if len(self.latest) > _MAX_KEYS:
            del self.latest[next(iter(self.latest))]


class Safety:
    def __init__(
        self,
        lab: Lab,
        demo: LabDemo,
        cluster: DemoCluster,
        on_alarm: Callable[[str], None],
        own_labs: Callable[[int], Sequence[str]] = lambda node: (),
    ):
        self.alarm = ""
        self.is_load_disturbed = False  # another client may have its keys
        self._stages = [name for name in lab.stages if name != "rpc"]
        self._demo = demo
        self._cluster = cluster
        self._on_alarm = on_alarm
        self._own_labs = own_labs  # that are not the reference solution's
        self._groups = {
            node: group_of(node, demo.group_size) for node in cluster.ids
        }
        self._typed = TypedWrites()
        self._checks_prompt = "kv" in lab.stages
        self._begin()

    def forget(self) -> None:
        """The nodes have lost all their data."""
        self._typed.applied(None)
        self._begin()

    def _begin(self) -> None:
        cluster = self._cluster
        self._checks = RunningChecks(self._groups)
        self._leaders = {
            group: self._leader_checks(group)
            for group in self._groups.values()
        }
        self._files = {
            node: ActsFile(cluster.folder.path / f"node-{node}" / acts.FILE)
            for node in cluster.ids
            if "election" in self._stages
        }
        self._highest = dict.fromkeys(self._groups.values(), 0)  # applied

    def _leader_checks(self, group: int) -> LeaderChecks:
        folder = self._cluster.folder
        voters = {
            node
            for node in self._cluster.ids[: folder.nodes - folder.spares]
            if self._groups[node] == group
        }
        can_change = self._demo.voters_in is not None
        is_known = can_change or "membership" not in self._stages
        return LeaderChecks(voters if is_known else None, can_change)

    def take_frame(self, frame: Frame) -> None:
        group = self._groups[frame.frm]
        if self._files and group == self._groups[frame.to]:
            self.report(self._checks.check_frame(frame))
            if self._sees_elections():
                self.report(self._leaders[group].check_frame(frame))

    def _sees_elections(self) -> bool:
        record = self._cluster.proxy.record
        return record.has_every_frame(Method.REQUEST_VOTE)

    async def take_commits(self, take_frames: Callable[[], None]) -> None:
        """Checks the leaders against the entries that are applied by now."""
        self.take_acts()
        applied = [
            (checks, checks.last_applied) for checks in self._leaders.values()
        ]
        is_settled = await self._cluster.settle()
        take_frames()
        for checks, entry in applied:
            if entry and is_settled and self._sees_elections():
                self.report(checks.check_commit(*entry))

    def take_acts(self) -> None:
        """Afterwards, the entries behind every reply so far have been seen."""
        for node, file in self._files.items():
            done = file.read()
            self.report(self._checks.check_acts(node, done))
            for act in done:
                if act.kind == APPLY:
                    self._take_entry(node, act)
            process = self._cluster.nodes[node].process
            if process and process.ready.done() and file.shorten():
                self._checks.skip_acts(node)
                self._typed.applied(None)

    def _take_entry(self, node: int, act: Act) -> None:
        group, voters_in = self._groups[node], self._demo.voters_in
        unseen = act.index - self._highest[group] - 1
        if unseen < 0:
            return
        self._highest[group] = act.index
        named = voters_in(act.head) if voters_in else None
        self._leaders[group].take_entry(node, act, named)
        if unseen:
            self._typed.applied(None)
        if unseen <= _MAX_UNSEEN and (
            not act.size or self._demo.keeps_keys(act.head, act.size)
        ):
            return
        is_near = unseen <= _MAX_UNSEEN
        commands = self._demo.effects(act.head) if is_near else []
        is_known = act.size == len(act.head) and all(
            command.key or command.is_harmless for command in commands
        )
        writes = [command for command in commands if command.key]
        self._typed.applied(writes if commands and is_known else None)
        # The load's own entries start with a read.
        if not commands or commands[0].key and any(
            PREFIX in key for key in commands[0].keys
        ):
            self.is_load_disturbed = True

    def begin_load(self) -> None:
        self.take_acts()
        self.is_load_disturbed = False

    def take_loss(self, loss: str) -> None:
        """Takes the load's evidence. Other labs' stores may lose writes."""
        if loss and {"kv", "register"} & set(self._stages):
            self.take_acts()
            if not self.is_load_disturbed:
                self.report([Violation(0, 1, "", _READ_RULE, f"key {loss}")])

    def follow(self, request: Request) -> Callable[[Any], None]:
        """Call this before a typed command is sent. Pass the reply, or an
        error if there is none, to the function that it returns."""
        words = list(request.words)
        name, key = words[0].upper(), "".join(words[1:2])
        self.take_acts()
        if name == "READONLY":  # Such a connection asks for stale reads.
            self._checks_prompt = False
        if name not in self._demo.reads and (
            PREFIX in " ".join(words) or name.startswith("FLUSH")
        ):
            self.is_load_disturbed = True
        is_write = name in self._demo.writes and words[1:]
        write = self._typed.begin(words) if is_write else None
        written = self._typed.latest.get(key)

        def restart() -> None:
            # A group logs even a write that it refuses, as after a shard move.
            self.take_acts()
            if write:
                write.earlier = len(write.entries)

        def finish(reply: Any) -> None:
            node = request.node
            self.take_acts()
            if write:
                self._typed.end(write, reply)
            elif (
                self._checks_prompt
                and name == "GET"
                and written
                and written is self._typed.latest.get(key)
                and not isinstance(reply, RespError)
                and reply not in (written.value, b"QUEUED")
                and not (reply is None and written.may_expire)
            ):
                seen = (
                    f"`{shlex.join(words)[:_MAX_TEXT]}` at node {node} "
                    f"returned {shown(reply)[:_MAX_TEXT]} after "
                    f"`{shlex.join(written.words)[:_MAX_TEXT]}` was "
                    "acknowledged"
                )
                self.report([Violation(0, node, "", _READ_RULE, seen)])

        request._on_fresh_attempt = restart
        return finish

    def report(self, violations: Iterable[Violation]) -> None:
        # Correct code may take a damaged last record for a torn one.
        for violation in violations:
            if not self.alarm and not self._cluster.is_damaged:
                seen = violation.observed
                self.alarm = (
                    f"{seen[:1].upper()}{seen[1:]}. "
                    f"Safety rule broken at {time.strftime('%H:%M:%S')} "
                    f"(required: {violation.expected}). "
                    f"To find the bug, run `{self._grade(violation)}`."
                )
                self._on_alarm(self.alarm)

    def _grade(self, violation: Violation) -> str:
        suspects = _SUSPECTS.get(violation.rule, self._stages)
        labs = [name for name in self._stages if name in suspects]
        own = [name for name in labs if name in self._own_labs(violation.node)]
        return self.grade_command(own or labs, violation.node)

    def grade_command(self, labs: Iterable[str], node: int = 1) -> str:
        """The command that grades the code of a node."""
        words = ["grader/grade", *labs]
        authors = self._cluster.folder.authors
        author = authors[(node - 1) % len(authors)]
        path = os.path.relpath(author)
        if path != "labs":
            words += ["--submission", min(path, author, key=len)]
        return shlex.join(words)

"""Conditions on the cluster's real state, for the steps of a story (lab.py).

A step's sentence is shown only once its conditions hold. Nodes are named as in
the step's line: "leader", "a", "new", or by an id such as "4". Several nodes
are separated by spaces. If a condition does not hold, the story reports the
part of the state that the condition examines; for a plain function, the roles.
A text such as "colour = blue" matches only log entries of the current story.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Callable, Mapping, Sequence

from ..common.resp import RespError
from . import observations as seen
from .overview import Overview

if TYPE_CHECKING:
    from .client import Request


@dataclass(frozen=True)
class Entry:
    """One entry near the end of a node's log."""

    index: int
    term: int
    text: str                  # "colour = blue"; "" for a no-op
    is_committed: bool         # as far as this node knows


@dataclass
class NodeState:
    """What a node reported last."""

    role: str                  # or "down", "paused", "silent"
    term: int = 0
    serves: bool = False       # it is a confirmed leader, or needs none
    columns: Mapping[str, Any] = field(default_factory=dict)
    log: list[Entry] = field(default_factory=list)  # its last known entries
    replies: Sequence[Any] = ()  # to `LabDemo.overview_commands`
    has_crashed: bool = False    # it has exited by itself


@dataclass
class State:
    """The cluster, and what the current step has printed."""

    nodes: dict[int, NodeState]
    load: Mapping[str, Any] = field(default_factory=dict)  # load.py's facts
    cut: set[tuple[int, int]] = field(default_factory=set)  # (from, to)
    output: str = ""
    names: Mapping[str, int] = field(default_factory=dict)
    overview: Overview = field(default_factory=Overview)
    # The part of the output that nodes have sent, with the command of each.
    replies: Sequence[tuple[str, str]] = ()
    values: Sequence[Any] = ()        # those replies, as RESP decodes them
    requests: Sequence[Request] = ()  # the latest, including the viewer's
    was_load_intact: bool = False     # it has read all its writes back

    def ids(self, names: str) -> list[int]:
        """The nodes that are named; all of them for "all"."""
        if names == "all":
            return list(self.nodes)
        return [int(name) if name.isdigit() else self.names[name]
                for name in names.split()]

    def of(self, names: str) -> list[NodeState]:
        return [self.nodes[node] for node in self.ids(names)]


Condition = Callable[[State], bool]


@dataclass(frozen=True)
class _Observing:
    observe: Callable[[State], str]  # says what was observed instead
    holds: Condition

    def __call__(self, state: State) -> bool:
        return self.holds(state)


def shown_in_tables(holds: Condition) -> Condition:
    """Marks a condition whose facts are in `LabDemo.overview`'s tables."""
    return _Observing(seen.tables, holds)


def observed_as(describe: Callable[[State], str],
                holds: Condition) -> Condition:
    """A condition that describes the state itself, if it does not hold."""
    return _Observing(describe, holds)


def replied(wanted: Any, times: int = 1) -> Condition:
    """So many of the step's commands got this reply, such as b"OK" or [1, 2],
    or one that the function `wanted` accepts."""
    accepts = wanted if callable(wanted) else lambda reply: reply == wanted
    return _Observing(
        seen.output, lambda state: sum(map(accepts, state.values)) >= times)


def not_replied(wanted: Any) -> Condition:
    return _Observing(seen.output, lambda state: not replied(wanted)(state))


def failed_with(code: str) -> Condition:
    return replied(lambda reply: isinstance(reply, RespError)
                   and reply.split(" ")[0] == code)


def is_value(reply: Any) -> bool:
    """Whether a read got a value, or learned that there is none."""
    return reply is None or isinstance(reply, bytes) and reply != b"OK"


def reads(value: str) -> Condition:
    """The step has read this value, and never another one."""
    return _Observing(seen.output, lambda state: set(
        filter(is_value, state.values)) == {value.encode()})


def refuses_read(name: str) -> Condition:
    """The latest request to this node has failed."""
    def holds(state: State) -> bool:
        asked = [one for one in state.requests if one.node in state.ids(name)]
        return any(one.outcome and not one.has_succeeded for one in asked[-1:])
    return _Observing(seen.output, holds)


def answered_by(key: str, names: str) -> Condition:
    """One of these nodes got the latest request for a key."""
    def holds(state: State) -> bool:
        nodes = [one.node for one in state.requests if key in one.words]
        return bool(nodes) and nodes[-1] in state.ids(names)
    return _Observing(seen.output, holds)


def load_was_intact() -> Condition:
    """The load has ended, and has read every acknowledged write back."""
    return _Observing(seen.output, lambda state: state.was_load_intact)


def role(names: str, *roles: str) -> Condition:
    """Each of the nodes has one of the roles."""
    return lambda state: all(one.role in roles for one in state.of(names))


def serves(names: str) -> Condition:
    return lambda state: all(one.serves for one in state.of(names))


def nobody_serves(state: State) -> bool:
    return not any(one.serves for one in state.nodes.values())


def among(name: str, names: str) -> Condition:
    return lambda state: state.ids(name)[0] in state.ids(names)


def later_term(name: str, than: str) -> Condition:
    """A node's term is higher than that of a name such as "first_term"."""
    return lambda state: state.of(name)[0].term > state.names[than]


def same_term(names: str) -> Condition:
    return lambda state: len({one.term for one in state.of(names)}) == 1


def parted(names: str) -> Condition:
    """No message passes between these nodes and the others."""
    def holds(state: State) -> bool:
        side = state.ids(names)
        return all({(one, other), (other, one)} <= state.cut for one in side
                   for other in state.nodes if other not in side)
    return holds


def logs_match(names: str) -> Condition:
    """The nodes' logs agree, and end with the same committed entry."""
    def holds(state: State) -> bool:
        ends = {one.log[-1] if one.log else None for one in state.of(names)}
        end = ends.pop()
        terms = {(entry.index, entry.term) for one in state.of(names)
                 for entry in one.log}
        return not ends and end is not None and end.is_committed and \
            len(terms) == len(dict(terms))
    return _Observing(seen.logs, holds)


def uncommitted(text: str, names: str) -> Condition:
    """Exactly these nodes hold an uncommitted entry with the text."""
    return _Observing(seen.logs, lambda state: set(state.ids(names)) == {
        node for node, one in state.nodes.items()
        if any(entry.text == text and not entry.is_committed
               for entry in one.log)})


def committed(text: str, names: str) -> Condition:
    """Each of the nodes holds a committed entry with the text."""
    return _Observing(seen.logs, lambda state: all(
        any(entry.text == text and entry.is_committed for entry in one.log)
        for one in state.of(names)))


def on_majority(text: str) -> Condition:
    """More than half of the nodes hold an entry with the text."""
    return _Observing(seen.logs, lambda state: len(state.nodes) < 2 * sum(
        any(entry.text == text for entry in node.log)
        for node in state.nodes.values()))


def group_has_shards(group: int, count: int) -> Condition:
    return shown_in_tables(lambda state: any(
        one.serves and one.columns.get("group") == group
        and one.columns.get("shards") == count
        for one in state.nodes.values()))


def write_latency(least_ms: float, most_ms: float) -> Condition:
    """The load's writes succeed, with a median latency in this range."""
    return _Observing(seen.load, lambda state: (
        bool(state.load.get("ops"))
        and least_ms <= state.load["p50_ms"] < most_ms))

"""Describes parts of the cluster's state, for a scenario that has to stop."""

from __future__ import annotations

from typing import TYPE_CHECKING, Callable

from .words import listed

if TYPE_CHECKING:
    from .conditions import NodeState, State

_MAX_REPLIES = 4  # of a step


def _by_node(state: State, describe: Callable[[NodeState], str]) -> str:
    """Groups the nodes that have the same description."""
    groups: dict[str, list[int]] = {}
    for number, node in state.nodes.items():
        groups.setdefault(describe(node), []).append(number)
    return "; ".join(
        f"{'nodes' if nodes[1:] else 'node'} {listed(nodes)}: {text}"
        for text, nodes in groups.items()
    )


def roles(state: State) -> str:
    def describe(node: NodeState) -> str:
        if node.role in ("down", "paused", "silent"):
            return "crashed" if node.has_crashed else node.role
        values = [f"{name} {value}" for name, value in node.columns.items()]
        return ", ".join([node.role, *values[:2]])

    return _by_node(state, describe)


def logs(state: State) -> str:
    def describe(node: NodeState) -> str:
        if not node.log:
            return "no entry"
        last = node.log[-1]
        return (
            f"the last entry is {last.index} of term {last.term} "
            f"({last.text or 'no-op'}, "
            f"{'committed' if last.is_committed else 'uncommitted'})"
        )

    return _by_node(state, describe)


def output(state: State) -> str:
    replies = dict.fromkeys(
        f"`{line}` gave: {text}" for line, text in state.replies
    )
    text = "; ".join(list(replies)[-_MAX_REPLIES:]) or state.output
    return " ".join(text.split()) or "no reply"


def tables(state: State) -> str:
    """The lab's own tables; see `LabDemo.overview`."""
    rows = [
        ", ".join(f"{name} {cell}" for name, cell in zip(panel.header, row)
                  if cell)
        for panel in state.overview.panels
        for row in panel.rows
    ]
    return "; ".join(rows) or roles(state)


def load(state: State) -> str:
    if not state.load.get("ops"):
        return "no write was acknowledged"
    return f"a median latency of {state.load['p50_ms']} ms"

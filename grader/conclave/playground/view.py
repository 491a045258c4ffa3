"""What the playground shows of a cluster, as data that JSON can hold."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, List, Optional, Sequence, TypedDict

from ..scenarios import narration

if TYPE_CHECKING:
    from ..scenarios.player import Player


class NodeView(TypedDict):
    id: int
    role: str
    term: Optional[int]
    vote: Optional[int]
    commit: int
    base: int                     # the last index of its snapshot
    log: Sequence[Sequence[int]]  # runs: first index, last index and term
    syncs: Optional[int]          # that wait; None unless the disk is stalled


class MessageView(TypedDict):
    link: Sequence[int]
    name: str  # selects it in a move
    kind: str
    label: str
    fields: str
    late: bool


class View(TypedDict):
    nodes: List[NodeView]
    messages: List[MessageView]  # oldest first
    delivered: List[str]         # the links that the latest move used
    sides: Sequence[Sequence[int]]
    clients: Sequence[Sequence[str]]  # request and reply


def view_of(player: Player) -> View:
    net = player.net
    messages = []
    seen: Counter[str] = Counter()
    for one in net.held:
        late = net.is_late(one)
        name = "{}>{} {} t{}".format(*one.link, one.kind, one.term) \
            + " late" * late
        seen[name] += 1
        messages.append(MessageView(
            link=one.link, name=name + f" #{seen[name]}" * (seen[name] > 1),
            kind=one.kind, label=narration.label(one),
            fields=narration.fields_text(one), late=late))
    return View(
        nodes=[NodeView(id=node, role=str(state.role), term=state.term,
                        vote=state.vote, commit=state.commit or 0,
                        base=state.base, log=state.log,
                        syncs=net.held_syncs.get(node)
                        if node in player.stalled else None)
               for node, state in net.states.items()],
        messages=messages, sides=player.sides,
        delivered=sorted({"{}>{}".format(*one.link)
                          for one in player.delivered}),
        clients=[(f"{one.text} at node {one.node}", one.reply)
                 for one in player.clients.requests])

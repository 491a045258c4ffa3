"""Describes a simulated cluster for the picture."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Collection, Sequence

from ..picture.messages import ROUTINE, Message
from ..picture.view import MessageView, NodeView, View

if TYPE_CHECKING:
    from ..scenarios.player import Player

_CLIENTS = 5  # the latest requests that are shown


def _messages(player: Player, named: Sequence[tuple[Message, str]] | None,
              cited: Collection[int]) -> list[MessageView]:
    net = player.net
    marks = {(one.frame.n, fate): "named" for one, fate in named or ()}
    fates = {one.frame.n: fate for one, fate in net.past}
    marks.update({(number, fates.get(number, "flying")): "cited"
                  for number in sorted(cited) if number in net.sent})
    messages = []
    seen: Counter[str] = Counter()
    for number, fate in [*(key for key in marks if key[1] != "flying"),
                         *((one.frame.n, "flying") for one in net.held)]:
        one, name = net.sent[number], ""
        late = fate == "flying" and net.is_late(one)
        if fate == "flying":
            name = "{}>{} {} t{}".format(*one.link, one.kind, one.term)
            if late:
                name += " late"
            seen[name] += 1
            if seen[name] > 1:
                name += f" #{seen[name]}"
        mark = marks.pop((number, fate), "dimmed" if named is not None else "")
        messages.append(MessageView(
            link=one.link, name=name, kind=one.kind, fields=one.fields_text,
            label=one.label, late=late, fate=fate, mark=mark,
            routine=one.label in ROUTINE or late and not one.is_request))
        if mark == "cited":
            messages[-1]["frame"] = number
    return messages


def _lines(player: Player, node: int, columns: dict[str, str]) -> list[str]:
    state = player.states[node]
    if player.coordinates(node):
        return ["coordinator", f"group {player.c.spec.members[node].group}"]
    if state.role == "down" or state.term is None or state.vote is None:
        return [f"{name} {value}" for name, value in columns.items()][:2]
    vote = "no vote" if state.vote < 0 else f"voted for {state.vote}"
    if state.role != "follower" and state.vote == node:
        votes = player.net.progress.votes(state.term, node)
        vote = f"{votes} vote{'s' if votes > 1 else ''}"
    spec = player.c.spec
    return [f"term {state.term}",
            f"group {spec.members[node].group}" if spec.groups else vote]


async def view_of(player: Player,
                  named: Sequence[tuple[Message, str]] | None,
                  cited: Collection[int] = ()) -> View:
    """`named` has the messages of a caption, which dim all others. `cited`
    has the frame numbers in an alert."""
    net, inspector, scenario = player.net, player.inspector, player.scenario
    longest_ms = player.c.config["election_max_ms"]
    timers_ms = net.timers_ms(min(3 * longest_ms, 10_000))
    overview = await inspector.overview(scenario.ids)
    has_log = scenario.profile.has_log and not player.c.spec.groups
    term, leader = max(((state.term, node) for node, state
                        in net.states.items()
                        if has_log and state.role == "leader"), default=(0, 0))
    nodes = []
    for node, state in net.states.items():
        columns = await inspector.status(node)
        role = columns.pop("role")
        nodes.append(NodeView(
            id=node, term=state.term, lines=_lines(player, node, columns),
            role=overview.roles.get(node, role) if role == "follower"
            else role,
            timer=(timers_ms[node], longest_ms) if node in timers_ms else (),
            commit=state.commit or 0, base=state.base, log=state.log,
            commands=await inspector.read_log(node) if has_log else (),
            indexes=() if leader in (0, node)
            else net.progress.indexes(term, leader, node),
            syncs=net.held_syncs.get(node)
            if node in player.stalled else None))
    has_logs = has_log or bool(scenario.logs)
    clients = [(one.node, one.text, one.reply)
               for one in player.clients.requests[-_CLIENTS:]]
    return View(
        nodes=nodes, messages=_messages(player, named, cited),
        sides=player.sides, cuts=sorted(player.cuts), clients=clients,
        delivered=sorted({"{}>{}".format(*one.link)
                          for one in player.delivered}),
        panels=[[one.header, *one.rows, *([[one.note]] if one.note else [])]
                for one in overview.panels],
        has_logs=has_logs, leader=leader,
        has_tables=bool(has_logs or clients or scenario.profile.demo.commands))

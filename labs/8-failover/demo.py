"""Failover in `make demo`: who leads, who holds what, and what a wrong
suspicion costs. WITH='active=1' has every member execute every request."""

from __future__ import annotations

from typing import Any, Dict, List, Mapping, Sequence

from conclave.demo.conditions import (Condition, State, later_term, parted, replied, reads,
                                      refuses_read, role, same_term, shown_in_tables)
from conclave.demo.lab import Column, LabDemo, Step, Story
from conclave.demo.overview import Bar, NodeReport, Overview, Panel, Tag, Timeline
from conclave.picture.messages import Message

_MONITOR = 1
_MAX_CHARACTERS = 12  # of a key or a value
_MIN_AXIS_S = 8.0
_DETECTOR = ["node", "the monitor's detector", "measured timeouts"]
# By whether a node is trusted, and whether it was heard since its last suspicion.
_TRUST = {(1, 1): "trusts it", (1, 0): "awaits a heartbeat",
          (0, 0): "suspects it", (0, 1): "hears, but suspects it"}


def _text(data: bytes) -> str:
    text = repr(data.decode(errors="replace"))[1:-1]
    return text if len(text) <= _MAX_CHARACTERS else text[:_MAX_CHARACTERS] + "..."


def _value_tag(copy: Sequence[Any], primarys: Sequence[Any]) -> Tag:
    key, value = copy
    label = f"no {_text(key)}" if value is None else f"{_text(key)}={_text(value)}"
    if primarys and copy != primarys:
        return Tag(label, "red", "differs from the newest primary")
    return Tag(label, "gray")


def _add_detector(overview: Overview, peers: Sequence[Sequence[int]]) -> None:
    """The monitor's detector. A node's timeouts are drawn end to end."""
    rows, suspects, axis_s = [], [], _MIN_AXIS_S
    bars: Dict[int, List[Bar]] = {}
    for node, is_trusted, is_heard, *timeouts_ms in peers:
        bars[node], from_s = [], 0.0
        for timeout_ms in timeouts_ms:
            timeout_s = timeout_ms / 1000
            tag = Tag(f"{timeout_s:.1f} s", "blue", "silence until node 1 suspected the node")
            bars[node].append(Bar(from_s, from_s + timeout_s, tag))
            from_s += timeout_s
        axis_s = max(axis_s, from_s)
        rows.append([str(node), _TRUST[is_trusted, is_heard],
                     ", ".join(bar.tag.label for bar in bars[node]) or "none"])
        if not is_trusted:
            suspects.append(str(node))
    tag = Tag("trusts all", "green")
    if suspects:
        named = ",".join(suspects) if len(suspects) < len(peers) else "all"
        tag = Tag(f"suspects {named}", "amber")
    overview.tags[_MONITOR] = [[tag]]
    overview.timeline = Timeline("Node 1's measured timeouts", 0, axis_s, bars)
    overview.page_panels = [*overview.panels, None]
    overview.panels.append(Panel(_DETECTOR, rows))


def _overview(reports: Mapping[int, NodeReport]) -> Overview:
    """The newest view, and each server's value of the key that was written last.
    failover_words.c describes the answers."""
    overview = Overview()
    views, peers, copies = {}, {}, {}
    for node, report in reports.items():
        overview.query = ["CONCLAVE.REPLICA", *report.keys[:1]]
        if report.answer:
            views[node], peers[node], *copies[node] = report.answer
    if not views:
        return overview
    number, *members = max(views.values())
    ids = [str(node) for node, _ in members] or ["none"]
    overview.panels.append(Panel(["newest view", "primary", "backups"],
                                 [[str(number), ids[0], " ".join(ids[1:]) or "none"]]))
    primarys = copies.get(members[0][0], []) if members else []
    for node, copy in copies.items():
        if copy and node != _MONITOR:
            overview.tags[node] = [[_value_tag(copy, primarys)]]
    if _MONITOR in peers:
        _add_detector(overview, peers[_MONITOR])
    return overview


def _message_text(message: Message) -> str:
    fields = message.frame.msg
    if message.kind == "Change" and fields:
        return f"{'add' if fields['adds'] else 'remove'} {fields['id']}?"
    if message.kind == "Update" and fields:
        return "state" if fields["is_state"] else "update"
    return "join" if message.kind == "Join" else ""


def _monitor(trust: str, node: str) -> Condition:
    def holds(state: State) -> bool:
        for panel in state.overview.panels:
            if panel.header == _DETECTOR:
                return any(row[:2] == [node, trust] for row in panel.rows)
        return False
    return shown_in_tables(holds)


def _all_have_joined(state: State) -> bool:
    """Every server is in the primary's view, and has its latest update."""
    servers = [node for node in state.nodes.values() if node.role != "monitor"]
    return all(node.role in ("primary", "backup") for node in servers) and \
        len({(node.term, node.columns["update"]) for node in servers}) == 1


def _is_lost(state: State) -> bool:
    """All nodes know the latest view, and none is a member of it."""
    nodes = state.nodes.values()
    return all(node.role in ("monitor", "none") and node.term for node in nodes) \
        and same_term("all")(state)


_EMPTY = Story("The primary crashes, and returns empty", [
    Step("set fruit apple",
         "Node {leader} is the primary. It replies once every member of the "
         "group has the new value.",
         [replied(b"OK"), role("leader", "primary"), _all_have_joined]),
    Step("kill {leader}",
         "Node {leader} has crashed. A backup that no longer hears from it "
         "reports it to the monitor, node 1.",
         [role("leader", "down"), role("1", "monitor")]),
    Step("wait",
         "There is a new view without node {leader}, and node {new} is its "
         "primary.", [role("new", "primary"), later_term("new", "first_term")]),
    Step("get fruit",
         "The fruit is still apple, because every member had each "
         "acknowledged write.", [replied(b"apple")]),
    Step("restart {leader}",
         "Node {leader} is back. Its state was only in memory, so it has "
         "joined as a new backup and received a copy of the state.",
         [role("leader", "backup"), same_term("leader new"), _all_have_joined]),
], nodes=4)

_WRONG = Story("A false suspicion", [
    Step("set fruit apple", "Node {leader} is the primary.",
         [replied(b"OK"), role("leader", "primary"), _all_have_joined]),
    Step("partition {leader}",
         "Node {leader} is cut off. The other nodes cannot tell that from a "
         "crash.", [parted("leader")]),
    Step("wait", "It was reported as failed, and node {new} is the primary.",
         [role("new", "primary"), later_term("new", "first_term")]),
    Step("set fruit kiwi", "The others accept writes without it.",
         [replied(b"OK")]),
    Step("@{leader} get fruit",
         "Node {leader} has missed that write, and does not answer from its own "
         "stale state.", [refuses_read("leader")]),
    # It may be the primary again. If it joins before it hears a heartbeat, it
    # still suspects the others, and the assignment has it report them.
    Step("heal",
         "The network has healed. Node {leader} has learned of the newer view, "
         "and has joined the group again.",
         [later_term("leader", "first_term"), _all_have_joined]),
    Step("@{leader} get fruit", "Its client now reads kiwi.", [reads("kiwi")],
         repeats=True),
], nodes=4)

_TRUSTED, _SUSPECTED = _monitor("trusts it", "3"), _monitor("suspects it", "3")
# A detector may learn from the length of an outage, so none waits for the reader
# before a measurement. How much a timeout grows depends on the design.
_OUTAGE = "cut 1 3; until suspected; heal"
_ADAPTS = Story("The detector adapts its timeout", [
    Step(_OUTAGE,
         "The link between nodes 1 and 3 was cut until node 1 suspected node 3. The bar "
         "shows how much silence that took.", [_TRUSTED]),
    Step(_OUTAGE,
         "Node 3 was alive, so that suspicion was false, and the timeout should grow. "
         "The next bar measures it in a second outage.", [_TRUSTED]),
    Step("cut 1 3",
         "In a third outage, node 1 suspects node 3 again. A longer timeout causes fewer "
         "false suspicions, but finds a crash later.", [_SUSPECTED]),
    Step("heal", "The link works again, and node 1 trusts node 3.", [_TRUSTED]),
], setup="restart 1; until trusted",  # Its detector forgets earlier outages.
    cues={"until suspected": _SUSPECTED, "until trusted": _TRUSTED})

DEMO = LabDemo(
    what="a primary and its backups",
    reads={"GET": "KEY"},
    writes={"SET": "KEY VALUE", "INCR": "KEY", "INCRBY": "KEY N",
            "APPEND": "KEY VALUE"},
    # Of app_status: the view's number, the latest update, and the latest that
    # all members are known to hold.
    columns=[Column("view", field="term", width=5),
             Column("update", field="applied", width=7),
             Column("held", field="commit", needs=44)],
    leader="primary", term="view", background=["Heartbeat", "View"],
    needs="the monitor and a member of its view are running and connected",
    overview=_overview, message_text=_message_text,
    stories=[_EMPTY, _WRONG, _ADAPTS], is_lost=_is_lost,
    config={"detect_ms": 1000})   # a busy machine makes nobody look dead

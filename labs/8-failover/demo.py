"""Failover in `make demo`: who leads, who holds what, and what a wrong
suspicion costs. WITH='active=1' has every member execute every request."""

from __future__ import annotations

from conclave.demo.conditions import (State, later_term, parted, printed, reads,
                                      refuses_read, role, same_term)
from conclave.demo.lab import Column, LabDemo, Step, Story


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
    Step("set colour blue",
         "Node {leader} is the primary. It replies once every member of the "
         "group has the new value.",
         [printed("OK"), role("leader", "primary"), _all_have_joined]),
    Step("kill {leader}",
         "The primary has crashed. A backup that no longer hears from it "
         "reports it to the monitor, node 1.",
         [role("leader", "down"), role("1", "monitor")]),
    Step("wait",
         "There is a new view without node {leader}, and node {new} is its "
         "primary.", [role("new", "primary"), later_term("new", "first_term")]),
    Step("get colour",
         "The colour is still blue, because every member had each "
         "acknowledged write.", [printed('"blue"')]),
    Step("restart {leader}",
         "Node {leader} is back. Its state was only in memory, so it has "
         "joined as a new backup and received a copy of the state.",
         [role("leader", "backup"), same_term("leader new"), _all_have_joined]),
], nodes=4)

_WRONG = Story("A false suspicion", [
    Step("set colour blue", "Node {leader} is the primary.",
         [printed("OK"), role("leader", "primary"), _all_have_joined]),
    Step("partition {leader}",
         "Node {leader} is cut off. The other nodes cannot tell that from a "
         "crash.", [parted("leader")]),
    Step("wait", "It was reported as failed, and node {new} is the primary.",
         [role("new", "primary"), later_term("new", "first_term")]),
    Step("set colour green", "The others accept writes without it.",
         [printed("OK")]),
    Step("@{leader} get colour",
         "Node {leader} has missed that write, and does not answer from its own "
         "stale state.", [refuses_read("leader")]),
    # It may be the primary again. If it joins before it hears a heartbeat, it
    # still suspects the others, and the assignment has it report them.
    Step("heal",
         "The network has healed. Node {leader} has learned of the newer view, "
         "and has joined the group again.",
         [later_term("leader", "first_term"), _all_have_joined]),
    Step("@{leader} get colour", "Its client now reads green.", [reads("green")],
         repeats=True),
], nodes=4)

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
    stories=[_EMPTY, _WRONG], is_lost=_is_lost,
    config={"detect_ms": 1000})   # a busy machine makes nobody look dead

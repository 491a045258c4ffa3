"""Starts of a node that is its whole cluster, and may not come to serve.

    sentence = await try_start(c, 1)                # "" if it serves
    died = await start_crashing(c, 1, "sync", 3)    # at its third sync
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ..common.failure import Failure
from ..common.patience import POLL_S, PROGRESS_LIMIT_S, Patience

if TYPE_CHECKING:
    from .cluster import Cluster

_OPENS = "labs/4-persistence/README.md, Part A"


async def try_start(c: "Cluster", node: int) -> str:
    """Starts a cluster's only node, which may refuse: "" once it has led
    (so it has opened its store), else the sentence."""
    place = c.node(node)
    place.may_give_up = True
    try:
        await c.start(node)
        c.may_give_up(node)
        await _leads_or_ends(c, node)
    except Failure:
        if not await c.ended(node, 1.0) or not place.last_words:
            raise
    if c.alive(node):
        place.may_give_up = False
        place.running().ending = False
        return ""
    if not place.last_words:
        raise Failure("the node either starts serving or exits with an error "
                      "message",
                      f"node {node} exited without an error message", rule=_OPENS,
                      hint="Call node_fatal to print an error message and exit.",
                      node=node)
    c.note(f"node {node} refuses to start: {place.last_words}")
    return place.last_words


async def start_crashing(c: "Cluster", node: int, point: str,
                         count: int) -> bool:
    """Starts a simulated cluster's only node, to die at its count-th write,
    sync, ... False: it led first, and lives."""
    place = c.node(node)
    await c.proxy.command("note", node, "start", place.lives + 1)
    await c.proxy.command("crash", node, point, count)
    place.launch(0, c.spec.clocks.get(node, 1.0))
    c.note(f"node {node} starts, and will crash at {point} number {count}", "crash")
    place.running().ending = True
    try:
        await _leads_or_ends(c, node)
    except Failure:
        if c.alive(node):
            raise
    if not c.alive(node):
        return True
    await c.proxy.command("crash", node, point, 0)
    place.serves, place.running().ending = True, False
    return False


async def _leads_or_ends(c: "Cluster", node: int) -> None:
    patience = Patience(PROGRESS_LIMIT_S)
    with c.story.quiet():
        while c.alive(node) and not patience.over():
            if await c.log.confirm(node) == "OK":
                return
            await asyncio.sleep(POLL_S)
    if c.alive(node):
        raise Failure("the only node of a cluster either becomes leader or exits "
                      "with an error message",
                      f"node {node} neither became leader nor exited within "
                      f"{patience.limit_s:g} s", rule=_OPENS, node=node)

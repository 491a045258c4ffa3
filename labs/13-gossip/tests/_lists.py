"""Checks of the nodes' lists of live members."""

from __future__ import annotations

from typing import Sequence

from conclave import Cluster, listed

from ._model import LIMIT_S

LISTS = ("a node lists exactly the running nodes that it is connected to, "
         "even indirectly (labs/13-gossip/README.md, Tasks 7 and 8)")
_POLL_MS = 500


async def _error(c: Cluster, group: Sequence[int], is_exact: bool) -> str:
    """Describes the first wrong list in a group of connected nodes. It
    ignores whether a node lists itself."""
    for node in group:
        with c.story.quiet():
            shown = {node, *await c.cmd(node, "ALIVE")}
        for wrong, verb in ((set(group) - shown, "does not list"),
                            (is_exact and shown - set(group), "lists")):
            if wrong:
                return f"node {node} {verb} {listed('node', sorted(wrong))}"
    return ""


def _claim(group: Sequence[int]) -> str:
    return f"the list at {listed('node', sorted(group))} is {sorted(group)}"


async def _check_self_listed(c: Cluster, nodes: Sequence[int]) -> None:
    for node in nodes:
        with c.aside():
            c.check(node in await c.cmd(node, "ALIVE", quiet=True),
                    f"node {node} lists itself", "it does not", rule=LISTS,
                    node=node)


async def lists_become(c: Cluster, group: Sequence[int]) -> None:
    end_ms = c.now_ms() + LIMIT_S * 1000
    while error := await _error(c, group, True):
        c.check(c.now_ms() < end_ms, _claim(group),
                f"after {LIMIT_S} s, {error}", rule=LISTS)
        await c.sleep(_POLL_MS)
    c.note(_claim(group))


async def lists_stay(c: Cluster, group: Sequence[int], seconds: int,
                     is_exact: bool = True) -> None:
    """Unless `is_exact`, the lists may also have other nodes."""
    claim = _claim(group) if is_exact else \
        f"{listed('node', sorted(group))} list each other"
    for waited_ms in range(_POLL_MS, seconds * 1000 + 1, _POLL_MS):
        await c.sleep(_POLL_MS)
        error = await _error(c, group, is_exact)
        c.check(not error, claim,
                f"{waited_ms / 1000:g} s after the last step, {error}",
                rule=LISTS)
    await _check_self_listed(c, group)
    c.note(f"for {seconds} s, {claim}")


async def lists_omit(c: Cluster, group: Sequence[int], dead: Sequence[int],
                     seconds: int) -> None:
    """Some nodes have just died. From LIMIT_S until `seconds` have passed, no
    node of the group lists one of them."""
    died_ms = c.now_ms()
    await c.sleep(LIMIT_S * 1000)
    claim = f"no node lists {listed('node', sorted(dead))} again"
    while c.now_ms() < died_ms + seconds * 1000:
        for node in group:
            with c.story.quiet():
                revived = set(await c.cmd(node, "ALIVE")) & set(dead)
            if revived:
                c.check(False, claim,
                        f"{(c.now_ms() - died_ms) / 1000:.0f} s after the "
                        f"last crash, node {node} lists "
                        f"{listed('node', sorted(revived))}",
                        rule=LISTS, node=node)
        await c.sleep(2 * _POLL_MS)
    c.note(f"for {seconds} s, {claim}")

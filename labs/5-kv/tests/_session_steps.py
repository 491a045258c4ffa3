"""Lab 5: the step checks of part D."""

from __future__ import annotations

from conclave import Cluster, encode_command

from ._steps import _COMPACTING, _send_snapshot, _step
from .drawn import drawn
from .words import ALONE, leader, number, restart_all, says


@_step("10a", "D", "Only a write needs an open session",
       hint="Refuse a write in an unknown session. Execute reads and commands "
            "with session 0 directly.")
async def sessions_opened(c: Cluster) -> None:
    """Requests name an open and an unknown session."""
    await leader(c)
    session = await number(c, 1, "SESSION")
    await says(c, 1, 1, "REQ", session, 1, "INCR", "n", rule=c.spec.rule)
    for unknown in 999, session + 1:
        await says(c, 1, "-NOSESSION", "REQ", unknown, 1, "INCR", "n",
                   rule=c.spec.rule)
    with c.hint("A refused command takes no version."):
        await says(c, 1, session + 2, "CAS", "new", 0, "x", rule=c.spec.rule)
    client = await c.client(1)
    await client.send(encode_command("REQ", 999, 1, "GET", "n")
                      + encode_command("INCR", "n"))
    replies = [await client.reply(), await client.reply()]
    c.check(replies == [b"1", 2], observed=repr(replies),
            expected="in one entry, GET in an unknown session returns '1', "
                     "and INCR without a session returns 2")


@_step("10b", "D", "A session remembers only the reply to its own request")
async def requests_pipelined(c: Cluster) -> None:
    """Random new, repeated and old requests of two sessions share entries."""
    store = await drawn(c)
    await store.send([("SESSION",)] * 2)
    store.given = list(store.model.sessions)
    for _ in range(20):
        await store.send([store.request() for _ in range(4)])


@_step("11", "D", "A restored snapshot replaces all sessions", **_COMPACTING,
       hint="Forget the current sessions first. Keep the order of the saved "
            "ones, and all 64 bits of their numbers.",
       explains="snapshot-equal")
async def sessions_replaced(c: Cluster) -> None:
    """A session writes while a follower is down. After the follower has caught
    up, all nodes restart, and the request is repeated."""
    node = await leader(c)
    session, _, _ = [await number(c, node, "SESSION") for _ in range(3)]
    request = "REQ", session, 2 ** 40, "INCR", "n"
    await _send_snapshot(c, node, *request)
    await restart_all(c)
    await says(c, await leader(c), 1, *request, rule=c.spec.rule)


@_step("12", "D", "Only a new write keeps a session young",
       config=dict(ALONE, sessions_max=2), advisory=True)
async def only_writes_count(c: Cluster) -> None:
    """The older of two sessions repeats a request, sends an old one, and
    reads. Then a third session opens."""
    await leader(c)
    older = await number(c, 1, "SESSION")
    await says(c, 1, 1, "REQ", older, 2, "INCR", "n")
    newer = await number(c, 1, "SESSION")
    for sequence, command in (2, "INCR"), (1, "INCR"), (3, "GET"):
        await c.cmd(1, "REQ", older, sequence, command, "n")
    await number(c, 1, "SESSION")
    await says(c, 1, 2, "REQ", newer, 1, "INCR", "n", rule=c.spec.rule)


@_step("12", "D", "A refused write keeps its session young",
       config=dict(ALONE, sessions_max=2),
       hint="Every executed request counts as its session's last write, "
            "whatever its reply is.")
async def refusals_count(c: Cluster) -> None:
    """The older of two sessions sends a CAS that fails. Then a third opens."""
    await leader(c)
    older, _ = [await number(c, 1, "SESSION") for _ in range(2)]
    await says(c, 1, "-VERSION", "REQ", older, 1, "CAS", "n", 99, "x")
    await number(c, 1, "SESSION")
    await says(c, 1, 1, "REQ", older, 2, "INCR", "n", rule=c.spec.rule)

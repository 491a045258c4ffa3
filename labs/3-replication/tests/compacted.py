"""Lab 3, part B: a follower whose log is compacted."""

from __future__ import annotations


from conclave import Cluster, Seat, sit, test

from ._retries import _offer
from .machine import _send_snapshot
from .words import CALM, check_applied_are, entries, until_applied

_HINT = "Compacted entries always match. Read and skip them."


async def _repeat(c: Cluster, leader: Seat, log: list[tuple[int, bytes]],
                  base: int) -> None:
    """Node 1 has acknowledged the log. Late requests start before its base."""
    for prev, end in (base - 1, base + 1), (base - 1, base - 1), (0, 0), \
            (0, base), (1, 2):
        reply = await _offer(leader, 2, prev, log[prev - 1][0] if prev else 0,
                             log[prev:end])
        c.check(await leader.has(2, len(log), 2), violates="match-true",
                expected=f"the log still has all {len(log)} acknowledged "
                         "entries",
                observed=f"entry {len(log)} was gone after a late request "
                         f"with prev_log_index {prev}", hint=_HINT)
        c.check(reply["success"] and end <= reply["match_index"] <= len(log),
                expected=f"node 1 accepts a request from before its base, "
                         f"{base}, with a match_index of at least {end}",
                observed=f"match_index {reply['match_index']}"
                if reply["success"] else "it rejected the request", hint=_HINT)


@test("A request may start in the compacted part of the log", part="B",
      points=1, nodes=5, peers=[2, 3, 4, 5], config=CALM, worlds=("sim",),
      needs=("stores_entries", "applies_committed"),
      rule="labs/3-replication/README.md, step replication/compacted-log",
      explains=("log-matching", "match-kept"))
async def request_overlaps_base(c: Cluster) -> None:
    """Node 1 compacts three entries, and later receives a snapshot of six.
    Each time, requests repeat some of them, while its last entries are not
    committed. Then a new leader, which lacks the last entry, sends a heartbeat
    from before the base."""
    two, three = await sit(c, 2, 3)
    log = entries(1, *"abc") + entries(2, *"defgh")
    await two.give(2, entries=log[:3], commit=3)
    await until_applied(c, 1, 3)
    await c.cmd(1, "COMPACT")
    c.note("node 1's log is compacted up to entry 3")
    with c.hint(_HINT):
        await two.give(2, 1, 1, log[1:5])
        await _repeat(c, two, log[:5], base=3)
        await two.give(2, entries=log, commit=4)
        await until_applied(c, 1, 4)
        check_applied_are(c, 1, log[:4])
    await _send_snapshot(c, two, 2, 6, 2)
    await _repeat(c, two, log, base=6)

    await _offer(three, 3, 5, 2, commit=8)
    await c.sleep(100)
    c.check(c.log.reached(1) < 8, violates="apply-committed",
            expected="node 1 does not apply its entry 8, which node 3 lacks",
            observed="it applied that entry",
            hint="A request from before the base proves nothing about the "
                 "entries that follow the request.")
    await three.give(3, 5, 2, log[5:7] + entries(3, "x"), commit=8)
    await c.until(lambda: c.log.reached(1) == 8, "node 1 applies entry 8")
    applied = c.log.applied(1)[-1]
    c.check(applied.head == b"x", violates="state-machine-safety",
            expected="node 1 applies node 3's entry 8, of term 3",
            observed=f"it applied an entry of term {applied.term}",
            hint="Entries after the base can still be in conflict.")

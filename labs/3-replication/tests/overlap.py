"""Lab 3, part A: a follower with a slow disk, and requests that are drawn.

A node may serve requests that overlap in any order. So an answer is compared
only with what holds in every order, and with the disk as it is just then.
"""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import Cluster, Method, Seat, sit, test

from .words import (APPEND_2, CALM, DURABLE, REPLY, check_applied_are,
                    entries, until_applied)

Log = list[tuple[int, bytes]]
Request = tuple[int, dict[str, Any]]  # method, fields

SYNC_MS = 200        # the disk needs so long, or up to twice as long
PATIENT_MS = 60_000  # the budget of a caller that waits for its answer


class Leaders:
    """Nodes 2 and 3, which lead in turn, and the logs that they had."""

    def __init__(self, c: Cluster, seats: list[Seat], log: Log):
        self.c, self.rng, self.seats = c, c.rng, seats
        self.term = log[-1][0]            # the latest that was led
        self.logs = {self.term: log}      # of each term's leader
        self.seat = {self.term: seats[0]}  # each term's leader
        self.commit = {self.term: len(log)}  # what it has committed
        self.stored = len(log)  # so many entries are in all logs to come

    def elect(self) -> None:
        """A new leader has what is committed, perhaps more of an earlier
        leader's log, and entries of its own."""
        commit = self.commit[self.term]
        certain = self.logs[self.term][:commit]
        log = self.rng.choice([one for one in self.logs.values()
                               if one[:commit] == certain])
        self.term += 10
        log = log[:self.rng.randint(commit, len(log))] + entries(
            self.term, *(f"<{self.term}{name}>"
                         for name in "abcd"[:self.rng.randint(1, 4)]))
        self.logs[self.term] = log
        self.seat[self.term] = self.rng.choice(self.seats)
        self.commit[self.term] = self.rng.choice((commit, commit, len(log)))

    def draw(self) -> tuple[Seat, Request]:
        """A request of a new leader, the present one or an earlier one; or of
        a candidate that cannot win."""
        rng = self.rng
        budget_ms = rng.choice((SYNC_MS // 2, *[PATIENT_MS] * 5))
        if rng.random() < 0.15:
            seat = rng.choice(self.seats)
            return seat, (Method.REQUEST_VOTE, dict(
                budget_ms=budget_ms, term=self.term + 5, candidate=seat.id))
        if rng.random() < 0.35:
            self.elect()
        term = rng.choice([self.term] * 6 + list(self.logs)[-3:])
        log, seat = self.logs[term], self.seat[term]
        prev = min(len(log), self.stored + rng.choice((-1, 0, 0, 0, 1, 2, 9)))
        return seat, (Method.APPEND_ENTRIES, dict(
            budget_ms=budget_ms, term=term, leader=seat.id,
            prev_log_index=prev, prev_log_term=log[prev - 1][0],
            entries=log[prev:prev + rng.choice((0, 1, 2, 9))],
            leader_commit=self.commit[term]))

    async def check(self, asked: dict[str, Any], msg: dict[str, Any]) -> None:
        """The answer to an AppendEntries, which has just come."""
        term, prev = asked["term"], asked["prev_log_index"]
        if not msg["success"]:
            self.c.check(msg["term"] > term or prev > self.stored, node=1,
                         expected=f"success in term {term}, because the logs "
                                  f"match at entry {prev}",
                         observed="a rejection in that term", rule=APPEND_2)
            return
        disk = b"".join((await self.c.disk.image(1)).values())
        match = msg["match_index"]
        for index, (made_in, data) in enumerate(self.logs[term][:match], 1):
            self.c.check(data in disk, rule=DURABLE, node=1,
                         expected=f"entry {index} of term {made_in} is on "
                                  "disk when node 1 acknowledges it",
                         observed=f"node 1 sent the leader of term {term} "
                                  f"match_index {match}, but that entry is "
                                  "not on its disk",
                         hint="A sync covers only the log as it was when the "
                              "sync started. An entry may have been appended, "
                              "replaced or truncated since then.",
                         violates="durable")

    async def hear(self, seat: Seat, calls: dict[int, Request],
                   count: int) -> None:
        """Takes answers until `count` patient callers have theirs."""
        while count > 0:
            reply = await seat.ask_on.recv_of("REPLY")
            if reply.call_id not in calls or reply.msg is None:
                continue
            method, asked = calls[reply.call_id]
            is_patient = asked["budget_ms"] == PATIENT_MS
            count -= is_patient
            if reply.msg["outcome"] != 0:
                self.c.check(not is_patient, rule=REPLY, node=1,
                             expected="success or a rejection in reply to "
                                      f"node {seat.id}'s request of term "
                                      f"{asked['term']}",
                             observed=f"an error: {reply.msg.get('text')}")
            elif method == Method.APPEND_ENTRIES:
                await self.check(asked, reply.msg)

    async def burst(self) -> None:
        """Eight requests, none of which waits for an earlier one."""
        drawn = [self.draw() for _ in range(8)]
        calls: dict[Seat, dict[int, Request]] = {one: {} for one in self.seats}

        async def send() -> None:
            for seat, (method, fields) in drawn:
                calls[seat][await seat.send(method, **fields)] = method, fields
                await self.c.sleep(self.rng.choice((0, 0.3, 1, 2)) * SYNC_MS)

        await asyncio.gather(send(), *(self.hear(seat, calls[seat], sum(
            sender is seat and fields["budget_ms"] == PATIENT_MS
            for sender, (_, fields) in drawn)) for seat in self.seats))

    async def settle(self) -> None:
        """One more leader has all of its log stored, and a part applied."""
        before = self.commit[self.term]
        self.elect()
        term, log = self.term, self.logs[self.term]
        commit = self.commit[term] = self.rng.randint(before, len(log))
        await self.seat[term].give(term, self.stored, log[self.stored - 1][0],
                                   log[self.stored:], commit)
        self.stored = commit
        await until_applied(self.c, 1, commit)
        check_applied_are(self.c, 1, log[:commit])

    async def look_for_match(self) -> None:
        """The node's log is its leader's. The next leader goes back through
        its own, entry by entry, and each rejection says where to look."""
        held = [term for term, _ in self.logs[self.term]]
        self.elect()
        log, seat = self.logs[self.term], self.seat[self.term]
        for prev in range(len(log), 0, -1):
            term = held[prev - 1] if prev <= len(held) else 0
            if term == log[prev - 1][0]:
                return
            wanted = held.index(term) + 1 if term else len(held) + 1, term
            msg = await seat.append(self.term, prev, log[prev - 1][0])
            said = msg["conflict_index"], msg["conflict_term"]
            words = "conflict_index {}, conflict_term {}"
            with self.c.aside(unless=msg["success"]):
                self.c.check(not msg["success"] and said == wanted, rule=REPLY,
                             expected=f"a rejection at prev_log_index {prev} "
                                      "with "
                             + words.format(*wanted), node=1,
                             observed="success" if msg["success"]
                             else words.format(*said),
                             hint="conflict_index is the first index of the "
                                  "term that you have at prev_log_index, "
                                  "whether or not that entry is committed. If "
                                  "your log is too short, send your last "
                                  "index + 1 and term 0.")


@test("Concurrent AppendEntries requests are handled correctly",
      part="B", points=1,
      peers=[2, 3], config=dict(CALM, store_sync_ms=60), seeds=3,
      needs="stores_entries", rule="Raft paper, Figure 2, AppendEntries RPC",
      about="durable")
async def overlapping_requests(c):
    """A leader sends six requests without waiting for replies. In the
    simulator, the disk then becomes slow, and candidates and leaders send
    overlapping requests. These requests have older, current and newer terms,
    and some time out. No reply may show a term or an entry that is not on
    disk."""
    two, three = await sit(c, 2, 3)
    log = entries(2, *"abcdef")
    # An RPC layer may serve requests that arrive together in any order. The
    # pauses keep them apart, which only the simulator can guarantee.
    calls = []
    for prev, entry in enumerate(log):
        calls.append(await two.send_append(2, prev, 2 if prev else 0, [entry]))
        await c.sleep(5)
    for place, call in enumerate(calls, 1):
        msg = await two.answer_to(call)
        if not msg["success"] and c.proxy.name != "sim":
            await two.give(2, 0, 0, log[:place])
            continue
        c.check(msg["success"], expected=f"request {place} of six succeeds",
                observed="refused", rule=REPLY,
                hint="Other handlers run while one handler waits for the "
                     "store. Check and change the log in one step, with no "
                     "await_ call in between.")
    await two.give(2, 6, 2, commit=6)
    await until_applied(c, 1, 6)
    check_applied_are(c, 1, log)
    leaders = Leaders(c, [two, three], log)
    for _ in range(8 if c.proxy.name == "sim" else 0):
        await c.disk.set(1, sync_us=1000 * SYNC_MS)
        await leaders.burst()
        await c.disk.set(1, sync_us=0)
        await leaders.settle()
        await leaders.look_for_match()

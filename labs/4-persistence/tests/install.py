"""Lab 4, part B: InstallSnapshot, frame by frame: one node, and the test in
its leader's place."""

from __future__ import annotations

import asyncio
import contextlib
import struct
from typing import Any, List

from conclave import (BUDGET_MS, OUTAGE_MS, RESTORE, ErrorReply, Failure,
                      Method, repeat_slowly, test)

from .model import Model
from .seat import Seat, sit, sit_again
from .words import (CALM, DURABLE, INSTALL, PATIENT, SLOW_US, commands,
                    has_book, latest_life, snapshot_soon, state_of,
                    take_snapshot)

REPEATED = ("Raft paper, Figure 2, AppendEntries, Receiver 4: append only the "
            "entries that are not already in the log")


def book(count: int) -> List[bytes]:
    """The commands that the leader's snapshots are made of."""
    return commands("held", count)


async def matches(c: Any, seat: Seat, term: int, index: int, entry_term: int,
                  wanted: bool, why: str, rule: str = INSTALL) -> None:
    """Whether the node's log has an entry (or its base) there."""
    msg = await seat.append(term, index, entry_term)
    c.check(msg["success"] == wanted,
            expected=f"the log {'has' if wanted else 'does not have'} entry "
                     f"{index} of term {entry_term}: {why}",
            observed="the entry is missing" if wanted else "the log has that "
            "entry", rule=rule, violates="match-true" if wanted else "")


def restores(c: Any) -> List[int]:
    """The snapshots that the node's machine was replaced by, in this life."""
    return [act.index for act in latest_life(c, 1) if act.kind == RESTORE]


@test("A snapshot that arrives in chunks replaces the state and the log",
      part="B", points=1, nodes=2, peers=[2], config=CALM, rule=INSTALL,
      safety=True)
async def install_in_chunks(c):
    """An empty follower receives a snapshot of thirty commands in chunks of
    100 bytes. The follower crashes right after its last reply, and must
    continue from the snapshot. Then its disk is so slow that the leader's next
    InstallSnapshot times out and is sent again."""
    two, = await sit(c, 2)
    await c.disk.set(1, sync_us=SLOW_US // 4)
    await two.install_all(3, 30, 2, state_of(book(30)), 100)
    two, = await sit_again(c, 2)
    with c.hint("Reply to the last chunk only when the snapshot and the log's "
                "new base are durable."):
        await has_book(c, 1, book(30), "the commands in the snapshot, after a "
                                       "crash")
    await matches(c, two, 3, 30, 2, True,
                  "that entry is the last one in the snapshot", DURABLE)
    await two.give(3, 30, 2, [(3, b"more")], commit=31)
    await has_book(c, 1, book(30) + [b"more"],
                   "the snapshot's commands and one more command")
    data = state_of(book(40))
    await two.send(Method.INSTALL_SNAPSHOT, budget_ms=SLOW_US // 10_000,
                   term=3, leader=2, last_included_index=40, offset=0,
                   last_included_term=3, done=True, data=data)
    await two.install_all(3, 40, 3, data, len(data))
    two, = await sit_again(c, 2)
    await has_book(c, 1, book(40),
                   "the second snapshot's commands, after a crash")


@test("Duplicate and out-of-order chunks are handled correctly",
      part="B", points=1,
      peers=[2, 3],
      config=CALM, rule=INSTALL, safety=True)
async def wrong_offsets(c):
    """The leader's chunks are out of order and duplicated, and the first chunk
    to arrive is from the middle of the snapshot. The follower must report the
    offset that it needs. During a second transfer, a new leader starts over
    with the same state in different bytes."""
    two, *others = await sit(c, *c.spec.peers)
    data = state_of(book(20))

    async def piece(start: int, end: int, wanted: int, done: bool = False
                    ) -> None:
        with c.aside():
            msg = await two.install(1, 20, 1, data[start:end], start, done)
            c.check(msg["next_offset"] == wanted,
                    expected=f"next_offset {wanted} in the reply to the chunk "
                             f"with bytes {start} to {end}",
                    observed=str(msg["next_offset"]),
                    hint="Whichever chunk arrives, set next_offset in the "
                         "reply to the number of bytes of this snapshot that "
                         "you have.")

    await piece(100, 200, 0)
    await piece(0, 100, 100)
    await piece(100, 150, 150)
    await piece(100, 150, 150)
    await piece(200, 230, 150)
    await piece(220, len(data), 150, done=True)
    c.check(not restores(c), expected="a snapshot with missing chunks is not "
                                      "installed",
            observed=f"the snapshot up to entry {restores(c)[-1:]} was "
                     "installed")
    await two._transfer(1, 20, 1, data, len(data), offset=150)
    await has_book(c, 1, book(20), "the snapshot's commands")
    await _change_leader_in_transfer(c, two, others[0])


async def _change_leader_in_transfer(c: Any, old: Seat, new: Seat) -> None:
    """The new leader's state machine has split the same state into two pieces,
    so a mixture of the two snapshots cannot be restored."""
    data, cut = state_of(book(40)), len(state_of(book(1)))
    split = b"".join(struct.pack("<I", len(piece)) + piece
                     for piece in (data[4:cut], data[cut:]))
    with contextlib.suppress(ErrorReply):  # The follower may still be busy.
        await old.install(1, 40, 1, data[:100], 0, False)
    c.note(f"node {new.id} leads term 2, and its snapshot up to entry 40 has "
           "different bytes")
    with c.hint("Never combine the chunks of two leaders, even if their "
                "snapshots end with the same entry."):
        await new.install_all(2, 40, 1, split, 100)
        await has_book(c, 1, book(40), "the commands of the new leader's "
                                       "snapshot")


@test("A newer snapshot replaces a partly received one", part="B",
      points=1, ids=[0, 1, 15], peers=[0, 15], config=CALM, rule=INSTALL)
async def newer_in_the_middle(c):
    """The test sends random chunks at random offsets. A chunk may belong to
    the current transfer or to a newer or older snapshot, and may come from the
    next leader or a previous leader. Between chunks, the follower receives
    entries and is restarted. Every reply must be the one that docs/protocol.md
    specifies. The leaders have the ids 0 and 15."""
    model = Model(c)
    await model.sit()
    for _ in range(300 if c.proxy.name == "sim" else 100):
        await model.step()
    await model.restart()


@test("An older snapshot never replaces newer state", part="B", points=1,
      nodes=2, peers=[2], config=CALM, rule=INSTALL, safety=True)
async def older_comes_late(c):
    """The follower receives snapshots that are older than its own snapshot,
    older than its applied entries, and older than its stored entries. It is
    then asked to take a snapshot during the installation of a newer snapshot
    on a slow disk. A new leader sends an older snapshot, and the power fails.
    In the simulator, a newer snapshot finally arrives while a sync of the
    node's own snapshot takes over a minute."""
    two, = await sit(c, 2)

    async def send_older(covered: List[bytes], term: int = 1) -> None:
        """Refusing an older snapshot loses nothing."""
        with c.aside():
            await two.install_all(term, len(covered), 1, state_of(covered),
                                  1000)

    await two.install_all(1, 20, 1, state_of(book(20)), 1000)
    await send_older(book(10))
    await has_book(c, 1, book(20),
                   "the commands of the snapshot up to entry 20")
    await matches(c, two, 1, 20, 1, True,
                  "a snapshot up to entry 20 was installed")
    more = commands("more", 6)
    await two.give(1, 20, 1, [(1, one) for one in more], commit=23)
    with c.hint("After you restore a snapshot, call replication_restored, so "
                "that the applier continues after it."):
        await has_book(c, 1, book(20) + more[:3],
                       "the snapshot's commands and three more commands")
    await send_older(book(20) + more[:2])
    await matches(c, two, 1, 26, 1, True,
                  "a snapshot up to entry 22 must not remove that entry")
    await send_older(book(20) + more[:5])
    with c.hint("If the log has the snapshot's last entry, keep the entries "
                "after it."):
        await matches(c, two, 1, 26, 1, True, "it follows the snapshot's last "
                                              "entry, and the log has that last "
                                              "entry with the same term")
    await two.append(1, 26, 1, commit=26)
    await has_book(c, 1, book(20) + more, "all commands")
    c.check(22 not in restores(c) and 10 not in restores(c),
            expected="older snapshots are not installed",
            observed=f"installed: {restores(c)}",
            hint="If the state machine has already reached the snapshot's "
                 "index, reply and change nothing.")
    two, = await sit_again(c, 2)
    await two.append(1, 26, 1, commit=26)
    await has_book(c, 1, book(20) + more, "all commands, after a crash")
    for last in range(30, 80, 10):
        await c.disk.set(1, sync_us=SLOW_US // 4)
        c.note("node 1 receives SNAPSHOT while it installs a snapshot up to "
               f"entry {last}")
        await asyncio.gather(
            two.install_all(1, last, 1, state_of(book(last)), 5000),
            snapshot_soon(c, c.rng.random() * SLOW_US / 1e6))
        await c.disk.set(1, sync_us=0)
        two, = await sit_again(c, 2)
        with c.hint("Take or install only one snapshot at a time. Otherwise "
                    "the node's own snapshot can finish late and replace a "
                    "newer one."):
            await has_book(c, 1, book(last),
                           f"the commands of the snapshot up to entry {last}")
        await two.give(1, last, 1, [(1, b"one more")], commit=last + 1)
    await send_older(book(last - 1), term=2)
    with c.hint("An older snapshot must not replace the snapshot's file."):
        two, = await sit_again(c, 2)
        await two.append(2, last + 1, 1, commit=last + 1)
        await has_book(c, 1, book(last) + [b"one more"],
                       "all commands, after a crash")
    if c.proxy.name == "sim":
        await _install_during_long_sync(c, two, last + 10)


async def _install_during_long_sync(c: Any, two: Seat, last: int) -> None:
    data = state_of(book(last))
    c.may_give_up(1)
    await c.disk.set(1, op_us=2000)
    written = (await c.disk.counts(1)).bytes
    taking = asyncio.ensure_future(
        c.cmd(1, "SNAPSHOT", timeout_s=BUDGET_MS / 1000))
    while not taking.done() and (await c.disk.counts(1)).bytes == written:
        await c.sleep(1)
    await c.disk.set(1, sync_us=1000 * OUTAGE_MS)  # for the sync of that write
    await c.sleep(100)
    await c.disk.set(1, sync_us=0, op_us=0)
    await repeat_slowly(c, lambda: two.send(
        Method.INSTALL_SNAPSHOT, budget_ms=BUDGET_MS, term=2, leader=2,
        last_included_index=last, last_included_term=1, done=True, data=data))
    with contextlib.suppress(Failure):  # The node may have given up.
        await taking
    with c.hint("Wait for the snapshot in progress without a timeout, or "
                "refuse the chunk."):
        two, = await sit_again(c, 2)
        await two.install_all(2, last, 1, data, len(data))
        await has_book(c, 1, book(last), "the newer snapshot's commands")


async def repeat_first_request(c: Any, two: Seat, last: int) -> None:
    """The request with entries 1 to 5 arrives again after the log has been
    compacted up to `last`. The node may accept or reject it."""
    await two.append(1, 0, 0, [(1, one) for one in book(5)], commit=5)
    with c.hint(c._if_own(
            "3-replication",
            "In lab 3, the first entry of a request has index prev_log_index "
            "+ 1, even if prev_log_index is 0 and the log has been compacted. "
            "Skip the entries at or below store_base_index().")):
        await matches(c, two, 1, last + 1, 1, False, "the leader never sent that "
                                                     "entry",
                      REPEATED)
    await two.give(1, last, 1, [(1, book(last + 1)[-1])], commit=last + 1)
    await has_book(c, 1, book(last + 1), "each command once")


@test("A repeated AppendEntries from before a snapshot changes nothing",
      part="B", points=1, nodes=2, peers=[2], config=CALM, rule=REPEATED,
      needs="install_in_chunks")
async def repeat_after_compaction(c):
    """The follower stores five entries and takes a snapshot. The same request
    arrives again, followed by a sixth entry. This is repeated after the
    follower has installed a snapshot from the leader."""
    two, = await sit(c, 2)
    await two.give(1, 0, 0, [(1, one) for one in book(5)], commit=5)
    await has_book(c, 1, book(5), "the first five commands")
    await take_snapshot(c)
    await repeat_first_request(c, two, 5)
    await two.install_all(1, 20, 1, state_of(book(20)), 1000)
    await repeat_first_request(c, two, 20)


@test("Installing a snapshot discards a log that conflicts with it",
      part="B", points=1,
      nodes=2, peers=[2], config=CALM,
      rule=INSTALL + ", rule 7", safety=True)
async def contradicting_log(c):
    """The follower has five entries of term 1, and receives a snapshot whose
    last entry is entry 3 of term 2."""
    two, = await sit(c, 2)
    await two.give(1, 0, 0, [(1, b"wrong%d" % n) for n in range(5)])
    await two.install_all(2, 3, 2, state_of(book(3)), 100)
    await has_book(c, 1, book(3), "the snapshot's commands")
    # A leader never contradicts itself within one term.
    with c.hint("Keep the entries after the snapshot only if the log has the "
                "snapshot's last entry with the same term. Otherwise discard "
                "the whole log."):
        await matches(c, two, 3, 5, 1, False,
                      "that entry came after an entry 3 that conflicts with the "
                      "snapshot")
    await matches(c, two, 4, 3, 2, True, "that entry is the last one in the "
                                         "snapshot")
    two, = await sit_again(c, 2)
    await matches(c, two, 5, 5, 1, False, "that entry was discarded", DURABLE)
    await two.give(6, 3, 2, [(6, b"right")], commit=4)
    await has_book(c, 1, book(3) + [b"right"],
                   "the snapshot's commands and one more command")


@test("Installing a snapshot changes neither the current term nor the vote",
      part="B", points=1,
      peers=[2, 3], config=CALM, rule=INSTALL,
      about="term-kept", safety=True)
async def term_stays(c):
    """The node votes in term 7 and rejects a snapshot from an older leader. It
    installs a snapshot whose last entry has term 2, and crashes. Finally, the
    node crashes after it receives the first chunk from a leader of term 9."""
    two, three = await sit(c, 2, 3)
    msg = await two.ask_vote(7)
    c.check(msg["granted"], expected="the vote is granted", observed="refused")
    with c.aside():
        msg = await three.install(6, 10, 2, state_of(book(10)))
        c.check(msg["term"] == 7 and not restores(c), rule=INSTALL + ", rule 1",
                expected="node 1 replies to the leader of term 6 with term 7, "
                         "and does not install that leader's snapshot",
                observed=f"the reply has term {msg['term']}; installed "
                         f"snapshots: {restores(c)}")
    msg = await two._transfer(7, 10, 2, state_of(book(10)), 1000)
    with c.aside():
        c.check(msg["term"] == 7, expected="term 7", observed=str(msg["term"]),
                hint="last_included_term is the term of an entry. Do not "
                     "confuse last_included_term with the current term, which "
                     "never decreases.")
    await has_book(c, 1, book(10), "the snapshot's commands")
    for _ in range(2):
        msg = await three.ask_vote(7, 10, 2)
        with c.aside(unless=msg["granted"]):
            c.check(not msg["granted"] and msg["term"] == 7,
                    expected="the vote is refused in term 7, because node 1 "
                             "voted for node 2",
                    observed=f"{'granted' if msg['granted'] else 'refused'}, "
                             f"in term {msg['term']}")
        two, three = await sit_again(c, 2, 3)
    with c.aside():
        await two.install(9, 20, 2, b"the front", 0, False)
        two, three = await sit_again(c, 2, 3)
        msg = await three.ask_vote(8, 10, 2)
        c.check(msg["term"] == 9, expected="node 1 remembers term 9, which it "
                                           "sent in its reply to a snapshot "
                                           "chunk",
                observed=f"term {msg['term']}", rule=DURABLE,
                hint="Sync a new term before every reply that carries that "
                     "term, not only before the reply to the last chunk.")


@test("After compaction, a voter still knows the term of its last entry",
      part="B", points=1,
      peers=[2, 3], config=CALM,
      rule="Raft paper, section 7, and section 5.4.1 (Election restriction)",
      safety=True)
async def log_check_after_compaction(c):
    """The log's base is entry 10 of term 2, and the log has no entries after
    the base. The node must refuse a candidate that has more entries but whose
    last term is 1."""
    two, three = await sit(c, 2, 3)
    await two.install_all(2, 10, 2, state_of(book(10)), 1000)
    for term in (10, 20):
        for index, last_term, granted in ((30, 1, False), (9, 2, False),
                                          (10, 2, True)):
            term += 1
            msg = await three.ask_vote(term, index, last_term)
            with c.aside(unless=msg["granted"]):
                c.check(msg["granted"] == granted,
                        expected="the vote is "
                                 f"{'granted' if granted else 'refused'}, "
                                 "because the node's last entry is entry 10 "
                                 "of term 2",
                        observed=f"{'granted' if msg['granted'] else 'refused'}",
                        hint="store_term_at(store_base_index()) must return "
                             "the snapshot's term, not 0, also after a "
                             "restart.")
        two, three = await sit_again(c, 2, 3)
    await matches(c, two, 30, 10, 2, True, "that entry is the last one in "
                                           "the snapshot")


@test("A snapshot records the term of its last entry", part="B", points=1,
      peers=[2, 3], config=CALM, rule=INSTALL, safety=True)
async def term_of_the_last_entry(c):
    """Three entries of term 2 are applied. The node is in term 7 when it takes
    a snapshot of those entries."""
    two, three = await sit(c, 2, 3)
    await two.give(2, 0, 0, [(2, one) for one in book(3)], commit=3)
    await three.append(7, 3, 2, commit=3)
    await has_book(c, 1, book(3), "the first three commands")
    await take_snapshot(c)
    two, three = await sit_again(c, 2, 3)
    with c.hint("await_machine_snapshot returns the index and term of the "
                "snapshot's last entry. Do not use the node's current term."):
        await matches(c, three, 7, 3, 2, True, "that entry is the last one in "
                                               "the snapshot")
    msg = await two.ask_vote(8, 3, 2)
    with c.aside():
        c.check(msg["granted"], observed="refused",
                expected="the vote is granted, because both logs end with "
                         "entry 3 of term 2")


@test("A candidate with a fully compacted log reports its last index and term",
      part="B", points=1, peers=[2, 3], config=PATIENT,
      rule="Raft paper, Figure 2, RequestVote RPC, Arguments")
async def campaign_after_compaction(c):
    """A node installs a snapshot, stops hearing from the leader, and requests
    votes. The node requests votes again after a crash."""
    two, _ = await sit(c, 2, 3)
    await two.install_all(5, 10, 2, state_of(book(10)), 1000)
    for _ in range(2):
        for _ in range(4):
            msg = (await two.asked(Method.REQUEST_VOTE)).msg
            if msg["term"] > 5:
                break
        c.check((msg["last_log_index"], msg["last_log_term"]) == (10, 2),
                expected="RequestVote has last_log_index 10 and last_log_term "
                         "2",
                observed=f"last_log_index {msg['last_log_index']} and "
                         f"last_log_term {msg['last_log_term']}")
        two, _ = await sit_again(c, 2, 3)

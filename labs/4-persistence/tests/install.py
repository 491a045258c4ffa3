"""Lab 4, part B: InstallSnapshot, frame by frame: one node, and the test in
its leader's place."""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import RESTORE, Method, test

from .model import Model
from .seat import Seat, sit, sit_again
from .words import (CALM, DURABLE, INSTALL, PATIENT, SLOW_US, commands,
                    has_book, latest_life, snapshot_soon, state_of,
                    take_snapshot)


def book(count: int) -> List[bytes]:
    """The commands that the leader's snapshots are made of."""
    return commands("held", count)


async def matches(c: Any, seat: Seat, term: int, index: int, entry_term: int,
                  wanted: bool, why: str, rule: str = INSTALL) -> None:
    """Whether the node's log has an entry (or its base) there."""
    msg = await seat.append(term, index, entry_term)
    c.check(msg["success"] == wanted,
            expected=f"entry {index} of term {entry_term} is "
                     f"{'there' if wanted else 'not there'}: {why}",
            observed="it is not" if wanted else "it is", rule=rule)


def restores(c: Any) -> List[int]:
    """The snapshots that the node's machine was replaced by, in this life."""
    return [act.index for act in latest_life(c, 1) if act.kind == RESTORE]


@test("A snapshot that comes in pieces replaces the machine and the log",
      part="B", points=2, nodes=2, peers=[2], config=CALM, rule=INSTALL,
      hint="Collect the chunks by offset; with the last one, make the file "
           "durable, restore the machine, then move the log's base.")
async def install_in_chunks(c):
    """An empty follower gets thirty commands in pieces of a hundred bytes, dies
    as soon as the last piece is answered, and goes on from there. Then the disk
    takes longer than the sender of another one waits, who sends it again."""
    two, = await sit(c, 2)
    await c.disk.set(1, sync_us=SLOW_US // 4)
    await two.install_all(3, 30, 2, state_of(book(30)), 100)
    two, = await sit_again(c, 2)
    await has_book(c, 1, book(30), "the snapshot's, after a crash")
    await matches(c, two, 3, 30, 2, True, "the snapshot ends with it", DURABLE)
    await two.give(3, 30, 2, [(3, b"more")], commit=31)
    await has_book(c, 1, book(30) + [b"more"], "the snapshot's and one more")
    data = state_of(book(40))
    await two.send(Method.INSTALL_SNAPSHOT, budget_ms=SLOW_US // 10_000,
                   term=3, leader=2, last_included_index=40, offset=0,
                   last_included_term=3, done=True, data=data)
    await two.install_all(3, 40, 3, data, len(data))
    two, = await sit_again(c, 2)
    await has_book(c, 1, book(40), "the other snapshot's, after a crash")


@test("Pieces that come twice, or too early, do no harm", part="B", points=1,
      nodes=2, peers=[2], config=CALM, rule=INSTALL,
      hint="next_offset is what you want next, whatever came: how much you "
           "have of this snapshot.")
async def wrong_offsets(c):
    """The leader's chunks are out of order, repeated, and begin in the middle.
    The follower says where it stands."""
    two, = await sit(c, 2)
    data = state_of(book(20))

    async def piece(start: int, end: int, wanted: int, done: bool = False
                    ) -> None:
        msg = await two.install(1, 20, 1, data[start:end], start, done)
        c.check(msg["next_offset"] == wanted,
                expected=f"next_offset {wanted} after bytes {start} to {end}",
                observed=str(msg["next_offset"]))

    await piece(100, 200, 0)
    await piece(0, 100, 100)
    await piece(100, 150, 150)
    await piece(100, 150, 150)
    await piece(200, 230, 150)
    await piece(220, len(data), 150, done=True)
    c.check(not restores(c), expected="no snapshot is installed that has a "
            "hole", observed=f"one up to entry {restores(c)[-1:]} was")
    await two.install(1, 20, 1, data[150:], 150, True)
    await has_book(c, 1, book(20), "the snapshot's")


@test("A newer snapshot takes the place of one that is half there", part="B",
      points=1, peers=[2, 3], config=CALM, rule=INSTALL,
      hint="What you have is the beginning of one snapshot: of that term, up "
           "to that entry. Chunks of another one start anew, but for late "
           "ones. A later leader's snapshot may end at any entry.")
async def newer_in_the_middle(c):
    """Chunks are drawn: of the transfer under way, of a newer or an older
    snapshot, of the next leader or a former one, at any offset. Entries and
    restarts come in between. Each answer is the one of docs/protocol.md."""
    model = Model(c)
    await model.sit()
    for _ in range(300 if c.proxy.name == "sim" else 100):
        await model.step()
    await model.restart()


@test("An older snapshot never replaces what is newer", part="B", points=2,
      nodes=2, peers=[2], config=CALM, rule=INSTALL,
      hint="If the machine is there already, or beyond, answer and do nothing. "
           "If the log has the snapshot's last entry, keep what follows it. A "
           "snapshot of the node's own may end later than a newer one that came: "
           "let only one at a time be taken or installed.")
async def older_comes_late(c):
    """First a snapshot behind a snapshot, then one behind entries that are
    applied, then one behind entries that are only stored. At last the node is
    asked for one of its own while a newer one is installed, on a slow disk."""
    two, = await sit(c, 2)
    await two.install_all(1, 20, 1, state_of(book(20)), 1000)
    await two.install_all(1, 10, 1, state_of(book(10)), 1000)
    await has_book(c, 1, book(20), "that of the snapshot up to 20")
    await matches(c, two, 1, 20, 1, True, "a snapshot up to 20 was installed")
    more = commands("more", 6)
    await two.give(1, 20, 1, [(1, one) for one in more], commit=23)
    await has_book(c, 1, book(20) + more[:3], "three entries later")
    await two.install_all(1, 22, 1, state_of(book(20) + more[:2]), 1000)
    await matches(c, two, 1, 26, 1, True, "a snapshot up to 22 is older")
    await two.install_all(1, 25, 1, state_of(book(20) + more[:5]), 1000)
    await matches(c, two, 1, 26, 1, True, "it follows the snapshot's last "
                  "entry, which the log has with the same term")
    await two.append(1, 26, 1, commit=26)
    await has_book(c, 1, book(20) + more, "all of them")
    c.check(22 not in restores(c) and 10 not in restores(c),
            expected="older snapshots are not installed",
            observed=f"installed: {restores(c)}")
    two, = await sit_again(c, 2)
    await two.append(1, 26, 1, commit=26)
    await has_book(c, 1, book(20) + more, "all of them, after a crash")
    for last in range(30, 80, 10):
        await c.disk.set(1, sync_us=SLOW_US // 4)
        c.note(f"node 1: SNAPSHOT, while one up to entry {last} is installed")
        await asyncio.gather(
            two.install_all(1, last, 1, state_of(book(last)), 5000),
            snapshot_soon(c, c.rng.random() * SLOW_US / 1e6))
        await c.disk.set(1, sync_us=0)
        two, = await sit_again(c, 2)
        await has_book(c, 1, book(last), f"the snapshot's up to {last}")
        await two.give(1, last, 1, [(1, b"one more")], commit=last + 1)


@test("A snapshot drops a log that contradicts it", part="B", points=1,
      nodes=2, peers=[2], config=CALM,
      rule=INSTALL + ", rule 7",
      hint="What follows an entry belongs to it. Unless the log has the "
           "snapshot's last entry, with its term, all of the log goes.")
async def contradicting_log(c):
    """The follower has five entries of term 1; the snapshot says that entry 3
    is of term 2."""
    two, = await sit(c, 2)
    await two.give(1, 0, 0, [(1, b"wrong%d" % n) for n in range(5)])
    await two.install_all(2, 3, 2, state_of(book(3)), 100)
    await has_book(c, 1, book(3), "the snapshot's")
    await matches(c, two, 2, 5, 1, False, "it followed another entry 3")
    await matches(c, two, 2, 3, 2, True, "the snapshot ends with it")
    two, = await sit_again(c, 2)
    await matches(c, two, 2, 5, 1, False, "it was dropped", DURABLE)
    await two.give(2, 3, 2, [(2, b"right")], commit=4)
    await has_book(c, 1, book(3) + [b"right"], "the snapshot's and one more")


@test("A snapshot changes neither the term nor the vote", part="B", points=1,
      peers=[2, 3], config=CALM, rule=INSTALL,
      hint="last_included_term is an entry's term. The current term is another "
           "thing, and it never falls.", about="term-kept")
async def term_stays(c):
    """The node votes in term 7, gets a snapshot whose last entry is of term 2,
    and dies. Before, an older leader's snapshot comes. At last it dies after the
    first piece from a leader of term 9."""
    two, three = await sit(c, 2, 3)
    msg = await two.ask_vote(7)
    c.check(msg["granted"], expected="the vote", observed="refused")
    msg = await three.install(6, 10, 2, state_of(book(10)))
    c.check(msg["term"] == 7 and not restores(c), rule=INSTALL + ", rule 1",
            expected="a leader of term 6 is told of term 7, and its snapshot "
                     "is not taken",
            observed=f"term {msg['term']}, installed: {restores(c)}")
    msg = await two.install(7, 10, 2, state_of(book(10)))
    c.check(msg["term"] == 7, expected="term 7", observed=str(msg["term"]))
    await has_book(c, 1, book(10), "the snapshot's")
    for _ in range(2):
        msg = await three.ask_vote(7, 10, 2)
        c.check(not msg["granted"] and msg["term"] == 7,
                expected="refused, in term 7: node 2 has that vote",
                observed=f"{'granted' if msg['granted'] else 'refused'}, in "
                         f"term {msg['term']}")
        two, three = await sit_again(c, 2, 3)
    await two.install(9, 20, 2, b"the front", 0, False)
    two, three = await sit_again(c, 2, 3)
    msg = await three.ask_vote(8, 10, 2)
    c.check(msg["term"] == 9, expected="term 9, which the answer to a piece "
            "of a snapshot named", observed=f"term {msg['term']}", rule=DURABLE,
            hint="A new term is durable before any answer that names it, not "
                 "only the one to the last piece.")


@test("After compaction a log still knows how it ends", part="B", points=1,
      peers=[2, 3], config=CALM,
      rule="Raft paper, section 7, and section 5.4.1 (Election restriction)",
      hint="store_term_at(store_base_index()) is the snapshot's term, not 0, "
           "also after a restart.")
async def log_check_after_compaction(c):
    """Nothing is left in the log but its base, entry 10 of term 2. A candidate
    with more entries of term 1 must not get its vote."""
    two, three = await sit(c, 2, 3)
    await two.install(2, 10, 2, state_of(book(10)))
    for term in (10, 20):
        for index, last_term, granted in ((30, 1, False), (9, 2, False),
                                          (10, 2, True)):
            term += 1
            msg = await three.ask_vote(term, index, last_term)
            c.check(msg["granted"] == granted,
                    expected=f"{'granted' if granted else 'refused'}: the "
                             "node's last entry is 10 of term 2",
                    observed=f"{'granted' if msg['granted'] else 'refused'}")
        two, three = await sit_again(c, 2, 3)
    await matches(c, two, 30, 10, 2, True, "the snapshot ends with it")


@test("A snapshot has the term of its last entry", part="B", points=1,
      peers=[2, 3], config=CALM, rule=INSTALL,
      hint="await_machine_snapshot says of which entry the state is, and of "
           "which term that is. The node's term is another thing.")
async def term_of_the_last_entry(c):
    """Three entries of term 2 are applied. The node is in term 7 when it takes
    a snapshot of them."""
    two, three = await sit(c, 2, 3)
    await two.give(2, 0, 0, [(2, one) for one in book(3)], commit=3)
    await three.append(7, 3, 2, commit=3)
    await has_book(c, 1, book(3), "three entries")
    await take_snapshot(c)
    two, three = await sit_again(c, 2, 3)
    await matches(c, three, 7, 3, 2, True, "the snapshot ends with it")
    msg = await two.ask_vote(8, 3, 2)
    c.check(msg["granted"], observed="refused",
            expected="the vote for a log that ends as this one does: entry 3 "
                     "of term 2")


@test("A candidate whose log is all in its snapshot says how it ends",
      part="B", points=1, peers=[2, 3], config=PATIENT,
      rule="Raft paper, Figure 2, RequestVote RPC, Arguments")
async def campaign_after_compaction(c):
    """A node gets a snapshot, hears nobody any more, and asks for votes; again
    after a crash."""
    two, _ = await sit(c, 2, 3)
    await two.install(5, 10, 2, state_of(book(10)))
    for _ in range(2):
        for _ in range(4):
            msg = (await two.asked(Method.REQUEST_VOTE)).msg
            if msg["term"] > 5:
                break
        c.check((msg["last_log_index"], msg["last_log_term"]) == (10, 2),
                expected="last entry 10 of term 2",
                observed=f"last entry {msg['last_log_index']} of term "
                         f"{msg['last_log_term']}")
        two, _ = await sit_again(c, 2, 3)

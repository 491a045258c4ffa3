"""The test as node 1's leader, who notes what node 1 promises, and holds it to
that: a term that it has named, entries that it holds, a snapshot that it has
taken, and the bytes of each state that it restores."""

from __future__ import annotations

import asyncio
import functools
import struct
from typing import Any

from conclave import RESTORE, SNAPSHOT, START, Cluster, Failure, Method

from .seat import Seat, sit, sit_or_refused
from .words import (COMPACT, DISK, DURABLE, HELD, INSTALL, SOON_S, TAKEN,
                    snapshot_soon)

ENTRY_TERM = 2       # of all entries: any later leader may send them
FILLER = b"~" * 40   # is in every state, and in no entry
ROOM = 1 << 30
TRIES = 30           # chunks that take a transfer no further
SILENCE_S = 0.25     # after a fault of a fast disk: a leader would ask again


def filled_state(count: int, size: int) -> bytes:
    """A ledger of so many commands, which keeps one of a size."""
    piece = struct.pack("<QQI", count, 1, size) + FILLER[:1] * size
    return struct.pack("<I", len(piece)) + piece


def pieces_state(count: int) -> bytes:
    """A ledger of so many commands, each of which fills a piece."""
    command = struct.pack("<I", 60_000) + FILLER[:1] * 60_000
    return filled_state(count, 60_000) + (count - 1) * (
        struct.pack("<I", len(command)) + command)


def _bytes_hash(seed: int, piece: bytes) -> int:
    """As in handout/runtime/wire.c."""
    whole = len(piece) // 8
    value = seed ^ len(piece)
    for word in struct.unpack_from(f"<{whole}Q", piece):
        value = (value ^ word) * 0x9e3779b97f4a7c15 & HELD
        value ^= value >> 32
    value ^= int.from_bytes(piece[8 * whole:], "big")
    for factor in 0x9e3779b97f4a7c15, 0xff51afd7ed558ccd, 0xc4ceb9fe1a85ec53:
        value = value * factor & HELD
        value ^= value >> 33
    return value


@functools.lru_cache(maxsize=4)
def summary_of(state: bytes) -> bytes:
    """What a host is told of a state: the length and the hash of its pieces
    (handout/raft/machine.c)."""
    length = value = 0
    while state:
        size, = struct.unpack_from("<I", state)
        length, value = length + size, _bytes_hash(value, state[4:4 + size])
        state = state[4 + size:]
    return struct.pack("<QQ", length, value)


class Transfer:
    """A snapshot on its way, and where its next chunk begins."""

    def __init__(self, seat: Seat, term: int, last: int, state: bytes,
                 chunk_bytes: int) -> None:
        self.seat, self.term, self.last = seat, term, last
        self.state, self.chunk_bytes = state, chunk_bytes
        self.offset = 0
        self.has_ended = False   # node 1 holds it all, or is in a later term


class Leader:
    """Seats 2 and 3, and what node 1 has told them."""

    two: Seat
    three: Seat

    def __init__(self, c: Cluster) -> None:
        self.c = c
        self.term = ENTRY_TERM     # the latest in which node 1 was asked
        self.top = 0               # the last entry that it was sent in any way
        self.has_no_ops = False    # entries are empty: the state stays
        self.same_state = b""      # if set, the state of every transfer
        self.sizes: dict[int, int] = {}  # of large entries, by their index
        self.may_end = False       # its disk has had a fault in this life
        self.named = 0             # the highest term in its answers
        self.stored = 0            # the last entry that it has said it holds
        self.taken = 0             # the last one before a SNAPSHOT that was OK
        self.applied = 0           # in this life
        self.began_with = 0        # the first snapshot restored in this life
        self._states: dict[int, set[bytes]] = {}  # summaries, by their entry
        self._acts = 0             # that have been looked at
        self._seat_ids = 2, 3

    async def sit(self) -> None:
        """Takes the seats."""
        self.two, self.three = await sit(self.c, *self._seat_ids)

    def command(self, index: int) -> bytes:
        """Of an entry."""
        return b"" if self.has_no_ops else \
            (b"entry %d." % index).ljust(self.sizes.get(index, 0))

    # Requests

    async def ask(self, seat: Seat, method: int, what: str, **fields: Any
                  ) -> dict[str, Any] | None:
        """A request's answer. None: an error; after a fault also silence."""
        if not self.c.alive(1):
            return None
        self.c.note(f"node {seat.id}, in term {fields['term']}: {what}")
        try:
            answer = seat.outcome_of(await seat.send(method, **fields))
            msg = await (asyncio.wait_for(answer, SILENCE_S) if self.may_end
                         else answer)
        except (Failure, asyncio.TimeoutError):
            if not self.may_end:
                raise
            msg = {"outcome": "none"}
        told = ", ".join(f"{name} {msg[name]}" for name in (
            "term", "granted", "success", "match_index", "next_offset", "text")
            if name in msg)
        self.c.note(f"node 1's reply to {what}: {told or 'none'}")
        if msg["outcome"] != 0:
            return None
        self.named = max(self.named, msg["term"])
        return msg

    async def append(self, last: int, commit: int) -> bool:
        """The entries behind those that node 1 holds: whether it takes any."""
        prev = self.stored
        self.top = max(self.top, last)
        msg = await self.ask(
            self.two, Method.APPEND_ENTRIES,
            f"entries {prev + 1} to {last}, commit {commit}", term=self.term,
            leader=self.two.id, prev_log_index=prev, leader_commit=commit,
            prev_log_term=ENTRY_TERM if prev else 0,
            entries=[(ENTRY_TERM, self.command(index))
                     for index in range(prev + 1, last + 1)])
        if msg and msg["success"]:
            self.stored = max(self.stored, msg["match_index"])
        return self.stored > prev

    def transfer(self, last: int, state: bytes, chunks: int,
                 seat: Seat | None = None) -> Transfer:
        """A snapshot up to an entry, of which nothing is sent yet."""
        self.top = max(self.top, last)
        self._states.setdefault(last, set()).add(summary_of(state))
        return Transfer(seat or self.two, self.term, last, state,
                        -(-len(state) // chunks))

    async def send_bytes(self, it: Transfer, start: int, end: int
                         ) -> dict[str, Any] | None:
        """Any chunk: the answer."""
        return await self.ask(
            it.seat, Method.INSTALL_SNAPSHOT, f"bytes {start} to {end} of "
            f"{len(it.state)} of a snapshot up to entry {it.last}",
            term=it.term, leader=it.seat.id, last_included_index=it.last,
            last_included_term=ENTRY_TERM, offset=start,
            done=end == len(it.state), data=it.state[start:end])

    async def chunk(self, it: Transfer) -> bool:
        """The chunk that node 1 wants: whether the transfer gets on."""
        start = it.offset
        msg = await self.send_bytes(
            it, start, min(start + it.chunk_bytes, len(it.state)))
        if msg and msg["term"] != it.term:
            it.has_ended = True
        elif msg and msg["next_offset"] >= len(it.state):
            it.has_ended = True
            self.stored = max(self.stored, it.last)
        elif msg:
            it.offset = msg["next_offset"]
        return it.has_ended or it.offset > start

    async def finish(self, it: Transfer) -> None:
        """Sends chunks as a leader does, until the transfer has ended."""
        in_vain = 0
        while not it.has_ended and in_vain < TRIES and self.c.alive(1):
            if not await self.chunk(it):
                in_vain += 1
                if in_vain == 3 and not await self.has_log():
                    return
                await self.c.sleep(50)
        with self.c.aside(unless=not self.may_end):
            self.c.check(it.has_ended or not self.c.alive(1), rule=INSTALL,
                         expected=f"the snapshot up to entry {it.last} is "
                                  "received, because the disk works and the "
                                  "log accepts entries",
                         observed="the transfer made no progress after "
                                  f"{TRIES} chunks")

    async def has_log(self) -> bool:
        """Whether node 1's log works: after a fault it need not."""
        return not self.may_end or await self.append(self.top + 1, 0)

    async def snapshot(self) -> bool:
        """SNAPSHOT: whether it is answered OK."""
        self.look()
        applied = self.applied
        reply = await snapshot_soon(self.c, 0) if self.c.alive(1) else None
        self.c.note(
            f"node 1: SNAPSHOT -> {repr(reply) if reply else 'no reply'}")
        if reply == b"OK":
            self.taken = max(self.taken, applied)
        return reply == b"OK"

    async def go_on(self) -> None:
        """Node 1 is given all entries and one more, and applies them."""
        last = self.top + 1
        for _ in range(TRIES):
            if self.stored < last and not await self.append(last, last):
                if self.may_end:
                    return
                await self.c.sleep(20)
        if self.look() < last:
            await self.c.until(
                lambda: self.look() >= last or not self.c.alive(1),
                what=f"node 1 stores and applies all entries up to {last}",
                limit_s=SOON_S, rule=COMPACT,
                hint="After you restore a snapshot, call replication_restored "
                     "and store_compact with no await_ in between."
                     if self.stored >= last else None)

    # What was promised

    def look(self) -> int:
        """Judges what node 1 has done to its machine: how far that is."""
        acts = self.c.log.acts(1)
        for act in acts[self._acts:]:
            if act.kind == START:
                self.applied = self.began_with = 0
            elif act.kind == SNAPSHOT:
                self._states.setdefault(act.index, set()).add(act.head)
            elif act.kind == RESTORE:
                self.began_with = self.began_with or act.index
                self.c.check(
                    act.head in self._states.get(act.index, ()), node=1,
                    expected=f"the restored state after entry {act.index} "
                             "equals the snapshot that was sent or taken",
                    observed="the restored state "
                    "has different contents",
                    rule="docs/protocol.md, InstallSnapshot: the follower has "
                    "the first n bytes of this transfer")
            self.applied = max(self.applied, act.index)
        self._acts = len(acts)
        return self.applied

    async def check_log(self, rule: str) -> None:
        """Node 1 holds what it has said that it holds."""
        self.c.check(
            not self.stored
            or await self.two.has(self.term, self.stored, ENTRY_TERM),
            rule=rule,
            expected=f"node 1 has all entries up to {self.stored} in its log "
                     "or its snapshot, because it acknowledged them",
            observed="some of these "
            "entries are missing", node=1, violates="durable")

    async def restart(self) -> None:
        """The power fails. Node 1 starts, and has all that it has promised."""
        c = self.c
        words = "" if c.alive(1) else c.last_words(1)
        with c.aside():
            c.check(c.alive(1) or words, expected="a node that exits prints "
                                                  "an error message",
                    observed="the node exited without an error "
                             "message", rule=DISK)
        await c.power_cut(1)
        await c.disk.set(1, sync_us=0, op_us=0)
        seats = await sit_or_refused(c, *self._seat_ids)
        c.check(seats, expected="node 1 starts from a complete snapshot, "
                                "either the previous one or the new one, and "
                                "the log after it", node=1,
                observed=f"node 1 refused to start: '{c.last_words(1)}'",
                rule=DISK if self.may_end else DURABLE, violates="restarts")
        self.two, self.three = seats
        self.may_end = False
        await self.check_promises()

    async def check_promises(self) -> None:
        """Node 1, which has just started, knows all that it has said."""
        c = self.c
        # Node 3 asks: a seat whose streams stay unused dials later each time.
        msg = await self.three.answer_to(await self.three.send_append(1))
        with c.aside():
            c.check(msg["term"] >= self.named, rule=DURABLE, node=1,
                    expected=f"node 1 remembers term {self.named}, which it "
                             "sent in a reply",
                    observed=f"term {msg['term']} after a crash",
                    hint="The term can change during any await_. Make sure "
                         "that the term in a reply is durable before you send "
                         "the reply.")
        await self.check_log(DURABLE)
        self.look()
        c.check(self.began_with >= self.taken, rule=TAKEN, node=1,
                expected="node 1 starts from a snapshot of entry "
                         f"{self.taken} or later, because SNAPSHOT returned "
                         "OK",
                observed="node 1 started from the snapshot of entry "
                         f"{self.began_with}")

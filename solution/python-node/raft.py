"""Leader election and log replication, as in Figure 2 of the Raft paper."""

from __future__ import annotations

import asyncio
import random
import struct
import time
from typing import Callable

from network import Network, spawn
from storage import APPLY, Entry, Record, Store

REQUEST_VOTE, APPEND_ENTRIES = 1, 2
VOTE = struct.Struct("<QIQQ")  # term, candidate, last index, last term
VOTE_REPLY = struct.Struct("<Q?")  # term, granted
APPEND = struct.Struct(
    "<QIQQQI"
)  # term, leader, prev index and term, commit, n
APPEND_REPLY = struct.Struct(
    "<Q?QQQ"
)  # term, success, match, conflict index and term
ENTRY = struct.Struct("<QI")  # term, length
MAX_ENTRIES = 64  # in one request


def decode_entries(data: bytes, count: int) -> list[Entry]:
    entries, offset = [], 0
    for _ in range(count):
        term, length = ENTRY.unpack_from(data, offset)
        offset += ENTRY.size + length
        entries.append((term, data[offset - length:offset]))
    if offset != len(data):
        raise ValueError("the entries do not fill the request")
    return entries


class Raft:
    """One node. Every change of state wakes the tasks that wait in `until`."""

    def __init__(
        self,
        me: int,
        peers: list[int],
        seconds: Callable[[str], float],
        store: Store,
        record: Record,
        network: Network,
    ):
        self.me, self.peers, self.store = me, peers, store
        self.leader: int | None = None
        self.commit = self.applied = 0
        self._seconds = seconds  # the configured duration with this name
        self._record, self._network = record, network
        self._majority = (len(peers) + 1) // 2 + 1
        self._match: dict[int, int] = {}
        self._round = 0  # of leadership confirmation
        self._confirmed: dict[
            int, int
        ] = {}  # the last round each peer answered
        self._waiters: set[asyncio.Future[None]] = set()
        self._reset_timer()
        network.handlers = {
            REQUEST_VOTE: self._on_vote,
            APPEND_ENTRIES: self._on_append,
        }
        spawn(self._run_timer())
        spawn(self._run_applier())

    def _notify(self) -> None:
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)

    async def until(
        self, holds: Callable[[], bool], limit_s: float | None = None
    ) -> None:
        """Waits until the condition holds or the time is over."""
        deadline = time.monotonic() + (1e6 if limit_s is None else limit_s)
        while not holds() and time.monotonic() < deadline:
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.add(waiter)
            await asyncio.wait({waiter}, timeout=deadline - time.monotonic())
            self._waiters.remove(waiter)

    def leads(self, term: int) -> bool:
        return self.leader == self.me and self.store.term == term

    def _see_term(self, term: int) -> None:
        if term > self.store.term:
            if self.leader == self.me:
                self._reset_timer()
            self.store.term, self.store.vote, self.leader = term, None, None
            self._notify()

    # Elections

    def _reset_timer(self) -> None:
        self._deadline = time.monotonic() + random.uniform(
            self._seconds("election_min_ms"), self._seconds("election_max_ms")
        )

    async def _run_timer(self) -> None:
        while True:
            await asyncio.sleep(
                min(
                    self._deadline - time.monotonic(),
                    self._seconds("election_min_ms"),
                )
            )
            if time.monotonic() >= self._deadline:
                self._reset_timer()
                if self.leader != self.me:
                    spawn(self._campaign())

    async def _campaign(self) -> None:
        store = self.store
        self._see_term(store.term + 1)
        store.vote = self.me
        term, votes = store.term, {self.me}
        await store.sync()

        def is_open() -> bool:
            return store.term == term and self.leader is None

        async def ask(peer: int) -> None:
            body = VOTE.pack(
                term, self.me, len(store.log), store.term_at(len(store.log))
            )
            reply = await self._network.call(
                peer, REQUEST_VOTE, body, self._seconds("election_max_ms")
            )
            if reply is not None:
                reply_term, granted = VOTE_REPLY.unpack(reply)
                self._see_term(reply_term)
                if granted and reply_term == term:
                    votes.add(peer)
                    self._notify()

        for peer in self.peers if is_open() else ():
            spawn(ask(peer))
        await self.until(lambda: not is_open() or len(votes) >= self._majority)
        if is_open():
            self._lead(term)

    async def _on_vote(self, sender: int, body: bytes) -> bytes:
        store = self.store
        term, candidate, last_index, last_term = VOTE.unpack(body)
        if candidate != sender:
            raise ValueError("the candidate is not the sender")
        self._see_term(term)
        own_last = (store.term_at(len(store.log)), len(store.log))
        granted = (
            term == store.term
            and store.vote in (None, candidate)
            and (last_term, last_index) >= own_last
        )
        if granted:
            store.vote = candidate
            self._reset_timer()
        reply = VOTE_REPLY.pack(store.term, granted)
        await store.sync()
        return reply

    # The follower

    async def _on_append(self, sender: int, body: bytes) -> bytes:
        store = self.store
        term, leader, prev, prev_term, commit, count = APPEND.unpack_from(body)
        entries = decode_entries(body[APPEND.size:], count)
        if leader != sender:
            raise ValueError("the leader is not the sender")
        self._see_term(term)
        result = (False, 0, 0, 0)
        if term == store.term:
            self.leader = leader
            self._reset_timer()
            result = self._append(prev, prev_term, entries, commit)
            self._notify()
        while True:  # the reply must not show a term that is not durable yet
            synced_term = store.term
            await store.sync()
            if synced_term == store.term:
                return APPEND_REPLY.pack(
                    store.term,
                    *(result if term == store.term else (False, 0, 0, 0)),
                )

    def _append(
        self, prev: int, prev_term: int, entries: list[Entry], commit: int
    ) -> tuple[bool, int, int, int]:
        log = self.store.log
        if prev > len(log):
            return False, 0, len(log) + 1, 0
        own_term = self.store.term_at(prev)
        if prev and own_term != prev_term:
            return (
                False,
                0,
                [term for term, _ in log].index(own_term) + 1,
                own_term,
            )
        for index, entry in enumerate(entries, prev + 1):
            if index > len(log) or log[index - 1][0] != entry[0]:
                log[index - 1:] = [entry]
        match = prev + len(entries)
        self.commit = max(self.commit, min(commit, match))
        return True, match, 0, 0

    async def _run_applier(self) -> None:
        while True:
            await self.until(lambda: self.applied < self.commit)
            while self.applied < self.commit:
                if self._seconds("apply_ms"):
                    await asyncio.sleep(self._seconds("apply_ms"))
                self.applied += 1
                self._record.add(
                    APPLY, self.applied, *self.store.log[self.applied - 1]
                )
                self._notify()

    # The leader

    def _lead(self, term: int) -> None:
        self.leader = self.me
        self._match = dict.fromkeys(self.peers, 0)
        self._confirmed = dict.fromkeys(self.peers, 0)
        no_op = self.propose(b"")
        for peer in self.peers:
            spawn(self._replicate(peer, term, no_op))

    def propose(self, command: bytes) -> int:
        """Appends an entry to the leader's log, and returns its index."""

        async def persist() -> None:
            await self.store.sync()
            self._advance_commit()

        self.store.log.append((self.store.term, command))
        spawn(persist())
        self._notify()
        return len(self.store.log)

    async def confirm(self, limit_s: float | None) -> bool:
        """Whether a majority still follows this leader."""
        self._round += 1
        term, wanted = self.store.term, self._round
        self._notify()

        def is_confirmed() -> bool:
            return self.store.term_at(
                self.commit
            ) == term and self._majority <= 1 + sum(
                answered >= wanted for answered in self._confirmed.values()
            )

        await self.until(
            lambda: not self.leads(term) or is_confirmed(), limit_s
        )
        return self.leads(term) and is_confirmed()

    def _advance_commit(self) -> None:
        store = self.store
        for index in range(len(store.log), self.commit, -1):
            if self.leader != self.me or store.term_at(index) != store.term:
                break
            copies = sum(match >= index for match in self._match.values())
            if copies + store.is_durable(index) >= self._majority:
                self.commit = index
                break
        self._notify()

    async def _replicate(self, peer: int, term: int, next_index: int) -> None:
        """Sends when there is something new and no request is in flight, and
        otherwise once per heartbeat interval."""
        store, is_idle, sent_round = self.store, False, 0

        async def exchange() -> None:
            nonlocal next_index, is_idle
            if not self.leads(term):
                return
            prev, asked_round = next_index - 1, sent_round
            entries = store.log[prev:prev + MAX_ENTRIES]
            body = APPEND.pack(
                term,
                self.me,
                prev,
                store.term_at(prev),
                self.commit,
                len(entries),
            ) + b"".join(
                ENTRY.pack(made_in, len(data)) + data
                for made_in, data in entries
            )
            reply = await self._network.call(
                peer, APPEND_ENTRIES, body, self._seconds("election_max_ms")
            )
            if reply is None:
                return
            reply_term, success, match, conflict_index, _ = (
                APPEND_REPLY.unpack(reply)
            )
            self._see_term(reply_term)
            if not self.leads(term):
                return
            self._confirmed[peer] = max(self._confirmed[peer], asked_round)
            if success:
                match = min(match, prev + len(entries))
                self._match[peer] = max(self._match[peer], match)
                next_index = self._match[peer] + 1
                is_idle = match > prev or not entries
            elif prev == next_index - 1:
                next_index = max(
                    self._match[peer] + 1, min(conflict_index, prev)
                )
                is_idle = True
            self._advance_commit()

        def has_work() -> bool:
            return (
                not self.leads(term)
                or is_idle
                and (next_index <= len(store.log) or sent_round < self._round)
            )

        while self.leads(term):
            is_idle, sent_round = False, self._round
            spawn(exchange())
            await self.until(has_work, self._seconds("heartbeat_ms"))

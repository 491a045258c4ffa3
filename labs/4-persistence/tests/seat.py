"""A seat of lab 4's tests: one peer of the node, played frame by frame."""

from __future__ import annotations

import asyncio
import contextlib
from typing import Any, Dict, List, Optional

import conclave
from conclave import ErrorReply, Failure, Frame, Method

from .words import DAMAGE, HELD, SOON_S, _violating

REFUSALS = 200  # in one transfer, a heartbeat interval apart


class Seat(conclave.Seat):
    """The kit's, that sends snapshots too, and is asked request by request."""

    def __init__(self, c: Any, number: int, node: int):
        super().__init__(c, number, node)
        self._reading = asyncio.Lock()

    async def outcome_of(self, call: int) -> Dict[str, Any]:
        """The kit's, for which several tasks may wait at once."""
        while call not in self._replies:
            async with self._reading:
                if call not in self._replies:
                    reply = await self.ask_on.recv_of("REPLY")
                    self._replies[reply.call_id] = reply
        return await super().outcome_of(call)

    async def install(self, term: int, last: int, last_term: int, data: bytes,
                      offset: int = 0, done: bool = True) -> Dict[str, Any]:
        """One InstallSnapshot."""
        msg = await self.ask(Method.INSTALL_SNAPSHOT, term=term,
                             leader=self.id, last_included_index=last,
                             last_included_term=last_term, offset=offset,
                             done=done, data=data)
        self.c.note(f"node {self.id}, the leader of term {term}, sends bytes "
                    f"{offset} to {offset + len(data)} of a snapshot up to "
                    f"entry {last}{' (the last chunk)' if done else ''}: "
                    + ("node 1 does not need this snapshot"
                       if msg["next_offset"] == HELD else
                       f"next_offset {msg['next_offset']}")
                    + f", term {msg['term']}")
        return msg

    async def _transfer(self, term: int, last: int, last_term: int,
                        data: bytes, size: int, offset: int = 0
                        ) -> Dict[str, Any]:
        """Sends a snapshot as a leader does, and returns the last reply. It
        repeats a chunk after an error, and otherwise continues at the offset
        that the follower asks for."""
        sent = refusals = 0
        while True:
            end = min(offset + size, len(data))
            sent = max(sent, end)
            is_quiet = 1 < refusals < REFUSALS
            with self.c.story.quiet() if is_quiet else contextlib.nullcontext():
                try:
                    msg = await self.install(term, last, last_term,
                                             data[offset:end], offset,
                                             end == len(data))
                    wanted = msg["next_offset"]
                except ErrorReply:
                    if refusals == REFUSALS:
                        raise
                    wanted = offset
            if wanted >= len(data):
                return msg
            self.c.check(
                wanted <= sent and (wanted > offset or refusals < REFUSALS),
                expected=f"next_offset {end}, the end of this chunk"
                if end < len(data) else "next_offset after the last chunk is "
                f"at least the state's length, {end}",
                observed=str(wanted), rule="docs/protocol.md, InstallSnapshot")
            if wanted <= offset:
                refusals += 1
                await self.c.sleep(self.c.config["heartbeat_ms"])
            offset = wanted

    async def install_all(self, term: int, last: int, last_term: int,
                          data: bytes, size: int) -> None:
        """A whole snapshot, in chunks of a size."""
        await self._transfer(term, last, last_term, data, size)

    # It is asked

    async def asked(self, method: Optional[int] = None,
                    limit_s: Optional[float] = SOON_S) -> Frame:
        """The same, and soon."""
        return await super().asked(method, limit_s)

    async def reply(self, request: Frame, **fields: Any) -> None:
        await self.asked_on.reply(request, term=request.msg["term"], **fields)

    async def accept(self, request: Frame) -> int:
        """Says yes to whatever it is; the last entry that it brought."""
        msg = request.msg
        if request.method == Method.REQUEST_VOTE:
            await self.reply(request, granted=True)
            return 0
        if request.method != Method.APPEND_ENTRIES:
            await self.reply(request, next_offset=HELD)
            return msg["last_included_index"]
        last = msg["prev_log_index"] + len(msg["entries"])
        await self.reply(request, success=True, match_index=last)
        return last

    async def elect(self) -> Frame:
        """Grants what is asked until the node leads: its first AppendEntries,
        not answered yet."""
        for _ in range(60):
            request = await self.asked()
            if request.method != Method.REQUEST_VOTE:
                return request
            await self.accept(request)
        raise Failure("the node becomes the leader, because it was granted "
                      "the votes that it needed",
                      f"node {self.node} sent sixty RequestVote messages "
                      "instead")

    async def follow(self) -> None:
        """Says yes for ever."""
        while True:
            await self.accept(await self.asked())


async def sit(c: Any, *seats: int) -> List[Seat]:
    """Takes several places around node 1."""
    taken = [Seat(c, seat, 1) for seat in seats]
    for one in taken:
        await one.sit(SOON_S)
    return taken


async def sit_again(c: Any, *seats: int) -> List[Seat]:
    """Node 1 loses its power and starts; the seats are taken anew."""
    await c.power_cut(1)
    with _violating(c, "restarts"):
        await c.start(1)
        return await sit(c, *seats)


async def sit_or_refused(c: Any, *seats: int) -> List[Seat]:
    """Starts node 1, which may refuse, with a sentence: then []."""
    place = c.nodes[1]
    place.may_give_up = True
    try:
        await c.start(1)
        c.may_give_up(1)
        sitting = asyncio.ensure_future(sit(c, *seats))
        while c.alive(1) and not sitting.done():
            await c.sleep(20)
        if c.alive(1):
            place.may_give_up = place.process.ending = False
            return await sitting
        sitting.cancel()
    except Failure:
        if not await c.ended(1, 1.0):
            raise
    with c.aside():
        c.check(c.last_words(1), expected="a node that refuses to start "
                                          "prints an error message",
                observed="the node exited without an error message", rule=DAMAGE)
    c.note(f"node 1 refuses to start: {c.last_words(1)}")
    return []

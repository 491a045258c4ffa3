"""Subscribers of node 1, and the messages that each of them is owed.

The test scripts the roster, so that part C does not depend on the agent.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Any, AsyncIterator, Callable

from conclave import Cluster, Connection, Failure, Table, encode_command

MAX_SUBSCRIBERS, MIN_BACKLOG, MAX_BACKLOG = 32, 64, 256
RULE = "labs/15-discovery/README.md, Part C"
# The provided code takes up to 20 ms to notice that a client reads.
_PROMPT_MS = 130
_PORTS = 0, 0, 0, 1, 80, 256, 32768, 65535


def _cell(messages: list[str], place: int) -> str:
    text = messages[place] if place < len(messages) else "-"
    return text if len(text) <= 30 else text[:27] + "..."


class Subscriber:
    def __init__(self, number: int, connection: Connection):
        self.name = f"subscriber {number}"
        self.owed: list[str] = []
        self.heard: list[str] = []
        self.is_stalled = False
        self.is_closed = False
        self.largest_backlog = 0
        self._checked = 0
        self._connection = connection
        self._replies: asyncio.Queue[Any] = asyncio.Queue()
        self._reader = asyncio.ensure_future(self._read())

    async def _read(self) -> None:
        try:
            while True:
                reply = await self._connection.reply()
                if isinstance(reply, list) and reply[0] == b"message":
                    self.heard.append(reply[2].decode())
                else:
                    self._replies.put_nowait(reply)
        except (EOFError, OSError):
            self.is_closed = True
            self._replies.put_nowait(None)

    async def cmd(self, *words: str) -> None:
        if not self.is_closed:
            with contextlib.suppress(OSError):  # The reader notices it too.
                await self._connection.send(encode_command(*words))
            await self._replies.get()

    def close(self) -> None:
        self._reader.cancel()
        self._connection.close()

    def failure(self, expected: str, observed: str, place: int,
                violates: str = "") -> Failure:
        rows = []
        for at in range(max(0, place - 2), place + 2):
            if at < max(len(self.owed), len(self.heard)):
                rows.append(
                    [str(at + 1), _cell(self.owed, at), _cell(self.heard, at)])
        return Failure(expected, observed, rule=RULE, node=1,
                       violates=violates,
                       table=Table(["message", "expected", "received"], rows))

    def check_order(self) -> None:
        for place in range(self._checked, len(self.heard)):
            if place == len(self.owed):
                expected = "no further message"
            elif self.owed[place] != self.heard[place]:
                expected = f'"{self.owed[place]}" as message {place + 1}'
            else:
                continue
            raise self.failure(
                f"{self.name} gets {expected}",
                f'it got "{self.heard[place]}"', place, "exact_feed")
        self._checked = len(self.heard)

    @property
    def backlog(self) -> int:
        """The first message is the list, which does not count."""
        return len(self.owed) - max(1, len(self.heard))

    @property
    def is_waiting(self) -> bool:
        reads = not self.is_closed and not self.is_stalled
        return reads and len(self.heard) < len(self.owed)

    def check_connection(self) -> None:
        place = len(self.heard)
        if self.is_closed and self.largest_backlog <= MIN_BACKLOG:
            raise self.failure(
                f"{self.name} stays subscribed; its largest backlog was "
                f"{self.largest_backlog}",
                "await_feed returned, so the client was disconnected", place)

    @property
    def is_overdue(self) -> bool:
        """A queue that omits the change in flight does no harm."""
        return not self.is_closed and self.backlog > MAX_BACKLOG + 1


class Feeds:
    def __init__(self, c: Cluster):
        self._c = c
        self._ports = [0] * 16
        self._opened = 0
        self.subscribers: list[Subscriber] = []

    async def _wait(self, is_done: Callable[[], Any]) -> None:
        """Gives the node time to act. The caller checks the result."""
        await self._c.sleep(_PROMPT_MS)
        if self._c.proxy.name != "sim":
            with contextlib.suppress(Failure), self._c.story.quiet():
                await self._c.until(is_done)

    async def _gap_or_delay(self, subscriber: Subscriber, expected: str,
                            observed: str) -> Failure:
        """The client reads, and the list changes once more. That shows whether
        the feed is only late, or has skipped a change."""
        late = subscriber.failure(expected, observed, len(subscriber.heard))
        late.until_ms = self._c.now_ms()
        if subscriber.is_stalled:
            await subscriber.cmd("STALL", "0")
            await self._c.sleep(_PROMPT_MS)
        subscriber.owed.append("up 2:2")
        await self._c.cmd(1, "SCRIPT", 2, 2, quiet=True)
        await self._c.sleep(_PROMPT_MS)
        try:
            subscriber.check_order()
        except Failure as skipped:
            if subscriber.is_stalled:
                self._c.note(f"{subscriber.name} reads again")
            self._c.note("the list changes: up 2:2")
            return skipped
        return late

    async def _check(self) -> None:
        await self._wait(
            lambda: not any(client.is_waiting for client in self.subscribers))
        for subscriber in self.subscribers:
            subscriber.check_order()
        for subscriber in list(self.subscribers):
            subscriber.check_connection()
            if subscriber.is_overdue:
                raise await self._gap_or_delay(
                    subscriber,
                    f"await_feed returns, because {subscriber.name} has a "
                    f"backlog of {subscriber.backlog}",
                    "it has not returned after 100 ms")
            if subscriber.is_waiting:
                message = subscriber.owed[len(subscriber.heard)]
                raise await self._gap_or_delay(
                    subscriber,
                    f'{subscriber.name} gets "{message}" within 100 ms',
                    "that message has not arrived")
            if subscriber.is_closed:
                self._c.note(f"node 1 has disconnected {subscriber.name}")
                self.subscribers.remove(subscriber)
                subscriber.close()

    async def subscribe(self, is_stalled: bool = False) -> Subscriber:
        self._opened += 1
        subscriber = Subscriber(self._opened, await self._c.node(1).connect())
        self.subscribers.append(subscriber)
        if is_stalled:
            await self.stall(subscriber)
        servers = [
            f"{node}:{port}" for node, port in enumerate(self._ports) if port]
        subscriber.owed.append(" ".join(["list", *servers]))
        self._c.note(f"{subscriber.name} subscribes")
        await subscriber.cmd("SUBSCRIBE", "servers")
        await self._check()
        return subscriber

    async def stall(self, subscriber: Subscriber,
                    is_stalled: bool = True) -> None:
        subscriber.is_stalled = is_stalled
        action = "stops reading" if is_stalled else "reads again"
        self._c.note(f"{subscriber.name} {action}")
        await subscriber.cmd("STALL", str(int(is_stalled)))
        await self._check()

    async def change(self, count: int, burst: int = MIN_BACKLOG) -> None:
        """A client that reads has to survive bursts of the default size."""
        c = self._c
        for done in range(0, count, burst):
            words: list[int] = []
            messages = []
            for _ in range(min(burst, count - done)):
                node = c.rng.choice([0, 1, 15, c.rng.randrange(16)])
                port = c.rng.choice([
                    port for port in _PORTS if port != self._ports[node]])
                self._ports[node] = port
                words += node, port
                messages.append(
                    f"up {node}:{port}" if port else f"down {node}")
            for subscriber in self.subscribers:
                subscriber.owed += messages
                subscriber.largest_backlog = max(subscriber.largest_backlog,
                                                 subscriber.backlog)
            if len(messages) == 1:
                c.note(f"the list changes: {messages[0]}")
            else:
                c.note(f"the list changes {len(messages)} times at once")
            await c.cmd(1, "SCRIPT", *words, quiet=True)
            await self._check()

    async def idle(self, seconds: int) -> None:
        self._c.note(f"nothing changes for {seconds} s")
        await self._c.sleep(1000 * seconds)
        await self._check()

    async def end(self, subscriber: Subscriber, unsubscribes: bool) -> None:
        async def has_returned() -> bool:
            count: int = await self._c.cmd(1, "SUBSCRIBERS", quiet=True)
            return count < len(self.subscribers)

        action = "unsubscribes" if unsubscribes else "disconnects"
        self._c.note(f"{subscriber.name} {action}")
        if unsubscribes:
            await subscriber.cmd("UNSUBSCRIBE")
        else:
            subscriber.close()
        await self._wait(has_returned)
        self._c.check(await has_returned(),
                      f"{subscriber.name}'s await_feed returns within 100 ms",
                      "it has not returned", rule=RULE, node=1)
        self.subscribers.remove(subscriber)
        subscriber.close()
        await self._check()

    async def fill(self) -> None:
        """Uses every place, to find what ended subscriptions left behind."""
        while len(self.subscribers) < MAX_SUBSCRIBERS:
            await self.subscribe()
        await self.change(2)

    async def act_randomly(self, steps: int) -> None:
        rng = self._c.rng
        for _ in range(steps):
            action = rng.choice([
                "subscribe", "end", "stall", "stall", "change", "change"])
            if not self.subscribers or (action == "subscribe"
                                        and len(self.subscribers) < 6):
                await self.subscribe(is_stalled=rng.random() < 0.3)
            elif action == "end" and len(self.subscribers) > 2:
                await self.end(rng.choice(self.subscribers),
                               rng.random() < 0.5)
            elif action == "stall":
                subscriber = rng.choice(self.subscribers)
                await self.stall(subscriber, not subscriber.is_stalled)
            else:
                count = rng.choice([1, 1, 2, 3, 17, 64, rng.randint(1, 300)])
                await self.change(count, rng.choice([MIN_BACKLOG, count]))


@contextlib.asynccontextmanager
async def feeds(c: Cluster) -> AsyncIterator[Feeds]:
    app = Feeds(c)
    await c.cmd(1, "SCRIPT", 1, 0, quiet=True)
    try:
        yield app
    finally:
        for subscriber in app.subscribers:
            subscriber.close()

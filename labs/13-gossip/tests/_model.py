"""Sends writes, and checks the nodes' replies against them.

The n-th amount is plus or minus base**n, so the value of a node's counter
says which amounts that node has counted.
"""

from __future__ import annotations

from collections import Counter
from typing import Any, NamedTuple, Sequence

from conclave import (Cluster, Failure, Frame, Patience, RespError, describe,
                      listed)

LIMIT_S = 20
REPLY_LIMIT_MS = 100
MAX_ELEMENTS, MAX_ELEMENT_BYTES, MAX_RESTARTS = 2000, 64, 20
_ROUND_TRIP_MS = 480  # a working link takes less than 500
_MAX_SECOND_BYTES = 10_000_000
CONVERGES = ("connected nodes have the same writes within 20 s "
             "(labs/13-gossip/README.md, Task 3)")
AVAILABLE = ("a node serves its clients at once, from its own state "
             "(labs/13-gossip/README.md, Task 1)")
READS = ("a node shows only clients' writes, each once, and keeps them while "
         "it runs (labs/13-gossip/README.md, Tasks 1 to 4)")


class Write(NamedTuple):
    element: bytes = b""
    amount: int = 0

    @property
    def words(self) -> Sequence[Any]:
        return ("SADD", "set", self.element) if self.element \
            else ("INCRBY", "counter", self.amount)

    def __str__(self) -> str:
        return describe(self.words)


def is_simulated(c: Cluster) -> bool:
    return c.proxy.name == "sim"


async def keep_links(c: Cluster, pairs: Sequence[Sequence[int]]) -> None:
    """Cuts the links between all other pairs of nodes."""
    kept = set(map(frozenset, pairs))
    with c.story.quiet():
        for one in c.ids:
            for other in c.ids:
                if one < other and {one, other} not in kept:
                    await c.cut(one, other)
    c.note("all links are cut except "
           + ", ".join(f"{one}-{other}" for one, other in pairs), "link")


async def slow_chain(c: Cluster, chain: Sequence[int]) -> None:
    """The sparsest and slowest network that the assignment allows. Each link
    divides its round trip between its two directions in another way."""
    links = list(zip(chain, chain[1:]))
    await keep_links(c, links)
    if not is_simulated(c):
        return
    with c.story.quiet():
        for place, (one, other) in enumerate(links):
            there_ms = _ROUND_TRIP_MS * place // (len(links) - 1)
            await c.link(one, other, delay_ms=there_ms)
            await c.link(other, one, delay_ms=_ROUND_TRIP_MS - there_ms)
    c.note(f"a round trip over each of these links takes {_ROUND_TRIP_MS} ms",
           "delay")


class Model:
    def __init__(self, c: Cluster, base: int = 10):
        self._c, self._base = c, base
        self._origins: dict[Write, list[int]] = {}
        self._written_us: dict[Write, float] = {}  # when it was first sent
        self._killed_us: dict[int, float] = {}     # when a node last lost all
        self._amounts: list[Write] = []
        self._frame_count, self._bytes = 0, Counter()  # by second
        # How often each node has accepted, and last shown, each write since
        # it started.
        self._accepted = {node: Counter() for node in c.ids}
        self._shown = {node: Counter() for node in c.ids}

    def running(self) -> list[int]:
        return [node for node in self._c.ids if self._c.alive(node)]

    def _stop_a_flood(self) -> None:
        """Messages that grow in each round would stall the simulator."""
        frames = self._c.frames
        for frame in frames[self._frame_count:]:
            second = frame.time_us // 1_000_000
            self._bytes[second] += frame.size
            if self._bytes[second] > _MAX_SECOND_BYTES:
                raise Failure(
                    "the nodes send at most 10 MB in one second",
                    f"they exceeded that with frame {frame.n}, which has "
                    f"{frame.size:,} bytes", node=frame.frm,
                    rule="labs/13-gossip/README.md, Task 3",
                    hint="Check whether you store or forward a write again "
                         "each time that it arrives.")
        self._frame_count = len(frames)

    async def sleep(self, ms: int) -> None:
        for left_ms in range(ms, 0, -250):
            await self._c.sleep(min(left_ms, 250))
            if is_simulated(self._c):
                self._stop_a_flood()

    async def _ask(self, node: int, *words: Any) -> Any:
        c = self._c
        began_ms = c.now_ms()
        reply = await c.cmd(node, *words)
        took_ms = c.now_ms() - began_ms if is_simulated(c) else 0
        if took_ms > REPLY_LIMIT_MS or isinstance(reply, RespError):
            raise Failure(f"node {node} executes {describe(words)} within "
                          f"{REPLY_LIMIT_MS} ms",
                          f"it replied {reply} after {took_ms:.0f} ms",
                          rule=AVAILABLE, node=node)
        return reply

    def _accept(self, node: int, write: Write) -> None:
        self._origins.setdefault(write, []).append(node)
        self._written_us.setdefault(write, 1000 * self._c.now_ms())
        self._accepted[node][write] += 1

    async def add(self, node: int, *elements: bytes) -> None:
        """Adds the elements, or else a new one."""
        elements = elements or (b"item-%03d" % (len(self._origins) + 1),)
        for element in elements:
            self._accept(node, Write(element))
        await self._ask(node, "SADD", "set", *elements)

    async def increment(self, *nodes: int, sign: int = 1) -> None:
        """Adds one new amount at each of the nodes."""
        assert len(nodes) < self._base
        write = Write(amount=sign * self._base ** len(self._amounts))
        self._amounts.append(write)
        for node in nodes:
            self._accept(node, write)
            await self._ask(node, *write.words)

    async def write(self, *nodes: int) -> None:
        """Adds a new element and a new amount at each node."""
        for node in nodes:
            await self.add(node)
            await self.increment(node, sign=self._c.rng.choice([1, -1]))

    async def kill(self, node: int) -> None:
        """The writes that no other node shows may now be lost."""
        with self._c.story.quiet():
            for other in self.running():
                await self.read(other)
        await self._c.kill(node)
        self._killed_us[node] = 1000 * self._c.now_ms()
        self._accepted[node], self._shown[node] = Counter(), Counter()

    async def restart(self, node: int) -> None:
        await self.kill(node)
        await self._c.start(node)

    async def read(self, node: int) -> None:
        """Checks what must hold at any time."""
        shown = Counter()
        if len(self._origins) > len(self._amounts):
            shown.update(map(Write, await self._ask(node, "SMEMBERS", "set")))
        for write in shown:
            if write not in self._origins:
                raise Failure("the set has only elements that clients added",
                              f"node {node} has {write.element[:80]!r}",
                              rule=READS, node=node)
        if self._amounts:
            value = int(await self._ask(node, "GET", "counter"))
            shown.update(self._counted(node, value))
        for write in self._required([node]) - shown:
            how = "accepted" if write in self._accepted[node] else "has shown"
            raise Failure(
                f"node {node} shows {write}, which it {how} earlier",
                f"its counter is {value}, which lacks that amount"
                if write.amount else "its set lacks that element",
                rule=READS, node=node)
        self._shown[node] = +shown

    def _counted(self, node: int, value: int) -> dict[Write, int]:
        counts, rest = {}, value
        for write in self._amounts:
            counts[write] = rest // write.amount % self._base
            rest -= counts[write] * write.amount
        if rest or any(count > len(self._origins[write])
                       for write, count in counts.items()):
            total = sum(write.amount * len(self._origins[write])
                        for write in self._amounts)
            raise Failure(
                f"the counter is {total}, or lacks amounts that have not "
                "arrived yet",
                f"node {node}'s counter is {value}, which is impossible if "
                "each amount counts at most once", rule=READS, node=node)
        return counts

    def _required(self, nodes: Sequence[int]) -> Counter:
        """The writes that these nodes hold between them."""
        accepted = sum((self._accepted[node] for node in nodes), Counter())
        required = Counter({write: count if write.amount else 1
                            for write, count in accepted.items()})
        for node in nodes:
            required |= self._shown[node]
        return required

    async def converged(self, nodes: Sequence[int] | None = None) -> None:
        """Waits until these connected nodes show the same writes."""
        c, nodes = self._c, sorted(nodes or self.running())
        limit_s = LIMIT_S if is_simulated(c) else 2 * LIMIT_S
        patience, pause_ms = Patience(limit_s, 2), 100
        with c.story.quiet():
            while True:
                is_over = patience.over()
                for node in nodes:
                    await self.read(node)
                required = self._required(nodes)
                lacking = [node for node in nodes
                           if required - self._shown[node]]
                if not lacking:
                    break
                if is_over:
                    await c.settle()
                    raise self._missing(lacking[0], nodes, limit_s)
                await self.sleep(pause_ms)
                pause_ms = min(pause_ms + 100, 2000)
        c.note(f"{listed('node', nodes)} show the same writes")

    async def stable(self) -> None:
        """The nodes converge, and further gossip changes nothing."""
        await self.converged()
        await self.sleep(2000)
        await self.converged()

    def _missing(self, node: int, nodes: Sequence[int], limit_s: int
                 ) -> Failure:
        missing = self._required(nodes) - self._shown[node]
        write = next(one for one in self._origins if one in missing)
        count = self._shown[node][write]
        holders = [one for one in nodes if self._shown[one][write] > count]
        lacking = [one for one in nodes if one not in holders]
        state = (f"the write is at {listed('node', holders)} but not at "
                 f"{listed('node', lacking)}") if not count else (
            f"node {node} counts it {count} of {count + missing[write]} times")
        frame, sent = _last_sent(self._c.frames, write, holders, lacking,
                                 self._killed_us, self._written_us[write])
        failure = Failure(
            f"every connected node has {write}, which "
            f"{listed('node', sorted(set(self._origins[write])))} accepted",
            f"after {limit_s} s, {state}{sent}", rule=CONVERGES,
            node=frame.frm if frame else node,
            frames=[frame.n] if frame else [])
        failure.subject = str(write), node
        return failure


def _last_sent(frames: Sequence[Frame], write: Write, holders: Sequence[int],
               lacking: Sequence[int], killed_us: dict[int, float],
               written_us: float) -> tuple[Frame | None, str]:
    """An element is recognized by its bytes. An amount usually travels inside
    a sum, so only the last opportunity to send it is known. A delivery from
    before the receiver's restart explains nothing: the node has lost it."""
    def is_current(frame: Frame) -> bool:
        return max([frame.time_us, *frame.delivered_us]) > \
            killed_us.get(frame.to, -1)

    messages = [one for one in frames if one.type in ("REQUEST", "REPLY")
                and one.time_us >= written_us - 1]
    ever = [one for one in messages
            if write.element and write.element in one.payload]
    # The record keeps only the start of a large payload.
    is_known = bool(write.element) and all(
        len(one.payload) == one.size for one in messages)
    if is_known and not ever:
        return None, ". No message ever carried the bytes of this element"
    carriers = list(filter(is_current, ever))
    restarted = [node for node in lacking
                 if killed_us.get(node, -1) > written_us]
    if is_known and restarted and \
            not any(one.to in restarted for one in carriers):
        return None, (f". No message has carried it to "
                      f"{listed('node', restarted)} since the restart")
    chances = [one for one in filter(is_current, messages)
               if one.frm in holders and one.to in lacking
               and (one.msg or {}).get("body")]
    for found, text in (
            ([one for one in carriers if one.to in lacking],
             "It was last seen on its way to a node that lacks it in"),
            (carriers, "It was last seen in"),
            (chances, "The last message with a body from a node that has it "
                      "to one that lacks it is")):
        if found:
            last = found[-1]
            fate = "lost" if last.lost else "delivered" if last.delivered_us \
                else "not delivered"
            return last, (f". {text} frame {last.n} (node {last.frm} to node "
                          f"{last.to} at {last.time_us / 1e6:.3f} s, {fate})")
    return None, (". No node that has it has sent any data to one that lacks "
                  f"it since the {'restart' if restarted else 'write'}"
                  if holders else "")

"""Words for the tests of lab 1: rules, replies, peers, orders."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager
from typing import (Any, Awaitable, Callable, Dict, Iterator, List, Optional,
                    Sequence)

from conclave import (OUTCOMES, Failure, Frame, NoFrame, RespError, describe,
                      difference, encode_command, health_text, test)

# Keepalive stays out of the way of tests that are not about it.
CALM = {"keepalive_ms": 3600000}
# Admission control stays out of the way of a backlog.
ROOMY = {**CALM, "serve_max": 1000}
LONG_MS = 60000               # a deadline that no test waits for
MANY_MS = 1 << 31             # one that 32 bits hold in ms, but not in us
MANY = 10 ** 6 << 32          # two numbers so far apart are the same in 32 bits
                              # and in a table of any usual size
MAX_BODY = 1048576 - 32       # RPC_MAX_BODY_BYTES
MAX_ERROR = 512               # RPC_MAX_ERROR_BYTES
TIMEOUT, UNREACHABLE = -1, -2
NO_METHOD, REFUSED, FAILED = -4, -5, -6

WARMUP = "labs/1-rpc/warmup.h"
FRAMES = "docs/protocol.md, Frames"
CALLS = "labs/1-rpc/rpc.h, await_rpc_call"
HANDLERS = "labs/1-rpc/rpc.h, rpc_handler"
INTERCEPTORS = "labs/1-rpc/retry.h, interceptors"
RETRIES = "labs/1-rpc/retry.h, await_call_retry"
ONCE = "labs/1-rpc/retry.h, once_start (at most once: Birrell & Nelson, 1984)"
GROUPS = "labs/1-rpc/group.h"
SERVICE = "labs/1-rpc/service.h"

EXECUTES_ONCE, TRUE_REPLIES = "executes_once", "true_replies"  # see rules.py


def failed(reply: Any, outcome: str) -> bool:
    """Whether a command was answered with the error of this name."""
    return isinstance(reply, RespError) and reply.text.split(" ")[0] == outcome


def steps_of(reply: Any) -> List[str]:
    """A warm-up's answer: the result, then the steps."""
    if not isinstance(reply, list):
        return [repr(reply)]
    return [one.decode(errors="replace") if isinstance(one, bytes) else str(one)
            for one in reply]


def check_answer(c: Any, reply: Any, wanted: Any, what: str,
                 hint: Optional[str] = None, violates: str = "") -> None:
    """A command was answered just so; wanted may name an error."""
    good = failed(reply, wanted) if isinstance(wanted, str) else reply == wanted
    observed = short(reply) + difference(wanted, reply)
    if isinstance(wanted, str) and isinstance(reply, bytes):  # An error was wanted.
        observed = "OK" if reply == b"OK" else f"OK, with the reply {observed}"
    c.check(good and not (isinstance(reply, RespError)
                          and not isinstance(wanted, str)),
            expected=f"{what}: {short(wanted)}", observed=observed,
            hint=hint, violates=violates)


def harm_of(reply: Any, body: bytes) -> str:
    """The rule that a call violates if it returns OK with another body."""
    return TRUE_REPLIES if isinstance(reply, bytes) and reply != body else ""


def check_echo(c: Any, reply: Any, body: bytes, what: str) -> None:
    """Like check_answer, in a test that needs `echo`: OK with another body is unsafe."""
    check_answer(c, reply, body, what, violates=harm_of(reply, body))


def short(value: Any) -> str:
    """A value for people; a frame's fields with the outcome's name first."""
    if isinstance(value, dict):
        outcome = OUTCOMES.get(value.get("outcome", 0), "an unknown outcome")
        text = ", ".join([outcome] + [
            health_text(one) if name == "status" else f"{name} {short(one)}"
            for name, one in value.items() if name != "outcome"])
    elif isinstance(value, bytes):
        if len(value) > 100:
            return f"{repr(value[:16])[1:]}... ({len(value)} bytes)"
        text = repr(value)[1:]
    else:
        text = value if isinstance(value, str) else repr(value)
    return text if len(text) <= 120 else (f"{text[:100]}... ({len(text)} "
                                          "characters)")


class Order:
    """A command that a node works on while the test goes on."""

    def __init__(self, client: Any):
        self.client = client

    async def answer(self, timeout_s: Optional[float] = None) -> Any:
        """Its reply, when it has ended."""
        return await self.client.reply(timeout_s)


def _shown(c: Any, node: int, words: Sequence[Any]) -> str:
    return c.node(node).call_text(words) or describe(words)


async def begin(c: Any, node: int, *words: Any) -> Order:
    """Gives a command and does not wait for its end."""
    client = await c.client(node)
    await client.send(encode_command(*words))
    c.note(f"node {node} starts {_shown(c, node, words)}")
    return Order(client)


async def all_at_once(c: Any, node: int, commands: Sequence[Sequence[Any]]
                      ) -> List[Any]:
    """Many commands side by side; their replies, in this order."""
    order = await begin_all(c, node, commands)
    return [await order.answer(30) for _ in commands]


async def begin_all(c: Any, node: int, commands: Sequence[Sequence[Any]]
                    ) -> Order:
    """Many commands side by side; answer() gives one reply after the other."""
    client = await c.client(node)
    await client.send(b"".join(encode_command(*one) for one in commands))
    c.note(f"node {node} starts {_shown(c, node, commands[0])}"
           + f", and {len(commands) - 1} more" * (len(commands) > 1))
    return Order(client)


async def linked(c: Any, frm: int, to: int) -> None:
    """Waits until a node says that its stream to another is up."""
    async def is_up() -> bool:
        return await c.cmd(frm, "RPC.UP", to) == 1
    await c.until(is_up, f"node {frm}'s stream to node {to} is up", limit_s=10,
                  rule="labs/1-rpc/rpc.h, rpc_start",
                  hint="link_start must dial every peer, and rpc_stream_up "
                       "reports when a stream is up. Dial again when a "
                       "stream ends. A stream also ends if the peer has not "
                       "started yet.")


async def calls_again(c: Any, frm: int, to: int) -> None:
    """Waits until an echo comes back."""
    async def comes_back() -> bool:
        return await c.cmd(frm, "RPC.CALL", to, "echo", "again") == b"again"
    await c.until(comes_back, f"node {frm} can call node {to} again",
                  hint="When a stream that you dialled ends, open a new one, "
                       "and use it once it is up.")


async def until_pending(c: Any, node: int, count: int) -> None:
    """Waits until a node waits for so many replies: the others are there."""
    async def is_so() -> bool:
        return await c.cmd(node, "RPC.PENDING") == count
    await c.until(is_so, f"node {node} has {count} pending calls",
                  limit_s=10, rule=CALLS)


async def served(c: Any, node: int, method: str) -> List[int]:
    """What became of a service's requests: begun, ended, cut short."""
    reply = await c.cmd(node, "SERVICE.SERVED", method)
    return reply if isinstance(reply, list) else [0, 0, 0]


async def until_served(c: Any, node: int, method: str, wanted: List[int],
                       what: str, hint: Optional[str] = None) -> None:
    """Waits until a service's counts are these, and no more."""
    seen = [0, 0, 0]

    async def is_so() -> bool:
        seen[:] = await served(c, node, method)
        return seen == wanted or any(
            now > end for now, end in zip(seen, wanted))

    def counts() -> str:
        return (f"{method} handlers on node {node}: {seen[0]} started, "
                f"{seen[1]} finished, {seen[2]} of them cancelled")
    await until_telling(c, is_so, what, counts, rule=HANDLERS, hint=hint)
    c.check(seen == wanted, rule=HANDLERS, hint=hint, expected=what,
            observed=counts())


async def until_telling(c: Any, is_so: Callable[[], Any], what: str,
                        state: Callable[[], str], **more: Any) -> None:
    """As c.until; if it waits in vain, state() says how things stand."""
    try:
        await c.until(is_so, what, limit_s=10, **more)
    except Failure as failure:
        if failure.waited:
            failure.observed += f"; {state()}"
        raise


@contextmanager
def expecting(what: str) -> Iterator[None]:
    """If a frame does not come, the failure says which one was expected."""
    try:
        yield
    except NoFrame as failure:
        failure.expected = what
        raise


def fields(c: Any, frame: Frame) -> Dict[str, Any]:
    """A frame's fields. A Failure if it does not decode."""
    c.check(frame.msg is not None, rule=FRAMES,
            expected=f"a {frame.type} of method {frame.method} in the format "
                     "of docs/protocol.md",
            observed=f"a payload of {frame.size} bytes that does not decode")
    return frame.msg or {}


class Seat:
    """A node's place that the test sits in, beside one real node."""

    def __init__(self, c: Any, number: int, node: int):
        self.c = c
        self.id = number
        self.node = node
        self.calls = 0
        self.replies: Dict[int, Frame] = {}

    async def sit(self) -> None:
        self.peer = await self.c.peer(self.id)

    async def link(self) -> None:
        """One stream each way."""
        self.asked_on = await self.peer.accept(self.node, 10)
        self.ask_on = await self.peer.dial(self.node)

    async def asked(self) -> Frame:
        """The next request of the node, with fields that decode."""
        frame = await self.asked_on.recv_of("REQUEST")
        fields(self.c, frame)
        return frame

    async def answer(self, request: Frame, **values: Any) -> None:
        await self.asked_on.reply(request, **values)

    async def ask(self, method: int, stream: Any = None, **values: Any) -> int:
        """Sends a request; its call id."""
        self.calls += 1
        values.setdefault("budget_ms", LONG_MS)
        await (stream or self.ask_on).request(method, self.calls, **values)
        return self.calls

    async def answered(self, call_id: int, stream: Any = None
                       ) -> Dict[str, Any]:
        """The fields of the reply to a call; other replies are kept."""
        while call_id not in self.replies:
            frame = await (stream or self.ask_on).recv_of("REPLY")
            self.replies[frame.call_id] = frame
        return fields(self.c, self.replies.pop(call_id))

    async def call(self, method: int, stream: Any = None, **values: Any
                   ) -> Dict[str, Any]:
        """A request and its reply."""
        return await self.answered(await self.ask(method, stream, **values),
                                   stream)

    async def answers(self, order: Order,
                      answer: Callable[[int, Frame], Awaitable[None]]
                      ) -> Any:
        """Answers each request (numbered from 1) until an order has ended; its
        reply."""
        ended = asyncio.ensure_future(order.answer(30))
        count = 0
        while True:
            asked = asyncio.ensure_future(self.asked())
            await asyncio.wait({ended, asked},
                               return_when=asyncio.FIRST_COMPLETED)
            if not asked.done():
                asked.cancel()
                await asyncio.wait({asked})
                return ended.result()
            count += 1
            try:
                await answer(count, asked.result())
            except Failure:
                ended.cancel()
                raise


async def timed_out(c: Any, node: int, seat: Seat, *words: Any) -> Frame:
    """A call to a seat that is not answered and times out; its request. One
    that a stalled machine keeps from being sent at all is made again."""
    for _ in range(5):
        before = len(c.frames)
        reply = await c.cmd(node, "RPC.CALL", seat.id, "echo", *words)
        check_answer(c, reply, "RPC_TIMEOUT",
                     "outcome of a call that gets no reply")
        await c.settle()
        if any(one.type == "REQUEST" and one.to == seat.id
               for one in c.frames[before:]):
            break
    return await seat.asked()


async def around(c: Any, node: int, *seats: int) -> List[Seat]:
    """Sits down in some places, starts the node, and links up with it."""
    taken = [Seat(c, seat, node) for seat in seats]
    for seat in taken:
        await seat.sit()
    await c.start()
    for seat in taken:
        await seat.link()
        with c.story.quiet():
            await linked(c, node, seat.id)
    return taken


def peer_test(title: str, **spec: Any) -> Callable[[Any], Any]:
    """A test in which node 1 meets seats: see around."""
    spec.setdefault("config", CALM)
    spec.setdefault("needs", "echo")
    return test(title, kind="peer", start=False, **spec)


def cluster_test(title: str, **spec: Any) -> Callable[[Any], Any]:
    """A test of real nodes alone."""
    spec.setdefault("config", CALM)
    spec.setdefault("needs", "echo")
    return test(title, **spec)


def result_of(c: Any, reply: Any) -> Any:
    """A group call's answer: verdict, agreed, {member: (outcome, reply)}."""
    good = isinstance(reply, list) and len(reply) % 3 == 2
    c.check(good, expected="the result of a group call", observed=short(reply))
    return reply[0], reply[1], {
        reply[at]: (reply[at + 1], reply[at + 2])
        for at in range(2, len(reply), 3)}

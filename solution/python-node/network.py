"""Connections between nodes, and calls over them (docs/protocol.md)."""

from __future__ import annotations

import asyncio
import itertools
import struct
from typing import Any, Awaitable, Callable, Coroutine

PREFACE = struct.Struct("<8sQIIQ")
HEAD = struct.Struct("<IBBHQ")  # length, magic, type, method, call ID
REQUEST_HEAD = struct.Struct("<IQQ")  # budget_ms, client, sequence
OUTCOME = struct.Struct("<i")
REQUEST, REPLY, CANCEL, PING, PONG = range(1, 6)
MAGIC, MAX_PAYLOAD = 0xC5, 1 << 20
NO_METHOD, FAILED = -4, -6
REDIAL_S = 0.05

Handler = Callable[
    [int, bytes], Awaitable[bytes]
]  # sender, body -> reply body
_tasks: set[asyncio.Task[None]] = set()


def spawn(work: Coroutine[Any, Any, None]) -> None:
    """Starts a task. The event loop alone would not keep it alive."""
    task = asyncio.ensure_future(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


def send(
    writer: asyncio.StreamWriter,
    kind: int,
    method: int,
    call: int,
    payload: bytes,
) -> None:
    if not writer.is_closing():
        writer.write(
            HEAD.pack(len(payload) + 12, MAGIC, kind, method, call) + payload
        )


class Network:
    """One outgoing connection per peer, and the connections that peers
    open."""

    def __init__(
        self, cluster: int, me: int, incarnation: int, dial: dict[int, str]
    ):
        self.handlers: dict[int, Handler] = {}
        self._cluster, self._me, self._incarnation = cluster, me, incarnation
        self._dial = dial
        self._writers: dict[int, asyncio.StreamWriter] = {}
        self._pending: dict[int, asyncio.Future[bytes | None]] = {}
        self._call_ids = itertools.count(1)

    async def start(self, listen: str) -> None:
        self._server = await asyncio.start_server(
            self._accept, *split_address(listen)
        )
        for peer in self._dial:
            spawn(self._keep_connected(peer))

    async def call(
        self, peer: int, method: int, body: bytes, timeout_s: float
    ) -> bytes | None:
        """The reply's body, or None after an error or a timeout."""
        call = next(self._call_ids)
        reply = self._pending[call] = (
            asyncio.get_running_loop().create_future()
        )
        if peer in self._writers:
            send(
                self._writers[peer],
                REQUEST,
                method,
                call,
                REQUEST_HEAD.pack(max(1, int(timeout_s * 1000)), 0, 0) + body,
            )
        try:
            await asyncio.wait({reply}, timeout=timeout_s)
            return reply.result() if reply.done() else None
        finally:
            del self._pending[call]

    async def _keep_connected(self, peer: int) -> None:
        while True:
            try:
                reader, writer = await asyncio.open_connection(
                    *split_address(self._dial[peer])
                )
            except OSError:
                pass
            else:
                writer.write(
                    PREFACE.pack(
                        b"CNCLAVE1",
                        self._cluster,
                        self._me,
                        peer,
                        self._incarnation,
                    )
                )
                self._writers[peer] = writer
                await self._read_frames(peer, reader, writer)
                del self._writers[peer]
            await asyncio.sleep(REDIAL_S)

    async def _accept(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        try:
            magic, cluster, peer, to, _ = PREFACE.unpack(
                await reader.readexactly(PREFACE.size)
            )
            if (magic, cluster, to) == (b"CNCLAVE1", self._cluster, self._me):
                await self._read_frames(peer, reader, writer)
        except (OSError, EOFError):
            pass
        writer.close()

    async def _read_frames(
        self,
        peer: int,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        try:
            while True:
                length, magic, kind, method, call = HEAD.unpack(
                    await reader.readexactly(HEAD.size)
                )
                if magic != MAGIC or not 0 <= length - 12 <= MAX_PAYLOAD:
                    break
                payload = await reader.readexactly(length - 12)
                if kind == REQUEST:
                    spawn(self._serve(peer, writer, method, call, payload))
                elif kind == PING:
                    send(writer, PONG, method, call, b"")
                elif (
                    kind == REPLY
                    and call in self._pending
                    and not self._pending[call].done()
                ):
                    self._pending[call].set_result(
                        payload[4:] if payload[:4] == OUTCOME.pack(0) else None
                    )
        except (OSError, EOFError):
            pass
        writer.close()

    async def _serve(
        self,
        peer: int,
        writer: asyncio.StreamWriter,
        method: int,
        call: int,
        payload: bytes,
    ) -> None:
        reply = OUTCOME.pack(NO_METHOD)
        try:
            if method in self.handlers:
                reply = OUTCOME.pack(0) + await self.handlers[method](
                    peer, payload[REQUEST_HEAD.size:]
                )
        except (ValueError, struct.error) as error:
            reply = OUTCOME.pack(FAILED) + str(error).encode()
        send(writer, REPLY, method, call, reply)

"""A scenario's clients. Each waits for its reply during later moves."""

from __future__ import annotations

import asyncio
import itertools
import re
import shlex
from dataclasses import dataclass
from typing import Any, Callable, Coroutine, Sequence

from ..common.failure import Failure
from ..common.patience import SIM_TEST_LIMIT_S
from ..common.resp import RespError
from ..language.cluster import Cluster
from ..language.kv_history import kind_of
from ..observed.record import APPLY
from .labs import Profile

_KEY = "k"  # of `write` and `read` in a store
_TURNS = 8  # of the event loop, in which a client sends or reads
_REFUSALS = {"MOVED": "redirected to another node",
             "CLUSTERDOWN": "refused: no leader or no majority",
             "BUSY": "refused: the node is busy",
             "LOST": "LOST: the outcome is unknown",
             "GONE": "no reply: the node crashed"}


@dataclass
class Request:
    """`sent_at` and `answered_at` count the events of all clients."""

    node: int
    text: str
    words: Sequence[str] = ()  # of a command that was sent as it is
    verb: str = ""             # "read" or "write", for a ledger
    sent_at: int = 0
    answered_at: int = 0       # 0 while the client waits
    value: Any = None          # the reply
    first_term: int = 0        # the node's term at the request
    last_term: int = 0         # and at the end of the move with the reply
    run: int = 0               # how often the node had started by then

    @property
    def reply(self) -> str:
        """It is empty while the client waits."""
        return reply_text(self.value) if self.answered_at else ""


def reply_text(value: Any) -> str:
    if isinstance(value, list):
        return ", ".join(map(reply_text, value)) or "(empty)"
    if isinstance(value, bytes):
        return repr(value.decode(errors="replace"))[1:-1] or '""'
    return "(nil)" if value is None \
        else _REFUSALS.get(kind_of(value), str(value))


def written_value(data: bytes) -> str:
    """The value in a ledger's entry."""
    return reply_text(re.sub(rb" \(\d+\) *$", b"", data))


async def let_tasks_run() -> None:
    """Lets other tasks run while no simulated time passes."""
    for _ in range(_TURNS):
        await asyncio.sleep(0)


class Clients:
    """`ask`, `write`, `read` and `snapshot` start a request, and return what
    it asks the node to do."""

    def __init__(self, c: Cluster, profile: Profile):
        self._c = c
        self._profile = profile
        self._events = itertools.count(1)
        self._tasks: list[asyncio.Task[None]] = []
        self.requests: list[Request] = []
        self.acked: list[tuple[int, str]] = []  # node and value

    def _send(self, request: Request,
              call: Callable[..., Coroutine[Any, Any, Any]],
              *args: object) -> str:
        async def run() -> None:
            request.value = await call(request.node, *args)
            request.answered_at = next(self._events)

        request.sent_at = next(self._events)
        self.requests.append(request)
        self._tasks.append(asyncio.create_task(run()))
        return ("run " if request.words else "") + request.text

    async def collect(self) -> None:
        """Reads the replies that have arrived. An invalid one is a Failure."""
        if self._tasks:
            await let_tasks_run()
        for task in [one for one in self._tasks if one.done()]:
            self._tasks.remove(task)
            task.result()

    def ask(self, node: int, words: Sequence[str]) -> str:
        return self._send(Request(node, shlex.join(words), words),
                          self._command, *words)

    def write(self, node: int, value: str, size: int) -> str:
        if not self._profile.has_ledger:
            return self.ask(node, ["SET", _KEY, value.ljust(size, ".")])
        return self._send(Request(node, f"write {value}", verb="write"),
                          self._propose, value, size)

    def read(self, node: int) -> str:
        if not self._profile.has_ledger:
            return self.ask(node, ["GET", _KEY])
        return self._send(Request(node, "read", verb="read"), self._confirm)

    def snapshot(self, node: int) -> str:
        return self._send(Request(node, "take a snapshot"), self._command,
                          "SNAPSHOT")

    async def _command(self, node: int, *words: str) -> Any:
        """Uses a new connection, because a command may change its state."""
        life = self._c.node(node).running()
        client = await self._c.client(node)
        try:
            reply = await client.cmd(*words, timeout_s=SIM_TEST_LIMIT_S)
        except Failure:
            if not life.ending:
                raise
            return RespError("GONE")
        client.close()
        if words[0] == "SET" and reply == b"OK":
            self.acked += [(node, value) for value in words[2:3]]
        return reply

    async def _propose(self, node: int, value: str, size: int) -> str:
        # The checks tell commands apart by their bytes.
        data = f"{value} ({len(self.requests)})".encode().ljust(size)
        done = await self._c.log.propose(node, data, SIM_TEST_LIMIT_S)
        if not done.ok:
            return RespError(done.outcome)
        self.acked.append((node, value))
        return f"committed at index {done.index}"

    async def _confirm(self, node: int) -> Any:
        """A ledger has no keys, so this reads its last applied write."""
        log = self._c.log
        outcome = await log.confirm(node, SIM_TEST_LIMIT_S)
        if outcome != "OK":
            return RespError(outcome)
        # Other nodes have applied the entries that came in a snapshot.
        reached = log.reached(node)
        writes = {act.index: act.head for one in (*self._c.ids, node)
                  for act in log.acts(one)
                  if act.kind == APPLY and act.size and act.index <= reached}
        return written_value(writes[max(writes)]) if writes else None

"""The demo's load: a process of its own, so that the view stays alive.

    python3 -m conclave.demo.load LAB CLIENTS PACE_FILE HOST:PORT ...

Each client has a connection and a key. It writes a rising number to that key,
the next one when the last has been acknowledged, and follows the leader. What
is measured is one Python process that waits for each answer: a lower bound of
what the cluster can do. Twice a second a line of JSON says how it goes.

No write may cover the loss of an earlier one, so a read of the key precedes
each write, in the same batch. After a failure, and after SIGTERM, the read is
sent alone. For an eventually consistent lab, the load is paced, and
convergence.py checks it.
"""

from __future__ import annotations

import asyncio
import json
import pathlib
import secrets
import signal
import sys
from typing import Any, Dict, List, Optional, Sequence

from ..common.patience import Patience
from ..processes import reaper
from ..common.resp import RespError
from . import convergence
from .client import BROKEN, Line, Whom, is_error
from .lab import LabDemo, filled, find
from .load_key import LoadKey
from .pace import Pace

PREFIX = "load:"          # of the keys
_LABS = pathlib.Path(__file__).resolve().parents[3] / "labs"
_TELL_S = 0.5
_SILENCE_S = 2.0          # then a client turns to another node
_PAUSE_S = 0.1            # before that
_PACED_PER_S = 100        # writes, if the nodes keep each one forever
_READ_BACK_S = 30.0


class Writer:
    """One client."""

    def __init__(self, load: "Load", number: int):
        self.key = LoadKey(f"{load.prefix}{number}")
        self._load = load
        self._read = filled(load.lab.read_back, key=self.key.name)
        places = range(len(load.addresses))
        self._whom = Whom(places, number % len(places))
        self._line = Line(load.addresses[self._whom.node], load.pace)

    async def run(self) -> None:
        is_checked = False
        while not self._load.is_over:
            if self._load.lab.list_writes:
                await self._add()
            else:
                is_checked = await (self._write() if is_checked else self._check())

    async def read_back(self) -> bool:
        """Returns whether a node has answered."""
        patience = Patience(_READ_BACK_S, _SILENCE_S, self._load.pace.slow)
        while not patience.over():
            if await self._check():
                return True
        return False

    async def _add(self) -> None:
        began_s = self._load.now_s()
        number = self.key.writes + 1
        if await self._ask(filled(self._load.lab.load, key=self.key.name, number=number)):
            self.key.acknowledge(number)
            self._load.answered(self._load.now_s() - began_s)
        await asyncio.sleep(len(self._load.writers) / _PACED_PER_S)

    async def _check(self) -> bool:
        replies = await self._ask(self._read)
        if replies:
            self.key.check(replies[0])
        return bool(replies)

    async def _write(self) -> bool:
        began_s, words = self._load.now_s(), self._load.lab.load
        is_increment = not any("{number}" in word for word in words)
        number = 0 if is_increment else self.key.next_number()
        replies = await self._ask(
            self._read, filled(words, key=self.key.name, number=number))
        if not replies:
            return False
        before = self.key.check(replies[0])
        if len(replies) == 1:
            return False
        self.key.acknowledge(before + 1 if is_increment else number)
        self._load.answered(self._load.now_s() - began_s)
        return True

    async def _ask(self, *commands: Sequence[str]) -> List[Any]:
        """The replies before the first error."""
        try:
            replies = await self._line.ask_all(_SILENCE_S, commands)
        except BROKEN:
            self._whom.silent()
            await self._turn()
            return []
        for count, reply in enumerate(replies):
            if is_error(reply, "MOVED"):
                self._whom.named(self._load.place(reply.split()[-1], self._whom.node))
            elif is_error(reply, "CLUSTERDOWN", "LOST"):
                self._whom.next()
            if isinstance(reply, RespError):
                await self._turn()
                return replies[:count]
        return replies

    async def _turn(self) -> None:
        """Pauses, and then uses the node that is to be asked next."""
        self._line.close()
        self._line.address = self._load.addresses[self._whom.node]
        await asyncio.sleep(_PAUSE_S)


class Load:
    """All clients, and what they measure."""

    def __init__(self, lab: LabDemo, clients: int, pace: Pace, addresses: List[str]):
        self.pace = pace
        self.lab = lab
        self.addresses = addresses
        # An earlier load's elements must not count as this one's.
        self.prefix = f"{secrets.token_hex(3)}:" if lab.list_writes else PREFIX
        self.is_over = False
        self.writers = [Writer(self, number) for number in range(clients)]
        self._took_s: List[float] = []  # since the last line
        self._total = 0
        self._loop = asyncio.get_running_loop()

    def now_s(self) -> float:
        return self._loop.time()

    def answered(self, took_s: float) -> None:
        self._took_s.append(took_s)
        self._total += 1

    def loss(self) -> str:
        """The first client's evidence of a lost write or a stale read."""
        return next((one.key.loss for one in self.writers if one.key.loss), "")

    def place(self, address: str, other: int) -> int:
        known = [one.rpartition(":")[2] for one in self.addresses]
        port = address.rpartition(":")[2]
        return known.index(port) if port in known else other

    async def run(self) -> None:
        clients = [asyncio.ensure_future(one.run()) for one in self.writers]
        telling = asyncio.ensure_future(self._tell())
        await asyncio.gather(*clients)
        telling.cancel()

    async def _tell(self) -> None:
        last_s = self.now_s()
        while True:
            await asyncio.sleep(_TELL_S)
            now_s = self.now_s()
            took, self._took_s = sorted(self._took_s), []
            say(clients=len(self.writers), total=self._total, loss=self.loss(),
                ops=round(len(took) / (now_s - last_s)),
                p50_ms=_quantile_ms(took, 0.5), p99_ms=_quantile_ms(took, 0.99))
            last_s = now_s


def _quantile_ms(ordered_s: List[float], share: float) -> Optional[float]:
    if not ordered_s:
        return None
    return round(ordered_s[int(share * (len(ordered_s) - 1))] * 1000, 1)


def say(**facts: object) -> None:
    print(json.dumps(facts), flush=True)


def told(line: str) -> Dict[str, Any]:
    """The facts of a line; none if it is something else."""
    try:
        facts = json.loads(line)
    except ValueError:
        return {}
    return facts if isinstance(facts, dict) else {}


async def _main(lab: str, clients: int, pace_file: str, addresses: List[str]) -> None:
    load = Load(find(_LABS, lab), clients, Pace(pathlib.Path(pace_file)), addresses)
    loop = asyncio.get_running_loop()

    def end() -> None:
        load.is_over = True

    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, end)
    print("ready", flush=True)  # to be told to end
    say(clients=clients, total=0, ops=0, p50_ms=None, p99_ms=None)
    await load.run()
    if load.lab.list_writes:
        say(audit=await convergence.audit(addresses, load.lab.list_writes, {
            filled(load.lab.load, key=one.key.name, number=count + 1)[-1].encode()
            for one in load.writers for count in range(one.key.writes)}))
        return
    wanted = [writer for writer in load.writers if writer.key.writes]
    read = await asyncio.gather(*(writer.read_back() for writer in wanted))
    say(acknowledged=sum(writer.key.writes for writer in wanted), keys=len(wanted),
        read=sum(read), lost=sum(bool(writer.key.loss) for writer in wanted),
        loss=load.loss())


if __name__ == "__main__":
    reaper.die_with_parent(signal.SIGKILL)
    asyncio.run(_main(sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4:]))

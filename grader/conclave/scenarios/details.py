"""Tables that a lab's demo cannot draw, because only the clients' requests say
which sessions, accounts and writers matter. The values come from the nodes."""

from __future__ import annotations

import itertools
import re
from dataclasses import replace
from typing import Any, Awaitable, Callable, Sequence

from ..common.table import Table
from ..language.kv_history import kind_of
from .clients import Request, reply_text
from .labs import Profile

_MAX_SESSIONS = 2    # the latest ones
_MAX_ACCOUNTS = 4
_MAX_WRITERS = 4
_MAX_INCREMENTS = 10  # Every subset of them is tried.
_SIGNS = {"INCR": 1, "INCRBY": 1, "DECR": -1, "DECRBY": -1}
_TIMESTAMP = ("A timestamp is (counter, writer). The higher counter is newer. "
              "The writer only breaks a tie.")
_UNKNOWN = ("?: the node's lookup does not report a request that was "
            "executed. The changed code may hide it.")

# Sends a command to a node. The result is None if it does not answer at once.
Ask = Callable[..., Awaitable[Any]]


async def extend(panels: list[Table], profile: Profile,
                 requests: Sequence[Request], nodes: Sequence[int],
                 ask: Ask, is_changed: bool) -> None:
    """Adds to the demo's tables, according to these running nodes.
    `is_changed` says that their code was broken on purpose."""
    stages = profile.lab.stages
    if "register" in stages and panels:
        panels[-1] = replace(panels[-1], note=_TIMESTAMP)
    if "transactions" in stages:
        table = await _balances(requests, nodes, ask)
    elif "gossip" in stages:
        table = await _writers(requests, nodes, ask)
    elif "kv" in stages and profile.demo.sessions:
        table = await _sessions(requests, nodes, ask, is_changed)
    else:
        return
    if table.rows:
        panels.append(table)


def _is_transfer(request: Request) -> bool:
    return [word.upper() for word in request.words[:2]] == ["TXN", "TRANSFER"]


def coordinates(requests: Sequence[Request], node: int, run: int) -> bool:
    """Whether a node's latest run has a transfer that it has not answered."""
    return any(_is_transfer(one) and (one.node, one.run) == (node, run)
               and (not one.answered_at or kind_of(one.value) == "GONE")
               for one in requests)


async def _balances(requests: Sequence[Request], nodes: Sequence[int],
                    ask: Ask) -> Table:
    keys = dict.fromkeys(
        key for one in reversed(requests) for key in
        (one.words[3:5] if _is_transfer(one)
         else one.words[1:2] if "SET" in one.words[:1] else ()))
    rows = []
    for key in sorted(list(keys)[:_MAX_ACCOUNTS]):
        holders: dict[str, list[str]] = {}
        for node in nodes:
            value = await ask(node, "TXN", "STORED", key)
            if isinstance(value, bytes):
                holders.setdefault(reply_text(value), []).append(str(node))
        rows += [[reply_text(key.encode()), " ".join(ids), value]
                 for value, ids in holders.items()]
    return Table(["account", "node", "stored balance"], rows,
                 "No client sees a balance while it is locked.")


async def _sessions(requests: Sequence[Request], nodes: Sequence[int],
                    ask: Ask, is_changed: bool) -> Table:
    """The nodes' own lookup reads the table. If that may be the changed code,
    it cannot be trusted to deny a request that has been executed."""
    sequences: dict[int, set[int]] = {}  # that the clients have used
    executed: set[tuple[int, int]] = set()
    for one in requests:
        numbers = re.match(r"REQ (\d{1,18}) (\d{1,18}) ", " ".join(one.words),
                           re.A)
        if numbers:
            sequences.setdefault(int(numbers[1]), set()).add(int(numbers[2]))
            if one.answered_at and not kind_of(one.value):
                executed.add((int(numbers[1]), int(numbers[2])))
        elif "SESSION" in one.words[:1] and isinstance(one.value, int):
            sequences.setdefault(one.value, set())
    rows = []
    for node, session in itertools.product(
            nodes, list(sequences)[-_MAX_SESSIONS:]):
        cells: list[str] = []
        for sequence in sorted(sequences[session] or {1}, reverse=True):
            reply = await ask(node, "REQINFO", str(session), str(sequence))
            verdict, *stored = reply if isinstance(reply, list) else [None]
            if verdict == b"repeated":
                cells = [str(sequence), reply_text(stored)]
            elif verdict == b"fresh" and is_changed \
                    and (session, sequence) in executed:
                cells = ["?", "?"]
            elif verdict == b"fresh":
                cells = ["none", "none"]
                continue
            break
        if cells:
            rows.append([str(node), str(session), *cells])
    return Table(["node", "session", "last request", "stored reply"], rows,
                 _UNKNOWN if any(row[2] == "?" for row in rows) else "")


async def _writers(requests: Sequence[Request], nodes: Sequence[int],
                   ask: Ask) -> Table:
    """Students design their own state, so this splits each node's counter
    into the amounts that were accepted. "?": no split fits, or several do."""
    amounts = [((one.node, one.run),
                _SIGNS[one.words[0]] * int([*one.words, "1"][2]))
               for one in requests if isinstance(one.value, int)
               and one.words and one.words[0] in _SIGNS]
    writers = list(dict.fromkeys(writer for writer, _ in amounts))
    if not 0 < len(writers) <= _MAX_WRITERS or len(amounts) > _MAX_INCREMENTS:
        return Table([], [])
    splits: set[tuple[int, ...]] = {(0,) * len(writers)}
    for writer, amount in amounts:
        splits |= {tuple(part + (amount if one == writer else 0)
                         for part, one in zip(split, writers))
                   for split in splits}
    rows = []
    for node in nodes:
        counter = reply_text(await ask(node, "GET", "counter"))
        fitting = [split for split in splits if str(sum(split)) == counter]
        parts = [{split[at] for split in fitting}
                 for at in range(len(writers))]
        rows.append([str(node), *(str(*part) if len(part) == 1 else "?"
                                  for part in parts)])
    return Table(["node",
                  *(f"from {node}" + (f", run {run}" if run > 1 else "")
                    for node, run in writers)],
                 rows,
                 "Each writer's sum, derived from the node's counter.")

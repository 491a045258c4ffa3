"""What clients of lab 5's store saw, and whether one store explains it.

    one = history.call("SET", "x", "1")
    history.done(one, b"OK")
    history.judge(checker)      # build/FLAVOUR/check, grader/linear/

An operation that was never answered may have taken effect at any time since; one
that was refused has not, and is left out.

What clients do is noted in the order in which it happens, and each note is later
than the one before. The clock alone does not say so: in the simulated world no
time passes between an answer and the next call, and the checker takes operations
with equal times for overlapping.
"""

from __future__ import annotations

import asyncio
import json
import pathlib
import subprocess
from dataclasses import dataclass, replace
from typing import Any, Dict, List, Optional, Sequence, Tuple

from ..common.contradiction import Blamed, Contradiction
from ..common.failure import Failure, GraderError
from ..common.resp import RespError, Word
from ..processes import reaper
from .client import describe_reply, last_answered

# Answers that say that nothing was done.
NOT_DONE = ("MOVED", "CLUSTERDOWN", "BUSY", "TOOLARGE", "NOSESSION",
            "TRYAGAIN", "CROSSSLOT", "OOM")
# Those that leave open whether it was, or will be.
UNKNOWN = ("LOST", "OLDSEQUENCE")
READS = ("GET", "GETM", "MGET", "EXISTS")
_COUNTS = ("EXISTS", "DEL", "INCRBY", "APPEND")   # answered by a number
_RULE = ("linearizability: each operation appears to take effect at one instant "
         "between its call and its reply (Raft paper, section 8)")
_CPU_LIMIT_S = 60
# How the bytes are written that do not stand for themselves between quotes.
_ESCAPES = {byte: f"\\x{byte:02x}" for byte in range(256)
            if not 32 <= byte < 127}
_ESCAPES.update({ord('"'): '\\"', ord("\\"): "\\\\"})


@dataclass
class Operation:
    """What one client asked, and what it was told."""

    client: int
    request: Tuple[Any, ...]    # words; or MULTI, and words for each command
    call_us: int
    return_us: int = -1         # -1: it was not answered
    reply: Any = None
    refused: bool = False       # it was not done, the node said
    attempt: int = 0            # the number of the command that got the reply
    node: Optional[int] = None  # that was asked last


class History:
    """All operations of a test's clients."""

    def __init__(self) -> None:
        self.operations: List[Operation] = []
        self._noted_us = -1   # the time of the latest note

    def call(self, client: int, *request: Any) -> Operation:
        """A client asks."""
        made = Operation(client, request, self._note_us())
        self.operations.append(made)
        return made

    def done(self, one: Operation, reply: Any) -> None:
        """It has its answer, error or not: the last one that this task has read."""
        word, one.attempt = kind_of(reply), last_answered.get()
        if word in NOT_DONE:
            one.refused = True
        elif word not in UNKNOWN:
            one.return_us, one.reply = self._note_us(), reply

    def _note_us(self) -> int:
        """The time of a note: now, but later than the one before."""
        now_us = int(asyncio.get_running_loop().time() * 1_000_000)
        self._noted_us = max(now_us, self._noted_us + 1)
        return self._noted_us

    def _checked(self) -> List[Operation]:
        return [one for one in self.operations if not one.refused
                and (one.return_us >= 0 or str(one.request[0]) not in READS)]

    def lines(self) -> List[str]:
        """The file for the checker."""
        return [_line(one) for one in self._checked()]

    def save(self, path: pathlib.Path) -> None:
        """Writes the history in the checker's own format (`grade --history`)."""
        try:
            lines = self.lines()
        except Failure:  # a malformed reply, which the test itself reports
            lines = []
        path.write_text("".join(f"{line}\n" for line in lines))

    def judge(self, checker: Optional[pathlib.Path], late_us: int = 0
              ) -> Optional[Contradiction]:
        """Asks the checker why no store explains it; None if one does. The result's times
        are `late_us` later. A Failure if an answer is one that no store ever gives."""
        lines = self.lines()
        if not lines:
            return None
        if checker is None:
            raise GraderError("the linearizability checker was not built")
        answer = _ask(checker, lines)
        if "impossible_reply_line" in answer:
            raise Failure("each command returns a reply that is possible for "
                          "that command",
                          lines[answer["impossible_reply_line"] - 1].split(" ", 3)[3],
                          hint="Versions must be positive, and a count for "
                               "one key must be 0 or 1. Check whether the "
                               "node sent a reply that belongs to a "
                               "different command.")
        if answer["verdict"] == "linearizable":
            return None
        if "violation" not in answer:
            raise GraderError(f"the linearizability checker gave no verdict: {answer['verdict']}")
        checked, blamed = self._checked(), []
        for one in answer["violation"]["operations"]:
            blamed.append(Blamed(
                one["request"], one["reply"], one["call_us"] + late_us,
                one["return_us"] + late_us if "return_us" in one else None,
                checked[one["number"]].attempt, checked[one["number"]].node))
        return replace(Contradiction.from_checker(answer["violation"]), operations=tuple(blamed))


def _ask(checker: pathlib.Path, lines: Sequence[str]) -> Dict[str, Any]:
    """What the checker says of a history."""
    try:
        with subprocess.Popen(
                [str(checker), "--json", "/dev/stdin"], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as ran:
            reaper.limit_cpu(ran.pid, _CPU_LIMIT_S)
            said, _ = ran.communicate("\n".join([*lines, ""]).encode())
    except OSError as error:
        raise GraderError(f"cannot run the linearizability checker: {error}") from error
    try:
        return dict(json.loads(said))
    except ValueError:
        raise GraderError("the linearizability checker gave no verdict: "
                          + said.decode(errors="replace").strip()) from None


def failure_of(contradiction: Contradiction) -> Failure:
    """What a test ends with when no store explains its history."""
    failure = Failure("the replies could have come from a single store that executes "
                      "one operation at a time", contradiction.sentence(), rule=_RULE,
                      violates="one-store")
    failure.contradiction, failure.attempt = contradiction, contradiction.wrong.attempt
    failure.until_ms = (contradiction.wrong.return_us or 0) / 1000
    return failure


def kind_of(reply: Any) -> str:
    """An error's first word; "" for an answer."""
    return str(reply).split(" ", 1)[0] if isinstance(reply, RespError) else ""


def _line(one: Operation) -> str:
    """A transaction is one operation: ("MULTI", command, command, ...), and the
    list of its replies."""
    is_multi = one.request[0] == "MULTI"
    commands = list(one.request[1:]) if is_multi else [one.request]
    answered = one.return_us >= 0
    line = (f"{one.client} {one.call_us} "
            f"{one.return_us if answered else '-'} {'MULTI ' * is_multi}"
            + " ; ".join(map(_words, commands)))
    if not answered:
        return line
    replies = one.reply if is_multi else [one.reply]
    if not isinstance(replies, list) or len(replies) != len(commands):
        raise Failure("EXEC returns one reply for each command",
                      f"it returned {describe_reply(one.reply)}")
    return f"{line} => " + " ; ".join(
        _answer(str(command[0]), command, reply)
        for command, reply in zip(commands, replies))


def _words(request: Sequence[Word]) -> str:
    name = str(request[0])
    if name == "CAS" and int(request[2]) == 0:  # a key that must not be there
        return f"CASV {_quoted(request[1])} nil {_quoted(request[3])}"
    return " ".join([name] + [_quoted(word) for word in request[1:]])


def _answer(name: str, request: Sequence[Word], reply: Any) -> str:
    """In the checker's words; a Failure if the reply is of another shape."""
    if kind_of(reply):
        if name == "CAS" and kind_of(reply) == "VERSION":
            return "0"
        if name == "INCRBY" and kind_of(reply) == "ERR":
            return "-ERR"
    elif name == "CAS" and isinstance(reply, int):
        return "OK" if int(request[2]) == 0 else f"OK {reply}"
    elif name == "GETM" and isinstance(reply, list) and \
            [type(part) for part in reply] == [bytes, int]:
        return f"{_quoted(reply[0])} {reply[1]}"
    elif name == "MGET" and isinstance(reply, list) and \
            len(reply) == len(request) - 1 and all(map(_is_value, reply)):
        return " ".join(map(_quoted, reply))
    elif name == "SET" and reply == b"OK":
        return "OK"
    elif (name == "GET" and _is_value(reply)) or \
            (name == "GETM" and reply is None) or \
            (name in _COUNTS and isinstance(reply, int)):
        return _quoted(reply)
    raise Failure(f"{name} returns a reply of the form defined in "
                  "handout/apps/kv/kv_front.c",
                  f"{' '.join(map(str, request))} returned "
                  f"{describe_reply(reply)}")


def _is_value(reply: Any) -> bool:
    return reply is None or isinstance(reply, bytes)


def _quoted(word: Any) -> str:
    if word is None:
        return "nil"
    data = word if isinstance(word, bytes) else str(word).encode()
    if data.isalnum():  # Most values are, and translate() is slow.
        return f'"{data.decode()}"'
    return f'"{data.decode("latin-1").translate(_ESCAPES)}"'

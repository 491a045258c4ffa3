"""Decodes the method behind await_kv_at
(handout/apps/kv_clerk/clerk_attempt.c)."""

from __future__ import annotations

from typing import Any, Iterable, Mapping

from conclave import Message
from conclave_lab_5_kv.messages import Command, answers_text, commands_of

_RESULTS = {
    0: "OK", 1: "NOT_LEADER", 2: "LOST", 3: "BUSY", 4: "LOST", 5: "TOO_LARGE"}
_WRITES = ("SET", "DEL", "INCRBY", "APPEND", "CAS", "EXPIRE")


def _writes_to(commands: Iterable[Command], lock: bytes) -> bool:
    """A lock owns all keys that begin with its name."""
    return any(command.name in _WRITES and command.keys[0].startswith(lock)
               for command in commands)


def _command_text(command: Command) -> str:
    """A command with the fields that matter to a clerk."""
    fields = [
        f"{name} {command.fields[name]}"
        for name in ("session", "sequence", "version")
        if name in command.fields]
    if command.name == "CHECK":
        fields.append(f"amount {command.fields.get('amount', 0)}")
    return f"{command} ({', '.join(fields)})" if fields else str(command)


def _batch_text(data: bytes) -> str:
    """A request's commands, without the attempt's random number."""
    return "; ".join(map(_command_text, commands_of(data[8:])[0]))


def _result_text(result: int) -> str:
    return _RESULTS.get(result, f"result {result}")


def _reply_text(request: Mapping[str, Any],
                reply: Mapping[str, Any]) -> dict[str, str]:
    return {"result": _result_text(reply["result"])}


CLERK = Message(
    48, "Clerk", request=[("commands", "rest")],
    reply=[("result", "u8"), ("leader", "i32"), ("answers", "rest")],
    in_words={"commands": _batch_text, "answers": answers_text},
    reply_text=_reply_text)

"""Tells a reply that does harm from one that only makes no progress.

A check passes the result of a function below as `violates`. It is the name of
a safety rule if the reply shows harm, and otherwise "". An error reply or a
missing reply never shows harm, because the client learns nothing false.
"""

from __future__ import annotations

import asyncio
from typing import Any

LINEARIZABLE = "one-store"


def is_value(reply: Any) -> bool:
    """Whether a reply is no error. Only errors are strings."""
    return not isinstance(reply, str)


def is_wrong_value(wanted: Any, reply: Any) -> bool:
    """Whether a command returned another value than `wanted`, or succeeded
    although `wanted` is an error. Lists are compared element by element."""
    if isinstance(wanted, list) and isinstance(reply, list):
        return any(map(is_wrong_value, wanted, reply))
    return is_value(reply) and bool(reply != wanted)


def if_value(reply: Any, rule: str = LINEARIZABLE) -> str:
    """For a command that must fail, or whose value is known to be wrong."""
    return rule if is_value(reply) else ""


def if_wrong(wanted: Any, reply: Any, rule: str = LINEARIZABLE) -> str:
    """For a command that must return `wanted`."""
    return rule if is_wrong_value(wanted, reply) else ""


def if_answered(task: asyncio.Future[Any], rule: str = LINEARIZABLE) -> str:
    """For a command that must still be waiting."""
    if not task.done() or task.cancelled() or task.exception():
        return ""
    return if_value(task.result(), rule)

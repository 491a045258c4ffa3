"""What lab 1's test services answer: apps/rpc, docs/protocol.md."""

from __future__ import annotations

from conclave import Message


class Service:
    """Methods 32 to 36."""

    ECHO = Message(32, "echo", [("body", "rest")], [("body", "rest")])
    ADD = Message(33, "add", [("amount", "u64")], [("previous", "u64")])
    SLEEP = Message(34, "sleep", [("delay_ms", "u32")],
                    [("elapsed_ms", "u32")])
    FAIL = Message(35, "fail", [("body", "rest")], [("body", "rest")])
    HOLD = Message(36, "hold", [("delay_ms", "u32")], [("elapsed_ms", "u32")])


MESSAGES = (Service.ECHO, Service.ADD, Service.SLEEP, Service.FAIL,
            Service.HOLD)

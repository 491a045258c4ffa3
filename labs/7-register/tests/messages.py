"""What coordinators ask of replicas: register_msg.h."""

from __future__ import annotations

from conclave import Message

_CELL = [("counter", "u64"), ("writer", "u64"), ("value", "span")]

LOCAL_READ = Message(64, "LocalRead", request=[("key", "span")], reply=_CELL)
LOCAL_WRITE = Message(65, "LocalWrite", request=[("key", "span"), *_CELL],
                      reply=[])

MESSAGES = (LOCAL_READ, LOCAL_WRITE)

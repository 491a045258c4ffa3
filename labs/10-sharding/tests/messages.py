"""What controllers ask of other groups: README.md, The messages' bytes."""

from __future__ import annotations

from conclave import Message, Reader
from conclave_lab_5_kv.entry_words import entry_in_words

STEP = 3    # the format of a step of a move
_ACTS = {1: "Freeze", 2: "Install", 3: "Delete"}


def step_in_words(entry: bytes) -> str:
    """An entry: "Freeze shard 8 for map 4", or what clients want."""
    reader = Reader(entry)
    if reader.number("u8") != STEP:
        return entry_in_words(entry)
    reader.number("u64")  # its time
    act, shard = reader.number("u8"), reader.number("u8")
    return (f"{_ACTS.get(act, f'step {act}')} shard {shard} for map "
            f"{reader.number('u64')}")


PROPOSE = Message(96, "Propose", request=[("entry", "rest")],
                  reply=[("proposed", "u8"), ("leader", "u32"),
                         ("answer", "rest")], in_words={"entry": step_in_words})

MESSAGES = (PROPOSE,)

"""What coordinators ask of groups: README.md, The messages' bytes."""

from __future__ import annotations

from typing import NamedTuple, Optional, Tuple

from conclave import Message, Reader
from conclave_lab_5_kv.entry_words import commands_in_words
from conclave_lab_10_sharding import messages

PREPARE, END, FORGET = 1, 2, 3
NAMES = {PREPARE: "Prepare", END: "End", FORGET: "Forget"}
_FORMAT = 4
_PREPARE_IN_LANE = 4    # an act


class Step(NamedTuple):
    """A step of a transaction, as it is sent to a group."""

    act: int
    shard: int
    stamp: Tuple[int, int]  # the transaction's: counter, writer
    rest: bytes             # without the lane


def step_of(entry: bytes) -> Optional[Step]:
    """None: the entry is something else."""
    reader = Reader(entry)
    if reader.number("u8") != _FORMAT:
        return None
    reader.number("u64")  # its time
    act, shard = reader.number("u8"), reader.number("u8")
    stamp = reader.number("u64"), reader.number("u64")
    rest = reader.value("rest")
    if act == _PREPARE_IN_LANE:
        return Step(PREPARE, shard, stamp, rest[:1] + rest[3:])
    return Step(act, shard, stamp, rest)


def _entry_in_words(entry: bytes) -> str:
    """"Prepare 7.2 in shard 3, home 1: SET x"; or what others propose."""
    step = step_of(entry)
    if step is None:
        return messages.step_in_words(entry)
    act, shard, (counter, writer), rest = step
    text = f"{NAMES.get(act, f'step {act}')} {counter}.{writer} in shard {shard}"
    if act == PREPARE:
        text += f", home {rest[0]}: {commands_in_words(rest[1:])}"
    if act == END:
        text += ": commit" if rest[0] else ": abort"
    return text


PROPOSE = Message(messages.PROPOSE, messages.PROPOSE.name,
                  messages.PROPOSE.request, messages.PROPOSE.reply,
                  in_words={"entry": _entry_in_words})

INQUIRE = Message(97, "Inquire",
                  request=[("counter", "u64"), ("writer", "u64"), ("forward", "u8")],
                  reply=[("claimed", "u8")])
LANES = Message(98, "Lanes", request=[], reply=[("enabled", "u8")])

MESSAGES = (PROPOSE, INQUIRE, LANES)

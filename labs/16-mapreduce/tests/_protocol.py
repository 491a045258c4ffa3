"""The client's side of handout/apps/16-mapreduce, for the tests and `make
mapreduce`."""

from __future__ import annotations

import struct
from typing import Iterable, Iterator, NamedTuple, Sequence

from conclave import BadBytes, Word

TEST, COUNT, CUSTOM = range(3)  # the kinds of job
MAX_SPLITS = 64
MAX_ITEM_BYTES = 262_144
_CHUNK_BYTES = 512 << 10
_U32 = struct.Struct("<I")

Pair = tuple[bytes, bytes]


class Work(NamedTuple):
    """An entry of a worker's journal."""

    node: int
    job: int
    # "map", "reduce", or "batch" for many reduces without a duration
    kind: str
    item: int  # the split, the key's checksum, or the number of keys
    state: str  # "running", "done" or "cancelled"
    began_ms: float
    ended_ms: float  # of running work: when it was last seen


def work_in(node: int, lines: Iterable[bytes], now_ms: float) -> list[Work]:
    """Decodes the reply to WORK."""
    journal = []
    for line in lines:
        job, kind, item, state, began_us, ended_us = line.decode().split()
        journal.append(
            Work(
                node,
                int(job),
                kind,
                int(item),
                state,
                now_ms - int(began_us) / 1000,
                now_ms - int(ended_us) / 1000,
            )
        )
    return journal


def job_number(serial: int, kind: int, splits: int) -> int:
    return serial * 1000 + kind * 100 + splits


def _span(data: bytes) -> bytes:
    return _U32.pack(len(data)) + data


def encode_pairs(pairs: Iterable[Pair]) -> bytes:
    return b"".join(_span(key) + _span(value) for key, value in pairs)


def decode_pairs(data: bytes) -> list[Pair]:
    """Raises BadBytes."""
    spans, offset = [], 0
    while offset + _U32.size <= len(data):
        start = offset + _U32.size
        offset = start + _U32.unpack_from(data, offset)[0]
        spans.append(data[start:offset])
    if offset != len(data) or len(spans) % 2:
        raise BadBytes(
            f"its {len(data):,} bytes are not a sequence of whole pairs"
        )
    return list(zip(spans[::2], spans[1::2]))


def input_commands(
    job: int,
    splits: Sequence[Sequence[Pair]],
    map_ms: Sequence[int],
    reduce_ms: int,
) -> Iterator[tuple[Word, ...]]:
    """The commands that copy a job's input to one worker."""
    data = _U32.pack(reduce_ms) + b"".join(
        _U32.pack(duration_ms) + _span(encode_pairs(records))
        for records, duration_ms in zip(splits, map_ms)
    )
    for offset in range(0, len(data), _CHUNK_BYTES):
        yield "INPUT", job, data[offset:offset + _CHUNK_BYTES]
    yield "INPUT", job

"""Generates jobs from the seed. The tests' map function emits the pairs that
are chosen here, and their reduce function lists the checksums of the values
that it gets."""

from __future__ import annotations

import functools
import random
import string
import struct
from dataclasses import dataclass

from ._protocol import MAX_ITEM_BYTES, TEST, Pair

MARK = b"<value>"  # makes a value recognizable in a frame
_PATTERN_BYTES = 61  # A prime, so that a misplaced chunk changes a long item.
# Their bytes_hash(0, key) is equal in its low 32 bits, and modulo 5, 7 and 9,
# so they share a partition in most designs.
_COLLIDING = b"key0759212", b"key0464797"


@dataclass
class Job:
    # the pairs of each split, or its files' names and texts
    splits: list[list[Pair]]
    map_ms: list[int]
    reduce_ms: int
    kind: int = TEST

    def keys(self) -> list[bytes]:
        return list(
            dict.fromkeys(key for pairs in self.splits for key, _ in pairs)
        )

    def serial_ms(self) -> int:
        """The time that one worker needs."""
        return sum(self.map_ms) + self.reduce_ms * len(self.keys())

    def records(self) -> list[list[Pair]]:
        """What the job's map function gets."""
        if self.kind != TEST:
            return self.splits
        described = functools.cache(_described)
        return [
            [(described(key), described(value)) for key, value in pairs]
            for pairs in self.splits
        ]


def _repeated(pattern: bytes, size: int) -> bytes:
    return (pattern * (size // _PATTERN_BYTES + 1))[:size]


def _described(item: bytes) -> bytes:
    """Its size, and bytes to repeat up to that size; this keeps large inputs
    cheap."""
    pattern = item[:_PATTERN_BYTES]
    return struct.pack("<I", len(item)) + (
        pattern if _repeated(pattern, len(item)) == item else item
    )


def _long(rng: random.Random, size: int, start: bytes = b"") -> bytes:
    return _repeated(start + rng.randbytes(_PATTERN_BYTES - len(start)), size)


def words(rng: random.Random, count: int) -> list[bytes]:
    """Distinct ones."""
    found: set[bytes] = set()
    while len(found) < count:
        found.add(
            "".join(
                rng.choices(string.ascii_lowercase, k=rng.randint(3, 10))
            ).encode()
        )
    return rng.sample(sorted(found), count)


def plain(
    rng: random.Random,
    splits: int = 12,
    keys: int = 48,
    map_ms: int = 1000,
    reduce_ms: int = 250,
    value_bytes: int = 12,
) -> Job:
    """Equal tasks. Each key has a value in about four splits."""
    job = Job([[] for _ in range(splits)], [map_ms] * splits, reduce_ms)
    for place, key in enumerate(words(rng, keys)):
        for split in place % splits, *rng.choices(range(splits), k=3):
            job.splits[split].append((key, _long(rng, value_bytes, MARK)))
    for pairs in job.splits:
        rng.shuffle(pairs)
    return job


def varied(
    rng: random.Random, splits: int, map_ms: int = 300, reduce_ms: int = 50
) -> Job:
    """Keys and values of every shape, equal pairs, unequal maps, and an empty
    split."""
    job = plain(rng, splits, 12, map_ms, reduce_ms)
    word, stem = words(rng, 1)[0], rng.randbytes(300)
    keys = [
        b"",
        b"\0",
        b"\0\0",
        word,
        word.upper(),
        word[:-1],
        word + b"\0",
        word + b"\0a",
        word + b"\0b",
        b"two words\r\n",
        "größe".encode(),
        b"\xff\xfe" + word,
        b"\x80",
        stem + b"a",
        stem + b"b",
        *_COLLIDING,
    ]
    for key in keys:
        values = [
            b"",
            b"\0",
            b"1",
            b"a b\t\n",
            rng.randbytes(9),
            _long(rng, 300, MARK),
        ]
        for value in rng.choices(values, k=4):
            rng.choice(job.splits).extend(
                [(key, value)] * rng.choice([1, 1, 2])
            )
    rng.choice(job.splits).extend([(b"", b""), (b"empty result", b"")])
    if splits > 2:
        emptied, other = rng.sample(job.splits, 2)
        other += emptied
        emptied.clear()
    for pairs in job.splits:
        rng.shuffle(pairs)
    job.map_ms = [rng.randint(map_ms // 3, map_ms) for _ in range(splits)]
    return job


def crowded(rng: random.Random) -> Job:
    """Thousands of keys, a very frequent key, and items that need more than 16
    bits for their size. All pairs together still fit into one reply."""
    job = varied(rng, 5, map_ms=20, reduce_ms=0)
    for key in words(rng, 5000):
        rng.choice(job.splits).append((key, rng.randbytes(2)))
    for split, pairs in enumerate(job.splits):
        pairs += [(b"the", b"%d" % split)] * 1100
    rng.choice(job.splits).append(
        (_long(rng, 70_000), _long(rng, 70_000, MARK))
    )
    return job


def large(rng: random.Random) -> Job:
    """One key has over 2 MB of values in one split, so no partitioning makes
    them fit into a reply. Keys of the largest size make 8 MB of output."""
    job = plain(rng, 4, 12, map_ms=200, reduce_ms=0)
    sizes = [MAX_ITEM_BYTES] * 5 + [rng.randint(20, 60_000) for _ in range(32)]
    rng.choice(job.splits).extend(
        (b"frequent", _long(rng, size, MARK)) for size in sizes
    )
    for place in range(32):
        key = _long(rng, MAX_ITEM_BYTES)
        sizes = (
            [MAX_ITEM_BYTES - 100, MAX_ITEM_BYTES, MAX_ITEM_BYTES]
            if place == 0
            else [12]
        )
        rng.choice(job.splits).extend(
            (key, _long(rng, size, MARK)) for size in sizes
        )
    for pairs in job.splits:
        rng.shuffle(pairs)
    return job


def large_shuffle(rng: random.Random) -> Job:
    """Each split has more for one key than fits into a reply."""
    job = plain(rng, 3, 6, map_ms=200, reduce_ms=0)
    for pairs in job.splits:
        pairs += [(b"frequent", _long(rng, 50_000, MARK)) for _ in range(30)]
    return job


def long_transfer(rng: random.Random) -> Job:
    """One split has 300 values of 36 kB for one key."""
    job = plain(rng, 2, 6, map_ms=200, reduce_ms=0)
    rng.choice(job.splits).extend(
        (b"frequent", _long(rng, 36_000, MARK)) for _ in range(300)
    )
    return job


def large_output(rng: random.Random) -> Job:
    job = plain(rng, 1, 6, map_ms=200, reduce_ms=0)
    job.splits[0] += [(_long(rng, 100_000), b"1") for _ in range(60)]
    return job


def without_pairs(splits: int) -> Job:
    return Job([[] for _ in range(splits)], [20] * splits, 0)


def any_job(rng: random.Random) -> Job:
    """A small job of any shape and speed."""
    splits = rng.choice([1, 2, 4, 6, 6, 6, 9, 13, 33])
    map_ms, reduce_ms = rng.choice([30, 400, 1200]), rng.choice([5, 60, 250])
    map_ms = min(map_ms, 12_000 // splits)
    if rng.random() < 0.25:
        return plain(rng, splits, rng.choice([1, 3, 30]), map_ms, reduce_ms)
    return varied(rng, splits, map_ms, reduce_ms)

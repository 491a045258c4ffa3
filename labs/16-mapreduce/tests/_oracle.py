"""Compares a job's output with the one that follows from its input."""

from __future__ import annotations

import struct
import zlib
from collections import Counter, defaultdict
from typing import Mapping, NamedTuple, Sequence

from conclave import listed

from ._inputs import Job
from ._protocol import COUNT, TEST, Pair

_SHOWN_BYTES = 20
_ENTRY = struct.Struct("<II")  # a checksum, and how many values have it


class Difference(NamedTuple):
    expected: str
    observed: str
    key: bytes | None = None  # whose reduce explains it
    split: int | None = None  # whose map explains it


def shown(item: bytes) -> str:
    text = '"' + repr(item[:_SHOWN_BYTES])[2:-1]
    return (
        f'{text}..." ({len(item):,} bytes)'
        if len(item) > _SHOWN_BYTES
        else text + '"'
    )


def _result(values: list[bytes]) -> bytes:
    """That of the tests' reduce function."""
    if values == [b""]:
        return b""
    counts = Counter(map(zlib.crc32, values))
    return b"".join(_ENTRY.pack(*entry) for entry in sorted(counts.items()))


def _checksums_in(result: bytes) -> Counter[int]:
    if not result:
        return Counter([zlib.crc32(b"")])
    whole = len(result) - len(result) % _ENTRY.size
    entries = _ENTRY.iter_unpack(result[:whole])
    return Counter({checksum: count for checksum, count in entries})


def right_output(job: Job) -> dict[bytes, bytes]:
    groups = defaultdict(list)
    for records in job.splits:
        for first, second in records:
            if job.kind == TEST:
                groups[first].append(second)
            else:
                for word in second.split():
                    groups[word].append(first)
    if job.kind == TEST:
        return {key: _result(values) for key, values in groups.items()}
    if job.kind == COUNT:
        return {word: b"%d" % len(files) for word, files in groups.items()}
    return {
        word: b" ".join(sorted(set(files))) for word, files in groups.items()
    }


def _splits_with(job: Job, key: bytes, checksum: int) -> list[int]:
    return [
        split
        for split, pairs in enumerate(job.splits)
        if any(
            other == key and zlib.crc32(value) == checksum
            for other, value in pairs
        )
    ]


def _wrong_values(
    job: Job, key: bytes, right: bytes, result: bytes
) -> Difference:
    wanted, got = _checksums_in(right), _checksums_in(result)
    expected = (
        f"the key {shown(key)} is reduced from exactly its values, "
        f"{sum(wanted.values()):,} in all"
    )
    if got.keys() - wanted.keys() or got == wanted:
        return Difference(
            expected,
            "its result shows a value that no map of this job "
            "emitted for that key",
            key,
        )
    # Equal values can come from several splits, so prefer one that is
    # unambiguous.
    sources = {
        checksum: _splits_with(job, key, checksum)
        for checksum in (wanted - got) + (got - wanted)
    }
    checksum = min(sources, key=lambda checksum: len(sources[checksum]))
    splits = sources[checksum]
    fate = "is missing" if got[checksum] < wanted[checksum] else "is repeated"
    source = (
        listed("split", splits)
        if len(splits) == 1
        else f"one of {listed('split', splits)}"
    )
    return Difference(
        expected,
        f"it got {sum(got.values()):,}; a value from {source} {fate}",
        key,
        splits[0] if len(splits) == 1 else None,
    )


def difference(
    job: Job, output: Sequence[Pair], earlier: Mapping[int, Job]
) -> Difference | None:
    """The difference that says most about the cause, if there is any."""
    right = right_output(job)
    seen: set[bytes] = set()
    for key, _ in output:
        if key in seen:
            times = sum(other == key for other, _ in output)
            return Difference(
                "the output has each key once",
                f"it has the key {shown(key)} {times} times",
                key,
            )
        seen.add(key)
        if key not in right:
            owners = [
                number
                for number, other in earlier.items()
                if key in other.keys()
            ]
            origin = (
                f", which belongs to the earlier job {owners[-1]}"
                if owners
                else ""
            )
            return Difference(
                "the output has only the keys of this job's input",
                f"it has the key {shown(key)}{origin}",
                key,
            )
    wrong = [(key, result) for key, result in output if result != right[key]]
    if wrong and job.kind == TEST:
        found = [
            _wrong_values(job, key, right[key], result)
            for key, result in wrong[:10]
        ]
        return min(found, key=lambda candidate: candidate.split is None)
    if wrong:
        key, result = wrong[0]
        return Difference(
            f"the result for {shown(key)} is {shown(right[key])}",
            f"it is {shown(result)}",
        )
    missing = [key for key in right if key not in seen]
    if not missing:
        return None
    expected = f"the output has every key, {len(right):,} in all"
    if not output:
        return Difference(expected, "it is empty")
    key = missing[0]
    observed = f"it lacks {len(missing):,}, such as {shown(key)}"
    splits = [
        split for split, pairs in enumerate(job.splits) if key in dict(pairs)
    ]
    if len(splits) == 1:
        return Difference(
            expected, f"{observed} from split {splits[0]}", key, splits[0]
        )
    return Difference(expected, observed, key)

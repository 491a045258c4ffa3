"""Part A: the functions of job.c, and jobs on one node."""

from __future__ import annotations

import random
from collections import defaultdict

from conclave import BadBytes, Cluster, Failure, test

from . import _inputs as inputs
from ._oracle import difference, shown
from ._protocol import COUNT, CUSTOM, MAX_ITEM_BYTES, MAX_SPLITS, Pair
from ._protocol import decode_pairs, encode_pairs, job_number
from ._runner import Runner, options

_TEXTS = (
    b"to be or not to be\n",
    b"no newline",
    b"",
    b" \n\n",
    b"  two  spaces ",
    b"a\tb\r\na\vb\fa\r\n",
    b"It it it, it's 42",
    "voilà Å voilà".encode(),
    b"a\0b a\0c \xff",
)


def _text(rng: random.Random, vocabulary: list[bytes], count: int) -> bytes:
    return b"".join(
        word + rng.choice([b" ", b" ", b"\n", b"\r\n", b"\t "])
        for word in rng.choices(vocabulary, k=count)
    )


async def _check_functions(c: Cluster, kind: int, files: list[Pair]) -> None:
    """The test groups the pairs itself."""
    number = job_number(1, kind, 1)
    given = "the text is " + shown(b"".join(text for _, text in files))
    groups = defaultdict(list)
    try:
        pairs = decode_pairs(
            await c.cmd(1, "MAP", number, encode_pairs(files), quiet=True)
        )
    except BadBytes as error:
        raise Failure(
            "the map function appends pairs with job_put_pair", str(error)
        ) from None
    for key, value in c.rng.sample(pairs, len(pairs)):
        groups[key].append(value)
    output = []
    for key, values in groups.items():
        output += decode_pairs(
            await c.cmd(1, "REDUCE", number, key, *values, quiet=True)
        )
    if found := difference(inputs.Job([files], [0], 0, kind), output, {}):
        raise Failure(f"if {given}, {found.expected}", found.observed)


@test(
    "Map and reduce count words",
    points=2,
    **options("A", "count-words", nodes=1),
)
async def word_count(c: Cluster) -> None:
    """The texts have every kind of white space, UTF-8, NUL bytes and long
    words."""
    for text in _TEXTS:
        await _check_functions(c, COUNT, [(b"a.txt", text)])
    vocabulary = inputs.words(c.rng, 8)
    await _check_functions(
        c,
        COUNT,
        [
            (b"a.txt", _text(c.rng, vocabulary, 100) + b"the " * 300),
            (b"b.txt", b"long" * 2000 + b" the end"),
        ],
    )


@test("One node runs a job", points=2, **options("A", "group-pairs", nodes=1))
async def alone(c: Cluster) -> None:
    """The jobs have keys and values of every shape, no pairs at all, or very
    many."""
    runner = Runner(c)
    for job in (
        inputs.plain(c.rng, 3, 5),
        inputs.varied(c.rng, 1),
        inputs.without_pairs(2),
        inputs.varied(c.rng, MAX_SPLITS, 30),
        inputs.crowded(c.rng),
    ):
        await runner.run(job)


def text_job(rng: random.Random, frequent: int, longest: int) -> inputs.Job:
    vocabulary = inputs.words(rng, 300)
    texts = [
        *_TEXTS,
        b"a " * frequent,
        b"w" * longest,
        *(_text(rng, vocabulary, 500) for _ in range(4)),
    ]
    files = [(b"%d.txt" % place, text) for place, text in enumerate(texts)]
    return inputs.Job(
        [files[first::4] for first in range(4)], [20] * 4, 0, COUNT
    )


@test(
    "One node counts the words of several files",
    points=1,
    **options("A", "group-pairs", nodes=1, needs=("word_count", "alone")),
)
async def counts_files(c: Cluster) -> None:
    """One word has the largest size. In a second job, one key has 70,000
    values."""
    runner = Runner(c)
    await runner.run(text_job(c.rng, 2000, MAX_ITEM_BYTES))
    await runner.run(inputs.Job([[(b"a", b"")] * 35_000] * 2, [20, 20], 0))


@test(
    "The custom job builds an index",
    points=0,
    graded=False,
    **options("D", "custom-job", nodes=1, needs=()),
)
async def builds_index(c: Cluster) -> None:
    """Words occur repeatedly, in several files, and in two parts of one
    file."""
    vocabulary = inputs.words(c.rng, 12)
    await _check_functions(
        c,
        CUSTOM,
        [
            (name, _text(c.rng, vocabulary, 10))
            for name in (b"b.txt", b"a.txt", b"a", b"b.txt")
        ],
    )

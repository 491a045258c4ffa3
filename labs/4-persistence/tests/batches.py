"""Lab 4, part A: damage to each batch of a log with every kind of change.

This test runs only in the simulator, where its many restarts are cheap.
"""

from __future__ import annotations

from typing import Any, Dict, List, Tuple

from conclave import Region, changed, test

from .damage import largest
from .seat import Seat, sit, sit_or_refused
from .words import CALM, DAMAGE, has_book

SEGMENT_BYTES = 4096
LARGE_BYTES = SEGMENT_BYTES // 4 + 25  # a file holds only one pair of these


class History:
    """Changes a follower's log one batch at a time, and finds each on disk."""

    def __init__(self, c: Any, seat: Seat) -> None:
        self.c, self.seat = c, seat
        self.term = 1
        self.log: List[Tuple[int, bytes]] = []
        self.image: Dict[str, bytes] = {}
        self.batches: List[Tuple[str, Region, bytes]] = []

    async def locate(self, what: str) -> None:
        before, self.image = self.image, await self.c.disk.image(1)
        regions = changed(before, self.image)
        if regions:
            region = largest(regions)
            self.batches.append((what, region, self.bytes_of(region)))

    def bytes_of(self, region: Region) -> bytes:
        return self.image.get(region.name, b"")[region.start:region.end]

    async def append(self, count: int = 1, size: int = 0,
                     drop: int = 0) -> None:
        """Appends entries in place of the last `drop` entries."""
        prev = len(self.log) - drop
        self.log[prev:] = [
            (self.term,
             (b"%d of term %d" % (index, self.term)).ljust(size, b"."))
            for index in range(prev + 1, prev + count + 1)]
        await self.seat.give(self.term, prev, prev and self.log[prev - 1][0],
                             self.log[prev:])
        await self.locate(
            f"{'the replacement of ' * bool(drop)}entry {prev + 1}")

    async def new_term(self) -> None:
        self.term += 1
        await self.seat.append(self.term)
        await self.locate(f"term {self.term}")

    async def vote(self) -> None:
        self.term += 1
        await self.seat.ask_vote(self.term, len(self.log), self.log[-1][0])
        await self.locate(f"the vote in term {self.term}")

    async def replace(self, drop: int, count: int) -> None:
        await self.c.rng.choice((self.new_term, self.vote))()
        await self.append(count, drop=drop)

    async def write(self) -> None:
        """Ends one file with each kind of change."""
        changes = [self.append, self.new_term, self.vote,
                   lambda: self.replace(1, 1), lambda: self.replace(2, 1),
                   lambda: self.replace(1, 2)]
        await self.locate("the empty log")
        for change in self.c.rng.sample(changes, len(changes)):
            await self.append(2, LARGE_BYTES)
            await change()
        await self.append(2, LARGE_BYTES)
        await self.replace(1, 1)
        await self.vote()
        await self.append()

    async def check(self, seats: List[Seat], when: str) -> None:
        """The node has everything but the last batch, which is one entry."""
        c, kept = self.c, self.log[:-1]
        two, three = seats
        reply = await three.ask_vote(self.term, len(self.log), self.term)
        c.check(not reply["granted"],
                observed="it voted for node 3 in that term",
                expected=f"{when}, it remembers its vote in term {self.term}")
        for index, (term, _) in enumerate(kept, 1):
            c.check(await two.has(self.term, index, term),
                    expected=f"{when}, it has entry {index} of term {term}",
                    observed="that entry is missing or has another term")
        await two.append(self.term, len(kept), kept[-1][0], commit=len(kept))
        await has_book(c, 1, [data for _, data in kept],
                       "the acknowledged commands")


@test("Damage to any batch but the last is detected", part="A", points=1,
      nodes=3, peers=[2, 3], worlds=("sim",), rule=DAMAGE,
      config={**CALM, "segment_bytes": SEGMENT_BYTES},
      needs="entries_survive", behind="flip_in_the_middle")
async def any_damage(c: Any) -> str:
    """A follower's log has entries, replaced entries, terms and votes in
    several files, and each kind of change ends a file. One bit flips in each
    batch in turn. The node must refuse to start, or have everything that it
    acknowledged."""
    history = History(c, (await sit(c, 2))[0])
    await history.write()
    await c.restart(1)
    await history.check(await sit(c, 2, 3),
                        "when node 1 starts from an intact disk")
    # A store may have overwritten or removed a batch.
    batches = [(what, region) for what, region, data in history.batches[:-1]
               if history.bytes_of(region) == data]
    for what, region in batches:
        if c.alive(1):
            await c.power_cut(1)
        await c.disk.restore(1, history.image)
        await c.disk.flip(1, region.name,
                          c.rng.randrange(region.start, region.end),
                          c.rng.randrange(8))
        seats = await sit_or_refused(c, 2, 3)
        if seats:
            with c.hint("Only the end of the last file can be torn. A bad "
                        "batch that is followed by a good one, in any file, "
                        "is damage."):
                await history.check(seats, "if node 1 starts although "
                                    f"the batch with {what} is damaged")
    return f"{len(batches)} batches"

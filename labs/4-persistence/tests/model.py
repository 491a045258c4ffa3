"""What a follower answers to chunks, by the steps of docs/protocol.md, and
chunks that are drawn to try it."""

from __future__ import annotations


from conclave import Cluster

from .leader import Leader, Transfer, filled_state

STEP = "docs/protocol.md, InstallSnapshot: the follower, step {}"


class Model(Leader):
    """A leader that knows what node 1 has to want next."""

    def __init__(self, c: Cluster) -> None:
        super().__init__(c)
        if not set(self._seat_ids) <= set(c.spec.peers):
            self._seat_ids = c.spec.peers[0], c.spec.peers[1]
        self.sent: list[Transfer] = []      # all, in their order
        self.under_way: Transfer | None = None
        self.has_bytes = 0                  # of that one

    def foresee(self, it: Transfer, start: int, end: int
                ) -> tuple[int, int, str]:
        """Takes a chunk of the current term: next_offset, by which step, and
        why."""
        former = self.under_way
        if it.last <= self.stored:
            return len(it.state), 3, ("node 1 already has every entry that "
                                      "the snapshot covers")
        if former and former.term == it.term and former.last > it.last:
            return 0, 4, ("the leader that sent this chunk has since started "
                          f"sending a snapshot up to entry {former.last}")
        why = f"node 1 had {self.has_bytes} bytes of that snapshot"
        if it is not former:
            self.under_way, self.has_bytes = it, 0
            why = "the chunk starts a new transfer" + (
                f", which replaces the transfer from term {former.term} up to "
                f"entry {former.last}" if former else "")
        if start == self.has_bytes:
            self.has_bytes = end
        return self.has_bytes, 5 if it is former else 4, why

    async def send(self, it: Transfer) -> None:
        """One chunk: mostly the one that is wanted; some are empty."""
        c, size = self.c, len(it.state)
        start = self.has_bytes if it is self.under_way else 0
        if start == size or c.rng.random() < 0.3:
            start = c.rng.randrange(0, size, it.chunk_bytes)
        end = min(size,
                  start + (it.chunk_bytes if c.rng.random() < 0.9 else 0))
        msg = await self.send_bytes(it, start, end)
        c.check(msg and msg["term"] == self.term, node=1, rule=STEP.format(1),
                expected=f"a reply with term {self.term}",
                observed=f"term {msg['term']}" if msg else "an error in reply "
                f"to a chunk of {end - start} bytes")
        if it.term < self.term:
            return
        wanted, step, why = self.foresee(it, start, end)
        c.check(min(msg["next_offset"], size) == wanted, node=1,
                expected="next_offset "
                f"{wanted}{' or more' if wanted == size else ''} after "
                f"bytes {start} to {end} of the snapshot from term "
                f"{it.term} up to entry {it.last}: {why}",
                observed=str(msg["next_offset"]), rule=STEP.format(step))
        if wanted == size and it.last > self.stored:
            self.stored, self.under_way = it.last, None
            c.check(self.look() >= it.last, node=1, rule=STEP.format(6),
                    expected=f"the snapshot up to entry {it.last} is restored "
                             "before the reply to its last chunk",
                    observed=f"the state machine is at entry {self.applied}")
            if c.rng.random() < 0.5:
                await self.restart()

    def another(self) -> Transfer:
        """A transfer of the current leader. A later snapshot may be a shorter
        one."""
        last = max(1, self.stored + self.c.rng.randrange(5))
        for it in self.sent:
            if (it.term, it.last) == (self.term, last):
                return it
        state = filled_state(last, (90, 1500, 400)[last % 3])
        self.sent.append(self.transfer(last, state, 3))
        return self.sent[-1]

    async def restart(self) -> None:
        """Nothing is left of a transfer; each goes on from its own seat."""
        leader, other = self.two.id, self.three.id
        await super().restart()
        self.under_way = None
        seats = {seat.id: seat for seat in (self.two, self.three)}
        self.two, self.three = seats[leader], seats[other]
        for it in self.sent:
            it.seat = seats[it.seat.id]

    async def step(self) -> None:
        """Something that is drawn."""
        rng = self.c.rng
        draw = rng.random()
        it = self.under_way
        if draw < 0.01:
            await self.restart()
        elif draw < 0.08:
            last = self.stored + rng.randrange(3)
            await self.append(last, commit=rng.choice([0, last]))
            await self.send(self.another())
        elif draw < 0.24:
            self.term += 1
            if rng.random() < 0.5:
                self.two, self.three = self.three, self.two
            await (self.send(self.another()) if rng.random() < 0.7
                   else self.append(self.stored, 0))
        elif draw < 0.4 and self.sent:
            await self.send(rng.choice(self.sent[-4:]))
        elif draw < 0.5 or not it or it.term < self.term \
                or it.last <= self.stored:
            await self.send(self.another())
        else:
            await self.send(it)

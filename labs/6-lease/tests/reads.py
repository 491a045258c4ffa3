"""Leases, part B: lab 5's tests of reads, repeated while a lease holds."""

from __future__ import annotations

from conclave import Cluster, Failure, follow, own_stages, test

from conclave_lab_5_kv.reads import any_reads
from conclave_lab_5_kv.stalls import (AGAIN, EXPIRED, RESTARTED, RESTORED,
                                      STALLED, Stalls)

# A lease lasts 333 ms, so a reply that takes SLOW_REPLY_MS gives none.
SHORT_LEASE = dict(STALLED, clock_drift_percent=50)
SLOW_REPLY_MS = 400
ONLY_THE_ROUND = ("labs/6-lease/lease.h, lease_holds: a lease replaces only "
                  "await_leadership")
_HINT = ("These reads were correct without a lease. A lease shows that no "
         "other node leads, but not that this node's state is current. Call "
         "lease_holds in place of await_leadership only, and keep every other "
         "wait.")


class LeasedStalls(Stalls):
    """The reads arrive just after the followers have renewed the lease."""

    async def ask(self, stall: str) -> None:
        two = self.seats[0]
        count = len(two.appends)
        await self.c.until(lambda: len(two.appends) > count,
                           what="node 1 sends a heartbeat")
        await self.c.sleep(20)
        await super().ask(stall)

    async def run_all(self) -> None:
        """Each reason to wait, in random order. After the last stall, the
        reads find a committed log that is not applied yet."""
        stalls = [AGAIN, EXPIRED, RESTARTED, RESTORED]
        self.c.rng.shuffle(stalls)
        for stall in stalls:
            await self.run(stall, is_deposed=self.c.rng.random() < 0.3)
        await self.begin(RESTARTED)
        await self.commit()
        await self.check_answers()


@test("A read under a lease still waits for the current state", part="C",
      points=2, peers=[2, 3], config=SHORT_LEASE, worlds=("sim",),
      needs="no_round", own_labs=True, rule=ONLY_THE_ROUND)
async def current_state(c: Cluster) -> None:
    """The followers reply but store nothing. Reads arrive at a leader that was
    elected again, has restarted, is still applying its log, or has a key that
    has expired. At first the replies are too slow to give a lease. Then the
    test is repeated with fast replies."""
    stalls = LeasedStalls(c, await follow(c, 2, 3), any_reads)
    await stalls.elect()
    await stalls.release()
    await c.link("*", 1, delay_ms=SLOW_REPLY_MS)
    await stalls.run_all()
    await c.link("*", 1, delay_ms=0)
    c.note("the replies are now fast enough to give node 1 a lease")
    with own_stages():
        try:
            await stalls.run_all()
        except Failure as failure:
            failure.hint = _HINT
            raise

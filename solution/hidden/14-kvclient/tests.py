"""A client and a lock, hidden: five nodes, and sequences of faults that the
seed chooses."""

from conclave import Cluster, test
from conclave_lab_14_kvclient._clerks import clerks, options
from conclave_lab_14_kvclient._history import DONE, FENCED, UNKNOWN
from conclave_lab_14_kvclient.storm import _run_storm

_IDS = (1, 2, 6, 11, 12)


@test("Outcomes stay true through any two faults after a lost reply", points=5,
      **options("A", ids=_IDS, seeds=3, needs="writes"))
async def drawn_aftermaths(c: Cluster) -> None:
    """A write is executed, and its reply is lost. Two random faults follow."""
    async with clerks(c) as app:

        async def restart_leader() -> None:
            await app.restart(app.leader)

        async def wait() -> None:
            await c.sleep(c.rng.choice((400, 2000, 5100)))

        for _ in range(3):
            writer = await app.writer()
            pending = await app.lose_replies(writer, writer.write)
            faults = c.rng.sample([app.evict, app.direct_write, wait], 1)
            faults += c.rng.sample([app.evict, restart_leader, wait], 1)
            for fault in faults:
                await fault()
            await app.heal()
            app.expect(await pending, UNKNOWN, DONE,
                       when="if its write has been executed")
            await c.sleep(1000)
            await app.find_leader()
            await app.done(writer.read)
            await writer.write()
            await app.done(writer.write)


@test("Every former holder of a lock is fenced off", points=2,
      **options("B", ids=_IDS, needs="writes"))
async def line_of_holders(c: Cluster) -> None:
    """Five clerks hold a lock in a random order. Each releases it, or lets it
    expire. All former holders then write and release it again."""
    async with clerks(c) as app:
        await c.sleep(600)
        holders = [await app.writer(node) for node in c.rng.sample(c.ids, 5)]
        for position, holder in enumerate(holders):
            acquired = await holder.lock(3000)
            c.check(acquired.token, expected="a clerk takes a free lock",
                    observed=str(acquired))
            for former in holders[:position]:
                app.expect(await former.fenced_write(), FENCED,
                           when="for a stale token")
                await former.unlock()
            await app.done(holder.fenced_write)
            if c.rng.random() < 0.5:
                await holder.unlock()
            else:
                await c.sleep(3100)


@test("Outcomes are true on five nodes under random faults", points=3,
      **options("B", ids=_IDS, seeds=2, needs="writes"))
async def ten_clerks(c: Cluster) -> str:
    """The public randomized test, with five nodes and ten clerks."""
    return await _run_storm(c)

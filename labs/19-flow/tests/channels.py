"""Part A: channels."""


from conclave import Cluster, backlogs, test

from ._channel import NODE, Channel
from ._journal import Journal, order, step
from ._memory import check_no_growth, fast_forward, heaps

_SIM = ("sim",)


@test("A channel keeps its order and its capacity", part="A", points=2,
      nodes=1, rule=step("bound-channel"))
async def bounded_channel(c: Cluster) -> None:
    """One producer and one consumer take the lead in turn. Then channels of
    other sizes fill in stages, and are partly emptied in between."""
    journal = Journal(c, NODE)
    for number, capacity in enumerate([3, 1, 1024]):
        channel = await Channel.make(c, journal, number, capacity)
        await channel.produce(capacity + 7)
        await channel.consume(2)
        await channel.consume(capacity + 9)
        await channel.produce(capacity + 4)
        await channel.finish()
    for number, capacity in enumerate(backlogs(c.rng, count=3), 3):
        channel = await Channel.make(c, journal, number, capacity)
        for level in backlogs(c.rng, capacity):
            await channel.produce(max(level - channel.stored, 0), bytes=16)
            await channel.consume(c.rng.randint(1, (level + 1) // 2))
        await channel.finish()


@test("A channel keeps no old item, and appends to the receiver's buffer",
      part="A", points=1, nodes=1, worlds=_SIM, needs="bounded_channel",
      rule=step("bound-channel"))
async def channel_memory(c: Cluster) -> None:
    """The heap is measured after 1,100 items, and after 66,000."""
    channel = await Channel.make(c, Journal(c, NODE), 0, 7)
    await channel.consume(1100)
    await channel.produce(1100, bytes=1024)
    before = await heaps(c)
    await fast_forward(c, NODE, NODE)
    await channel.check()
    await channel.produce(900, bytes=1024)
    await channel.consume(900)
    await check_no_growth(c, before, "the items that a channel has carried")
    await order(c, NODE, "SEND", 0, "item")
    reply = await c.cmd(NODE, "RECEIVE", 0, "old ")
    c.check(reply == b"old item",
            'a receive appends "item" to a buffer that holds "old "',
            f"the result is {reply!r}", rule="labs/19-flow/chan.h")
    await channel.finish()


@test("Senders and receivers are served in the order of their calls", part="A",
      points=2, nodes=1, needs="bounded_channel", rule=step("take-turns"))
async def fan_in_and_out(c: Cluster) -> None:
    """In a full and in an empty channel, a busy coroutine competes with others
    that wait behind it. Some calls are cancelled just before or after their
    turn comes. Then the lines grow to 300 calls."""
    journal = Journal(c, NODE)
    full, empty = [await Channel.make(c, journal, number, 2)
                   for number in range(2)]
    await full.produce(8, bytes=16)
    await empty.consume(6)
    lines = (full, "send", "receive"), (empty, "receive", "send")
    for channel, waits, serves in lines:
        await channel.batch(*[waits] * 6)
        await channel.batch(*channel.waiting[3:4], serves, waits)
        await channel.batch(*channel.waiting[:1], serves)
        await channel.batch(serves, *channel.waiting[:1])
    await full.consume(12)
    await empty.produce(10, bytes=16)
    for channel in full, empty:
        await channel.finish()
    for number, (_, waits, serves) in enumerate(lines, 2):
        channel = await Channel.make(c, journal, number, 1)
        for length in backlogs(c.rng):
            await channel.batch(*[waits] * (length + 1 - len(channel.waiting)))
            await channel.batch(*[serves] * c.rng.randint(1, min(length, 20)))
        await channel.batch(*channel.waiting[1::3])
        await channel.batch(*[serves] * len(channel.waiting))
        await channel.finish()


def _actions(c: Cluster, channel: Channel,
             favorite: str) -> list[str | int]:
    """Cancels mostly the calls whose turn is next."""
    actions: list[str | int] = []
    for _ in range(c.rng.randint(1, 5)):
        action = c.rng.choice(["send", "receive", favorite, "cancel", "yield"])
        if action != "cancel":
            actions.append(action)
        elif channel.waiting:
            actions.append(c.rng.choice(channel.waiting[:c.rng.choice([1, 2,
                                                                       9])]))
    return actions or [favorite]


async def race(c: Cluster, closes: bool) -> None:
    """Each command starts a few random calls and cancellations at once."""
    journal = Journal(c, NODE)
    for number in range(12 if closes else 4):
        channel = await Channel.make(c, journal, number,
                                     c.rng.choice([1, 1, 2, 3]))
        for _ in range(1 if closes else 4):
            favorite, other = c.rng.sample(["send", "receive"], 2)
            await channel.batch(*[favorite] * c.rng.randint(2, 6))
            for _ in range(c.rng.randint(0, 1) if closes else 3):
                await channel.batch(*_actions(c, channel, other))
            if c.rng.random() < 0.3:
                job = channel.produce if other == "send" else channel.consume
                await job(2, timeout=0)
        if closes:
            actions = _actions(c, channel, other)
            actions.insert(c.rng.randint(0, len(actions)), "close")
            await channel.batch(*actions)
            await channel.batch(*_actions(c, channel, other), "close", "send")
        await channel.finish()


@test("A cancelled call leaves no trace, whenever its token fires", part="A",
      points=1, nodes=1, worlds=_SIM, seeds=6, needs="bounded_channel",
      rule=step("take-turns"))
async def random_turns(c: Cluster) -> None:
    """Random sends, receives and cancellations start at the same moment. The
    heap is measured after 80 calls are cancelled, and after 80 more."""
    await race(c, closes=False)
    channel = await Channel.make(c, Journal(c, NODE), 31, 1)

    async def cancel_many() -> None:
        for action in "receive", "send":
            await channel.batch(*[action] * 40)
            await channel.finish()

    await cancel_many()
    before = await heaps(c)
    await cancel_many()
    await check_no_growth(c, before, "cancelled calls")


@test("Closing a channel wakes every waiter, and keeps the items", part="A",
      points=2, nodes=1, needs="bounded_channel", rule=step("close-channel"))
async def closed_channel(c: Cluster) -> None:
    """A full channel is closed while senders wait, and an empty one while
    receivers wait. Then a close comes between two calls that serve a
    waiter, and between a line of woken waiters and a new call. At last, it
    ends lines of 300 calls."""
    journal = Journal(c, NODE)
    channel = await Channel.make(c, journal, 0, 2)
    await channel.batch(*["send"] * 5)
    for action in "close", "receive", "send", "close", *["receive"] * 3:
        await channel.batch(action)
    await channel.finish()

    channel = await Channel.make(c, journal, 1, 2)
    await channel.batch(*["receive"] * 3)
    await channel.batch("close")
    await channel.finish()

    for number, (waits, serves) in enumerate(
            [("send", "receive"), ("receive", "send")], 2):
        channel = await Channel.make(c, journal, number, 1)
        await channel.batch(*[waits] * 4)
        await channel.batch(serves, "close", serves)
        await channel.finish()

    for number, length in enumerate([1, *backlogs(c.rng, 100, count=2)], 4):
        channel = await Channel.make(c, journal, number, length + 1)
        await channel.batch(*["receive"] * length)
        await channel.batch(*["send"] * (length + 1), "close", "receive")
        await channel.finish()

    for number, waits in enumerate(["send", "receive"], 7):
        channel = await Channel.make(c, journal, number, 1)
        await channel.batch(*[waits] * 300)
        await channel.batch("close")
        await channel.finish()


@test("A close loses no item, whatever happens at the same moment", part="A",
      points=1, nodes=1, worlds=_SIM, seeds=6, needs="closed_channel",
      rule=step("close-channel"))
async def random_channel(c: Cluster) -> None:
    """A close runs amid random sends, receives and cancellations."""
    await race(c, closes=True)

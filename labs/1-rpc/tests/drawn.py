"""Lab 1, part B: what counts once, whatever is drawn.

Each add has a digit of its own in the counter (to base 4), so the counter
tells by itself which of them were executed, and how often.
"""

from __future__ import annotations

from typing import Any, Sequence

from conclave import Cluster, difference

from .messages import Service
from .words import (EXECUTES_ONCE, LONG_MS, ONCE, REFUSED, TRUE_REPLIES, Seat,
                    around, begin, begin_all, cluster_test, failed, fields,
                    linked, peer_test, served, short)

MOST_ADDS = 30                # with two bits each, in a reply of 63
Operation = tuple[int, int]   # a client and its sequence

# Of each add, by its digit: its name, and what it found; None: nobody knows.
Told = dict[int, tuple[str, int | None]]


def check_adds(c: Cluster, told: Told, total: int,
               is_unsafe: bool = False) -> None:
    """Each add that was answered counts once, any other at most once; and what
    it found was there before it. is_unsafe: the server handles retries."""
    for add, (name, found) in told.items():
        times = total >> 2 * add & 3
        rule = EXECUTES_ONCE if times else TRUE_REPLIES
        c.check(times == 1 or times == 0 and found is None,
                violates=rule if is_unsafe else "",
                expected=f"{name} is executed " + (
                    "exactly once, because it returned "
                    "OK" if found is not None else
                    "at most once, because its caller timed out"),
                observed=f"the add was executed {times} times",
                hint="The add received another operation's reply. Check that "
                     "no two operations have the same client and "
                     "sequence." if times == 0 else None)
    before = 0
    for found, add, name in sorted((found, add, name) for add, (name, found)
                                   in told.items() if found is not None):
        c.check(before & ~found == 0, expected="each add returns a counter "
                                               "value that includes all "
                                               "earlier adds",
                observed=f"{name} returned {found}, but the counter had "
                         f"already reached {before}")
        before = found | 1 << 2 * add


async def add_all(c: Cluster, sessions: int, times_ms: Sequence[int],
                  trouble: Any = None) -> None:
    """Nodes 1 and 2 add to node 3's counter, in so many sessions each, while
    there is trouble. Who has less than LONG_MS may give up."""
    given = {add: (1 + add % 2, f"s{add // 2 % sessions}",
                   c.rng.choice(times_ms)) for add in range(MOST_ADDS)}
    orders = {node: await begin_all(c, node, [
        ("RPC.CALL", 3, "add", 1 << 2 * add, "ATTEMPT", 50, "TIMEOUT", time_ms,
         "SESSION", session) for add, (caller, session, time_ms)
        in given.items() if caller == node]) for node in (1, 2)}
    if trouble:
        await trouble
    told: Told = {}
    for add, (node, session, time_ms) in given.items():
        found = await orders[node].answer(40)
        gave_up = time_ms < LONG_MS and failed(found, "RPC_TIMEOUT")
        c.check(type(found) is int or gave_up, observed=short(found),
                expected=f"session {session} of node {node} receives the "
                         "counter's value from before its add of "
                         f"{1 << 2 * add}")
        told[add] = (f"the add of {1 << 2 * add} (session {session} of node "
                     f"{node})",
                     None if gave_up else found)
    await c.heal()
    check_adds(c, told, await c.cmd(3, "SERVICE.COUNTER"))


@cluster_test("Updates execute exactly once over an unreliable network",
              part="B", points=2, nodes=3, rule=ONCE, needs="echo",
              hint="To recognize a retry, the server must remember each "
                   "client's latest sequence and the reply to that sequence.")
async def exactly_once(c):
    """Four sessions on each of nodes 1 and 2 add numbers to node 3's counter
    while frames are lost, duplicated, delayed and reordered. Each add must be
    executed exactly once. Node 3 also calls itself, and the handler takes
    longer than one attempt. That call must also be executed exactly once. So
    must a call whose reply is lost, and whose next attempts are refused."""
    await linked(c, 1, 3)
    await linked(c, 2, 3)
    await c.link("*", "*", loss=0.12, dup=0.25, jitter_ms=3,
                 reorder=(0.25, 12))
    await add_all(c, 4, [LONG_MS])
    with c.aside():
        remote = await _executions_of_slow_call(c, 1)
        begun = await _executions_of_slow_call(c, 3)
        c.check(begun == 1, observed=f"the call was executed {begun} times",
                violates=EXECUTES_ONCE if remote == 1 and begun > 1 else "",
                expected="a session's call to its own node is executed "
                         "exactly once",
                hint="Pass client and sequence on every link, including the "
                     "link to the node itself.")
    await _refuse_after_execution(c)


async def _executions_of_slow_call(c: Cluster, caller: int) -> int:
    """How often node 3 executes a call that takes longer than an attempt."""
    before = (await served(c, 3, "hold"))[0]
    await c.cmd(caller, "RPC.CALL", 3, "hold", 250, "ATTEMPT", 100,
                "TIMEOUT", 5000, "SESSION", "slow")
    return (await served(c, 3, "hold"))[0] - before


async def _refuse_after_execution(c: Cluster) -> None:
    before = await c.cmd(3, "SERVICE.COUNTER")
    await c.cut_one_way(3, 1)
    order = await begin(c, 1, "RPC.CALL", 3, "add", 1, "ATTEMPT", 100,
                        "TIMEOUT", LONG_MS, "SESSION", "refused")

    async def is_executed() -> bool:
        return await c.cmd(3, "SERVICE.COUNTER", quiet=True) != before

    await c.until(is_executed, "node 3 executes the add")
    await c.cmd(3, "INTERCEPT", "server-outer", "REFUSE")
    await c.heal()
    await c.sleep(700)  # longer than an attempt and the longest pause
    await c.cmd(3, "INTERCEPT", "server-outer", "OFF")
    await order.answer(40)
    times = await c.cmd(3, "SERVICE.COUNTER") - before
    c.check(times == 1, observed=f"the add was executed {times} times",
            violates=EXECUTES_ONCE if times > 1 else "",
            expected="an add is executed exactly once, although its reply is "
                     "lost and a retry is refused",
            hint="A refusal says nothing about earlier attempts. Keep the "
                 "sequence for all attempts of a call.")


@cluster_test("Updates execute at most once under random faults",
              part="B", points=3, nodes=3, seeds=14, rule=ONCE, needs="echo",
              wraps_ms=400)
async def drawn_faults(c):
    """Each seed chooses which faults occur and when: loss, duplication, delay,
    reordering, split frames, one-way cuts, resets, pauses, and a server that
    is slow or refuses. Meanwhile, two nodes add to a third node's counter. One
    of the two nodes has restarted, and also added to the counter before its
    restart. Some calls time out, and their sessions continue. After the faults
    stop, every add that returned OK must have been executed exactly once, and
    every other add at most once."""
    await linked(c, 1, 3)
    await c.cmd(1, "RPC.CALL", 3, "add", 0, "SESSION", "earlier")
    await c.restart(1)
    for node in (1, 2):
        await linked(c, node, 3)
    await bad_links(c)
    await add_all(c, 3, [LONG_MS, LONG_MS, c.rng.randint(5, 150)], trouble(c))


async def trouble(c: Cluster) -> None:
    """Some faults, one after the other; then all is well."""
    for fault in c.rng.sample(FAULTS, c.rng.randint(1, len(FAULTS))):
        await c.sleep(c.rng.randint(0, 100))
        await fault(c)
    await c.sleep(c.rng.randint(0, 300))
    for node in c.ids:
        await c.resume(node)
    await c.heal()


async def bad_links(c: Cluster) -> None:
    """Some or all links lose, double, delay or cut frames up."""
    drawn = {"loss": round(c.rng.uniform(0.05, 0.3), 2),
             "dup": round(c.rng.uniform(0.05, 0.5), 2),
             "jitter_ms": c.rng.randint(1, 80),
             "reorder": (0.3, c.rng.randint(5, 150)),
             "tail": (0.1, c.rng.randint(50, 900)),
             "chunk": c.rng.randint(1, 40)}
    kinds = c.rng.sample(sorted(drawn), c.rng.randint(1, 4))
    ends = c.rng.choice([("*", "*"), ("*", 3), (3, "*"), (1, 3), (3, 2)])
    await c.link(*ends, **{kind: drawn[kind] for kind in kinds})


async def one_way(c: Cluster) -> None:
    """A direction is cut, for the requests or for the replies."""
    node = c.rng.choice([1, 2])
    await c.cut_one_way(*c.rng.sample([node, 3], 2))


async def broken_streams(c: Cluster) -> None:
    """A node's streams are reset, or everybody's."""
    await c.reset(c.rng.choice(["*", 1, 2]), 3)


async def sleeper(c: Cluster) -> None:
    """A node is paused, for longer than an attempt takes."""
    node = c.rng.choice(c.ids)
    await c.pause(node)
    await c.sleep(c.rng.randint(20, 250))
    await c.resume(node)


async def slow_server(c: Cluster) -> None:
    """Adds wait at node 3's gate, for longer than an attempt takes."""
    await c.cmd(3, "SERVICE.GATE", "CLOSED")
    await c.sleep(c.rng.randint(20, 250))
    await c.cmd(3, "SERVICE.GATE", "OPEN")


async def refusing_server(c: Cluster) -> None:
    """Node 3 executes adds too slowly, and then refuses their retries."""
    await c.cmd(3, "SERVICE.GATE", "CLOSED")
    await c.sleep(c.rng.randint(20, 100))
    await c.cmd(3, "INTERCEPT", "server-outer", "REFUSE")
    await c.sleep(c.rng.randint(100, 250))
    await c.cmd(3, "SERVICE.GATE", "OPEN")
    await c.cmd(3, "INTERCEPT", "server-outer", "OFF")


FAULTS = [bad_links, bad_links, one_way, broken_streams, sleeper, slow_server,
          refusing_server]


class Clients:
    """Two clients, played by a seat: what they ask, and when, is drawn."""

    def __init__(self, c: Cluster, seat: Seat) -> None:
        self.c, self.seat = c, seat
        self.latest = {7: 1, 8: 1}   # client -> sequence
        # What each operation is; who asked for it; who must be answered.
        self.operations: dict[Operation, tuple[Any, dict[str, int]]] = {}
        self.asked: dict[int, Operation] = {}   # by call id
        self.waits: list[tuple[int, Any]] = []  # call ids and their streams
        self.last_stream = seat.ask_on          # one that has not been reset

    async def ask(self, operation: Operation, stream: Any, **more: int) -> int:
        """One request; what an operation does is drawn when it is new."""
        digit = 2 * len(self.operations)
        method, values = self.operations.setdefault(
            operation, self.c.rng.choice([
                (Service.ADD, {"amount": 1 << digit}),
                (Service.HOLD, {"delay_ms": self.c.rng.randint(20, 300)})]))
        client, sequence = operation
        call = await self.seat.ask(method, stream, client=client,
                                   sequence=sequence, **values, **more)
        self.asked[call] = operation
        self.waits.append((call, stream))
        return call

    async def ask_about(self) -> None:
        """Many requests, on two streams."""
        rng = self.c.rng
        streams = [self.seat.ask_on, await self.seat.peer.dial(1)]
        for _ in range(60):
            client, place = rng.choice([7, 8]), rng.randrange(2)
            is_full = len(self.operations) > MOST_ADDS - 3
            sequence = max(1, self.latest[client]
                           + rng.choice([-1, 0, 0 if is_full else 1]))
            self.latest[client] = max(self.latest[client], sequence)
            fate = rng.choice(["hurries", "cancels", "breaks", "", "", ""])
            call = await self.ask((client, sequence), streams[place],
                                  budget_ms=20 if fate == "hurries" else
                                  LONG_MS)
            await self.c.sleep(rng.choice([0, 0, 5, 50]))
            if fate == "cancels":
                await streams[place].send("CANCEL", 0, call)
            if fate == "breaks":
                streams[place].reset()
                self.waits = [one for one in self.waits
                              if one[1] is not streams[place]]
                streams[place] = await self.seat.peer.dial(1)
            elif fate:
                self.waits.pop()
        self.last_stream = streams[0]

    async def check_replies(self) -> None:
        """Waits for the reply to each request that is still wanted."""
        for call, stream in self.waits:
            client, sequence = self.asked[call]
            reply = await self.seat.answered(call, stream)
            is_old = sequence < self.latest[client]
            self.c.check(reply["outcome"] == 0
                         or reply["outcome"] == REFUSED and is_old,
                         observed=short(reply),
                         expected=f"sequence {sequence} of client {client} "
                                  "receives its reply")
        self.waits = []


@peer_test("Overlapping retries from two clients never execute twice",
           part="B", points=3, ids=[1, 2], peers=[2], seeds=4, rule=ONCE,
           needs="remembered")
async def two_clients(c):
    """Two clients randomly send their latest operation, the previous one or
    the next one, and some operations are slow. The clients cancel requests,
    use short budgets and lose streams. No operation may be executed twice, and
    all replies to one operation must be equal."""
    [seat] = await around(c, 1, 2)
    clients = Clients(c, seat)
    await clients.ask_about()
    await clients.check_replies()  # A new request could wake a forgotten one.
    for operation in clients.latest.items():
        await clients.ask(operation, clients.last_stream)
    await clients.check_replies()
    await c.settle()
    told: dict[Operation, dict[str, Any]] = {}
    for frame in c.frames:
        reply = fields(c, frame) if frame.type == "REPLY" else {}
        if reply.get("outcome") == 0:
            operation = clients.asked[frame.call_id]
            first = told.setdefault(operation, reply)
            c.check(reply == first, observed=f"{short(reply)} in frame "
                    f"{frame.n}{difference(first, reply)}",
                    violates=TRUE_REPLIES,
                    expected=f"every reply to sequence {operation[1]} of "
                             f"client {operation[0]} is the same: "
                             f"{short(first)}")

    adds: Told = {}
    for digit, (one, (method, _)) in enumerate(clients.operations.items()):
        if method is Service.ADD:
            adds[digit] = (f"the add with sequence {one[1]} of client "
                           f"{one[0]}",
                           told.get(one, {}).get("previous"))
    check_adds(c, adds, await c.cmd(1, "SERVICE.COUNTER"), is_unsafe=True)
    begun = (await served(c, 1, "hold"))[0]
    holds = len(clients.operations) - len(adds)
    c.check(begun <= holds, observed=f"there were {begun} executions",
            violates=EXECUTES_ONCE,
            expected=f"each of the {holds} slow operations is executed at "
                     "most once")

"""Lab 1, part B: what the server remembers, question by question."""

from __future__ import annotations

from typing import Any, Dict, List

from .messages import Service
from .retry import operation
from .words import (CALM, FAILED, LONG_MS, MANY, NO_METHOD, ONCE,
                    REFUSED, Seat, around, check_answer, cluster_test,
                    linked, peer_test, served, short, until_served)

LONG_BYTES = 10000  # of a reply that has to be remembered whole


@peer_test("What was done is answered, not done again", part="B", points=2,
           ids=[1, 2], peers=[2], rule=ONCE,
           hint="Keep the latest sequence of each client with its outcome and "
                "reply; an error is an answer too.")
async def remembered(c):
    """Node 2 asks for the same operation again, on the same stream and on
    another; for the next one; for the old one; and for one that fails, while an
    interceptor puts brackets around the answer. Requests without a sequence are
    executed each time. At last operations end in every way, and are asked for
    again while they run and when they have ended."""
    [seat] = await around(c, 1, 2)
    other = await seat.peer.dial(1)
    one = {"client": 99, "sequence": 3, "amount": 5}
    for stream in None, None, other:
        reply = await seat.call(Service.ADD, stream, **one)
        c.check(reply.get("previous") == 0, observed=short(reply),
                expected="the same operation gets the same answer: 0")
    check_answer(c, await c.cmd(1, "SERVICE.COUNTER"), 5, "the counter")
    reply = await seat.call(Service.ADD, client=99, sequence=MANY + 2, amount=1)
    c.check(reply.get("previous") == 5, observed=short(reply),
            expected=f"a later operation, number {MANY + 2}, finds 5")
    reply = await seat.call(Service.ADD, **one)
    c.check(reply.get("outcome") == REFUSED, observed=short(reply),
            expected="an old sequence is refused: RPC_REFUSED")
    reply = await seat.call(Service.ADD, client=MANY + 99, sequence=3, amount=1)
    c.check(reply.get("previous") == 6, observed=short(reply),
            expected=f"sequence 3 of client {MANY + 99} is another operation")
    await c.cmd(1, "INTERCEPT", "server-outer", "MARK")
    for _ in range(2):
        reply = await seat.call(Service.FAIL, client=97, sequence=1, body=b"no")
        c.check((reply.get("outcome"), reply.get("text"))
                == (FAILED, "server-outer(no)"), observed=short(reply),
                expected="RPC_FAILED server-outer(no), both times",
                hint="Remember what the rest of the chain has appended to "
                     "reply, not what an interceptor before you had put there."
                if str(reply.get("text")).count("server") > 1 else None)
    await seat.call(Service.ECHO, client=97, body=b"")
    await seat.call(Service.ECHO, client=97, body=b"")
    counts = [(await served(c, 1, name))[0] for name in ("add", "fail", "echo")]
    c.check(counts == [3, 1, 2], observed=f"{counts}",
            expected="3 adds, 1 fail and 2 echoes were executed")
    await c.cmd(1, "INTERCEPT", "server-outer", "OFF")
    answers = [{"outcome": 0, "body": body}
               for body in (b"", b"x" * LONG_BYTES)]
    answers += [{"outcome": outcome, "text": text} for outcome, text in (
        (FAILED, ""), (FAILED, "no"), (REFUSED, "busy"), (NO_METHOD, "what?"))]
    c.rng.shuffle(answers)
    answers.append({"outcome": 0, "body": b"the last"})
    for sequence, answer in enumerate(answers, 2):
        await check_remembered(c, seat, sequence, answer)


async def check_remembered(c: Any, seat: Seat, sequence: int,
                           answer: Dict[str, Any]) -> None:
    """Client 97's next operation is an echo that asks the seat for its answer.
    A second execution would not ask, and answer with its own body."""
    one = {"client": 97, "sequence": sequence, "body": b"executed again"}
    await c.cmd(1, "SERVICE.FORWARD", seat.id)
    calls = {"its first request": await seat.ask(Service.ECHO, **one)}
    nested = await seat.asked()
    await c.cmd(1, "SERVICE.FORWARD", -1)
    calls["a copy that waited for it"] = await seat.ask(Service.ECHO, **one)
    await c.sleep(50)
    await seat.answer(nested, **answer)
    replies = {who: await seat.answered(call) for who, call in calls.items()}
    old = await seat.call(Service.ECHO, **{**one, "sequence": sequence - 1})
    await seat.call(Service.ECHO, client=97)
    replies["a copy that comes later"] = await seat.call(Service.ECHO, **one)
    for who, reply in replies.items():
        size = len(reply.get("body", b""))
        c.check(reply == answer, observed=f"{who} gets {short(reply)}"
                + f", {size} bytes of {LONG_BYTES}" * (size > 100),
                expected=f"sequence {sequence} has one answer, that of its "
                         f"execution: {short(answer)}",
                hint="Every outcome is remembered, with all of its reply. "
                     "Only a later sequence changes the client's record.")
    c.check(old["outcome"] == REFUSED, observed=short(old),
            expected=f"sequence {sequence - 1} is refused, after sequence "
                     f"{sequence} has ended with {short(answer)}")


@peer_test("A duplicate waits for the first execution", part="B", points=2,
           ids=[1, 2], peers=[2], rule=ONCE,
           hint="Remember the operation before you run it; run it under no "
                "token; who asks again meanwhile waits for its end.")
async def duplicate_waits(c):
    """While an add waits at the gate, the same request arrives twice more, once
    on another stream, and the stream of the first one breaks. Another add's
    deadline passes while it waits at the gate: that one is run to its end too.
    """
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    first = await seat.peer.dial(1)
    other = await seat.peer.dial(1)
    one = {"client": 7, "sequence": 1, "amount": 5}
    two = {"client": 8, "sequence": 1, "amount": 3}
    await seat.ask(Service.ADD, first, **one)
    await until_served(c, 1, "add", [1, 0, 0], "the first execution begins")
    again = [await seat.ask(Service.ADD, **one), await seat.ask(
        Service.ADD, other, **one)]

    async def another_begins() -> bool:
        await seat.ask(Service.ADD, budget_ms=100, **two)
        return await served(c, 1, "add") != [1, 0, 0]
    await c.until(another_begins, "another client's add begins", limit_s=10)
    check_answer(c, await served(c, 1, "add"), [2, 0, 0],
                 "executions of add: the duplicates wait")
    first.reset()
    await c.sleep(150)
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    for call, stream in zip(again, (None, other)):
        reply = await seat.answered(call, stream)
        c.check(reply.get("previous") == 0, observed=short(reply),
                expected="a duplicate gets the first execution's answer: 0")
    reply = await seat.call(Service.ADD, **two)
    c.check(reply.get("previous") == 5, observed=short(reply),
            expected="the add whose deadline had passed was executed to its "
                     "end, after the first one: 5")
    await until_served(c, 1, "add", [2, 2, 0], "two executions in all")
    check_answer(c, await c.cmd(1, "SERVICE.COUNTER"), 8, "the counter")


@peer_test("A full table refuses, it does not forget", part="B", points=2,
           ids=[1, 2], peers=[2], config={**CALM, "once_max": 8,
                                          "once_keep_ms": 3600000}, rule=ONCE,
           hint="Only a client that has been silent for once_keep_ms may be "
                "forgotten; while there is none, a new one must wait.")
async def table_full(c):
    """The table holds eight clients, to be kept for an hour. Eight come, then
    twelve more; then the first eight retry, slow as they are."""
    [seat] = await around(c, 1, 2)
    for client in range(1, 9):
        await seat.call(Service.ADD, client=client, sequence=1, amount=1)
    for client in range(9, 21):
        reply = await seat.call(Service.ADD, client=client, sequence=1, amount=1)
        c.check(reply.get("outcome") == REFUSED, observed=short(reply),
                expected=f"client {client} is refused: the table is full")
    check_answer(c, await c.cmd(1, "ONCE.COUNT"), 8, "clients remembered")
    reply = await seat.call(Service.ECHO, client=21, body=b"in")
    c.check(reply.get("body") == b"in", observed=short(reply),
            expected="a request with sequence 0 is served: it needs no place")
    for client in range(1, 9):
        reply = await seat.call(Service.ADD, client=client, sequence=1, amount=1)
        c.check(reply.get("previous") == client - 1, observed=short(reply),
                expected=f"client {client} retries and gets its answer: "
                         f"{client - 1}")
    reply = await seat.call(Service.ADD, client=3, sequence=2, amount=1)
    c.check(reply.get("previous") == 8, observed=short(reply),
            expected="client 3's next add is the ninth to be executed")


@peer_test("A client that has fallen silent makes room", part="B", points=1,
           ids=[1, 2], peers=[2], config={**CALM, "once_max": 2,
                                          "once_keep_ms": 100}, rule=ONCE)
async def makes_room(c):
    """Two clients fill the table and are not heard of again; a third one tries
    until it is served. The table never holds more than two. Then the requests
    of a client end in every way; two new ones must get both places. The first
    of them stays at work, and the second makes room for others."""
    [seat] = await around(c, 1, 2)
    for client in 1, 2:
        await seat.call(Service.ADD, client=client, sequence=1, amount=1)

    async def has_room() -> bool:
        reply = await seat.call(Service.ADD, client=3, sequence=1, amount=1)
        return reply.get("previous") == 2
    await c.until(has_room, "a third client is served", limit_s=10)
    count = await c.cmd(1, "ONCE.COUNT")
    c.check(count in (1, 2), observed=f"{short(count)}",
            expected="one or two clients remembered")
    await end_in_every_way(c, seat, client=3)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")

    async def both_have_room() -> bool:
        for client in 4, 5:
            await seat.ask(Service.HOLD, client=client, sequence=1,
                           delay_ms=LONG_MS * (client == 4), budget_ms=100)
        await c.sleep(50)
        return (await served(c, 1, "hold"))[0] >= 2
    await c.until(both_have_room, "two new clients are served at once: client "
                  "3 is silent, and none of its requests is under way",
                  limit_s=10, hint="A request that waited for another and gave "
                  "up, or was refused, holds its client's record no longer.")
    await c.sleep(150)  # client 4's copies have given up
    await c.cmd(1, "SERVICE.GATE", "OPEN")

    async def is_served(client: int, is_asking: bool) -> bool:
        if is_asking:
            await seat.ask(Service.HOLD, client=4, sequence=1, budget_ms=100)
        reply = await seat.call(Service.ECHO, client=client, sequence=1)
        return reply["outcome"] == 0
    for client in 6, 7:
        await c.until(lambda: is_served(client, client == 7),
                      f"client {client} is served in the place of client "
                      f"{client - 1}, which is silent", limit_s=10,
                      hint="Client 4 came first and has to stay. That is no "
                           "reason to keep those that came after it.")


async def end_in_every_way(c: Any, seat: Seat, client: int) -> None:
    """Copies of a running request, and later ones, give up while they wait.
    Then one fails, and an old one is refused."""
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    stream = await seat.peer.dial(1)
    for sequence in 2, 2, 3:
        one = {"client": client, "sequence": sequence}
        await seat.ask(Service.ECHO, stream, **one)
        await seat.ask(Service.ECHO, budget_ms=60, **one)
        call = await seat.ask(Service.ECHO, **one)
        await c.sleep(50)
        await seat.ask_on.send("CANCEL", Service.ECHO, call)
    stream.reset()
    await c.sleep(50)
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    for sequence in 4, 4, 1:
        await seat.call(Service.FAIL, client=client, sequence=sequence)


@peer_test("A client that is being served is not forgotten", part="B",
           points=1, ids=[1, 2], peers=[2],
           config={**CALM, "once_max": 1, "once_keep_ms": 50}, rule=ONCE,
           hint="A record that a coroutine holds must stay, however old.")
async def busy_is_kept(c):
    """The table holds one client, whose add waits at the gate for longer than
    once_keep_ms. Another client is refused meanwhile; then the first one's
    add ends, once."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    call = await seat.ask(Service.ADD, client=1, sequence=1, amount=5)
    await until_served(c, 1, "add", [1, 0, 0], "the first add is at the gate")
    await c.sleep(150)
    other = await seat.ask(Service.ADD, client=2, sequence=1, amount=1,
                           budget_ms=300)
    await c.sleep(100)
    begun = (await served(c, 1, "add"))[0]
    c.check(begun == 1, observed=f"{begun} adds are being executed",
            expected="client 2's add is not executed beside client 1's")
    reply = await seat.answered(other)
    c.check(reply.get("outcome") == REFUSED, observed=short(reply),
            expected="client 2 is refused: client 1 is being served")
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    reply = await seat.answered(call)
    c.check(reply.get("previous") == 0, observed=short(reply),
            expected="client 1's add finds 0")
    check_answer(c, await c.cmd(1, "SERVICE.COUNTER"), 5, "the counter")


@peer_test("A client that gave up gets the answer to its next request",
           part="B", points=1, ids=[1, 2, 3], peers=[2], rule=ONCE,
           hint="Who has waited for an execution to end looks again whether "
                "another has begun since: while, not if.")
async def gave_up(c):
    """Three requests of one client come while the first is being executed: its
    caller has given up twice. The last gets its own answer, by way of the
    interceptor behind the one in which it has waited."""
    [seat] = await around(c, 1, 2)
    await linked(c, 1, 3)
    await c.cmd(1, "SERVICE.FORWARD", 3, 30)
    await c.cmd(1, "INTERCEPT", "server-inner", "MARK")
    calls = [await seat.ask(Service.ECHO, client=7, sequence=number,
                            body=b"request %d" % number)
             for number in (1, 2, 3)]
    reply = await seat.answered(calls[-1])
    c.check(reply.get("body") == b"server-inner(request 3)",
            expected="request 3 is answered by what it has asked: "
                     "server-inner(request 3)", observed=short(reply))


PLACES = 6  # once_max of asks_again
PACE_MS = 85  # of its clients; once_keep_ms is 100


async def ask_adds(c: Any, seat: Seat, sequences: Dict[int, int],
                   time_ms: int) -> Dict[int, int]:
    """Clients ask for an add, and some time passes. Their call ids."""
    calls = {client: await seat.ask(Service.ADD, client=client, amount=1,
                                    sequence=sequence)
             for client, sequence in sequences.items()}
    await c.sleep(time_ms)
    return calls


# In the simulated world only: it must not fall silent for once_keep_ms.
@peer_test("A client that asks again is not forgotten", part="B", points=1,
           ids=[1, 2], peers=[2], worlds=("sim",), rule=ONCE,
           config={**CALM, "once_max": PLACES, "once_keep_ms": 100},
           hint="A request that comes again shows, too, that its client "
                "waits: once_keep_ms begin anew. When a silent client is "
                "forgotten, all others must still be found.")
async def asks_again(c):
    """Six clients fill the table. Every 85 ms each repeats its add, or an
    older one, and new clients try. Now and then some fall silent and are
    replaced. Those that ask keep their places and their answers."""
    [seat] = await around(c, 1, 2)
    # Six after six, they have the same place in a table of any usual size.
    numbers = [3 * MANY * high + 7 * (high // PLACES)
               for high in range(1, 7 * PLACES)]
    found: Dict[int, int] = {}    # client -> what its add, sequence 2, found
    repeats: Dict[int, int] = {}  # client -> the sequence that it repeats
    heard: List[int] = []         # clients with a place, of the turn before
    for turn in range(14):
        new = {numbers.pop(): 2 for _ in range(2 if turn else PLACES)}
        if turn > 2 and len(heard) == PLACES:
            for client in c.rng.sample(heard, 2):
                del repeats[client]
        tries = await ask_adds(c, seat, new, 5)
        calls = await ask_adds(c, seat, repeats, PACE_MS - 5)
        for client, call in calls.items():
            reply = await seat.answered(call)
            wanted = found[client] if repeats[client] == 2 else None
            c.check(reply.get("previous") == wanted, observed=short(reply),
                    expected=f"client {client}, heard within 100 ms, is "
                             f"remembered: sequence {repeats[client]} " + (
                                 "is refused" if wanted is None else
                                 f"has found {wanted}"))
        for client, call in tries.items():
            reply = await seat.answered(call)
            if reply["outcome"] != REFUSED:
                heard.append(client)
                c.check(len(heard) <= PLACES, observed=short(reply),
                        expected=f"client {client} is refused: {PLACES} "
                                 f"others were heard within 100 ms")
                found[client] = reply.get("previous")
                repeats[client] = 1 if len(found) % 3 == 0 else 2
        heard = list(repeats)
    c.check(len(found) >= PLACES, observed=f"{len(found)} were served",
            expected=f"at least {PLACES} clients are served: there is room")


@cluster_test("A restarted node is another client", part="B", points=1, nodes=3,
              rule="labs/1-rpc/retry.h, struct rpc_session",
              needs="echo",
              hint="Make the number of node_id, node_incarnation and a count.")
async def another_client(c):
    """Sessions of two nodes, before and after a restart, each add 1: none may
    be taken for a retry of another's."""
    count = 0
    for round_ in range(2):
        for node in 1, 2:
            await linked(c, node, 3)
            for session in "ab":
                reply = await c.cmd(node, "RPC.CALL", 3, "add", 1, "ATTEMPT",
                                    5000, "SESSION", session)
                check_answer(c, reply, count, "the add finds the counter at")
                count += 1
        if round_ == 0:
            await c.restart(1)
            await c.restart(2)
    await c.settle()
    clients = {operation(c, one)[0] for one in c.frames
               if one.type == "REQUEST" and one.method == Service.ADD}
    c.check(len(clients) == 8, observed=f"{len(clients)}",
            expected="8 sessions, 8 client numbers")

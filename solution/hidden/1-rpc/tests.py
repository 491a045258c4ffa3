"""Lab 1, hidden: bodies, cuts and answers in an order that is drawn."""

from __future__ import annotations

from conclave_lab_1_rpc.words import (CALLS, FRAMES, LONG_MS, around,
                                      begin, check_answer, cluster_test,
                                      linked, peer_test)


@cluster_test("Bodies of random lengths survive being split at random",
              points=5, part="A", step="4b", nodes=2,
              seeds=12, needs="split_anywhere", rule=FRAMES)
async def drawn_lengths(c):
    """Sequential and concurrent calls with bodies of 0 bytes to 200 KiB run
    over a link that delivers chunks of a random size."""
    await linked(c, 1, 2)
    await c.link("*", "*", chunk=c.rng.choice([1, 2, 3, 7, 64, 1000]))
    lengths = [c.rng.choice([0, 1, 2, 15, 16, 17, 255, 4095, 70_000])
               + c.rng.randint(0, 9) for _ in range(6)]
    if c.rng.random() < 0.2:
        lengths.append(200 * 1024)
    orders = []
    for number, length in enumerate(lengths):
        body = bytes([97 + number]) * length
        order = await begin(c, 1, "RPC.CALL", 2, "echo", body, "TIMEOUT",
                            LONG_MS)
        orders.append((order, body))
        if c.rng.random() < 0.5:
            check_answer(c, await order.answer(40), body,
                         "reply to the echo call")
            orders.pop()
    for order, body in orders:
        check_answer(c, await order.answer(40), body, "reply to the echo call")


@peer_test("Shuffled and duplicated replies are matched to their calls",
           points=5, part="A", step="5b",
           ids=[1, 2], peers=[2], seeds=12, needs="any_order", rule=CALLS)
async def drawn_answers(c):
    """Node 2 receives ten requests and replies in a random order. It sends some
    replies twice, with a different body the second time. The second reply must
    be dropped."""
    [seat] = await around(c, 1, 2)
    pairs = []
    for number in range(10):
        order = await begin(c, 1, "RPC.CALL", 2, "echo", f"ask {number}",
                            "TIMEOUT", LONG_MS)
        pairs.append((order, await seat.asked()))
    c.rng.shuffle(pairs)
    for number, (_, request) in enumerate(pairs):
        await seat.answer(request, body=b"answer %d" % number)
        if c.rng.random() < 0.4:
            await seat.answer(request, body=b"again")
    for number, (order, _) in enumerate(pairs):
        check_answer(c, await order.answer(), b"answer %d" % number,
                     "the first reply with the call's id")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "pending calls at the end")

"""Part D: budgets. Only the simulator measures time and traffic exactly.

The tests give `judge` the reference solution's median over seeds 1 to 20.
"""

from conclave import test

from ._model import MAX_ELEMENT_BYTES
from ._workload import (BYTES, DELAY, FAULTY_BUDGETS, MESSAGES, SHARE,
                        delay_after_outage_ms, idle_bytes, inject_faults,
                        judge, measure, warm_up)

_PART = {"part": "D", "ids": range(16), "worlds": ("sim",),
         "needs": ("set_spreads", "counts_once"),
         "rule": "labs/13-gossip/README.md, Part D (the budgets)"}
_OLD_ELEMENTS_PER_NODE = 50
_IDLE_EXTRA_BYTES = 2000  # per node and second: about one set per minute


@test("Writes spread quickly, with few messages", points=5, **_PART)
async def message_budget(c):
    """Links take 100 ms. Either budget alone would be trivial to meet."""
    return judge(c, await measure(c, await warm_up(c)),
                 {MESSAGES: 8, DELAY: 1075})


@test("No node is a hub", points=2, **_PART)
async def node_budget(c):
    """Links take 100 ms."""
    return judge(c, await measure(c, await warm_up(c)), {SHARE: 6.78})


@test("Nodes do not keep sending old elements", points=3, **_PART)
async def byte_budget(c):
    """Links take 100 ms, and the set already has 800 elements."""
    model = await warm_up(c, _OLD_ELEMENTS_PER_NODE)
    return judge(c, await measure(c, model), {BYTES: 3400})


@test("An idle cluster stops sending its elements", points=2,
      **{**_PART, "ids": range(3)})
async def idle_budget(c):
    """Three nodes share 2,000 elements of 8 bytes, and no client writes. The
    test repeats this with elements of 64 bytes. Heartbeats, versions and
    digests cost the same in both cases; only the elements' bytes differ."""
    short = await idle_bytes(c, 8)
    await c.power_cut()
    await c.start()
    long = await idle_bytes(c, MAX_ELEMENT_BYTES)
    observed = (f"an idle node sends {short:,.0f} bytes per second with short "
                f"elements, and {long:,.0f} with long ones")
    c.check(long - short <= _IDLE_EXTRA_BYTES, observed=observed,
            expected=f"long elements cost at most {_IDLE_EXTRA_BYTES:,} bytes "
                     "more per node and second",
            hint="The nodes still send elements that every node has had for "
                 "a long time. Sending the whole set less often only hides "
                 "that cost: find out what a peer lacks.")
    return observed


@test("The budgets hold under faults", points=2, **_PART)
async def budgets_under_faults(c):
    """The busiest node crashes, a fifth of the links are cut, and the others
    lose one message in twenty. Later, every node is isolated for a while.
    After that, writes must spread within the same delay."""
    model = await warm_up(c, _OLD_ELEMENTS_PER_NODE)
    await inject_faults(c, model)
    summary = judge(c, await measure(c, model),
                    {MESSAGES: 6.61, BYTES: 2692, SHARE: 7.47, DELAY: 1463},
                    FAULTY_BUDGETS)
    delay_ms = await delay_after_outage_ms(c, model)
    c.check(delay_ms <= FAULTY_BUDGETS[DELAY],
            expected=f"at most {FAULTY_BUDGETS[DELAY]:,} {DELAY} after the "
                     "outage", observed=f"{delay_ms:,.0f} {DELAY}",
            hint="Check what a failed call leaves behind, such as a longer "
                 "pause.")
    return summary

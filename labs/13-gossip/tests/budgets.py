"""Part D: budgets. Only the simulator measures time and traffic exactly.

Each test gives `judge` the reference solution's median over seeds 1 to 20.
"""

from conclave import test

from ._workload import (BYTES, DELAY, FAULTY_BUDGETS, MESSAGES, SHARE,
                        inject_faults, judge, measure, warm_up)

_PART = {"part": "D", "ids": range(16), "worlds": ("sim",),
         "needs": ("set_spreads", "counts_once"),
         "rule": "the budgets in labs/13-gossip/README.md, Part D"}
_OLD_ELEMENTS_PER_NODE = 50


@test("Writes spread quickly, with few messages", points=5, **_PART)
async def message_budget(c):
    """Links take 100 ms. Either budget alone would be trivial to meet."""
    return judge(c, await measure(c, await warm_up(c)),
                 {MESSAGES: 8, DELAY: 1075})


@test("No node is a hub", points=2, **_PART)
async def node_budget(c):
    """Links take 100 ms."""
    return judge(c, await measure(c, await warm_up(c)), {SHARE: 6.78})


@test("Nodes do not keep sending old elements", points=4, **_PART)
async def byte_budget(c):
    """Links take 100 ms, and the set already has 800 elements."""
    model = await warm_up(c, _OLD_ELEMENTS_PER_NODE)
    return judge(c, await measure(c, model), {BYTES: 3400})


@test("The budgets hold under faults", points=3, **_PART)
async def budgets_under_faults(c):
    """The busiest node crashes, a fifth of the links are cut, and the others
    lose one message in twenty."""
    model = await warm_up(c, _OLD_ELEMENTS_PER_NODE)
    await inject_faults(c, model)
    return judge(c, await measure(c, model),
                 {MESSAGES: 6.61, BYTES: 2692, SHARE: 7.47, DELAY: 1463},
                 FAULTY_BUDGETS)

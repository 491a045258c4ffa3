"""Lab 2, part B: when a node stands for election, and when it keeps quiet."""

from __future__ import annotations

from collections import Counter
from typing import Dict, List

from conclave import (TOLERANCE_MS, WIDTH_HINT, Cluster, Method,
                      long_durations_ms, suspend)

from .causes import HINT, test
from .words import (BRISK, FOLLOWERS, LOG_CHECK, OF_FIVE, RESTLESS, SPLIT,
                    TIMING, campaigns, check_campaigns_justified, requests,
                    rounds_of_campaigns, sit, term_of)


async def _check_long_overdue(c: Cluster) -> None:
    """Node 1, which no peer leads or elects, is paused for about an hour."""
    timeout_ms = c.config["election_max_ms"] / c.spec.clocks.get(1, 1)
    for duration_ms in long_durations_ms(c):
        term = (await c.status(1))["term"]
        await c.pause(1)
        await c.sleep(timeout_ms)
        await suspend(c, 1, duration_ms)
        await c.resume(1)
        await c.sleep(timeout_ms + TOLERANCE_MS)
        c.check((await c.status(1))["term"] > term, hint=WIDTH_HINT,
                expected="node 1 starts an election, because its timeout "
                         "expired long ago",
                observed=f"it is still in term {term}")


@test("A candidate starts new elections after random timeouts",
      part="B", points=3, **OF_FIVE, config=RESTLESS, start=False,
      needs="stands", rule=SPLIT)
async def campaigns_again(c):
    """No peer grants a vote. The node must start eleven elections, none too
    early, and at varying intervals."""
    began_ms = c.now_ms()
    await c.start()
    await sit(c, 2, 3)
    await rounds_of_campaigns(c, [1], 11, 0)
    await c.settle()
    first_ms: Dict[int, float] = {}
    for frame in requests(c, Method.REQUEST_VOTE):
        first_ms.setdefault(term_of(frame), frame.time_us / 1000)
    terms = sorted(first_ms)
    least_ms = c.config["election_min_ms"]
    for term in terms:
        c.check(first_ms[term] - began_ms >= term * least_ms,
                expected=f"each timeout is at least {least_ms} ms, so the "
                         f"election of term {term} starts at least "
                         f"{term * least_ms} ms after the node starts",
                observed="the election started after "
                         f"{first_ms[term] - began_ms:.0f} ms", hint=HINT)
    gaps = [first_ms[high] - first_ms[low]
            for low, high in zip(terms, terms[1:]) if high == low + 1]
    # One late moment makes one distance long and the next one short: these two
    # are left out. Random ones lie so close in one of ten million runs.
    middle = sorted(gaps)[1:-1]
    spread_ms = (c.config["election_max_ms"] - least_ms) / 20
    c.check(len(gaps) < 10 or middle[-1] - middle[0] > spread_ms,
            expected=f"timeouts are spread between {least_ms} and "
                     f"{c.config['election_max_ms']} ms",
            observed="the intervals between elections were "
                     + ", ".join(f"{gap:.0f}" for gap in gaps) + " ms",
            hint="Choose a new random timeout between election_min_ms and "
                 "election_max_ms every time the timer restarts.")


@test("The election timer does not use the wall clock", part="B", points=2,
      **OF_FIVE, clocks={1: 10.0}, needs="stands",
      config={"heartbeat_ms": 50, "election_min_ms": 20000,
              "election_max_ms": 21000, "rpc_timeout_ms": 40},
      rule=TIMING,
      about="stands")
async def not_on_the_wall_clock(c):
    """The node's monotonic clock runs ten times as fast as the wall clock, so
    its 20 s timeout expires after 2 s. A timer that uses the wall clock would
    wait for 20 s. In the simulator, the node is then paused for about an
    hour."""
    await sit(c, 2, 3)
    await c.until(lambda: campaigns(c, 1), limit_s=12, rule=TIMING,
                  what="node 1 starts an election after 20 s on its monotonic "
                       "clock (2 s on the wall clock)",
                  hint="Compute deadlines from node_now_us.")
    await _check_long_overdue(c)


@test("Refusing a vote does not restart the election timer", part="B", points=3,
      **OF_FIVE, config=BRISK, logs={1: [1, 2]},
      needs=("stands", "grants_a_vote"), rule=FOLLOWERS + " 2")
async def refusals_do_not_quiet(c):
    """A node with an outdated log requests a vote every 20 ms, each time in a
    higher term. That candidate can never win, so node 1 must start an
    election."""
    two, = await sit(c, 2)
    term = 10
    for _ in range(250):
        if campaigns(c, 1):
            return
        term += 1
        msg = await two.ask(Method.REQUEST_VOTE, term=term, candidate=2)
        with c.aside():
            c.check(not msg["granted"], expected="the vote is refused, because the "
                                                 "candidate's log is empty",
                    observed="granted", rule=LOG_CHECK)
        await c.sleep(20)
    c.check(False, expected="node 1 starts an election, because its timeout is "
                            f"at most {c.config['election_max_ms']} ms",
            observed="node 1 started no election in 5 s; during that time it "
                     "refused 250 requests",
            hint="Restart the timer when you hear from the current leader or "
                 "grant a vote. Do not restart it for other requests or for a "
                 "new term.")


@test("Heartbeats and granted votes restart the election timer",
      part="B", points=2,
      **OF_FIVE, config=BRISK, needs=("stands", "grants_a_vote"),
      rule=FOLLOWERS + " 2", about="silence")
async def heartbeats_keep_quiet(c):
    """The node receives heartbeats for a while, then grants votes, and then
    receives nothing."""
    two, _ = await sit(c, 2, 3)
    term = 10
    for number in range(36):
        if number < 20:
            await two.beat(term)
        elif number % 2 == 0:
            term += 1
            await two.ask(Method.REQUEST_VOTE, term=term, candidate=2)
        await c.sleep(40)
    await c.until(lambda: campaigns(c, 1), what="node 1 starts an election "
                                                "after the messages stop",
                  rule=FOLLOWERS + " 2")
    await c.settle()
    check_campaigns_justified(c)


@test("A candidate stays within the RequestVote message budget", part="B",
      points=3, **OF_FIVE,
      config={"heartbeat_ms": 150, "election_min_ms": 450,
              "election_max_ms": 600, "rpc_timeout_ms": 60},
      needs="stands",
      rule="labs/2-election/README.md, The message budget")
async def campaign_budget(c):
    """One peer refuses its vote immediately, and another never replies."""
    two, _ = await sit(c, 2, 3)
    terms: List[int] = []  # of the requests to node 2
    over: List[int] = []   # how often it was asked in each term that is over
    # A refusal that comes after rpc_timeout_ms, from a busy test, is none.
    while len(over) < 5 or (min(over) > 1 and len(over) < 50):
        request = await two.asked_for_vote()
        terms.append(term_of(request))
        over = list(Counter(terms).values())[:-1]
        await two.refuse(request)
    await c.settle()
    counts = Counter((one.to, term_of(one))
                     for one in requests(c, Method.REQUEST_VOTE))
    most = 1 + c.config["election_max_ms"] // c.config["heartbeat_ms"]
    c.check(max(counts.values()) <= most,
            expected=f"at most {most} requests per peer in one term: the "
                     "first, plus one per heartbeat interval while there is no "
                     "reply",
            observed=f"{max(counts.values())} requests",
            hint="After a failed call, wait heartbeat_ms before you retry. "
                 "After a reply, do not ask that peer again in the same term.")
    c.check(min(over) == 1, expected="one request per term to a peer that "
                                     "replies",
            observed=f"the peer received {', '.join(map(str, over))} requests "
                     f"in {len(over)} consecutive terms",
            hint="A refusal is a reply too. Do not ask that peer again in the "
                 "same term.")

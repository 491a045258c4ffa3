"""Lab 2, part B: when a node stands for election, and when it keeps quiet."""

from __future__ import annotations

from collections import Counter
from typing import Dict, List

from conclave import Method, test

from .words import (BRISK, FOLLOWERS, LOG_CHECK, OF_FIVE, RESTLESS, SPLIT,
                    TIMING, campaigns, check_campaigns_justified, requests,
                    rounds_of_campaigns, sit, term_of)


@test("A candidate tries again and again, each time after another timeout",
      part="B", points=3, **OF_FIVE, config=RESTLESS, start=False,
      needs="stands", rule=SPLIT,
      hint="Draw the timeout anew each time the timer starts, between "
           "election_min_ms and election_max_ms.", about="drawn-timeouts")
async def campaigns_again(c):
    """Nobody ever grants. Eleven campaigns, not one of them too early, and not
    all at the same distance."""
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
                expected=f"a campaign a timeout, each at least {least_ms} ms: "
                         f"term {term} no sooner than {term * least_ms} ms "
                         "after the start",
                observed=f"it came after {first_ms[term] - began_ms:.0f} ms")
    gaps = [first_ms[high] - first_ms[low]
            for low, high in zip(terms, terms[1:]) if high == low + 1]
    # One late moment makes one distance long and the next one short: these two
    # are left out. Random ones lie so close in one of ten million runs.
    middle = sorted(gaps)[1:-1]
    spread_ms = (c.config["election_max_ms"] - least_ms) / 20
    c.check(len(gaps) < 10 or middle[-1] - middle[0] > spread_ms,
            expected=f"timeouts anywhere between {least_ms} and "
                     f"{c.config['election_max_ms']} ms",
            observed="campaigns at distances of "
                     + ", ".join(f"{gap:.0f}" for gap in gaps) + " ms")


@test("The election timer does not run on the wall clock", part="B", points=2,
      **OF_FIVE, clocks={1: 10.0}, needs="stands",
      config={"heartbeat_ms": 50, "election_min_ms": 20000,
              "election_max_ms": 21000, "rpc_timeout_ms": 40},
      rule=TIMING,
      hint="node_now_us never jumps; node_wall_us can be set by anybody.",
      about="stands")
async def not_on_the_wall_clock(c):
    """The node's own clock runs ten times as fast as the wall clock, so its
    timeout of 20 s is over in two. By the wall clock it would wait for 20."""
    await sit(c, 2, 3)
    await c.until(lambda: campaigns(c, 1), limit_s=12, rule=TIMING,
                  what="a campaign after 20 s on the node's own clock, which "
                       "are two on the wall's",
                  hint="Deadlines are times of node_now_us.")


@test("Refused candidates do not keep a node quiet", part="B", points=3,
      **OF_FIVE, config=BRISK, logs={1: [1, 2]},
      needs=("stands", "grants_a_vote"), rule=FOLLOWERS + " 2",
      hint="The timer starts anew when the current leader speaks and when a "
           "vote is granted; not for other requests, nor for a new term.")
async def refusals_do_not_quiet(c):
    """A node with an old log asks every 20 ms, in ever higher terms, and can
    never win. Someone else must stand."""
    two, = await sit(c, 2)
    term = 10
    for _ in range(250):
        if campaigns(c, 1):
            return
        term += 1
        msg = await two.ask(Method.REQUEST_VOTE, term=term, candidate=2)
        c.check(not msg["granted"], expected="refused: its log is empty",
                observed="granted", rule=LOG_CHECK)
        await c.sleep(20)
    c.check(False, expected="a campaign of node 1, whose timeout is at most "
            f"{c.config['election_max_ms']} ms",
            observed="none while it refused 250 requests, over 5 s")


@test("Heartbeats and granted votes keep a node quiet", part="B", points=2,
      **OF_FIVE, config=BRISK, needs=("stands", "grants_a_vote"),
      rule=FOLLOWERS + " 2", about="silence")
async def heartbeats_keep_quiet(c):
    """A leader speaks for a while, then candidates get votes, then silence."""
    two, _ = await sit(c, 2, 3)
    term = 10
    for number in range(36):
        if number < 20:
            await two.beat(term)
        elif number % 2 == 0:
            term += 1
            await two.ask(Method.REQUEST_VOTE, term=term, candidate=2)
        await c.sleep(40)
    await c.until(lambda: campaigns(c, 1), what="a campaign after the silence",
                  rule=FOLLOWERS + " 2")
    await c.settle()
    check_campaigns_justified(c)


@test("A campaign asks a peer once, and again only if it must", part="B",
      points=3, **OF_FIVE,
      config={"heartbeat_ms": 150, "election_min_ms": 450,
              "election_max_ms": 600, "rpc_timeout_ms": 60},
      needs="stands",
      rule="labs/2-election/README.md, The message budget",
      hint="After a failed call wait a heartbeat interval before the next; "
           "after an answer ask no more.")
async def campaign_budget(c):
    """One peer refuses at once, the other never answers."""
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
            expected=f"at most {most} requests to a peer in one term: one, and "
                     "one more a heartbeat interval while none is answered",
            observed=f"{max(counts.values())} of them")
    c.check(min(over) == 1, expected="one request to a peer that answers",
            observed=f"it was asked {', '.join(map(str, over))} times in "
                     f"{len(over)} terms")

"""Lab 3: step checks for what a leader sends, and when.

Each check needs only the code up to its step in tasks.ini.
"""

from __future__ import annotations

import asyncio

from conclave import TOLERANCE_MS, Cluster, follow

from ._client_steps import _check, _commits_at_once, _idle_leader
from ._latency_frames import calls_of, check_in_flight
from ._leader_steps import _until_no_op
from .answers import under_way
from .traffic import BUDGET, propose_all
from .words import (BACKTRACK, LEADERS, READS, REPLY, SLOW, next_appends,
                    sent_entries, stored, until_applied, until_led)

_TASK = "labs/3-replication/README.md, Task "


@_check("A leader calls with await_call and rpc_timeout_ms", config=SLOW,
        needs="first_heartbeat", rule=_TASK + "5a")
async def calls_are_intercepted(c: Cluster) -> None:
    """An interceptor counts the leader's calls of AppendEntries."""
    two, three = await follow(c, 2, 3)
    await c.cmd(1, "INTERCEPTED")
    await until_led(c, two, three)
    calls, _ = await c.cmd(1, "INTERCEPTED")
    c.check(calls > 0, observed="no interceptor saw the calls",
            expected="each AppendEntries passes through the interceptors",
            hint="Use await_call instead of await_rpc_call. Labs 6 and 9 "
                 "watch these calls.")
    timeout_ms = c.config["rpc_timeout_ms"]
    budget_ms = two.sent_since()[0]["budget_ms"]
    c.check(abs(budget_ms - timeout_ms) <= TOLERANCE_MS,
            expected=f"a timeout of rpc_timeout_ms, which is {timeout_ms}",
            observed=f"the request's budget_ms is {budget_ms}")


@_check("The followers alone commit an entry", rule=_TASK + "7b",
        advisory=True)
async def slow_leader_commits(c: Cluster) -> None:
    """The leader's sync takes seconds, and both followers reply at once."""
    await _idle_leader(c)
    await c.disk.set(1, sync_us=3_000_000)
    await c.until(propose_all(c, [b"a"]).done, limit_s=1,
                  what="the proposal returns before the leader's sync ends",
                  hint="Do not wait for your own disk before you send an "
                       "entry, or before you count a majority without it.")


@_check("A peer that replies with errors is spared too", rule=BUDGET)
async def failing_peer_budget(c: Cluster) -> None:
    """Node 3 answers every request with an error for twelve heartbeat
    intervals, and the leader has a new entry for it."""
    two, three = await _idle_leader(c)
    await c.link(3, 1, delay_ms=2)
    three.failing, start = True, len(three.appends)
    proposal = propose_all(c, [b"a"])
    await c.sleep(12 * c.config["heartbeat_ms"])
    hint = "Treat an error like a timeout: both are failed calls."
    count = len(three.appends) - start
    c.check(8 <= count <= 16, observed=f"it received {count}", hint=hint,
            expected="node 3 receives about twelve requests")
    copies = len(sent_entries(three, start))
    c.check(copies <= 6, observed=f"it was sent {copies} times", hint=hint,
            expected="the entry is not sent again with each heartbeat")
    await proposal
    three.failing = False
    await c.until(lambda: three.log == two.log, what="node 3 catches up")


@_check("The reply to a heartbeat lets the leader send a new entry",
        config=SLOW, rule=LEADERS + " 3")
async def sent_after_heartbeat(c: Cluster) -> None:
    """A command arrives while an empty request is in flight."""
    two, three = await _idle_leader(c)
    two.holding = three.holding = True
    await next_appends(c, two, 1)
    proposal = propose_all(c, [b"a"])
    await c.sleep(50)
    c.note("'a' is proposed, and then node 2 replies to the heartbeat")
    await two.release()
    await _commits_at_once(c, proposal, "Look for new entries after every "
                           "reply. A heartbeat has no entry to acknowledge, "
                           "so its success is no reason to pause.")


@_check("A repair does not resend the entries that a peer has", nodes=5,
        peers=[2, 3, 4, 5], logs={1: [1] * 20 + [2] * 5}, rule=BACKTRACK,
        advisory=True)
async def common_entries_kept(c: Cluster) -> None:
    """The leader has 20 entries of term 1. Node 2 has 30, and node 3 ten."""
    two, three, *others = await follow(
        c, 2, 3, 4, 5, logs={2: [(1, b"")] * 30, 3: [(1, b"")] * 10})
    term = await until_led(c, two, three, *others)
    cases = [(two, 20,
              "If the leader has entries of conflict_term too, the logs "
              "match up to the last of them."),
             (three, 10, "If conflict_term is 0, continue at conflict_index.")]
    for seat, common, hint in cases:
        await _until_no_op(c, seat, term, hint)
        first, _ = min(sent_entries(seat))
        c.check(first > common, observed=f"it was sent entry {first}",
                hint=hint,
                expected=f"node {seat.id} is sent only the entries after "
                         f"entry {common}")


@_check("The search ends although no rejection has a hint",
        logs={1: [1, 1, 2, 2]}, rule=_TASK + "9b")
async def wrong_hints(c: Cluster) -> None:
    """Node 2's log is short, and node 3's conflicts. Both implement only
    Figure 2, so they send 0 as conflict_index and conflict_term."""
    two, three = await follow(c, 2, 3, logs={2: [(1, b"")], 3: [(1, b"")] * 5})
    await c.link("*", 1, delay_ms=5)
    two._conflict = three._conflict = lambda prev: (0, 0)
    term = await until_led(c, two, three)
    for seat in two, three:
        await _until_no_op(c, seat, term,
                           "A rejection without a hint must move "
                           "nextIndex back too, but not below 1.", limit_s=2)


async def _confirms_at_once(c: Cluster, asked: asyncio.Future[str], hint: str
                            ) -> None:
    await c.until(asked.done, limit_s=0.3, hint=hint,
                  what="CONFIRM returns before the next heartbeat")
    c.check(asked.result() == "OK", expected="CONFIRM returns OK",
            observed=f"it returned {asked.result()}")


@_check("A confirmation needs neither a heartbeat nor an entry", config=SLOW,
        rule=_TASK + "8e", advisory=True)
async def confirmed_at_once(c: Cluster) -> None:
    """One caller finds the leader idle. Another arrives while heartbeats are
    in flight."""
    two, three = await _idle_leader(c)
    length = len(two.log)
    await c.sleep(50)
    await _confirms_at_once(c, asyncio.ensure_future(c.log.confirm(1)),
                            "Send the requests when the caller arrives.")
    await c.sleep(100)
    c.check(len(two.log) == length, observed="the log has grown",
            expected="await_leadership appends no entry")
    two.holding = three.holding = True
    await c.until(lambda: two.held and three.held, what="the next heartbeats")
    asked = asyncio.ensure_future(c.log.confirm(1))
    await c.sleep(50)
    c.note("CONFIRM is sent, and then the peers reply to those heartbeats")
    await two.release()
    await three.release()
    await _confirms_at_once(c, asked, "After each reply, check whether a "
                            "caller is waiting for another request.")


@_check("A rejection confirms the leadership too", config=SLOW,
        logs={1: [1, 1]}, rule=READS, advisory=True)
async def rejections_confirm(c: Cluster) -> None:
    """Node 3 lets the leader commit, and falls silent. Node 2, whose log is
    empty, answers only the first requests that follow a CONFIRM."""
    two, three = await follow(c, 2, 3)
    two.holding = True
    await until_led(c, two, three)
    await until_applied(c, 1, 3)
    await next_appends(c, two, 1)
    await c.sleep(100)
    three.holding, start = True, len(two.appends)
    asked = asyncio.ensure_future(c.log.confirm(1))
    await next_appends(c, two, 1)
    await c.sleep(100)
    for request in two.appends[start:]:
        await two.answer(request)
    c.note("node 2 replies in the leader's term")
    await _confirms_at_once(c, asked, "A peer whose log does not match still "
                            "follows this leader.")


@_check("A request carries as many entries as fit",
        config=dict(SLOW, append_max_bytes=400), rule=_TASK + "10b",
        advisory=True)
async def requests_are_full(c: Cluster) -> None:
    """Node 3 lacks twenty entries that count as 100 bytes each, and
    append_max_bytes is 400."""
    two, three = await follow(c, 2, 3)
    two.log = [(1, bytes([number]) * 88) for number in range(20)]
    await two.give(1, entries=two.log)
    await _until_no_op(c, three, await until_led(c, two, three),
                       "Continue with the entries that did not fit.")
    most = max(sum(12 + len(command) for _, command in request["entries"])
               for request in three.sent_since())
    c.check(most == 400, observed=f"the largest request has {most} bytes",
            expected="requests with four entries, which are exactly 400 bytes")


@_check("A busy leader keeps sending heartbeats to a silent peer", rule=BUDGET)
async def heartbeats_under_load(c: Cluster) -> None:
    """Node 3 does not reply. Three commands arrive in each heartbeat
    interval."""
    _, three = await _idle_leader(c)
    three.holding = True
    await next_appends(c, three, 2)
    start, proposals = len(three.appends), []
    for number in range(30):
        proposals.append(propose_all(c, [b"%d" % number]))
        await c.sleep(c.config["heartbeat_ms"] / 3)
    count = len(three.appends) - start
    c.check(count >= 5, observed=f"it received {count}",
            expected="node 3 receives about ten requests in ten heartbeat "
                     "intervals",
            hint="Only a request to a peer may postpone that peer's next "
                 "heartbeat.")
    await asyncio.gather(*proposals)


@_check("The window holds for every request, whatever the replies",
        config=dict(SLOW, append_window=4), rule=_TASK + "10c")
async def window_counts_all(c: Cluster) -> None:
    """Commands fill node 3's window at different moments of a heartbeat
    interval. The calls then time out, or one fails and a later one succeeds
    while the others stay in flight."""
    _, three = await _idle_leader(c)
    proposals = []

    async def fill_window() -> None:
        for _ in range(c.config["append_window"]):
            proposals.append(propose_all(c, [b"%d" % len(proposals)]))
            await c.sleep(20)

    for delay_ms, fails in (100, True), (600, False):
        await next_appends(c, three)
        await c.sleep(delay_ms)
        three.holding = True
        await fill_window()
        if fails and len(three.held) > 2:
            # The peer has stored everything, but most replies are delayed.
            for request in three.sent_since(-len(three.held)):
                three.log[request["prev_log_index"]:] = request["entries"]
            await three.fail(three.held.pop(0))
            await three.answer(three.held.pop())
            await fill_window()
        await c.sleep(c.config["heartbeat_ms"])
        await three.release()
    with c.hint("A request counts until its own call returns, and a full "
                "window holds back heartbeats too."):
        check_in_flight(c, calls_of(c, 1))
    await asyncio.gather(*proposals)


@_check("A late success moves nextIndex forward again", config=SLOW,
        needs="pipelines", rule=_TASK + "10c", advisory=True)
async def success_after_rejection(c: Cluster) -> None:
    """The second of two requests arrives first, and is rejected. The first
    then succeeds."""
    two, _ = await _idle_leader(c)
    two.holding = True
    proposals, held = await under_way(c, two, [b"a", b"b"])
    first, second = held[:2]
    await two.answer(second)
    await c.sleep(100)
    c.note("node 2 has rejected 'b', and now acknowledges 'a'")
    start = len(two.appends)
    await two.answer(first)
    two.held = [request for request in two.held
                if request not in (first, second)]
    await two.release()
    await stored(c, two, b"b")
    c.check(two.index_of(b"a") not in dict(sent_entries(two, start)),
            expected="'a' is not sent after node 2 has acknowledged it",
            observed="it was sent again",
            hint="After a success, raise nextIndex above matchIndex.")
    await asyncio.gather(*proposals)


@_check("A leader continues after a partial acknowledgement", config=SLOW,
        logs={1: [1] * 6}, rule=REPLY, liberty="*")
async def rest_is_resent(c: Cluster) -> None:
    """Node 2 lacks seven entries, and stores only one entry of each
    request."""
    two, three = await follow(c, 2, 3)
    two.holding = True
    term = await until_led(c, two, three)

    async def is_level() -> bool:
        while two.held:
            two.most = len(two.log) + 1
            await two.answer(two.held.pop(0))
        return (term, b"") in two.log

    await c.until(is_level, limit_s=3,
                  observed=lambda: f"it has {len(two.log)}",
                  what="node 2 receives seven entries within three heartbeat "
                       "intervals",
                  hint="After a success for only some entries, set nextIndex "
                       "back to match_index + 1.")

"""Lab 3, part B: replies that outlive the leadership of their request.

Node 1 is deposed and elected again before its calls time out. That needs exact
timing, so these tests run only in the simulator.
"""

from __future__ import annotations

import asyncio
import functools
from typing import Sequence

from conclave import Cluster, Follower, Frame, follow, hand_back, leads

from ._incidental import _supply_no_op
from ._retries import _give
from .causes import test
from .commit import check_not_committed
from .leader import OLD
from .traffic import quiet
from .words import LEADERS, READS, SLOW, entries, next_appends, until_led

_test = functools.partial(
    test, part="B", ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=SLOW,
    logs={1: [term for term, _ in OLD]}, worlds=("sim",))
_SETTLE_MS = 100  # for node 1 to act on a message
_HINT = ("A node can lead again before an old call returns. After each "
         "call, compare the node's term with the term of the request, not "
         "only with the reply's.")


async def _acknowledge_late(c: Cluster, seat: Follower,
                            request: Frame) -> None:
    """Delivers the success that the peer sent when the request arrived."""
    fields = request.msg or {}
    last = fields["prev_log_index"] + len(fields["entries"])
    c.note(f"a delayed reply of node {seat.id} arrives: success in term "
           f"{fields['term']}, match_index {last}")
    await seat.asked_on.reply(request, term=fields["term"], success=True,
                              match_index=last)


async def lead_twice(c: Cluster, acknowledges: bool = True
                     ) -> tuple[list[Follower], int]:
    """Only node 2 has node 1's log, which node 5 replaces with one entry. Node
    1 receives a rejection as a follower, and node 2's success when it leads
    again. Returns the peers, of which only node 3 replies, and the last
    term."""
    two, three, four, five = seats = await follow(c, 2, 3, 4, 5, logs={2: OLD})
    three.failing = four.failing = five.failing = True
    term = await until_led(c, *seats)
    await c.sleep(2 * _SETTLE_MS)
    two.holding = four.holding = True
    await next_appends(c, two, 1)
    request = two.held.pop()
    three.log, five.log = entries(term + 1, ""), entries(term + 1, "")
    await _give(five, term + 1, entries=five.log)
    c.note(f"node 4's delayed replies of term {term} arrive")
    four.stop_at(0)
    await four.release()
    await c.sleep(_SETTLE_MS)
    three.failing, three.term, four.most = False, term + 1, None
    await hand_back(five, term + 1, 1)
    later = await leads(c, three, above_term=term + 1)
    if acknowledges and (request.msg or {})["prev_log_index"] <= len(two.log):
        await _acknowledge_late(c, two, request)
    return seats, later


async def _check_commit(c: Cluster) -> list[Follower]:
    seats, term = await lead_twice(c)
    await next_appends(c, seats[1], 1)
    await c.sleep(_SETTLE_MS)
    check_not_committed(c, seats, 2, term,
                        "only nodes 1 and 3 have it; node 2 "
                        "acknowledged other entries, in an earlier term",
                        LEADERS + " 4", _HINT)
    return seats


async def _check_confirmation(c: Cluster, seats: Sequence[Follower],
                              is_success: bool) -> None:
    """A delayed success carries the old term. The rejection of a delayed
    request carries the new one."""
    two, three, four, five = seats
    for seat in seats:
        seat.failing = False
        await seat.release()
    await _supply_no_op(c, seats, max(seat.term for seat in seats))
    await quiet(c, *seats)
    for _ in range(3):  # The old leadership gets more calls than the new one.
        await c.log.confirm(1)
    two.holding = three.holding = five.failing = True
    earlier = asyncio.ensure_future(c.log.confirm(1))
    await c.until(lambda: two.held and three.held,
                  what="node 1 sends AppendEntries to nodes 2 and 3")
    await c.sleep(_SETTLE_MS)
    requests = [(seat, seat.held.pop()) for seat in (two, three)]
    four.term = term = four.term + 1
    await _give(four, term, len(four.log), four.log[-1][0], entries(term, ""))
    four.log += entries(term, "")
    five.log, five.term, five.failing = list(four.log), term, False
    await hand_back(four, term, len(four.log))
    await leads(c, four, five, above_term=term)
    await c.sleep(_SETTLE_MS)
    four.holding = five.holding = True
    asked = asyncio.ensure_future(c.log.confirm(1))
    await c.sleep(_SETTLE_MS)
    for seat, request in requests:
        if is_success:
            await _acknowledge_late(c, seat, request)
        else:
            c.note(f"a delayed reply of node {seat.id} arrives: it rejects "
                   f"a request of term {term - 1} with term {seat.term}")
            await seat.answer(request)
    await c.sleep(_SETTLE_MS)
    c.check(not asked.done() or asked.result() != "OK", rule=READS, hint=_HINT,
            expected="await_leadership keeps waiting, because the only "
                     "replies since the call answer requests of an earlier "
                     "term",
            observed="it returned OK", violates="confirmed")
    earlier.cancel()
    asked.cancel()


@_test("A reply from an earlier leadership commits and confirms nothing",
       points=1, needs="commits", rule=LEADERS + " 4", safety=True,
       about=("apply-committed", "commit-quorum", "confirmed"))
async def late_replies(c: Cluster) -> None:
    """Three times, another node becomes leader and hands the leadership back
    at once. Node 1 then receives replies to calls of its earlier term: first
    an acknowledgement of replaced entries, and later replies during a
    CONFIRM."""
    seats = await _check_commit(c)
    for is_success in True, False:
        await _check_confirmation(c, seats, is_success)


@_test("A quickly re-elected leader sends one heartbeat per interval",
       points=0, graded=False, needs="sends_heartbeats", rule=LEADERS + " 1")
async def heartbeats_not_doubled(c: Cluster) -> None:
    """Node 1 is deposed and elected again between two heartbeats."""
    seats, _ = await lead_twice(c, acknowledges=False)
    for seat in seats:
        seat.failing = seat.holding = False
    await c.sleep(2 * c.config["heartbeat_ms"])
    start = len(seats[1].appends)
    await c.sleep(6 * c.config["heartbeat_ms"])
    count = len(seats[1].appends) - start
    c.check(count <= 8, observed=f"it received {count}",
            expected="node 3 receives about six requests in six heartbeat "
                     "intervals",
            hint="The role alone cannot tell two leaderships apart. Let "
                 "each sender remember the term in which it started.")

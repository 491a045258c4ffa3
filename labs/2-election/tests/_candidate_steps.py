"""Lab 2: step checks for the candidate's steps."""

from __future__ import annotations

from conclave import (TOLERANCE_MS, WIDTH_HINT, Cluster, Method,
                      long_durations_ms, suspend)

from ._steps import _NO_NODE, _STEADY, _assume, _candidate, _check_state
from .causes import HINT
from .timer import _check_long_overdue
from .voter import LOG
from .words import (_SYNCS_FIRST, CANDIDATES, DURABLE, FOLLOWERS, OF_FIVE,
                    SAFETY, SPLIT, VOTE_2, campaigns, heartbeats, requests,
                    sit, term_of)


@_candidate("A node becomes a candidate after each random timeout",
            config=dict(_STEADY, election_max_ms=2000), rule=SPLIT)
async def times_out(c: Cluster) -> None:
    """No peer leads or votes, and the wall clock jumps back. The test watches
    the node's term for twelve timeouts. Then the node is paused for about an
    hour."""
    two, _ = await sit(c, 2, 3)
    await _assume(c, "follower")
    await c.jump_wall(1, -3_600_000)
    low, high = c.config["election_min_ms"], c.config["election_max_ms"]
    poll_ms, lengths = TOLERANCE_MS, []
    for term in range(1, 13):
        start_ms = c.now_ms()
        with c.story.quiet():
            while (await c.status(1))["term"] < term:
                c.check(c.now_ms() - start_ms < high + 2 * poll_ms,
                        expected=f"node 1 starts term {term} within {high} ms",
                        observed=f"it is still in term {term - 1}",
                        hint="Measure time with node_now_us. After the "
                             "deadline, await_timeout returns OK, also for a "
                             "candidate, and start_campaign raises the term.")
                await c.sleep(poll_ms)
        lengths.append(round(c.now_ms() - start_ms))
        c.check(lengths[-1] > low - 2 * poll_ms, hint=HINT,
                expected=f"a timeout of at least {low} ms",
                observed=f"term {term} started after about {lengths[-1]} ms")
        await _check_state(c, "start_campaign calls set_vote and set_role.",
                           term=term, role="candidate", voted_for=1,
                           leader=_NO_NODE)
        # Without this request, the rule "stands" would expect RequestVotes.
        await two.send(Method.REQUEST_VOTE, term=term, candidate=2)
    c.check(max(lengths) - min(lengths) > 1.5 * poll_ms,
            expected=f"timeouts vary between {low} and {high} ms",
            observed=f"they all took about {lengths[-1]} ms",
            hint="Choose a new random timeout in every restart_timer.")
    await _check_long_overdue(c)
    term = (await c.status(1))["term"]
    await two.send(Method.REQUEST_VOTE, term=term, candidate=2)
    await c.sleep(high + TOLERANCE_MS)
    c.check((await c.status(1))["term"] > term, hint=WIDTH_HINT,
            expected="node 1 still times out after two hours of uptime",
            observed=f"it stays in term {term}")


@_candidate("A candidate syncs its term and its vote", config=_STEADY,
            rule=DURABLE, explains=("durable", "term-durable"))
async def candidate_syncs(c: Cluster) -> None:
    """The node crashes half a second after it has become a candidate."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"] + 500)
    await _check_state(c, "A candidate votes for itself in a new term.",
                       term=1, voted_for=1)
    c.note("node 1 has voted for itself in term 1")
    await c.restart(1)
    await sit(c, 2, 3)
    with c.story.quiet():
        term, vote = (await c.status(1))["term"], await c.cmd(1, "VOTEDFOR")
    c.check((term, vote) == (1, 1), node=1,
            expected="after a crash, node 1 remembers its vote for itself "
                     "in term 1",
            observed=f"it was in term 1, crashed, and restarted in term {term}"
                     + ("" if vote == 1 else " without that vote"),
            hint="Spawn a coroutine that calls await_store_sync.")


@_candidate("A candidate syncs in every election", needs="candidate_syncs",
            config=dict(_STEADY, store_sync_ms=1300), rule=DURABLE,
            explains=("durable", "term-durable"))
async def every_election_syncs(c: Cluster) -> None:
    """A sync takes longer than a timeout. The node crashes when it has had
    time for the syncs of two elections."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"])
    term = 1
    with c.story.quiet():
        while term < 2 and c.now_ms() < 5000:
            await c.sleep(TOLERANCE_MS)
            term = (await c.status(1))["term"]
    # The first sync needs up to 300 ms more, and the second follows it.
    await c.sleep(c.config["store_sync_ms"] + 500)
    await c.restart(1)
    await sit(c, 2, 3)
    found = (await c.status(1))["term"]
    c.check(found >= 2,
            expected="after a crash, node 1 remembers its election in term 2",
            observed=f"it crashed, and restarted in term {found}",
            hint="Each election needs a sync that starts after its vote.")


@_candidate("A candidate that steps down during its sync requests no votes",
            config=dict(_STEADY, store_sync_ms=400), needs="stands",
            rule="labs/2-election/README.md, Task 4c", advisory=True,
            explains="steps-down")
async def steps_down_in_sync(c: Cluster) -> None:
    """The node sees a higher term while it syncs its own vote."""
    await sit(c, 2, 3)
    await c.sleep(c.config["election_max_ms"] + 2 * TOLERANCE_MS)
    await c.cmd(1, "SAWTERM", 5)
    await c.sleep(c.config["store_sync_ms"] + TOLERANCE_MS)
    c.check(not campaigns(c, 1), observed="it sent RequestVote",
            expected="node 1, which is a follower now, requests no votes",
            hint="Check the role and the term again after the sync.")


@_candidate("A candidate asks every peer", ids=[0, 1, 15], peers=[0, 15],
            config=dict(_STEADY, rpc_timeout_ms=50), logs={1: LOG},
            needs="stands", rule=CANDIDATES + " 1")
async def every_peer_asked(c: Cluster) -> None:
    """The peers have the ids 0 and 15, and refuse their votes. The term
    needs more than 32 bits."""
    seats, term = await sit(c, 0, 15), 1 << 32
    await seats[0].ask_vote(term, 0, 0)
    wanted = {"term": term + 1, "candidate": 1, "last_log_index": len(LOG),
              "last_log_term": LOG[-1]}
    for seat in seats:
        await c.until(lambda: any(one.to == seat.id for one in
                                  requests(c, Method.REQUEST_VOTE)),
                      what=f"node 1 requests node {seat.id}'s vote", limit_s=2,
                      hint="Ids start at 0 and can have gaps. Terms have 64 "
                           "bits.")
        request = await seat.asked_for_vote()
        for name, value in wanted.items():
            found = (request.msg or {})[name]
            c.check(found == value, expected=f"a request with {name} {value}",
                    observed=f"{name} is {found}",
                    hint="Fill in all four fields, after you raise the term.")
        await seat.refuse(request)


@_candidate("A candidate whose sync fails requests no votes", needs="stands",
            rule=_SYNCS_FIRST, explains="durable")
async def own_sync_fails(c: Cluster) -> None:
    """Every sync fails."""
    await sit(c, 2, 3)
    await c.disk.set(1, fail=1)
    c.may_give_up(1)
    await c.sleep(2 * c.config["election_max_ms"])
    c.check(not campaigns(c, 1), expected="no RequestVote",
            observed="node 1 sent one",
            hint="Ask the peers only if await_store_sync returned OK.")


@_candidate("Refusals lose an election, and a majority wins the next",
            config=_STEADY, needs="stands", rule=CANDIDATES + " 2",
            explains="vote-quorum")
async def wins_once(c: Cluster) -> None:
    """Both peers refuse after 400 ms. In the next term, node 2 grants its
    vote, and later node 3 does too. At last, the leader crashes."""
    two, three = seats = await sit(c, 2, 3)
    asked = [await seat.asked_for_vote() for seat in seats]
    await c.sleep(400)
    for seat, request in zip(seats, asked):
        await seat.refuse(request)
    await c.sleep(100)
    await _check_state(c, "A candidate that has lost keeps its vote, and "
                       "waits for its next timeout.", term=1, voted_for=1)
    await c.sleep(c.config["election_max_ms"] - 400)
    await _check_state(c, "A lost election leaves the timer running.", term=2)
    for seat in two, three:
        await seat.grant(await seat.asked_for_vote())
        await c.sleep(100)
        await _check_state(c, "The node's own vote and one more are a "
                           "majority of three.", role="leader", leader=1)
        await _check_state(c, "A leader keeps its vote for itself, or it "
                           "could vote twice in its term.", voted_for=1)
    count = sum(one.to == 2 for one in heartbeats(c, 0))
    c.check(count == 1, expected="the new leader sends node 2 one heartbeat",
            observed=f"it sent {count}",
            hint="Call replication_lead once, after set_role.")
    await three.ask_vote(2)  # Its reply waits for a sync.
    await c.restart(1)
    await sit(c, 2, 3)
    await _check_state(c, "A leader keeps its vote in the store too.", term=2,
                       voted_for=1)


@_candidate("A vote that arrives after its election wins nothing",
            config=dict(_STEADY, store_sync_ms=800), needs="stands",
            rule=SAFETY, explains="vote-quorum")
async def votes_come_too_late(c: Cluster) -> None:
    """The disk is slow, so the next election starts while a call is in flight.
    That call then brings a vote."""
    two, _ = await sit(c, 2, 3)
    request = await two.asked_for_vote()
    await c.sleep(400)
    await two.grant(request)
    c.note(f"node 2 grants its vote for term {term_of(request)}")
    await c.sleep(900)
    status = await c.status(1)
    c.check(status["role"] != "leader" or status["term"] == term_of(request),
            expected="node 1 leads no term in which it lacks a majority",
            observed=f"it leads term {status['term']}",
            hint="Count each vote only in its own election. After each "
                 "wait, check that the node is still a candidate of that "
                 "term.")


@_candidate("A higher term does not restart a follower's timer",
            config=_STEADY, logs={1: LOG}, needs="stands",
            rule=FOLLOWERS + " 2", explains="stands")
async def timer_keeps_running(c: Cluster) -> None:
    """A candidate steps down. Half a timeout later, it refuses a vote in term
    10."""
    two, _ = await sit(c, 2, 3)
    await two.asked_for_vote()
    await two.ask_vote(9, 0, 0)
    await c.sleep(500)
    await two.ask_vote(10, 0, 0)
    await c.sleep(c.config["election_max_ms"] - 400)
    await _check_state(c, "The next election is overdue. A higher term alone "
                       "must not restart a follower's timer.", term=11)


@_candidate("The only node wins without a reply", nodes=1, peers=[],
            config=_STEADY, rule=CANDIDATES + " 2")
async def wins_alone(c: Cluster) -> None:
    """The cluster has one node."""
    await c.sleep(c.config["election_max_ms"] + 300)
    await _check_state(c, "The node's own vote can be a majority.",
                       role="leader")


@_candidate("Three of five votes win, and two do not", **OF_FIVE,
            config=_STEADY, needs="wins_once", rule=CANDIDATES + " 2",
            explains="vote-quorum")
async def wins_among_five(c: Cluster) -> None:
    """Node 4 refuses its vote, and the call to node 5 fails. Then nodes 2 and
    3 grant their votes, one after the other."""
    two, three, four, five = await sit(c, 2, 3, 4, 5)
    await four.refuse(await four.asked_for_vote())
    await five.fail(await five.asked_for_vote())
    c.note("node 4 refuses its vote, and node 5 replies with an error")
    await c.sleep(50)
    await _check_state(c, "The other two peers can still elect this node.",
                       role="candidate")
    for seat, role in (two, "candidate"), (three, "leader"):
        await seat.grant(await seat.asked_for_vote())
        c.note(f"node {seat.id} grants its vote")
        await c.sleep(100)
        await _check_state(c, "A majority of five is three, including the "
                           "candidate.", role=role)


@_candidate("A leader starts no election, however long it leads", nodes=1,
            peers=[], config=_STEADY, needs="wins_alone",
            rule="labs/2-election/README.md, Task 5b")
async def leads_for_hours(c: Cluster) -> None:
    """The only node leads for two hours."""
    await c.sleep(2 * c.config["election_max_ms"])
    for duration_ms in long_durations_ms(c):
        await suspend(c, 1, duration_ms)
        await c.sleep(2 * c.config["election_max_ms"])
    await _check_state(c, "Check the role when the timer expires.", term=1)


@_candidate("A deposed leader waits before it starts an election",
            config=_STEADY, needs="majority_wins",
            rule="labs/2-election/README.md, Task 5b", advisory=True)
async def deposed_leader_waits(c: Cluster) -> None:
    """Node 1 leads for longer than any timeout, and then sees a higher term.
    A timer that keeps restarting in a leader can expire soon by chance, so
    the test tries leaderships of four lengths."""
    two, _ = await sit(c, 2, 3)
    term = 0
    for led_ms in range(2200, 3200, 250):
        term = term_of(await two.elect(term)) + 1
        await c.sleep(led_ms)
        await c.cmd(1, "SAWTERM", term)
        await c.sleep(500)
        if (await c.status(1))["term"] == term:
            return
    c.check(False, expected="after it steps down, node 1 waits for an "
                            "election timeout, which is about 1000 ms",
            observed="four times, it started an election within 500 ms",
            hint="The deadline from before the leadership has long passed. "
                 "A deposed leader needs a new one.")


@_candidate("A deposed leader's timer runs again", needs="majority_wins",
            rule=FOLLOWERS + " 2", explains="stands")
async def timer_resumes(c: Cluster) -> None:
    """Node 1 leads for longer than any timeout, then sees a higher term."""
    two, three = await sit(c, 2, 3)
    term = term_of(await two.elect()) + 5
    await c.sleep(2 * c.config["election_max_ms"])
    await three.ask_vote(term)
    await c.until(lambda: max(campaigns(c, 1)) > term, limit_s=0.8,
                  what="node 1 starts another election",
                  hint="A leader waits inside await_timeout. Returning an "
                       "error would end the timer forever.")


@_candidate("A heartbeat leaves the vote alone", needs="stands", rule=VOTE_2,
            explains="vote-once")
async def heartbeat_keeps_vote(c: Cluster) -> None:
    """A candidate hears from the leader of its own term."""
    two, _ = await sit(c, 2, 3)
    await two.append(term_of(await two.asked_for_vote()))
    await _check_state(c, "election_heard_leader changes the role, the leader "
                       "and the timer, but not the vote.",
                       role="follower", leader=2, voted_for=1)

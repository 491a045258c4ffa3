"""Lab 2, part A: one voter, and the test in everybody else's place."""

from __future__ import annotations

import asyncio
from typing import Any, Awaitable, Dict, Optional, Sequence, Tuple

from conclave import (BUDGET_MS, Cluster, ErrorReply, Method, backlogs,
                      check_stalled_disk)

from ._recovery import LEFT_BEHIND, success_or_exit
from .causes import test
from .words import (ALL, CALM, DURABLE, LOG_CHECK, VOTE_1, VOTE_2,
                    Seat, check_vote, sit)


@test("A node adopts a higher term and ignores a lower one", part="A", points=1,
      peers=[2, 3], config=CALM, rule=ALL)
async def adopts_term(c):
    """The node receives heartbeats with rising and falling terms, and must
    reply with the highest term that it has seen. The provided AppendEntries
    handler calls election_saw_term. The last terms need more than 32 bits."""
    two, three = await sit(c, 2, 3)
    highest = 0
    for seat, term in ((two, 5), (three, 3), (three, 9), (two, 5),
                       (two, (1 << 32) + 7), (three, 9)):
        if term >> 32:
            c.note(f"the test chooses term {term} on purpose, because it does "
                   "not fit into 32 bits")
        highest = max(highest, term)
        found = (await seat.append(term))["term"]
        c.check(found == highest,
                expected=f"after a heartbeat of term {term}, node 1 is in term "
                         f"{highest}", observed=f"node 1 is in term {found}",
                hint="The term was truncated to 32 bits. Use uint64_t for "
                     "every variable and parameter that holds a term."
                     if highest >> 32 else
                     "In election_saw_term, adopt a higher term with set_vote "
                     "and become a follower. Change nothing for an equal or "
                     "lower term.")
    # A node in another language does not have this command.
    if c.proxy.name == "sim":
        vote = await c.cmd(1, "VOTEDFOR")
        with c.aside():
            c.check(vote == -1,
                    expected="raft.voted_for is NO_NODE (-1) in a new term",
                    observed=f"raft.voted_for is {vote}",
                    hint="Pass NO_NODE to set_vote. 0 is a valid node id, so "
                         "it would be a vote for node 0.")


@test("A node grants its vote to the first candidate that asks",
      part="A", points=2, peers=[2, 3], config=CALM, rule=VOTE_2)
async def grants_a_vote(c):
    """The voter has an empty log and has not voted. A candidate requests its
    vote in a new term."""
    two, _ = await sit(c, 2, 3)
    check_vote(c, await two.ask_vote(5), True, 5,
               "node 1 has not voted in this term", VOTE_2)


async def _or_refusal(c: Cluster, reply: Awaitable[Dict[str, Any]], term: int
                      ) -> Dict[str, Any]:
    """An error gives a candidate no vote, so it is incidental to a safety test."""
    try:
        return await reply
    except ErrorReply:
        with c.aside(unless=not c.spec.safety):
            raise
    return {"granted": False, "term": term}


async def _ask(c: Cluster, seat: Seat, granted: bool, term: int, why: str,
               rule: str = VOTE_2, hint: Optional[str] = None) -> bool:
    """Requests a vote, checks the reply, and returns whether it is a grant."""
    reply = await _or_refusal(c, seat.ask_vote(term), term)
    check_vote(c, reply, granted, term, why, rule, hint)
    return bool(reply["granted"])


@test("A node votes once per term, and repeats that vote if asked again",
      part="A", points=4,
      peers=[2, 3], config=CALM, needs="grants_a_vote", rule=VOTE_2,
      about="vote-once", safety=True)
async def one_vote_a_term(c):
    """Two candidates request a vote in the same term. Each candidate asks
    again, as it would after a lost reply."""
    two, three = await sit(c, 2, 3)
    await _ask(c, two, True, 5, "node 1 has not voted in this term")
    await _ask(c, three, False, 5, "node 1 already voted for node 2",
               hint="Keep votedFor until the term increases.")
    await _ask(c, three, False, 5, "a refusal does not undo the vote for node 2")
    await _ask(c, two, True, 5, "node 1 already voted for this candidate",
               hint="Figure 2 says \"votedFor is null or candidateId\". The first "
                    "reply may have been lost, so grant the vote again.")
    await _ask(c, three, False, 5, "node 1's vote for node 2 still holds")


async def _ask_together(c: Cluster, seats: Sequence[Seat], term: int,
                        count: int) -> None:
    """The rule vote-once checks that only one candidate gets the vote. A voter
    that serves one request at a time may start an election meanwhile."""
    c.note(f"nodes 2 and 3 send {count} requests for a vote in term {term}")
    calls = []
    for seat in c.rng.choices(seats, k=count):
        calls.append((seat, await seat.send(
            Method.REQUEST_VOTE, budget_ms=600_000, term=term,
            candidate=seat.id)))
        await c.sleep(1)  # Otherwise one stream's requests all arrive first.
    granted, refused = set(), set()
    for seat, call in calls:
        answer = await seat.answer_to(call)
        if answer["granted"]:
            granted.add(seat.id)
        elif answer["term"] <= term:
            refused.add(seat.id)
    c.check(granted and not granted & refused,
            expected=f"one candidate gets the vote of term {term}, as often "
                     "as it asks",
            observed=f"nodes {sorted(granted)} got a grant, and nodes "
                     f"{sorted(refused)} got a refusal")


@test("Two concurrent requests do not both get the vote", part="A", points=1,
      peers=[2, 3], config=dict(CALM, store_sync_ms=300),
      needs="grants_a_vote", rule=VOTE_2,
      about="vote-once", safety=True)
async def two_ask_at_once(c):
    """Two candidates request a vote in the same term while a sync takes 300
    ms. In the simulator, they then send up to 300 requests in that time."""
    two, three = await sit(c, 2, 3)
    answers = await asyncio.gather(*(_or_refusal(c, seat.ask_vote(5), 5)
                                     for seat in (two, three)))
    with c.aside():
        c.check(any(answer["granted"] for answer in answers),
                expected="one of the two candidates gets the vote",
                observed="both requests were refused")
    if c.proxy.name == "sim":
        for number, count in enumerate(backlogs(c.rng, count=2), 1):
            with c.aside():
                await _ask_together(c, (two, three), 10 * number, count)


async def _check_term_of_vote(c: Any, two: Seat, three: Seat) -> None:
    call = await two.send(Method.REQUEST_VOTE, budget_ms=60_000, term=6,
                          candidate=2)
    await c.sleep(100)
    await three.ask_vote(7)
    answer = await two.answer_to(call)
    c.check(not answer["granted"] or answer["term"] == 6,
            expected="a vote for node 2's request of term 6 carries term 6",
            observed=f"the vote was granted with term {answer['term']}",
            rule="labs/2-election/README.md, Task 2",
            hint="Set the reply's term before await_store_sync. Another "
                 "request can raise the node's term while you wait.")


@test("A vote for node 0 counts as a vote", part="A", points=2,
      ids=[0, 1, 2], peers=[0, 2], config=CALM, needs="grants_a_vote",
      rule=VOTE_2, about="vote-once", safety=True)
async def vote_for_node_zero(c):
    """The node votes for the candidate with id 0, and must then refuse another
    candidate."""
    zero, two = await sit(c, 0, 2)
    if not await _ask(c, zero, True, 5, "node 1 has not voted in this term"):
        return
    await _ask(c, two, False, 5, "node 1 already voted for node 0",
               hint="Compare voted_for with NO_NODE (-1), not with 0. 0 is a "
                    "valid node id.")
    await _ask(c, zero, True, 5, "node 1 already voted for this candidate")


@test("A request from an older term is refused with the current term", part="A",
      points=2, peers=[2, 3], config=CALM, needs="grants_a_vote", rule=VOTE_1,
      about="old-term")
async def old_term_refused(c):
    """Requests from terms 5 and 6 arrive after the node has voted in term 7.
    These requests must change nothing."""
    two, three = await sit(c, 2, 3)
    check_vote(c, await two.ask_vote(7), True, 7,
               "node 1 has not voted in this term", VOTE_2)
    check_vote(c, await three.ask_vote(6, 9, 6), False, 7,
               "the request's term is older than node 1's term", VOTE_1)
    check_vote(c, await three.ask_vote(5, 9, 5), False, 7,
               "the request's term is older than node 1's term", VOTE_1)
    with c.aside():
        check_vote(c, await three.ask_vote(7), False, 7,
                   "node 1 already voted for node 2", VOTE_2)
    check_vote(c, await two.ask_vote(7), True, 7,
               "node 1's vote for node 2 still holds", VOTE_2)


@test("A voter handles requests from rising terms", part="A",
      points=2, peers=[2, 3], config=CALM, needs="grants_a_vote",
      logs={1: [1, 1]}, rule=ALL)
async def new_term_first(c):
    """Requests with higher terms arrive from a candidate that qualifies for the
    vote, and from one whose log is outdated."""
    two, three = await sit(c, 2, 3)
    check_vote(c, await two.ask_vote(5, 3, 1), True, 5,
               "node 1 has not voted in this term", VOTE_2)
    check_vote(c, await three.ask_vote(6, 3, 1), True, 6,
               "the vote for node 2 applied only to term 5", ALL,
               hint="First adopt the higher term, which clears the vote. Then "
                    "check votedFor.")
    check_vote(c, await two.ask_vote(9, 0, 0), False, 9,
               "the candidate's log is outdated, but node 1 must adopt its "
               "term", ALL)
    check_vote(c, await three.ask_vote(8, 3, 1), False, 9,
               "term 8 is older than node 1's term", VOTE_1)
    check_vote(c, await three.ask_vote(9, 3, 1), True, 9,
               "node 1 has not voted in term 9", VOTE_2)


LOG = [1, 2, 2]  # the voter's: its last entry is 3, of term 2


async def ask_with_logs(c: Any, cases: Sequence[Tuple[int, int, str]],
                        granted: bool, hint: str) -> None:
    """Asks once for each (last index, last term, why), in ever new terms."""
    two, = await sit(c, 2)
    for term, (index, last_term, why) in enumerate(cases, 10):
        reply = await _or_refusal(c, two.ask_vote(term, index, last_term), term)
        check_vote(c, reply, granted, term,
                   "the voter's last entry is index 3, term 2, and the "
                   f"candidate's last entry is index {index}, term "
                   f"{last_term} ({why})",
                   LOG_CHECK, hint)


@test("A candidate with a less up-to-date log is refused", part="A", points=4,
      peers=[2, 3], config=CALM, logs={1: LOG}, needs="grants_a_vote",
      rule=LOG_CHECK, about="log-check", safety=True)
async def logs_behind_refused(c):
    """The candidates' logs are shorter than the voter's log, or end in an
    older term."""
    await ask_with_logs(c, [
        (2, 2, "same last term, but shorter"),
        (3, 1, "same length, but an older last term"),
        (9, 1, "longer, but an older last term"),
        (1, 1, "shorter, and an older last term"),
        (0, 0, "empty"),
        *((2 ** bits - 1, 1, "much longer, but an older last term")
          for bits in (16, 31, 62)),
    ], False, "Compare the terms of the last entries first. Compare the "
              "lengths only if those terms are equal.")


@test("A candidate whose log is at least as up-to-date gets the vote", part="A",
      points=2, peers=[2, 3], config=CALM, logs={1: LOG},
      needs="grants_a_vote", rule=LOG_CHECK)
async def logs_as_good_granted(c):
    """The candidates' logs are equal to the voter's log, are longer, or end in
    a later term."""
    await ask_with_logs(c, [
        (3, 2, "equal"),
        (4, 2, "same last term, and longer"),
        (3, 3, "same length, and a later last term"),
        (1, 3, "shorter, but a later last term"),
        (9, 9, "longer, and a later last term"),
        *((2 ** bits, 2, "same last term, and much longer")
          for bits in (31, 32, 62)),
    ], True, "\"At least as up-to-date\" includes an equal log. A later last "
             "term wins regardless of length.")


SLOW_STORE = dict(CALM, store_sync_ms=300)


async def _vote_after_failed_sync(c: Cluster, term: int, is_cancelled: bool) -> None:
    """A candidate repeats its request during and after a fault. The rules
    durable and vote-kept check that a granted vote is on disk."""
    two, three = await sit(c, 2, 3)
    c.may_give_up(1)
    if is_cancelled:
        c.note(f"node 2's requests for a vote in term {term} time out during a sync")
        await three.send_append(term - 1)
        await c.sleep(10)
    else:
        await c.disk.set(1, fail=1)
        c.note(f"node 2 requests a vote in term {term} three times")
    for pause_ms in (10, 30) if is_cancelled else (10, 1000, 1000):
        if c.alive(1):
            await two.send(Method.REQUEST_VOTE, term=term, candidate=2,
                           budget_ms=20 if is_cancelled else BUDGET_MS)
        await c.sleep(pause_ms)
    if not is_cancelled:
        await c.disk.set(1, fail=0)
    c.note("node 2 repeats its request")
    with c.aside():
        reply = await success_or_exit(c, two, Method.REQUEST_VOTE, term=term,
                                      candidate=2)
        if reply:
            check_vote(c, reply, True, term, "no other candidate has asked",
                       VOTE_2, LEFT_BEHIND)
    await c.power_cut(1)
    await c.start(1)


@test("A granted vote survives a crash", part="A", points=4,
      peers=[2, 3], config=SLOW_STORE, needs="grants_a_vote", rule=DURABLE,
      about="durable", safety=True, fault="crash", explains="vote-kept")
async def vote_survives_crash(c):
    """The voter is killed and restarted as soon as its reply arrives. A sync
    takes 300 ms, so a reply that was sent before the sync finished is detected.
    The test also sends repeated requests, and requests whose deadline is
    shorter than a sync. One vote is in a term that the node has already synced.
    In the simulator, a request is repeated after its sync has failed, and the
    last sync never ends."""
    two, _ = await sit(c, 2, 3)
    c.may_give_up(1)
    for budget_ms in (5000, 100):
        await two.send(Method.REQUEST_VOTE, budget_ms=budget_ms, term=4,
                       candidate=2)
    await c.sleep(200)
    has_exited = not c.alive(1)
    with c.aside():
        c.check(not has_exited, rule="labs/2-election/README.md, Task 2",
                expected="node 1 keeps running when a request's deadline passes in a sync",
                observed=f"it exited: {c.last_words(1)}",
                hint="Return RPC_FAILED if await_store_sync does not return OK.")
    await c.restart(1)
    two, _ = await sit(c, 2, 3)
    is_granted = await _ask(c, two, True, 5, "node 1 has not voted in this term")
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    if is_granted:
        await _ask(c, three, False, 5, "node 1 voted for node 2 before the crash",
                   DURABLE, hint="After store_set_vote, call await_store_sync "
                                 "before you reply.")
        await _ask(c, two, True, 5, "node 1 already voted for this candidate")
    budgets_ms = (60_000,) if has_exited else (60_000, 100)
    calls = [await two.send(Method.REQUEST_VOTE, budget_ms=budget_ms, term=6,
                            candidate=2) for budget_ms in budgets_ms]
    reply = await _or_refusal(c, two.answer_to(calls[0]), 6)
    check_vote(c, reply, True, 6, "node 1 has not voted in this term", VOTE_2)
    if reply["granted"]:
        await _ask(c, three, False, 6, "node 1 already voted for node 2",
                   hint="Never undo a vote, even if a request that was waiting "
                        "for its sync times out.")
    if c.proxy.name == "sim":
        c.note("node 2 has won term 7, and its heartbeat overtakes its RequestVote")
        await two.append(7)
        await _or_refusal(c, two.ask_vote(7), 7)
        await c.restart(1)  # The rule vote-kept checks what the node recovers.
        await _vote_after_failed_sync(c, 8, is_cancelled=False)
        await _vote_after_failed_sync(c, 10, is_cancelled=True)
        two, = await sit(c, 2)
        await check_stalled_disk(
            c, lambda: two.send(Method.REQUEST_VOTE, budget_ms=BUDGET_MS,
                                term=11, candidate=2),
            lambda reply: reply["granted"], "node 1 does not grant its vote",
            violates="durable")


async def ask_during_syncs(c: Any, seats: Sequence[Seat]) -> None:
    """Candidates of old, present and new terms, with good and bad logs, do not
    wait for each other; some give up. In the end every sync fails. The rules
    judge each answer."""
    term = 100

    async def ask(seat: Seat, budget_ms: int) -> int:
        nonlocal term
        term += c.rng.choice((0, 10))
        asked = term - c.rng.choice((0, 0, 0, 10))
        last = 2 if (asked // 10 + seat.id) % 3 else 0  # one log a candidacy
        call = await seat.send(Method.REQUEST_VOTE, budget_ms=budget_ms,
                               term=asked, candidate=seat.id,
                               last_log_index=last, last_log_term=last // 2)
        await c.sleep(c.rng.choice((0, 60, 200, 400)))
        return call

    await c.disk.set(1, sync_us=200_000)
    for _ in range(10):
        calls = []
        for seat in c.rng.choices(seats, k=6):
            if c.rng.random() < 0.2:
                await ask(seat, 100)
            else:
                calls.append((seat, await ask(seat, 60_000)))
        for seat, call in calls:
            await seat.answer_to(call)
    await c.disk.set(1, sync_us=0, fail=1)
    c.may_give_up(1)
    for seat in c.rng.choices(seats, k=8):
        await ask(seat, 60_000)


@test("A term that was sent in a reply survives a crash", part="A", points=2,
      peers=[2, 3], config=dict(CALM, store_sync_ms=60), logs={1: [1, 1]},
      needs="grants_a_vote", rule=DURABLE,
      about=("term-kept", "term-durable", "durable"),
      seeds=2, fault="crash")
async def term_survives_crash(c):
    """The node refuses a vote with a reply that carries a new term, and is
    killed immediately. After the restart it must not vote in an earlier term.
    In the simulator, requests then overlap on a slow disk, and no reply may
    show a term or vote that is not durable."""
    two, _ = await sit(c, 2, 3)
    check_vote(c, await two.ask_vote(9, 0, 0), False, 9,
               "the candidate's log is outdated", LOG_CHECK)
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    if c.proxy.name == "sim":
        # An early election shows here. Later it would look like a missing sync.
        await c.sleep(2000)
    check_vote(c, await three.ask_vote(8, 2, 1), False, 9,
               "node 1 replied with term 9 before the crash", DURABLE,
               hint="Sync the store before a refusal too, because the refusal "
                    "may carry a new term.")
    if c.proxy.name == "sim":
        await ask_during_syncs(c, [two, three])

"""Lab 3: step checks for the follower's steps.

Each check needs only the code up to its step in tasks.ini.
"""

from __future__ import annotations

import asyncio
import functools

from conclave import (OUTCOMES, Cluster, Method, Seat, encode_request, follow,
                      shows_harm, sit, test)

from .follower import SLOW_STORE
from .machine import RESTORED, _send_snapshot
from .words import (ALL, APPEND_2, APPEND_3, APPEND_5, CALM, CONFLICT, DURABLE,
                    SLOW, entries, until_applied)

_check = functools.partial(test, part="A", points=0, graded=False,
                           peers=[2, 3], config=CALM)


async def _check_entry(c: Cluster, seat: Seat, term: int, index: int,
                       entry_term: int, is_present: bool, hint: str) -> None:
    """Asks for an entry with a heartbeat of the given term."""
    verbs = {True: "accepts", False: "rejects"}
    c.check(await seat.has(term, index, entry_term) == is_present, hint=hint,
            expected=f"node 1 {verbs[is_present]} a heartbeat of term {term} "
                     f"after entry {index} of term {entry_term}",
            observed=f"node 1 {verbs[not is_present]} it",
            violates="match-true" if is_present and index else "")


async def _check_answers(c: Cluster, leader: Seat) -> None:
    """Comes before a check that a handler without any code would pass."""
    term = (await leader.append(1))["term"]
    c.check(term == 1, observed=f"it replied with term {term}",
            expected="node 1 replies to a heartbeat of term 1 with that term",
            rule=ALL, hint="Set answer.term for every request, after "
                           "election_saw_term.")


async def _check_term_survives(c: Cluster, term: int, hint: str) -> None:
    await c.restart(1)
    (two,) = await sit(c, 2)
    found = (await two.append(1))["term"]
    c.check(found >= term, hint=hint,
            expected=f"node 1 remembers term {term}, which it sent in a reply",
            observed=f"after a restart, it replies with term {found}")


@_check("A reply carries the node's term, once that is durable",
        config=SLOW_STORE, rule=DURABLE, explains=("durable", "term-durable"))
async def term_is_durable(c: Cluster) -> None:
    """While a new term is synced, a request of an older, the same or a newer
    term arrives. The node crashes right after a reply."""
    two, three = await sit(c, 2, 3)
    for term, other in (10, 9), (20, 20), (30, 31):
        call = await two.send_append(term)
        await c.sleep(100)
        c.check((await c.status(1))["leader"] == 2,
                expected="node 1 knows its leader while it syncs the new term",
                observed="raft.leader is not node 2",
                hint="Call election_heard_leader before await_durable.")
        if other > term:
            await three.send_append(other)
            reply = await two.answer_to(call)
            status = await c.status(1)
            c.check((status["term"], status["leader"]) != (other, 2),
                    expected=f"node 3 is the leader of term {other}",
                    observed="raft.leader is node 2",
                    hint="Call election_heard_leader only before the sync.")
        else:
            reply = await two.append(other)
        c.check(reply["term"] >= term, observed=f"term {reply['term']}",
                expected=f"a reply with node 1's own term, {term}",
                hint="Set answer.term for every request, after "
                     "election_saw_term.")
        await _check_term_survives(c, reply["term"], "Set answer.term, and "
                                   "then call await_durable for every "
                                   "request.")
        await c.restart(1)
        two, three = await sit(c, 2, 3)


@_check("A term whose sync failed is not sent", rule=DURABLE)
async def term_sync_fails(c: Cluster) -> None:
    """Every sync fails, and a heartbeat brings a new term."""
    two, _ = await sit(c, 2, 3)
    await _check_answers(c, two)
    await c.disk.set(1, fail=1)
    c.may_give_up(1)
    await two.send_append(2)
    await c.sleep(200)
    c.check(not any(one.type == "REPLY" and one.msg
                    and one.msg.get("term") == 2 for one in c.frames),
            expected="no reply with term 2", observed="node 1 sent one",
            hint="Call node_fatal unless await_store_sync returns OK.")


@_check("A candidate follows the leader of its term", config=SLOW,
        rule="Raft paper, Figure 2, Rules for Servers, Candidates 3")
async def candidate_yields(c: Cluster) -> None:
    """Node 2, which has a longer log, wins the term of node 1's election."""
    two, three = await follow(c, 2, 3)
    two.votes = three.votes = False
    await c.until(lambda: two.vote_requests, what="node 1 starts an election")
    await two.append(two.term, 1, two.term)
    leader = (await c.status(1))["leader"]
    c.check(leader == 2, expected="node 1 follows node 2",
            observed=f"raft.leader is {leader}",
            hint="Call election_heard_leader for every request of the current "
                 "term.")


@_check("A malformed AppendEntries fails",
        rule="labs/3-replication/README.md, Task 1a")
async def malformed_request_fails(c: Cluster) -> None:
    """One request is truncated, and one names another leader."""
    two, _ = await sit(c, 2, 3)
    await _check_answers(c, two)
    encode = functools.partial(encode_request, Method.APPEND_ENTRIES, term=2)
    for call, payload, what in (
            (101, encode(leader=2)[:-1], "that does not decode"),
            (102, encode(leader=3), "from node 2 whose leader is node 3")):
        await two.ask_on.send("REQUEST", Method.APPEND_ENTRIES, call, payload)
        reply = await two.outcome_of(call)
        outcome = OUTCOMES.get(reply["outcome"], "unknown")
        c.check(outcome == "RPC_FAILED", observed=f"the outcome is {outcome}",
                expected=f"RPC_FAILED for a request {what}")


@_check("A handler keeps its cancel token",
        rule="labs/3-replication/README.md, Task 1b")
async def token_is_restored(c: Cluster) -> None:
    """An interceptor compares the token before and after the handler."""
    two, _ = await sit(c, 2, 3)
    await c.cmd(1, "INTERCEPTED")
    await _check_answers(c, two)
    _, changed = await c.cmd(1, "INTERCEPTED")
    c.check(changed == 0, observed="it returned with another token",
            expected="the handler returns with the token that it had",
            hint="co_use returns the previous token. Restore it after the "
                 "sync.")


@_check("A sync outlives its request", config=SLOW_STORE,
        rule="labs/3-replication/README.md, Task 1b")
async def sync_outlives_request(c: Cluster) -> None:
    """A request's deadline passes in a sync. The node must keep running."""
    two, _ = await sit(c, 2, 3)
    await _check_answers(c, two)
    # The rule term-durable ignores a term that an own election could reach.
    await two.send_append(9)
    await two.send(Method.APPEND_ENTRIES, budget_ms=20, term=9, leader=2)
    c.note("a heartbeat with a deadline of 20 ms waits for a sync of 300 ms")
    c.may_give_up(1)
    await c.sleep(400)
    c.check(c.alive(1),
            expected="node 1 keeps running, because its disk works",
            observed="node 1 stopped",
            hint="Call co_use(NULL) before await_store_sync.")


@_check("Only a heartbeat that matches the log is accepted",
        logs={1: [1, 1, 2]}, rule=APPEND_2)
async def heartbeats_compared(c: Cluster) -> None:
    """The follower's entries have the terms 1, 1 and 2."""
    two, _ = await sit(c, 2, 3)
    with c.hint("If the logs match, set success, and set match_index to "
                "prev_log_index. Index 0 always matches."):
        for index, term in (0, 0), (1, 1), (3, 2):
            await two.give(3, index, term)
    await _check_entry(c, two, 3, 4, 2, False, "The log ends at index 3.")
    await _check_entry(c, two, 2, 3, 2, False,
                       "Call follow only for a request of the current term.")
    for term, index, entry_term in (4, 3, 1), (5, 2, 3):
        with shows_harm():
            await _check_entry(c, two, term, index, entry_term, False,
                               "Your entry at that index has another term.")


@_check("Only a conflict truncates the log", needs="stores_entries",
        rule=APPEND_3, explains=("log-matching", "match-kept"))
async def only_conflicts_truncate(c: Cluster) -> None:
    """Three entries are followed by a late request, an overlapping request,
    and a conflicting request."""
    two, three = await sit(c, 2, 3)
    log = entries(1, "a") + entries(2, "b", "c")
    await two.give(3, entries=log)
    await _check_entry(c, two, 3, 3, 2, True,
                       "Store each entry with its own term, not the "
                       "request's.")
    await two.append(3, entries=log[:1])
    await _check_entry(c, two, 3, 3, 2, True, "A late request without a "
                       "conflict must leave the later entries alone.")
    await two.give(3, entries=log + entries(3, "d"))
    await _check_entry(c, two, 3, 4, 3, True, "Read and skip the entries that "
                       "you have, and append the others.")
    with c.hint("match_index is the request's last index, not your log's."):
        await three.give(4, entries=log[:1])
    await three.give(4, 1, 1, entries(4, "x"))
    await _check_entry(c, three, 4, 2, 4, True, CONFLICT)
    await _check_entry(c, three, 5, 3, 2, False, CONFLICT)


@_check("An entry of a higher term can be in conflict too", nodes=5,
        peers=[2, 3, 4, 5], needs="stores_entries", rule=APPEND_3,
        explains=("log-matching", "match-kept"))
async def newer_entry_replaced(c: Cluster) -> None:
    """The leader of term 4 has an entry of term 2 where the follower has one
    of term 3."""
    two, three = await sit(c, 2, 3)
    await two.give(3, entries=entries(3, "a"))
    await three.give(4, entries=entries(2, "b"))
    await _check_entry(c, three, 4, 1, 2, True, CONFLICT)


@_check("A reply shows no term that a crash can undo", config=SLOW_STORE,
        rule=DURABLE, explains=("durable", "term-durable"))
async def terms_keep_rising(c: Cluster) -> None:
    """A new term starts during each of three consecutive syncs. The node
    crashes after its reply to the first request."""
    two, three = await sit(c, 2, 3)
    await _check_answers(c, two)
    call = await two.send_append(2)
    for term in 3, 4, 5:
        await c.sleep(250)
        await three.send_append(term)
    await _check_term_survives(c, (await two.answer_to(call))["term"],
                               "Repeat the sync until the term is unchanged.")


@_check("The commit index follows the leader's, as far as the logs match",
        logs={1: [1, 1, 1, 1]}, rule=APPEND_5,
        explains=("apply-committed", "commit-kept"))
async def commit_index_follows(c: Cluster) -> None:
    """The follower has four entries, of which the leader has the first three.
    After each heartbeat, the test reads raft.commit_index. The last request
    has entries."""
    two, _ = await sit(c, 2, 3)
    for prev, term, commit, wanted, hint in (
            (2, 1, 1, [1],
             "Commit up to leader_commit, also for a heartbeat."),
            # The previous request has shown that entry 2 matches.
            (5, 2, 5, [1, 2],
             "Ignore the leader_commit of a rejected request."),
            (3, 1, 5, [3], "Limit leader_commit to the reply's match_index."),
            (1, 1, 5, [3], "set_commit must ignore a lower index.")):
        await two.append(2, prev, term, commit=commit)
        await c.sleep(50)
        found = (await c.status(1))["commit"]
        c.check(found in wanted, observed=f"it is {found}", hint=hint,
                expected="raft.commit_index is "
                + " or ".join(map(str, wanted)))
    await two.give(2, 3, 1, entries(2, "a", "b"), commit=5)
    await c.sleep(50)
    found = (await c.status(1))["commit"]
    c.check(found == 5, expected="raft.commit_index is 5",
            observed=f"it is {found}",
            hint="A request can commit the entries that it carries.")


@_check("The applier reports an entry after it has applied it",
        config=dict(CALM, apply_ms=400), needs="applies_committed",
        rule="handout/raft/raft.h, raft.progress")
async def applier_reports(c: Cluster) -> None:
    """Applying an entry takes 400 ms, and a coroutine waits for that entry."""
    two, _ = await sit(c, 2, 3)
    await two.give(2, entries=entries(2, "a"), commit=1)
    waiter = asyncio.ensure_future(c.cmd(1, "WAITAPPLIED", 1))
    await c.sleep(300)
    c.check((await c.status(1))["applied"] == 0, rule=ALL + " 1",
            expected="raft.last_applied is 0 while entry 1 is being applied",
            observed="it has already advanced",
            hint="Advance it after await_machine_apply has returned.")
    await c.until(waiter.done, limit_s=2,
                  what="a coroutine that waits on raft.progress learns that "
                       "entry 1 is applied",
                  hint="Call applier_wake after you advance "
                       "raft.last_applied.")


@_check("A busy applier reports its progress", config=dict(CALM, apply_ms=5),
        needs="applier_reports", rule="labs/3-replication/README.md, Task 4b",
        advisory=True)
async def busy_applier_reports(c: Cluster) -> None:
    """400 entries are committed at once, and a coroutine waits for the
    first."""
    two, _ = await sit(c, 2, 3)
    await two.give(2, entries=entries(2, *map(str, range(400))))
    await two.append(2, 400, 2, commit=400)
    await c.cmd(1, "WAITAPPLIED", 1)
    applied = (await c.status(1))["applied"]
    c.check(applied < 300, observed=f"it was broadcast after {applied}",
            expected="raft.progress is broadcast after at most 256 entries")


@_check("The search for conflict_index stops after the base", nodes=5,
        part="B", peers=[2, 3, 4, 5],
        rule="labs/3-replication/README.md, Task 2d")
async def conflict_after_base(c: Cluster) -> None:
    """The follower has four entries of term 1, and two are compacted."""
    two, three = await sit(c, 2, 3)
    await two.give(1, entries=entries(1, *"abcd"), commit=2)
    await until_applied(c, 1, 2)
    await c.cmd(1, "COMPACT")
    found = (await three.append(2, 4, 2))["conflict_index"]
    c.check(found == 3, observed=f"conflict_index {found}",
            expected="conflict_index 3, the first entry after the base")


@_check("A snapshot raises the commit index and the applied index",
        part="B", rule=RESTORED)
async def snapshot_raises_indexes(c: Cluster) -> None:
    """A follower with three uncommitted entries receives their snapshot."""
    two, _ = await sit(c, 2, 3)
    await two.give(2, entries=entries(2, "a", "b", "c"))
    waiter = asyncio.ensure_future(c.cmd(1, "WAITAPPLIED", 3))
    await _send_snapshot(c, two, 2, 3, 2)
    status = await c.status(1)
    c.check(status["commit"] == status["applied"] == 3,
            expected="raft.commit_index and raft.last_applied are both 3",
            observed=f"they are {status['commit']} and {status['applied']}",
            hint="Raise both in replication_restored.")
    await c.until(waiter.done, limit_s=1, hint="Call applier_wake.",
                  what="a coroutine that waits on raft.progress is woken")


@_check("The applier waits for a snapshot that has moved the base",
        part="B", needs="snapshot_raises_indexes", rule=RESTORED)
async def base_moves_first(c: Cluster) -> None:
    """A snapshot compacts three entries, and replication_restored is called
    5 ms later. Five entries are committed in between."""
    two, _ = await sit(c, 2, 3)
    await c.cmd(1, "RESTORELATE")
    await two.give(2, entries=entries(2, *"abcde"))
    installed = asyncio.ensure_future(_send_snapshot(c, two, 2, 3, 2))
    await c.sleep(3)
    await two.send_append(2, 5, 2, commit=5)
    c.note("the base is 3, and a heartbeat commits five entries")
    await installed
    await until_applied(c, 1, 5, "A snapshot never lowers the commit index.")

"""Lab 3, part A: a follower whose log differs from its leader's."""

from __future__ import annotations

from typing import Any

from conclave import Cluster, Method, Seat, backlogs, sit, test

from ._retries import _give, _offer, _until_follower_applies
from .words import (APPEND_2, APPEND_3, BACKTRACK, CALM, CONFLICT, KEEN,
                    MATCHING, REPLY, check_applied_are, entries, until_applied)


@test("Only the current leader's requests restart the election timer", part="A",
      points=1, peers=[2, 3], config=KEEN, worlds=("sim",),
      rule="Raft paper, Figure 2, Rules for Servers, Followers 2",
      about=("silence", "stands"))
async def heard_by_its_term(c):
    """For ten election timeouts, node 2's heartbeats do not match node 1's log.
    Node 1 must still not start an election. Then only node 3 sends heartbeats,
    in an older term, and node 1 must start an election."""
    two, three = await sit(c, 2, 3)

    async def campaigns(seat: Any, term: int, index: int) -> int:
        """While a seat sends heartbeats."""
        prev_term = 0 if index == 0 else term
        await seat.append(term, index, prev_term)
        before = len(c.frames)
        for _ in range(10 * c.config["election_max_ms"]
                       // c.config["heartbeat_ms"]):
            await c.sleep(c.config["heartbeat_ms"])
            await seat.send_append(term, index, prev_term)
        return sum(one.type == "REQUEST" and one.method == Method.REQUEST_VOTE
                   and one.frm == 1 for one in c.frames[before:])

    count = await campaigns(two, 1000, 99)
    c.check(count == 0, expected="node 1 starts no election while it receives "
                                 "heartbeats from node 2, the leader of its "
                                 "term",
            observed=f"node 1 sent {count} RequestVote calls", node=1,
            hint="Call election_heard_leader for every AppendEntries of the "
                 "current term, even if you reject it.")
    count = await campaigns(three, 999, 0)
    c.check(count > 0, expected="node 1 starts an election, because node 3's "
                                "heartbeats are from an older term",
            observed="node 1 started no election", node=1,
            hint="Do not call election_heard_leader for a request of an older "
                 "term.")


@test("A heartbeat is rejected if the logs do not match",
      part="A", points=1, peers=[2, 3], config=CALM, logs={1: [1, 1]},
      needs="stores_entries", rule=APPEND_2, safety=True)
async def heartbeat_checked(c):
    """A follower has two entries. The leader's heartbeats assume that the
    follower has up to five committed entries. The leader's entry 2 differs
    from the follower's entry 2."""
    two, _ = await sit(c, 2, 3)
    for prev, term, why in ((5, 2, "node 1's log ends at index 2"),
                            (2, 2, "node 1's entry 2 has term 1"),
                            (3, 2, "node 1's log ends at index 2")):
        msg = await _offer(two, 2, prev, term, commit=5)
        c.check(not msg["success"],
                expected=f"the heartbeat with prev_log_index {prev} is "
                         f"rejected, because {why}",
                observed=f"success, match_index {msg['match_index']}",
                hint="Check prev_log_index and prev_log_term for a heartbeat "
                     "too. A heartbeat is an ordinary AppendEntries without "
                     "entries.")
        with c.aside():
            c.check(msg["term"] == 2, expected="a rejection with term 2",
                    observed=f"the rejection has term {msg['term']}")
        check_applied_are(c, 1, [], rule=APPEND_2, hint="Do not update "
                                                        "commit_index from a "
                                                        "request that you "
                                                        "reject. "
                                                        "leader_commit "
                                                        "applies only to a "
                                                        "log that matches "
                                                        "the leader's log.")
    await _give(two, 2, 1, 1, entries(2, "b"), commit=2)
    await _until_follower_applies(two, 2, 2)
    check_applied_are(c, 1, [(1, b"")] + entries(2, "b"), rule=APPEND_2)


@test("Entries are rejected if the previous entry does not match",
      part="A", points=1,
      peers=[2, 3], config=CALM, logs={1: [1, 1, 1]}, needs="stores_entries",
      rule=APPEND_2, safety=True, explains=("log-matching", "match-true"))
async def prev_compared(c):
    """Leaders of different terms send entries after an index that is missing or
    has a different term. Matching entries must remain, but the node may remove
    a conflicting entry and the entries after it. Index 0 always matches."""
    two, three = await sit(c, 2, 3)
    for now, prev, term, kept, why in (
            (2, 4, 1, 3, "node 1 has no entry 4"),
            (3, 9, 2, 3, "node 1 has no entry 9"),
            (4, 3, 2, 2, "node 1's entry 3 has term 1"),
            (5, 1, 2, 0, "node 1's entry 1 has term 1")):
        msg = await _offer(two, now, prev, term, entries(now, "x", "y"))
        with c.aside(unless=msg["success"]):
            c.check(not msg["success"] and msg["term"] == now,
                    expected=f"a rejection with term {now}, because {why}",
                    observed="the reply was "
                             f"'{'success' if msg['success'] else 'refused'}' "
                             f"with term {msg['term']}",
                    hint="Compare the term of the entry at prev_log_index "
                         "with prev_log_term. Reject the request if the terms "
                         "differ or if the entry does not exist."
                         if msg["success"] else None)
        c.check(await two.has(now, kept, min(kept, 1)),
                expected=f"entries up to index {kept} are unchanged",
                observed="the rejected request changed those "
                         "entries", rule=MATCHING,
                violates="match-true")
    await _give(two, 7, 0, 0, entries(7, "z"))
    c.check(await two.has(7, 1, 7) and not await three.has(8, 2, 1),
            expected="the log has only one entry, of term 7, because entries "
                     "after a conflict are deleted",
            observed="the log has different entries", rule=APPEND_3,
            hint=CONFLICT)


@test("A conflicting entry and all later entries are replaced",
      part="A", points=1, peers=[2, 3], config=CALM, logs={1: [1, 1, 1, 1]},
      needs="stores_entries", rule=APPEND_3, safety=True,
      explains=("log-matching", "match-true"))
async def conflict_replaced(c):
    """The follower has four entries of term 1. The leader of term 2 sends two
    new entries that follow entry 1."""
    two, _ = await sit(c, 2, 3)
    await _give(two, 2, 1, 1, entries(2, "b", "c"))
    for index, term, there in ((2, 2, True), (3, 2, True), (4, 1, False)):
        has = await two.has(2, index, term)
        c.check(has == there,
                expected=f"entry {index} of term {term} is "
                         + ("there" if there else "gone"),
                observed="the log contains it" if has else "the log does not "
                                                           "contain it",
                hint=CONFLICT, violates="match-true" if there else "")
    await _offer(two, 2, 3, 2, commit=3)
    await _until_follower_applies(two, 2, 3)
    check_applied_are(c, 1, [(1, b"")] + entries(2, "b", "c"))


@test("A late or duplicate request does not truncate the log", part="A",
      points=2, peers=[2, 3], config=CALM, logs={1: [1]},
      needs="stores_entries", rule=APPEND_3, safety=True,
      explains=("match-kept", "match-true"))
async def late_requests(c):
    """Five entries are acknowledged. Then earlier requests from the same leader
    arrive again, with fewer entries or none. Finally the leader commits all
    five."""
    two, _ = await sit(c, 2, 3)
    log = [(1, b"")] + entries(2, "b", "c", "d", "e")
    await _give(two, 2, 1, 1, log[1:])
    for prev, count in ((1, 1), (0, 2), (2, 0), (0, 0), (1, 3), (2, 2)):
        msg = await _offer(two, 2, prev, log[prev - 1][0] if prev else 0,
                           log[prev:prev + count])
        with c.aside():
            c.check(msg["success"] and prev + count <= msg["match_index"] <= 5,
                    expected="success, because the log already contains "
                             f"entries {prev + 1} to {prev + count}",
                    observed=f"match_index {msg['match_index']}" if msg["success"]
                    else "refused")
        c.check(await two.has(2, 5, 2),
                expected="the log still has all five acknowledged entries",
                observed="entry 5 was gone after a late request for entries "
                         f"{prev + 1} to {prev + count}",
                hint="Truncate the log only at an entry that conflicts with "
                     "the leader's entry at the same index, not after the last "
                     "entry of every request.",
                violates="match-true")
    await _offer(two, 2, 5, 2, commit=5)
    await _until_follower_applies(two, 2, 5)
    check_applied_are(c, 1, log)


async def _hint_among_many_terms(c: Cluster, two: Seat) -> None:
    """The new log has two entries of each of 200 terms."""
    log = [(term, b"%d" % place) for term in range(20, 220) for place in range(2)]
    for turn, count in enumerate(backlogs(c.rng, 200)):
        now = 220 + 2 * turn
        await two.give(now, 0, 0, log)  # A rejection may have removed entries.
        prev, term = 2 * count, log[2 * count - 1][0]
        msg = await two.append(now + 1, prev, now + 1)
        found = msg["conflict_index"], msg["conflict_term"]
        c.check(not msg["success"] and found == (prev - 1, term),
                expected=f"for prev_log_index {prev}, a rejection with "
                         f"conflict_index {prev - 1} and conflict_term {term}",
                observed="success" if msg["success"] else
                f"conflict_index {found[0]}, conflict_term {found[1]}",
                hint="A log can have entries of any number of terms.")


@test("A rejection carries conflict_term and conflict_index",
      part="B", points=1, peers=[2, 3],
      config=CALM, logs={1: [1, 1, 2, 2, 2, 4]}, needs="stores_entries",
      rule=REPLY)
async def conflict_hints(c):
    """The follower's entries have the terms 1 1 2 2 2 4. Leaders of different
    terms send requests that do not match this log. Then the log has entries of
    200 terms."""
    two, _ = await sit(c, 2, 3)
    for now, (prev, term, index, conflict) in enumerate((
            (9, 5, 7, 0), (7, 4, 7, 0), (6, 5, 6, 4), (5, 3, 3, 2),
            (4, 1, 3, 2), (3, 3, 3, 2), (2, 3, 1, 1), (1, 3, 1, 1)), 5):
        msg = await two.append(now, prev, term)
        c.check(not msg["success"] and msg["conflict_index"] == index
                and msg["conflict_term"] == conflict,
                expected=f"for prev_log_index {prev} and prev_log_term {term}, "
                         f"a rejection with conflict_index {index} and "
                         f"conflict_term {conflict}",
                observed="success" if msg["success"] else
                f"conflict_index {msg['conflict_index']}, conflict_term "
                f"{msg['conflict_term']}",
                hint="Set conflict_term to the term of your entry at "
                     "prev_log_index, and conflict_index to your first index "
                     "of that term. If your log is too short, send term 0 and "
                     "your last index + 1."
                     if not msg["success"] else None)
    await _hint_among_many_terms(c, two)


@test("The log follows the latest of several alternating leaders", part="A",
      points=1, peers=[2, 3], config=CALM, logs={1: [1, 1, 2]},
      needs="stores_entries", rule=MATCHING)
async def leaders_alternate(c):
    """Two leaders with different logs alternate three times. Each overwrites
    the other's entries, and only their common entries are committed."""
    two, three = await sit(c, 2, 3)
    for term in range(3, 9):
        seat = two if term % 2 else three
        fresh = entries(term, *(f"{term}-{one}" for one in range(term % 4)))
        await seat.give(term, 1, 1, entries(2, "b") + fresh, commit=1)
        last = 2 + len(fresh)
        c.check(await seat.has(term, last, term if fresh else 2),
                expected=f"the log ends with entry {last} of term "
                         f"{term if fresh else 2}",
                observed="node 1 rejected a heartbeat with that entry as "
                         "prev_log_index",
                rule=BACKTRACK, violates="match-true")
    await three.give(9, 2, 2, entries(9, "z"), commit=3)
    await until_applied(c, 1, 3)
    check_applied_are(c, 1, [(1, b"")] + entries(2, "b") + entries(9, "z"),
                      rule=APPEND_2)

"""Lab 2, part B: elections after the whole log has been compacted."""

from __future__ import annotations

from .causes import test
from .voter import LOG
from .words import LOG_CHECK, PATIENT, SOON_S, check_vote, sit, term_of

HINT = ("store_entry returns nothing for a compacted entry. Use "
        "store_term_at(store_last_index()).")


@test("Elections use the last index and term of a compacted log", part="B",
      points=1, peers=[2, 3], config=PATIENT, logs={1: LOG}, worlds=("sim",),
      needs=("logs_behind_refused", "stands"),
      rule=LOG_CHECK)
async def compacted_log(c):
    """The test moves the base of the log to its last entry, as a snapshot does
    in lab 4. The node then answers candidates, and starts an election."""
    two, three = await sit(c, 2, 3)
    await c.cmd(1, "COMPACT")
    c.note("node 1's log is compacted up to its last entry, entry 3 of term 2")
    for term, index, last_term, granted in (
            (100, 9, 1, False), (200, 2, 2, False), (300, 0, 0, False),
            (400, 3, 2, True), (500, 1, 3, True)):
        answer = await two.ask_vote(term, index, last_term)
        check_vote(c, answer, granted, term,
                   "the voter's last entry is index 3, term 2, and the "
                   f"candidate's last entry is index {index}, term "
                   f"{last_term}", LOG_CHECK, HINT)
    request = await three.asked_for_vote(SOON_S)
    while term_of(request) <= 500:
        request = await three.asked_for_vote(SOON_S)
    said = request.msg["last_log_index"], request.msg["last_log_term"]
    c.check(said == (3, 2), node=1, hint=HINT,
            rule="Raft paper, Figure 2, RequestVote RPC, Arguments",
            expected="RequestVote has last_log_index 3 and last_log_term 2",
            observed="last_log_index {} and last_log_term {}".format(*said))

"""Finds the wrong vote behind a violated rule.

A later lab's test often notices a voter's bug only when the elected leader
lacks an entry. The voter may also have lost that entry, which is another bug,
so its own log must show that the vote was wrong.
"""

from __future__ import annotations


from .failed_run import Call, FailedRun
from .frames import Method
from .history import Event

VOTING_LAB = "2-election"
# The rules that only a vote can violate.
VOTE_RULES = ("vote-once", "grant-term", "vote-granted")
_LOG_RULES = ("leader-completeness", "log-check")


def vote_for_stale_log(run: FailedRun) -> Event | None:
    """The culprit's last vote, if its own log was more up to date. It has the
    time of the decision, because the reply first waits for a sync."""
    voter = run.culprit
    if run.rule not in _LOG_RULES or voter is None or voter not in run.reports:
        return None
    votes = [call for call in run.calls_of(Method.REQUEST_VOTE)
             if call.request.to == voter and call.request.delivered_us
             and call.result.get("granted")]
    if not votes or _has_other_leader_since(run, votes[-1]):
        return None
    vote = votes[-1]
    term = vote.args["term"]
    # The candidate can have added only entries that it claimed, or new ones.
    own = max(((entries.term, entries.last)
               for entries in run.reports[voter].log if entries.term < term),
              default=(0, 0))
    claimed = vote.args["last_log_term"], vote.args["last_log_index"]
    if own <= claimed:
        return None
    return Event(
        vote.request.delivered_us[0], voter,
        f"node {voter}, whose log ends at {own[1]}:t{own[0]}, votes for node "
        f"{vote.request.frm}, whose log ends at {claimed[1]}:t{claimed[0]}",
        vote.frames)


def _has_other_leader_since(run: FailedRun, vote: Call) -> bool:
    """Whether the voter may have got its entries after the vote."""
    for call in run.calls_of(Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT):
        request = call.request
        is_from_candidate = request.frm == vote.request.frm and \
            call.args["term"] == vote.args["term"]
        if request.to == vote.request.to and request.delivered_us and \
                request.delivered_us[-1] >= vote.request.delivered_us[0] and \
                call.args["term"] >= vote.args["term"] and \
                not is_from_candidate:
            return True
    return False

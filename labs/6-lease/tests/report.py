"""Failure reports: the times on which promises and leases depend."""

from __future__ import annotations


from conclave import FailedRun, LabReport, Method, key_history


def columns(run: FailedRun) -> dict[str, dict[int, str]]:
    """Times are the test's, whatever the rate of a node's own clock."""
    def ago(time_us: int) -> str:
        return f"{(run.end_us - time_us) // 1000} ms ago"

    heard: dict[int, int] = {}
    answered: dict[int, dict[int, int]] = {}  # leader -> peer -> sent when
    for call in run.calls_of(Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT):
        request, term = call.request, call.args["term"]
        arrivals = [at for at in request.delivered_us if at <= run.end_us]
        if arrivals and call.result.get("term", term) == term:
            heard[request.to] = max(heard.get(request.to, 0), *arrivals)
        leader = run.reports.get(request.frm)
        if call.result.get("term") == term and not call.fate() and leader \
                and (leader.role, leader.term) == ("leader", term):
            answered.setdefault(request.frm, {})[request.to] = request.time_us
    cells = {node: f"heard a leader {ago(at)}" for node, at in heard.items()
             if node not in run.scripted}
    voters = [node for node, member in run.members.items() if not member.spare]
    needed = len(voters) // 2
    for node, peers in answered.items():
        times: list[int] = sorted(
            (sent_us for peer, sent_us in peers.items() if peer in voters),
            reverse=True)
        if 0 < needed <= len(times):
            cells[node] = f"majority acked, sent {ago(times[needed - 1])}"
    return {"promise or lease": cells}


REPORT = LabReport(
    lambda run: None if run.scripted else key_history(run), columns=columns)

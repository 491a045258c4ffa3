"""Lab 1, part B: the pauses between attempts, compared with their bounds."""

from __future__ import annotations


from conclave import TOLERANCE_MS, Cluster

from .words import LONG_MS, REFUSED, Seat, begin_all, fields

BOUNDS_MS = (10, 20, 40, 80, 160, 320, 500, 500)
CALLS = 40
SLACK_MS = TOLERANCE_MS + 5  # frames take time too
CHANCE = 1e-10  # that uniform pauses miss one end of their range


async def check_every_bound(c: Cluster, seat: Seat) -> None:
    """Refuses many concurrent calls. The pauses that share a bound must come
    close to 0 and to that bound, and must not exceed it."""
    await begin_all(c, 1, [("RPC.CALL", 2, "echo", f"call {number}", "ATTEMPT",
                            LONG_MS) for number in range(CALLS)])
    times_ms: dict[bytes, list[float]] = {}
    for _ in range(CALLS * (len(BOUNDS_MS) + 1)):
        request = await seat.asked()
        attempts = times_ms.setdefault(fields(c, request)["body"], [])
        attempts.append(c.now_ms())
        if len(attempts) <= len(BOUNDS_MS):
            await seat.answer(request, outcome=REFUSED, text="busy")
        else:
            await seat.answer(request, body=b"")
    pauses_ms: dict[int, list[float]] = {}
    for attempts in times_ms.values():
        for bound_ms, start, end in zip(BOUNDS_MS, attempts, attempts[1:]):
            pauses_ms.setdefault(bound_ms, []).append(end - start)
    for number, (bound_ms, pauses) in enumerate(pauses_ms.items(), 1):
        reach_ms = bound_ms * CHANCE ** (1 / len(pauses))
        c.check(min(pauses) <= bound_ms - reach_ms + SLACK_MS
                and int(reach_ms) <= max(pauses) <= bound_ms + SLACK_MS,
                expected=f"in {CALLS} concurrent calls, the pauses after "
                         f"attempt {number} range from 0 to {bound_ms} ms",
                observed=f"they range from {min(pauses):.1f} to "
                         f"{max(pauses):.1f} ms",
                hint="Each call has its own bound, which starts at "
                     "RETRY_BASE_MS and doubles after every pause, up to "
                     "exactly RETRY_CAP_MS.")

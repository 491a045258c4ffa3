"""Lab 1, the warm-up: order of steps, never their speed.

What the pieces of work do is drawn from the seed: nobody knows the answers
beforehand.
"""

from __future__ import annotations

from typing import Any, List, Sequence

from conclave import test

from .words import WARMUP, check_steps, steps_of

MAX_FAN_OUT = 64
FAILURES = {-2: "RPC_UNREACHABLE", -5: "RPC_REFUSED", -6: "RPC_FAILED"}
NAMES = {0: "OK", **FAILURES}


def some_failure(c: Any) -> int:
    return c.rng.choice(sorted(FAILURES))


def mixed(c: Any, count: int) -> List[int]:
    """0 to count - 1, not in the order of a loop."""
    order = list(range(count))
    while order == sorted(order):
        c.rng.shuffle(order)
    return order


def words(numbers: Sequence[int]) -> str:
    """As commands take them: "0,-6,0"."""
    return ",".join(map(str, numbers))


@test("await_all starts everything at once and waits for all of it",
      part="warmup", points=2, nodes=1, rule=f"{WARMUP}, await_all",
      hint="co_spawn_under starts each piece; count down as they end. On a "
           "cancel, fire the pieces' token and still wait until all have "
           "ended: they use your stack.")
async def warmup_all(c):
    """Pieces that can only end in another order than they began; then the
    caller is cancelled while two of them still run."""
    count = c.rng.randint(4, 7)
    order = mixed(c, count)
    outcomes = [c.rng.choice(sorted(NAMES)) for _ in order]
    outcomes[order[0]], outcomes[order[1]] = 0, some_failure(c)
    reply = await c.cmd(1, "WARMUP.ALL", words(outcomes), words(order))
    check_steps(c, reply, lambda steps: (
        steps[0] == "OK"
        and set(steps[1:count + 1]) == {f"start {i}" for i in order}
        and steps[count + 1:] == [
            *(f"end {i}" for i in order), "returned",
            *(f"outcome {i}: {NAMES[one]}" for i, one in enumerate(outcomes))]),
        f"all {count} start, end as {words(order)}, and each outcome is in its "
        "place")

    first, second, *left = mixed(c, 4)
    outcomes = [0] * 4
    outcomes[first] = some_failure(c)
    reply = await c.cmd(1, "WARMUP.ALL", words(outcomes),
                        words([first, second]), 2)
    check_steps(c, reply, lambda steps: (
        steps[0] == "RPC_CANCELLED"
        and steps[5:7] == [f"end {first}", f"end {second}"]
        and set(steps[7:9]) == {f"cancelled {i}" for i in left}
        and steps[9] == "returned"
        and {f"outcome {left[0]}: RPC_CANCELLED",
             f"outcome {first}: {NAMES[outcomes[first]]}"} <= set(steps)),
        f"cancelled after {first} and {second} have ended: the others are "
        "cancelled too and have ended when it returns RPC_CANCELLED")


@test("await_race stops when the first has won", part="warmup", points=2,
      nodes=1, rule=f"{WARMUP}, await_race",
      hint="A failed piece does not win. When one has won, cancel the rest "
           "and wait until they have ended.")
async def warmup_race(c):
    """The first piece to end fails, the second wins, two others hang; then they
    end well, too; then piece 0 wins as the last to end; then a race of as many
    as there may be, that everybody loses."""
    loser, winner, *left = mixed(c, 4)
    outcomes = [0] * 4
    outcomes[loser] = some_failure(c)
    reply = await c.cmd(1, "WARMUP.RACE", words(outcomes),
                        words([loser, winner]))
    check_steps(c, reply, lambda steps: (
        steps[0] == str(winner)
        and steps[5:7] == [f"end {loser}", f"end {winner}"]
        and set(steps[7:9]) == {f"cancelled {i}" for i in left}
        and steps[9] == "returned"),
        f"piece {winner} wins, {left[0]} and {left[1]} are cancelled and have "
        f"ended, then it returns {winner}")

    low, winner, high = sorted([winner, *left])
    reply = await c.cmd(1, "WARMUP.RACE", words(outcomes),
                        words([loser, winner, high, low]))
    check_steps(c, reply, lambda steps: (
        steps[0] == str(winner) and steps[9] == "returned"),
        f"{winner}, {high} and {low} all return OK, {winner} first: it wins")

    reply = await c.cmd(1, "WARMUP.RACE", words([0, some_failure(c)]), "1,0")
    check_steps(c, reply, lambda steps: steps[0] == "0",
                "piece 1 fails, then piece 0 returns OK: it wins")

    order = mixed(c, MAX_FAN_OUT)
    outcomes = [some_failure(c) for _ in order]
    steps = steps_of(await c.cmd(1, "WARMUP.RACE", words(outcomes),
                                 words(order)))
    c.check(steps[0] == "RPC_FAILED" and steps[1 + len(order):]
            == [*(f"end {i}" for i in order), "returned"],
            expected=f"all {len(order)} pieces fail, so it returns RPC_FAILED "
                     "when the last has ended",
            observed=f"{steps[0]}; {len(steps) - 1} steps, the last of them: "
                     f"{steps[-1]}")


@test("await_ticks keeps time, even behind a late tick", part="warmup",
      points=2, nodes=1, rule=f"{WARMUP}, await_ticks",
      hint="Tick k is due at start + k * period_ms. Sleep until then, not for "
           "a period.")
async def warmup_ticks(c):
    """One tick takes two and a half periods itself: the next two are overdue and
    must come at once, the third on time. Then the caller is cancelled in a
    tick."""
    count = c.rng.randint(5, 9)
    slow = c.rng.randint(2, count - 3)
    reply = await c.cmd(1, "WARMUP.TICKS", 40, count, slow, -1)
    check_steps(c, reply, lambda steps: (
        steps == ["OK", *(f"tick {k}" for k in range(1, count + 1)),
                  "returned"]),
        f"ticks 1 to {count}, none too early, none late because tick {slow} "
        "was")

    last = c.rng.randint(2, 5)
    reply = await c.cmd(1, "WARMUP.TICKS", 10, last + 3, -1, last)
    check_steps(c, reply, lambda steps: (
        steps == ["RPC_CANCELLED", *(f"tick {k}" for k in range(1, last + 1)),
                  "returned"]),
        f"cancelled in tick {last}: no tick {last + 1}, and it returns "
        "RPC_CANCELLED")


@test("await_retry pauses twice as long each time, up to the cap",
      part="warmup", points=2, nodes=1, rule=f"{WARMUP}, await_retry",
      hint="Pauses: base, 2 * base, ... never above the cap, and none behind "
           "the last attempt.")
async def warmup_retry(c):
    """Work that fails a few times; work that never succeeds, with a first
    pause that is above the cap already; a caller that is cancelled; and work
    that succeeds in the last of forty attempts."""
    fails = c.rng.randint(3, 6)
    outcomes = [some_failure(c) for _ in range(fails)]
    reply = await c.cmd(1, "WARMUP.RETRY", 9, 30, 70, words([*outcomes, 0]), -1)
    check_steps(c, reply, lambda steps: (
        steps == ["OK", *(f"attempt {k}" for k in range(fails + 1)),
                  "returned"]),
        f"attempts 0 to {fails}, the last succeeds; pauses of 30, 60, 70, 70 "
        "... ms")

    most = c.rng.randint(2, 4)
    outcomes = c.rng.sample(sorted(FAILURES), 2)  # the last is unlike the first
    outcomes[1:1] = [some_failure(c) for _ in range(most - 2)]
    reply = await c.cmd(1, "WARMUP.RETRY", most, 60, 20, words([*outcomes, 0]),
                        -1)
    check_steps(c, reply, lambda steps: (
        steps == [NAMES[outcomes[-1]], *(f"attempt {k}" for k in range(most)),
                  "returned"]),
        f"{most} attempts and no more, pauses of 20 ms for a base of 60 and a "
        f"cap of 20; the last one's outcome, {NAMES[outcomes[-1]]}")

    last = c.rng.randint(1, 3)
    outcomes = [some_failure(c) for _ in range(last + 2)]
    reply = await c.cmd(1, "WARMUP.RETRY", last + 4, 5, 100,
                        words([*outcomes, 0]), last)
    check_steps(c, reply, lambda steps: (
        steps == ["RPC_CANCELLED", *(f"attempt {k}" for k in range(last + 1)),
                  "returned"]),
        f"cancelled in attempt {last}: no attempt {last + 1}, and it returns "
        "RPC_CANCELLED")

    reply = await c.cmd(1, "WARMUP.RETRY", 40, 8, 16,
                        words([some_failure(c)] * 39 + [0]), -1)
    wrong = [step for step in steps_of(reply) if step.startswith("too")]
    c.check(steps_of(reply)[0] == "OK" and not wrong,
            expected="OK by the last of 40 attempts; pauses of 8, 16, 16 ... "
                     "ms to the end, though 32 bits hold no 39 doublings",
            observed="; ".join([steps_of(reply)[0], *wrong]))


@test("A future is worked out beside its owner", part="warmup", points=2,
      nodes=1, rule=f"{WARMUP}, struct future",
      hint="future_start spawns the work and returns; its end sets an event "
           "that any number may wait for.")
async def warmup_future(c):
    """The owner goes on, gives up waiting once while the work goes on, and a
    neighbour waits for the same future."""
    before = ["OK", "owner goes on", "work 0 begins",
              "owner in a hurry: RPC_TIMEOUT", "work may end", "work ends"]
    for outcome in some_failure(c), 0:
        name = NAMES[outcome]
        steps = steps_of(await c.cmd(1, "WARMUP.FUTURE", outcome))
        c.check(steps[:6] == before and sorted(steps[6:]) == [
            f"neighbour: {name}", f"owner again: {name}", f"owner: {name}"],
            expected="the owner goes on, a wait of its own ends early, the "
                     f"work ends once with {name}, and all who ask get it",
            observed="; ".join(steps))

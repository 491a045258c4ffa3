"""The optional experiment: how long a cluster is without a leader.

The setting is the simulated wide-area network in chapter 9 of Ongaro's thesis.
The test plays the old leader, which sends a heartbeat and then falls silent.
"""

from __future__ import annotations

import os
import re
from typing import Sequence

from conclave import (PERCENTS, Cluster, Curve, Failure, Measurement, Method,
                      percentiles, recorded, test)

_OLD_LEADER = 5
_TRIALS = 180
# Each setting ends early at these limits, if its elections take long.
_MAX_MS, _MAX_FRAMES = 140_000, 12_000
_THESIS_RANGE = 300, 600
# Below this, a call would time out before a round trip has ended.
_LEAST_MS, _MOST_MS = 170, 5000
_SHOWN = 10, 50, 90, 99
# The times at those percentiles, read from the plots in the thesis.
_PUBLISHED = {"1 node down": (379, 423, 563, 1007),
              "2 nodes down": (387, 469, 1074, 1933)}


def _chosen_range() -> tuple[int, int] | None:
    """Returns None for a bad value, which must not disturb other tests."""
    text = os.environ.get("TIMEOUTS", "").strip()
    found = re.fullmatch(r"(\d{1,5}) *[-–] *(\d{1,5})(?: *ms)?", text)
    if found and _LEAST_MS <= int(found[1]) < int(found[2]) <= _MOST_MS:
        return int(found[1]), int(found[2])
    return None if text else _THESIS_RANGE


def _config(low_ms: int, high_ms: int) -> dict[str, int]:
    heartbeat_ms = low_ms // 2  # the most that a node accepts
    return {"election_min_ms": low_ms, "election_max_ms": high_ms,
            "heartbeat_ms": heartbeat_ms, "rpc_timeout_ms": heartbeat_ms - 1,
            "store_sync_ms": 0}


async def _downtimes(c: Cluster) -> dict[str, list[float]]:
    """Returns the times without a leader, for each setting of _PUBLISHED."""
    old_leader = await c.peer(_OLD_LEADER)
    await c.start()
    streams = {node: await old_leader.dial(node) for node in c.nodes}
    for node in c.nodes:
        await c.disk.set(node, sync_us=1, op_us=1)
        for other in sorted(c.nodes.keys() - {node}):
            await c.link(node, other, delay_ms=30, jitter_ms=10)
    term = 0
    times: dict[str, list[float]] = {}
    for setting in _PUBLISHED:
        if times:
            del streams[4]
            await c.kill(4)
        times[setting] = []
        end_ms, end_frames = c.now_ms() + _MAX_MS, len(c.frames) + _MAX_FRAMES
        while len(times[setting]) < _TRIALS:
            term += _MAX_FRAMES  # No node can have reached this term.
            for stream in streams.values():
                await stream.request(
                    Method.APPEND_ENTRIES, call_id=term, term=term,
                    leader=_OLD_LEADER, prev_log_index=0, prev_log_term=0,
                    leader_commit=0, entries=[])
            downtime_ms = await _until_led(c, term, end_ms, end_frames)
            if downtime_ms is None:
                break
            times[setting].append(downtime_ms)
    return times


async def _until_led(c: Cluster, term: int, end_ms: float, end_frames: int
                     ) -> float | None:
    """Returns the time until the first heartbeat of a later term."""
    start_ms = c.now_ms()
    while c.now_ms() < end_ms and len(c.frames) < end_frames:
        seen = len(c.frames)
        await c.sleep(c.config["heartbeat_ms"])
        for frame in c.frames[seen:]:
            if frame.method == Method.APPEND_ENTRIES and \
                    frame.type == "REQUEST" and frame.msg and \
                    frame.msg["term"] > term:
                return frame.time_us / 1000 - start_ms
    return None


def _row(label: str, times: Sequence[float]) -> str:
    cells = "".join(f"{ms:>8,.0f}" for ms in times)
    return f"  {label:<30}{cells or '  no leader was elected'}"


def _shown(times: Sequence[float]) -> list[float]:
    return [ms for ms, percent in zip(times, PERCENTS) if percent in _SHOWN]


@test("The time without a leader on a wide-area network", part="C", points=0,
      graded=False, nodes=5, peers=[_OLD_LEADER], start=False,
      config=_config(*(_chosen_range() or _THESIS_RANGE)),
      rule="labs/2-election/README.md, Task 8")
async def time_without_leader(c: Cluster) -> Measurement:
    """The leader of five nodes fails again and again. A message takes 30 to
    40 ms. In the second half, another node is down as well."""
    chosen = _chosen_range()
    if chosen is None:
        raise Failure(
            "TIMEOUTS is a range such as 300-400: two rising numbers of "
            f"milliseconds from {_LEAST_MS} to {_MOST_MS}",
            f"TIMEOUTS is '{os.environ['TIMEOUTS']}'; your code was not run")
    times = await _downtimes(c)
    c.check(all(times.values()) or chosen != _THESIS_RANGE,
            "a majority elects a leader after the old leader falls silent",
            "no node sent a heartbeat of a later term")
    own = "Your code, {}-{} ms".format(*chosen)
    other = "Reference, {}-{} ms".format(*_THESIS_RANGE)
    thesis = "Thesis, {}-{} ms".format(*_THESIS_RANGE)
    reference = recorded(__file__, c.spec.name)
    lines = [f"{'Time in ms at the percentile':<32}"
             + "".join(f"{percent:>8}" for percent in _SHOWN)]
    curves = []
    for setting, published in _PUBLISHED.items():
        curve = Curve(setting, percentiles(times[setting]), reference[setting],
                      list(zip(published, _SHOWN)))
        curves.append(curve)
        lines += [f"{setting} (your trials: {len(times[setting])})",
                  _row(own, _shown(curve.own)),
                  _row(other, _shown(curve.reference)),
                  _row(thesis, published)]
    result = "no leader was elected"
    if curves[0].own:
        median_ms = curves[0].own[PERCENTS.index(50)]
        result = f"a new leader takes {median_ms:,.0f} ms at the median"
    return Measurement(
        f"with 1 node down, {result}", lines,
        "Time since the old leader's last heartbeat (ms)",
        "Trials with a new leader (%)", curves,
        series={curve.setting: curve.own for curve in curves},
        own_label=own, reference_label=other, published_label=thesis)

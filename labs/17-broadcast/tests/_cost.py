"""The two budgets of a room."""

from __future__ import annotations

from typing import Counter

from conclave import Cluster, Frame

from ._model import LIMIT_S, Model, start_model
from ._scenarios import README

_MEASURED_POSTS, _OLD_POSTS, _MAX_GROWTH = 30, 300, 2
_POST_BYTES, _BURST_POSTS = 16, 50
_IDLE_S, _MAX_IDLE_FRAMES = 5, 100
_RULE = f"{README}, Cost"


def _calls_since(c: Cluster, start: int) -> list[Frame]:
    """The requests and replies from this position in the record on. Lab 1's
    keepalives do not count."""
    return [
        frame
        for frame in c.frames[start:]
        if frame.type in ("REQUEST", "REPLY")
    ]


async def _bytes_per_post(c: Cluster, model: Model, room: str) -> float:
    c.note(
        f"the nodes take turns to post {_MEASURED_POSTS} texts, and the test "
        "counts the bytes that they send"
    )
    start = len(c.frames)
    with c.story.quiet():
        for count in range(_MEASURED_POSTS):
            await model.post(c.ids[count % len(c.ids)], room, _POST_BYTES)
            await model.sleep(100)
    await model.catch_up()
    return (
        sum(frame.size for frame in _calls_since(c, start)) / _MEASURED_POSTS
    )


async def _check_idle(c: Cluster, model: Model) -> None:
    await model.sleep(LIMIT_S * 1000)
    start = len(c.frames)
    await model.sleep(_IDLE_S * 1000)
    counts = Counter[int](frame.frm for frame in _calls_since(c, start))
    for node, count in counts.items():
        c.check(
            count <= _IDLE_S * _MAX_IDLE_FRAMES,
            rule=_RULE,
            node=node,
            expected=f"an idle node sends at most {_MAX_IDLE_FRAMES} requests "
            "and replies per second",
            observed=f"node {node} sent {count / _IDLE_S:,.0f} per second",
            hint="Check how often you poll, and whether an acknowledgement "
            "causes another one.",
        )


async def check_cost(c: Cluster, room: str) -> str:
    """A post costs the same after a long history, and an idle group is
    quiet."""
    model = await start_model(c)
    early = await _bytes_per_post(c, model, room)
    c.note(f"the nodes post {_OLD_POSTS} more texts")
    with c.story.quiet():
        for burst in range(_OLD_POSTS // _BURST_POSTS):
            await model.post_many(
                c.ids[burst % len(c.ids)], room, _BURST_POSTS, _POST_BYTES
            )
            await model.sleep(500)
    await model.catch_up()
    await _check_idle(c, model)
    late = await _bytes_per_post(c, model, room)
    figures = f"{early:,.0f} bytes at first, and {late:,.0f} bytes later"
    c.check(
        late <= _MAX_GROWTH * early,
        rule=_RULE,
        expected=f"after {_OLD_POSTS} more posts, a post costs at most "
        "twice as much",
        observed=f"it costs {figures}",
        hint="Check which part of your messages grows with the history.",
    )
    return f"a post costs {figures}"

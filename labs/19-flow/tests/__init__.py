"""Streams and backpressure, an elective. Students design the messages, so the
tests check only each node's journal of calls and, in the simulator, its
traffic and memory."""

from conclave import Lab

from . import channels, credit, endings, links, rules

LAB = Lab(
    title="Lab 19: Streams and backpressure",
    hours="8-12",
    elective=True,
    parts={
        "A": "channels are bounded and fair",
        "B": "a producer stays one window ahead of its consumer",
        "C": "flows survive bad links",
        "D": "a flow ends cleanly, or fails",
    },
    rules=(
        rules.item_order,
        rules.within_window,
        rules.clean_end,
        rules.one_accept,
    ),
)

FILES = (channels, credit, links, endings)

"""Lab 3 in `make demo`: a replicated log of commands."""

from __future__ import annotations


from conclave.demo.lab import Column, LabDemo, Requirement


def _entry(data: bytes) -> list[tuple[str, str]]:
    return [(data.decode(errors="replace"), "")]


DEMO = LabDemo(
    what="a replicated log",
    sessions=False,
    load=(),
    config={"pre_vote": 0},  # The kit's PreVote would hide election bugs.
    reads={"LEDGER": ""},
    writes={"PROPOSE": "COMMAND"},
    entry=_entry,
    columns=[
        Column("term", width=5),
        Column("commit", needs=44),
        Column("applied", needs=54),
    ],
    requirements=[
        Requirement("replication/8a", "PROPOSED_OK", "propose|answer")
    ],
    formats={
        "PROPOSE": lambda reply: "applied at index {}, in term {}".format(
            *reply
        ),
        "LEDGER": lambda reply: f"commands applied: {reply[0]}",
    },
)

"""Lab 12, the hunt: what each part hunts, and what it gives."""

from conclave import Lab
from conclave.hunting.part import part

LAB = Lab(
    title="Lab 12: The hunt",
    hours="6-9",
    parts={"A": "elections, before lab 2", "B": "logs and disks, before lab 3",
           "C": "the store, before lab 5"},
    elective=True)


@part("Election tests catch 14 buggy nodes and pass all correct ones",
      part="A", points=14, node="election", before=2)
def election():
    """Votes, terms, candidates and timeouts."""


@part("Log and disk tests catch 14 buggy nodes and pass all correct ones",
      part="B", points=18, node="persistence", before=3)
def disks():
    """AppendEntries, commitment, and recovery after a power failure."""


@part("Store tests catch 14 buggy nodes and pass all correct ones",
      part="C", points=18, node="kv", before=5)
def store():
    """Commands, sessions, reads and key expiry."""

"""The items in the lists of a failure's Evidence (course/verdicts.py)."""

from typing import NamedTuple, Sequence


class FrameLine(NamedTuple):
    """A line in the list of the last frames."""

    text: str
    number: int = 0  # of the frame, if the line describes one
    is_cited: bool = False


class Exchanged(NamedTuple):
    """A message and its answer; see observed/exchanges.py."""

    text: str
    frames: Sequence[int] = ()
    content: str = ""  # equal for the same message at any time, to any node


class Stuck(NamedTuple):
    """A request that a node was still serving; see observed/waits.py."""

    node: int
    name: str
    what: str
    ms: int
    stack: str
    is_handler: bool


class Suspect(NamedTuple):
    path: str  # as the student would type it
    line: int
    function: str

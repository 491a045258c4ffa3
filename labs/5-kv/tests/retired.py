"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

from conclave import START, Cluster


def place_of(c: Cluster, node: int) -> int:
    """How far a node's state machine has come."""
    last = 0
    for act in c.log.acts(node):
        last = 0 if act.kind == START else max(last, act.index)
    return last

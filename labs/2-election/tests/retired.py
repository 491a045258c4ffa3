"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

from conclave import Cluster

from .words import SAFETY


def check_one_leader_a_term(c: Cluster) -> None:
    """No term has two senders of AppendEntries."""
    for term, nodes in sorted(c.leaders_by_term().items()):
        c.check(len(nodes) == 1, expected=f"one leader in term {term}",
                observed=f"nodes {sorted(nodes)} all sent AppendEntries of it",
                rule=SAFETY)

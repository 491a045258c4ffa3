"""The safety rules. The checks in _channel.py, _ends.py and _observer.py
enforce them."""

from conclave import Cluster, rule

_SOURCE = "labs/19-flow/README.md, Background"


@rule(source=_SOURCE, safety=True,
      hint="Check what happens to an item whose call is cancelled, and to one "
      "that arrives twice or early.")
def item_order(c: Cluster) -> None:
    """The items taken are the items sent: unchanged, once, in order and
    without gaps."""


@rule(source=_SOURCE, safety=True,
      hint="Check which events let a send proceed, and whether one of them "
      "can count twice.")
def within_window(c: Cluster) -> None:
    """A producer is never further ahead of its consumer than the window, or
    the capacity."""


@rule(source=_SOURCE, safety=True,
      hint="Check how a receive knows that the producer has closed, and that "
      "no item is missing.")
def clean_end(c: Cluster) -> None:
    """A receive returns CLOSED only after a close and after all items, and no
    send succeeds after the close."""


@rule(source=_SOURCE, safety=True,
      hint="Check how a node tells a new flow from one that it knows, or has "
      "forgotten.")
def one_accept(c: Cluster) -> None:
    """A flow is accepted at most once, and only by its peer."""

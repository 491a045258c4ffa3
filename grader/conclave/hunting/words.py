"""What students import for their hunts beside the language of tests.

    @hunt(peers=[2, 3], config=CALM)
    async def votes_once(c):
        ...
"""

from __future__ import annotations

from typing import Any, Callable

from ..common.resp import encode_command  # noqa: F401 - theirs, too
from ..course.spec import SIM, test
from ..language.cluster import Cluster
from ..observed.frames import Frame

_SMALL = {"segment_bytes": 16384}  # files that take little time to look at
# Nodes that never stand for election while a test talks to them.
CALM = {"heartbeat_ms": 50, "election_min_ms": 60000,
        "election_max_ms": 120000, "rpc_timeout_ms": 40, **_SMALL}
# A cluster that soon has a leader.
BRISK = {"heartbeat_ms": 40, "election_min_ms": 160, "election_max_ms": 320,
         "rpc_timeout_ms": 35, **_SMALL}
# A leader or candidate that waits for a second for a test's answers.
SLOW = {"heartbeat_ms": 1000, "election_min_ms": 2000,
        "election_max_ms": 4000, "rpc_timeout_ms": 990, **_SMALL}


def hunt(*function: Callable, **cluster: Any) -> Callable:
    """Marks an async function of one cluster as a hunt. What it says of the
    cluster is said as for a test (spec.test): nodes=, ids=, peers=, config=,
    logs=, clocks=, start=."""

    def mark(function: Callable) -> Any:
        function.__doc__ = function.__doc__ or function.__name__
        return test(function.__name__, points=1, worlds=(SIM,),
                    **cluster)(function)

    marked: Callable = mark(*function) if function else mark
    return marked


def requests(c: Cluster, method: int, frm: int = 0) -> list[Frame]:
    """The requests of a method that were sent so far, by all nodes or by
    one."""
    return [one for one in c.frames if one.type == "REQUEST"
            and one.method == method and one.msg and frm in (0, one.frm)]

"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

import asyncio
from typing import Any, List

from conclave import Cluster, Follower, Frame

from .words import SOON_S

HINT = ("The listed steps are enough to cause the failure, and the last "
        "proposals are listed after them. The replay command shows every "
        "frame, every proposal with its reply, and what each coroutine is "
        "waiting for.")
WAKES = ("Wake the applier whenever commit_index rises. The applier must call "
         "await_machine_apply for each committed entry.")
MAX_COMMAND = 1048576 - 32 - 40 - 12  # MAX_COMMAND_BYTES


async def three_under_way(c: Cluster, seat: Follower, names: List[bytes]
                          ) -> "tuple[List[asyncio.Task[Any]], List[Frame]]":
    """Proposes three commands so that each leaves in a request of its own,
    which the seat keeps: the proposals, the requests."""
    asked = []
    for name in names:
        asked.append(asyncio.ensure_future(c.propose(1, name)))
        await c.until(lambda: any(data == name for one in seat.held
                                  for _, data in one.msg["entries"]),
                      what=f"'{name.decode()}' is sent to node {seat.id} "
                           "without a wait for answers", limit_s=SOON_S)
    return asked, [one for one in seat.held if one.msg["entries"]]

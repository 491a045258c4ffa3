"""Failover, parts C and D: node 2's front, and the test in the group's place.
In the simulated world, where five seconds cost nothing."""

from __future__ import annotations

import asyncio
from typing import Any, Sequence

from conclave import Cluster, harm, test

from .messages import Method, View, command
from .drawn import DETECT_MS
from .words import REFUSED, Place, around

AGAIN = ("labs/8-failover/README.md, failover/9: the front end retries with "
         "the same client ID and sequence number until it gets a reply")
LIMIT = ("labs/8-failover/server.h, await_group_execute: returns RPC_TIMEOUT "
         "after GROUP_LIMIT_MS")
# What becomes of a command's first attempt. A right design may wait so long
# for each, that only one of them can be lost within five seconds.
TROUBLES = ("goes to a member that no longer serves", "is refused", "is lost",
            "breaks its connection")
# What a member does that does not serve: always the same, or any of two.
OTHERS = (("is silent",), ("refuses",), ("closes the connection",),
          ("is silent", "refuses"))


class Server(Place):
    """A member. If it serves, it answers GET by the key's own name."""

    def __init__(self, group: Group, number: int):
        super().__init__(group.c, number, 2)
        self.group = group

    async def take(self, frame: Any) -> None:
        if frame.method != Method.EXECUTE:
            await super().take(frame)
            return
        group, msg = self.group, frame.msg
        group.ids.setdefault(msg["command"], set()).add(
            (msg["client"], msg["sequence"]))
        if self.id != group.serves:
            does = self.c.rng.choice(group.others)
            if does == "refuses":
                await self.asked_on.reply(frame, outcome=REFUSED, text="no")
            elif does == "closes the connection":
                await self.hang_up()
            return
        fate = group.first.pop(msg["command"], None)
        if fate == "is refused":
            await self.asked_on.reply(frame, outcome=REFUSED, text="not now")
        elif fate == "breaks its connection":
            group.first.clear()     # the others lose theirs with it
            await self.hang_up()
        elif fate is None:
            asyncio.ensure_future(self.answer(frame, self.asked_on))

    async def answer(self, frame: Any, stream: Any) -> None:
        await self.c.sleep(self.group.delay_ms + self.c.rng.randint(0, 20))
        key = frame.msg["command"][-2:]
        await stream.reply(frame, answer=b"+%s\r\n" % key)


class Group:
    """Nodes 3 and 4 are its members."""

    def __init__(self, c: Cluster):
        self.c = c
        self.servers = [Server(self, node) for node in (3, 4)]
        self.serves = 0         # who answers; 0: nobody
        self.others: Sequence[str] = OTHERS[0]  # what the other one does
        self.delay_ms = 0       # of an answer
        self.first: dict[bytes, str] = {}       # by command
        self.ids: dict[bytes, set[tuple[int, int]]] = {}    # by command

    async def begin(self) -> None:
        (self.monitor,) = await around(self.c, 2, 1)
        self.monitor.idle = True
        for one in self.servers:
            await one.sit()
            one.begin()

    async def next_view(self, serves: bool = False) -> None:
        """The two take turns to lead. Node 2 has missed a view between. The
        primary serves, or any active member; or nobody."""
        view = self.monitor.view
        members = view.members[::-1] or tuple(one.me for one in self.servers)
        if serves:
            self.serves = self.c.rng.choice(
                members[:1 + self.c.config["active"]]).id
        self.monitor.view = View(view.number + 1, members[:1])
        await self.monitor.tell(await self.monitor.set(*members))

    async def serve(self, keys: list[str], trouble: str, delay_ms: int
                    ) -> None:
        """Some clients ask at once, and each has its own answer."""
        c = self.c
        self.serves, self.delay_ms = 0, delay_ms
        c.note(f"the first attempt of each following command {trouble}; a "
               f"reply takes {delay_ms} ms; a member that is not serving "
               + ", or ".join(self.others))
        if trouble != TROUBLES[0]:
            self.first = {command("GET", key): trouble for key in keys}
            await self.next_view(serves=True)
        asked = [asyncio.ensure_future(c.cmd(2, "GET", key)) for key in keys]
        if trouble == TROUBLES[0]:
            await c.sleep(30)
            await self.next_view(serves=True)
        for key, reply in zip(keys, await asyncio.gather(*asked)):
            c.check(reply == key.encode(), node=2, rule=AGAIN,
                    expected=f"GET {key} returns {key}, the reply of node "
                    f"{self.serves}", observed=repr(reply),
                    hint="Read view_now() again for each attempt, and allow "
                    "more time after a timeout. Check that concurrent "
                    "commands share no variables, and do not skip a suspected "
                    "member.",
                    violates=harm.if_value(reply))
            ids = sorted(self.ids[command("GET", key)])
            c.check(len(ids) == 1, node=2, rule=AGAIN, observed=str(ids),
                    expected=f"all attempts of GET {key} use the same client "
                    "ID and sequence number",
                    violates="one-store")

    async def serve_nobody(self) -> None:
        """No member answers. Views come and go, once there is a first one."""
        c = self.c
        self.serves, self.others = 0, c.rng.choice(OTHERS[::3])
        begun_ms = c.now_ms()
        asked = asyncio.ensure_future(c.cmd(2, "GET", "none", timeout_s=60))
        while not asked.done() and c.now_ms() < begun_ms + 10_000:
            await asyncio.wait({asked}, timeout=0.7)
            if self.monitor.view.number > 0:
                await self.next_view()
        reply = asked.result() if asked.done() else "still waiting after 10 s"
        c.check(str(reply).startswith("LOST"), node=2, rule=LIMIT,
                expected="GET returns LOST after five seconds, because no "
                "member replies",
                observed=str(reply), hint="Use one deadline for all attempts, "
                "whether the view changes or no view is known yet.")


async def asks(c: Cluster) -> None:
    """Commands that are answered in the end, and two that are not."""
    group = Group(c)
    await group.begin()
    await group.serve_nobody()
    await group.next_view()
    for delay_ms, digits in (0, "0123"), (300, "5678"):
        for digit, trouble, others in zip(digits, TROUBLES,
                                          c.rng.sample(OTHERS, len(OTHERS))):
            group.others = others
            await group.serve([digit + letter for letter in "abc"], trouble,
                              delay_ms)
    c.note("from now on nodes 3 and 4 neither send nor reply to heartbeats")
    for one in group.servers:
        one.is_mute = True
    await group.serve_nobody()
    await group.serve(["zz"], TROUBLES[0], 0)


@test("The front end retries a command at the current primary until it gets "
      "a reply",
      part="C",
      points=1, nodes=4, peers=[1, 3, 4], config={"detect_ms": DETECT_MS},
      worlds=("sim",), rule=AGAIN, about="patient")
async def brought(c):
    """Three clients send commands concurrently. Attempts are refused or lost,
    connections break, replies are slow, and the primary changes. Twice, no
    member replies. Finally, the members are suspected but still serve."""
    await asks(c)

"""Failover, part D: every member executes every request, in one order."""

from __future__ import annotations

import asyncio

from conclave import Clients, coroutines, exploration, test
from conclave_lab_1_rpc.words import MAX_BODY

from .messages import Method
from .cluster import ask_twice, nothing_left
from .drawn import DETECT_MS, draws
from .front import AGAIN, asks
from .primary import places
from .words import (CALM, HELD, ONCE, ORDER, Member, Request, lead,
                    says, until_group, view_in)

ACTIVE = {"active": 1}
TWO, THREE, FOUR = (Member(node, 1) for node in (2, 3, 4))
FIRST = "labs/8-failover/README.md, Task 15: a view's first update is a state"
LONG_KEY = 1000    # bytes: more than an update has without it
# Bytes: three such requests fit into a frame, but an update with them does not.
LONG_VALUE = (MAX_BODY - 140) // 3


@test("Requests travel, not states", part="D", points=1, nodes=4,
      config=dict(ACTIVE, checkpoint_ms=50),
      rule="labs/8-failover/server.h: an update is the requests",
      hint="A state is for who cannot follow: who joins, and all in a new "
           "view.")
async def all_execute(c):
    """Nothing is broken. Each view's first update is a state. Long values come, too
    long together for an update; then short requests. At last the primary is killed: its
    heir has the long ones, too, and remembers what a GET was answered."""
    view = await until_group(c, 3)
    for number in range(1, 4):
        await says(c, 1, number, "INCR", "first")
    await c.settle()
    first = {}
    for one in c.frames:
        if one.type == "REQUEST" and one.method == Method.UPDATE and one.msg \
                and one.to in dict(view_in(one.msg["view"]).members):
            first.setdefault(one.msg["view"], one)
    early = [one.n for one in first.values() if not one.msg["is_state"]]
    c.check(not early, expected="a view's first update is a state", rule=FIRST,
            observed="the first one holds requests in frame "
                     + ", ".join(map(str, early)))
    await asyncio.gather(*(says(c, node, b"OK", "SET", "long", "x" * LONG_VALUE,
                                hint="What if requests are too long, together, for one "
                                     "frame? The update's other fields count, too.")
                           for node in (2, 3, 4)))
    await c.settle()
    since = len(c.frames)
    for number in range(1, 21):
        await says(c, 2 + number % 3, number, "INCR", "n")
    await c.settle()
    sent = [one for one in c.frames[since:] if one.type == "REQUEST"
            and one.method == Method.UPDATE]
    if (await until_group(c, 3)) != view:
        return "the group has changed meanwhile"
    c.check(sent and all(one.size < 10_000 for one in sent),
            expected="twenty INCRs travel to the other members as requests",
            observed="no update was sent" if not sent else
            f"an update has {max(one.size for one in sent)} bytes")
    session = await c.cmd(1, "SESSION")
    await says(c, 2, b"20", "REQ", session, 1, "GET", "n")
    await says(c, 3, 21, "INCR", "n")
    await c.kill(view.members[0].id)
    await says(c, 1, b"20", "REQ", session, 1, "GET", "n", rule=ONCE, hint="This request "
               "was answered by the primary, which is dead. Do all members know of a GET?")
    await says(c, 1, LONG_VALUE, "APPEND", "long", "", hint="These requests were too long, "
               "together, for one frame. What was sent in their place?")


async def follows(c, three, monitor):
    """Node 3 leads, node 2 is its backup: that view."""
    await monitor.set(THREE)
    view = await monitor.set(THREE, TWO)
    await three.tell(view)
    return view


@test("A primary that dies with a request under way is not missed", part="D",
      points=1, nodes=4, peers=[1, 3, 4], config=dict(CALM, **ACTIVE),
      rule=HELD,
      hint="Every member was asked. One that leads now knows the request, and "
           "need not be asked again.")
async def masked(c):
    """Node 4 asks all members for something, once, as node 2 does. The primary never
    orders it, and is accused; nodes 2 and 4 are left. A copy of that request comes
    late."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three)
    await says(c, 2, 1, "INCR", "n")
    state = three.latest()
    view = await follows(c, three, monitor)
    first = three.ahead()
    await three.update(view, first, TWO, state)
    await three.tell(await monitor.set(THREE, TWO, FOUR))
    client = await c.client(2)
    asked = asyncio.ensure_future(client.cmd("INCR", "n"))
    await c.until(lambda: three.executes and four.executes, rule=ONCE,
                  what="node 2 asks nodes 3 and 4, members, to execute a command")
    call = await four.send(Method.EXECUTE, budget_ms=60_000, client=4,
                           sequence=1,
                           command=three.executes[0].msg["command"])
    await c.sleep(300)
    four.holding = True
    await three.tell(await monitor.set(TWO, FOUR))
    await c.sleep(300)
    c.check(not asked.done(), node=2, expected="no answer yet: node 4 does not hold what "
            "node 2, which leads now, has executed", observed="the client has its answer",
            hint="A member that comes to lead answers as a primary does: when all "
                 "members hold an update that it has made.")
    c.check(all(one.msg["held"] < first for one in four.held), node=2,
            expected=f"held is below {first}: nobody has said that node 4 holds that update",
            observed=f"it is {max([one.msg['held'] for one in four.held], default=0)}",
            hint="A new primary knows what it holds itself, and not who else does.")
    await four.release()
    await four.answer_to(call)
    await asked
    for sequence in (2, 1):
        call = await four.send(Method.EXECUTE, budget_ms=60_000, client=4,
                               sequence=sequence,
                               command=three.executes[0].msg["command"])
        reply = await four.outcome_of(call)
        c.check((reply["outcome"] == 0) == (sequence == 2), node=2, rule=ONCE,
                expected="request 2 of a client is answered, and request 1, which comes "
                         "once more then, is refused", observed=f"request {sequence} is "
                + ("answered" if reply["outcome"] == 0 else "refused"),
                hint="Its number is compared with that of the client's last request.")


@test("What five clients append stands in one order everywhere", part="D",
      points=1, nodes=4, config=dict(ACTIVE, checkpoint_ms=20), needs="masked",
      rule=ORDER,
      hint="Who decides the order? A sum would not tell: any order gives it.")
async def one_order(c):
    """A client asks while there is one member, and a session for everything twice. Then
    five clients append to one key, at all nodes, and share updates with reads, errors and
    requests that come again. At last one server after the other is killed, so that each
    has to answer with what it has."""
    await says(c, 1, b"OK", "SET", "early", "x")
    await until_group(c, 3)
    await ask_twice(c)
    before = [await coroutines(c, node) for node in c.ids]
    clients = Clients(c, 5, keys=["x"], does=["append"], pace_ms=3)
    session = await c.cmd(1, "SESSION")
    for number in range(1, 6):
        await asyncio.gather(c.cmd(1, "INCR", "early"), c.cmd(2, "GET", "early"), *(
            says(c, node, number, "REQ", session, number, "INCR", "n", rule=ONCE)
            for node in (2, 3, 4)))
    await c.until(lambda: clients.done >= 100,
                  what="a hundred APPENDs are answered")
    await clients.stop()
    await nothing_left(c, before, clients.done)
    value = await c.kv.client().get("x")
    for _ in range(2):
        view = await until_group(c, 3)
        await c.kill(view.members[0].id)
        now = await c.kv.client().get("x")
        c.check(now == value, expected="the next primary has the same value",
                observed=_difference(value, now), hint="An update may hold many "
                "requests. Each is executed, whatever became of the one before.")
        await says(c, 1, b"5", "GET", "n", rule=ONCE, hint="A request that was asked at "
                   "three nodes may stand three times in one update.")
        await says(c, 1, b"x", "GET", "early", hint="Whom does the front ask? Read "
                   "view_now() again for each attempt.")
        await c.start(view.members[0].id)


def _difference(one: bytes, other: bytes) -> str:
    """Where two values part, in words."""
    at = next((place for place, (a, b) in enumerate(zip(one, other))
               if a != b), min(len(one), len(other)))
    return f"from byte {at} on, it is {other[at:at + 20]!r}, and not " \
           f"{one[at:at + 20]!r}"


@test("The first answer counts, but no member gives one before all hold the "
      "request", part="D", points=1, nodes=3, peers=[1, 3],
      config=dict(CALM, **ACTIVE), needs="all_execute", rule=HELD,
      hint="A member has executed it, answers, and dies; the others never got "
           "it. Each update says up to which one all hold (held).")
async def first_answer(c):
    """Node 3 leads, and answers no client. Node 2 executes what it is sent, and
    answers when it hears that all hold it. Then it is removed, and misses the next
    view's state."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await says(c, 2, 1, "INCR", "state")
    await says(c, 2, 1, "INCR", "other")
    state, other = three.latest(), three.latest(is_state=False)
    # Node 2 may send updates of nothing, too: a long key tells which it is.
    three.holding, three.holds_from = True, LONG_KEY
    one = await Request(c).begin("INCRBY", "x" * LONG_KEY, 7)
    await c.until(lambda: three.held,
                  what="the request is on its way to node 3")
    wanted = three.held[0].msg
    c.check(not wanted["is_state"], node=2, rule=ORDER,
            expected="who follows is sent requests", observed="a state came")
    view, first = await follows(c, three, monitor), three.ahead()
    at = first + 3      # the update with the request
    for number, like in ((first, state), (first + 1, other), (first + 2, other),
                         (at, wanted), (at, wanted)):
        c.check(await three.update(view, number, TWO, like, held=first - 1),
                expected=f"node 2 says that it holds update {number}, also when that comes "
                         "again", node=2, rule=ORDER, observed="it refuses it")
    for _ in range(2):
        c.check(not await three.update(view, at + 2, TWO, other), node=2, rule=ORDER,
                expected=f"node 2, which lacks update {at + 1}, refuses the requests "
                         "behind it, however often they come", observed="it takes them")
    for step in range(3):
        await three.update(view, at + 1 + step, TWO, other, held=first + step)
        await c.sleep(250)
    one.check_waits(f"nobody has said that all hold update {at}")
    last = await goes_on(c, one, three, view, at + 4, other)
    view = await monitor.set(THREE)
    c.check(not await three.update(view, last + 1, TWO, other), node=2, rule=FIRST,
            expected=f"node 2, which has no state of {view}, refuses requests of it",
            observed="it takes them", hint="Their number follows the one that node 2 has. "
            "That was an update of another view: what has the new primary made of it?")


async def goes_on(c, request, seat, view, first, like):
    """Updates follow each other until node 2 answers a request, for a front may ask
    again only now: the number of the last one."""
    for number in range(first, first + 100):
        await seat.update(view, number, TWO, like, held=number - 1)
        await c.sleep(200)
        if request.done:
            break
    reply = await request.reply()
    c.check(reply == 7, expected="then node 2's answer: 7", node=2,
            observed=repr(reply))
    return number


@test("A member whose state was replaced answers nothing of what was there",
      part="D", points=2, nodes=4, peers=[1, 3, 4], config=dict(CALM, **ACTIVE),
      needs="first_answer", rule=HELD,
      hint="What it has waited for was the number of an update. Is what that "
           "brought still in the state that it has now?")
async def replaced_meanwhile(c):
    """Node 2 has been sent a request, and waits until all hold it, when the primary
    dies. The next one never had it, and sends its own state."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three)
    await says(c, 2, 1, "INCR", "state")
    await says(c, 2, 1, "INCR", "other")
    state, other = three.latest(), three.latest(is_state=False)
    three.holding, three.holds_from = True, LONG_KEY
    one = await Request(c).begin("INCRBY", "x" * LONG_KEY, 7)
    await c.until(lambda: three.held, rule=ONCE,
                  what="the request is on its way to node 3")
    wanted = three.held[0].msg
    await monitor.set(TWO, THREE, FOUR)
    await monitor.set(THREE, FOUR)
    view = await monitor.set(THREE, FOUR, TWO)
    await three.tell(view)
    seen = len(three.executes)
    await c.until(lambda: len(three.executes) > seen, rule=ONCE,
                  what="node 2 asks all members again, itself among them")
    first = three.ahead()
    for number, like in ((first, state), (first + 1, wanted)):
        c.check(await three.update(view, number, TWO, like, held=number - 1),
                expected=f"node 2 takes update {number}", node=2, rule=ORDER,
                observed="it refuses it")
    view = await monitor.set(FOUR, TWO)
    await four.tell(view)
    first += 1000
    await four.update(view, first, TWO, state, held=first - 1)
    for number in range(first + 1, first + 6):
        await four.update(view, number, TWO, other, held=number - 1)
        await c.sleep(100)
    one.check_waits("the new primary has not had the request executed")
    await four.update(view, first + 6, TWO, wanted, held=first + 5)
    await goes_on(c, one, four, view, first + 7, other)


@test("Whoever comes and goes, all active members hold what was answered", part="D",
      points=1, nodes=5, peers=[1, 3, 4, 5], worlds=("sim",),
      config=dict(ACTIVE, detect_ms=DETECT_MS), needs="all_execute", rule=HELD,
      behind="comes_and_goes")
async def active_comes_and_goes(c):
    """As in part C. Servers refuse requests that do not follow what they have."""
    await draws(c)


@test("A command is brought to all members, until one of them answers", part="D",
      points=1, nodes=4, peers=[1, 3, 4], config=dict(ACTIVE, detect_ms=DETECT_MS),
      worlds=("sim",), rule=AGAIN, behind="brought")
async def brought_to_all(c):
    """As in part C. Any one member answers, and the other does not."""
    await asks(c)


@exploration("Whatever breaks, active replicas too", part="D", points=1, nodes=4,
             seeds=60, plan="active", needs="all_execute", rule=ONCE)
def active_swarm():
    """As the storm of part C."""

"""Failover, part B: the test plays the servers, node 1 is the monitor."""

from __future__ import annotations

from conclave import coroutines, test

from .messages import Method
from .words import (CALM, REFUSED, TOLD, VIEWS, Member, Monitor, View, around,
                    changed, restart, view_in, view_of)

TWO, THREE, FOUR = (Member(node, 1) for node in (2, 3, 4))


def expect(c, seen, number, *members, hint=None):
    """The monitor's answer is this view."""
    wanted = View(number, members)
    c.check(seen == wanted, expected=f"the monitor answers {wanted}",
            observed=f"it answers {seen}", node=1, hint=hint)


@test("A change is obeyed in the view that it is meant for, and in no other",
      part="B", points=2, nodes=4, peers=[2, 3, 4], config=CALM, rule=VIEWS,
      hint="The monitor compares, then sets. What does a request mean that was "
           "under way while the group has changed twice?")
async def compares(c):
    """Servers come and go. Some changes are meant for a view that is over, or has not
    come yet."""
    await draws(c, 1)


def any_request(c, view, nodes, lives):
    """For which view, by whom, whether it adds, whom. Small groups grow, whole ones
    shrink."""
    adds = c.rng.random() >= (len(view.members) / len(nodes)) ** 3
    strangers = [Member(node, life) for node in nodes for life in lives]
    outside = [one for one in strangers if one.id not in dict(view.members)]
    by, who = (c.rng.choice(strangers if c.rng.random() < 0.2 else likely or outside)
               for likely in (view.members, outside if adds else view.members))
    return max(0, view.number + c.rng.choice([0] * 8 + [1, -1])), by, adds, who


def kind_of(view, asked, by, adds, who):
    """What the monitor's rules can tell of a request."""
    lives = dict(view.members)
    return (asked - view.number, adds, by == who, min(len(view.members), 2), *(
        one.id in lives and (one.life < lives[one.id], one.life > lives[one.id],
                             one.id == view.members[0].id) for one in (by, who)))


async def draws(c, *lives):
    """The servers ask for changes from the first view on: any, and rather one of a
    kind that has not come yet."""
    seats = {seat.id: seat for seat in await around(c, 1, *list(c.ids)[1:])}
    view, met = View(0, ()), set()
    for turn in range(200):
        drawn = [any_request(c, view, seats, lives) for _ in range(8)]
        asked, by, adds, who = next(
            (one for one in drawn if kind_of(view, *one) not in met), drawn[0])
        if turn < 10 and by == who:
            continue   # at first each asks for another one
        met.add(kind_of(view, asked, by, adds, who))
        with c.story.quiet():
            seen = await seats[by.id].change(asked, adds, who, by)
        before, view = view, changed(view, asked, by, adds, who)
        c.check(seen == view, node=1, observed=f"it answers {seen}",
                expected=f"in {before}, {by} asks to {'add' if adds else 'remove'} "
                         f"{who}, meant for view {asked}: the monitor answers {view}")


@test("Who is no member changes nothing", part="B", points=2, nodes=4,
      peers=[2, 3, 4], config=CALM, needs="compares", rule=VIEWS,
      hint="A member is a node in one of its lives.", about="heirs")
async def members_only(c):
    """Strangers, and members in earlier and later lives, ask for changes that a
    member may ask for."""
    await draws(c, 1, 2, 5)


@test("A primary that is accused is followed by its accuser", part="B",
      points=1, nodes=7, peers=[2, 3, 4, 5, 6, 7], config=CALM,
      needs="compares", rule=VIEWS,
      hint="The accuser has just shown that it lives. The others keep their "
           "order.")
async def accuser_leads(c):
    """Six servers come, and accuse each other: of so many the order is seen."""
    await draws(c, 1)


@test("The last member stays, and its next life does not take its place",
      part="B", points=1, nodes=3, peers=[2, 3], config=CALM,
      needs="members_only", rule=VIEWS,
      hint="Only that member ever had the state. Nobody can bring it back; a "
           "group that begins anew would lie about it.", about="heirs")
async def last_stays(c):
    """Two servers, in several lives, ask to add and to remove each other and
    themselves."""
    await draws(c, 1, 2)


@test("A view that was told outlives the monitor's power", part="B", points=3,
      nodes=3, peers=[2, 3], config=dict(CALM, store_sync_ms=50),
      needs="compares", rule=VIEWS, about="one_view",
      hint="Two lists of members under one number are two groups, each with a "
           "primary. When may anybody hear of a view?")
async def remembers(c):
    """Each time that a subscriber has heard of a view, the monitor's power
    fails. Its disk is slow. In the simulated world it refuses a sync as the monitor
    starts, and then a view. Several changes come at once, again and again. At last one
    comes while the monitor starts."""
    two, three = await around(c, 1, 2, 3)
    members = ()
    for number, (adds, who) in enumerate(
            [(True, TWO), (True, THREE), (False, THREE), (True, THREE)]):
        members = (*members, who) if adds else members[:-1]
        waits = await three.send(Method.VIEW, after=number)
        await two.send(Method.CHANGE, expected=number, by=TWO.life, adds=adds,
                       id=who.id, life=who.life)
        msg = await three.answer_to(waits)
        expect(c, view_in(msg["view"]), number + 1, *members)
        refuses = number == 3 and c.proxy.name == "sim"
        if refuses:
            await c.disk.set(1, fail_at=1)
        await restart(c, 1, two, three)
        msg = await two.outcome_of(await two.send(Method.VIEW, after=number))
        c.check(msg["outcome"] == 0, node=1, observed="it knows of none above view "
                f"{number}", expected=f"node 1 knows view {number + 1}, of which it had "
                "told node 3 before its power failed" + ", though its disk refuses a "
                "sync as it starts" * refuses,
                hint="What was noted is there, whatever the disk takes now." if refuses
                else None)
        expect(c, view_in(msg["view"]), number + 1, *members)
    if c.proxy.name == "sim":
        await c.disk.set(1, fail_at=1)
        await three.send(Method.VIEW, after=4)
        msg = await two.outcome_of(await accuse(two, THREE))
        told = view_in((await two.ask(Method.VIEW, after=3))["view"])
        if msg["outcome"] == 0:
            expect(c, view_in(msg["view"]), told.number, *told.members,
                   hint="The note has failed: there is no next view.")
        await restart(c, 1, two, three)
        now = view_in((await two.ask(Method.VIEW, after=3))["view"])
        c.check(told == now, expected=f"{told}, which was told when the note had "
                "failed, is there after a restart", observed=f"{now} is", node=1)
    for turn in range(36 if c.proxy.name == "sim" else 2):
        await crowd(c, turn, two, three)
    await while_it_starts(c, two, three)


async def while_it_starts(c, two, three):
    """A server that knows no view asks for the first one, as soon as it can."""
    view = view_in((await two.ask(Method.VIEW, after=0))["view"])
    await c.restart(1)
    early = await three.peer.dial(1)
    c.note("node 3 asks to be the first member, again and again")
    for call in range(1, 11):
        await early.request(Method.CHANGE, call, expected=0, by=1, adds=True, id=3, life=1)
        await c.sleep(20)
    await restart(c, 1, two, three)
    expect(c, view_in((await two.ask(Method.VIEW, after=0))["view"]), view.number,
           *view.members, hint="Requests may come whenever view_start suspends.")


async def crowd(c, turn, *seats):
    """Both ask for changes of one view while a note is being written, and some give up;
    in every other turn that note fails. Then the power may fail, and a change that comes
    alone is obeyed."""
    is_sim = c.proxy.name == "sim"
    view = view_in((await seats[0].ask(Method.VIEW, after=0))["view"])
    if is_sim and turn % 2:
        await c.disk.set(1, fail_at=1)
    calls, may_follow = [], {view}
    for place in range(4):
        seat, who = any_change(c, view, seats)
        may_follow.add(changed(view, view.number, seat.me, who not in view.members, who))
        call = await seat.send(Method.CHANGE, expected=view.number, by=seat.me.life,
                               id=who.id, life=who.life, adds=who not in view.members)
        gives_up = place == turn // 2 % 4 - 1
        c.note(f"{seat.me} asks to {'remove' if who in view.members else 'add'} {who}, "
               f"meant for {view}" + ", and gives up soon" * gives_up)
        await c.sleep(c.rng.randint(1, 10))
        if gives_up:
            await seat.ask_on.send("CANCEL", call_id=call)
        else:
            calls.append((seat, call))
    replies = [await seat.outcome_of(call) for seat, call in calls]
    told = {view_in(msg["view"]) for msg in replies if msg["outcome"] == 0}
    failed = sum(msg["outcome"] != 0 for msg in replies)
    c.check(failed <= 1, node=1, observed=f"{failed} changes were answered by an error",
            expected="who has waited for a note is answered, also if that has failed",
            hint="A disk that refuses a note ends that change alone. Who waits for its "
                 "turn is woken, and compares with the view as it is.")
    await c.sleep(300)      # the notes of those who have given up are written
    if is_sim:
        await c.disk.set(1, fail_at=0)
    if turn % 5:
        await restart(c, 1, *seats)
    now = view_in((await seats[0].ask(Method.VIEW, after=0))["view"])
    c.check(told - {view} <= {now} <= may_follow, node=1,
            expected=f"one view {view.number + 1}, in all answers and after a restart",
            observed=" and ".join(sorted(map(str, told - {view} | {now}))),
            hint="One note is written at a time, whoever gives up waiting meanwhile.")
    seat, who = any_change(c, now, seats)
    change = now.number, who not in now.members, who
    after = changed(now, now.number, seat.me, *change[1:])
    expect(c, await seat.change(*change), after.number, *after.members,
           hint="A note has failed, or somebody has given up. What waits for it still?")


def any_change(c, view, seats):
    """A member's seat, and whom it may add or remove: the other node, in some life."""
    lives = dict(view.members)
    for one in seats:
        one.me = Member(one.id, lives.get(one.id) or c.rng.randint(1, 9))
    seat = c.rng.choice([one for one in seats if one.id in lives])
    return seat, next(one.me for one in seats if one != seat)


async def accuse(seat, other):
    """A member asks to remove the other one from view 4: the call."""
    return await seat.send(Method.CHANGE, expected=4, by=1, adds=False,
                           id=other.id, life=1)


@test("A subscriber is answered by the next view, at once", part="B", points=1,
      nodes=4, peers=[2, 3, 4], config=CALM, needs="compares",
      rule="labs/8-failover/view.h, await_view_beyond",
      hint="A View call waits in its handler. Its token ends the wait when the "
           "caller gives up.")
async def subscribers(c):
    """Node 3 asks for the view after the present one, and for the one after
    that: two changes answer it. Node 4 asks for the first and for ninety-nine
    later ones, and gives up each time; then for the one after 0, which is long over."""
    two, three, four = await around(c, 1, 2, 3, 4)
    await two.change(0, True, TWO)
    waits = await three.send(Method.VIEW, after=1, budget_ms=100_000)
    ahead = await three.send(Method.VIEW, after=2, budget_ms=100_000)
    before = await coroutines(c, 1)
    for after in range(1, 101):
        call = await four.send(Method.VIEW, after=after, budget_ms=100_000)
        await c.sleep(20 * (after < 3))
        await four.ask_on.send("CANCEL", call_id=call)
    # What follows them is answered: the monitor has read them all.
    await four.answer_to(await four.send(Method.VIEW, after=0, budget_ms=100_000))

    async def is_tidy() -> bool:
        return await coroutines(c, 1) <= before + 10

    await c.until(is_tidy, what="what was cancelled leaves no coroutine")
    # Node 99 is in no configuration: get_change returns BAD_BYTES.
    await two.outcome_of(await two.send(Method.CHANGE, expected=1, by=TWO.life, adds=True,
                                        id=99, life=1))
    await two.change(1, True, THREE)
    msg = await three.answer_to(waits)
    expect(c, view_in(msg["view"]), 2, TWO, THREE)
    begun = c.now_ms()
    msg = await four.outcome_of(await four.send(Method.VIEW, after=0))
    c.check(msg["outcome"] == 0 and (c.now_ms() - begun < 1000 or c.proxy.name != "sim"),
            node=1, observed="it is not, until the caller gives up",
            expected="a View call after 0 is answered by view 2 at once: who has missed a "
                     "view waits for none", hint="Any higher number will do.")
    expect(c, view_in(msg["view"]), 2, TWO, THREE)
    await two.change(2, False, THREE)
    expect(c, view_in((await three.answer_to(ahead))["view"]), 3, TWO,
           hint="Who asks for a view after 2 waits on when view 2 comes.")


class Source(Monitor):
    """A monitor that tells of views by its answers to View alone, and has troubles."""

    def __init__(self, c):
        super().__init__(c, 1, 2)
        self.is_mute = self.idle = True
        self.troubles = []      # what becomes of the next View calls

    async def take(self, frame):
        if frame.method != Method.VIEW or not self.troubles:
            await super().take(frame)
        elif self.troubles.pop() == "is refused":
            await self.asked_on.reply(frame, outcome=REFUSED, text="busy")
        else:
            await self.hang_up()


@test("A subscription outlasts silence, errors and broken streams", part="B", points=1,
      nodes=3, peers=[1, 3], config=CALM, worlds=("sim",),
      rule="labs/8-failover/view.h, view_start: subscribes to the monitor's views",
      hint="A View call that has ended is made anew, whatever has ended it.")
async def subscribes(c):
    """Node 2 hears of views by its View calls alone. Between two of them its calls fail,
    or there is nothing new for twenty seconds. Then heartbeats tell of views."""
    monitor = Source(c)
    await monitor.sit()
    monitor.begin()
    for life, trouble in enumerate(("is refused", "breaks its stream", "", ""), 1):
        monitor.troubles = [trouble] * 2 if trouble else []
        monitor.view = View(monitor.view.number + 1, ())    # nobody hears of that one
        view = await monitor.set(Member(3, life))

        async def is_known():
            return await view_of(c, 2) == view

        await c.until(is_known, what=f"node 2 hears of {view}")
        if trouble:
            c.note(f"node 2's next View call {trouble}, and so does the one after it")
            await c.until(lambda: not monitor.troubles, what="node 2 makes two View calls")
        elif life == 3:
            await c.sleep(20_000)
    for life in (7, 6):
        view = View(view.number + 2, (Member(3, life),))
        msg = await monitor.ask(Method.HEARTBEAT, life=life, view=view.span())
        c.check(await view_of(c, 2) == view, rule=TOLD, node=2,
                expected=f"node 2 hears of {view} from node 1's life {life}",
                observed=f"it answers {view_in(msg['view'])}",
                hint="Who tells of a view does not matter, not even if that life is over.")


async def all_members(c, after=0):
    """Waits until all nodes know one view, of three members. Returns its number."""
    async def found() -> int:
        views = {await view_of(c, node) for node in c.ids}
        view = views.pop()
        is_whole = not views and view.number > after and len(view.members) == 3
        return view.number if is_whole else 0

    with c.story.quiet():
        return await c.until(found, what="all know one view, of three members"
                             + (f", after view {after}" if after else ""))


@test("Who has lost the monitor hears of views from others", part="B", points=1,
      nodes=4, start=False, rule=TOLD,
      hint="Views travel with heartbeats and their answers.")
async def hearsay(c):
    """Node 4 and the monitor are cut off from each other from the start. When all
    three servers are members, one is killed and comes back."""
    await c.cut(1, 4)
    await c.start()
    first = await all_members(c)
    await c.restart(3)
    await all_members(c, after=first)

"""Membership, part A: by whose votes one node goes. The test plays its peers, and
counts how many votes the node needs. In the simulated world, where a campaign
comes when it is due."""

from __future__ import annotations

import asyncio
import itertools

from conclave import SNAPSHOT, Method, power_cut, sit, test

from .words import (ANYBODY, EAGER, IN_FORCE, KEPT, LEAVES, MAY_LEAD, TERM,
                    WATCH, Change, entry, is_elected, is_quiet, leads_no_more,
                    members, stands_in_vain, voters, voters_in)

OLD = ("What do you remember of the log, and when is it old? Entries are cut "
       "off, and others take their place, perhaps as many.")


@test("Voters are in force as soon as they are in the log", part="A", points=2,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], spares=[4], config=EAGER,
      worlds=("sim",), rule=IN_FORCE,
      hint="Which configuration does members_voters find, if its entry is not "
           "applied yet? Task 1: does the election stage ask it?")
async def in_force_at_once(c):
    """Node 4 is given a vote in an entry that is not committed. Of four, a
    candidate needs three: node 2's vote and its own are too few."""
    two, three, four = await voters(c, 2, 3, 4)
    await two.give(TERM, entries=[(TERM, entry(1, 2, 3, 4))])
    two.votes = True
    await stands_in_vain(c, [two, three, four], "a majority of 1, 2, 3, 4 is "
                         "three")
    c.check(four.vote_requests, expected="node 4, which has a vote, is asked "
            "for it", observed="it is not", rule=IN_FORCE, node=1)
    four.votes = True
    await is_elected(c, [two, three, four], "nodes 2 and 4 vote for it")


@test("Who has no vote does not count its own", part="A", points=2,
      ids=[1, 2, 3, 4], peers=[2, 3], spares=[4], config=EAGER, worlds=("sim",),
      rule=IN_FORCE,
      hint="Task 1: a candidate counts itself only if it is one of the voters.")
async def own_vote(c):
    """Node 1 is being removed, and stands for election, since that is not
    committed. It needs the votes of both others. Then it finishes that, and goes."""
    two, three = await voters(c, 2, 3)
    await two.give(TERM, entries=[(TERM, entry(2, 3))])
    two.votes = True
    await stands_in_vain(c, [two, three], "a majority of 2, 3 is two, and it is "
                         "neither")
    three.votes = True
    await is_elected(c, [two, three], "both vote for it", MAY_LEAD)
    await leads_no_more(c, two)


@test("Everybody votes, and for anybody", part="A", points=1,
      ids=[1, 2, 3, 4, 5], peers=[4], spares=[4, 5], config=WATCH,
      worlds=("sim",), needs="in_force_at_once", rule=ANYBODY,
      hint="The voter may be the last to know of a candidate that it has a vote; "
           "and of itself.")
async def strangers(c):
    """Node 4 has no vote by anything that nodes 1 and 5 know, and node 5 has none
    either. Both vote for it."""
    await c.kill(2)
    await c.kill(3)
    await c.start(5)
    (one,) = await sit(c, 4, node=1)
    (five,) = await sit(c, 4, node=5)
    await c.sleep(2500)     # what they promised at their start is over
    for seat in (one, five):
        msg = await seat.ask_vote(TERM)
        c.check(msg["granted"], expected=f"node {seat.node} votes for node 4",
                observed="it refuses", rule=ANYBODY, node=seat.node)


@test("A spare does not stand for election", part="A", points=2, ids=[1, 2, 3],
      peers=[2, 3], spares=[1], config=EAGER, worlds=("sim",),
      needs="in_force_at_once", rule=MAY_LEAD)
async def spare_is_quiet(c):
    """Node 1 has no vote, and hears nobody, also while others come and go. Then it was
    given a vote, and that is to be taken away again: nothing is known to be committed,
    so it stands."""
    await c.start(1)
    two, three = await sit(c, 2, 3)
    await is_quiet(c, "it has no vote")
    await three.give(TERM, entries=[(TERM, entry(2))])
    await is_quiet(c, "it has no vote, and never had one")
    for words in itertools.product(("ADD", "REMOVE"), (1, 2)):
        await Change(c, *words).says("-MOVED or -CLUSTERDOWN or -BUSY",
                                     why="node 1 does not lead, and what it knows may be old")
    await two.give(2 * TERM, entries=[(2 * TERM, entry(1, 2, 3)), (2 * TERM, entry(2, 3))])
    since = len(c.frames)
    await c.until(lambda: any(one.frm == 1 and one.method == Method.REQUEST_VOTE
                              for one in c.frames[since:]), limit_s=10, rule=MAY_LEAD,
                  what="node 1 asks for votes: its log gave it one in entry 1, and takes "
                       "it away in entry 2, which is not committed",
                  hint="Both entries are new, and neither is applied. Did node 1 have a "
                       "vote before the latest voters in its log?")


@test("A removed node stands for election until its removal is committed",
      part="A", points=2, ids=[1, 2, 3, 4], peers=[2, 3], spares=[4],
      config=EAGER, worlds=("sim",), rule=MAY_LEAD,
      hint="Until then it may be the only one whose log is good enough.")
async def removal_known(c):
    """First its removal is only in its log, then a leader says that it is
    committed. Then it is given a vote again, and starts anew: elected, it applies
    its removal, and leads on."""
    two, three = await voters(c, 2, 3)
    await two.give(TERM, entries=[(TERM, entry(2, 3))])
    await stands_in_vain(c, [two, three], "nobody votes for it", MAY_LEAD)
    await three.append(2 * TERM, 1, TERM, commit=1)
    await is_quiet(c, "it knows that it was removed")
    await three.give(2 * TERM, 1, TERM, [(2 * TERM, entry(1, 2, 3))])
    await power_cut(c, two, three)
    since = len(two.appends)
    two.votes = True
    await is_elected(c, [two, three], "it has a vote again", MAY_LEAD)
    await c.sleep(1000)
    terms = {msg["term"] for msg in two.sent_since(since)}
    c.check(len(terms) == 1, expected="node 1, which has a vote, leads in one "
            "term for a second", observed=f"it leads in the terms {sorted(terms)}",
            rule=LEAVES, node=1, hint="Task 6: it steps down unless a later entry has "
            "given it its vote back. After a restart its old removal is applied again.")


class Log:
    """Node 1's log, which leaders write, and what follows from it."""

    def __init__(self, c, seats):
        self.c, self.seats = c, seats
        self.entries = []
        self.commit = 0         # by its leaders
        self.known = 0          # that node 1 knows of
        self.snapshot = 0       # the last entry in it

    def voters(self, last=None):
        """The last ones up to an entry, or those of the file."""
        return next(filter(None, (voters_in(data) for _, data in self.entries[:last][::-1])),
                    frozenset([1, 2, 3]))

    async def grows(self, term, is_calm):
        """A leader cuts off what it may, and brings entries. In calm times voters are
        rare, and much is committed. Node 2 keeps its vote, and gives it to nobody."""
        rng, log = self.c.rng, self.entries
        del log[rng.randint(self.commit, len(log)):]
        prev, former = len(log), log[-1][0] if log else 0
        often = rng.choice((0, 0.3)) if is_calm else 0.6
        for _ in range(rng.randint(2, 5)):
            changed = self.voters() ^ {rng.choice((1, 1, 3, 4, 5))}
            log.append((term, entry(*sorted(changed)) if rng.random() < often else b""))
        self.commit = self.known = rng.choice((len(log) if is_calm else self.commit,
                                               rng.randint(self.commit, len(log))))
        await self.seats[term // TERM % 2].give(term, prev, former, log[prev:], self.commit)

    async def changes_its_end(self, first):
        """Leader after leader replaces the last one or two entries, by fewer,
        as many or more, and commits nothing. The voters are asked for after
        each."""
        rng, log = self.c.rng, self.entries
        for term in range(first, first + 12):
            del log[max(self.commit, len(log) - rng.randint(1, 2)):]
            prev, former = len(log), log[-1][0] if log else 0
            for _ in range(rng.randint(1, 3)):
                changed = entry(*sorted(self.voters() ^ {rng.randint(3, 5)}))
                log.append((term, rng.choice((changed, b"", b""))))
            await self.seats[0].give(term, prev, former, log[prev:])
            await self.check_voters(OLD)

    async def takes_a_snapshot(self):
        """Of what it has applied, at once or a little later."""
        await self.c.sleep(self.c.rng.choice((0, 4)) * self.c.config["apply_ms"])
        await self.c.cmd(1, "SNAPSHOT")
        self.snapshot = max((act.index for act in self.c.log.acts(1)
                             if act.kind == SNAPSHOT), default=0)

    async def check_voters(self, hint):
        """It goes by the latest."""
        found, wanted = await members(self.c, 1), sorted(self.voters())
        self.c.check(found == wanted, node=1, observed=str(found), hint=hint,
                     expected=f"MEMBERS is answered by {wanted}, the latest in its log")

    async def check_campaigns(self):
        """Who has a vote stands for election, and so does who loses it by the latest
        voters, until that is committed. Of an earlier removal that is not known to be
        committed the assignment says nothing."""
        c, asked = self.c, self.seats[0].vote_requests
        since = [self.voters(last) for last in range(self.known, len(self.entries) + 1)]
        since = [one for one, _ in itertools.groupby(since)]
        await c.sleep(20)       # what it had sent before has arrived
        before = len(asked)
        if any(1 in one for one in since[-2:]):
            await c.until(lambda: len(asked) > before, rule=MAY_LEAD, limit_s=5,
                          what="node 1 stands for election: " + (
                              "it has a vote" if 1 in since[-1] else
                              "its removal is not known to be committed"))
        elif not any(1 in one for one in since):
            await c.sleep(c.config["election_max_ms"] + 100)
            c.check(len(asked) == before, rule=MAY_LEAD, node=1, observed="it does",
                    expected="node 1 does not stand for election: it knows that the voters "
                             f"are {sorted(since[-1])}",
                    hint="members_may_lead is a function of the log as it is now, "
                         "whether or not somebody has asked for the voters since.")


@test("Whatever becomes of the log, the latest voters in it count", part="A", points=3,
      ids=[1, 2, 3, 4, 5], peers=[2, 3], spares=[4, 5], worlds=("sim",), seeds=4,
      config=dict(EAGER, apply_ms=150), rule=IN_FORCE)
async def follows_the_log(c):
    """Entries come and are cut off, some of them with voters; some are committed, and
    applied slowly. The node takes snapshots, and loses its power. At times it is asked for
    the voters, and at times left alone until its timeout has passed. At last only the
    end of its log changes."""
    log = Log(c, await voters(c, 2, 3))
    for turn in range(1, 37):
        is_calm = turn > 24
        hint = OLD
        if c.rng.random() < 0.3:    # the new term comes before its entries
            await log.seats[turn % 2].append(TERM * turn)
            await log.check_voters(hint)
        await log.grows(TERM * turn, is_calm)
        if log.commit and c.rng.random() < (0.7 if is_calm else 0.2):
            await log.takes_a_snapshot()
        if c.rng.random() < (0.6 if is_calm else 0.15):
            await power_cut(c, *log.seats)
            log.known = log.snapshot
            hint = ("The node has just started: the latest voters in its log count, or "
                    "else those of its snapshot: the last that were applied, or restored.")
        if c.rng.random() < 0.3:
            await log.check_campaigns()
        if c.rng.random() < 0.9:
            await log.check_voters(hint)
    await log.changes_its_end(TERM * (turn + 1))


@test("Voters come back with a snapshot, as its last entry left them", part="A",
      points=2, ids=[1, 2, 3, 4], peers=[2, 3, 4], spares=[4], config=EAGER,
      worlds=("sim",), rule=KEPT,
      hint="Not the file's, and not the latest in the log: that may be cut off "
           "yet.")
async def in_snapshots(c):
    """Node 4 is given a vote, which is committed and goes into a snapshot; then it
    is to be removed, which is not committed, and is cut off after a restart. Then
    another snapshot is taken."""
    two, three, four = await voters(c, 2, 3, 4)
    await two.give(TERM, entries=[(TERM, entry(1, 2, 3, 4)),
                                  (TERM, entry(1, 2, 3))], commit=1)
    reply = await c.cmd(1, "SNAPSHOT")
    c.check(reply == b"OK", expected="SNAPSHOT is done", observed=repr(reply))
    await power_cut(c, three)
    await three.append(2 * TERM, 1, TERM, [(2 * TERM, b"")])
    two.votes = True
    await stands_in_vain(c, [two, three, four], "a majority of 1, 2, 3, 4 is "
                         "three", KEPT)
    await three.append(3 * TERM, 2, 2 * TERM, commit=2)
    await c.cmd(1, "SNAPSHOT")
    await power_cut(c, three)
    found = await members(c, 1)
    c.check(found == [1, 2, 3, 4], node=1, observed=str(found),
            expected="the next snapshot has the voters 1, 2, 3, 4, too",
            hint="No entry with voters was applied since: they came with a snapshot.")


@test("A snapshot shows one moment, though commands go on", part="A", points=1,
      ids=[1, 2], spares=[2], config=EAGER, worlds=("sim",),
      needs="in_force_at_once",
      rule="handout/raft/machine.h, snapshot: the state as it was when its first piece "
           "was made",
      hint="The store's first piece is made in the same call as yours.")
async def one_moment(c):
    """Node 1, the only voter, begins a snapshot on a full disk, and gives it up. Then it
    counts up while it takes one, and loses its power. What the log holds behind the
    snapshot is applied again."""
    await c.kv.client([1]).set("x", "1")
    await c.disk.set(1, sync_us=0)      # entries commit while a piece is written
    for letter in (b"x", b"y"):
        await c.cmd(1, "SET", letter, letter * 65000)
    await c.disk.set(1, room=0)
    await c.cmd(1, "SNAPSHOT")
    await c.disk.set(1, full=1 << 30)
    count = 0
    for _ in range(2):
        taken = asyncio.ensure_future(c.cmd(1, "SNAPSHOT"))
        while not taken.done():
            count += 1
            await c.cmd(1, "INCR", "count")
        await c.restart(1)
        await c.kv.client([1]).set("x", "it leads")
        value = await c.cmd(1, "GET", "count")
        c.check(value == str(count).encode(), expected=f"count is {count}, as before",
                observed=repr(value), node=1)

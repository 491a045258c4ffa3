"""Lab 2, part B: a node among others whose every deed is drawn.

A model of Figure 2 says what the node has to answer, whatever it is just then,
and from when to when it may stand for election.
"""

from __future__ import annotations

from math import inf

from conclave import TOLERANCE_MS, Cluster, Frame, Method, Patience

from .causes import test
from .words import (ALL, CANDIDATES, FOLLOWERS, LEADER_OF, LOG_CHECK,
                    OF_FIVE, SOON_S, SPLIT, VOTE_1, VOTE_2, Seat,
                    check_vote, requests, sit, term_of)

TIMES = {"heartbeat_ms": 150, "election_min_ms": 300, "election_max_ms": 350,
         "rpc_timeout_ms": 140}
SLACK_MS = TOLERANCE_MS  # a node may think, tick and sync
JUMP = 1000        # terms: more than the node can have entered by itself
LOG = [1, 2, 2]    # the node's: its last entry is 3, of term 2
BEHIND = [(2, 2), (9, 1), (0, 0)]
LOGS = [*BEHIND, (3, 2), (4, 2), (1, 3)]


class Model:
    """What node 1 is, by all that it has been told."""

    def __init__(self, c: Cluster, seats: list[Seat]):
        self.c, self.rng, self.seats = c, c.rng, seats
        self.term = LOG[-1]
        self.vote: int | None = None
        self.leads = False
        self.logs: dict[tuple[int, int], tuple[int, int]] = {}  # of candidates
        self.leaders: dict[int, int] = {}   # of each term that had one
        self.reigns: dict[int, tuple[float, float]] = {}    # of node 1
        self.yielded: dict[int, float] = {}  # when, in terms that it stood in
        self.waits_ms: list[float] = []      # from a leader's word to standing
        self.checked = 0, -1                 # term and leader last asked for
        self.has_just_voted = False          # no heartbeat since its last vote

    # What happens to it

    def restart_timer(self, since_ms: float, why: str,
                      by_leader: bool = False) -> None:
        """That was at some time from since_ms to now."""
        self.from_ms = since_ms + TIMES["election_min_ms"] - SLACK_MS
        self.until_ms = (self.c.now_ms() + TIMES["election_max_ms"]
                         + SLACK_MS)
        self.since_ms, self.why, self.by_leader = since_ms, why, by_leader
        self.since = len(self.c.frames)

    def enter(self, term: int) -> None:
        """Rules for all servers, 2. A leader that is deposed may stand at
        once, or wait for a whole timeout."""
        if term <= self.term:
            return
        if self.leads:
            now_ms = self.c.now_ms()
            self.reigns[self.term] = self.reigns[self.term][0], now_ms
            self.restart_timer(now_ms, "it stepped down")
            self.from_ms = now_ms
        elif self.vote == 1 and self.term not in self.yielded:
            # A candidate that steps down may restart its timer, or let it run.
            self.until_ms = (self.c.now_ms() + TIMES["election_max_ms"]
                             + SLACK_MS)
        self.term, self.vote, self.leads = term, None, False

    # What others do

    async def ask(self, above: int | None = None) -> None:
        """Somebody wants its vote."""
        seat, since_ms = self.rng.choice(self.seats), self.c.now_ms()
        term = self.term + (self.rng.choice((-1, 0, 0, 0, 1, 1, JUMP))
                            if above is None else above)
        last = self.logs.setdefault((seat.id, term), self.rng.choice(LOGS))
        self.enter(term)
        why, rule = "node 1 has not voted in this term", ALL
        if term < self.term:
            why, rule = "the request's term is older than node 1's", VOTE_1
        elif self.vote not in (None, seat.id):
            why, rule = f"node 1 already voted for node {self.vote}", VOTE_2
        elif last in BEHIND:
            why, rule = "the candidate's log is less up-to-date", LOG_CHECK
        granted = rule == ALL
        check_vote(self.c, await seat.ask_vote(term, *last), granted,
                   self.term, why, rule,
                   hint="Decide a vote only from the term, votedFor and the "
                        "two logs. A change of role or leader within a term "
                        "neither clears votedFor nor prevents a vote.")
        if granted:
            may_run_on = self.from_ms if self.vote == seat.id else inf
            self.vote, self.has_just_voted = seat.id, True
            self.restart_timer(since_ms, f"it voted for node {seat.id}")
            self.from_ms = min(self.from_ms, may_run_on)

    async def beat(self, above: int | None = None) -> None:
        """Somebody leads, or has led."""
        since_ms = self.c.now_ms()
        term = self.term + (self.rng.choice((-1, 0, 0, 0, 1, 3))
                            if above is None else above)
        term += self.leaders.get(term) == 1
        leader = self.leaders.setdefault(term, self.rng.choice(self.seats).id)
        seat = next(one for one in self.seats if one.id == leader)
        self.enter(term)
        answer = await seat.beat(term)
        self.c.note(f"node {leader} sends a heartbeat in term {term}; node 1 "
                    f"replies success={answer['success']}, term "
                    f"{answer['term']}")
        wanted = "success" if term == self.term else "a rejection"
        self.c.check(answer["term"] == self.term
                     and answer["success"] == (term == self.term), rule=ALL,
                     expected=f"{wanted} with term {self.term} in reply to a "
                              f"heartbeat of term {term}",
                     observed=f"success={answer['success']} with term "
                              f"{answer['term']}",
                     hint="Call election_saw_term with the term of every "
                          "message. Only a higher term may change the node's "
                          "state.")
        if term == self.term:
            self.restart_timer(since_ms,
                               "it received a heartbeat from the leader, node "
                               f"{leader}", by_leader=True)
            self.yielded.setdefault(term, self.c.now_ms())
            self.has_just_voted = False

    async def ask_for_spent_vote(self) -> None:
        """Its vote stays given, whether it has won, lost or heard a leader."""
        if self.vote is None or self.from_ms - self.c.now_ms() < 100:
            return
        if not self.leads and self.rng.random() < 0.5:
            await self.beat(above=0)
        await self.ask(above=0)

    # What it does itself

    async def stand(self) -> None:
        """Nobody speaks: it stands for election, and is answered."""
        asked: dict[int, Frame] = {}
        for seat in self.seats:
            request = await seat.asked_for_vote(SOON_S)
            patience = Patience(SOON_S)
            while term_of(request) <= self.term:
                self.c.check(
                    not patience.over(), rule=ALL, node=1,
                    expected="node 1 starts an election in a term above "
                             f"{self.term}, which a peer has told it",
                    observed=f"after {SOON_S:g} s, it still requests votes "
                             f"in term {term_of(request)}",
                    hint="Adopt a higher term from a reply too, also if that "
                         "reply's election is over.")
                request = await seat.asked_for_vote(SOON_S)
            asked[seat.id] = request
        self.check_request(next(
            one for one in requests(self.c, Method.REQUEST_VOTE, self.since)
            if one.frm == 1 and term_of(one) > self.term))
        self.term, self.vote = self.term + 1, 1
        self.restart_timer(self.c.now_ms(), "it started its previous election")
        self.c.note(f"node 1 requests votes in term {self.term}")
        await self.answer(asked)

    async def answer(self, asked: dict[int, Frame]) -> None:
        """Some peers answer a campaign. Or all refuse it, just in time."""
        term, votes = self.term, 1
        is_lost = self.rng.random() < 0.25
        await self.c.sleep(100 if is_lost else 0)
        for seat in self.rng.sample(self.seats,
                                    4 if is_lost else self.rng.randint(0, 4)):
            await self.c.sleep(self.rng.randint(2, 5 if is_lost else 30))
            if self.is_cancelled(asked[seat.id]):
                continue
            later = self.term + self.rng.choice((1, 2, JUMP, JUMP))
            told = 0 if is_lost else self.rng.choice((0, 0, 0, later))
            if not told and self.rng.random() < 0.1:
                self.c.note(f"node {seat.id} replies with an error")
                await seat.fail(asked[seat.id])
            elif told or is_lost or self.rng.random() < 0.25:
                self.c.note(f"node {seat.id} refuses its vote, with term "
                            f"{told or term}")
                await seat.refuse(asked[seat.id], told)
            else:
                self.c.note(f"node {seat.id} grants its vote")
                await seat.grant(asked[seat.id])
                votes += term == self.term
            if votes == 3 and not self.leads:
                self.leads, self.leaders[term] = True, 1
                self.reigns[term] = self.c.now_ms(), inf
            was_leader = self.leads
            self.enter(told)
            if self.leads != was_leader:
                return

    async def check_leader(self) -> None:
        """Whom it names to clients: who is known to lead its term."""
        known = self.leaders.get(self.term, -1)
        if self.checked == (self.term, known):
            return
        self.checked = self.term, known
        status = await self.c.status(1)
        if known == 1 and status["role"] != "leader":
            known = -1  # the last vote is still on its way
        if known != 1 and self.has_just_voted and status["leader"] == -1:
            return  # a voter may name no leader until the next heartbeat
        with self.c.aside():
            self.c.check(status["term"] != self.term
                         or status["leader"] == known,
                         expected=f"in term {self.term}, node 1's raft.leader "
                                  "is "
                         + (f"node {known}" if known >= 0
                            else "NO_NODE (that is, -1)"),
                         observed=f"node 1's role is {status['role']}, and "
                                  f"raft.leader is {status['leader']}",
                         rule=LEADER_OF,
                         hint="Set raft.leader to NO_NODE whenever a new term "
                              "starts, including when your node starts an "
                              "election. Set raft.leader to the sender when "
                              "the first heartbeat of that term arrives.")

    def is_cancelled(self, request: Frame) -> bool:
        """Whether node 1 has taken a call back: then it hears no answer."""
        return any(one.type == "CANCEL" and one.frm == 1
                   and (one.to, one.call_id) == (request.to, request.call_id)
                   for one in self.c.frames[self.since:])

    def check_request(self, frame: Frame) -> None:
        """Its first request in a new term."""
        at_ms, msg = frame.time_us / 1000, frame.msg or {}
        with self.c.aside():
            self.c.check(self.from_ms <= at_ms <= self.until_ms,
                         rule=FOLLOWERS + " 2",
                         expected="node 1 starts an election "
                                  f"{TIMES['election_min_ms']} to "
                                  f"{TIMES['election_max_ms']} ms after "
                                  f"{self.why}",
                         observed="node 1 requested votes after "
                                  f"{at_ms - self.since_ms:.0f} ms",
                         hint="Restart the timer with a full timeout whenever "
                              "you hear from the current leader, grant a "
                              "vote, or start an election. Read its range "
                              "from node_config()."
                              if at_ms < self.from_ms else
                              "Do not restart the timer when you refuse a "
                              "vote or lose an election. A new term alone "
                              "does not restart a follower's timer.")
        if self.by_leader:
            self.waits_ms.append(at_ms - self.since_ms)
        said = msg["term"], msg["last_log_index"], msg["last_log_term"]
        self.c.check(said == (self.term + 1, len(LOG), LOG[-1]),
                     rule=CANDIDATES + " 1",
                     expected=f"a RequestVote with term {self.term + 1}, "
                              f"last_log_index {len(LOG)} and last_log_term "
                              f"{LOG[-1]}",
                     observed="term {}, last_log_index {} and last_log_term "
                              "{}".format(*said),
                     hint="Each election increments the term by one. Take the "
                          "last index from store_last_index() and its term "
                          "from store_term_at().")

    def check_all_requests(self) -> None:
        """Of the whole test: who is led asks for no vote, who does not lead
        sends no heartbeats, and timeouts are drawn."""
        def sent(method: int) -> list[Frame]:
            return [one for one in requests(self.c, method) if one.frm == 1]

        for one in sent(Method.REQUEST_VOTE):
            late_ms = one.time_us / 1000 - self.yielded.get(term_of(one), inf)
            self.c.check(late_ms <= SLACK_MS, rule=CANDIDATES + " 3",
                         expected="node 1 stops requesting votes in a term "
                                  "once it has heard from that term's leader",
                         observed="node 1 sent a RequestVote in frame "
                                  f"{one.n}, {late_ms:.0f} ms later",
                         hint="Before you retry a RequestVote, check that the "
                              "node is still a candidate in that term.")
        for one in sent(Method.APPEND_ENTRIES):
            first_ms, last_ms = self.reigns.get(term_of(one), (inf, 0))
            self.c.check(first_ms <= one.time_us / 1000 <= last_ms + SLACK_MS,
                         rule=CANDIDATES + " 2",
                         expected="node 1 acts as leader only after three of "
                                  "five nodes voted for it, and only until it "
                                  "sees a higher term",
                         observed=f"node 1 sent frame {one.n} as leader of "
                                  f"term {term_of(one)}",
                         hint="Call election_saw_term for late replies too."
                              if term_of(one) in self.reigns else None)
        # Eight of 50 ms that are drawn lie within 5 once in a million times.
        waits_ms = sorted(self.waits_ms)
        self.c.check(len(waits_ms) < 8 or waits_ms[-1] - waits_ms[0] > 5,
                     rule=SPLIT, expected="after each heartbeat, node 1 "
                                          "chooses a new random timeout of "
                                          f"{TIMES['election_min_ms']} to "
                                          f"{TIMES['election_max_ms']} ms",
                     observed="node 1's timeouts were "
                     + ", ".join(f"{one:.0f}" for one in waits_ms) + " ms")


@test("A node follows Figure 2 for random sequences of messages",
      part="B", points=3, **OF_FIVE, config=TIMES, logs={1: LOG}, seeds=4,
      needs=("stands", "grants_a_vote"), worlds=("sim",), rule=ALL,
      about="vote-once")
async def figure_two(c):
    """The node receives RequestVote and AppendEntries with older, current and
    newer terms. Its own requests are granted, refused, answered with a higher
    term, answered with an error, or ignored."""
    model = Model(c, await sit(c, 2, 3, 4, 5))
    await model.beat(above=20)  # it may have stood before all were there
    for _ in range(85):
        left_ms = 300 if model.leads else model.from_ms - c.now_ms()
        if left_ms <= 0 or (not model.leads and c.rng.random() < 0.3):
            await model.stand()
        else:
            await c.sleep(left_ms * c.rng.random() ** 0.5)
            await c.rng.choice((model.ask, model.ask, model.beat))()
        await model.check_leader()
        if c.rng.random() < 0.5:
            await model.ask_for_spent_vote()
    model.check_all_requests()

"""A simulated store whose nodes are deployed, and lose their disks.

A voter is *lost* until it has first applied an entry, and again from the loss
of its disk until it has applied one that was committed later. It must then run
for SETTLE_MS, so that the entry is durable.
"""

import random

from sim_world import World, plain

SETTLE_MS = 30
STEP_MS = 50
RECOVERY_MS = 20_000


class Store(World):
    """The configuration has only the lines of the nodes, and `settings`."""

    def found(self, seed, voters, spares=0, settings=""):
        self.ids = list(range(1, voters + spares + 1))
        self.voters = self.ids[:voters]
        text = "cluster 1\n" + settings + "".join(
            f"node {n} listen=s:{1000 + n} client=s:{2000 + n}"
            + ("\n" if n in self.voters else " spare\n") for n in self.ids)
        self("cluster", seed, text.encode().hex())
        self("deploy")
        self.lines, self.now_us = [], 0
        self.up = set()
        self.lost = dict.fromkeys(self.ids, 0)  # the index that each must pass
        self.caught_up_us = {}
        self.entries = {}
        self.pending, self.acknowledged = {}, []
        self.writes = 0
        self.log = []

    def start(self, *nodes):
        for node in nodes:
            if node not in self.up:
                self("start", node)
                self.up.add(node)

    def kill(self, *nodes):
        for node in nodes:
            self("kill", node)
        self.read_lines()

    def lose_disk(self, node):
        self.kill(node)
        for name in self("files", node)[::2]:
            if name:
                self("drop", node, name)
        self.lost[node] = max(self.entries, default=0)

    def leader(self):
        return int(self("leader")[0])

    def write(self, node):
        """Sends a write of a new key, and does not wait for its reply."""
        self.writes += 1
        client = self("connect", node, "resp")[0]
        self("send", client, f"SET k{self.writes} 1\r\n".encode().hex())
        self.pending[client] = f"k{self.writes}"

    def run(self, ms):
        super().run(ms)
        self.read_lines()

    def read_lines(self):
        lines, self.lines = self.lines, []
        for kind, time, *words in lines:
            if kind == "C" and words[0] in self.pending:
                key = self.pending.pop(words[0])
                if plain(words[1]) == "OK":
                    self.acknowledged.append(key)
            elif kind == "P" and words[1] == "apply":
                self.note_entry(int(time), int(words[0]), int(words[2]),
                                words[3:6])
            elif kind == "T":
                self.log.append(" ".join(words))
            elif kind == "X":
                assert words[1] in ("killed", "stopped"), " ".join(words)
                self.settle(int(time))
                self.up.discard(int(words[0]))
                self.caught_up_us.pop(int(words[0]), None)
        self.settle(self.now_us)

    def note_entry(self, time_us, node, index, entry):
        assert self.entries.setdefault(index, entry) == entry, \
            f"node {node} applied another entry at index {index}"
        if index > self.lost.get(node, index):
            self.caught_up_us.setdefault(node, time_us)

    def settle(self, now_us):
        for node, since_us in list(self.caught_up_us.items()):
            if now_us - since_us >= SETTLE_MS * 1000:
                del self.lost[node], self.caught_up_us[node]

    def serve(self, *words, ms=RECOVERY_MS):
        """The first reply of a leader that is no error, or None."""
        until_us = self.now_us + ms * 1000
        while self.now_us < until_us:
            self.run(STEP_MS)
            if self.leader() in self.up:
                reply = self.hear(self.leader(), "resp",
                                  " ".join(map(str, words)) + "\r\n", 1000)
                if reply not in (None, "closed") and reply[:2] != b"-".hex():
                    return plain(reply)
        return None

    def commit(self):
        assert self.serve("SET", f"c{self.writes}", 1) == "OK", "no leader"
        self.acknowledged.append(f"c{self.writes}")
        self.writes += 1

    def check_nothing_is_lost(self):
        """With all voters running, the store must recover by itself."""
        self("heal")
        self("resume", "*")
        self.run(STEP_MS)
        self.start(*self.voters)
        self.commit()
        keys = list(self.acknowledged)
        found = self.serve("EXISTS", *keys)
        assert found == str(len(keys)), f"{found} of {len(keys)} keys are left"


class Accidents:
    """Random faults, in which at most a minority of the voters is lost."""

    def __init__(self, store, seed):
        self.store = store
        self.rng = random.Random(seed)
        self.losses = 0

    def some(self, least=1):
        voters = self.store.voters
        return self.rng.sample(voters, self.rng.randint(least, len(voters)))

    def run(self, count):
        actions = (self.start, self.start, self.start, self.kill_one,
                   self.lose_disk, self.lose_disk, self.lose_a_holder,
                   self.restart_all, self.partition, self.heal, self.heal,
                   self.pause, self.take_snapshot, self.crash_soon)
        self.store.start(*self.some(len(self.store.voters) // 2 + 1))
        self.pass_time(self.rng.randrange(150, 700))
        for action in self.rng.choices(actions, k=count):
            action()
            self.pass_time(self.rng.choice((0, 1, 5, 50, 400, 800)))

    def pass_time(self, ms):
        """A deposed leader gets writes too."""
        for step in [ms / 3] * 3:
            for node in {self.store.leader(), self.some()[0]} & self.store.up:
                self.store.write(node)
            self.store.run(step)

    def start(self):
        self.store.start(*self.some())

    def kill_one(self):
        self.store.kill(self.some()[0])

    def lose_disk(self, node=None):
        store, node = self.store, node or self.some()[0]
        lost = {node, *store.lost} & set(store.voters)
        if 2 * len(lost) < len(store.voters):
            store.lose_disk(node)
            self.losses += 1
            if self.rng.random() < 0.7:
                store.start(node)

    def lose_a_holder(self):
        """A bare majority takes writes, and then stops and loses disks."""
        store = self.store
        order = self.some(len(store.voters))
        lagging, holders = order[:len(order) // 2], order[len(order) // 2:]
        store.kill(*lagging)
        self.pass_time(self.rng.choice((20, 700)))
        store.kill(*holders)
        for node in holders[1:]:
            self.lose_disk(node)
        store.start(*lagging, *holders[1:])

    def restart_all(self):
        self.store.kill(*self.store.voters)
        self.start()

    def partition(self):
        self.store("partition", ",".join(map(str, self.some())), "rest")

    def heal(self):
        self.store("heal")
        self.store("resume", "*")

    def pause(self):
        self.store("pause", self.rng.choice(("leader", self.some()[0])))

    def take_snapshot(self):
        for node in set(self.some()) & self.store.up:
            client = self.store("connect", node, "resp")[0]
            self.store("send", client, b"SNAPSHOT\r\n".hex())

    def crash_soon(self):
        self.store("crash", self.some()[0],
                   self.rng.choice(("send", "write", "sync", "synced")),
                   self.rng.randint(1, 8))

    def stop(self):
        for node in self.store.voters:
            for point in "send", "write", "sync", "synced":
                self.store("crash", node, point, 0)

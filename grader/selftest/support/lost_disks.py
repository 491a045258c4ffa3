"""Clients and accidents for the stores of deployed_stores.py."""

import collections
import random

STEP_MS = 50
RECOVERY_MS = 100_000
# The shards of the hash tags.
SHARDS = {"{a}": 15, "{b}": 3, "{c}": 7}
MAX_REDIRECTS = 2


def is_served(lines):
    return bool(lines) and not any(line.startswith("-") for line in lines)


class Clients:
    """Writes pairs of keys atomically, counts in sessions, and moves shards.
    It remembers what the store has acknowledged."""

    def __init__(self, store, seed):
        self.store = store
        self.rng = random.Random(f"clients {seed}")
        self.routes = {}     # by tag: the node that is tried first
        self.pairs = []
        self.acknowledged = set()
        self.sessions = {}
        self.sequences = {"{a}": 1, "{b}": 1}
        self.successes = collections.Counter()

    def request(self, tag, commands, on_success, redirects=0):
        """Does not wait. A deposed leader gets requests too."""
        def on_reply(lines):
            moves = [line for line in lines if line.startswith("-MOVED")]
            if moves and redirects < MAX_REDIRECTS:
                port = int(moves[0].rpartition(":")[2])
                self.routes[tag] = self.store.node_at(port)
                self.request(tag, commands, on_success, redirects + 1)
            elif is_served(lines):
                on_success(lines)

        running = sorted(self.store.up)
        node = self.routes.get(tag)
        if node not in running or not redirects and self.rng.random() < 0.3:
            node = self.rng.choice(running or [None])
        if node:
            self.store.send(node, commands, on_reply)

    def until(self, check, what):
        for _ in range(RECOVERY_MS // STEP_MS):
            if check():
                return
            self.store.run(STEP_MS)
        raise AssertionError(f"timed out waiting until {what}")

    def serve(self, tag, command):
        """The lines of the first reply that is no error."""
        replies = []

        def is_answered():
            if not replies:
                self.request(tag, [command], replies.append)
                self.store.run(STEP_MS)
            return replies

        self.until(is_answered, f"the store serves {command:.60}")
        return replies[0]

    def ask(self, node, command):
        """The lines of one node's reply."""
        replies = []
        self.store.send(node, [command], replies.append)
        self.until(lambda: replies, f"node {node} answers {command}")
        return replies[0]

    def info(self, node):
        return dict(line.split(":", 1) for line in self.ask(node, "INFO raft")
                    if ":" in line)

    def act(self):
        self.write_pair()
        self.count(self.rng.choice(sorted(self.sequences)))
        if len(self.store.groups) > 1 and self.rng.random() < 0.15:
            self.move_shard()

    def write_pair(self):
        tags = self.rng.sample(sorted(self.sequences), 2)
        is_transaction = self.rng.random() < 0.5
        if self.store.lab == "sharding":
            tags[1], is_transaction = tags[0], False
        number = len(self.pairs)
        pair = f"{tags[0]}x{number}", f"{tags[1]}y{number}"
        commands = [f"MSET {pair[0]} 1 {pair[1]} 1"]
        if is_transaction:
            commands = ["MULTI", *(f"SET {key} 1" for key in pair), "EXEC"]

        def on_success(lines):
            if lines[-1] == "+OK":
                self.acknowledged.add(pair)
                self.successes["pairs"] += 1

        self.pairs.append(pair)
        self.request(tags[0], commands, on_success)

    def increment(self, tag):
        return (f"REQ {self.sessions[tag]} {self.sequences[tag]} "
                f"INCR {tag}counter")

    def count(self, tag):
        """Repeats the session's request until it is answered."""
        sequence = self.sequences[tag]

        def on_count(lines):
            assert lines == [f":{sequence}"], f"REQ {sequence} gave {lines}"
            self.sequences[tag] = max(self.sequences[tag], sequence + 1)
            self.successes["counts"] += 1

        if tag in self.sessions:
            self.request(tag, [self.increment(tag)], on_count)
        else:
            self.request(tag, [f"SESSION {tag}"], lambda lines:
                         self.sessions.setdefault(tag, int(lines[0][1:])))

    def move_shard(self):
        group = self.rng.choice(sorted(self.store.groups))
        shard = SHARDS[self.rng.choice(sorted(self.sequences))]
        self.request("moves", [f"SHARD MOVE {group} {shard}"],
                     lambda _: self.successes.update(["moves"]))

    def commit(self):
        """Waits until one more pair is acknowledged."""
        pair = f"{{a}}x{len(self.pairs)}", f"{{a}}y{len(self.pairs)}"
        self.pairs.append(pair)
        self.serve("{a}", f"MSET {pair[0]} 1 {pair[1]} 1")
        self.acknowledged.add(pair)

    def check_nothing_is_lost(self):
        """With all voters running, the store must recover by itself."""
        store = self.store

        def have_all_caught_up():
            store.start(*store.voters)
            return not store.lost_voters()

        store.heal()
        self.until(have_all_caught_up, "all voters have caught up")
        self.commit()
        for tag in SHARDS:
            self.check_pairs(tag)
        for tag in list(self.sessions):
            expected = [f":{self.sequences[tag]}"]
            found = self.serve(tag, self.increment(tag))
            assert found == expected, f"{tag} counts {found}, not {expected}"

    def check_pairs(self, tag):
        pairs = [pair for pair in self.pairs if pair[0].startswith(tag)]
        acknowledged = set(self.acknowledged)
        if not pairs:
            return
        _, *values = self.serve(
            tag, "MGET " + " ".join(key for pair in pairs for key in pair))
        for pair, first, second in zip(pairs, values[::2], values[1::2],
                                       strict=True):
            assert first == second, f"half of {pair} is stored"
            assert first == "1" or pair not in acknowledged, f"{pair} is lost"


class Accidents:
    """Random faults, in which at most a minority of each group is lost."""

    def __init__(self, clients, seed):
        self.clients = clients
        self.store = clients.store
        self.rng = random.Random(seed)
        self.copies = collections.defaultdict(list)
        self.losses = 0

    def some(self):
        voters = self.store.voters
        return self.rng.sample(voters, self.rng.randint(1, len(voters)))

    def one(self):
        return self.rng.choice(self.store.voters)

    def shuffled_group(self):
        nodes = self.rng.choice(list(self.store.groups.values()))
        return self.rng.sample(nodes, len(nodes))

    def run(self, count):
        store = self.store
        actions = (self.start, self.start, self.start, self.kill_one,
                   self.lose_disk, self.lose_disk, self.lose_a_holder,
                   self.restart_all, self.take_snapshot, self.recover,
                   store.heal, store.heal,
                   lambda: store.cut_off(self.some()),
                   lambda: store.pause(self.one()),
                   lambda: store.crash_soon(self.one(), self.rng))
        store.start(*store.voters)
        self.pass_time(self.rng.randrange(150, 1000))
        for action in self.rng.choices(actions, k=count):
            action()
            self.pass_time(self.rng.choice((0, 1, 5, 50, 400, 800)))
        store.disarm()

    def pass_time(self, ms):
        """The last requests are still in flight afterwards."""
        for step_ms in ms / 2, ms / 2, self.rng.uniform(0, 5):
            self.clients.act()
            self.store.run(step_ms)

    def start(self):
        self.store.start(*self.some())

    def recover(self):
        self.store.heal()
        self.store.start(*self.store.voters)

    def kill_one(self):
        node = self.one()
        self.store.kill(node)
        self.copies[node].append(self.store.copy_files(node))

    def lose_disk(self, node=None):
        """The node gets an old copy, --init by mistake, or nothing."""
        store, node = self.store, node or self.one()
        group = set(store.groups[store.group_of(node)])
        if 2 * len(group & {node, *store.lost_voters()}) >= len(group):
            return
        copy = self.rng.choice([None, *self.copies[node]])
        store.lose_disk(node, copy)
        self.losses += 1
        if not copy and self.rng.random() < 0.3:
            store.init(node)
        if self.rng.random() < 0.7:
            store.start(node)

    def lose_a_holder(self):
        """A bare majority takes writes, and then stops and loses disks."""
        store = self.store
        order = self.shuffled_group()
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

    def take_snapshot(self):
        for node in sorted(self.store.up.intersection(self.some())):
            self.store.send(node, ["SNAPSHOT"], lambda _: None)

    def lose_majority(self):
        """A group of a healthy store must then serve nothing until --init."""
        store, clients = self.store, self.clients
        nodes = self.shuffled_group()
        count = self.rng.randint(len(nodes) // 2 + 1, len(nodes))
        victims, survivors = nodes[:count], nodes[count:]
        if len(store.groups) > 1:
            clients.serve("moves", f"SHARD MOVE {store.group_of(nodes[0])} "
                          f"{SHARDS['{c}']}")
        commit = max(int(clients.info(node)["commit"]) for node in nodes)
        for node in survivors:
            clients.until(lambda: int(clients.info(node)["applied"]) >= commit,
                          f"node {node} has every write")
        store.kill(*self.rng.choice((victims, nodes)))
        for node in victims:
            store.lose_disk(node)
        store.start(*nodes)
        self.check_serves_nothing(nodes)
        if survivors:
            self.check_init_is_demanded(nodes, victims)
            store.kill(*victims)
            for node in victims:
                store.init(node)
            store.start(*store.ids)
            clients.check_nothing_is_lost()

    def check_serves_nothing(self, nodes):
        """A leader's lease may last through the first pause."""
        replies = []
        for _ in range(3):
            self.store.run(400)
            for node in nodes:
                for command in "SET {c}stray 1", "GET {c}stray":
                    self.store.send(node, [command], replies.append)
        self.store.run(400)
        assert replies, "no node has answered"
        assert not any(map(is_served, replies)), f"a node serves: {replies}"

    def check_init_is_demanded(self, nodes, victims):
        clients = self.clients
        expected = ",".join(map(str, sorted(victims)))
        for node in nodes:
            clients.until(
                lambda: clients.info(node)["waits_for_init"] == expected,
                f"node {node} demands --init for {expected}")

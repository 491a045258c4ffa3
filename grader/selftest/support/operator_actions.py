"""Draws sequences of an operator's actions and mistakes.

A wiped or rolled-back voter is lost until it has caught up. Only a minority is
ever lost, and the others first get every write that it had acknowledged. The
seed alone chooses the actions, and each waits for a state, not for a time.
"""

import contextlib
import random
import subprocess

from operated_store import FIRST, IDS

# A peer that remembers the node refuses its old copy. Otherwise, the copy
# keeps running until it is killed.
OLD_COPY_S = 0.3


def run_old_copy(store, node, config, directory, limit_s=OLD_COPY_S):
    with contextlib.suppress(subprocess.TimeoutExpired):
        subprocess.run(
            [store.program, "--config", config, "--id", str(node), "--data",
             directory], cwd=store.where, capture_output=True, timeout=limit_s)


class Operator:
    def __init__(self, store, seed):
        self.store = store
        self.rng = random.Random(seed)
        self.done = []
        self.copies = {node: [] for node in IDS}
        self.files = []

    def run(self, count):
        actions = (self.add, self.remove, self.replace, self.wipe,
                   self.roll_back, self.move, self.start_with_old_file,
                   self.kill, self.take_snapshots, self.revive_retired_ids)
        self.store.catch_up(FIRST)
        self.store.stop(*FIRST)
        for node in FIRST:
            self.keep_copy(node)
        self.store.start(*FIRST)
        for action in self.rng.choices(actions, k=count):
            self.files.append(dict(self.store.lines))
            self.done.append(action.__name__)
            action()
            self.settle()

    def maybe(self):
        return self.rng.random() < 0.5

    def one_of(self, nodes):
        return self.rng.choice(sorted(nodes))

    def some_of(self, nodes, most):
        return self.rng.sample(sorted(nodes), self.rng.randint(1, most))

    def keep_copy(self, node):
        name = f"copy-{node}-{len(self.copies[node])}"
        self.store.copy_directory(node, name)
        self.copies[node].append(name)
        return name

    def has_recovered(self, node):
        """Follows the manual if a lost voter is refused."""
        store = self.store
        if store.has_exited(node) or store.ignored_by(node):
            store.replace_directory(node)
            store.try_start(node)
        return store.has_marker(node)

    def settle(self):
        store = self.store
        store.catch_up(store.intact)
        for node in sorted(store.voters - store.intact):
            store.until(lambda: self.has_recovered(node),
                        f"the lost node {node} has caught up")
            store.intact.add(node)

    def add(self, ids=IDS):
        """The id may have been used before."""
        unused = set(ids) - self.store.voters
        if unused:
            node = self.one_of(unused)
            self.store.replace_directory(node)
            self.store.add(node)

    def remove(self):
        if len(self.store.voters) == 3:
            self.add()
        node = self.one_of(self.store.voters)
        self.store.remove(node)
        self.keep_copy(node)

    def replace(self):
        """A voter misses the addition, and may miss the next election."""
        store = self.store
        behind = self.one_of(store.voters)
        store.stop(behind)
        self.add()
        store.restart(self.one_of(store.voters - {behind}))
        store.start(behind)
        self.remove()

    def kill(self):
        nodes = self.some_of(self.store.intact, len(self.store.intact))
        self.store.stop(*nodes)
        self.keep_copy(nodes[0])
        self.store.start(*nodes)

    def take_snapshots(self):
        for node in self.some_of(self.store.voters, len(self.store.voters)):
            self.store.ask(node, "SNAPSHOT")

    def lose(self, choose_copy):
        store = self.store
        nodes = self.some_of(store.voters, (len(store.voters) - 1) // 2)
        store.stop(*nodes)
        store.catch_up(store.voters - set(nodes))
        for node in nodes:
            store.replace_directory(node, choose_copy(node))
        if self.maybe():
            self.kill()
        for node in nodes:
            store.try_start(node)
        if self.maybe():
            self.kill()

    def wipe(self):
        self.lose(lambda node: None)

    def roll_back(self):
        self.lose(lambda node: self.rng.choice(self.copies[node] or [None]))

    def move(self):
        """The old machine keeps starting its copy, with its old file."""
        store = self.store
        node = self.one_of(store.voters)
        store.stop(node)
        copy, config = self.keep_copy(node), store.copy_file("old")
        store.place(node)
        store.reload()
        store.start(node)
        self.settle()
        if self.maybe():
            store.stop(node)
        for _ in range(self.rng.randint(1, 4)):
            run_old_copy(store, node, config, copy)
        store.restart(node)

    def start_with_old_file(self):
        """The node may be elected, and then leads only the nodes whose
        addresses it knows."""
        store = self.store
        node = self.one_of(store.voters)
        lines = {**self.rng.choice(self.files), node: store.lines[node]}
        with store.other_file(lines):
            store.restart(node)
        store.catch_up([voter for voter in store.voters - {node}
                        if lines[voter] == store.lines[voter]])
        store.reload()

    def revive_retired_ids(self):
        """Two of the first voters return, empty or on their first copies."""
        store = self.store
        retired = self.rng.sample(FIRST, 2)
        for node in retired:
            if node in store.voters:
                self.add(set(IDS) - set(retired))
                store.remove(node)
        is_empty = self.maybe()
        store.place(*retired)
        if self.rng.random() < 0.75:
            self.form_second_cluster(retired, is_empty)
        else:
            for node in retired:
                store.replace_directory(
                    node, None if is_empty else self.copies[node][0])
                store.try_start(node)
        self.meet(retired)
        store.stop(*retired)
        store.vacate(*retired)
        store.reload()

    def form_second_cluster(self, retired, is_new):
        store = self.store
        if is_new:
            store.give_other_cluster(retired)
        else:
            for node in retired:
                store.roll_back(node, self.copies[node][0])
        with store.file_without(store.voters):
            for _ in range(self.rng.randint(1, 4)):   # Each raises the term.
                store.restart(*retired)
                store.write_among(retired, self.rng.choice((1, 100)))
        if self.maybe():
            for node in retired:
                store.ask(node, "SNAPSHOT")

    def meet(self, retired):
        store = self.store
        stopped = sorted(store.voters) if self.maybe() else []
        store.stop(*stopped)
        for node in retired:
            store.copy_file(node)
            store.ask(node, "RELOADPEERS")
        store.start(*stopped)
        store.reload(*store.voters)
        self.settle()
        for node in retired:
            store.until(
                lambda: store.has_exited(node) or store.ignored_by(node)
                or store.has_marker(node), f"node {node} has met the voters")
        store.case.assertIsNone(store.ask_leader("GET", "stray"))

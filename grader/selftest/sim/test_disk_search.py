"""The search of the disk record agrees with what a node can read."""

import random

from sim_world import Base

from conclave.observed.disk_search import DiskSearch, Wanted, can_search
from conclave.observed.disk_events import DiskHistory
from conclave.observed.record import Record

NAMES = "f", "g", "h"


def effects_of(world):
    world("inspect")
    record = Record(lambda violation: None)
    for words in world.lines:
        record.feed(" ".join(words))
    return DiskHistory(record.disk_lines)._effects


class Search(Base):
    def watched(self):
        world = self.world()
        world("watch", 1)
        return world

    def act(self, world, chance, data):
        name, other = chance.sample(NAMES, 2)
        cut = chance.randrange(len(data))
        for command in chance.choice([
                [f"D.APPEND {name} {data}"], [f"D.APPEND {name} {data}"],
                [f"D.APPEND {name} <{data[:cut]}",
                 f"D.APPEND {name} {data[cut:]}"],
                [f"D.WRITE {name} {chance.randrange(30)} {data}"],
                [f"D.CUT {name} {chance.randrange(40)}"],
                [f"D.MOVE {name} {other}"], [f"D.REMOVE {name}"],
                [f"D.SYNC {name}"], [f"D.SYNC {name}"], ["D.SYNCDIR"],
                ["disk 1 fail_at=1", f"D.SYNC {name}", "disk 1 fail_at=0"],
                [f"disk 1 torn=0.5 names={chance.randrange(256)}", "kill 1",
                 "start 1"],
                ["kill 1", f"put 1 {name} {b'damage'.hex()}", "start 1"]]):
            if command.startswith("D."):
                world.ask(1, command)
            else:
                world(command)

    def test_a_command_has_a_copy_exactly_if_a_file_contains_it(self):
        outcomes = set()
        for seed in range(40):
            chance, world = random.Random(seed), self.watched()
            wanted = [Wanted(b"(command-%02d)" % number, 0)
                      for number in range(30)]
            for command in wanted:
                self.act(world, chance, command.data.decode())
            files = {name: world.ask(1, "D.READ", name).encode()
                     for name in world.ask(1, "D.LIST").split()}
            search = DiskSearch(effects_of(world), wanted, wanted)
            for command, copies in search.copies.items():
                self.assertEqual(
                    {(copy.name, copy.offset) for copy in copies
                     if copy.destroyed_by is None},
                    {(name, data.find(command.data))
                     for name, data in files.items() if command.data in data},
                    (seed, command))
                outcomes |= {type(copy.destroyed_by).__name__
                             for copy in copies}
        self.assertEqual(outcomes, {"NoneType", "Change", "Crash", "Sync",
                                    "Replacement"})

    def test_a_match_may_be_part_of_another_command_or_chance(self):
        world = self.watched()
        world.ask(1, "D.APPEND", "f", "a1,entry-10")
        world.ask(1, "D.APPEND", "f", "x" * 400 + "b1,entry-2")
        wanted = [Wanted(data, 0) for data in
                  (b"a1", b"b1", b"entry-1", b"entry-10", b"entry-2")]
        search = DiskSearch(effects_of(world), wanted, wanted)
        self.assertEqual([copy.is_certain for copy, in search.copies.values()],
                         [True, False, False, True, True])

    def test_there_is_no_search_beyond_the_limit_of_the_record(self):
        world = self.watched()
        world("kill 1")
        for is_searchable in True, False:
            world("put", 1, "f", "61" * 1_100_000)
            self.assertEqual(can_search(effects_of(world)), is_searchable)

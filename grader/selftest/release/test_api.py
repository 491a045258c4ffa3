"""Checks that tests written for a released kit still find every name that
they could use, and that kit 1.0's names still do their work."""

import unittest

import api
import sim_world
from conclave import Lab, test
from conclave.language.cluster import Cluster
from release_lists import released

RELEASED = released("api")


def split(parameters):
    """(positional, keyword-only)"""
    before, _, after = " ".join(parameters).partition("*")
    return before.split(), after.split()


def broken_promises(lines):
    classes = api.classes()
    roots = {**api.roots(Cluster), **classes}
    for name, *promised in map(str.split, lines):
        prefix, _, attribute = name.rpartition(".")
        if not (hasattr(roots[prefix], attribute) or prefix in classes
                and attribute in api.members(classes[prefix])):
            yield f"{name} is gone"
            continue
        positional, keywords = split(promised)
        now = split(api.parameters(getattr(roots[prefix], attribute, None)))
        if now[0][:len(positional)] != positional or \
                not set(keywords) <= {*now[0], *now[1]}:
            yield f"{name} took ({' '.join(promised)})"


@test("Kit 1.0's names work", points=1, nodes=1,
      config={"segment_bytes": 65536})
async def old_names(c):
    await c.disk(1, sync_us=1000)
    first = await c.commit(b"first")
    assert (await c.propose(1, b"second")).index == first.index + 1
    await c.all_applied()
    assert c.book() == [first.data, b"second"]
    assert c.applied(1)[-1].head == b"second"
    writes, _, syncs = await c.disk_counts(1)
    assert writes > 0 and syncs > 0

    await c.kill(1)
    image, sizes = await c.disk_image(1), await c.disk_files(1)
    assert sizes == {name: len(data) for name, data in image.items()} != {}
    assert await c.disk_bytes(1) == sum(sizes.values())
    name = max(sizes, key=sizes.get)
    await c.disk_flip(1, name, 5)
    assert (await c.disk_image(1))[name][5] == image[name][5] ^ 1
    await c.disk_erase(1)
    assert await c.disk_files(1) == {}
    await c.disk_restore(1, image)
    assert await c.try_start(1) == ""
    await c.all_applied()


class Api(unittest.TestCase):
    def test_every_released_name_exists_and_takes_its_parameters(self):
        self.assertGreaterEqual(len(RELEASED), 3)
        for kit, lines in RELEASED.items():
            with self.subTest(kit=kit):
                self.assertGreater(len(lines), 100)
                self.assertEqual(list(broken_promises(lines)), [])

    def test_a_dropped_name_or_parameter_is_noticed(self):
        self.assertEqual(
            list(broken_promises(["c.absent", "c.kill target", "c.kill node",
                                  "conclave.test title * worth"])),
            ["c.absent is gone", "c.kill took (target)",
             "conclave.test took (title * worth)"])

    def test_the_fields_of_exported_classes_are_recorded(self):
        names = {line.split()[0] for line in api.lines(Cluster)}
        fields = ["conclave.Lab.title", "conclave.Lab.last_step",
                  "conclave.Failure.expected", "conclave.Frame.payload"]
        self.assertLessEqual(set(fields), names)
        self.assertEqual(list(broken_promises([*fields, "conclave.Lab.size"])),
                         ["conclave.Lab.size is gone"])

    def test_a_lab_is_declared_as_in_kit_1_0(self):
        lab = Lab(name="election", folder="2-election", title="Lab 2",
                  hours="8-12", parts={"A": "the voter"},
                  binary="node-election", stages=["rpc", "election"])
        self.assertEqual((lab.name, lab.number, lab.binary),
                         ("election", 2, "node-election"))

    def test_a_test_written_for_kit_1_0_passes(self):
        sim_world.holds(self, "persistence", old_names, [1])

"""The picture's text form says what its view holds and its table shows."""

import random
import re
import unittest
from xml.etree import ElementTree

from conclave.picture import picture
from random_views import random_view

RANGE = r"entr(?:y|ies) (\d+)(?:–(\d+))?"


def indexes(pattern, text):
    return [index for first, last in re.findall(pattern, text)
            for index in range(int(first), int(last or first) + 1)]


def peers(pattern, text):
    found = re.search(pattern + r" (?:node|group)s? ([\d, and]+)", text)
    return set(map(int, re.findall(r"\d+", found[1]))) if found else set()


class TextForm(unittest.TestCase):
    def cases(self):
        """A view, its drawn tables, and its sentences."""
        rng = random.Random(1)
        for _ in range(60):
            view = random_view(rng)
            *_, tables, items = ElementTree.fromstring(
                f"<p>{picture.draw(view)}</p>")
            yield view, tables, [item.text for item in items]

    def test_each_entry_is_told_once_with_its_term_and_command(self):
        for view, _, items in self.cases():
            for node, text in zip(view["nodes"], items):
                self.assertIn(f" {node['id']}: {node['role']}, term "
                              f"{node['term']}", text)
                told = [(index, int(term)) for first, last, term
                        in re.findall(RANGE + r" of term (\d+)", text)
                        for index in range(int(first), int(last or first) + 1)]
                self.assertEqual(told, [
                    (index, term) for first, last, term in node["log"]
                    for index in range(first, last + 1)
                    if index > node["base"]], text)
                self.assertEqual(
                    indexes(RANGE + " not shown", text),
                    list(range(node["base"] + 1, told[0][0] if told else 0)))
                commands = re.findall(
                    r"entry (\d+) of term \d+ \(<(\d+)>(, which)?", text)
                for index, command, remark in commands:
                    self.assertEqual(index, command)
                    self.assertEqual(bool(remark),
                                     int(index) in node["ineffective"])
                self.assertEqual(len(commands), 0 if view["is_busy"] else min(
                    12, len(node["commands"]), len(told)), text)

    def test_the_committed_entries_are_the_solid_ones(self):
        count = 0
        for view, tables, items in self.cases():
            rows = [group for group in tables.iter("g")
                    if group.get("class", "").startswith("row")]
            for node, row, text in zip(view["nodes"], rows, items):
                committed = indexes("Committed: " + RANGE, text)
                last = node["log"][-1][1] if node["log"] else node["base"]
                self.assertEqual(
                    committed + indexes("be committed: " + RANGE, text),
                    list(range(1, last + 1)))
                self.assertEqual("Not known" in text, len(committed) < last)
                for cell in row.findall("g"):
                    shown = re.search(r"<(\d+)>", "".join(cell.itertext()))
                    if shown and int(shown[1]) > node["base"]:
                        count += 1
                        self.assertEqual("committed" in cell.get("class"),
                                         int(shown[1]) in committed, text)
        self.assertGreater(count, 50)

    def test_a_cluster_too_large_for_the_ring_still_has_its_text(self):
        view = random_view(random.Random(1))
        view["nodes"] = [{**view["nodes"][0], "id": number}
                         for number in range(1, picture.MAX_RING_NODES + 2)]
        grid, tables, items = ElementTree.fromstring(
            f"<p>{picture.draw(view)}</p>")
        self.assertEqual(len(grid.findall("g")), len(view["nodes"]))
        self.assertEqual(tables.get("class"), "tables")
        self.assertRegex(items[picture.MAX_RING_NODES].text, r"^\w+ 8: ")

    def test_each_direction_of_each_link_is_told(self):
        for view, _, items in self.cases():
            ids = {node["id"] for node in view["nodes"]}
            for own, text in zip(sorted(ids), items):
                both = peers("open to", text)
                self.assertEqual(
                    both | peers("send to but not receive from", text),
                    {peer for peer in ids - {own}
                     if (own, peer) not in view["cuts"]})
                self.assertEqual(
                    both | peers("receive from but not send to", text),
                    {peer for peer in ids - {own}
                     if (peer, own) not in view["cuts"]})

    def test_tables_clients_and_labelled_messages_follow_the_nodes(self):
        for view, _, items in self.cases():
            rest = items[len(view["nodes"]):]
            self.assertEqual(rest[:3], [
                "key: a; value: 1", "A note.",
                "A client at node 1 sent GET a. It is waiting."])
            links = {tuple(map(int, re.findall(r"\d+", text)[:2])): text
                     for text in rest[3:]}
            labelled = [one for one in view["messages"] if one["label"]]
            self.assertEqual(set(links), {one["link"] for one in labelled})
            for message in labelled:
                self.assertIn(
                    f"{message['kind']}, {message['label']}, "
                    + ("late, " if message["late"] else "")
                    + message["fate"].replace("flying", "in flight"),
                    links[message["link"]])

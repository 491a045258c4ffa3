"""Proves that the demo's view fits every terminal and tells what is known, that
its prompt can be edited, and that its clients find who leads."""

import argparse
import asyncio
import itertools
import pathlib
import socket
import sys
import tempfile
import unittest
from unittest import mock

from conclave.common import ports
from conclave.demo import __main__ as demo
from conclave.demo import cluster
from conclave.demo import screen as demo_screen
from conclave.demo.client import Line, Whom
from conclave.demo.cluster import BadFolder, Folder
from conclave.reports.lanes import Faults
from conclave.common.failure import GraderError
from conclave.demo.lab import Column, LabDemo, find
from conclave.demo.editor import Editor
from conclave.demo.watch import Health, Watch


class Drawing(unittest.TestCase):
    def scene(self):
        faults = Faults([1, 2, 3])
        faults.obey(["partition", "1", "2,3"])
        return demo_screen.Scene(
            "a title", [1, 2, 3], {one: f"127.0.0.1:700{one}"
                                   for one in (1, 2, 3)},
            {1: "up", 2: "down", 3: "up"},
            {1: Health(True, "leader", 7, 1, True,
                       {"term": 7, "commit": 12, "keys": 5}), 2: Health(),
             3: Health()}, faults,
            [Column("term"), Column("commit", needs=44), Column("keys")])

    def test_no_size_is_too_small(self):
        for width in range(1, 140, 3):
            for height in range(1, 40):
                lines = demo_screen.view(self.scene(), width, height,
                                         demo_screen.Paint(False))
                self.assertLess(len(lines), height)
                self.assertTrue(all(len(line) <= width for line in lines))

    def test_a_node_is_what_is_known_of_it(self):
        head, *rows = demo_screen.table(self.scene(), 120,
                                        demo_screen.Paint(False))
        self.assertRegex(rows[0], r"leader +7 +12 +5  cut off$")
        self.assertRegex(rows[1], r"down +- +- +-  cut from 1$")
        self.assertRegex(rows[2], r"silent +-")

    def test_authors_are_named_where_they_differ(self):
        scene = self.scene()
        paint = demo_screen.Paint(False)
        self.assertNotIn("author", demo_screen.table(scene, 120, paint)[0])
        scene.authors = {1: "ada", 2: "bob", 3: "ada"}
        head, *rows = demo_screen.table(scene, 120, paint)
        self.assertRegex(head, "clients +author +role")
        self.assertRegex(rows[1], r":7002 +bob +down")

    def test_lines_break_at_blanks(self):
        self.assertEqual(demo_screen.fold("one two three\nx", 8),
                         ["one two", "three", "x"])
        self.assertEqual(demo_screen.fold("abcdef", 4), ["abcd", "ef"])


class Authors(unittest.TestCase):
    """Whose nodes a demo runs."""

    def test_a_disk_goes_back_to_who_has_written_it(self):
        with tempfile.TemporaryDirectory() as path:
            for name in "ada", "bob", "cyd":
                pathlib.Path(path, name).mkdir()
            ada, bob, cyd = (f"{path}/{name}" for name in
                             ("ada", "bob", "cyd"))
            folder = Folder(pathlib.Path(path, "data"))
            self.addCleanup(folder.close)

            def chosen(submission, guests):
                return demo._authors(folder, argparse.Namespace(
                    submission=submission, guests=guests))

            self.assertEqual(chosen(ada, f"{bob}:{cyd}"), [ada, bob, cyd])
            folder.authors, folder.lives, folder.nodes = [ada, bob], {1: 1}, 3
            self.assertEqual(folder.author_of, {1: "ada", 2: "bob", 3: "ada"})
            self.assertEqual(chosen(None, ""), [ada, bob])
            self.assertEqual(chosen(ada, bob), [ada, bob])
            for named in (ada, ""), (bob, ada), (None, cyd):
                with self.assertRaisesRegex(BadFolder, "omit SUBMISSION"):
                    chosen(*named)
            folder.authors = [ada]  # of one author: another may go on with it
            self.assertEqual(chosen(bob, ""), [bob])
            with self.assertRaises(BadFolder):
                chosen(ada, bob)


class Finding(unittest.TestCase):
    """Who is asked next."""

    def test_who_is_named_is_asked(self):
        whom = Whom([1, 2, 3], 1)
        whom.named(3)
        self.assertEqual(whom.node, 3)
        whom.next()
        self.assertEqual(whom.node, 2)

    def test_redirects_do_not_keep_a_client_from_a_group_that_was_silent(self):
        # 7 to 9 have the key. Group 2 sends clients to 1, and group 1 to 7.
        whom = Whom(range(1, 10), 7)
        for _ in range(3):
            whom.silent()
        for _ in range(30):
            if whom.node < 7:
                whom.named(7 if whom.node < 4 else 1)
        self.assertGreaterEqual(whom.node, 7)

    def test_nodes_cut_off_together_do_not_hold_a_client(self):
        # 1 leads and is silent, 2 and 4 hear nobody else; 5 leads now.
        whom = Whom([1, 2, 3, 4, 5], 1)
        asked = []
        while whom.node != 5:
            asked.append(whom.node)
            {1: whom.silent, 2: lambda: whom.named(1), 3: whom.next,
             4: lambda: whom.named(1)}[whom.node]()
            self.assertLess(len(asked), 10, asked)
        self.assertEqual(asked, [1, 2, 3, 4])

    def test_who_was_silent_once_is_asked_again(self):
        whom = Whom([1, 2, 3], 1)
        whom.silent()
        asked = []
        while whom.node != 1:
            asked.append(whom.node)
            whom.named(1)         # it was only slow
            self.assertLess(len(asked), 10, asked)
        self.assertEqual(asked, [2, 3])
        whom.next()
        whom.named(1)
        self.assertEqual(whom.node, 1)


    def test_nobody_leads_but_who_serves_and_is_up(self):
        watch = Watch({1: "a:1", 2: "a:2", 3: "a:3"}, LabDemo(),
                      lambda node: node != 3)
        cut_off = Health(True, "leader", 9, 1, False)
        watch.health[1] = cut_off
        self.assertEqual(watch.leader(), 0)
        watch.health[3] = Health(True, "leader", 8, 3, True)
        self.assertEqual(watch.leader(), 0)  # it has just been killed
        watch.health[2] = Health(True, "leader", 7, 2, True)
        self.assertEqual(watch.leader(), 2)

    @unittest.skipUnless(sys.platform.startswith("linux"),
                         "only Linux ignores connections to a full listen queue")
    def test_a_connection_is_not_waited_for_for_ever(self):
        with socket.create_server(("127.0.0.1", 0), backlog=1) as full:
            address = full.getsockname()
            waiting = []
            for _ in range(8):
                one = socket.socket()
                one.setblocking(False)
                one.connect_ex(address)
                waiting.append(one)
                self.addCleanup(one.close)

            async def connect():
                with self.assertRaises(asyncio.TimeoutError):
                    await Line("{}:{}".format(*address)).ask(1, "PING")

            asyncio.run(asyncio.wait_for(connect(), 60))


class Ports(unittest.TestCase):
    def test_the_nodes_own_ports_avoid_the_chosen_ones(self):
        def blocks():
            for first in itertools.count(20_000, 128):
                yield ports.PortBlock(mock.Mock(), first)

        for port in range(19_850, 20_300, 7):
            with mock.patch.object(ports, "claim", side_effect=blocks()):
                block = cluster._claim_block(9, port)
            self.assertFalse({block.first, *block.ports} & {
                *range(port - 1, port + 9), *range(port + 99, port + 109)}, port)


class Labs(unittest.TestCase):
    def test_where_no_lab_has_a_demo_it_is_said(self):
        """As in a package with labs 1 and 2."""
        with tempfile.TemporaryDirectory() as folder, \
                self.assertRaisesRegex(GraderError, "none of the labs"):
            find(pathlib.Path(folder), "kv")


class Typing(unittest.TestCase):
    def test_keys_edit_the_line(self):
        editor = Editor()
        self.assertEqual(editor.feed("get a\r"), ["get a"])
        self.assertEqual(editor.feed("gt b\x1b[D\x1b[D\x1b[De\x05\x7fc\r"),
                         ["get c"])
        self.assertEqual(editor.feed("\x1b[A\x1b[A\x1b[B!\r"), ["get c!"])
        self.assertEqual(editor.feed("one two\x17x\x15y\x04\r\x04"),
                         ["y", None])

    def test_ctrl_c_clears_a_line_before_it_ends_anything(self):
        editor = Editor()
        self.assertEqual(editor.feed("get a\x03kill 1\r\x03"),
                         ["kill 1", None])

    def test_tab_completes_what_is_clear(self):
        editor = Editor()
        editor.complete = lambda before: ["kill", "keys", "keyword"] \
            if " " not in before else ["leader", "1"]
        self.assertEqual(editor.feed("ki\tl\t\r"), ["kill leader "])
        editor.feed("k\t")
        self.assertEqual(editor.offers, ["kill", "keys", "keyword"])
        editor.feed("e\t")
        self.assertEqual((editor.text, editor.offers), ("key", []))

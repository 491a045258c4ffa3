"""Proves that `make demo` does what it says: nodes that are killed, cut off and
brought back keep what they acknowledged, nonsense is answered by a sentence,
and nothing is left running however the demo ends."""

import fcntl
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import termios
import time
import unittest

from conclave.common import ports
from conclave.demo.cluster import PROGRAMS, BadFolder, Folder
from demo_driver import (LIMIT_S, OVER, ROOT, Bare, Demo, Writer,
                         command, environment)
from interrupting import press_ctrl_c_until_exit

SLOW = 26
REFERENCE = (ROOT / "solution" / "5-kv").is_dir()
LEAK = """#include <stdlib.h>
static void leak(void *unused)
{
    await_sleep(500);
    volatile char *bytes = malloc(520 << 20);
    for (int at = 0; at < 520 << 20; at += 4096)
        bytes[at] = 1;
}
"""


@unittest.skipUnless(REFERENCE, "solution/5-kv is missing")
class Drive(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.data = pathlib.Path(folder.name) / "demo"

    def demo(self, *words, **env):
        demo = Demo(self.data, *words, **env)
        self.addCleanup(demo.kill)
        return demo

    def running(self):
        """Processes that know of our folder: nodes and the proxy."""
        found = []
        for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            try:
                if str(self.data).encode() in path.read_bytes():
                    found.append(path.parent.name)
            except OSError:
                continue
        return found

    def nothing_runs(self):
        limit_s = time.monotonic() + LIMIT_S
        while self.running() and time.monotonic() < limit_s:
            time.sleep(0.05)
        self.assertEqual(self.running(), [])

    def test_a_leaders_death_and_a_partition(self):
        demo = self.demo("--nodes", "5")
        demo.until("is now 180 s")
        demo.type("wait", "set a 1", "kill leader", "set b 'two words'",
                  "get a", "get b", "restart all", "append b !", "get b")
        demo.until(r"^node \d leads in term")
        demo.until(r"^OK ")
        demo.until(r"^node \d is killed")
        demo.until(r"^OK ")
        demo.until(r'^"1" ')
        demo.until(r'^"two words" ')
        for _ in range(5):
            demo.until(r"^node \d runs again")
        demo.until(r"^\(integer\) 10 ")
        demo.until(r'^"two words!" ')
        demo.type("partition 1 2 | 3 4 5", "incr n", "status")
        demo.until("is partitioned: 1 2 | 3 4 5")
        self.assertIn(int(demo.until(r"^\(integer\) 1 +\(node (\d)\)")[1]),
                      (3, 4, 5))
        demo.until("^ +1 .*cut from 3 4 5")
        demo.type("@1 get n", "heal", "slow 2 20", "cut 1 > 3", "status")
        demo.until(r"\(error\)|does not answer")
        demo.until("all network faults are removed")
        demo.until("^ +1 .*cannot reach 3, 20 ms to 2")
        demo.until("^ +2 .*20 ms to all")
        demo.until("^ +3 .*unreachable from 1")
        demo.type("heal", "pause leader", "incr n", "resume all", "get n",
                  "quit")
        demo.until(r"^\(integer\) 2 ")
        demo.until('^"2" ')
        self.assertEqual(demo.end(), 0)
        self.nothing_runs()

    def test_it_listens_at_the_bind_address_and_announces_loopback(self):
        with ports.claim(0) as block:
            first = block.ports[1]
            demo = self.demo("--nodes", "3", "--port", str(first),
                             CONCLAVE_DEMO_BIND="127.0.0.9")
            demo.until(f"http://127.0.0.1:{first - 1}/")
            socket.create_connection(("127.0.0.9", first - 1)).close()
            demo.type("set a 1", "@1 get a", "@2 get a")
            demo.until("^OK ")
            demo.until(r"MOVED \d+ 127\.0\.0\.1:")
            self.assertTrue(ports.is_free(first))  # on 127.0.0.1
            demo.type("quit")
            self.assertEqual(demo.end(), 0)

    def test_the_reference_stands_in_for_what_is_not_begun(self):
        demo = self.demo("--nodes", "3", "--submission", ROOT / "labs")
        demo.until("`help` lists")  # A full screen hides what came before.
        demo.until("the reference solution for 1-rpc, 2-election, ")
        demo.type("wait", "set a 1", "get a", "quit")
        demo.until(r'^"1" ')
        self.assertEqual(demo.end(), 0)

    def test_no_acknowledged_write_is_lost(self):
        demo = self.demo("--nodes", "3")
        demo.type("wait")
        demo.until(r"^node \d leads in term")
        addresses = demo.addresses()
        self.assertEqual(len(addresses), 3)
        writer = Writer(addresses)
        writer.start()
        writer.goes_on()
        demo.type("kill leader")
        killed = demo.until(r"^node (\d) is killed")[1]
        writer.goes_on()
        demo.type(f"restart {killed}", "wait", "partition leader")
        demo.until("is partitioned")
        writer.goes_on()
        demo.type("heal", "pause leader")
        demo.until("is paused")
        writer.goes_on()
        demo.type("resume all", "wait", "restart all")
        demo.until("runs again")
        writer.goes_on()
        writer.stop()
        self.assertIsNone(writer.wrong)
        reader = Bare(addresses)
        for number in range(writer.acknowledged):
            self.assertEqual(reader.ask("GET", f"key-{number}"),
                             ("$", f"value-{number}"))
        reader.close()
        writer.client.close()

    def test_a_load_reads_back_what_it_wrote(self):
        demo = self.demo("--nodes", "3")
        demo.type("wait", "load 8", "status")
        demo.until("8 clients are writing")
        while demo.until("^(starting the load|load: 8 clients)")[1] != \
                "load: 8 clients":
            demo.type("sleep 1", "status")
        demo.type("kill leader", "set a 1", "sleep 1", "status", "load 0",
                  "dbsize")
        demo.until("^load: 8 clients")
        self.assertGreater(
            int(demo.until(r"^([\d,]+) writes to 8 keys were acknowledged; none "
                           "was lost")[1].replace(",", "")), 7)
        demo.until(r"^\(integer\) 9 ")

    def test_a_load_that_ends_as_it_begins(self):
        demo = self.demo("--nodes", "1")
        demo.type("load 4", "load 0", "load 4", "load 3", "load 0", "quit")
        for _ in range(3):
            demo.until("stopping the load and reading back")
            self.assertIn("none was lost",
                          demo.until("load|writes").string)
        self.assertEqual(demo.end(), 0)

    def test_a_slow_leader_serves(self):
        demo = self.demo("--nodes", "3")
        demo.type("wait", "set a 1", "slow leader 200", "set a 2", "get a",
                  "quit")
        demo.until("take 200 ms longer")
        self.assertTrue(demo.until("^OK|no answer").string.startswith("OK"))
        demo.until('^"2" ')
        self.assertEqual(demo.end(), 0)

    def test_a_leader_that_is_cut_off_steps_down(self):
        demo = self.demo("--nodes", "3")
        demo.type("wait", "set a 1", "partition leader")
        old = demo.until(r"is partitioned: (\d) \|")[1]
        demo.type("wait", f"@{old} set a lost", "set a 2")
        self.assertNotEqual(demo.until(r"^node (\d) leads in term")[1], old)
        demo.until(f"node {old} stepped down, because no majority.* raised its own term")
        demo.type("status", "heal", "get a")
        demo.until(rf"^ +{old}  \S+ +follower .*cut off")
        demo.until('^"2" ')
        demo.type("quit")
        self.assertEqual(demo.end(), 0)

    def test_who_was_started_again_answers(self):
        demo = self.demo("--nodes", "3")
        demo.type("@1 ping", "restart 1", "@1 ping", "@1 quit", "@1 ping",
                  "quit")
        for _ in range(3):
            self.assertNotIn("does not", demo.until("PONG|does not").string)
        self.assertEqual(demo.end(), 0)

    def test_what_the_terminal_has_no_letters_for(self):
        demo = self.demo("--nodes", "1", is_forked=False,
                         PYTHONIOENCODING="ascii")
        demo.type("set a \u20ac", "get a", "get b", "quit")
        demo.until("^OK ")
        demo.until('^"[?]+" ')
        demo.until(r"^\(nil\) ")
        self.assertEqual(demo.end(), 0)

    def test_data_is_kept_when_asked(self):
        demo = self.demo("--nodes", "3")
        demo.type("set a kept", "quit")
        demo.until("^OK ")
        demo.end()
        demo = self.demo("--keep")
        demo.type("get a", "set a again")
        demo.until('^"kept" ')
        demo.until("^OK ")
        second = self.demo()
        second.until("another demo is using")
        self.assertEqual(second.process.wait(LIMIT_S), 2)
        demo.process.stdin.close()     # the end of what is typed
        demo.end()
        other = self.demo("--keep", "--nodes", "5")
        other.until("holds data of 3 nodes")
        demo = self.demo("--nodes", "1")
        demo.type("get a", "quit")
        demo.until(r"^\(nil\) ")
        self.assertEqual(demo.end(), 0)
        self.assertEqual(list(self.data.parent.glob("demo*")), [self.data])
        demo = self.demo("--keep")
        demo.type("get a")
        demo.until('^"again" ')

    def test_the_prompt_passes_on_the_stores_commands(self):
        demo = self.demo("--nodes", "3")
        demo.type("mset a 1 b 2", "decr b", "keys b", "snapshot", "multi",
                  "incr a", "exec", "info raft")
        for reply in ("OK", r"\(integer\) 1", r'1\) "b"', "OK", "OK", '"QUEUED"',
                      r"1\) \(integer\) 2"):
            self.assertRegex(demo.until(r"\(node \d\)|unknown").string, f"^{reply} ")
        demo.until("^raft_role:leader$")

    def test_the_last_line_and_enter_keep_the_data_of_another_lab(self):
        demo = self.demo("--lab", "replication", "--nodes", "1",
                         "--with", "append_window=2 apply_ms=1")
        demo.type("propose a", "quit")
        again = demo.until("`(make demo .*)` continues")[1]
        self.on_terminal(80, 24, answer=b"\r")  # This is LAB=kv.
        output = subprocess.check_output(again, shell=True, cwd=ROOT, text=True,
                                         input="patience 180\npropose b\nledger\n")
        self.assertIn("commands applied: 2", output)

    def test_a_folder_of_somebody_elses_is_left_alone(self):
        self.data.mkdir()
        (self.data / "thesis.txt").write_text("precious")
        demo = self.demo()
        demo.until("files that are not from a demo")
        self.assertEqual(demo.process.wait(LIMIT_S), 2)
        self.assertEqual((self.data / "thesis.txt").read_text(), "precious")

    def test_a_new_demo_deletes_only_the_files_of_the_last(self):
        folder = Folder(self.data)
        self.addCleanup(folder.close)
        self.data.mkdir()
        (self.data / "demo.json").write_text('{"of": "another program"}')
        self.assertRaises(BadFolder, folder.empty, 3, 1)
        (self.data / "demo.json").unlink()
        folder.empty(3, 1)
        for name in "node-1/log", "node-notes/text", "programs/mine.c":
            (self.data / name).parent.mkdir()
            (self.data / name).touch()
        folder.empty(3, 2)
        self.assertCountEqual([path.parent.name for path in self.data.glob("*/*")],
                              ["node-notes", "programs"])

    def test_a_node_is_stopped_at_the_graders_memory_limit(self):
        labs = self.data.with_name("labs")
        for lab in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / lab, labs / lab)
        source, start = labs / "2-election/election.c", "void election_start(void)\n{\n"
        source.write_text(source.read_text().replace(
            start, f'{LEAK}{start}    co_spawn("leak", leak, NULL);\n'))
        demo = self.demo("--lab", "election", "--nodes", "1", "--submission", labs)
        demo.until("asked for more than 512 MB")

    def test_nonsense_is_answered_by_a_sentence(self):
        taken = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(taken.close)
        port = taken.getsockname()[1]
        demo = self.demo("--nodes", "3", "--port", str(port))
        demo.until(f"Port {port} is taken")
        for line, sentence in (
                ("fly", "unknown command 'fly'"), ("kill", "`kill 2` kills"),
                ("kill 9", "'9' is not a node; the nodes are 1 2 3"),
                ("kill " + "1" * 5000, "is not a node"),
                ("partition", "`partition 1 2 | 3 4 5`"),
                ("partition 1,2 2,3", "node 2 cannot be on two sides"),
                ("partition 1 | 1 2", "node 1 cannot be on two sides"),
                ("cut 1 1", "`cut 1 > 3` drops"), ("cut > 1 2", "`cut 1 > 3`"),
                ("slow 2", "`slow 2 200`"), ("slow 2 99999999", "at most 10000 ms"),
                ("slow all 50", "node 3 take 50 ms longer"),
                ("slow all 0", "node 3's links are fast again"),
                ("slow 2 225", "effectively cut off"),
                ("slow 2 224", "224 ms longer$"), ("slow 2 0", "fast again"),
                ("resume 1", "node 1 is not paused"), ("load", "`load 64`"),
                ("load 9999", "at most 512"), ("load 0", "no load is running"),
                ("set a 'b", "unclosed quote"), ("sleep x", "`sleep 2`"),
                ("patience", "`patience 60`"), ("patience 0", "more than 0"),
                ("kill \u00b2", "is not a node"),
                ("slow 2 \u00b2", "`slow 2 200`"),
                ("load \u00b2", "`load 64`"), ("kill\t9", "'9' is not a node"),
                ("set a", r"\(error\) ERR wrong number"), ("log", "`log 2`"),
                ("@2", "`@2 get KEY`"), ("@x get a", "'x' is not a node"),
                ("heal 2", "`heal` takes no arguments"), ("\x00\xff", "unknown command")):
            with self.subTest(line=line):
                demo.type(line)
                demo.until(sentence)
        demo.type("set a 1", "quit")
        demo.until("^OK ")
        self.assertEqual(demo.end(), 0)
        self.assertNotIn("Traceback", "\n".join(demo.said))

    def test_ctrl_c_ends_it_clean(self):
        for busy, shown in (("load 2", "2 clients are writing"),
                            ("sleep 1000", "`help` lists")):
            with self.subTest(busy=busy):
                demo = self.demo("--nodes", "3", is_forked=False)
                demo.type(busy)
                demo.until(shown)
                press_ctrl_c_until_exit(demo.process)
                self.assertEqual(demo.end(), 0)
                self.assertNotIn("Traceback", "\n".join(demo.said))
                self.nothing_runs()

    def test_a_quit_signal_leaves_the_terminal_as_it_was(self):
        self.on_terminal(80, 24, end=signal.SIGQUIT)  # it sends that

    def test_a_closed_terminal_ends_it_clean(self):
        ours, theirs = pty.openpty()
        termios.tcsetwinsize(theirs, (24, 80))
        child = subprocess.Popen(
            command(self.data, "--nodes", "1"), cwd=ROOT,
            env=environment(TERM="xterm", COLUMNS="80", LINES="24"),
            preexec_fn=lambda: os.login_tty(theirs))
        self.addCleanup(child.kill)
        os.close(theirs)
        with open(ours, "rb", buffering=0) as terminal:
            text = b""
            while b"lists the" not in text:
                text += terminal.read(65536)
        self.assertEqual(child.wait(LIMIT_S), 0)
        self.assertFalse((self.data / PROGRAMS).exists())
        self.nothing_runs()

    @unittest.skipUnless(sys.platform.startswith("linux"),
                         "only Linux signals a process when its parent exits")
    def test_no_node_outlives_a_demo_that_is_killed(self):
        demo = self.demo("--nodes", "3", is_forked=False)
        demo.type("load 2")
        demo.until("2 clients are writing")
        self.assertGreater(len(self.running()), 4)
        demo.process.kill()
        demo.process.wait()
        self.nothing_runs()

    def on_terminal(self, columns, rows, end=b"quit\r", answer=b"delete\r", **env):
        """What a terminal of some size is sent until the demo is over."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        fcntl.ioctl(theirs, termios.TIOCSWINSZ,
                    struct.pack("HHHH", rows, columns, 0, 0))
        before = termios.tcgetattr(theirs)
        more = environment(**{"TERM": "xterm", **env})
        for name in ("COLUMNS", "LINES"):
            more.pop(name, None)
        child = subprocess.Popen(command(self.data, "--nodes", "3"), cwd=ROOT,
                                 env=more, stdin=theirs, stdout=theirs,
                                 stderr=theirs, start_new_session=True)
        self.addCleanup(child.kill)
        text = ""
        # Nothing is deleted without a question.
        asked = [("[keep/delete] ", answer)] * \
            (self.data / "demo.json").exists()
        for wanted, typed in (*asked, ("lists the", b"set a 1\r"),
                              ("(node ", b""), ("(node ", end), (OVER, b"")):
            limit_s = time.monotonic() + LIMIT_S
            while wanted not in re.sub(r"\s+", " ", text):
                self.assertLess(time.monotonic(), limit_s, text)
                if select.select([ours], [], [], 1)[0]:
                    text += os.read(ours, 65536).decode(errors="replace")
            if isinstance(typed, signal.Signals):
                child.send_signal(typed)
            else:
                os.write(ours, typed)
        self.assertEqual(child.wait(LIMIT_S), 0)
        self.assertEqual(termios.tcgetattr(theirs), before)
        os.close(theirs)
        self.assertNotIn("Traceback", text)
        return text

    def test_a_terminal_shows_it(self):
        text = self.on_terminal(80, 24, b"help\rquit\r")
        screen = text.split("\x1b[H")[-1]
        for word in "term", "set KEY", "kill 2", "partition", "quit":
            self.assertIn(word, screen)
        self.assertIn("\x1b[1;32m", text)
        self.assertIn("leader", text)
        self.assertLess(text.index("\x1b[?1049h"), text.index("\x1b[?1049l"))

    def test_ctrl_c_in_a_line_clears_it_and_asks_on_an_empty_one(self):
        text = self.on_terminal(80, 24, b"get a\x03quit\r")
        self.assertNotIn("Ctrl-C once more", text)
        text = self.on_terminal(80, 24, b"\x03\x03")
        self.assertIn("Ctrl-C once more", text)

    def test_a_terminal_without_colour(self):
        self.assertNotRegex(self.on_terminal(60, 14, NO_COLOR="1"),
                            r"\x1b\[[\d;]*m")

    def test_a_dumb_terminal_and_a_tiny_one(self):
        self.assertNotIn("\x1b", self.on_terminal(80, 24, TERM="dumb"))
        self.assertNotIn("\x1b", self.on_terminal(60, 4))

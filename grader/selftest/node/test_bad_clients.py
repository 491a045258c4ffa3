"""Whatever clients send, ask for, or do not read: a node answers the others, keeps
to the memory that client_limits.h names, and never works long at one thing.

Each kind of bad client does its worst to a real node, and an ordinary one beside it
has to get all its answers. Nothing here goes by the clock: the node is alone, so
that a busy machine deposes nobody; its own watchdog tells of work that takes long in
CPU time (handout/uv/watch.h); and it gets no more memory and descriptors than its
limits allow for.
"""

import contextlib
import pathlib
import re
import signal
import socket
import struct

from real_cluster import RealCluster
from conclave.common import ports
from conclave.common.resp import encode_command

SLOW = 8
LIMIT_S = 600
ANSWERS = 50              # that the ordinary client gets beside each bad one
BIG = b"b" * 500_000
ADDRESS_KB = 1_600_000    # of address space: stacks of coroutines count, too
OWN_MB = 64               # of a node without clients
CLIENTS_MB = 256          # MAX_CLIENTS_BYTES


class Client:
    """A connection; it reads only when it is told to."""

    def __init__(self, port):
        self.sock = socket.create_connection((ports.HOST, port), LIMIT_S)
        self.replies = self.sock.makefile("rb")

    def send(self, *words, times=1):
        self.sock.sendall(encode_command(*words) * times)

    def pour(self, data):
        """Sends as much as the system takes at once; how many bytes."""
        self.sock.setblocking(False)
        taken = self.sock.send(data)
        self.sock.settimeout(LIMIT_S)
        return taken

    def reply(self):
        """The next one: a line, or the bytes of a string."""
        line = self.replies.readline().strip()
        if line[:1] == b"$" and line != b"$-1":
            return self.replies.read(int(line[1:]) + 2)[:-2]
        return line

    def ask(self, *words):
        self.send(*words)
        return self.reply()

    def close(self):
        self.replies.close()
        self.sock.close()


def limited(**limits):
    """A command that runs another with less."""
    orders = [f"ulimit -{name} {value}; " for name, value in limits.items()]
    return ("sh", "-c", "".join(orders) + 'exec "$0" "$@"')


class Nodes(RealCluster):
    nodes = 1
    config = {}
    under = limited(v=ADDRESS_KB)

    def setUp(self):
        super().setUp()
        self.cluster.__enter__()
        self.addCleanup(self.cluster.__exit__)
        self.port = self.cluster.clients[1]
        self.bad = []
        self.addCleanup(lambda: [one.close() for one in self.bad])
        self.good = self.connect()
        self.assertEqual(self.good.ask("SET", "big", BIG), b"+OK")

    def connect(self, count=0):
        """A client, or several."""
        new = [Client(self.port) for _ in range(count or 1)]
        self.bad += new
        return new if count else new[0]

    def tearDown(self):
        """The ordinary client is served, and the node as it should be."""
        for number in range(ANSWERS):
            self.assertEqual(self.good.ask("SET", "good", number), b"+OK")
            self.assertEqual(self.good.ask("GET", "good"), b"%d" % number)
        said = pathlib.Path(self.cluster.log(1)).read_text()
        self.assertNotIn("slow:", said)
        self.assertLess(self.peak_mb(), OWN_MB + CLIENTS_MB)

    def peak_mb(self):
        """The most memory that the node has had; 0 where no system tells."""
        path = pathlib.Path(f"/proc/{self.cluster.processes[1].pid}/status")
        found = re.search(r"VmHWM:\s+(\d+) kB",
                          path.read_text() if path.exists() else "")
        return int(found.group(1)) / 1024 if found else 0


class Asking(Nodes):
    """For much, with few bytes."""

    def test_a_large_key_named_a_thousand_times(self):
        bad = self.connect()
        bad.send("MGET", *["big"] * 1023, times=3)
        for _ in range(3):
            self.assertIn(b"TOOLARGE", bad.reply())

    def test_two_hundred_large_answers_in_a_packet(self):
        bad = self.connect()
        bad.send("GET", "big", times=200)
        for _ in range(200):
            self.assertEqual(bad.reply(), BIG)

    def test_all_keys_for_many(self):
        bad = self.connect(40)
        for first in range(0, 50_000, 1000):
            bad[0].sock.sendall(b"".join(
                encode_command("SET", f"key {first + key}", "")
                for key in range(1000)))
            self.assertEqual({bad[0].reply() for _ in range(1000)}, {b"+OK"})
        for one in bad:
            one.send("KEYS", "*", times=3)

    def test_patterns_that_match_in_many_ways(self):
        bad = self.connect()
        self.assertEqual(bad.ask("SET", "a" * 1000, ""), b"+OK")
        self.assertEqual(bad.ask("KEYS", "*a" * 300 + "b"), b"*0")

    def test_watched_keys_without_end(self):
        bad = self.connect()
        for first in range(0, 20_000, 1000):
            bad.send("WATCH", *[f"{first + key}" for key in range(1000)])
        self.assertEqual(bad.reply(), b"+OK")
        self.assertIn(b"at most", bad.reply())


class NotReading(Nodes):
    """What was asked for."""

    def test_large_answers(self):
        for one in self.connect(50):
            one.send("GET", "big", times=40)

    def test_many_small_answers(self):
        self.good.ask("SET", "small", b"s" * 3000)
        for one in self.connect(500):
            one.send("GET", "small", times=30)

    def test_before_all_is_sent(self):
        """As libraries do that send a whole pipeline first."""
        bad = self.connect()
        for _ in range(50):
            bad.send("SET", "k", b"v" * 1024, times=1000)
        self.assertEqual({bad.reply() for _ in range(50_000)}, {b"+OK"})

    def test_and_leaving_with_a_reset(self):
        for one in self.connect(100):
            one.send("GET", "big", times=20)
            one.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                struct.pack("ii", 1, 0))
            one.close()


class Sending(Nodes):
    """Too much, too little, or nothing that means anything."""

    def test_values_that_never_end(self):
        """700 that lack a byte: together more than all may hold."""
        for one in self.connect(700):
            with contextlib.suppress(OSError):  # the node may close some
                one.sock.sendall(encode_command("SET", "k", BIG)[:-1])

    def test_transactions_that_never_end(self):
        for one in self.connect(400):
            with contextlib.suppress(OSError):
                one.send("MULTI")
                one.send("SET", "k", BIG[:100_000], times=9)

    def test_request_of_a_session_in_a_transaction(self):
        """It would be done beside it."""
        bad = self.connect()
        for words in (["MULTI"], ["REQ", "1", "1", "SET", "k", "v"], ["EXEC"]):
            bad.send(*words)
        self.assertEqual(bad.reply(), b"+OK")
        self.assertIn(b"cannot be part of a transaction", bad.reply())
        self.assertIn(b"-EXECABORT", bad.reply())

    def test_byte_after_byte(self):
        bad = self.connect()
        bad.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in encode_command("SET", "k", "v") * 100:
            bad.sock.send(bytes([byte]))
        self.assertEqual({bad.reply() for _ in range(100)}, {b"+OK"})

    def test_large_writes_of_many(self):
        """More than the log takes at once."""
        bad = self.connect(200)
        for one in bad:
            one.send("SET", "k", BIG, times=2)
        for one in bad:
            self.assertEqual({one.reply(), one.reply()}, {b"+OK"})

    def test_short_commands_without_end(self):
        """All of them wait for the node already when the ordinary client asks:
        it is answered long before they all are."""
        bad = self.connect(50)
        node = self.cluster.processes[1]
        node.send_signal(signal.SIGSTOP)
        waiting = sum(one.pour(b"PING\r\n" * 100_000) for one in bad) / 6
        self.good.send("INFO", "stats")
        node.send_signal(signal.SIGCONT)
        before = re.search(rb"total_commands_processed:(\d+)",
                           self.good.reply())
        self.assertLess(int(before.group(1)), waiting / 4)

    def test_half_a_connection(self):
        """It sends no more, and waits for its answers."""
        bad = self.connect()
        bad.send("GET", "big", times=30)
        bad.send("PING")
        bad.sock.shutdown(socket.SHUT_WR)
        self.assertEqual([bad.reply() for _ in range(32)],
                         [BIG] * 30 + [b"+PONG", b""])

    def test_lengths_that_nobody_could_send(self):
        for claim in (b"*1000000000\r\n", b"*2\r\n$2147483647\r\n", b"*1\r\n$-1\r\n",
                      b"x" * 70_000):
            bad = self.connect()
            bad.sock.sendall(claim)
            self.assertIn(b"-ERR Protocol error", bad.reply())

    def test_connections_that_come_and_go(self):
        for _ in range(2000):
            with socket.create_connection((ports.HOST, self.port)) as bad:
                bad.sendall(b"PING\r\n")


class FewDescriptors(Nodes):
    """A node that may open 48 files."""

    under = limited(n=48)

    def test_idle_connections(self):
        """More than there is room for; then the log needs new files."""
        self.connect(200)
        for _ in range(20):
            self.assertEqual(self.good.ask("SET", "big", BIG), b"+OK")

"""A deployed node replaces a silent stream (handout/uv/keepalive.h), and waits
for no other peer's name (handout/uv/lookup.h). The test acts as the peers."""

import contextlib
import os
import pathlib
import random
import re
import select
import socket
import struct
import subprocess
import tempfile
import time
import unittest

from cluster_bench import Launcher
from compiler import CC
from conclave.common import ports
from relayed_nodes import assert_recovers_from_silence
from sim_world import real_node
from store_client import LIMIT_S, wait_until

SLOW = 1
PREFACE_BYTES = 32
REQUEST, REPLY, PING, PONG = 1, 2, 4, 5
HEADER = struct.Struct("<IBBHQ")
CALM = "election_min_ms 3000000\nelection_max_ms 3000001"
BRISK = "heartbeat_ms 10\nrpc_timeout_ms 9\nelection_min_ms 30\n" \
        "election_max_ms 40"
# The name "silent.test" is never answered, and "live.test" is this machine.
# "moving.test" has another address of this machine after its first lookup.
RESOLVER = """#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>
int getaddrinfo(const char *name, const char *port,
                const struct addrinfo *hints, struct addrinfo **found)
{
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    if (name && strcmp(name, "silent.test") == 0) {
        for (int server = 0; server < 3; server++)
            dup(2); /* stands for a socket to a name server */
        (void)!write(2, "a lookup waits\\n", 15);
        for (;;)
            pause();
    }
    if (name && strcmp(name, "live.test") == 0)
        name = "127.0.0.1";
    if (name && strcmp(name, "xn--bcher-kva.test") == 0)
        name = "127.0.0.1";
    if (name && strcmp(name, "no-address.test") == 0)
        return EAI_NODATA;
    if (name && strcmp(name, "unknown.test") == 0)
        return EAI_NONAME;
    static int lookups;
    if (name && strcmp(name, "moving.test") == 0)
        name = lookups++ == 0 ? "127.0.0.1" : "127.0.0.2";
    return real(name, port, hints, found);
}
"""


def frame(kind, method, call, payload=b""):
    return HEADER.pack(12 + len(payload), 0xC5, kind, method, call) + payload


def read_frame(stream):
    """(type, method, call id), or None at the end of the stream."""
    header = stream.recv(HEADER.size, socket.MSG_WAITALL)
    if not header:
        return None
    length, magic, *fields = HEADER.unpack(header)
    assert magic == 0xC5, header
    if length > 12:
        stream.recv(length - 12, socket.MSG_WAITALL)
    return tuple(fields)


class WithNode(unittest.TestCase):
    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.top = pathlib.Path(
            self.stack.enter_context(tempfile.TemporaryDirectory()))
        self.ports = self.stack.enter_context(ports.claim(12)).ports
        self.nodes = Launcher(self.top)
        self.stack.push(self.nodes.__exit__)

    def start(self, settings, hosts=("127.0.0.1",), command=(), options=()):
        """Starts node 1, whose peers are at `hosts`. Returns a listener for
        the last peer."""
        lines = ["cluster 7", settings]
        for node, host in enumerate(("127.0.0.1", *hosts), 1):
            lines.append(f"node {node} listen={host}:{self.ports[node]} "
                         f"client=127.0.0.1:{self.ports[node + 6]}")
        (self.top / "conf").write_text("\n".join(lines) + "\n")
        listener = self.stack.enter_context(
            socket.create_server(("127.0.0.1", self.ports[node])))
        self.nodes.launch(1, "conf", *command, real_node(), *options)
        return listener

    def limited(self, connection):
        """A blocking socket, so that MSG_WAITALL works, with a time limit."""
        connection.settimeout(None)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO,
                              struct.pack("ll", int(LIMIT_S), 0))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self.stack.enter_context(connection)

    def accept(self, listener):
        listener.settimeout(LIMIT_S)
        stream = self.limited(listener.accept()[0])
        self.assertEqual(
            stream.recv(PREFACE_BYTES, socket.MSG_WAITALL)[:8], b"CNCLAVE1")
        return stream

    def dial(self):
        stream = self.limited(
            socket.create_connection(("127.0.0.1", self.ports[1])))
        stream.sendall(b"CNCLAVE1" + struct.pack("<QIIQ", 7, 2, 1, 1))
        stream.sendall(frame(PING, 0, 1))
        self.assertEqual(read_frame(stream), (PONG, 0, 1))
        return stream


class Keepalive(WithNode):
    def test_a_silent_stream_is_closed_and_dialled_again(self):
        listener = self.start(f"keepalive_ms 10\n{BRISK}")
        for _ in range(2):
            stream = self.accept(listener)
            kinds = {kind for kind, _, _ in iter(lambda: read_frame(stream),
                                                 None)}
            self.assertIn(PING, kinds)
        log = pathlib.Path(self.nodes.log(1)).read_text()
        self.assertEqual(log.count("does not answer"), 1, log)

    def test_the_limit_counts_from_the_last_answer(self):
        """Three PINGs fit into the limit. If this test's answer comes after
        that, the node dials again, and the test answers on the next stream."""
        listener = self.start(f"keepalive_ms 100\n{BRISK}")

        def count_pings():
            stream, count = self.accept(listener), 0
            for kind, method, call in iter(lambda: read_frame(stream), None):
                count += kind == PING
                if kind == PING and count == 1:
                    stream.sendall(frame(PONG, method, call))
            return count

        wait_until(lambda: count_pings() > 3, "an answer extends the limit")

    def test_other_frames_pass_wherever_the_bytes_are_cut(self):
        """Lab 1 answers a PING on any stream, which shows what it received."""
        # With pre_vote, the node would send a request of its own at its start.
        stream = self.accept(self.start(f"keepalive_ms 5\npre_vote 0\n{CALM}"))
        stream.sendall(frame(PING, 0, 7))  # The node must first write a frame.
        self.assertEqual(read_frame(stream), (PONG, 0, 7))
        kind, method, host_call = read_frame(stream)
        self.assertEqual(kind, PING)
        host_pong = frame(PONG, method, host_call)
        rng, data = random.Random(1), b""
        for call in range(300):
            data += host_pong * rng.randrange(3)
            # A payload that looks like the host's PONG must stay whole.
            data += frame(REPLY, 1, call, host_pong * rng.randrange(3))
            data += frame(PING, 0, call)
        while data:
            cut = rng.randrange(1, 40)
            stream.sendall(data[:cut])
            data = data[cut:]
        answered = []
        limit_s = time.monotonic() + LIMIT_S  # The host's PINGs never end.
        while len(answered) < 300 and time.monotonic() < limit_s:
            kind, _, call = read_frame(stream)
            if kind == PONG:
                answered.append(call)
        self.assertEqual(answered, list(range(300)))

    def test_a_peers_idle_stream_stays_until_the_peer_replaces_it(self):
        listener = self.start(f"keepalive_ms 10\n{BRISK}")
        old = self.dial()
        for _ in range(3):  # Each of these shows that the limit has passed.
            stream = self.accept(listener)
            while read_frame(stream):
                pass
        old.sendall(frame(PING, 0, 2))
        self.assertEqual(read_frame(old), (PONG, 0, 2))
        self.dial()
        self.assertIsNone(read_frame(old))

    def test_a_graded_node_sends_no_pings_and_keeps_its_stream(self):
        stream = self.accept(self.start(f"keepalive_ms 1\n{BRISK}",
                                        options=("--incarnation", 1)))
        kinds = [read_frame(stream)[0] for _ in range(20)]
        self.assertEqual(kinds.count(PING), 0)
        self.assertGreater(kinds.count(REQUEST), 5)


class Slowness(WithNode):
    """A busy machine only lengthens the times that these tests inject."""

    def logged_ms(self, pattern):
        log = pathlib.Path(self.nodes.log(1)).read_text()
        return [int(ms) for ms in re.findall(pattern, log)]

    def test_a_round_trip_of_several_ping_intervals_is_logged_once(self):
        stream = self.accept(
            self.start(f"keepalive_ms 10\nrpc_timeout_ms 20\n{CALM}"))
        stream.sendall(frame(PING, 0, 7))  # The node must first write a frame.
        pongs = []
        while len(pongs) < 80:
            kind, method, call = read_frame(stream)
            if kind == PING:
                pongs.append(frame(PONG, method, call))
                if len(pongs) > 6:
                    stream.sendall(pongs[-7])
        pattern = r"node 2 took (\d+) ms; raise rpc_timeout_ms \(now 20\)"
        times = wait_until(lambda: self.logged_ms(pattern), "it is logged")
        self.assertEqual(len(times), 1)
        self.assertGreaterEqual(times[0], 40)

    def test_a_slow_disk_is_logged(self):
        self.start(f"keepalive_ms 10\n{BRISK}",
                   options=("--sync-delay-ms", 20))
        pattern = r"a sync took (\d+) ms.* raise election_min_ms \(now 30\)"
        times = wait_until(lambda: self.logged_ms(pattern), "it is logged")
        self.assertGreaterEqual(times[0], 20)


class Lookups(WithNode):
    def start_with_silent_names(self, last_host, settings=BRISK, command=()):
        (self.top / "resolver.c").write_text(RESOLVER)
        library = self.top / "resolver.so"
        subprocess.run([*CC, "-shared",
                        "-fPIC", self.top / "resolver.c", "-o", library,
                        "-ldl"], check=True)
        return self.start(settings, ["silent.test"] * 3 + [last_host],
                          (*command, "env", f"LD_PRELOAD={library}"))

    def test_clients_and_lookups_leave_descriptors_for_the_log(self):
        """With three lookups in flight, the node must still have the
        KEPT_FILES descriptors of handout/uv/clients.h."""
        limit = 80
        self.accept(self.start_with_silent_names(
            "127.0.0.1", CALM,
            ("sh", "-c", f'ulimit -n {limit} && exec "$@"', "sh")))
        log = pathlib.Path(self.nodes.log(1))
        wait_until(lambda: log.read_text().count("a lookup waits") == 3,
                   "all lookups have started")
        reply = b"+PONG"
        while reply == b"+PONG":
            client = self.limited(
                socket.create_connection(("127.0.0.1", self.ports[7])))
            client.sendall(b"PING\r\n")
            reply = client.recv(5, socket.MSG_WAITALL)
        self.assertEqual(reply, b"-ERR ")
        used = os.listdir(f"/proc/{self.nodes.processes[1].pid}/fd")
        self.assertGreaterEqual(limit - len(used), 12)

    def test_an_international_name_is_converted(self):
        self.accept(self.start_with_silent_names("b\u00fccher.test"))

    def check_error(self, name, error):
        self.start_with_silent_names(name)
        log = pathlib.Path(self.nodes.log(1))
        wait_until(lambda: "reached" in log.read_text(), "the lookup fails")
        self.assertIn(f"cannot be reached: {error}", log.read_text())

    def test_an_unknown_name_is_reported(self):
        self.check_error("unknown.test", "unknown node")

    def test_a_name_without_an_address_is_not_called_unknown(self):
        self.check_error("no-address.test", "no address")

    def test_a_numeric_address_waits_for_no_lookup(self):
        self.accept(self.start_with_silent_names("127.0.0.1"))

    def test_a_name_waits_for_no_other_name_and_sigterm_for_none(self):
        self.accept(self.start_with_silent_names("live.test"))
        self.nodes.processes[1].terminate()
        self.assertEqual(self.nodes.processes[1].wait(LIMIT_S), 0)

    def test_a_name_is_looked_up_again_if_its_address_stays_silent(self):
        """The stream outlives DIAL_PROVEN_MS, so its dial has not failed."""
        old = self.start_with_silent_names("moving.test",
                                           f"keepalive_ms 400\n{BRISK}")
        new = self.stack.enter_context(
            socket.create_server(("127.0.0.2", old.getsockname()[1])))
        self.accept(old)
        ready, _, _ = select.select([old, new], [], [], LIMIT_S)
        self.assertEqual(ready, [new])


class Store(unittest.TestCase):
    def test_the_store_commits_again(self):
        assert_recovers_from_silence([real_node()] * 3)

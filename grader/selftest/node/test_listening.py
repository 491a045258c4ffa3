"""A node says where it listens (handout/uv/conclave_bound.h), and serves
`localhost` in both IP versions."""

import contextlib
import pathlib
import socket
import subprocess
import tempfile
import unittest

from cluster_bench import Launcher
from compiler import CC
from conclave.common import ports
from sim_world import real_node
from store_client import LIMIT_S, wait_until

# "own.test" is a machine's own name on Debian. "far.test" has an address that
# is reserved for documentation; connect() refuses it without sending anything.
NETWORK = """#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
int getaddrinfo(const char *name, const char *port,
                const struct addrinfo *hints, struct addrinfo **found)
{
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    if (strcmp(name, "own.test") == 0)
        name = "127.0.1.1";
    else if (strcmp(name, "far.test") == 0)
        name = "203.0.113.1";
    else if (strcmp(name, "localhost") == 0)
        name = getenv("LOCALHOST");
    return real(name, port, hints, found);
}
int connect(int fd, const struct sockaddr *to, socklen_t len)
{
    errno = ENETUNREACH;
    return -1;
}
"""


def has_ipv6():
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET6) as probe:
        probe.bind(("::1", 0))
        return True
    return False


class Listening(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = tempfile.TemporaryDirectory()
        cls.addClassCleanup(scratch.cleanup)
        cls.library = pathlib.Path(scratch.name, "network.so")
        subprocess.run([*CC, "-shared",
                        "-fPIC", "-xc", "-", "-o", cls.library, "-ldl"],
                       input=NETWORK, text=True, check=True)

    @contextlib.contextmanager
    def node(self, own, peer="127.0.0.1", localhost="127.0.0.1", taken=None):
        """Runs node 1, with the fields `own`. Yields its log once it has
        dialled both peers. Another program has the client port at `taken`."""
        with contextlib.ExitStack() as stack:
            top = pathlib.Path(
                stack.enter_context(tempfile.TemporaryDirectory()))
            self.ports = stack.enter_context(ports.claim(7)).ports
            if taken:
                stack.enter_context(socket.create_server(
                    (taken, self.ports[1]), family=socket.AF_INET6))
            (top / "conf").write_text((
                f"cluster 7\nnode 1 {own}\n"
                f"node 2 listen={peer}:{{3}} client={peer}:{{4}}\n"
                f"node 3 listen={peer}:{{5}} client={peer}:{{6}}\n"
            ).format(*self.ports))
            nodes = Launcher(top)
            stack.push(nodes.__exit__)
            nodes.launch(1, "conf", "env", f"LD_PRELOAD={self.library}",
                         f"LOCALHOST={localhost}", real_node())
            log = pathlib.Path(nodes.log(1))
            wait_until(lambda: log.read_text().count("cannot be reached") == 2,
                       "both peers are dialled")
            yield log.read_text()
            nodes.processes[1].terminate()
            self.assertEqual(nodes.processes[1].wait(LIMIT_S), 0)

    def ask(self, host, port, line):
        with socket.create_connection((host, port), LIMIT_S) as client:
            client.sendall(line)
            with client.makefile("rb") as replies:
                return replies.readline()

    def test_the_address_of_a_name_is_logged(self):
        with self.node("listen=own.test:{0} client=127.0.0.1:{1}") as log:
            self.assertIn(f"listen=own.test:{self.ports[0]} is bound to "
                          "127.0.1.1, which only this machine can reach", log)
            self.assertNotIn("client=", log)
            self.assertNotIn("warning", log)

    def test_a_remote_peer_causes_one_warning_for_each_loopback_address(self):
        for own, keys in (
                ("listen=own.test:{0} client=own.test:{1} text=own.test:{2}",
                 ["listen", "client", "text"]),
                ("listen=127.0.0.1:{0} client=localhost:{1}", ["listen"]),
                ("listen=127.0.0.1:{0} dial=far.test:{0} client=127.0.0.1:{1}",
                 [])):
            with self.subTest(own), self.node(own, "far.test") as log:
                self.assertEqual(
                    [line.partition(" is on another machine, but ")[2]
                     .partition("=")[0]
                     for line in log.splitlines() if "warning" in line], keys)

    @unittest.skipUnless(has_ipv6(), "needs IPv6")
    def test_localhost_serves_both_versions(self):
        own = "listen=127.0.0.1:{0} client=localhost:{1} text=localhost:{2}"
        for resolved in "127.0.0.1", "::1":
            with self.node(own, localhost=resolved):
                for host in "127.0.0.1", "::1":
                    self.assertEqual(
                        [self.ask(host, port, b"PING\r\n")
                         for port in self.ports[1:3]],
                        [b"+PONG\r\n", b"ERR_CMD_ERR\r\n"])

    @unittest.skipUnless(has_ipv6(), "needs IPv6")
    def test_one_version_of_localhost_is_enough(self):
        with self.node("listen=127.0.0.1:{0} client=localhost:{1}",
                       taken="::1") as log:
            self.assertIn("is not bound to ::1: address already in use", log)
            self.assertEqual(self.ask("127.0.0.1", self.ports[1], b"PING\r\n"),
                             b"+PONG\r\n")

"""GROUP.ADDAT gives an address only to a vacant id of lab 1."""

import contextlib
import re
import shutil
import signal
import socket
import subprocess
import unittest

from cluster_bench import started
from compiler import CC
from conclave.common import ports
from machines import Machines
from sim_world import ROOT, make, real_node
from store_client import Store, wait_until

SLOW = 2
CONFIG = "node 1 listen= client=\nnode 2 listen= client=\nnode 4 vacant"
# Only 127.0.0.1 and "slow.test" exist. The latter waits for the file $GATE.
RESOLVER = """#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
int getaddrinfo(const char *name, const char *port,
                const struct addrinfo *hints, struct addrinfo **found)
{
    __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
    int is_slow = strcmp(name, "slow.test") == 0;
    while (is_slow && access(getenv("GATE"), F_OK) != 0)
        usleep(1000);
    if (!is_slow && strcmp(name, "127.0.0.1") != 0)
        return EAI_NONAME;
    return real("127.0.0.1", port, hints, found);
}
"""


class AddByAddress(unittest.TestCase):
    def setUp(self):
        self.machines = Machines(self, real_node("rpc"), CONFIG)

    def ask(self, *words):
        return self.machines.ask(1, *words)

    def start_member(self):
        self.machines.edit("node 4 listen= client=")
        self.machines.start(4)
        return self.machines.address(4, "listen")

    def wait_for_reply(self, address, ending):
        """Any attempt may time out on a busy machine."""
        wait_until(
            lambda: self.ask("GROUP.ADDAT", 4, address).endswith(ending),
            f"the reply ends with {ending!r}")

    def wait_for_echo(self):
        wait_until(
            lambda: self.ask("GROUP.ALL", "echo", "hi")[:2] == ["YES", 1],
            "the member answers")

    def listener(self):
        server = socket.create_server((ports.HOST, 0))
        self.addCleanup(server.close)
        return server, ports.address(server.getsockname()[1])

    @unittest.skipUnless(shutil.which("redis-cli"), "needs redis-cli")
    def test_the_exercise_of_lab_1(self):
        where = self.machines.where

        def run(line):
            return subprocess.check_output(line, shell=True, cwd=where,
                                           text=True).split()

        config = subprocess.check_output(
            ["make", "-s", "cluster-conf", f"BUILD={where}/build"], cwd=ROOT,
            text=True)
        # Other tests may claim the ports that make found free.
        config = re.sub(r"127\.0\.0\.1:\d+",
                        lambda _: self.machines.free_address(), config)
        (where / "build/cluster.conf").write_text(config)
        exercise = (ROOT / "labs/1-rpc/README.md").read_text().split(
            "Add a member by address\n")[1].split("```\n")[1]
        for name, pattern in (("PORT", r"node 1 .*:(\d+)"),
                              ("ADDRESS", r"node 4 listen=(\S+)")):
            exercise = exercise.replace(name, re.search(pattern, config)[1])
        _, old, new, *starts, add, call = exercise.splitlines()
        run(old)
        run(new)
        with contextlib.ExitStack() as stack:
            for line in starts:
                stack.enter_context(started(
                    "env", "-C", where, self.machines.program,
                    *line.split()[1:]))
            wait_until(lambda: run(add) == ["OK"], "node 4 is added")
            self.assertEqual(run(call), ["YES", "1", "4", "OK", "hi"])

    def test_a_member_joins_and_moves(self):
        self.machines.start(1)
        for _ in range(2):
            self.wait_for_reply(self.start_member(), "+OK")
            self.assertEqual(self.ask("RELOADPEERS"), "+OK")
            self.wait_for_echo()
            self.machines.stop(4)

    def test_a_failure_names_its_cause_and_keeps_the_former_address(self):
        self.machines.start(1, 2)
        address = self.start_member()
        self.wait_for_reply(address, "+OK")
        self.wait_for_reply(self.machines.free_address(), "was refused")
        self.wait_for_reply(self.machines.address(2, "listen"),
                            "was closed by the other side")
        self.wait_for_reply(self.listener()[1], "the connection timed out")
        self.wait_for_echo()
        self.machines.processes[4].send_signal(signal.SIGSTOP)
        self.wait_for_reply(address, "timed out")

    def test_starter_code_is_not_blamed_on_the_network(self):
        out = self.machines.where / "out"
        make("node-rpc", "STAGES=labs", f"OUT={out}")
        self.machines.program = out / "node-rpc"
        self.machines.start(1)
        self.assertIn("has not called stream_open",
                      self.ask("GROUP.ADDAT", 4, self.machines.free_address()))

    def test_only_a_vacant_id_takes_an_address(self):
        self.machines.start(1)
        free = self.machines.free_address()
        for node, address, cause in (
                (1, free, "not vacant"), (2, free, "not vacant"),
                (3, free, "has no node 3"), (16, free, "15"),
                (4, "127.0.0.1", "host:port"), (4, "", "host:port"),
                (4, "127.0.0.1:65536", "host:port"),
                (4, f"{free}\0:1", "host:port")):
            self.assertRegex(self.ask("GROUP.ADDAT", node, address),
                             f"^-ERR .*{cause}")
        self.assertNotIn("is now at", self.machines.output(1))
        self.ask("GROUP.ADD", 4)
        self.assertEqual(self.ask("GROUP.MEMBERS"), [])
        self.assertIn("node 4 was not added: its id is vacant",
                      self.machines.output(1))
        self.assertNotRegex(self.machines.output(1),
                            "node 4 .*cannot be reached")

    def test_the_file_wins_over_an_addition_in_progress(self):
        self.machines.start(1)
        self.machines.edit("node 4 listen= client=")
        self.machines.copy_file(1)
        add = "GROUP.ADDAT", 4, self.machines.free_address()
        with Store(self.machines.clients[1]) as store:
            replies = store.pipeline(add, add, ["RELOADPEERS"])
        self.assertRegex(replies[1], "^-BUSY")
        self.machines.start(4)
        wait_until(lambda: self.ask("GROUP.ADD", 4) == "+OK", "node 4 joins")

    def test_the_lookup_of_a_former_address_is_discarded(self):
        library = self.machines.where / "resolver.so"
        gate = self.machines.where / "gate"
        subprocess.run([*CC, "-shared",
                        "-fPIC", "-o", library, "-xc", "-", "-ldl"],
                       input=RESOLVER, text=True, check=True)
        self.machines.start(
            1, under=("env", f"LD_PRELOAD={library}", f"GATE={gate}"))
        self.wait_for_reply("unknown.test:1", "the host name is unknown")
        former, address = self.listener()
        self.wait_for_reply(address.replace(ports.HOST, "slow.test"),
                            "timed out")
        gate.touch()
        self.wait_for_reply(self.start_member(), "+OK")
        former.setblocking(False)
        self.assertRaises(BlockingIOError, former.accept)

    def test_graded_traffic_cannot_leave_the_proxy(self):
        self.machines.start(1, options=("--incarnation", 1))
        for words in (["GROUP.ADDAT", 4, self.machines.free_address()],
                      ["RELOADPEERS"]):
            self.assertRegex(self.ask(*words), "^-ERR addresses cannot change")

"""Real nodes on loopback, operated as docs/running.md describes. Each has its
own copy of the manual's configuration file."""

import contextlib
import pathlib
import re
import tempfile
import threading

from cluster_bench import Launcher
from conclave.common import ports
from paths import ROOT
from store_client import Store, wait_until

MANUAL = (ROOT / "docs/running.md").read_text()
EXAMPLE = re.search(r"(?s)```\n(cluster 7\n.*?)```", MANUAL)[1]
_RETRIED = ("-MOVED", "-CLUSTERDOWN", "-LOST", "-TRYAGAIN", "-BUSY another",
            "-down")


class Machines(Launcher):
    def __init__(self, case, program, config=EXAMPLE):
        scratch = tempfile.TemporaryDirectory(prefix="cv-machines-")
        case.addCleanup(scratch.cleanup)
        super().__init__(pathlib.Path(scratch.name))
        case.addCleanup(self._stack.close)
        self.case = case
        self.program = program
        self.free_ports = list(
            self._stack.enter_context(ports.claim(24)).ports)
        self.settings = []
        self.lines = {}
        self.clients = {}
        for line in config.splitlines():
            if line.startswith("node"):
                self.edit(line)
            else:
                self.settings.append(line)

    def free_address(self):
        return ports.address(self.free_ports.pop())

    def edit(self, line):
        """Sets a node's line, with a new loopback address in each field."""
        self.lines[int(line.split()[1])] = re.sub(
            r"(listen|client|text)=\S*",
            lambda field: f"{field[1]}={self.free_address()}", line)

    def address(self, node, field):
        return re.search(rf"{field}=(\S+)", self.lines[node])[1]

    def copy_file(self, node):
        path = self.where / f"{node}.conf"
        path.write_text("\n".join([*self.settings, *self.lines.values(), ""]))
        return path

    def start(self, *nodes, options=(), under=()):
        """A voter gets --init before its very first start."""
        is_founding = not self.processes and set(nodes) == {
            node for node, line in self.lines.items() if "vacant" not in line}
        for node in nodes:
            config = self.copy_file(node).name
            if "spare" not in self.lines[node]:
                self.initialize_if_new(node, config, self.program)
            self.launch(node, config, *under, self.program, *options)
            self.clients[node] = int(
                self.address(node, "client").split(":")[1])
        if is_founding:
            self.wait_until_founded(nodes)

    def found(self, *nodes):
        """Runs --init for nodes that have run before."""
        for node in nodes:
            self.initialize(node, self.copy_file(node).name, self.program)

    def stop(self, node):
        del self.clients[node]
        super().stop(node)

    def output(self, node):
        return pathlib.Path(self.log(node)).read_text()

    def ask(self, node, *words):
        try:
            with Store(self.clients[node]) as store:
                return store(*words)
        except (KeyError, OSError):
            return "-down"

    def reload(self, *nodes):
        for node in nodes or self.clients:
            self.copy_file(node)
            self.case.assertEqual(self.ask(node, "RELOADPEERS"), "+OK")

    def servers(self):
        """The nodes that a client tries."""
        return list(self.clients)

    def _serve(self, words):
        for node in self.servers():
            reply = self.ask(node, *words)
            if not str(reply).startswith(_RETRIED):
                return node, reply
        return None

    def ask_leader(self, *words):
        return wait_until(lambda: self._serve(words), f"{words} is served")[1]

    def insist(self, *words):
        """Repeats a command, which may time out on a busy machine."""
        wait_until(lambda: self.ask_leader(*words) == "+OK", f"{words} is OK")

    def leader(self):
        return wait_until(lambda: self._serve(["SET", "probe", 1]),
                          "a node leads")[0]

    def leader_last(self):
        leader = self.leader()
        return [node for node in self.clients if node != leader] + [leader]

    def status(self, node):
        fields = self.ask(node, "STATUS")
        return dict(zip(fields[::2], fields[1::2]))

    def wait_for_state(self, node, state="ok"):
        line = f"cluster_state:{state}"
        wait_until(lambda: line in self.ask(node, "CLUSTER", "INFO"),
                   f"node {node} reports {line}")

    @contextlib.contextmanager
    def losing_no_write(self):
        """Writes during the block, and then reads every acknowledged key."""
        keys = []
        has_ended = threading.Event()

        def write():
            while not has_ended.wait(0.02):
                key = f"key{len(keys)}"
                served = self._serve(["SET", key, key])
                if served and served[1] == "+OK":
                    keys.append(key)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_until(lambda: keys, "a write is acknowledged")
            yield
        finally:
            has_ended.set()
            writer.join()
        self.case.assertEqual([self.ask_leader("GET", key) for key in keys],
                              keys)

"""A store whose nodes dial each other through a relay."""

import contextlib
import pathlib
import socket
import tempfile
import threading

from store_client import wait_until
from store_nodes import Nodes


class RelayedNodes(Nodes):
    """Raising `epoch` makes the relay lose the bytes of all its open
    connections, without closing them."""

    epoch = 0

    def __enter__(self):
        super().__enter__()
        self.relays = {}
        for node in self.binaries:
            relay = self.relays[node] = self._stack.enter_context(
                socket.create_server(("127.0.0.1", 0)))
            self._stack.callback(relay.shutdown, socket.SHUT_RDWR)
            threading.Thread(target=self.relay, args=(node,),
                             daemon=True).start()
        return self

    def write_config(self, node):
        super().write_config(node)
        path = self.where / f"{node}.conf"
        text = path.read_text() + "keepalive_ms 50\n"
        for peer, relay in self.relays.items():
            text = text.replace(
                f"node {peer} ",
                f"node {peer} dial=127.0.0.1:{relay.getsockname()[1]} ")
        path.write_text(text)

    def relay(self, node):
        with contextlib.suppress(OSError):
            while True:
                near = self.relays[node].accept()[0]
                far = socket.socket()
                if far.connect_ex(("127.0.0.1", self.port(node, "listen"))):
                    near.close()
                    far.close()
                    continue
                for pair in (near, far), (far, near):
                    threading.Thread(target=self.forward, daemon=True,
                                     args=(*pair, self.epoch)).start()

    def forward(self, source, sink, epoch):
        with contextlib.suppress(OSError), source:
            while data := source.recv(1 << 16):
                if epoch == self.epoch:
                    sink.sendall(data)

    def has_leader(self, group):
        return self.ask(group, b"set", b"probe", b"1") == ("+", b"OK")


def assert_recovers_from_silence(binaries):
    """Node 1 leads. It must commit again after all streams became silent."""
    with tempfile.TemporaryDirectory() as directory, RelayedNodes(
            binaries[0], pathlib.Path(directory), 1, 3) as nodes:
        nodes.binaries.update(enumerate(binaries, 1))
        nodes.start()
        nodes.epoch += 1
        wait_until(lambda: nodes.has_leader(1), "a write commits again")

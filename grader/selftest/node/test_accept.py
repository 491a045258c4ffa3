"""A node accepts all waiting clients in one turn of its loop, although libuv
1.45 and later announce only one."""

import contextlib
import os
import signal

from real_cluster import RealCluster
from store_client import Store

CLIENTS = 100
TURN_BYTES = 16 << 10   # that a node reads of one client in each turn


class Accept(RealCluster):
    nodes = 1

    def test_waiting_clients_are_served_within_three_turns(self):
        with self.cluster, contextlib.ExitStack() as stack:
            node = self.cluster.processes[1]
            node.send_signal(signal.SIGSTOP)
            os.waitpid(node.pid, os.WUNTRACED)
            first, *others = (
                stack.enter_context(Store(self.cluster.clients[1]))
                for _ in range(CLIENTS))
            for client in others:
                client.sock.sendall(b"PING\r\n")
            first.sock.sendall(b"\r\n" * TURN_BYTES + b"INFO clients\r\n")
            node.send_signal(signal.SIGCONT)
            self.assertIn(f"connected_clients:{CLIENTS}\r", first.reply())

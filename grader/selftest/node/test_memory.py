"""What real nodes hold follows their state, whatever the order of small and
large: after many small writes come large ones, over few keys."""

import pathlib
import re
import socket

from real_cluster import RealCluster
from conclave.common import ports
from conclave.common.resp import encode_command

SLOW = 7
LOG_MB = 4                # until a snapshot is taken
SMALL, LARGE, KEYS, LARGE_BYTES = 80_000, 2000, 50, 100_000
STATE_MB = KEYS * LARGE_BYTES / 2 ** 20 + 1
# A node without data, and what is on its way to peers that lag: named limits
# (MAX_STREAM_QUEUE_BYTES, MOST_DISTANCES).
OWN_MB = 64


class Memory(RealCluster):
    config = {**RealCluster.config, "election_min_ms": 3000,
              "election_max_ms": 6000, "snapshot_log_bytes": LOG_MB << 20}

    def test_large_writes_do_not_wait_behind_small_ones(self):
        with self.cluster as cluster:
            self.fill(cluster)
            for process in cluster.processes.values():
                status = pathlib.Path(f"/proc/{process.pid}/status")
                if not status.exists():
                    self.skipTest("this system has no /proc")
                peak_mb = int(re.search(r"VmHWM:\s+(\d+)",
                                        status.read_text())[1]) / 1024
                self.assertLess(peak_mb, OWN_MB + 2 * (STATE_MB + LOG_MB))

    def fill(self, cluster):
        port = cluster.clients[cluster.leader()]
        with socket.create_connection((ports.HOST, port)) as sock, \
                sock.makefile("rb") as replies:
            for at in range(0, SMALL, 500):
                self.write(sock, replies, [
                    encode_command("SET", f"small:{(at + i) % 1000}", "x" * 20)
                    for i in range(500)])
            for at in range(0, LARGE, 10):
                self.write(sock, replies, [
                    encode_command("SET", f"large:{(at + i) % KEYS}",
                                   "y" * LARGE_BYTES) for i in range(10)])

    def write(self, sock, replies, commands):
        sock.sendall(b"".join(commands))
        for _ in commands:
            self.assertEqual(replies.readline(), b"+OK\r\n")

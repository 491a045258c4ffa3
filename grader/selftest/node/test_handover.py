"""A leader that is asked to end hands over first: clients hear of the new one,
and no election timeout passes."""

import signal
import socket
import time

from real_cluster import RealCluster
from cluster_bench import info
from conclave.common import ports

LIMIT_S = 600


class Handover(RealCluster):
    def test_clients_are_told_of_the_next_leader(self):
        with self.cluster as cluster:
            self.follow(cluster)

    def test_who_asks_on_and_on_is_closed(self):
        """A library that follows a master of Redis looks for the next one when
        its connection ends, however rarely it sends."""
        with self.cluster as cluster:
            port = cluster.clients[cluster.leader() % 3 + 1]
            with socket.create_connection((ports.HOST, port)) as sock, \
                    sock.makefile("rb") as replies:
                sock.sendall(b"SET a 1\r\n")
                heard = 0
                while reply := replies.readline():
                    heard += reply.startswith(b"-MOVED ")
                    time.sleep(1.1)
                    if heard < 2:
                        sock.sendall(b"SET a 1\r\n")
        self.assertEqual(heard, 2)

    def follow(self, cluster):
        former = cluster.leader()
        port = cluster.clients[former]
        term = int(info(port)["term"])
        heard = []
        with socket.create_connection((ports.HOST, port), LIMIT_S) as sock, \
                sock.makefile("rb") as replies:
            while not heard or heard[-1] == "+OK":
                sock.sendall(b"SET key value\r\n")
                heard.append(replies.readline().decode().strip())
                if len(heard) == 20:
                    cluster.processes[former].send_signal(signal.SIGTERM)
        self.assertTrue(heard[-1].startswith("-MOVED "), heard[-1])
        self.assertEqual(cluster.processes[former].wait(LIMIT_S), 0)
        told = int(heard[-1].rpartition(":")[2])
        with open(cluster.log(former)) as log:
            self.assertIn("takes over", log.read())
        self.assertEqual(cluster.clients[cluster.leader()], told)
        self.assertEqual(int(info(told)["term"]), term + 1)

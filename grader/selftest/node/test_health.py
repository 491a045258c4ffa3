"""INFO, ROLE, CLUSTER and SENTINEL report the cluster's real state, and the
clients of a deposed leader are sent away."""

import signal

from cluster_bench import info
from real_cluster import RealCluster
from store_client import Store, ask_leader, wait_until


def pairs(reply):
    return dict(zip(reply[::2], reply[1::2]))


def lines(text):
    return [line.split(":", 1) for line in text.splitlines() if ":" in line]


class Health(RealCluster):
    def ask(self, node, *words):
        with Store(self.cluster.clients[node]) as store:
            return store(*words)

    def reported_down(self, node):
        """The ports that each command reports as down; None without a
        leader."""
        with Store(self.cluster.clients[node]) as store:
            nodes, shards, slots, sentinels = store.pipeline(
                ("CLUSTER", "NODES"), ("CLUSTER", "SHARDS"),
                ("CLUSTER", "SLOTS"), ("SENTINEL", "SENTINELS", "mymaster"))
        if any(isinstance(one, str) for one in (shards, slots)) or \
                nodes.startswith("-"):
            return None
        rows = [line.split() for line in nodes.splitlines()]
        return [
            {int(row[1].split(":")[1].split("@")[0]) for row in rows
             if "fail" in row[2] and row[7] == "disconnected"},
            {pairs(one)["port"] for one in pairs(shards[0])["nodes"]
             if pairs(one)["health"] == "failed"},
            set(self.cluster.clients.values())
            - {one[1] for one in slots[0][2:]},
            {int(pairs(one)["port"]) for one in sentinels
             if "s_down" in pairs(one)["flags"]}]

    def has_replicas(self, nodes):
        """Whether the leader lists exactly these, all of them caught up."""
        with Store(self.cluster.clients[self.cluster.leader()]) as store:
            role, text = store.pipeline(["ROLE"], ["INFO"])
        told = dict(lines(text))
        self.assertEqual(len(told), len(lines(text)), "a field occurs twice")
        return role[0] == told["role"] == "master" and \
            told["connected_slaves"] == str(len(nodes)) and \
            f"offset={told['master_repl_offset']}," in told["slave0"] and \
            role[2] == [["127.0.0.1", str(self.cluster.clients[node]),
                         str(role[1])] for node in nodes]

    def test_a_silent_follower_is_down_until_it_returns(self):
        with self.cluster as cluster:
            ask_leader(cluster, "SET", "key", 1)
            silent = cluster.leader() % 3 + 1
            cluster.processes[silent].send_signal(signal.SIGSTOP)
            port = cluster.clients.pop(silent)
            others = list(cluster.clients)
            wait_until(lambda: self.has_replicas(
                [one for one in others if one != cluster.leader()]),
                "the leader lists one replica")
            cluster.clients = dict(sorted({**cluster.clients,
                                           silent: port}.items()))
            for node in others:
                wait_until(lambda: self.reported_down(node) == [{port}] * 4,
                           f"node {node} reports node {silent} as down")
            cluster.processes[silent].send_signal(signal.SIGCONT)
            for node in cluster.clients:
                wait_until(lambda: self.reported_down(node) == [set()] * 4,
                           f"node {node} reports all nodes as up")

    def test_sentinel_offers_no_node_that_refuses_reads(self):
        with self.cluster as cluster:
            for node in cluster.clients:
                for word in "REPLICAS", "SLAVES":
                    self.assertEqual(self.ask(node, "SENTINEL", word, "m"), [])
            master = self.ask(cluster.leader(), "SENTINEL", "MASTER", "m")
            self.assertEqual(pairs(master)["num-slaves"], "0")

    def assert_no_leader(self, node):
        wait_until(lambda: pairs(self.ask(node, "STATUS"))["leader"] == -1,
                   "it names no leader")
        self.assertIn("cluster_state:fail", self.ask(node, "CLUSTER", "INFO"))
        self.assertEqual(
            info(self.cluster.clients[node])["master_link_status"], "down")
        self.assertEqual(self.ask(node, "ROLE")[3], "connect")
        self.assertEqual(self.ask(node, "SENTINEL", "MASTERS"), [])
        self.assertIsNone(self.ask(node, "SENTINEL",
                                   "get-master-addr-by-name", "mymaster"))
        self.assertRegex(self.ask(node, "GET", "key"), "^-CLUSTERDOWN")

    def test_a_follower_alone_names_no_leader(self):
        with self.cluster as cluster:
            last = cluster.leader() % 3 + 1
            wait_until(lambda: "cluster_state:ok" in self.ask(
                last, "CLUSTER", "INFO"), "it follows")
            for node in set(cluster.clients) - {last}:
                cluster.stop(node)
            self.assert_no_leader(last)

    def test_a_deposed_leader_closes_its_idle_clients(self):
        with self.cluster as cluster:
            old = cluster.leader()
            with Store(cluster.clients[old]) as idle, \
                    Store(cluster.clients[old]) as monitor:
                idle("GET", "key")
                monitor("PING")
                for node in set(cluster.clients) - {old}:
                    cluster.stop(node)
                self.assertEqual(idle.replies.read(), b"")
                self.assertEqual(monitor("PING"), "+PONG")
                self.assertRegex(monitor("GET", "key"), "^-CLUSTERDOWN")
                self.assertEqual(monitor.replies.read(), b"")
            self.assert_no_leader(old)


class WithoutPreVote(Health):
    config = {**Health.config, "pre_vote": 0}
    test_a_silent_follower_is_down_until_it_returns = None
    test_a_deposed_leader_closes_its_idle_clients = None

    def test_dead_nodes_are_down(self):
        with self.cluster as cluster:
            dead = cluster.leader() % 3 + 1
            cluster.stop(dead)
            down = [{cluster.clients[dead]}] * 4
            wait_until(lambda: self.reported_down(cluster.leader()) == down,
                       "the leader reports the follower as down")
            last = cluster.leader()
            cluster.stop(6 - last - dead)
            wait_until(lambda: "cluster_state:fail" in self.ask(
                last, "CLUSTER", "INFO"), "it reports the lost majority")

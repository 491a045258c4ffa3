"""A plain, sharded or transactional store with one real node per group."""

import hashlib
import pathlib
import threading

from cluster_bench import Cluster
from command_table import MAX_KEY, shard_of
from conclave.common import ports
from redis_oracle import Connection
from redis_words import as_array
from store_client import wait_until

CONFIG = {"heartbeat_ms": 10, "election_min_ms": 30, "election_max_ms": 60,
          "rpc_timeout_ms": 9, "lock_ms": 20}
PORTS = 6
NIL = ("$", b"-1")


def exchange(connection, data, count, read=None):
    """Sends bytes, and reads so many replies. The node stops reading while its
    replies are unread, so a thread sends long requests."""
    def send():
        try:
            connection.socket.sendall(data)
        except OSError:
            pass   # the node has refused the request before its end

    sender = threading.Thread(target=send, daemon=True)
    sender.start() if len(data) > 1 << 14 else send()
    replies = [(read or connection.reply)() for _ in range(count)]
    if sender.ident:
        sender.join()
    return replies


def pipeline(connection, commands):
    return exchange(connection, b"".join(map(as_array, commands)),
                    len(commands))


def digest(value):
    return value if len(value) < 40 else (
        len(value), hashlib.sha1(value).hexdigest())


class Nodes(Cluster):
    def __init__(self, binary, where, block, groups, **config):
        super().__init__(binary, where, block, groups, has_leader=False,
                         **{**CONFIG, **config})
        self.is_sharded = groups > 1
        self.text = {node: block[3 + node] for node in self.clients}
        self.owners = [1] * 16
        self.connections = {}
        text = (where / "cluster.conf").read_text()
        for node, port in self.clients.items():
            client = f"client={ports.address(port)}\n"
            text = text.replace(client, f"group={node} text="
                                f"{ports.address(self.text[node])} {client}")
        (where / "cluster.conf").write_text(text)

    def __enter__(self):
        super().__enter__()
        for node in self.clients:
            wait_until(lambda: self.ask(node, b"dbsize")[0] == ":",
                       f"node {node} leads")
        return self

    def __exit__(self, *unused):
        for node in list(self.connections):
            self.disconnect(node)
        super().__exit__()

    def connection(self, node):
        if node not in self.connections:
            self.connections[node] = Connection(self.clients[node])
        return self.connections[node]

    def disconnect(self, node):
        self.connections.pop(node).close()

    def ask(self, node, *words):
        return pipeline(self.connection(node), [words])[0]

    def owner(self, key):
        return self.owners[shard_of(key)]

    def read_map(self):
        _, numbers = self.ask(1, b"shard", b"map")
        self.owners = [group for _, group in numbers[2::2]]

    def move(self, group, shards):
        reply = self.ask(1, b"shard", b"move", b"%d" % group,
                         *(b"%d" % shard for shard in shards))
        assert reply == ("+", b"OK"), reply
        self.read_map()

    def read(self, keys):
        """{key: (value, version, TTL in ms)} of the keys that exist."""
        found = {}
        keys = sorted({key for key in keys if len(key) <= MAX_KEY})
        for node in self.clients:
            own = [key for key in keys if self.owner(key) == node]
            replies = iter(pipeline(self.connection(node), [
                (name, key) for key in own for name in (b"getm", b"pttl")]))
            for key, got, ttl in zip(own, replies, replies):
                assert got == NIL or (got[0], ttl[0]) == ("*", ":"), \
                    f"cannot read {key!r}: {got}"
                if got != NIL:
                    found[key] = got[1][0][1], got[1][1][1], ttl[1]
        return found

    def commit_indexes(self):
        return [self.ask(node, b"status")[1][7][1] for node in self.clients]

    def exits(self):
        """The last output of each node that has exited."""
        return [pathlib.Path(self.log(node)).read_text("latin1")[-3000:]
                for node, process in self.processes.items()
                if process.poll() is not None]

"""A user of redis-py; see test_clients.py."""

import sys
import time

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.sentinel import Sentinel


def nodes():
    return [ClusterNode("127.0.0.1", int(port)) for port in sys.argv[1:]]


def basics(store):
    assert store.set("colour", "blue", ex=100)
    assert store.get("colour") == b"blue"
    assert store.set("lock", "me", nx=True, px=100_000)
    assert store.set("lock", "you", nx=True, px=100_000) is None
    with store.pipeline() as pipe:
        pipe.incr("hits")
        pipe.expire("hits", 60)
        assert pipe.execute() == [1, True]
    assert sorted(store.scan_iter("*o*")) == [b"colour", b"lock"]
    assert store.delete("hits") == 1 and store.delete("lock") == 1
    with store.lock("door", timeout=100) as lock:
        assert not store.lock("door").acquire(blocking=False)
        assert lock.extend(100) and store.pttl("door") > 100_000
        assert lock.reacquire() and store.pttl("door") <= 100_000
    assert not store.exists("door")


def until_done(what):
    """What an answer is, whoever leads. Some versions of the library never find
    their way after a node has died: so it begins anew."""
    global store
    while True:
        try:
            return what()
        except redis.RedisError:
            time.sleep(0.05)      # nobody leads now
        except redis.exceptions.RedisClusterException:
            try:
                store = RedisCluster(startup_nodes=nodes())
            except redis.exceptions.RedisClusterException:
                time.sleep(0.05)


store = RedisCluster(startup_nodes=nodes())
basics(store)
basics(store.get_redis_connection(store.get_node_from_key("a")))
basics(Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]])
       .master_for("mymaster"))
copies = RedisCluster(startup_nodes=nodes(), read_from_replicas=True)
while copies.get("colour") != b"blue":
    time.sleep(0.05)
print("ready", flush=True)
for number in range(int(1e9)):
    until_done(lambda: store.set(f"key:{number}", number))
    print(number, flush=True)
    if sys.stdin.readline() != "go on\n":
        break
print(sum(until_done(lambda: store.get(f"key:{at}")) == b"%d" % at
          for at in range(number + 1)))

"""Clients that people use work with a cluster, through the death of its leader:
those that are installed. What is not is said."""

import os
import shutil
import subprocess
import sys

import system_python
from real_cluster import RealCluster
from cluster_bench import ask
from conclave.common import ports
from sim_world import ROOT

SLOW = 3
LIMIT_S = 600
USERS = ROOT / "docs" / "examples" / "clients"


def works(*command):
    """Whether a command is there, and ends well."""
    return shutil.which(command[0]) is not None and subprocess.run(
        command, capture_output=True, timeout=LIMIT_S).returncode == 0


class Clients(RealCluster):
    def kill_leader(self):
        """The ports of the others."""
        leader = self.cluster.leader()
        self.cluster.processes[leader].kill()
        return [port for node, port in self.cluster.clients.items()
                if node != leader]

    def use(self, *command):
        """Runs a user of a library. It writes a key each time it is told to, and
        says how many of them it finds in the end."""
        with self.cluster, open(self.where / "said", "w+") as said, \
                subprocess.Popen(
                    [*command, *map(str, self.cluster.clients.values())],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=said,
                    text=True, bufsize=1) as user:
            try:
                for line in ["ready"] + [str(at) for at in range(20)]:
                    heard = user.stdout.readline().strip()
                    if heard != line:
                        said.seek(0)
                        self.fail(f"got {heard!r}, expected {line!r}\n{said.read()}")
                    if line == "10":
                        self.kill_leader()
                    if line not in ("ready", "19"):
                        user.stdin.write("go on\n")
                user.stdin.write("end\n")
                self.assertEqual(user.stdout.readline().strip(), "20")
            finally:
                user.kill()

    def test_the_documentation_names_all_commands(self):
        text = (ROOT / "docs" / "running.md").read_text()
        table = text.split("generated: commands")[1].split("<!-- end")[0]
        named = [word for row in table.splitlines() if "` | yes |" in row
                 for word in row.split("`")[1].split()]
        with self.cluster:
            known = ask(self.cluster.clients[1], "COMMAND LIST")
        self.assertEqual(set(named), {word.upper() for word in known
                                      if word[:1].isalpha()})

    def test_redis_py(self):
        system_python.require_package("redis.cluster")
        self.use(sys.executable, USERS / "redis_py.py")

    def test_ruby_redis(self):
        if not works("ruby", "-e", "require 'redis'"):
            self.skipTest("ruby-redis is not installed")
        self.use("ruby", USERS / "redis.rb")

    def test_php_redis(self):
        if not works("php", "-r", "exit((int)!class_exists('RedisCluster'));"):
            self.skipTest("php-redis is not installed")
        self.use("php", USERS / "redis.php")

    def test_node_redis(self):
        if not works("node", "-e", "require('redis')"):
            self.skipTest("node-redis is not installed (or not in NODE_PATH)")
        self.use("node", USERS / "node_redis.js", "redis")

    def test_ioredis(self):
        if not works("node", "-e", "require('ioredis')"):
            self.skipTest("ioredis is not installed (or not in NODE_PATH)")
        self.use("node", USERS / "node_redis.js", "ioredis")

    def test_hiredis(self):
        user = self.where / "user"
        if not works(os.environ.get("CC") or "cc", str(USERS / "hiredis.c"),
                     "-o", str(user), "-lhiredis"):
            self.skipTest("hiredis is not installed")
        self.use(user)

    def cli(self, port, *words, given=""):
        """What redis-cli prints."""
        done = subprocess.run(["redis-cli", "-p", str(port), *words],
                              input=given, capture_output=True, text=True,
                              timeout=LIMIT_S)
        return done.stdout.strip() or done.stderr.strip()

    def test_redis_cli(self):
        if not shutil.which("redis-cli"):
            self.skipTest("redis-cli is not installed")
        with self.cluster:
            leader = self.cluster.clients[self.cluster.leader()]
            sets = "".join(f"SET key:{at} '{'x' * 1000}'\r\n"
                           for at in range(500))
            self.assertIn("errors: 0, replies: 500",
                          self.cli(leader, "--pipe", given=sets))
            found = self.cli(leader, "--scan", "--pattern", "key:*").split()
            self.assertEqual(len(set(found)), 500)
            self.assertIn("500 strings with 500000 bytes",
                          self.cli(leader, "--bigkeys"))
            self.assertIn("500 strings with", self.cli(leader, "--memkeys"))
            self.assertRegex(self.cli(leader, "--latency"), r"^\d+ \d+ ")
            self.assertEqual(self.cli(leader, "role").split()[0], "master")
            self.assertGreater(int(self.cli(leader, "lastsave")), 0)
            self.assertIn("All 16384 slots covered", self.cli(
                leader, "--cluster", "check", f"{ports.HOST}:{leader}"))
            port, _ = self.kill_leader()
            while self.cli(port, "-c", "set", "colour", "blue") != "OK":
                pass
            self.assertEqual(self.cli(port, "-c", "get", "colour"), "blue")

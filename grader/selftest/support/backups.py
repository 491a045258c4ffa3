"""Runs --backup and --restore as an operator does."""

import shutil
import subprocess

from real_cluster import RealCluster
from store_client import LIMIT_S, ask_leader

UNVERIFIED = "warning: .* no record of a clean shutdown"


class BackupCluster(RealCluster):
    config = {"heartbeat_ms": 50, "election_min_ms": 250,
              "election_max_ms": 500, "rpc_timeout_ms": 45, "pre_vote": 1}

    def run_node(self, *words, config="cluster.conf", under=(), **more):
        return subprocess.run(
            [*under, str(self.node), "--config", config, *map(str, words)],
            cwd=self.where, text=True, capture_output=True, timeout=LIMIT_S,
            **more)

    def succeeds(self, *words, **more):
        done = self.run_node(*words, **more)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def fails(self, message, *words, **more):
        done = self.run_node(*words, **more)
        self.assertGreater(done.returncode, 0, done.stderr)
        self.assertIn(message, done.stderr)

    def ask(self, *words):
        return ask_leader(self.cluster, *words)

    def stop_cleanly(self):
        for process in self.cluster.processes.values():
            process.terminate()
            self.assertEqual(process.wait(LIMIT_S), 0)

    def restore(self, source, warning=""):
        """Installs the restored cluster. The former files move to old/."""
        new, old = self.where / "new", self.where / "old"
        done = self.run_node("--restore", source, "--data", new)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, warning or "^$")
        shutil.rmtree(old, ignore_errors=True)
        old.mkdir()
        names = {f"node-{node}": str(node) for node in self.cluster.clients}
        for made, name in {**names, "cluster.conf": "cluster.conf"}.items():
            if (self.where / name).exists():
                (self.where / name).rename(old / name)
            (new / made).rename(self.where / name)
        new.rmdir()

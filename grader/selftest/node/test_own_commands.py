"""A lab can add client commands, under names that the node does not use."""

import shutil
import subprocess

from backups import BackupCluster
from paths import ROOT
from sim_world import BUILD

SLOW = 3
OWN = """
#include "client.h"
static void mine(struct client_request *request)
{
    resp_text(request->reply, "mine");
}
void session_start(void) { given_session_start(); %s }
"""


class OwnCommands(BackupCluster):
    nodes = 1

    def build_with(self, names):
        lab = self.where / "5-kv"
        shutil.copytree(ROOT / "solution/5-kv", lab, dirs_exist_ok=True)
        text = (lab / "session.c").read_text().replace(
            "void session_start(void)",
            "static void given_session_start(void)")
        calls = "".join(f'client_command("{name}", 1, 0, mine);'
                        for name in names)
        (lab / "session.c").write_text(text + OWN % calls)
        subprocess.run([
            "make", "-s", "node-kv", "STAGES=solution", f"STAGE_kv={lab}",
            f"BUILD={BUILD}", f"OUT={self.where / 'out'}"
        ], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
        self.node = self.where / "out/node-kv"

    def test_a_new_name_works_and_a_taken_one_is_refused(self):
        self.build_with(["MINE"])
        with self.cluster:
            self.stop_cleanly()
            self.cluster.launch(1, "cluster.conf", self.node)
            self.assertEqual(self.ask("SET", "key", "value"), "+OK")
            self.assertEqual(self.ask("MINE"), "mine")
            self.stop_cleanly()
            self.build_with(["MSET"])
            self.fails("is registered twice", "--id", 1, "--data", 1)

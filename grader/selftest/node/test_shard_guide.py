"""The section "Shards" of docs/running.md works, with the replies shown."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from cluster_bench import ask, started
from conclave.common import ports
from sim_world import ROOT, real_node
from store_client import wait_until


class ShardGuide(unittest.TestCase):
    @unittest.skipUnless(shutil.which("redis-cli"), "needs redis-cli")
    def test_commands_and_replies(self):
        program = real_node("transactions")
        text = (ROOT / "docs/running.md").read_text().split("## Shards\n")[1]
        with contextlib.ExitStack() as stack:
            free = dict(zip(("7201", "7202", "7301", "7302"),
                            stack.enter_context(ports.claim(4)).ports))
            config, starts, *sessions = re.findall(r"(?s)```\w*\n(.*?)```", (
                re.sub("7[23]0[12]", lambda one: str(free[one[0]]), text)))[:4]
            os.chdir(stack.enter_context(tempfile.TemporaryDirectory()))
            stack.callback(os.chdir, ROOT)
            pathlib.Path("shards.conf").write_text(config)
            for line in starts.splitlines()[1:]:
                words = program, *line.split()[1:]
                if "--init" in words:
                    subprocess.run(words, check=True, capture_output=True)
                else:
                    stack.enter_context(started(*words))
            for port in free["7301"], free["7302"]:
                wait_until(lambda: ask(port, "DBSIZE")[0] == ":0", "it leads")
            for line in "".join(sessions).splitlines():
                command, comment = line.split("# ")
                reply = subprocess.check_output(command.split(), text=True)
                self.assertEqual(reply.split()[-1],
                                 re.match(r"\w+", comment)[0], line)

"""gdb's `happen` runs one event after another, up to the end of the test."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from compiler import CC
from conclave import debug_gdb

# The parts of the simulator that the script knows. It stops in the second of
# three events.
PROGRAM = """
struct world { long now_us; };
struct host { int id; struct world *world; };
void replay_stop_here(struct host *host) {}
void world_free(void) {}
void host_upcall(struct host *host)
{
    if (host->world->now_us == 1)
        replay_stop_here(host);
}
int main(void)
{
    struct world world;
    struct host host = {7, &world};

    for (world.now_us = 0; world.now_us < 3; world.now_us++)
        host_upcall(&host);
    world_free();
}
"""


@unittest.skipUnless(shutil.which("gdb"), "gdb is not installed")
class Happen(unittest.TestCase):
    def test_it_can_be_repeated(self):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, top)
        (top / "sim.c").write_text(PROGRAM)
        (top / "helper.py").write_text("def copies(): return []\n")
        (top / "script").write_text(debug_gdb.gdb_script(
            debug_gdb.Stop(1, None, 1, 7, "alarm", None, b""), ["sim"],
            top / "helper.py", 1))
        subprocess.check_call([*CC, "-g", "sim.c", "-o", "sim"], cwd=top)
        text = subprocess.run(
            ["gdb", "-nx", "-batch", "-x", "script", *["-ex", "happen"] * 4,
             "sim"], cwd=top, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT).stdout
        if "does this system let" in text:
            self.skipTest("this system does not allow debugging")
        self.assertNotIn("No frame", text)
        self.assertIn("0.000002 s of virtual time, node 7: the next", text)
        self.assertEqual(text.count("the next event"), 1)
        self.assertIn("The test has ended; no event is left.", text)

"""From the README to the first pass, in a workspace with nothing built."""

import re
import unittest

from learner import Workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 24
MAX_WORDS = 600
FILE = "labs/1-rpc/warmup.c"


class FirstPass(unittest.TestCase):
    def test_the_first_screen_is_enough(self):
        work = Workspace(self.addCleanup)
        built = work.home / "build/release"
        screen = work.run("make", "learn")
        self.assertFalse(built.exists(), "the first task waits for a build")
        self.assertIn("Lab 1: RPC", work.run("make", "test", "ARGS=1 --list"))
        readme = (ROOT / "README.md").read_text()
        read = [readme.partition("\n![")[0],
                work.greeting, screen,
                (work.home / "README.md").read_text().partition("\n## ")[0]]
        self.assertLessEqual(len(" ".join(read).split()), MAX_WORDS)

        # Copy the screen's two pieces of code to the line that it names.
        function, call = re.findall(r"(?m)(?:^    .*\n)+",
                                    screen.partition("You can use")[0])
        line = int(re.search(rf"Edit +{FILE}:(\d+)", screen)[1]) - 1
        lines = (work.home / FILE).read_text().splitlines(keepends=True)
        lines.insert(lines.index("}\n", line), call)
        lines.insert(line, function)
        work.save(FILE, "".join(lines))
        share_objects(work.home)
        unneeded = [built / name for name in (
            "handout/uv/main.c.o", "grader/sim/explore/first.bundle.c.o",
            "grader/linear/search.bundle.c.o")]
        for path in unneeded:
            path.unlink()
        screen = work.run("make", "learn")
        self.assertRegex(
            screen, r"(?s)^Building the kit\.[^\n]*\n"
            r"Done: .*rpc/start-coroutine.*rpc/await-event.*Your turn")
        self.assertEqual([path for path in unneeded if path.exists()], [])

        # A name of the libuv host is refused in a first build, too.
        work.save(FILE, "".join(lines) + "int main(void) { return 0; }\n")
        self.assertIn("defines main()", work.run("make", "learn"))
        self.assertEqual([path for path in unneeded if path.exists()],
                         unneeded[:1])
        work.run("make", "sim")
        self.assertTrue(all(path.exists() for path in unneeded))
        self.assertFalse((built / "sim.lean").exists())

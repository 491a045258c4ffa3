"""A scenario that a piped script starts plays to its end."""

import asyncio
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from conclave.demo.lab import find
from conclave.demo.story import Player
from demo_driver import LIMIT_S, environment
from paths import ROOT

SLOW = 4
# Runs the demo without the pauses for reading.
HURRIED = """
import sys
from conclave.demo import story
from conclave.demo.__main__ import main
story._LEAST_S = story._A_LETTER_S = 0
sys.exit(main(sys.argv[1:]))
"""
ENDED = "The scenario has ended"
MARK = "unknown command 'mark'"


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class PipedStory(unittest.TestCase):
    def output_of(self, script):
        with tempfile.TemporaryDirectory() as directory:
            return subprocess.run(
                [sys.executable, "-B", "-c", HURRIED, "--lab", "register",
                 "--data", pathlib.Path(directory, "demo")],
                input=f"patience {LIMIT_S:g}\n{script}", cwd=ROOT,
                env=environment(), text=True, stdout=subprocess.PIPE,
                check=True, timeout=LIMIT_S).stdout

    def test_the_next_line_and_the_end_of_the_input_wait_for_it(self):
        output = self.output_of("story 1\nmark\nstory 1")
        self.assertRegex(output, f"(?s){ENDED}.*{MARK}.*{ENDED}")
        self.assertNotIn("scenario stops", output)

    def test_a_script_can_stop_it(self):
        output = self.output_of("story 1\nmark\nstory stop")
        self.assertIn(MARK, output)
        self.assertNotIn(ENDED, output)

    def test_it_can_run_in_the_background(self):
        self.assertRegex(self.output_of("story 1 &\nmark\n"),
                         f"(?s){MARK}.*{ENDED}")


class StoryOnThePage(unittest.IsolatedAsyncioTestCase):
    async def test_a_script_does_not_wait_for_its_viewer(self):
        lab = find(ROOT / "labs", "register")
        player = Player(lab, [1, 2, 3], 0, None, None, mock.Mock(), None)
        self.addCleanup(player.stop)
        with mock.patch.object(player, "_play", lambda *_: asyncio.Future()):
            player.start(lab.stories[0], waits=True)
        finishing = asyncio.ensure_future(player.finish())
        for _ in range(10):
            await asyncio.sleep(0)
        self.assertTrue(finishing.done())


if __name__ == "__main__":
    unittest.main()
